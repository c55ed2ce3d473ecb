package result

import "time"

// Deadline is one kind of progress that the healthy servers must make in a liveness phase.
type Deadline int

const (
	LeaderDeadline Deadline = iota
	CommitDeadline
	CatchUpDeadline
	HandOverDeadline
	AnswerDeadline
	Deadlines
)

// DeadlineNames are the names of the deadlines in failure messages and batch statistics.
var DeadlineNames = [Deadlines]string{"leader", "commit", "catch-up", "hand-over", "answers"}

// Heat records how close a run has come to each deadline, in percent.
type Heat [Deadlines]int

// Each calls do for every deadline.
func (h *Heat) Each(do func(name string, percent int)) {
	for i, n := range h {
		do(DeadlineNames[i], n)
	}
}

// Failover records how long a cluster had no leader that could commit.
type Failover struct {
	Cause string        // what happened to the leader
	Took  time.Duration // time until the next leader had committed an entry
	Usual time.Duration // the time within which over 99 % of such failovers complete
}
