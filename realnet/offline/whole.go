package offline

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
	"parley/realnet/internal/datadir"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// Whole is the complete data of a stopped server, with its entire log applied.
//
// A server's rows lag behind its log, and it may have acknowledged its last entries without recording that they were
// committed. Whole therefore applies all entries. It does that in a copy, because marking them committed in the
// server's own store would be a decision that the other servers haven't agreed to.
type Whole struct {
	Home      *serverdir.Home
	Store     *sqlite.Store   // the temporary copy
	Found     store.Recovered // the recovered state, with all entries applied
	Applied   raft.Index      // last entry applied in the server's own store
	Committed raft.Index      // last entry that the server knew to be committed
}

var errNoDataYet = errors.New(
	"this server is new and doesn't have the cluster's data yet; use another server's directory",
)

// ReadWhole calls look with the complete data of the stopped server in dir, without modifying dir. The copy is made in
// a temporary directory under scratch and removed afterwards. An empty scratch means the system's temporary directory.
func ReadWhole(ctx context.Context, dir, scratch string, look func(*Whole) error) (err error) {
	return readWhole(ctx, dir, scratch, sqlite.Copy, look)
}

// ReadWholeRunning is like ReadWhole for a server that is running but not writing, such as one without a majority. It
// returns sqlite.ErrChanging if the server keeps writing.
func ReadWholeRunning(ctx context.Context, dir, scratch string, look func(*Whole) error) error {
	return readWhole(ctx, dir, scratch, sqlite.CopyRunning, look)
}

func readWhole(
	ctx context.Context, dir, scratch string, copyStore func(ctx context.Context, dir, to string) error,
	look func(*Whole) error,
) (err error) {
	h, err := serverdir.LoadHome(dir)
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
	s, err := sqlite.OpenWithProgress(ctx, path, h.Identity(), store.Catalogue())
	// The error names the temporary copy, so replace that path with the original's.
	if err != nil {
		return fmt.Errorf("open a copy of store %q: %w", datadir.StorePath(dir), errors.Unwrap(err))
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	w := &Whole{Home: h, Store: s}
	if w.Found, err = s.Recover(); err != nil {
		return err
	}
	if h.HasJoined() && w.Found.Raft.Applied == 0 {
		return errNoDataYet
	}
	w.Applied = w.Found.Raft.Applied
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
	if _, err := w.Store.Save(store.Save{Seq: w.Found.Seq + 1, Hard: &hard}); err != nil {
		return err
	}
	w.Found.Seq++
	r.Hard = hard
	w.Found.Digest, err = follow(ctx, w.Home, w.Store, w.Found)
	r.Applied = last
	w.Found.Hot = nil
	return err
}

// Retrace replays the applied log from the given origin, and returns the digest that the rows must have. It stops when
// ctx is done.
func (w *Whole) Retrace(ctx context.Context, from Origin) (row.Digest, error) {
	return retrace(ctx, w.Home, w.Found, from)
}

// LogEnd returns the position of the last entry in a recovered log.
func LogEnd(rec store.Recovered) raft.Mark {
	r := &rec.Raft
	if len(r.Entries) == 0 {
		return r.Compact
	}
	e := &r.Entries[len(r.Entries)-1]
	return raft.Mark{Index: e.Index, Term: e.Term, Chain: e.Chain, Time: e.Time}
}

// Export calls take with a snapshot of all rows.
func (w *Whole) Export(take TakeSnapshot) error {
	spool, err := w.Store.Export()
	if err != nil {
		return err
	}
	return errors.Join(take(spool.Snapshot(), &spoolReader{spool: spool}), spool.Close())
}

// AmendStore commits and applies the commands of a chat.RestorePlan in a store that RestoreStore has just created. The
// restored cluster's epoch is their date.
func AmendStore(dir string, h *serverdir.Home, commands []chat.Command) (err error) {
	s, err := sqlite.Open(dir, h.Identity(), store.Catalogue())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	rec, err := s.Recover()
	if err != nil {
		return err
	}
	level := chat.StoredLevel(rec.Hot)
	entries := replica.RestoreEntries(LogEnd(rec), level, int64(h.Epoch), commands)
	last := entries[len(entries)-1]
	rec.Seq++
	rec.Raft.Hard = raft.Hard{Term: last.Term, Commit: last.Index}
	rec.Raft.Entries = entries
	if _, err := s.Save(store.Save{Seq: rec.Seq, Hard: &rec.Raft.Hard, Append: entries}); err != nil {
		return err
	}
	_, err = follow(context.Background(), h, &rowsOnlyStore{s}, rec)
	return err
}

// rowsOnlyStore saves only a replica's rows. The replica that replays a log uses a fake Raft configuration, which must
// not be written to a real server's store.
type rowsOnlyStore struct{ store.Store }

func (w *rowsOnlyStore) Save(save store.Save) (store.Saved, error) {
	return w.Store.Save(store.Save{Seq: save.Seq, Applied: save.Applied, Effects: save.Effects})
}
