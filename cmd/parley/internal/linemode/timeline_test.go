package linemode

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
	"parley/realnet/client"
)

// monday is nine in the morning, five hours west of Greenwich.
var monday = time.Date(2026, 12, 21, 9, 0, 0, 0, time.FixedZone("", -5*3600))

// atTerminal is ada's dialogue with somebody who reads along.
func atTerminal() *Dialogue {
	return &Dialogue{verbs: AllVerbs, mode: atWork, me: "ada", terminal: true, now: monday}
}

// from is a message to ada, so long before monday.
func from(name string, seq uint64, ago time.Duration, body string) event.Event {
	e := own(seq, body)
	e.Names[1] = name
	e.Members[1] = 2 + uint64(name[0])
	e.From = 2 + uint64(name[0])
	e.Date = monday.Add(-ago).UnixMilli()
	return e
}

// Every message has its time, in the time zone of the terminal, and stands under its day.
func TestTimesAndDays(t *testing.T) {
	play(t, atTerminal(), []exchange{
		{came{from("bob", 1, 9*time.Hour, "midnight\nsharp")}, "00:00 R[bob] midnight\n      sharp\n<alert bob>", ""},
		{came{from("bob", 2, 9*time.Hour+time.Minute, "before")},
			"-- Sunday, 20 December 2026\n23:59 R[bob] before\n<alert bob>", ""},
		{came{from("bob", 3, 0, "now")}, "-- Monday, 21 December 2026\n09:00 R[bob] now\n<alert bob>", ""},
		{workDone{
			past: &past{"bob", []event.Event{from("bob", 1, 365*24*time.Hour, "a year ago"), from("bob", 3, 0, "now")}},
		},
			"-- Last 2 messages with bob:\n-- Sunday, 21 December 2025\n09:00 R[bob] a year ago\n" +
				"-- Monday, 21 December 2026\n09:00 R[bob] now", ""},
	})
}

// What came while nobody was there stands under a line that counts it, and rings no bell. More than a
// screen is counted below, too.
func TestMissedMessagesAreCounted(t *testing.T) {
	mine := own(9, "from a script")
	mine.Date = monday.UnixMilli()
	var many []event.Event
	for i := range uint64(21) {
		many = append(many, from(string(rune('a'+i%7))+"x", i+1, 0, "x"))
	}
	const sum = "21 new messages while you were away: 3 from ax, 3 from bx, 3 from cx, 3 from dx, 3 from ex, 6 from others"
	play(t, atTerminal(), []exchange{
		{missed{}, "", ""},
		{missed{[]event.Event{mine}}, "09:00 S[bob] from a script", ""},
		{missed{[]event.Event{from("bob", 1, 0, "hi")}},
			"-- 1 new message while you were away, from bob\n09:00 R[bob] hi", ""},
		{missed{[]event.Event{from("carl", 1, 0, "a"), from("bob", 2, 0, "b"), from("bob", 3, 0, "c")}},
			"-- 3 new messages while you were away: 2 from bob, 1 from carl\n09:00 R[carl] a\n09:00 R[bob] b\n09:00 R[bob] c", ""},
		{missed{[]event.Event{from("bob", 4, 0, "d"), from("bob", 5, 0, "e")}},
			"-- 2 new messages while you were away, from bob\n09:00 R[bob] d\n09:00 R[bob] e", ""},
	})
	lines := strings.Split(told(atTerminal().step(missed{many})), "\n")
	if len(lines) != 23 || lines[0] != "-- "+sum || lines[22] != "-- above: "+sum {
		t.Errorf("21 messages are told as\n%s", strings.Join(lines, "\n"))
	}
}

