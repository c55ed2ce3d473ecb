package linearizability

import (
	"slices"
	"strings"
	"testing"
)

// These are in the language of script, with semicolons for newlines.
const (
	annToBob    = "d1 send bob m1 = 11,12#1 @13; d1 send bob m2 = 11,12#2 @14; sub 1 d2 0;"
	firstPush   = "push 1 1 @13 11,12#1 11:m1;"
	secondPush  = "push 1 2 @14 11,12#2 11:m2;"
	privateRoom = "d1 room create-private #ops = 13#1 @13; d1 room send #ops body=m1 = 13#2 @14;"
	bobInvited  = privateRoom + "d1 room invite #ops name=bob = 13#2 uid=12 @15; sub 1 d2 0; push 1 1 @15 joined 13#2;"
	bobRemoved  = bobInvited + "d1 room remove #ops name=bob = 13#2 uid=12 @16;"
	bobReads    = "d2 room messages #ops after=1 limit=9 = 2:11:m1 room=13 last=2 @30"
)

func checkScript(t *testing.T, text string, o Options) Report {
	t.Helper()
	return Check(script(t, never0, annAndBob+strings.ReplaceAll(text, ";", "\n")), o)
}

// Each history passes with its first ending. With its second, the audit fails, and Porcupine alone finds nothing.
func TestAudits(t *testing.T) {
	for _, c := range []struct{ rule, name, history, right, wrong string }{
		{RuleFeed, "a gap", annToBob, firstPush + secondPush, secondPush},
		{RuleFeed, "an event twice", annToBob + firstPush, secondPush, firstPush},
		{RuleFeed, "a message twice", annToBob + firstPush, secondPush, "push 1 2 @13 11,12#1 11:m1"},
		{RuleFeed, "a text twice", annToBob + firstPush + secondPush, "", "push 1 3 @15 11,12#3 11:m2"},
		{RuleFeed, "an invented message", "phase whole;" + annToBob + firstPush + secondPush + "a: d1 send bob m3;",
			"push 1 3 @15 11,12#3 11:m3", "push 1 3 @15 11,12#3 11:x"},
		{RuleFeed, "another text", annToBob, firstPush, "push 1 1 @13 11,12#1 11:x"},
		{RuleFeed, "another author", annToBob, firstPush, "push 1 1 @13 11,12#1 12:m1"},
		{RuleFeed, "another position", annToBob, firstPush, "push 1 1 @14 11,12#1 11:m1"},
		{RuleFeed, "a push before its send", "sub 1 d2 0;", "a: d1 send bob m1;" + firstPush + "a = 11,12#1 @13",
			firstPush + "d1 send bob m1 = 11,12#1 @13"},
		{RuleFeed, "a gap between feeds", "phase whole;" + annToBob + firstPush + "close 1;", "sub 2 d2 1", "sub 2 d2 2"},

		{RuleDelivery, "the last message", annToBob + firstPush, secondPush + "phase drained", "phase drained"},
		{RuleDelivery, "a closed feed is owed nothing", annToBob + firstPush, "close 1; phase drained", "phase drained"},
		{RuleDelivery, "nor is a signed-out device", annToBob, "d3 login! bob = 12 2 0 @15; phase drained",
			"d3 login! ann = 11 2 0 @15; phase drained"},
		{RuleDelivery, "nor someone who blocks", "", "d2 block ann = 11 @12;" + annToBob + "phase drained",
			"d1 block bob = 12 @12;" + annToBob + "phase drained"},
		{RuleDelivery, "a catch-up counts", annToBob + "push 1 1 @15 catch-up 11,12#1", " 2; phase drained", " 1; phase drained"},
		{RuleDelivery, "a room's message", bobInvited + "d1 room send #ops body=m2 = 13#3 @16;",
			"push 1 2 @16 room-message 13#3 11:m2; phase drained", "phase drained"},
		{RuleDelivery, "a second device", annToBob + firstPush + secondPush, "sub 2 d2 2; phase drained",
			"sub 2 d2 1; phase drained"},

		{RulePrivacy, "reading a DM", annToBob + "d3 signup cat = 15 @15;", "d2 history 11,12 1 9 = 2:11:m2 last 2 @15",
			"d3 history 11,12 1 9 = 2:11:m2 last 2 @15"},
		{RulePrivacy, "receiving a DM", "d3 signup cat = 10 @12; d1 send bob m1 = 11,12#1 @13; sub 1 ", "d2 0;" + firstPush,
			"d3 0;" + firstPush},
		{RulePrivacy, "reading a group DM", "d3 signup cat = 10 @12; d1 room send to=cat,", "bob body=m1 = 13#1 @13;" +
			"d2 room messages room=13 limit=9 = 1:11:m1 room=13 last=1 @13",
			"dan body=m1 = 13#1 @13; d2 room messages room=13 limit=9 = 1:11:m1 room=13 last=1 @13"},
		{RulePrivacy, "reading a private room", "", bobInvited + bobReads, privateRoom + bobReads},
		{RulePrivacy, "an unanswered invitation", privateRoom + "a: d1 room invite #ops name=", "bob;" + bobReads,
			"cat;" + bobReads},
		{RulePrivacy, "reading after a removal", "", bobInvited + bobReads, bobRemoved + bobReads},
		{RulePrivacy, "receiving after a removal", "", bobInvited + "d1 room send #ops body=m2 = 13#3 @16;" +
			"d1 room remove #ops name=bob = 13#3 uid=12 @17; push 1 2 @16 room-message 13#3 11:m2",
			bobRemoved + "d1 room send #ops body=m2 = 13#3 @17; push 1 2 @17 room-message 13#3 11:m2"},

		{RuleErasure, "an erased account", annToBob + "d1 delete erase = @15; d2 history 11,12 1 9 = ",
			"2:11:* last 2 @15", "2:11:m2 last 2 @15"},
		{RuleErasure, "a concurrent read is exempt", annToBob, "a: d2 history 11,12 1 9; d1 delete erase = @15;" +
			"a = 2:11:m2 last 2 @14", "d1 delete erase = @15; d2 history 11,12 1 9 = 2:11:m2 last 2 @15"},
		{RuleErasure, "a deleted room", bobInvited + "d1 admin delete-room - room=", "14 = @16;" + bobReads,
			"13 = @16;" + bobReads},

		{RulePositions, "real time", "d1 send bob m1 = 11,12#1 @14; d2 list - - 9 = ann Bob", " @14", " @13"},
		{RulePositions, "one position for two sends", "d1 send bob m1 = 11,12#1 @14; d2 send bob m2 = 12#1", " @15", " @14"},
		{RulePositions, "a retry runs again", "d1 send bob m1 = 11,12#1 @13; d1/", "3 send bob m1 = 11,12#2 @14",
			"2 send bob m1 = 11,12#2 @14"},
	} {
		if r := checkScript(t, c.history+c.right, Options{}); r.Verdict != Pass {
			t.Errorf("%s: the correct history: %v", c.name, r)
		}
		r := checkScript(t, c.history+c.wrong, Options{})
		if r.Verdict != Illegal || slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Rule != c.rule }) {
			t.Errorf("%s: want only the rule %q, got %v", c.name, c.rule, r)
		}
		if r := checkScript(t, c.history+c.wrong, Options{NoAudits: true}); r.Verdict != Pass {
			t.Errorf("%s: without the audits: %v", c.name, r)
		}
	}
}

