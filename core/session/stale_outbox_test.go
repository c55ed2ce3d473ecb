package session

import "testing"

// A client whose outbox was restored from a backup sends its commands under free numbers, in order.
func TestRestoredOutbox(t *testing.T) {
	old := ClientRecovered{NextDSeq: 5, Through: 4}
	earlier := func(r *Reply) {
		r.Replayed = true
		r.Earlier = true
	}
	for name, used := range map[string]func(*rig) Answered{
		"by another command": func(r *rig) Answered { return r.answer(5, Rejected, string(SeqReused)) },
		"and forgotten":      func(r *rig) Answered { return r.answer(5, Rejected, string(Window)) },
		"by the same text":   func(r *rig) Answered { return r.answer(5, Applied, "", earlier) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, old, nil)
			r.want(say(1, "a"), "save +5:a")
			r.want(say(2, "b"), "")
			r.stored("save +6:b; send s0 5:a")
			r.stored("")
			r.want(used(r), "send s0 4611686018427387904:void")
			r.want(r.answer(probeNumber, NotApplied, string(SeqGap), expected(9)), "save -5 -6 +9:a +10:b")
			r.stored("send s0 9:a; send s0 10:b")
			r.want(r.answer(9, Applied, ""), "done 1: 9 applied ")
			r.want(r.answer(10, Applied, ""), "save -9 -10; done 2: 10 applied ")
		})
	}
}

// What was pending when the backup was made keeps its number: it may be the very command that stands there.
func TestRestoredLineKeepsItsNumber(t *testing.T) {
	r := newRig(t, ClientRecovered{NextDSeq: 6, Through: 4, Lines: []Line{{DSeq: 5, Command: []byte("a")}}}, nil)
	r.want(Tick{}, "send s0 5:a")
	r.want(r.answer(5, Applied, "", func(r *Reply) {
		r.Replayed = true
		r.Earlier = true
	}), "done 0: 5 applied ")
}

// A device that is closed meanwhile has no free number, and says so.
func TestRestoredOutboxOfClosedDevice(t *testing.T) {
	r := newRig(t, ClientRecovered{NextDSeq: 5, Through: 4}, nil)
	r.do(quick(1, "a"))
	r.do(r.answer(5, Rejected, string(SeqReused)))
	r.want(r.answer(probeNumber, NotApplied, string(NoSession)),
		"done 1: 5 notapplied E_NO_SESSION; halted E_NO_SESSION, 0 kept")
}

// A Void for a number that nobody has goes out beside a full window: what has left before cannot be called back.
func TestVoidFillsAGapBeforeAFullWindow(t *testing.T) {
	lines := []Line{{DSeq: 3, Command: []byte("a")}, {DSeq: 4, Command: []byte("b")}}
	r := newRig(t, ClientRecovered{NextDSeq: 5, Through: 1, Lines: lines}, func(cfg *ClientConfig) { cfg.Window = 2 })
	r.want(Tick{}, "send s0 3:a; send s0 4:b")
	r.want(r.answer(3, NotApplied, string(SeqGap), expected(2)), "send s0 2:void; send s0 3:a")
	r.want(r.answer(4, NotApplied, string(SeqGap), expected(2)), "")
	r.want(r.answer(2, Applied, ""), "send s0 4:b")
}
