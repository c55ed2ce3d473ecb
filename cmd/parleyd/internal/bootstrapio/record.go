package bootstrapio

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/internal/server/bootstrap"
	"parley/internal/sys/bounded"
	"parley/internal/sys/durable"
)

// recordFileName is the founder's state file. serverdir.CreateHome treats a directory with only this file as empty.
const recordFileName = "founding.json"

// founderRecord is the state that a founder persists until it becomes a server. The first founder's record may contain
// the cluster's secret.
type founderRecord struct {
	bootstrap.State
	Founders          []string
	Advertise, Listen string
}

// hasBegun reports whether this initial server has promised or decided anything in the bootstrap protocol.
func (r *founderRecord) hasBegun() bool { return r.Promised != 0 || r.Cluster != "" }

func readRecord(dir string) (r founderRecord, err error) {
	path := filepath.Join(dir, recordFileName)
	text, err := bounded.ReadFile(path, bounded.Record)
	if err == nil && (json.Unmarshal(text, &r) != nil || r.Volume == 0) {
		err = fmt.Errorf("%s is corrupt: delete it", path)
	}
	return r, err
}

func (r *founderRecord) write(dir string) error {
	text, _ := json.Marshal(r) // plain data can't fail to marshal
	return durable.Replace(filepath.Join(dir, recordFileName), durable.Bytes(text))
}

// openRecord loads the bootstrap state stored in the data directory, or creates the directory and a new state file.
func openRecord(cfg Config) (founderRecord, error) {
	r, err := readRecord(cfg.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		r.Volume = bootstrap.Volume(rand.Uint64() | 1)
		err = prepareDirectory(cfg)
	}
	if err == nil {
		err = MakePrivate(cfg.Dir)
	}
	if err != nil {
		return r, err
	}
	if r.hasBegun() && (!slices.Equal(r.Founders, cfg.Founders) || r.Advertise != cfg.Advertise) {
		return r, fmt.Errorf("creation of the cluster was started with --advertise %s --founders %s. Keep these flags until it has finished",
			r.Advertise, strings.Join(r.Founders, ","))
	}
	r.Founders = cfg.Founders
	r.Advertise = cfg.Advertise
	r.Listen = cfg.Listen
	return r, r.write(cfg.Dir)
}

// Addresses returns the advertised and listening addresses of the initial server that is waiting in dir for its cluster
// to be created.
func Addresses(dir string) (advertise, listen string, err error) {
	r, err := readRecord(dir)
	return r.Advertise, r.Listen, err
}

// RemoveState deletes the bootstrap state file. It must be called before the server first runs, so that the file can't be
// used to create the same server again.
func RemoveState(dir string) error {
	err := os.Remove(filepath.Join(dir, recordFileName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, durable.SyncDir(dir))
}