// What the history does not record affects only its own conversation, and excuses no other conflict.
func TestUnrecordedEffects(t *testing.T) {
	const (
		arrival = "d3 signup cat = 20 @20; d3 room send #ops body=hi = 13#4 @22;"
		invite  = privateRoom + "d1 admin invite - body=#ops = @15;" + arrival
		page    = "d3 room messages #ops after=2 limit=9 = room=13 last=4 "
		bot     = "d1 admin create-bot echo = uid=13 @13; d1 send echo m1 = 11,13#1 @14; d1 history 11,13 0 9 = 1:11:m1 "
	)
	for _, c := range []struct {
		name, history string
		want          Verdict
		says          string
	}{
		{"an unread notice", invite, Pass, "#ops (room 13): the text of 1 of its messages was not checked"},
		{"a notice in a page", invite + page + "3:11:added~cat 4:20:hi @22", Pass, RuleUnrecorded},
		{"a notice that changes", invite + page + "3:11:a 4:20:hi @22;" + page + "3:11:b 4:20:hi @22", Illegal, RuleSearch},
		{"a duplicate is no notice", invite + page + "3:20:hi 4:20:hi @22", Illegal, RuleSearch},
		{"a lost message next to a notice", invite + "d1 room summary #ops = room=13 last=3 @22", Illegal, RuleSearch},
		{"a notice without a cause", "phase whole;" + privateRoom + arrival, Illegal, RuleSearch},
		{"a client may be missing", privateRoom + arrival, Unknown, "#ops (room 13): it has messages or edits"},
		{"a command of a later version", "phase whole;" + privateRoom + "d1 admin brand-new - = @15;" + arrival, Pass, RuleUnrecorded},
		{"an invite whose rooms were not recorded", privateRoom + "d1 admin invite - = @15;" + arrival + page +
			"3:11:added~cat 4:20:hi @22", Unknown, "cat read #ops (room 13) (call 8), and may have become a member"},
		{"a bot posts and edits over HTTP", bot + "2:13:m1 3:13:x* last 3 @20", Pass, RuleUnrecorded},
		{"which excuses nobody else", "phase whole;" + bot + "2:11:x last 2 @20", Illegal, RuleSearch},
		{"a rejected send is no notice", "phase whole;" + invite + "d1 room send #ops body=x ! E_RATE;" + page +
			"3:11:x 4:20:hi @22", Illegal, RuleSearch},
		{"nor is a DM", "phase whole;" + invite + "d1 send bob x = 11,12#1 @23;" + page + "3:11:x 4:20:hi @23", Illegal, RuleSearch},
		{"a text does not vanish", "phase whole;" + invite + page + "3:11:a 4:20:* @22", Illegal, RuleSearch},
		{"an unrecorded invitation", privateRoom + "sub 1 d2 0; push 1 1 @15 joined 13#2", Unknown, RulePrivacy},
		{"an unrecorded partner repeats a text", "d9 send bob ok = 9,12#1 @13; sub 1 d9 0; push 1 1 @13 9,12#1 9:ok;" +
			"push 1 2 @14 9,12#2 12:ok", Unknown, RulePart},
		{"a recording that starts late", "d9 send bob m1 = 9,12#9007199254740991 @13", Unknown, RulePart},
	} {
		if r := checkScript(t, c.history, Options{}); r.Verdict != c.want || !strings.Contains(r.String(), c.says) {
			t.Errorf("%s: want %v and %q, got %v", c.name, c.want, c.says, r)
		}
	}
}
