package result

import "time"

// Deadline is one kind of progress that the healthy servers owe in a liveness phase.
type Deadline int

const (
	LeaderDeadline Deadline = iota
	CommitDeadline
	CatchUpDeadline
	HandOverDeadline
	AnswerDeadline
	Deadlines
)

// DeadlineNames are what failures and fleets call the deadlines.
var DeadlineNames = [Deadlines]string{"leader", "commit", "catch-up", "hand-over", "answers"}

// Heat says how near a run has come to each limit, in percent.
type Heat [Deadlines]int

// Each calls do for every debt.
func (h *Heat) Each(do func(name string, percent int)) {
	for i, n := range h {
		do(DeadlineNames[i], n)
	}
}

// Failover is how long a cluster had no leader that commits.
type Failover struct {
	Cause string        // what happened to the leader
	Took  time.Duration // until its successor had committed an entry
	Usual time.Duration // more than 99 in 100 take no longer
}
