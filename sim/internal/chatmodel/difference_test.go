package chatmodel_test

import (
	"testing"

	"parley/core/chat"
)

// A deleted message that keeps its pin is reported with the field, the expected value and the actual value.
func TestMismatchNamesFieldOfActivity(t *testing.T) {
	l := inPrivateRoom()
	var pinned chat.StoredActivity
	l.run(ann, chat.Pin{In: ops, Seq: 3}, func(out *chat.Outcome) { pinned = *out.Activity })
	l.run(ann, chat.Unsend{In: ops, Seq: 3}, func(out *chat.Outcome) { out.Activity = &pinned })
	l.want(t, "activity (reactions, pin and replies) differs", `field:    Activity.PinnedBy: expected "", got "ann"`)
}

// Results and events are compared in the same way.
func TestMismatchNamesFieldOfResultAndEvent(t *testing.T) {
	for field, spoil := range map[string]func(*chat.Outcome){
		"Result.Seq: expected 4, got 9":             func(out *chat.Outcome) { out.Result.Seq = 9 },
		"Message.Body: expected \"hi\", got \"ho\"": func(out *chat.Outcome) { out.Message.Body = "ho" },
		"[0].From: expected 4, got 9":               func(out *chat.Outcome) { out.Events[0].From = 9 },
	} {
		l := inPrivateRoom()
		l.run(ann, chat.Send{To: "#ops", Body: "hi"}, spoil)
		l.want(t, "field:    "+field)
	}
}
