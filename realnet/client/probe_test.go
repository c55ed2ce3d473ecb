package client

import (
	"testing"
	"time"
)

const (
	milli   = time.Millisecond
	forever = 1000 * time.Hour
)

// virtualLine is a connection on a virtual clock, from the moment at which a feed is granted. Zero functions mean a
// server that is well.
type virtualLine struct {
	answer func(sent time.Duration) (after time.Duration, current bool)
	bytes  func(now time.Duration) uint64        // received, beside answers
	awake  func(due time.Duration) time.Duration // when the client runs next
}

// run gives the number of probes within a minute, and the first time at which feeds were to leave; 0: never.
func (l virtualLine) run() (probes int, leaveAt time.Duration) {
	var p prober
	now := milli
	answerAt := forever
	current := true
	for p.granted(now); now < time.Minute; {
		received := uint64(0)
		if l.bytes != nil {
			received = l.bytes(now)
		}
		send, leave := p.tick(now, feedsRunning, received)
		if leave {
			return probes, now
		}
		if send {
			probes++
			answerAt, current = l.answer(now)
			answerAt += now
		}
		due := min(p.nextTickAt, answerAt)
		now = due
		if l.awake != nil {
			now = l.awake(due)
		}
		if now > due && answerAt <= now { // the timer rings before the answer is read
			if _, leave := p.tick(now, feedsRunning, received); leave {
				return probes, now
			}
		}
		if answerAt <= now {
			p.recordResponse(now, current)
			answerAt = forever
		}
	}
	return probes, 0
}

// changing answers after before until the time at, and from then on after later.
func changing(before, at, later time.Duration) func(time.Duration) (time.Duration, bool) {
	return func(sent time.Duration) (time.Duration, bool) {
		if sent+before < at {
			return before, true
		}
		return later, true
	}
}

// Whenever a server falls silent, feeds are to leave about 2 s later; on a slow line, a few round trips more.
func TestSilentServerBecomesSuspect(t *testing.T) {
	for roundTrip, within := range map[time.Duration]time.Duration{
		milli: 2010 * milli, 100 * milli: 2200 * milli, 700 * milli: 3400 * milli,
	} {
		for at := 10 * time.Second; at < 12*time.Second; at += 10 * milli {
			_, left := virtualLine{answer: changing(roundTrip, at, forever)}.run()
			if left < at || left > at+within {
				t.Fatalf("round trip %v, silent at %v: left at %v", roundTrip, at, left)
			}
		}
	}
}

// What is only slow is never suspect, and gets at most one probe a second.
func TestSlowIsNotSuspect(t *testing.T) {
	suspended := func(from time.Duration) func(time.Duration) time.Duration {
		return func(due time.Duration) time.Duration {
			if due >= from && due < from+20*time.Second {
				return from + 20*time.Second
			}
			return due
		}
	}
	for name, l := range map[string]virtualLine{
		"a fast line":              {answer: changing(milli, 0, milli)},
		"700 ms":                   {answer: changing(0, 0, 700*milli)},
		"700 ms, suddenly":         {answer: changing(milli, 10*time.Second, 700*milli)},
		"700 ms, and lost packets": {answer: changing(700*milli, 10*time.Second, 2*time.Second)},
		"a backlog of 30 s": {answer: changing(milli, 10*time.Second, 30*time.Second),
			bytes: func(now time.Duration) uint64 { return uint64(now / (500 * milli)) }},
		"suspended between probes":   {answer: changing(0, 0, 700*milli), awake: suspended(2 * time.Second)},
		"suspended with a probe out": {answer: changing(0, 0, 700*milli), awake: suspended(1200 * milli)},
	} {
		if probes, left := l.run(); left != 0 || probes == 0 || probes > 60 {
			t.Errorf("%s: %d probes, left at %v", name, probes, left)
		}
	}
}

// A server that says it is not current is suspect, however much else it sends. So is a silent one for a
// client that is always late.
func TestSuspectDespiteBytesOrLateTicks(t *testing.T) {
	for name, l := range map[string]virtualLine{
		"refused": {answer: func(time.Duration) (time.Duration, bool) { return time.Second, false },
			bytes: func(now time.Duration) uint64 { return uint64(now) }},
		"late": {answer: changing(0, 0, forever), awake: func(due time.Duration) time.Duration {
			return due + 300*milli
		}},
	} {
		if _, left := l.run(); left == 0 || left > 3*time.Second {
			t.Errorf("%s: left at %v", name, left)
		}
	}
}

// No probe leaves without feeds, or before the first is granted. A server that grants none becomes
// suspect all the same.
func TestNoProbeBeforeAFeedRuns(t *testing.T) {
	var p prober
	if send, leave := p.tick(milli, noDemand, 0); send || leave || p.nextTickAt != 0 {
		t.Errorf("without feeds: send %v, leave %v, wake at %v", send, leave, p.nextTickAt)
	}
	if send, leave := p.tick(milli, feedsAttaching, 0); send || leave {
		t.Errorf("attaching: send %v, leave %v", send, leave)
	}
	if send, leave := p.tick(p.nextTickAt, feedsAttaching, 0); send || !leave || p.suspectSince != milli+probeTimeout {
		t.Errorf("without a grant: send %v, leave %v, suspect since %v", send, leave, p.suspectSince)
	}
}

// Only the answer to a probe that left after the suspicion began invites feeds. That probe leaves at once.
func TestOnlyALaterProbeConfirms(t *testing.T) {
	var p prober
	suspect := &prober{suspectSince: 200 * milli, receivedBytes: 1}
	p.tick(100*milli, feedsRunning, 0)
	p.recordResponse(300*milli, true)
	if p.canReplace(300*milli, suspect) {
		t.Error("an earlier probe confirms")
	}
	for _, current := range []bool{false, true} {
		if send, _ := p.tick(300*milli, feedsRunning, 0); !send {
			t.Fatal("no probe is sent")
		}
		p.recordResponse(300*milli, current)
		if p.canReplace(300*milli, suspect) != current {
			t.Errorf("current is %v, replaces is not", current)
		}
	}
}

// On a slow line, a connection that is still being made does not lose its feeds to one that is there already.
func TestSlowConnectIsWaitedFor(t *testing.T) {
	var p prober
	connecting := &prober{suspectSince: time.Second}
	p.tick(time.Second, feedsRunning, 0)
	p.recordResponse(1700*milli, true)
	if early, late := p.canReplace(3*700*milli, connecting), p.canReplace(3100*milli, connecting); early || !late {
		t.Errorf("replaced after three round trips: %v, and a second later: %v", early, late)
	}
}
