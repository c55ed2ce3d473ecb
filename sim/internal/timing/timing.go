// Package timing defines the replicas' timeouts and the bounds on simulated clocks and disks. Simulation runs and
// checkers derive their time limits from these values.
package timing

import "time"

// The timeouts of production. (core/raft and core/replica keep them to themselves, but for the first.)
const (
	ElectionBase   = 200 * time.Millisecond // raft.Config.Base
	Heartbeat      = ElectionBase / 4
	LongestTimeout = 8 * ElectionBase       // with who was slow lately …
	SlowPeerMemory = 40 * ElectionBase      // … which is remembered so long
	SnapshotRetry  = 10 * ElectionBase      // until a leader asks for the same snapshot again
	ResendChunks   = 500 * time.Millisecond // until the chunks of a snapshot are sent again
	HoldCalls      = time.Second            // a replica keeps a call so long that it cannot serve
	ClientSilence  = 700 * time.Millisecond // … and a client believes one that says nothing to be gone
	HoldFeeds      = 12 * ElectionBase      // by a server without a leader at most, from its last contact
	StopLimit      = 5 * time.Second        // a server that resigns ends by then
)

// The limits of adaptive timeouts (core/raft/adaptive.go), by the slowest clock.
const (
	LongestQuorumWait = 32 * ElectionBase * (1_000_000 + 2*MaxDriftPpm) / 1_000_000
	LongestReadWait   = 64 * ElectionBase * (1_000_000 + 2*MaxDriftPpm) / 1_000_000
	LongestSaveWait   = 75 * ElectionBase * (1_000_000 + 2*MaxDriftPpm) / 1_000_000
	SlowPeriodMemory  = time.Minute
)

// PreferWithin is how long the winner of an election may still hand over to a lower voter, by the slowest clock.
const PreferWithin = 2 * ElectionBase * (1_000_000 + 2*MaxDriftPpm) / 1_000_000

// ExportPause is how long a replica waits after a failed snapshot, by the slowest clock. See putOff in
// core/replica/courier.go.
func ExportPause(earlierFailures int) time.Duration {
	return (ResendChunks << min(earlierFailures, 6)) * (1_000_000 + 2*MaxDriftPpm) / 1_000_000
}

// MaxDriftPpm is the worst monotonic clock there is.
const MaxDriftPpm = 50_000

// LongestRead is how long a healthy disk takes for a read. As long again passes until its replica hears of it.
const LongestRead = 3 * time.Millisecond

// SaveReplyDelay is how long the word of a disk takes to its replica.
const SaveReplyDelay = 200 * time.Microsecond

// HungDiskLimit is the longest patience with a disk, a transfer that was under way and one of its own, of two timeouts
// each, and one timeout to spare.
const HungDiskLimit = (LongestTimeout + 5*ElectionBase) * (1_000_000 + MaxDriftPpm) / 1_000_000

// WallClockStart is the wall clock's reading when a world begins, in Unix milliseconds.
const WallClockStart = 1_767_225_600_000

// ProviderTimeout is how long a shell waits for the company's provider.
const ProviderTimeout = 400 * time.Millisecond
