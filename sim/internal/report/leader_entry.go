package report

import (
	"fmt"
	"slices"

	"parley/sim/internal/tape"
)

// This file explains commits in the HTML report. A leader commits an entry of an earlier term only together with an
// entry of its own term (Raft paper, §5.4.2 and figure 8).

// describeCommit describes a commit in terms of the entry whose replicas the leader has counted.
func describeCommit(h tape.Hop) string {
	switch {
	case h.LeaderEntry.Index > 0:
		return fmt.Sprintf("%v commits its own %v, which is on disk at %s. That commits all before it, and so %v.",
			h.On, h.LeaderEntry, joinNames(h.Disks), h.Entry)
	case h.LeaderTerm > 0:
		return fmt.Sprintf("%v leads term %d, and commits %v only because it is on disk at %s. Raft forbids that: "+
			"a later leader may still overwrite it.", h.On, h.LeaderTerm, h.Entry, joinNames(h.Disks))
	}
	return fmt.Sprintf("%v commits entry %d, which is on disk at %s.", h.On, h.Entry.Index, joinNames(h.Disks))
}

// explainLeaderEntry explains why a new leader appends an entry of its own term, if the call is waiting for that entry.
// A non-empty result begins with a space.
func explainLeaderEntry(h tape.Hop, before []tape.Hop) string {
	if h.LeaderEntry.Index == 0 || slices.ContainsFunc(before, func(g tape.Hop) bool { return g.Kind == tape.HopCommit }) {
		return ""
	}
	return fmt.Sprintf(" Counting copies cannot commit an entry of an earlier term, because a later leader could still overwrite it. "+
		"So %v adds an empty entry of its own, %v.", h.On, h.LeaderEntry)
}
