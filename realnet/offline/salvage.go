package offline

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
	"parley/realnet/internal/datadir"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// This file salvages a corrupt store. It collects the rows and log entries that are still readable, writes the
// consistent rows to a snapshot, builds a temporary store from that snapshot, and applies the rest of the log to it. If
// lost rows may have restricted access, it finally rebuilds that store with that access revoked.

// ReadCorrupt is like ReadWhole for a corrupt store. It recovers as many intact rows and subsequent log entries as it
// can, and passes look a description of what is missing.
func ReadCorrupt(ctx context.Context, dir, scratch string, look func(w *Whole, missing []string) error) (err error) {
	h, err := serverdir.LoadHome(dir)
	if err != nil {
		return err
	}
	left, err := sqlite.ReadRemains(datadir.StorePath(dir), store.Catalogue())
	if err != nil {
		return err
	}
	if h.HasJoined() && len(left.Rows) == 0 {
		return errNoDataYet
	}
	made, err := os.MkdirTemp(scratch, "parley-damaged-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(made)) }()
	at, known := salvagedPosition(left)
	rows, lost := replica.SalvageRows(h.Settings, left.Rows, left.Entries, at.Index)
	missing := describeMissing(left, lost, at.Index, known)
	snap, load, done, err := writeSnapshot(filepath.Join(made, "snapshot"), at, rows)
	if err != nil {
		return err
	}
	defer done()
	behind, gone := replica.RechainEntries(at, left.Entries, rows)
	for _, index := range gone {
		missing = append(missing,
			fmt.Sprintf("log entry %d, which was a recent message or another command", index))
	}
	for _, log := range [][]raft.Entry{behind, nil} {
		store := filepath.Join(made, fmt.Sprint(datadir.StoreName, len(log)))
		w, err := rebuildStore(ctx, h, store, Origin{Snapshot: snap, Load: load}, log)
		if err != nil && len(log) > 0 && ctx.Err() == nil && !serverdir.DiskFull(err) {
			missing = append(missing, fmt.Sprintf("the log after entry %d: %v", at.Index, err))
			continue
		}
		if err != nil {
			return err
		}
		if end := lastKnownIndex(left, at); LogEnd(w.Found).Index < end {
			missing = append(missing, fmt.Sprintf("some or all of the log entries %d to %d",
				LogEnd(w.Found).Index+1, end))
		}
		gaps := chat.SalvageGaps{Tables: left.Incomplete, Rows: left.Rows, Applied: uint64(at.Index)}
		closed, err := w.revokeDoubtfulAccess(ctx, made, gaps)
		if err == nil {
			err = look(w, append(missing, closed...))
		}
		return errors.Join(err, w.Store.Close())
	}
	return nil
}

// revokeDoubtfulAccess replaces the store with one under scratch in which lost rows give nobody access, and describes
// the changes.
func (w *Whole) revokeDoubtfulAccess(ctx context.Context, scratch string, gaps chat.SalvageGaps) (changes []string, _ error) {
	if !slices.ContainsFunc(gaps.Tables, func(t *row.Table) bool { return t.Hot }) {
		return nil, nil
	}
	at, rows, err := w.readAllRows()
	if err != nil {
		return nil, err
	}
	rows, lost, err := replica.FailClosed(rows, at, gaps)
	if err != nil || len(lost) == 0 {
		return nil, err
	}
	snap, load, done, err := writeSnapshot(filepath.Join(scratch, "snapshot-closed"), at, rows)
	if err != nil {
		return nil, err
	}
	defer done()
	next, err := rebuildStore(ctx, w.Home, filepath.Join(scratch, "store-closed"), Origin{Snapshot: snap, Load: load}, nil)
	if err != nil {
		return nil, err
	}
	for _, l := range lost {
		changes = append(changes, l.String())
	}
	old := w.Store
	w.Store = next.Store
	w.Found.Seq = next.Found.Seq
	w.Found.Digest = next.Found.Digest
	w.Found.Hot = nil
	return changes, old.Close()
}

// readAllRows reads the whole store into memory, and returns the log position of its rows.
func (w *Whole) readAllRows() (at raft.Mark, rows []row.Row, _ error) {
	spool, err := w.Store.Export()
	if err != nil {
		return at, nil, err
	}
	snap := spool.Snapshot()
	err = store.ReadSnapshot(snap, spool.Load, store.Catalogue(), func(r row.Row) error {
		rows = append(rows, r)
		return nil
	})
	return snap.Mark, rows, errors.Join(err, spool.Close())
}

// salvagedPosition returns the log position that the salvaged rows reflect. If the stored position is lost, known is
// false and the position is the last entry that the rows refer to.
func salvagedPosition(left *sqlite.Remains) (at raft.Mark, known bool) {
	r := &left.Recover.Raft
	at = raft.Mark{Index: r.Applied, Term: r.Compact.Term, Chain: r.Compact.Chain, Time: r.Compact.Time}
	if !left.Known {
		at.Index = raft.Index(chat.MinAppliedIndex(left.Rows))
	}
	for _, row := range left.Rows {
		if msg, err := chat.MessageOf(row); err == nil {
			at.Time = max(at.Time, raft.ClusterTime(msg.Time))
		}
	}
	for i := range left.Entries {
		if e := &left.Entries[i]; e.Index <= at.Index {
			at.Term = e.Term
			at.Chain = e.Chain
			at.Time = max(at.Time, e.Time)
		}
	}
	at.Index = max(at.Index, 1)
	at.Term = max(at.Term, 1)
	return at, left.Known
}

// lastKnownIndex returns the highest log index for which the salvaged data has any evidence.
func lastKnownIndex(left *sqlite.Remains, at raft.Mark) raft.Index {
	end := max(at.Index, left.Recover.End.Index)
	if n := len(left.Entries); n > 0 {
		end = max(end, left.Entries[n-1].Index)
	}
	return end
}

func describeMissing(left *sqlite.Remains, lost []chat.LostData, at raft.Index, known bool) (missing []string) {
	for _, l := range lost {
		text := l.String()
		if l.Date != 0 {
			text += ", written after " + time.UnixMilli(l.Date).UTC().Format(time.RFC3339)
		}
		missing = append(missing, text)
	}
	if !known {
		missing = append(missing, fmt.Sprintf("the position of the database in the log (assumed to be entry %d)", at))
	}
	return slices.Concat(missing, left.Damage)
}

// writeSnapshot writes rows to a snapshot file at path. load reads from the file and done closes it.
func writeSnapshot(
	path string, at raft.Mark, rows []row.Row,
) (snap store.Snapshot, load store.Pieces, done func(), err error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
	if err != nil {
		return snap, nil, nil, err
	}
	w := store.NewSnapshotWriter(at, func(piece []byte) error { _, err := f.Write(piece); return err })
	for _, t := range store.Catalogue() {
		w.Table(t)
		for len(rows) > 0 && rows[0].Table == t && err == nil {
			err = w.Row(rows[0])
			rows = rows[1:]
		}
	}
	if err == nil {
		snap, err = w.Finish()
	}
	if err != nil {
		return snap, nil, nil, errors.Join(err, f.Close())
	}
	load = func(offset uint64, n int) ([]byte, error) {
		b := make([]byte, n)
		_, err := f.ReadAt(b, int64(offset))
		return b, err
	}
	return snap, load, func() { _ = f.Close() }, nil
}

// rebuildStore creates a store at path from the snapshot in from, and applies log to it.
func rebuildStore(ctx context.Context, h *serverdir.Home, path string, from Origin, log []raft.Entry) (*Whole, error) {
	s, rec, err := origin(path, h, from, from.Snapshot.Mark.Chain)
	if err != nil {
		return nil, err
	}
	w := &Whole{Home: h, Store: s, Found: rec, Applied: rec.Raft.Applied, Committed: rec.Raft.Hard.Commit}
	if len(log) == 0 {
		return w, nil
	}
	hard := raft.Hard{Term: log[len(log)-1].Term, Commit: rec.Raft.Applied}
	if _, err = s.Save(store.Save{Seq: rec.Seq + 1, Hard: &hard, Append: log}); err == nil {
		w.Found.Seq = rec.Seq + 1
		w.Found.Raft.Hard = hard
		w.Found.Raft.Entries = log
		err = w.applyLog(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return w, nil
}
