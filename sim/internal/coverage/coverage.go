// Package coverage defines marks, which are coverage points for situations that should occur in some runs. If a batch
// of seeds never reaches a mark, the simulator has a coverage gap. A mark can also trigger a fault.
package coverage

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Marks returns this package's marks. Features and checkers list their own additional marks.
func Marks() []plan.Mark {
	return slices.Concat(accountMarks, clientMarks, conversationMarks, diskMarks, electionMarks, erasureMarks,
		feedMarks, fileMarks, crashAndClockMarks, logMarks,
		memberMarks, faultPointMarks, networkMarks, notificationMarks, integrationMarks, readMarks, roomMarks, sessionMarks,
		snapshotMarks, SignInMarks(),
		UserGroupMarks(), scheduledMarks, RevocationMarks())
}

// IsRare reports whether a batch of ten thousand seeds may miss a coverage point.
func IsRare(m plan.Mark) bool {
	return slices.Contains([]plan.Mark{
		CallBusy, CallForgotten, CallGap, CallRetry, CallReused, EntriesMended, EntriesMissed,
		FeedSkipped, HigherLeads, StaleTimeoutNow, PeerNotBelieved, OperatorInspectedDisk, ReplicasDiffer,
		SnapshotCuts, SnapshotHalf, SnapshotSpoiled, StoppedForDamage, VoteRepeated,
		UnconfirmedMaxExceeded, OlderRefreshTokenUsed,
		// TestRules requires all the remaining marks.
		AddressRefused, AdmissionAnnounced, DemotedAdminRemoved, LinkMoved, LeaverRefused, WarningsRepeated,
		GroupLeft, GroupNameReserved, GroupMemberHidden,
	}, m)
}

// Watcher records the marks that can be derived from replicas' steps alone.
type Watcher struct {
	mark func(plan.Mark, plan.Target)
	now  time.Duration
	// lastSent is the last entry sent, indexed by sender and receiver.
	lastSent [plan.MaxMachines + 1][plan.MaxMachines + 1]raft.Mark
	// lastSnapshot is the last snapshot sent, indexed by sender and receiver.
	lastSnapshot [plan.MaxMachines + 1][plan.MaxMachines + 1]raft.Mark
}

// NewWatcher returns a watcher that calls mark with each mark and the server that it concerns.
func NewWatcher(mark func(plan.Mark, plan.Target)) *Watcher { return &Watcher{mark: mark} }

// Stepped records the marks for a replica's step. Call it before the step's output is executed.
func (w *Watcher) Stepped(step view.Step) {
	s := step.Server
	in := step.In
	was := step.Before
	w.now = step.Now
	w.watchElection(s, in, was)
	w.watchLog(s, in, was)
	w.watchReads(s, in)
	w.watchSnapshots(s, in, was)
	w.watchRepairs(s)
	w.watchCalls(s, in)
	w.watchFeeds(s, in)
	w.watchSpace(s)
	w.watchPushes(s)
	w.watchFaultPoints(s, in)
}

func (w *Watcher) markIf(so bool, m plan.Mark, on plan.Target) {
	if so {
		w.mark(m, on)
	}
}
