package render

import (
	"testing"

	"parley/core/chat"
)

// A command is described as it is typed. One that has no words of its own is called by its type.
func TestDescribe(t *testing.T) {
	ops := chat.ParseWhere("#ops")
	for _, c := range []struct {
		cmd  chat.Command
		want string
	}{
		{chat.Send{To: "bob", Body: "hi"}, "send bob"},
		{chat.Unsend{In: ops, Seq: 3}, "unsend #ops 3"},
		{chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "bob"}, "room invite #ops bob"},
		{chat.ChangeRoom{Op: 200, Room: ops}, "room change #ops"},
		{chat.SetNotifyLevel{In: ops, Level: chat.NotifyNothing}, "notifications #ops nothing"},
		{chat.SetNotify{Parts: chat.NotifyPause}, "resume"},
		{chat.SetNotify{Parts: chat.NotifyQuiet,
			Settings: chat.NotifySettings{QuietFrom: 1320, QuietTo: 425, Zone: "UTC"}}, "quiet 22:00-07:05 UTC"},
		{chat.SetNotify{Parts: chat.NotifyPause | chat.NotifyText,
			Settings: chat.NotifySettings{PausedUntil: 1, HideText: true}}, "pause, previews off"},
		{chat.ChangeScheduled{ID: 7, Parts: chat.ScheduledTime}, "later move 7"},
		{chat.ManageScheduled{ID: 7, Op: chat.PutOffReminder}, "later put-off 7"},
		{chat.Schedule{Kind: chat.Reminder, To: "#ops", Repeat: chat.Repeat{Days: chat.WorkDays}},
			"remind #ops every weekday at 00:00"},
		{chat.Logout{}, "logout"},
		{chat.Passwd{}, "passwd"},
		{chat.Void{}, "void"},
		{chat.Raise{}, "raise"},
		{nil, "a command from another version"},
	} {
		if got := Describe(c.cmd); got != c.want {
			t.Errorf("%#v is %q, want %q", c.cmd, got, c.want)
		}
	}
}
