package linemode

import (
	"fmt"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
)

// alertUnder is the alert for an event that comes on monday, under an account's settings. It is empty if there is none.
func alertUnder(state replica.NotifyState, e event.Event) alert {
	d := atTerminal()
	d.notify = cluster.NotifyRulesOf(&state)
	for _, a := range d.step(came{e}) {
		if a, ok := a.(alert); ok {
			return a
		}
	}
	return alert{}
}

// Each conversation rings by its own level.
func TestAlertsFollowLevels(t *testing.T) {
	changed := func(e event.Event, change func(*event.Event)) event.Event {
		change(&e)
		return e
	}
	direct := changed(from("bob", 1, 0, "hi"), func(e *event.Event) { e.Conversation = 5 })
	plain := inOps(2, 3, "hi")
	reply := replyInOps(3, chat.InThread)
	for name, c := range map[string]struct {
		e     event.Event
		rings string // at default, everything, mentions, nothing
	}{
		"direct":         {direct, "xx--"},
		"direct mention": {changed(direct, func(e *event.Event) { e.MentionTold = chat.Mentioned }), "xxx-"},
		"user group":     {changed(plain, func(e *event.Event) { e.MentionTold = chat.Mentioned }), "xxx-"},
		"not meant": {changed(inOps(2, 3, "hi @ada"), func(e *event.Event) { e.MentionTold = chat.NotMentioned }),
			"-x--"},
		"warning":        {changed(plain, func(e *event.Event) { e.From = 0 }), "xxx-"},
		"group":          {changed(plain, func(e *event.Event) { e.Names[0] = "ada,bob,cy" }), "xx--"},
		"room":           {plain, "-x--"},
		"mention":        {inOps(2, 3, "hi @ada"), "xxx-"},
		"reply":          {reply, "----"},
		"reply in both":  {replyInOps(3, chat.InBoth), "-x--"},
		"followed reply": {changed(reply, func(e *event.Event) { e.Followed = true }), "xxx-"},
		"own":            {inOps(1, 3, "hi @ada"), "----"},
		"notice":         {changed(plain, func(e *event.Event) { e.Notice = true }), "----"},
		"edit":           {changed(plain, func(e *event.Event) { e.Kind = event.KindEdit }), "----"},
		"taken back": {changed(direct, func(e *event.Event) {
			e.Body = ""
			e.Edited = true
		}), "----"},
		"blocked": {changed(plain, func(e *event.Event) { e.Blocked = true }), "----"},
	} {
		for level, want := range c.rings {
			state := replica.NotifyState{Levels: []chat.ConversationLevel{
				{Conversation: c.e.Conversation, Level: chat.NotifyLevel(level)},
				{Conversation: 77, Level: chat.NotifyNothing}}}
			if rings := alertUnder(state, c.e) != (alert{}); rings != (want == 'x') {
				t.Errorf("%s at level %d: rings is %t", name, level, rings)
			}
		}
	}
}

// Quiet hours are those of the account's zone, not the terminal's. monday is 14:00 in UTC, and 15:00 in Berlin.
func TestAlertsFollowPauseAndQuietHours(t *testing.T) {
	for _, c := range []struct {
		settings chat.NotifySettings
		text     string
	}{
		{chat.NotifySettings{}, "hi"},
		{chat.NotifySettings{HideText: true}, hiddenPreviewText},
		{chat.NotifySettings{PausedUntil: monday.UnixMilli() - 1}, "hi"},
		{chat.NotifySettings{PausedUntil: monday.UnixMilli() + 1}, ""},
		{chat.NotifySettings{PausedUntil: chat.PausedForEver}, ""},
		{chat.NotifySettings{QuietFrom: 8 * 60, QuietTo: 10 * 60, Zone: "Europe/Berlin"}, "hi"},
		// set in summer
		{chat.NotifySettings{QuietFrom: 15 * 60, QuietTo: 16 * 60, Zone: "Europe/Berlin", OffsetMin: 120}, ""},
		{chat.NotifySettings{QuietFrom: 22 * 60, QuietTo: 7 * 60, Zone: "Asia/Tokyo"}, ""},
		{chat.NotifySettings{QuietFrom: 16 * 60, QuietTo: 17 * 60, Zone: "Europe/Future", OffsetMin: 120}, ""},
	} {
		if got := alertUnder(replica.NotifyState{Settings: c.settings}, from("bob", 1, 0, "hi")); got.text != c.text {
			t.Errorf("%+v: the alert is %+v, want the text %q", c.settings, got, c.text)
		}
	}
}

// Tab offers the words that a verb takes, and still names and rooms behind their signs.
func TestTabCompletesNotificationWords(t *testing.T) {
	for line, want := range map[string]string{
		`\notifications e`: "[everything]", `\notifications #o`: "[#o…]", `\notifications @b`: "[@b…]",
		`\notifications #ops m`: "[mentions]",
		`\mute b`:               "[b…]", `\previews `: "[on off]", `/quiet o`: "[off]", `\notify d`: "[desktop]",
	} {
		if got := fmt.Sprint(
			atTerminal().completions(line, len(line), func(prefix string) []string { return []string{prefix + "…"} }),
		); got != want {
			t.Errorf("%q gives %s, want %s", line, got, want)
		}
	}
}
