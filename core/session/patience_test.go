package session

import (
	"testing"
	"time"
)

// Who is patient has as long as the cluster asks to wait, and its timeout beyond.
func TestPatience(t *testing.T) {
	r := newRig(t, ClientRecovered{}, nil)
	after := func(r *Reply) { r.AfterMs = 700 }
	r.want(Submit{ID: 1, Command: []byte("a"), Timeout: time.Second, Patient: true}, "send s0 1:a")
	r.want(Submit{ID: 2, Command: []byte("b"), Timeout: time.Second}, "send s0 2:b")
	for range 5 {
		r.do(r.answer(1, NotApplied, "E_RATE", after))
		if r.c.find(2) >= 0 {
			r.do(r.answer(2, NotApplied, "E_BUSY", after))
		}
		r.now += 710 * time.Millisecond
		r.do(Tick{})
	}
	if r.c.find(1) < 0 || r.c.numbers[0].id != 1 {
		t.Fatal("it was given up while the cluster asked to wait")
	}
	if i := r.c.find(2); i >= 0 && r.c.numbers[i].id != 0 {
		t.Error("who is not patient waits still")
	}
	r.now += 600 * time.Millisecond // of its own second
	r.do(Tick{})
	if r.c.numbers[0].id != 1 {
		t.Error("its timeout began before the cluster was ready for it")
	}
	r.now += 600 * time.Millisecond
	r.do(Tick{})
	if r.c.numbers[0].id != 0 {
		t.Error("it waits for ever")
	}
}

// What the cluster is too old for does not hold up what was said after it, even if nobody knows what became of an
// earlier attempt: a Void finds out.
func TestTooOldForACommand(t *testing.T) {
	r := newRig(t, ClientRecovered{}, nil)
	r.want(quick(1, "a"), "send s0 1:a")
	r.now += time.Minute
	r.want(Tick{}, "send s1 1:a; s0 lost, trying [1 2]")
	r.want(r.answer(1, NotApplied, "E_OLDER_SERVER"), "send s1 1:void")
	r.want(quick(2, "b"), "send s1 2:b")
	r.want(r.answer(1, Applied, ""), "done 1: 1 notapplied E_VOIDED; s1 found")
}