// One's own message stands on the screen once: where it was typed it goes, and it comes back when it is
// acknowledged, or as pending. Later a note says that it went.
func TestOwnMessagesStandOnce(t *testing.T) {
	d := atTerminal()
	d.to = "bob"
	d.toUID = 2
	sent := stored(1)
	sent.Result.Date = monday.UnixMilli()
	sent.Result.Sent = true
	queued := sent
	queued.Result.Sent = false
	play(t, d, []exchange{
		{typed{"one"}, `<send bob "one">`, "[@bob] "},
		{sendDone{1, sent, nil}, "09:00 S[bob] one", "[@bob] "},
		{typed{"two"}, `<send bob "two">`, "[@bob] "},
		{typed{"three"}, `<send bob "three">`, "[@bob] "},
		{sendSlow{3}, "09:00 S[bob] two" + pendingMark + "\n09:00 S[bob] three" + pendingMark, "[@bob] "},
		{sendDone{2, sent, nil}, "", "[@bob] "},
		{sendDone{3, sent, nil}, "-- Your 2 pending messages were sent.", "[@bob] "},
		{typed{"four"}, `<send bob "four">`, "[@bob] "},
		{sendDone{4, sent, no("E_QUEUE_FULL", problem.Details{Name: "bob"})},
			"-- \"bob\" has too many undelivered messages\n-- try again after they have read some; the max-queue setting controls the limit\n-- not sent to bob: four",
			"[@bob] "},
		{typed{"five"}, `<send bob "five">`, "[@bob] "},
		{sendDone{5, queued, nil}, "09:00 S[bob] five\n-- bob is offline and will receive it later", "[@bob] "},
		{typed{"six"}, `<send bob "six">`, "[@bob] "},
		{sendDone{6, queued, nil}, "09:00 S[bob] six", "[@bob] "},
	})
	for line, want := range map[string]bool{"hi": true, `\\hi`: true, "": true, `\send carl hi`: true,
		"@carl hi": true, "one\ntwo": true,
		`\help`: false, `\hi`: false, "@carl": false, "@": false, "@ü hi": false, strings.Repeat("x", 70000): false} {
		if got := d.echoesAsMessage(line); got != want {
			t.Errorf("%.20q vanishes: %t", line, got)
		}
	}
	d.echoesAsMessage("hi")
	if len(d.sent.under) != 0 {
		t.Error("asking whether a line is a message sends it")
	}
}

// Who turns to somebody sees how things stand between them, unless it is on the screen.
func TestConversationTakenUp(t *testing.T) {
	last := []event.Event{from("bob", 4, time.Hour, "see you"), from("bob", 5, time.Minute, "are you there?")}
	play(t, atTerminal(), []exchange{
		{typed{"@BOB"}, "meet {BOB}>", "busy"},
		{met{name: "bob", uid: 2, past: last}, "-- Latest messages in bob. Type \\history to see more.\n" +
			"08:00 R[bob] see you\n08:59 R[bob] are you there?", "[@bob] "},
		{came{last[1]}, "", "[@bob] "}, // the feed was slower
		{typed{"@carl hi"}, "meet {carl}>", "busy"},
		{met{name: "carl", err: errors.New("no server")}, `<send carl "hi">`, "[@carl] "},
		{typed{"@bob"}, "meet {bob}>", "busy"},
		{met{name: "bob", uid: 2, past: last}, "", "[@bob] "},
		{typed{"@bob and you?"}, `<send bob "and you?">`, "[@bob] "},
	})
}

// Tab completes commands at the beginning of a line, and names everywhere.
func TestCompletions(t *testing.T) {
	names := func(prefix string) []string { return []string{prefix + "1", prefix + "2"} }
	d := atTerminal()
	for line, want := range map[string]string{`\hi`: `[\history]`, `/h`: `[/history /help /hook]`,
		"@b": "[@b1 @b2]", "@": "[@1 @2]",
		`\send b`: "[b1 b2]", "ask b": "[b1 b2]", `a \h`: "[]", "": "[]", "a ": "[]"} {
		if got := fmt.Sprint(d.completions(line, len(line), names)); got != want {
			t.Errorf("%q gives %s, want %s", line, got, want)
		}
	}
}

// Each verb is taken as the help shows it, and the verbs of released versions stay.
func TestHelpNamesAllCommands(t *testing.T) {
	optional := regexp.MustCompile(` \[[^]]*]+`)
	samples := strings.NewReplacer("…", "", " on|off", " on", "#ROOM", "#ops", " NAME", " bob", "ROLE", "owner", "HOW", "bell",
		"WHAT", "list", " N", " 1")
	for _, v := range AllVerbs {
		d := atTerminal()
		d.to = "#ops"
		line := samples.Replace(optional.ReplaceAllString(v.Usage, ""))
		if acts := d.step(typed{line}); slices.ContainsFunc(acts, func(a Action) bool {
			_, bad := a.(fail)
			return bad
		}) {
			t.Errorf(`%s is in the help, and refused (a new placeholder may need a sample here): %s`, line, told(acts))
		}
	}
	const released = `send list history outbox status logout delete help quit passwd notify rooms join create archive
		unread search reply edit unsend mark members topic invite remove role leave`
	for _, name := range strings.Fields(released) {
		if !strings.Contains(AllVerbs.Help(), `  \`+name+" ") || AllVerbs.find(name).Do == nil {
			t.Errorf(`\%s is gone`, name)
		}
	}
}

// A device that is closed without a reason, as by a suspension, is told what to try.
func TestClosedDeviceGetsAHint(t *testing.T) {
	if got := told(atTerminal().step(feedOver{end: client.FeedEndedError{Why: replica.DeviceClosed}})); !strings.Contains(got, "may have been suspended") {
		t.Errorf("it is told %q", got)
	}
}
