package realnet

import (
	"sync/atomic"
	"testing"

	"parley/realnet/wire"
)

// gRPC takes one frame without waiting, however long it is, but perhaps not another after it.
func TestTheLoopTakesOneShortFrameAtMost(t *testing.T) {
	o := outbox{all: new(atomic.Int64)}
	for range frameParts {
		o.attached(&wire.Attached{})
	}
	if frames, ok := o.takeShort(wire.AtOnce); !ok || len(frames) != 1 {
		t.Errorf("%d frames are taken, ok %t, want the one that there is", len(frames), ok)
	}
	for range frameParts + 1 {
		o.attached(&wire.Attached{})
	}
	if frames, ok := o.takeShort(wire.AtOnce); ok || len(frames) != 0 {
		t.Errorf("%d of two frames are taken, ok %t", len(frames), ok)
	}
	if frames := o.take(); len(frames) != 2 {
		t.Errorf("%d frames are left, want both", len(frames))
	}
	o.push(&wire.Push{Message: &wire.Message{Body: make([]byte, wire.AtOnce)}}, true, untimed)
	if frames, ok := o.takeShort(wire.AtOnce); ok || len(frames) != 0 {
		t.Errorf("a long frame is taken")
	}
}

// A client that asks for beats and reads nothing makes the server keep only the last one.
func TestBeatsDoNotPileUp(t *testing.T) {
	var o outbox
	for i := range uint32(2 * frameParts) {
		o.beat(&wire.Beat{ReturnMs: i + 1})
	}
	if len(o.frames) != 1 || o.frames[0].Beat.ReturnMs != 2*frameParts {
		t.Errorf("%d frames wait, the first with %v", len(o.frames), o.frames[0].Beat)
	}
}

// stuckLine leaves all frames in the outbox.
type stuckLine struct{ sessionLine }

func (stuckLine) sendNow() bool { return false }

// A beat's time to return shows how many clients a server has, so only a session with a login gets it.
func TestBeatsHideTheCrowdFromStrangers(t *testing.T) {
	for known, want := range map[bool]uint32{false: 0, true: 400} {
		c := &chatSession{line: stuckLine{}}
		c.known.Store(known)
		c.beat(&wire.Beat{ReturnMs: 400})
		if got := c.out.frames[0].Beat.ReturnMs; got != want {
			t.Errorf("with a login: %v; the beat says %d ms, want %d", known, got, want)
		}
	}
}

// The texts of scheduled messages count against what a slow client may be owed.
func TestReplySizeCountsScheduledTexts(t *testing.T) {
	const length = 10_000
	list := &wire.ScheduledList{List: []*wire.Scheduled{{Body: make([]byte, length)}}}
	if size := replySize(&wire.Reply{Scheduled: list}); size < length {
		t.Errorf("a list with a text of %d bytes counts as %d", length, size)
	}
}
