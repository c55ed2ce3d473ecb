package check

import (
	"fmt"

	"parley/core/raft"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
)

// This file describes conflicting log entries for failure messages.

// describeConflict returns a line for the committed entry at an index and, if s has another entry there, a line for
// that entry. Each line starts with a line break.
func (k *Checks) describeConflict(s *view.Server, i raft.Index) string {
	text := "\ncommitted: " + k.describeEntry(&k.Log[i-1])
	mark, ok := s.Machine.Raft().Mark(i)
	if !ok {
		return text + fmt.Sprintf("\non n%d: nothing, its log ends at entry %d", s.ID, s.Status.Raft.Last.Index)
	}
	if e := k.allEntries.find(i, mark.Chain); e != nil {
		return text + fmt.Sprintf("\non n%d: %s", s.ID, k.describeEntry(e))
	}
	return text + fmt.Sprintf("\non n%d: term %d, checksum %v, never saved", s.ID, mark.Term, mark.Chain)
}

// describeEntry describes an entry with the servers that are involved: the leader that created it and the disks that
// have it now. The content comes last, because a failure report truncates long lines.
func (k *Checks) describeEntry(e *raft.Entry) string {
	leader := ""
	if id, ok := k.raft.leaders[e.Term]; ok {
		leader = fmt.Sprintf(" (leader n%d)", id)
	}
	disks := k.serversWhere(func(s *view.Server) bool { return k.w.HoldsEntry(s, e.Index, e.Chain) })
	return fmt.Sprintf("term %d%s, checksum %v, saved on %v: %s",
		e.Term, leader, e.Chain, disks.IDs(), describe.Entry(*e))
}
