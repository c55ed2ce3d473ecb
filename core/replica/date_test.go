package replica_test

import (
	"testing"

	"parley/core/chat"
	"parley/core/replica"
)

// A clock that was 30 years ahead dates no message once it is corrected.
func TestDatesFollowACorrectedClock(t *testing.T) {
	const (
		right = 1000 // that of a.call
		wrong = 950_000_000_000
	)
	a := start(t, nil)
	p := device(1)
	a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
	a.step(replica.Calls{List: []replica.Call{{Conn: 2, Date: wrong, Query: replica.Barrier{}}}})
	a.do(p, chat.Signup{Name: "ada", Token: chat.Token(p.tok)})
	r := a.do(p, chat.Send{To: "ada", Body: "hi"})
	if r.Result.Date != right {
		t.Errorf("dated %d, want %d", r.Result.Date, right)
	}
}
