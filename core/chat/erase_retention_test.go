package chat

import "testing"

// Apply erases a message only if it has reached its age, whatever the leader has found.
func TestExpiryIsCheckedAgain(t *testing.T) {
	for seconds, want := range map[int64]uint64{0: 0, 1: 1, 2: 1, 3: 0} {
		w := withFiles(t)
		id := w.send("ada", General, "hi").Conversation
		step := ExpireMessages{[]Expiry{{id, 1, w.at.Time}}}
		w.operated(SetRetention{Room: id, Seconds: seconds}, OK)
		w.internal(step)
		equal(t, "erased after two seconds", w.s.erasure.ErasedThrough(id), want)
		equal(t, "readers are told", w.out.ErasedChanged, want == 1)
	}
}
