//go:build linux

package storm

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
)

// The check of an item finds each way to break G23. It was made at position 10 as "a", and changed to "b"
// at 20, due at 5000.
func TestItemCheck(t *testing.T) {
	right := delivery{30, "b", 5000, 5001}
	for want, c := range map[string]struct {
		messages []delivery
		ended    uint64
		listed   chat.ScheduledState
	}{
		"<nil>":                 {messages: []delivery{right}},
		"is sent twice":         {messages: []delivery{right, {31, "b", 5000, 5001}}},
		"is sent at position":   {messages: []delivery{right}, ended: 25},
		`is sent as "a"`:        {messages: []delivery{{30, "a", 5000, 5001}}},
		"is early: it was due":  {messages: []delivery{{30, "b", 5000, 4999}}},
		"is early: it was due ": {messages: []delivery{{30, "b", 4999, 5001}}},
		"is lost":               {},
		"is over":               {messages: []delivery{right}, listed: chat.Pending},
		`has the text ""`:       {listed: chat.Failed},
	} {
		it := scheduledItem{versions: []itemVersion{{10, 10, "a", 5000}}, endPosition: c.ended,
			listed: chat.Scheduled{State: c.listed}}
		it.change(20, "b", 0)
		messages := map[uint64]delivery{}
		for _, m := range c.messages {
			messages[m.position] = m
		}
		if got := fmt.Sprint(it.check(messages, false)); !strings.HasPrefix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// An item may fail only because of its room, and the servers must send something. Beside the failed item there is one
// that was sent at 30.
func TestFailedItems(t *testing.T) {
	for _, c := range []struct {
		to      string
		cause   chat.Code
		label   string
		sentNow []uint64
		want    string
	}{
		{"#ops", chat.NotMember, "", nil, "<nil>"},
		{"#ops", chat.NoSuchRoom, "", nil, "<nil>"},
		{"#ops", chat.NotAllowed, chat.OwnersOnlyLabel, nil, "<nil>"},
		{"#ops", chat.NotAllowed, "", nil, "nobody has caused"},
		{"#ops", chat.Suspended, "", nil, "nobody has caused"},
		{"bob", chat.NoSuchRoom, "", nil, "nobody has caused"},
		{"", chat.QueueFull, "", nil, "nobody has caused"},
		{"#ops", chat.NotMember, "", []uint64{30}, "no scheduled item at its time"},
	} {
		listed := chat.Scheduled{State: chat.Failed, Body: "a", Cause: c.cause, Label: c.label}
		a := scheduleChecker{deliveries: map[string]map[uint64]delivery{"b": {30: {30, "b", 5000, 5001}}},
			items: []*scheduledItem{
				{to: c.to, versions: []itemVersion{{10, 10, "a", 5000}}, listed: listed},
				{to: "bob", versions: []itemVersion{{20, 20, "b", 5000}}, sendNowPositions: c.sentNow},
			}}
		if _, _, err := a.check(); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

// A mention at position 15 must reach Bob, who was a member then, and not Cat, who became one later.
func TestRosterCheck(t *testing.T) {
	for c, passes := range map[receivedMention]bool{
		{"m", "bob", chat.Mentioned, true}: true, {"m", "bob", chat.NotMentioned, true}: false,
		{"m", "bob", chat.MentionUntold, false}: false,
		{"m", "cat", chat.NotMentioned, true}:   true, {"m", "cat", chat.Mentioned, false}: false,
		{"m", "ann", chat.Mentioned, true}:     false,
		{"m", "dan", chat.NotMentioned, false}: true, {"m", "dan", chat.NotMentioned, true}: false,
	} {
		r := mentionChecker{mentions: map[string]mention{"m": {15, "ann", []string{"dan"}}},
			received: map[receivedMention]bool{c: true},
			changes: []memberChange{{20, chat.SetUserGroupMembers, []string{"cat"}},
				{10, chat.AddToUserGroup, []string{"ann", "bob", "dan"}}}}
		if _, err := r.check(); (err == nil) != passes {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// A restore keeps the log up to position 20 and is confirmed at 6000. Only inherited items that were due by then are held.
func TestHoldingAfterRestore(t *testing.T) {
	a := scheduleChecker{restores: []restoreRecord{{forkIndex: 20, confirmFrom: 6000, confirmEnd: 6010}}}
	for _, c := range []struct {
		madeAt uint64
		due    int64
		sentAt uint64 // 0: it is held
		want   string
	}{
		{10, 5000, 0, "<nil>"},
		{10, 5000, 15, "<nil>"},
		{10, 7000, 30, "<nil>"},
		{25, 5000, 30, "<nil>"},
		{10, 5000, 30, "is sent at position 30"},
		{10, 7000, 0, "is held"},
		{25, 5000, 0, "is held"},
	} {
		it := scheduledItem{versions: []itemVersion{{c.madeAt, c.madeAt, "a", c.due}}}
		messages := map[uint64]delivery{c.sentAt: {}}
		if c.sentAt == 0 {
			it.listed.State = chat.Held
			clear(messages)
		}
		if got := fmt.Sprint(a.checkItemHold(&it, messages)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
