package chat

import (
	"fmt"
	"testing"
)

// atNewest is a world in which the newest rules are in force.
func atNewest(t *testing.T, alter ...func(*Settings)) *world {
	w := newWorld(t, alter...)
	w.internal(Raise{Level: NewestLevel})
	w.at.Level = NewestLevel
	return w
}

// Who is blocked notices nothing, and is not heard: on no device, in no later life of the server, until the block ends.
func TestBlock(t *testing.T) {
	w := atNewest(t)
	w.signup("ada", "bob", "eve")
	w.send("eve", "ada", "before")
	equal(t, "blocked", w.must(dev("ada"), Block{"EVE"}).UID, w.uid("eve"))
	r := w.send("eve", "ada", "after")
	equal(t, "eve is told what everybody is", r.Seq == 2 && r.Sent, true)
	w.s = w.reload()
	w.send("eve", "ada", "after a restart")
	w.send("bob", "ada", "hi")
	equal(t, "feed", w.feed(w.uid("ada")), "1:message(eve 1) 2:message(bob 1)")
	equal(t, "list", fmt.Sprint(w.s.Blocked(w.uid("ada"))), "[eve]")

	w.refused(dev("ada"), Send{To: "eve", Body: "no answer would come"}, Blocked)
	w.refused(dev("ada"), Block{"ada"}, Yourself)
	w.refused(dev("ada"), Block{"nobody"}, NoSuchUser)
	w.refused(dev("ada"), Unblock{"bob"}, NotBlocked)
	w.must(dev("ada"), Block{"eve"}) // once more changes nothing

	w.must(dev("ada"), Unblock{"eve"})
	w.send("eve", "ada", "again")
	equal(t, "feed", w.feed(w.uid("ada")), "1:message(eve 1) 2:message(bob 1) 3:message(eve 4)")
}

// A block is between two accounts: with either of them it ends, and the next of that name is somebody else.
func TestBlocksEndWithAccounts(t *testing.T) {
	w := atNewest(t)
	w.signup("ada", "bob", "eve")
	w.must(dev("ada"), Block{"eve"})
	w.must(dev("bob"), Block{"ada"})
	w.must(dev("eve"), DeleteAccount{})
	w.must(dev("eve2"), Signup{Name: "eve"})
	equal(t, "ada's", len(w.s.Blocked(w.uid("ada"))), 0)
	w.must(dev("ada"), DeleteAccount{})
	w.s = w.reload()
	equal(t, "bob's", len(w.s.Blocked(w.uid("bob"))), 0)
}

// The last tenth of a queue is for those who have little in it: one person cannot close it to the others.
func TestNobodyClosesAnInbox(t *testing.T) {
	w := atNewest(t, queue(20))
	w.signup("ada", "bob", "eve", "joe")
	conv := w.send("eve", "ada", "x").Conversation
	for range 17 {
		w.send("eve", "ada", "x")
	}
	w.refused(dev("eve"), Send{To: "ada", Body: "x"}, QueueFull)
	w.send("bob", "ada", "is it full?")
	w.refused(dev("bob"), Send{To: "ada", Body: "now he has something in it"}, QueueFull)
	w.send("joe", "ada", "and now it is")
	w.refused(dev("ada"), Send{To: "ada", Body: "x"}, QueueFull)
	w.heard(dev("ada"), 18, Mark{conv, 18})
	w.send("eve", "ada", "read")
}

// A reply answers a message that is there.
func TestRepliesAnswerAMessage(t *testing.T) {
	w := newWorld(t)
	w.signup("ada", "bob")
	w.must(dev("ada"), Send{To: "bob", Body: "x", ReplyTo: 7}) // by the rules of the first level
	w.at.Level = InboxIsKept
	w.refused(dev("ada"), Send{To: "bob", Body: "x", ReplyTo: 2}, NoSuchMessage)
	w.refused(dev("ada"), Send{To: "ada", Body: "x", ReplyTo: 1}, NoSuchMessage)
	w.must(dev("bob"), Send{To: "ada", Body: "x", ReplyTo: 1})
}
