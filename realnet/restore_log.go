package realnet

import (
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/realnet/internal/lastcontact"
	"parley/realnet/sqlite"
)

// AmendStore commits and applies the commands of a chat.RestorePlan in a store that RestoreStore has just created. The
// restored cluster's epoch is their date.
func AmendStore(dir string, h *Home, commands []chat.Command) (err error) {
	s, err := sqlite.Open(dir, h.identity(), store.Catalogue())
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

// restoredThrough returns the last log index that a restored cluster's founders begin with, or 0 if it wasn't restored.
func (b *Birth) restoredThrough() uint64 {
	if len(b.Ancestors) == 0 {
		return 0
	}
	return b.fork() + b.Ancestors[len(b.Ancestors)-1].Amendments
}

// ChosenSettings returns the settings whose values are deliberate although the replicated state doesn't say so: those of
// Birth.Chosen, and those that an operator has set on this server. A restored cluster inherits them.
func (h *Home) ChosenSettings() []string {
	var local []string
	if text, err := disk.ReadFile(disk.System{}, filepath.Join(h.dir, choicesName), bounded.Record); err == nil && h.dir != "" {
		_ = json.Unmarshal(text, &local) // without them, the safe defaults apply
	}
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(h.Chosen, local))))
}

// IdentifyDir returns the inode of a data directory, and reports whether the directory is a copy of the one in which its
// server first ran. It can't detect a clone of a whole disk.
func IdentifyDir(dir string) (inode uint64, isCopy bool) {
	last, _ := lastcontact.Read(disk.System{}, dir) // a missing record just means no evidence
	return lastcontact.Inode(dir), last.IsCopy(dir)
}
