package replica_test

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// A released client fetches the messages that an event names, and stops for good if one is missing. So it is never told
// of erased ones.
func TestOlderClientIsNotSentAfterErasedMessages(t *testing.T) {
	for _, young := range []bool{true, false} {
		a, ada, bob, cat := withAdmin(t)
		a.apply(ada, chat.Send{To: "bob", Body: "old"}, chat.Send{To: "bob", Body: "old"})
		a.wait(100 * time.Second)
		if young {
			a.apply(ada, chat.Send{To: "bob", Body: "young"})
		}
		a.operator(chat.DeleteUser{Name: "bob", UID: a.ask(bob, replica.Whoami{}).Identity.UID})
		a.apply(cat, chat.SetRetention{Cluster: true, Seconds: 60})

		a.pushes = nil
		a.step(replica.Attach{Conn: 9, Sub: 1, Device: ada.dev, Token: ada.tok, Rooms: true})
		switch p := a.pushes[len(a.pushes)-1]; {
		case young && (p.Event.Kind != chat.UndeliverableEvent || p.Event.From != 3 || p.Event.To != 3):
			t.Errorf("got %+v, want only message 3 as undeliverable", p.Event)
		case !young && (p.Event.Kind != chat.MessageEvent ||
			p.Message.Body != "messages 1 to 2 of a direct conversation are erased"):
			t.Errorf("got %+v with %+v, want words", p.Event, p.Message)
		}
	}
}
