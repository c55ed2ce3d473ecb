package realnet

import (
	"context"
	"errors"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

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
	_, err = follow(context.Background(), h, &rowWriter{s}, rec)
	return err
}

// rowWriter saves only a replica's rows. It keeps the imaginary configuration of follow out of a real server's store.
type rowWriter struct{ store.Store }

func (w *rowWriter) Save(save store.Save) (store.Saved, error) {
	return w.Store.Save(store.Save{Seq: save.Seq, Applied: save.Applied, Effects: save.Effects})
}
