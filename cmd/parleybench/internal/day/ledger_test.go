package day

import (
	"testing"
	"time"
)

// A delivery too many does not make up for one that is missing, and later messages do not count.
func TestLedgerCountsEachMessage(t *testing.T) {
	var l DeliveryTracker
	for due := range time.Duration(3) {
		l.Sent(due, 1)
	}
	l.Delivered(0, 7)
	l.Delivered(0, 8)
	l.Delivered(2, 9)
	if last, missing := l.LastDelivery(1); last != 8 || missing != 2 {
		t.Errorf("the last delivery is at %d, and %d are missing", last, missing)
	}
}

// People have caught up only when they also have what became due while they were away.
func TestCaughtUpIncludesTheBacklog(t *testing.T) {
	for _, arrives := range []bool{true, false} {
		var l DeliveryTracker
		var begin time.Duration
		at, ok := l.CaughtUp(t.Context(), 1, func(_, _ int, due time.Duration) {
			begin = due
			l.Sent(due, 1)
			l.Delivered(due, due+10)
			l.Sent(due+5, 1)
			l.Sent(due+15, 1)
			if arrives {
				l.Delivered(due+5, due+20)
			}
		}, 0)
		if ok != arrives || (ok && at != begin+20) {
			t.Errorf("the backlog arrives %t: caught up %t, after %d", arrives, ok, at-begin)
		}
	}
}
