package replica_test

import (
	"slices"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

// The only voter erases on a full disk. It asks for ballast only for that, and refuses an operator at
// once when all is spent.
func TestErasingInTheReserve(t *testing.T) {
	a, people := inTeam(t, "ada")
	a.site.Crash()
	a.open()
	ada := people[0]
	send := chat.Send{To: "ada", Body: "secret"}
	unsend := chat.Unsend{In: chat.Where{Name: "ada"}, Seq: 1}
	retention := replica.Operate{Command: chat.SetRetention{}}
	asked := func() bool { return slices.Contains(a.notes, replica.Note{Kind: replica.BallastWanted}) }
	a.want(a.do(ada, send), session.Applied, "")

	a.step(replica.Disk{Ballast: 64 << 20})
	a.want(a.do(ada, send), session.NotApplied, "E_NO_SPACE")
	a.wait(time.Minute)
	if asked() {
		t.Error("it asks for ballast, although nobody erases")
	}
	a.want(a.do(ada, unsend), session.NotApplied, "E_NO_SPACE")
	if !asked() {
		t.Error("it asks for no ballast")
	}

	a.step(replica.Disk{Ballast: 32 << 20, Released: 32 << 20})
	a.want(a.do(ada, unsend), session.Applied, "")
	a.want(a.do(ada, send), session.NotApplied, "E_NO_SPACE")

	a.step(replica.Disk{Free: -61 << 20, Released: 64 << 20})
	a.want(a.ask(ada, retention), session.NotApplied, "E_NO_SPACE")
}

// Each page sends a Void when it connects. While another program fills the disk, those must not use up the ballast.
func TestMembersLeaveBallastForTheOperator(t *testing.T) {
	a, people := inTeam(t, "ada")
	a.site.Crash()
	a.open()
	a.want(a.do(people[0], chat.Void{}), session.Applied, "")
	asked := func() bool { return slices.Contains(a.notes, replica.Note{Kind: replica.BallastWanted}) }

	a.step(replica.Disk{Free: -32 << 20, Ballast: 32 << 20, Released: 32 << 20})
	a.want(a.do(people[0], chat.Void{}), session.NotApplied, "E_NO_SPACE")
	if asked() {
		t.Fatal("a member's command takes the rest of the ballast")
	}
	a.step(replica.Calls{List: []replica.Call{{ID: 1 << 40, Query: replica.Operate{Command: chat.SetRetention{}}}}})
	a.wait(time.Second)
	if !asked() {
		t.Error("an operator's command gets no ballast")
	}
}

// The server records a bot's rejected call with an operator's command. That command gets no ballast,
// unlike a real operator's.
func TestRejectedBotsGetNoBallast(t *testing.T) {
	a, people := inTeam(t, "ada")
	a.site.Crash()
	a.open()
	a.want(a.do(people[0], chat.Void{}), session.Applied, "")
	a.step(replica.Disk{Ballast: 64 << 20})
	for i, cmd := range []chat.Command{chat.NoteRefusal{}, chat.SetRetention{}} {
		a.step(replica.Calls{List: []replica.Call{{ID: 1<<40 + uint64(i), Query: replica.Operate{Command: cmd}}}})
		a.wait(time.Second)
		if asked := slices.Contains(a.notes, replica.Note{Kind: replica.BallastWanted}); asked != (i == 1) {
			t.Errorf("%T asks for ballast: %t", cmd, asked)
		}
	}
}
