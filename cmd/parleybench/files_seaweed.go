package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	sysprocess "parley/internal/sys/process"
	"parley/realnet/loopback"
)

// seaweed is a SeaweedFS cluster with one master and volume servers that each store every file. It listens only on
// loopback and has telemetry disabled. It runs without a filer, S3 gateway or TLS, which is its fastest configuration.
type seaweed struct {
	master    string
	processes []*sysprocess.Process
	dirs      []string // the data directory of each process
	release   func()   // releases the reserved ports
}

func startSeaweed(program, dir string, volumes int) (w *seaweed, err error) {
	addresses, release, err := loopback.Reserve(2 + 2*volumes)
	if err != nil {
		return nil, err
	}
	port := func(i int) string { _, port, _ := net.SplitHostPort(addresses[i]); return port }
	w = &seaweed{master: "http://" + addresses[0], release: release}
	for i := 0; i <= volumes && err == nil; i++ {
		args := fmt.Sprintf("volume -dir=. -max=16 -minFreeSpace=1MiB -master=%s.%s", addresses[0], port(1))
		if i == 0 {
			args = fmt.Sprintf("master -mdir=. -peers=none -telemetry=false -defaultReplication=00%d", volumes-1)
		}
		args += fmt.Sprintf(" -ip=127.0.0.1 -ip.bind=127.0.0.1 -port=%s -port.grpc=%s", port(2*i), port(2*i+1))
		err = w.run(program, filepath.Join(dir, fmt.Sprint("seaweed", i)), strings.Fields(args))
	}
	if err != nil {
		w.close()
		return nil, err
	}
	return w, nil
}

func (w *seaweed) run(program, dir string, args []string) error {
	log, err := os.Create(dir + ".log")
	if err != nil {
		return err
	}
	defer log.Close() // the child has its own descriptor
	cmd := exec.Command(program, args...)
	cmd.Path, err = filepath.Abs(cmd.Path)
	cmd.Dir = dir
	cmd.Env = []string{"HOME=" + dir, "TMPDIR=" + dir}
	cmd.Stdout = log
	cmd.Stderr = log
	if err = errors.Join(err, os.Mkdir(dir, 0o700)); err != nil {
		return err
	}
	p, err := sysprocess.Start(cmd)
	if err == nil {
		w.processes = append(w.processes, p)
		w.dirs = append(w.dirs, dir)
	}
	return err
}

func (w *seaweed) close() {
	for _, p := range w.processes {
		_ = p.Kill() // the error describes the kill
	}
	w.release()
}

// sync flushes the volume files that SeaweedFS hasn't synced, so that writeback doesn't disturb other measurements.
func (w *seaweed) sync() (err error) {
	for _, dir := range w.dirs {
		volumes, _ := filepath.Glob(filepath.Join(dir, "*.dat")) // a malformed pattern just matches nothing
		for _, path := range volumes {
			f, failed := os.OpenFile(path, os.O_WRONLY, 0)
			if failed != nil {
				return failed
			}
			err = errors.Join(err, f.Sync(), f.Close())
		}
	}
	return err
}

// store uploads the sample with fsync requested, and returns the time until all volume servers have written it. The
// time excludes getting a volume assignment, because a new master rejects those for a while.
func (w *seaweed) store(ctx context.Context, s sampleFile) (time.Duration, error) {
	var place struct{ Fid, URL string }
	var refusal error
	err := until(ctx, "SeaweedFS to have a place for a file", func() bool {
		var answer bytes.Buffer
		if refusal = (&webClient{origin: w.master}).request(ctx, "GET", "/dir/assign", nil, 0, &answer); refusal == nil {
			refusal = json.Unmarshal(answer.Bytes(), &place)
		} else {
			wait(ctx, 100*time.Millisecond, nil)
		}
		return refusal == nil
	})
	if err != nil {
		return 0, errors.Join(err, refusal)
	}
	begin := clock()
	err = (&webClient{origin: "http://" + place.URL}).request(ctx, "PUT", "/"+place.Fid+"?fsync=true",
		s.reader(), s.size, io.Discard)
	took := clock() - begin
	return took, errors.Join(err, w.sync())
}
