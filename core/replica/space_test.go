package replica_test

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// When space is short nothing that needs room gets into the log, what was answered is answered again,
// who reads reads on, and what ends something passes. When there is room, all is as before.
func TestShortOfSpace(t *testing.T) {
	a := start(t, nil)
	ada, bob := a.signup(1, "ada"), a.signup(2, "bob")
	a.want(a.do(ada, chat.Send{To: "bob", Body: "one"}), session.Applied, "")
	a.step(replica.Disk{Free: 63 << 20})
	last := a.m.Status().Raft.Last.Index
	r := a.do(ada, chat.Send{To: "bob", Body: "two"})
	a.want(r, session.NotApplied, "E_NO_SPACE")
	if r.AfterMs == 0 || a.m.Status().Raft.Last.Index != last {
		t.Errorf("come again after %d ms; the log grew from %d to %d", r.AfterMs, last, a.m.Status().Raft.Last.Index)
	}
	ada.next--
	if r := a.do(ada, chat.Send{To: "bob", Body: "one"}); !r.Replayed {
		t.Errorf("what was done is answered %+v", r)
	}
	a.want(a.ask(bob, replica.History{With: "ada"}), session.Applied, "")
	a.want(a.do(bob, chat.DeleteAccount{}), session.Applied, "")
	a.step(replica.Disk{Free: 64 << 20})
	a.want(a.do(ada, chat.Send{To: "ada", Body: "two"}), session.Applied, "")
}

// A password that was sent by mistake can be taken back while space is short. An edit needs room, and waits.
func TestUnsendWhileShortOfSpace(t *testing.T) {
	a, people := inTeam(t, "ada")
	ada, own := people[0], chat.Where{Name: "ada"}
	a.want(a.do(ada, chat.Send{To: "ada", Body: "secret"}), session.Applied, "")
	a.step(replica.Disk{Free: 63 << 20})
	a.want(a.do(ada, chat.Edit{In: own, Seq: 1, Body: "other"}), session.NotApplied, "E_NO_SPACE")
	a.want(a.do(ada, chat.Unsend{In: own, Seq: 1}), session.Applied, "")
}

// A full disk takes no message until there is plenty again: at the limit it would come and go.
func TestFullDisk(t *testing.T) {
	a := start(t, nil)
	ada := a.signup(1, "ada")
	saves := a.saves
	for _, free := range []int64{15 << 20, 63 << 20} {
		a.step(replica.Disk{Free: free})
		a.want(a.do(ada, chat.Send{To: "ada", Body: "x"}), session.NotApplied, "E_NO_SPACE")
		a.want(a.ask(ada, replica.Whoami{}), session.Applied, "")
	}
	if st := a.m.Status(); !st.Full || !st.Short || st.Free != 63<<20 {
		t.Errorf("status %+v", st)
	}
	if a.wait(10 * time.Second); a.saves > saves+1 { // of what was applied before
		t.Errorf("%d saves on a full disk", a.saves-saves)
	}
	a.step(replica.Disk{Free: 1 << 30})
	a.want(a.do(ada, chat.Send{To: "ada", Body: "x"}), session.Applied, "")
}

// On a small disk less of what was acknowledged waits to be written: it would take the room that others are
// refused for, all at once.
func TestLittleWaitsForASmallDisk(t *testing.T) {
	a := start(t, nil)
	a.soft = 64 << 10
	a.site.Crash()
	a.open()
	ada := a.signup(1, "ada")
	waiting := func(free int64) (most raft.Index) {
		a.wait(time.Second)
		a.step(replica.Disk{Free: free})
		for range 50 {
			a.want(a.do(ada, chat.Send{To: "ada", Body: strings.Repeat("x", 3000)}), session.Applied, "")
			st := a.m.Status()
			most = max(most, st.Applied-st.Durable)
		}
		return most
	}
	if plenty, little := waiting(1<<30), waiting(1<<20); plenty < 40 || little > 8 {
		t.Errorf("%d entries waited with plenty of room, %d with little", plenty, little)
	}
}
