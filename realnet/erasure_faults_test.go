package realnet_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// erasureFaults halts real stores at the moments at which the test of erasure kills a server. Each field names a
// server; 0: none.
type erasureFaults struct {
	inStage, inSweep, inPurge atomic.Uint64
	halted                    atomic.Bool   // the moment has come
	killed                    atomic.Uint64 // its store is not to be closed in good order
	sweepGoesOn               chan struct{}
}

type haltingStore struct {
	*sqlite.Store
	*erasureFaults
	dir string
	id  uint64
}

func (f *erasureFaults) openStore(dir string, h *serverdir.Home) (store.Store, error) {
	id := sqlite.Identity{Cluster: h.Cluster, Node: h.ID, Store: sqlite.FounderStore(h.Cluster, h.ID), Chain: h.Chain()}
	s, err := sqlite.Open(dir, id, store.Catalogue())
	if err != nil {
		return nil, err
	}
	return &haltingStore{s, f, dir, uint64(h.ID)}, nil
}

// Stage takes only the first half of a snapshot.
func (s *haltingStore) Stage(snap store.Snapshot, offset uint64, piece []byte) (uint64, error) {
	if s.inStage.Load() == s.id && offset > snap.Size/2 {
		s.halted.Store(true)
		return 0, &store.BadStage{Err: errors.New("halted by the test")}
	}
	return s.Store.Stage(snap, offset, piece)
}

// Save holds up the other servers once a step of a sweep is stored, so that no further one is committed.
func (s *haltingStore) Save(save store.Save) (store.Saved, error) {
	if victim := s.inSweep.Load(); victim != 0 {
		if slices.ContainsFunc(save.Effects, func(e row.Effect) bool {
			return e.Op == row.Delete && e.Row.Table.Name == "message"
		}) {
			s.halted.Store(true)
		}
		if s.halted.Load() && victim != s.id {
			<-s.sweepGoesOn
		}
	}
	return s.Store.Save(save)
}

// Purge halts after its first steps, until the server ends.
func (s *haltingStore) Purge(ctx context.Context, through raft.Index) error {
	if s.inPurge.Load() == s.id {
		ctx = &haltingContext{Context: ctx, halted: &s.halted}
	}
	return s.Store.Purge(ctx, through)
}

// haltingContext counts the steps of a purge, each of which asks whether it is to go on.
type haltingContext struct {
	context.Context
	halted *atomic.Bool
	steps  int
}

func (c *haltingContext) Err() error {
	if c.steps++; c.steps == 4 {
		c.halted.Store(true)
		<-c.Done()
	}
	return c.Context.Err()
}

// Close leaves the files of a killed server as they were.
func (s *haltingStore) Close() error {
	if !s.killed.CompareAndSwap(s.id, 0) {
		return s.Store.Close()
	}
	before := readTree(s.dir)
	return errors.Join(s.Store.Close(), writeTree(s.dir, before))
}

// readTree reads all regular files below a directory. One that goes meanwhile is left out.
func readTree(dir string) map[string][]byte {
	files := map[string][]byte{}
	_ = filepath.WalkDir(dir, func(path string, e os.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			if data, err := os.ReadFile(path); err == nil {
				files[filepath.ToSlash(path[len(dir)+1:])] = data
			}
		}
		return nil
	})
	return files
}

func writeTree(dir string, files map[string][]byte) (err error) {
	for name, data := range files {
		path := filepath.Join(dir, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600))
	}
	return err
}
