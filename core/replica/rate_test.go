package replica_test

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

// An account marks all its conversations at once, also below level 7. After that it gets only the rate.
func TestMarksOfAllRoomsDoNotWait(t *testing.T) {
	const rooms = 30
	a, ada, bob := inRoom(t, func(s *chat.Settings) {
		s.SendPerSec = 5
		s.SendBurst = 20
	})
	for i := range rooms - 2 { // beside #general and #ops
		in := chat.Where{Name: fmt.Sprint("#", i)}
		a.wait(400 * time.Millisecond)
		a.apply(ada, chat.ChangeRoom{Op: chat.CreateRoom, Room: in},
			chat.ChangeRoom{Op: chat.InviteMember, Room: in, User: "bob"})
	}
	for _, passes := range []int{4 * (rooms + 20), 20} {
		for range passes {
			a.apply(bob, chat.MarkRead{In: ops, Seq: 1})
		}
		a.want(a.do(bob, chat.MarkRead{In: ops}), session.NotApplied, string(replica.Rate))
		a.wait(time.Second)
	}
}

// firstLogins are the first contacts of so many new devices at once. It gives the last reply.
func (a *alone) firstLogins(n int, name, origin string) replica.Reply {
	var calls []replica.Call
	for range n {
		p := device(9)
		a.calls++
		binary.BigEndian.PutUint64(p.dev[8:], a.calls)
		calls = append(calls, replica.Call{Conn: 1, ID: a.calls, Device: p.dev, Token: p.tok, DSeq: 1, Origin: origin,
			Command: chat.Login{Name: name, Token: chat.Token(p.tok), Takeover: true}})
	}
	a.step(replica.Calls{List: calls})
	return a.replies[len(a.replies)-1]
}

// New devices of one account are limited, from however many addresses they come.
func TestLoginsOfOneAccountAreLimited(t *testing.T) {
	a := start(t, func(s *chat.Settings) { s.SendPerSec = 5 })
	a.apply(administrator(a), chat.Set{Name: "max-logins", Value: "3"})
	for n := range 3 {
		a.want(a.firstLogins(1, "bob", fmt.Sprint("address ", n)), session.Applied, "")
	}
	r := a.firstLogins(1, "bob", "address 3")
	a.want(r, session.NotApplied, string(replica.Rate))
	if !strings.Contains(r.Why, "3 new devices a day (max-logins)") || r.AfterMs != (8*time.Hour).Milliseconds() {
		t.Errorf("the refusal says %q, and to come again after %d ms", r.Why, r.AfterMs)
	}
	a.want(a.firstLogins(1, "ada", "address 3"), session.Applied, "")
}

// One address that is refused again and again cannot take all the room for tombstones, without which
// nobody could log in.
func TestRefusedLoginsLeaveRoom(t *testing.T) {
	a := start(t, func(s *chat.Settings) { s.SendPerSec = 5 })
	newest(a)
	for n := range session.MaxRefused / 2 / 100 {
		origin := fmt.Sprint("address ", n)
		if n < 10 { // as fast as one address may
			origin = "pest"
			a.now += 1000 * time.Second
		}
		a.want(a.firstLogins(100, "nobody", origin), session.Rejected, string(chat.NoSuchUser))
	}
	a.now += 1000 * time.Second
	a.want(a.firstLogins(100, "nobody", "pest"), session.Rejected, string(chat.NoSuchUser))
	a.now += 10 * time.Second
	a.want(a.firstLogins(1, "nobody", "pest"), session.NotApplied, string(replica.Rate))
	a.want(a.firstLogins(1, "bob", "address 10"), session.Applied, "")
}
