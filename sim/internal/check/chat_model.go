package check

import (
	"encoding/binary"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// This file connects the checkers to package chatmodel, which contains the rules of the chat.

// modelObserver forwards the model's failures and coverage points to the checkers.
type modelObserver struct{ k *Checks }

func (o modelObserver) Fail(checker, text string) { o.k.fail(checker, "%s", text) }
func (o modelObserver) RecordMark(m plan.Mark)    { o.k.mark(m) }

// modelServer is the model's view of one incarnation of a server.
type modelServer struct {
	incarnation int
	*chatmodel.Server
}

func (k *Checks) serverModel(s *view.Server) *chatmodel.Server {
	w := &k.Ledger.serverModels[s.ID]
	if w.Server == nil || w.incarnation != s.Life {
		*w = modelServer{s.Life, k.Ledger.Model.ObserveServer(string(s.Name), k.feed.shown)}
	}
	return w.Server
}

// reportLostRows tells the model which messages and index rows a corrupt disk has silently lost.
func (k *Checks) reportLostRows(s *view.Server) {
	if len(s.Disk.Scars) == 0 {
		return
	}
	for _, scar := range s.Disk.Scars {
		// A row whose key was corrupted has a high bit set, which the conversions to uint32 remove.
		if r := scar.Row; r.Table != nil {
			message := len(r.Values) - 1
			if r.Table.Name == "shared_mention" {
				message = 1
			} else if r.Table.Name == "message_layout" || r.Table.Name == "mentioned" {
				message = 2
			}
			k.serverModel(s).RecordMissingRow(r.Table.Name, uint64(uint32(r.Values[0].Int)),
				uint64(uint32(r.Values[message].Int)))
		}
	}
	k.serverModel(s).RecordMissingMessages(func(entry uint64) bool {
		rows, err := s.Disk.Scan(chat.MessageAt(entry))
		return entry <= uint64(s.Disk.Applied) && err == nil && len(rows) == 0
	})
}

// PendingWork describes a response or other work that a running server has yet to deliver to its clients, or returns "" if
// nothing is pending.
func (k *Checks) PendingWork(s *view.Server) string {
	if calls := k.Calls[s.ID]; len(calls) > 0 {
		return string(s.Name) + " has not responded to " + calls[0].String()
	}
	return k.serverModel(s).PendingWork()
}

// stampOf returns an entry's index, time, feature level and date. It decodes the date itself, using the layout in
// core/store/entry.go.
func stampOf(e *raft.Entry) chat.Stamp {
	at := chat.Stamp{Index: uint64(e.Index), Time: int64(e.Time), Level: e.Data[0]}
	if e.Kind == raft.Command {
		at.Date = int64(binary.BigEndian.Uint64(e.Data[2:]))
	}
	return at
}

// flushedRows mirrors the database rows that the checkers' fault-free chat.State has flushed for storage, so that they
// can be compared with its state in memory.
type flushedRows struct {
	rows   map[flushedKey]row.Row
	digest row.Digest
	upTo   int // length of the log at the last flush
}

type flushedKey struct {
	table *row.Table
	key   [2]row.Value
}

func (f *flushedRows) apply(e row.Effect) {
	key := flushedKey{table: e.Row.Table}
	copy(key.key[:], e.Row.Key())
	if old, there := f.rows[key]; there {
		f.digest.Remove(old)
	}
	delete(f.rows, key)
	if e.Op != row.Delete {
		f.rows[key] = row.Row{Table: e.Row.Table, Values: slices.Clone(e.Row.Values)}
		f.digest.Add(e.Row)
	}
}

// CheckAllChangesFlushed verifies that every change to the chat's in-memory state since the last call is among the
// flushed rows. A restart would reveal an unflushed row only if it happened before the next change to that row.
func (k *Checks) CheckAllChangesFlushed() {
	l := &k.Ledger
	if l.flushed.rows == nil {
		l.flushed.rows = map[flushedKey]row.Row{}
		for _, r := range chat.Genesis(k.w.Plan().Settings()) {
			l.flushed.apply(row.Effect{Op: row.Put, Row: r})
		}
	}
	k.Looked(ofDigest)
	for _, e := range l.Chat.Flush(nil) {
		l.flushed.apply(e)
	}
	if l.flushed.digest[0] != l.Chat.Hash() {
		k.fail(ofDigest,
			"an entry changed the chat state in memory, but not the rows that are saved\nit is one of these, probably near the end:%s",
			l.Model.EntriesText(uint64(max(l.flushed.upTo, len(k.Log)-20)+1), uint64(len(k.Log))))
	}
	l.flushed.upTo = len(k.Log)
}
