package check

import (
	"time"

	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

const ofStalledDisk = "stalled-disk"

func stalledDiskChecker() Checker {
	return Checker{
		Name:   ofStalledDisk,
		Demand: "a server stops leading and serving when its disk stalls, no earlier, and resumes when the disk responds",
		Begin: func(k *Checks) Hooks {
			var waits [plan.MaxMachines + 1]pendingSaveTimer
			return Hooks{Stepped: func(step view.Step) {
				s := step.Server
				if waits[s.ID].incarnation != s.Life {
					waits[s.ID] = pendingSaveTimer{incarnation: s.Life}
				}
				waits[s.ID].check(k, step)
			}}
		},
	}
}

// pendingSaveTimer tracks the save that a server is waiting for, on that server's clock.
type pendingSaveTimer struct {
	incarnation int
	// limit is how long the pending disk write may take before the disk counts as stalled. It is 0 if no write is
	// pending, or the server doesn't detect stalls.
	limit       time.Duration
	runningTime time.Duration // time since the save started, excluding pauses
	pauses      int           // number of process pauses since the save started
	steppedAt   time.Duration
	wasStalled  bool

	// minGrace and maxGrace bound the extra time that a slow previous disk write adds to the stall limit. It is a
	// range because the replica may count part of each process pause.
	minGrace, maxGrace time.Duration
}

// stallGraceAfter returns the extension of the limit on a slow disk. A save may take seven times as long as the previous
// one, up to 40 s.
func stallGraceAfter(took time.Duration) time.Duration {
	return min(max(7*took, 20*time.Second), 40*time.Second) - 20*time.Second
}

func (v *pendingSaveTimer) check(k *Checks, step view.Step) {
	s := step.Server
	// A longer gap between two steps is a pause, and the replica may count at most this much of it.
	slack := s.StallAfter / 10
	v.advance(k.w.LocalTime(s), step.In, slack)
	if _, answered := step.In.(replica.Stored); answered {
		v.minGrace = 0
		v.maxGrace = 0
		if !v.wasStalled {
			v.minGrace = stallGraceAfter(v.runningTime)
			v.maxGrace = stallGraceAfter(v.runningTime + time.Duration(v.pauses)*slack)
		}
	}
	stalled := s.Status.Stalled != 0
	switch {
	case stalled && v.limit == 0:
		k.fail(ofStalledDisk, "n%d is still out of service for a stalled disk, although the disk has responded", s.ID)
	case stalled && v.runningTime+time.Duration(v.pauses)*slack < v.limit+v.minGrace:
		k.fail(ofStalledDisk,
			"n%d went out of service for a stalled disk too early, after waiting only %v (and %d pauses)",
			s.ID, v.runningTime, v.pauses)
	case !stalled && v.limit != 0 && v.runningTime >= v.limit+v.maxGrace:
		k.fail(ofStalledDisk, "n%d should be out of service, because it has waited %v for its disk", s.ID, v.runningTime)
	case stalled:
		k.Looked(ofStalledDisk)
		v.checkOutOfService(k, step)
	}
	v.wasStalled = stalled
	if save := s.Out.Save; save != nil && s.StallAfter != 0 {
		v.limit = s.StallAfter + replica.LimitOf(save) - replica.SaveLimit
		v.runningTime = 0
		v.pauses = 0
	}
	if v.limit != 0 && s.Deadline > v.steppedAt+slack {
		k.fail(ofStalledDisk, "n%d is waiting for its disk, but set no timer to detect a stall within %v", s.ID, slack)
	}
}

// advance adds the time since the last step.
func (v *pendingSaveTimer) advance(now time.Duration, in replica.Input, slack time.Duration) {
	if passed := now - v.steppedAt; passed > slack {
		v.pauses++
	} else {
		v.runningTime += passed
	}
	v.steppedAt = now
	if _, answered := in.(replica.Stored); answered {
		v.limit = 0
	}
}

func (v *pendingSaveTimer) checkOutOfService(k *Checks, step view.Step) {
	s := step.Server
	if s.Status.Raft.Role.Leader != 0 || s.Status.Feeds > 0 {
		k.fail(ofStalledDisk,
			"n%d has a stalled disk and should have no leader or feeds, but has leader n%d and %d feeds",
			s.ID, s.Status.Raft.Role.Leader, s.Status.Feeds)
	}
	for _, m := range s.Out.Sends {
		if m.Raft != nil && v.wasStalled {
			k.fail(ofStalledDisk, "n%d has a stalled disk and should be silent, but sent a %v to n%d",
				s.ID, m.Raft.Kind, m.To)
		}
	}
	calls, _ := step.In.(replica.Calls)
	for _, c := range calls.List {
		for _, r := range s.Out.Replies {
			if r.Conn == c.Conn && r.ID == c.ID && r.Class != session.NotApplied {
				k.fail(ofStalledDisk,
					"n%d has a stalled disk and should reject requests, but served one\nrequest: %s; response: %s",
					s.ID, describe.Kind(c.Command, c.Query), describe.Reply(&r))
			}
		}
	}
}
