// Package timing defines the replicas' timeouts and the bounds on simulated clocks and disks. Simulation runs and
// checkers derive their time limits from these values.
package timing

import "time"

// The production timeouts. They are repeated here because core/raft and core/replica don't export them.
const (
	ElectionBase    = 200 * time.Millisecond // raft.Config.Base
	Heartbeat       = ElectionBase / 4
	LongestTimeout  = 8 * ElectionBase       // the longest timeout for a peer that has recently been slow
	SlowPeerMemory  = 40 * ElectionBase      // how long a peer's slowness is remembered
	SnapshotRetry   = 10 * ElectionBase      // delay before a leader requests the same snapshot again
	ResendChunks    = 500 * time.Millisecond // delay before the chunks of a snapshot are resent
	HoldCalls       = time.Second            // how long a replica holds a call that it cannot serve
	ClientSilence   = 700 * time.Millisecond // how long a client waits for a silent server
	FeedGracePeriod = 12 * ElectionBase      // how long a leaderless server may keep feeds after its last contact
	StopLimit       = 5 * time.Second        // the longest time that a graceful shutdown takes
)

// The upper bounds of adaptive timeouts (core/raft/adaptive.go), allowing for the slowest clock.
const (
	LongestQuorumWait = 32 * ElectionBase * (1_000_000 + 2*MaxDriftPpm) / 1_000_000
	LongestReadWait   = 64 * ElectionBase * (1_000_000 + 2*MaxDriftPpm) / 1_000_000
	LongestSaveWait   = 75 * ElectionBase * (1_000_000 + 2*MaxDriftPpm) / 1_000_000
	SlowPeriodWindow  = time.Minute
)

// PreferWithin is how long a new leader may still hand over to a voter with a lower ID, allowing for the slowest clock.
const PreferWithin = 2 * ElectionBase * (1_000_000 + 2*MaxDriftPpm) / 1_000_000

// ExportPause returns how long a replica waits after a failed snapshot export, allowing for the slowest clock. It
// mirrors the backoff in core/replica's snapshot transfer.
func ExportPause(earlierFailures int) time.Duration {
	return (ResendChunks << min(earlierFailures, 6)) * (1_000_000 + 2*MaxDriftPpm) / 1_000_000
}

// MaxDriftPpm is the largest drift of a simulated monotonic clock, in parts per million.
const MaxDriftPpm = 50_000

// LongestRead is the longest time that a healthy disk takes for a read. The result can take as long again to reach the
// replica.
const LongestRead = 3 * time.Millisecond

// SaveReplyDelay is how long a save's completion takes to reach the replica.
const SaveReplyDelay = 200 * time.Microsecond

// HungDiskLimit is how long a leader may keep leading with a hung disk. It is the sum of the longest timeout, two
// leadership transfers of two election timeouts each, and one election timeout of slack. The first transfer may already
// have been in progress.
const HungDiskLimit = (LongestTimeout + 5*ElectionBase) * (1_000_000 + MaxDriftPpm) / 1_000_000

// WallClockStart is the wall clock time at the start of a simulation run, in Unix milliseconds.
const WallClockStart = 1_767_225_600_000

// ProviderTimeout is how long an I/O layer waits for the identity provider.
const ProviderTimeout = 400 * time.Millisecond
