package tui

import (
	"strings"
	"testing"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
)

func (w *team) loseOps(deleted, told bool) {
	w.room(ops).refusal = cluster.LostRoom(deleted)
	w.room(ops).Member = false
	if told {
		w.down = true // the event is enough
		removal := event.Event{Kind: event.KindMembership, Conversation: ops,
			Change: chat.RemovedEvent, Erased: deleted}
		w.tell(linemode.FeedUpdate{Events: []event.Event{removal}})
	}
}

// However a text is lost, it leaves each place on the screen, and the reason is the true one.
func TestLostTextLeavesTheScreen(t *testing.T) {
	erasure := linemode.FeedUpdate{Live: []replica.Push{{Erased: true}}}
	losses := map[string]struct {
		happen func(*team)
		reason string
	}{
		"deleted": {func(w *team) { w.loseOps(true, true) }, "was deleted"},
		"removed": {func(w *team) { w.loseOps(false, true) }, "Only members"},
		"deleted during an outage": {func(w *team) {
			w.loseOps(true, false)
			w.tell(linemode.Attached{}, erasure)
		}, "was deleted"},
		"taken back": {func(w *team) { w.edit(ops, 1, "") }, "(deleted)"},
		"author erased": {func(w *team) {
			w.edit(ops, 1, "")
			w.feed = nil
			w.room(ops).messages[0].AuthorErased = true
			w.tell(erasure)
		}, "erased"},
		"history hidden": {func(w *team) {
			w.room(ops).First = 2
			w.chatter(ops, 1)
		}, "line 2."},
	}
	places := map[string]func(*team){
		"pane":         func(*team) {},
		"thread":       func(w *team) { w.press("up enter") },
		"quote":        func(w *team) { w.press("up ^r words") },
		"list":         func(w *team) { w.press("^g") },
		"earlier pane": func(w *team) { w.press("^k gen enter") },
		"output": func(w *team) {
			w.tell(linemode.CommandOutput{Lines: []string{"R[#ops bob] secret", ""},
				Quoted: []linemode.MessageRef{{In: "#ops", Seq: 1}}})
		},
	}
	for lossName, loss := range losses {
		for placeName, show := range places {
			t.Run(lossName+" in "+placeName, func(t *testing.T) {
				w := newTeam(t)
				w.room(ops).Private = true
				w.post(ops, "bob", event.Event{Body: "secret", Mention: true})
				w.restart("#ops")
				c := w.m.main.in
				show(w)
				loss.happen(w)
				w.tell()
				if placeName == "earlier pane" {
					w.update(asyncResult(func() { w.m.open(c) })) // before a server answers
					w.sees("secret", 0)
					w.down = false
					w.tell()
				}
				for _, text := range []string{"secret", "server is behind", "Enter to join"} {
					w.sees(text, 0)
				}
				if !strings.Contains(w.screen(), loss.reason) {
					t.Errorf("the screen lacks %q:\n%s", loss.reason, w.screen())
				}
				if placeName == "quote" {
					w.sees("words", 1)
				}
			})
		}
	}
}

// A room that one only looks at sends no event when it becomes private. It comes back for a new member.
func TestPreviewNoticesThatItIsLost(t *testing.T) {
	w := newTeam(t)
	w.chatter(ops, 1)
	w.room(ops).Member = false
	w.restart("#ops").sees("line 1.", 1)
	w.loseOps(false, false)
	w.tell(tick(w.m.now.Add(previewPollInterval)))
	w.sees("line 1.", 0)
	w.room(ops).refusal = nil
	w.room(ops).Member = true
	w.tell(linemode.FeedUpdate{
		Events: []event.Event{{Kind: event.KindMembership, Conversation: ops, Change: chat.JoinedEvent}},
	})
	w.sees("line 1.", 1)
	w.sees("Message #ops", 1)
}
