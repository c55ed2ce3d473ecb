package cli

import (
	"context"
	"time"
)

const (
	commandTimeout = 10 * time.Second
	// syncsPerCommand is the number of disk syncs that a command may have to wait for: the leader's, a follower's, two
	// for the member list, and those of earlier writes.
	syncsPerCommand = 8
)

// withCommandTimeout returns a context that expires after commandTimeout, plus the time that slow disks need.
// slowestSync must return within statusTimeout, and is called only for a command that is about to time out.
func withCommandTimeout(parent context.Context, slowestSync func() time.Duration) (context.Context, func()) {
	deadline := time.Now().Add(commandTimeout)
	timer, cancel := context.WithCancel(parent)
	check := time.AfterFunc(commandTimeout-statusTimeout, func() {
		defer cancel()
		extended := deadline.Add(syncsPerCommand * slowestSync())
		select {
		case <-time.After(time.Until(extended)):
		case <-timer.Done():
		}
	})
	return extensibleDeadline{parent, timer}, func() {
		check.Stop()
		cancel()
	}
}

// extensibleDeadline is a context that reports the cancellation of timer as an exceeded deadline, so that callers can
// distinguish it from Ctrl+C.
type extensibleDeadline struct {
	context.Context
	timer context.Context
}

func (c extensibleDeadline) Done() <-chan struct{} { return c.timer.Done() }

func (c extensibleDeadline) Err() error {
	if err := c.Context.Err(); err != nil || c.timer.Err() == nil {
		return err
	}
	return context.DeadlineExceeded
}

// slowestSync returns the longest typical sync time among the servers that have a leader.
func slowestSync(ctx context.Context, data string) (slowest time.Duration) {
	replies := askMembers(ctx, data)
	for _, r := range replies {
		if r.GetLeader() != 0 {
			slowest = max(slowest, time.Duration(r.GetMedianSyncUs())*time.Microsecond)
		}
	}
	return slowest
}
