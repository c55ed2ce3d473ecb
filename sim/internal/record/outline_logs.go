package record

import (
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// This file records in the outline which entries each log holds.

// logTracker remembers the log states that the outline already contains.
type logTracker struct {
	last         [plan.MaxMachines + 1]tape.LogChange // the last recorded state of each server's log
	entryIndexes map[raft.Mark]int                    // indexes into Logs.Entries
}

// recordLog records a server's log, if the current step changed it.
func (o *Outliner) recordLog(s *view.Server) {
	compacted, last := logBounds(s)
	now := tape.LogState{Last: o.findOrAddEntry(s, last), Compacted: compacted, Durable: durableThrough(s)}
	if s.Up {
		now.Commit = s.Status.Raft.Commit
	}
	was := &o.logs.last[s.ID]
	if was.On.Kind == 0 || was.LogState != now {
		*was = tape.LogChange{Step: o.tape.Here(), On: tape.Node(s.ID), LogState: now}
		o.Logs.Changes = append(o.Logs.Changes, *was)
	}
}

// findOrAddEntry returns the outline's index for an entry of a server's log. It adds the entry and its predecessors if
// they are new.
func (o *Outliner) findOrAddEntry(s *view.Server, index raft.Index) int {
	compacted, _ := logBounds(s)
	place := -1
	var added []raft.Mark
	for i := index; i >= max(compacted, 1); i-- {
		mark := logMark(s, i)
		if known, ok := o.logs.entryIndexes[mark]; ok {
			place = known
			break
		}
		added = append(added, mark)
	}
	for _, mark := range slices.Backward(added) {
		entry := tape.LogEntry{Position: tape.Position{Index: mark.Index, Term: mark.Term}, Previous: place}
		if e, ok := logEntry(s, mark.Index); ok {
			entry.Text = entryText(&e, logMark(s, mark.Index-1).Term)
			entry.Call = o.callIn(&e)
		}
		place = len(o.Logs.Entries)
		o.logs.entryIndexes[mark] = place
		o.Logs.Entries = append(o.Logs.Entries, entry)
	}
	return place
}

func entryText(e *raft.Entry, previous raft.Term) string {
	switch {
	case e.Kind == raft.Configuration:
		return "a change of members"
	case e.Kind == raft.Noop && e.Term != previous:
		return "the empty entry with which a leader begins its term"
	case e.Kind == raft.Noop:
		return "an empty entry"
	}
	req, err := store.DecodeRequest(e.Data)
	if err != nil {
		return "a command that cannot be read"
	}
	return describe.Command(req.Command)
}

// hasLogInMemory is false for a server that is down, has not taken its first step, or is repairing its log.
func hasLogInMemory(s *view.Server) bool {
	return s.Up && s.Status.Raft.ID != 0 && s.Machine.Raft() != nil
}

// logBounds returns the compaction point and last index of the log. Like logMark and logEntry, it reads the log in
// memory if there is one, and otherwise the log on disk.
func logBounds(s *view.Server) (compacted, last raft.Index) {
	switch {
	case hasLogInMemory(s):
		return s.Status.Raft.Compact.Index, s.Status.Raft.Last.Index
	case s.Disk.Wiped:
		return 0, 0
	}
	return s.Disk.Compact.Index, s.Disk.Last()
}

func logMark(s *view.Server, i raft.Index) raft.Mark {
	if hasLogInMemory(s) {
		mark, _ := s.Machine.Raft().Mark(i) // every index within logBounds is available
		return mark
	}
	return s.Disk.MarkAt(i)
}

func logEntry(s *view.Server, i raft.Index) (raft.Entry, bool) {
	if !hasLogInMemory(s) {
		return s.Disk.Entry(i)
	}
	if list, _ := s.Machine.Raft().Entries(i, 0); len(list) > 0 {
		return list[0], true
	}
	return raft.Entry{}, false
}

// durableThrough returns the last index at which the synced log matches the log that the server is using.
func durableThrough(s *view.Server) raft.Index {
	synced := s.Disk.Durable()
	compacted, last := logBounds(s)
	i := min(last, synced.Last())
	for i > max(compacted, synced.Compact.Index) && synced.MarkAt(i).Chain != logMark(s, i).Chain {
		i--
	}
	return i
}

// annotateIndirectCommit annotates the commit of an entry from an earlier term with the current-term entry that committed it.
func (o *Outliner) annotateIndirectCommit(h *tape.Hop, through *raft.Entry) {
	if h.On.Kind != 'n' {
		return
	}
	role := o.run.Servers()[h.On.N-1].Status.Raft.Role
	if role.Kind != raft.Leader || role.Term == h.Entry.Term {
		return
	}
	h.LeaderTerm = role.Term
	if through.Term == role.Term {
		h.LeaderEntry = positionOf(through)
		h.Disks = o.disksWith(through)
	}
}

// recordRead records the messages that a read returned.
func recordRead(call *tape.Call, reply *replica.Reply) {
	if reply == nil || reply.Thread == nil {
		return
	}
	call.Read = []string{}
	for _, m := range reply.Thread.Messages {
		call.Read = append(call.Read, m.Body)
	}
}
