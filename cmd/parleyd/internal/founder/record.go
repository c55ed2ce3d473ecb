package founder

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

	"parley/internal/durable"
	"parley/internal/founding"
)

// recordName is a file that realnet.CreateHome tolerates in an empty directory.
const recordName = "founding.json"

// record is what a founder keeps until it is a server. The first founder's may hold the cluster's secret.
type record struct {
	founding.State
	Founders          []string
	Advertise, Listen string
}

// hasBegun reports whether this founder has promised or decided anything.
func (r *record) hasBegun() bool { return r.Promised != 0 || r.Cluster != "" }

func readRecord(dir string) (r record, err error) {
	path := filepath.Join(dir, recordName)
	text, err := os.ReadFile(path)
	if err == nil && (json.Unmarshal(text, &r) != nil || r.Volume == 0) {
		err = fmt.Errorf("%s is damaged: delete it", path)
	}
	return r, err
}

func (r *record) write(dir string) error {
	text, _ := json.Marshal(r) // plain data
	return durable.Replace(filepath.Join(dir, recordName), durable.Bytes(text))
}

// openRecord reads the directory's record, or makes the directory and its first one.
func openRecord(cfg Config) (record, error) {
	r, err := readRecord(cfg.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		r.Volume = founding.Volume(rand.Uint64() | 1)
		err = prepare(cfg)
	}
	if err == nil {
		err = MakePrivate(cfg.Dir)
	}
	if err != nil {
		return r, err
	}
	if r.hasBegun() && (!slices.Equal(r.Founders, cfg.Founders) || r.Advertise != cfg.Advertise) {
		return r, fmt.Errorf("founding has begun with --advertise %s --founders %s: give these until it is done",
			r.Advertise, strings.Join(r.Founders, ","))
	}
	r.Founders = cfg.Founders
	r.Advertise = cfg.Advertise
	r.Listen = cfg.Listen
	return r, r.write(cfg.Dir)
}

// Addresses returns those of the founder that waits in dir.
func Addresses(dir string) (advertise, listen string, err error) {
	r, err := readRecord(dir)
	return r.Advertise, r.Listen, err
}

// Forget removes the record before the server in dir first runs, so that it cannot make that server again.
func Forget(dir string) error {
	err := os.Remove(filepath.Join(dir, recordName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, durable.SyncDir(dir))
}
