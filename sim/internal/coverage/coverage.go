// Package coverage defines marks, which are coverage points for situations that should occur in some runs. A sweep of
// seeds that never reaches a mark has a coverage gap. A mark can also trigger a fault.
package coverage

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Marks returns the marks of this package. Features and checkers list further ones themselves.
func Marks() []plan.Mark {
	return slices.Concat(accountMarks, clientMarks, conversationMarks, diskMarks, electionMarks, erasureMarks,
		feedMarks, fileMarks, liveMarks, logMarks,
		memberMarks, momentMarks, networkMarks, notificationMarks, programMarks, readMarks, roomMarks, sessionMarks,
		snapshotMarks, SignInMarks(),
		UserGroupMarks(), laterMarks)
}

// IsRare says that a sweep of ten thousand seeds may miss a mark.
func IsRare(m plan.Mark) bool {
	return slices.Contains([]plan.Mark{
		CallBusy, CallForgotten, CallGap, CallRetry, CallReused, EntriesMended, EntriesMissed,
		FeedSkipped, HigherLeads, OldOrder, PeerNotBelieved, PersonCame, ReplicasDiffer,
		SnapshotCuts, SnapshotHalf, SnapshotSpoiled, StoppedForDamage, VoteRepeated,
		DoubtTooLong, SpareTookOver,
		// TestRules demands these
		AddressRefused, AdmissionAnnounced, DemotedDismissed, LinkMoved, LeaverRefused, WarningsRepeated,
		GroupLeft, GroupNameSpared, GroupMemberHidden, // and these
	}, m)
}

// Watcher makes the marks that can be told from the steps of replicas alone.
type Watcher struct {
	mark    func(plan.Mark, plan.Target)
	now     time.Duration
	sent    [plan.MaxMachines + 1][plan.MaxMachines + 1]raft.Mark // from, to: the end of the last entries …
	offered [plan.MaxMachines + 1][plan.MaxMachines + 1]raft.Mark // … and the last snapshot
}

// NewWatcher returns a watcher that gives its marks to a function, with whom each is about.
func NewWatcher(mark func(plan.Mark, plan.Target)) *Watcher { return &Watcher{mark: mark} }

// Stepped marks what a step came to, before its output is carried out.
func (w *Watcher) Stepped(step view.Step) {
	s := step.Server
	in := step.In
	was := step.Was
	w.now = step.Now
	w.watchElection(s, in, was)
	w.watchLog(s, in, was)
	w.watchReads(s, in)
	w.watchSnapshots(s, in, was)
	w.watchRepairs(s)
	w.watchCalls(s, in)
	w.watchFeeds(s, in)
	w.watchSpace(s)
	w.served(s)
	w.lookedAt(s, in)
}

func (w *Watcher) markIf(so bool, m plan.Mark, on plan.Target) {
	if so {
		w.mark(m, on)
	}
}
