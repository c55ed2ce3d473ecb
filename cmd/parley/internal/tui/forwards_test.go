package tui

import (
	"context"
	"errors"
	"slices"
	"testing"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
)

func (w *team) site() (clusterAddress, error) {
	if w.down {
		return clusterAddress{}, context.DeadlineExceeded
	}
	return clusterAddress{id: "5f3a09c1deadbeef", webAppURLs: []string{"http://127.0.0.1:8080", "", "https://Chat.example/"}}, nil
}

func (w *team) originals(ids []event.MessageID) (list []event.Event, _ error) {
	if w.down {
		return nil, context.DeadlineExceeded
	}
	for _, id := range ids {
		e, _ := w.message(id)
		list = append(list, e)
	}
	return list, nil
}

const forwardOfPlan = "https://elsewhere.example/?cluster=5f3a09c1#/c/2/1"

// withForward opens #general, where bob says a text. The first message of #ops is cy's plan, with a file.
func withForward(t *testing.T, text string) *team {
	w := newTeam(t)
	w.post(ops, "cy", event.Event{Body: chat.WithFiles("the *plan*", "map.png"),
		Files: []event.File{{Name: "map.png", Size: 2048}}})
	w.post(general, "bob", event.Event{Body: text})
	w.m.initialName = "#general"
	return w.start(100, 24)
}

// A link to a message of this cluster shows that message, whatever the address. Only a link that has a
// line to itself is hidden.
func TestForwardShowsItsOriginal(t *testing.T) {
	for text, want := range map[string]struct{ originals, addresses int }{
		"look\n" + forwardOfPlan:                         {1, 0},
		"http://localhost:8080/#/c/2/1":                  {1, 0},
		"https://chat.example/#/c/2/t/1/1":               {1, 0},
		"see " + forwardOfPlan + ", ok?":                 {1, 1},
		forwardOfPlan + "\r\n" + forwardOfPlan:           {1, 0},
		"```\n" + forwardOfPlan + "\n```":                {0, 1},
		"https://elsewhere.example/#/c/2/1":              {0, 1},
		"https://chat.example/?cluster=00000000#/c/2/1":  {0, 1},
		"https://elsewhere.example/?cluster=5#/c/2/1":    {0, 1},
		"https://chat.example/#/c/2/0":                   {0, 1},
		"https://chat.example/#/c/2/1111111111111111111": {0, 1},
	} {
		t.Run(text, func(t *testing.T) {
			w := withForward(t, text)
			w.sees("cy in #ops · Today, 12:00", want.originals)
			w.sees("┃ the plan", want.originals)
			w.sees("┃ ↓ map.png", want.originals)
			w.sees("#/c/", want.addresses)
		})
	}
}

// A forward of a forward shows both. One that leads to itself ends.
func TestForwardOfAForward(t *testing.T) {
	w := withForward(t, "look\n"+forwardOfPlan)
	w.post(general, "bob", event.Event{Body: "https://chat.example/#/c/1/1"})
	w.post(general, "bob", event.Event{Body: "loop\nhttps://chat.example/#/c/1/3"})
	w.tell()
	w.sees("┃ ┃ the plan", 1)
	w.sees("loop", 3)
}

// A forwarded poll says where to vote, because a reaction to the forward would not count.
func TestForwardedPollLeadsToItsOriginal(t *testing.T) {
	w := withForward(t, forwardOfPlan)
	w.edit(ops, 1, "Poll: Lunch?\n1. Pizza\n2. Sushi\nTo vote, react with one number, such as 1️⃣. Votes are public.")
	w.tell()
	w.sees("Sushi", 1)
	w.sees("Vote in the original poll: message 1 in #ops.", 1)
	w.sees("react with", 0)
}

// The original follows an edit, and goes with its text, with the reader's rights, and with an erasure.
func TestForwardFollowsItsOriginal(t *testing.T) {
	w := withForward(t, forwardOfPlan)
	w.edit(ops, 1, "another idea")
	w.tell()
	w.sees("another idea", 1)

	w.down = true
	w.tell(linemode.FeedUpdate{Live: []replica.Push{{Erased: true}}})
	w.sees("another idea", 0)
	w.down = false
	w.tell(tick(w.m.now.Add(originalsPoll)))
	w.sees("another idea", 1)

	w.room(ops).refusal = errors.New("there is no such room")
	w.tell(linemode.FeedUpdate{
		Events: []event.Event{{Kind: event.KindMembership, Conversation: ops, Change: chat.RemovedEvent}},
	})
	w.sees("another idea", 0)
	w.sees("this message is private", 1)

	w.room(ops).refusal = nil
	w.edit(ops, 1, "")
	w.tell()
	w.sees("(deleted)", 1)
	w.sees("map.png", 0)
}

// An answer that was on its way does not bring back a text that was taken back meanwhile.
func TestLateOriginalIsDropped(t *testing.T) {
	w := withForward(t, forwardOfPlan)
	w.update(linemode.FeedUpdate{Events: []event.Event{{Kind: event.KindSkipped, Conversation: ops}}})
	for len(w.requests) > 0 {
		w.answers = append(w.answers, take(&w.requests, 0)())
	}
	w.edit(ops, 1, "")
	w.update(take(&w.feed, 0))
	for len(w.answers) > 0 {
		w.update(take(&w.answers, 0))
		w.sees("the plan", 0)
	}
	w.tell()
	w.sees("(deleted)", 1)
}

// The keys of a forward save the original's files, and go to its place.
func TestKeysOnAForward(t *testing.T) {
	w := withForward(t, forwardOfPlan)
	w.press("up ^s")
	if want := `#general 0 \download #ops 1`; !slices.Contains(w.did, want) {
		t.Errorf("did %q, want %q", w.did, want)
	}
	w.press("^o")
	w.sees("message from cy in #ops", 1)
	w.press("enter")
	if w.m.main.in.Name != "#ops" || w.m.main.selected != 1 {
		t.Errorf("the screen is at message %d of %s", w.m.main.selected, w.m.main.in.Name)
	}
}
