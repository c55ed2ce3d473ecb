package realnet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/realnet/internal/datadir"
	"parley/realnet/sqlite"
)

// Whole is all that a server holds that does not run. Its rows are behind its log, and it may have acknowledged the
// last entries without a word in its store that they were committed. So they are all applied, in a copy: in the
// server's own store that would be a promise which the other servers know nothing of.
type Whole struct {
	Home      *Home
	Store     *sqlite.Store     // the copy
	Found     replica.Recovered // with all entries applied
	Rows      raft.Index        // how far the server's own rows are
	Committed raft.Index        // how far the server knew its log to be committed
}

var errNoDataYet = errors.New(
	"this server is new, and has not got the cluster's data yet: use the directory of another",
)

// ReadWhole gives look all that the server in dir holds, and changes nothing there. The copy is made in a new directory
// in scratch, which is removed again; empty is the one for temporary files.
func ReadWhole(ctx context.Context, dir, scratch string, look func(*Whole) error) (err error) {
	return readWhole(ctx, dir, scratch, sqlite.Copy, look)
}

// ReadWholeRunning is ReadWhole for a server that runs but stores nothing, as one without a majority does. If it keeps
// writing, the error is sqlite.ErrChanging.
func ReadWholeRunning(ctx context.Context, dir, scratch string, look func(*Whole) error) error {
	return readWhole(ctx, dir, scratch, sqlite.CopyRunning, look)
}

func readWhole(
	ctx context.Context, dir, scratch string, copyStore func(ctx context.Context, dir, to string) error,
	look func(*Whole) error,
) (err error) {
	h, err := LoadHome(dir)
	if err != nil {
		return err
	}
	made, err := os.MkdirTemp(scratch, "parley-copy-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(made)) }()
	path := filepath.Join(made, datadir.StoreName)
	if err := copyStore(ctx, datadir.StorePath(dir), path); err != nil {
		return err
	}
	s, err := sqlite.OpenWithProgress(ctx, path, h.identity(), replica.Catalogue())
	if err != nil { // it names the copy, which nobody knows
		return fmt.Errorf("open a copy of store %q: %w", datadir.StorePath(dir), errors.Unwrap(err))
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	w := &Whole{Home: h, Store: s}
	if w.Found, err = s.Recover(); err != nil {
		return err
	}
	if h.joined != nil && w.Found.Raft.Applied == 0 {
		return errNoDataYet
	}
	w.Rows = w.Found.Raft.Applied
	w.Committed = w.Found.Raft.Hard.Commit
	if err := w.applyLog(ctx); err != nil {
		return fmt.Errorf("apply the log to a copy of %s: %w", dir, err)
	}
	return look(w)
}

func (w *Whole) applyLog(ctx context.Context) (err error) {
	r := &w.Found.Raft
	last := LogEnd(w.Found).Index
	if r.Applied == last {
		return nil
	}
	hard := r.Hard
	hard.Commit = last
	if _, err := w.Store.Save(replica.Save{Seq: w.Found.Seq + 1, Hard: &hard}); err != nil {
		return err
	}
	w.Found.Seq++
	r.Hard = hard
	w.Found.Digest, err = follow(ctx, w.Home, w.Store, w.Found)
	r.Applied = last
	w.Found.Hot = nil
	return err
}

// Retrace is the function of that name, until ctx ends.
func (w *Whole) Retrace(ctx context.Context, from Origin) (row.Digest, error) {
	return retrace(ctx, w.Home, w.Found, from)
}

// LogEnd is the last entry of a log.
func LogEnd(rec replica.Recovered) raft.Mark {
	r := &rec.Raft
	if len(r.Entries) == 0 {
		return r.Compact
	}
	e := &r.Entries[len(r.Entries)-1]
	return raft.Mark{Index: e.Index, Term: e.Term, Chain: e.Chain, Time: e.Time}
}

// Export gives take a snapshot of all rows.
func (w *Whole) Export(take TakeSnapshot) error {
	spool, err := w.Store.Export()
	if err != nil {
		return err
	}
	return errors.Join(take(spool.Snapshot(), &spoolReader{spool: spool}), spool.Close())
}
