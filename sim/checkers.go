package sim

import (
	"fmt"
	"strings"
)

// checker numbers the checkers, so that each can count how often it has looked: one that never looks is
// blind, and a sweep that does not see this is worth nothing.
type checker int

const (
	ofOrder checker = iota
	ofRaft
	ofCompleteness
	ofDurableAck
	ofConfiguration
	ofDigest
	ofQuarantine
	ofRepair
	ofExactlyOnce
	ofFeed
	ofFreshness
	ofSnapshots
	ofReplay
	ofPosition
	ofIncarnation
	ofHalt
	ofInvariant
	ofLiveness
	ofChatter
	ofHistory
	ofLevels
	ofAnswers
	ofAccounts
	ofClaims
	ofLatency
	ofHungDisk
	ofRestore
	checkerCount
)

// checkerNames are the names under which checkers fail.
var checkerNames = [checkerCount]string{"order", "raft", "completeness", "durable-ack", "configuration", "digest", "quarantine", "repair", "exactly-once",
	"feed", "freshness", "snapshots", "replay", "position", "incarnation", "halt", "invariant", "liveness", "chatter", "history", "levels",
	"answers", "accounts", "claims", "latency", "hung-disk", "restore"}

func (c checker) String() string { return checkerNames[c] }

// Evaluations counts how often each checker has looked.
type Evaluations [checkerCount]uint64

// Of is how often the checker of that name has looked.
func (e *Evaluations) Of(name string) uint64 {
	for i, n := range checkerNames {
		if n == name {
			return e[i]
		}
	}
	return 0
}

func (e *Evaluations) String() string {
	var parts []string
	for i, n := range e {
		parts = append(parts, fmt.Sprintf("%s %d", checkerNames[i], n))
	}
	return strings.Join(parts, ", ")
}

// looked counts an evaluation.
func (k *checks) looked(c checker) { k.w.stats.Checks[c]++ }

func (k *checks) fail(c checker, format string, args ...any) {
	k.w.fail(checkerNames[c], format, args...)
}
