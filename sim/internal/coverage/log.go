package coverage

import (
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Coverage points for log replication and persistence.
const (
	AppendRefused      plan.Mark = "append rejected"
	AppendGap          plan.Mark = "append leaves a gap"
	AppendKnown        plan.Mark = "append of what is there"
	AppendOldLeader    plan.Mark = "append of an old leader answered"
	LogConflict        plan.Mark = "log conflict truncated"
	LogConflictUnsaved plan.Mark = "truncation of an unsaved suffix"
	OldTermCommitted   plan.Mark = "entry of an older term committed under a new one"
	EntriesResent      plan.Mark = "entries sent again"
	AckLate            plan.Mark = "acknowledgement overtaken by a later one"
	RejectLate         plan.Mark = "rejection overtaken by an acknowledgement"
	CommitUnsaved      plan.Mark = "follower committed beyond its save"
	ApplyHeld          plan.Mark = "committed and not yet applied"
	AppendLong         plan.Mark = "append of sixteen entries"
	CommitLong         plan.Mark = "ten entries committed at once"
	SaveCutAppend      plan.Mark = "save with cut and append"
	SaveBatching       plan.Mark = "save out while more arrives"
	SaveLong           plan.Mark = "save of sixteen entries"
	SaveHardStateOnly  plan.Mark = "save of a term or vote alone"
	SaveRows           plan.Mark = "save of rows alone"
	SaveBoth           plan.Mark = "save of entries and rows"
	LogCompacted       plan.Mark = "log compacted"
	ReplayedAtStart    plan.Mark = "committed log replayed at a start"
)

var logMarks = []plan.Mark{
	AppendRefused, AppendGap, AppendKnown, AppendOldLeader, LogConflict, LogConflictUnsaved,
	OldTermCommitted, EntriesResent, AckLate, RejectLate, CommitUnsaved, ApplyHeld,
	AppendLong, CommitLong, SaveCutAppend, SaveBatching, SaveLong, SaveHardStateOnly,
	SaveRows, SaveBoth, LogCompacted, ReplayedAtStart,
}

// watchLog records a step's coverage points for log replication and persistence.
func (w *Watcher) watchLog(s *view.Server, in replica.Input, was *raft.Status) {
	now := &s.Status.Raft
	if now.Commit > was.Commit {
		w.watchCommit(s, was)
	}
	if s.Status.Applied < now.Commit {
		w.mark(ApplyHeld, s.Name)
	}
	if s.Out.Save != nil {
		w.watchSave(s, s.Out.Save)
	} else if now.Last.Index > was.Last.Index && s.Disk.InFlight != nil {
		w.mark(SaveBatching, s.Name)
	}
	for i := range s.Out.Notes {
		if s.Out.Notes[i].Kind == replica.LogCompacted {
			w.mark(LogCompacted, s.Name)
		}
	}
	for i := range s.Out.Sends {
		if m := s.Out.Sends[i].Raft; m != nil {
			w.watchSent(s, m, in)
		}
	}
	if m := raftMessageOf(in); m != nil {
		w.watchReceived(s, m, was)
	}
}

func (w *Watcher) watchCommit(s *view.Server, was *raft.Status) {
	now := &s.Status.Raft
	if now.Commit > now.Saved {
		w.mark(CommitUnsaved, s.Name)
	}
	if now.Commit >= was.Commit+10 {
		w.mark(CommitLong, s.Name)
	}
	if was.ID == 0 && now.Commit > now.Compact.Index {
		w.mark(ReplayedAtStart, s.Name)
	}
	if m, ok := s.Machine.Raft().Mark(was.Commit + 1); ok && now.Role.Kind == raft.Leader && m.Term < now.Role.Term {
		w.mark(OldTermCommitted, s.Name)
	}
}

func (w *Watcher) watchSave(s *view.Server, save *store.Save) {
	switch {
	case save.CutFrom != 0 && len(save.Append) > 0:
		w.mark(SaveCutAppend, s.Name)
	case len(save.Append) > 0 && save.Applied > 0:
		w.mark(SaveBoth, s.Name)
	case save.Applied > 0:
		w.mark(SaveRows, s.Name)
	case save.Hard != nil && len(save.Append) == 0 && save.Install == nil:
		w.mark(SaveHardStateOnly, s.Name)
	}
	if len(save.Append) >= 16 {
		w.mark(SaveLong, s.Name)
	}
}

func (w *Watcher) watchSent(s *view.Server, m *raft.Message, in replica.Input) {
	switch {
	case m.Kind == raft.AppendReply && m.Reject:
		if old := raftMessageOf(in); old != nil && old.Kind == raft.Append && old.Term < m.Term {
			w.mark(AppendOldLeader, s.Name)
			return
		}
		w.mark(AppendRefused, s.Name)
	case m.Kind == raft.Append && len(m.Entries) > 0:
		if len(m.Entries) >= 16 {
			w.mark(AppendLong, s.Name)
		}
		last := &w.lastSent[s.ID][m.To]
		if m.Term == last.Term && m.Index < last.Index {
			w.mark(EntriesResent, s.Name)
		}
		*last = raft.Mark{Index: m.Index + raft.Index(len(m.Entries)), Term: m.Term}
	}
}

func (w *Watcher) watchReceived(s *view.Server, m *raft.Message, was *raft.Status) {
	now := &s.Status.Raft
	switch {
	case m.Kind == raft.Append && m.Term == now.Role.Term && m.Index > was.Last.Index:
		w.mark(AppendGap, s.Name)
	case m.Kind == raft.Append && len(m.Entries) > 0 && now.Last == was.Last:
		w.mark(AppendKnown, s.Name)
	case m.Kind == raft.Append && len(m.Entries) > 0:
		if kept, ok := s.Machine.Raft().Mark(was.Last.Index); ok && kept.Chain == was.Last.Chain {
			return
		}
		w.mark(LogConflict, s.Name)
		if was.Saved < was.Last.Index {
			w.mark(LogConflictUnsaved, s.Name)
		}
	case m.Kind == raft.AppendReply && m.Term == was.Role.Term && was.Role.Kind == raft.Leader:
		for i := range was.Progress {
			if p := &was.Progress[i]; p.Peer == m.From && m.Index < p.Match {
				if m.Reject {
					w.mark(RejectLate, s.Name)
				} else {
					w.mark(AckLate, s.Name)
				}
			}
		}
	}
}
