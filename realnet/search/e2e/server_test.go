// Package e2e tests search through real servers. In the directory of package search, these tests would make Go compile
// realnet a second time, against the variant of search that contains its internal tests.
package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// signUp makes the account u<n>.
func signUp(t testing.TB, c *realnettest.Cluster, n int) *client.Client {
	client, err := client.New(client.Config{Servers: c.Addresses(), Device: session.DeviceID{1, byte(n)},
		Timeout: realnettest.Patience})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	done(t, client.Submit(chat.Signup{Name: fmt.Sprint("u", n)}, "password"))
	return client
}

func done(t testing.TB, outcome <-chan client.Outcome) {
	t.Helper()
	if o := <-outcome; o.Err != nil || o.Reply.Code != "" {
		t.Errorf("%q, %v", o.Reply.Code, o.Err)
	}
}

// whole asks until the index knows all that came before.
func whole(t testing.TB, ask func() (replica.Reply, error)) (r replica.Reply) {
	realnettest.Until(t, "a whole answer", func() bool {
		var err error
		r, err = ask()
		return err == nil && r.Code != string(replica.NoSearch) && (r.Found == nil || r.Found.Indexed == r.Pos.Index)
	})
	return r
}

func shown(r replica.Reply) string {
	if r.Found == nil {
		return r.Code
	}
	var hits []string
	for _, h := range r.Found.Hits {
		hits = append(hits, h.In+" "+h.Author+": "+h.Message.Body)
	}
	return strings.Join(hits, "; ")
}

// Clients search, page by page. A server that has missed messages and edits, and gets them in a snapshot,
// gives the same answer.
func TestSearchThroughServers(t *testing.T) {
	c := realnettest.Start(t, realnettest.Options{Tuning: replica.Config{KeepLog: 4096, EffectDelay: time.Millisecond}})
	c.Until("rooms", func() bool { return c.Status(c.Leader()).GetLevel() >= uint32(chat.Rooms) })
	u1 := signUp(t, c, 1)
	u2 := signUp(t, c, 2)
	with2 := chat.Where{Name: "u2"}
	finds := func(q replica.Search, want string) *replica.Found {
		t.Helper()
		r := whole(t, func() (replica.Reply, error) { return u2.Ask(t.Context(), q, false) })
		if shown(r) != want {
			t.Fatalf("%+v: %q, want %q", q, shown(r), want)
		}
		return r.Found
	}
	lunch := replica.Search{Words: "lunch"}
	away := (c.Leader() + 1) % 3
	findsThere := func(want string) {
		t.Helper()
		p := realnettest.NewPerson("", "", c.Addresses()[away:away+1])
		defer p.Close()
		p.Device = session.DeviceID{1, 2}
		p.Secrets.Device = [32]byte{}
		if got := shown(whole(t, func() (replica.Reply, error) { return p.Query(t.Context(), lunch) })); got != want {
			t.Fatalf("%q, want %q", got, want)
		}
	}
	done(t, u1.Submit(chat.Send{To: "u2", Body: "lunch?"}))
	done(t, u1.Submit(chat.Send{To: "u2", Body: "lnch at one"}))
	findsThere("u1 u1: lunch?")
	last, _ := c.Level()
	c.Stop(away)
	done(t, u1.Submit(chat.Unsend{In: with2, Seq: 1}))
	done(t, u1.Submit(chat.Edit{In: with2, Seq: 2, Body: "lunch at one"}))
	done(t, u2.Submit(chat.Send{To: chat.General, Body: "Lunch!"}))
	c.Until("a log without what was missed", func() bool {
		done(t, u1.Submit(chat.Send{To: "u1", Body: strings.Repeat("secret lunch ", 500)}))
		return c.Status(c.Leader()).GetCompact() > last+5
	})
	next := finds(replica.Search{Words: "lunch", Limit: 1}, "#general u2: Lunch!").Next
	if last := finds(replica.Search{Words: "lunch", Limit: 1, Before: next}, "u1 u1: lunch at one"); last.Next != 0 {
		t.Errorf("a page follows the last: %d", last.Next)
	}
	finds(replica.Search{Words: "lunch", In: "u2"}, "")
	finds(replica.Search{Words: "lunch", In: "#none"}, "E_NO_SUCH_ROOM")
	finds(replica.Search{Words: "?"}, "E_BAD_SEARCH")
	finds(replica.Search{}, "E_BAD_SEARCH")
	finds(replica.Search{Words: "?", From: "u1"}, "E_BAD_SEARCH")
	finds(replica.Search{From: "u1", Limit: 1}, "u1 u1: lunch at one")
	finds(replica.Search{In: chat.General}, "#general u2: Lunch!")
	finds(replica.Search{Words: "lunch", Until: 1}, "")
	finds(replica.Search{Words: "lunch from:u1"}, "") // to a server, these are words
	finds(replica.Search{Words: "lun"}, "")
	finds(replica.Search{Words: "lunch -one"}, "u1 u1: lunch at one")
	finds(replica.Search{Words: "lun -one", Forgiving: true, Without: replica.HasLink}, "#general u2: Lunch!")
	finds(replica.Search{With: replica.HasLink}, "")
	done(t, u2.Submit(chat.Block{Name: "u1"}))
	finds(lunch, "#general u2: Lunch!")
	finds(replica.Search{Words: "lunch", In: "u1"}, "u1 u1: lunch at one")
	done(t, u1.Submit(chat.DeleteAccount{}, "password"))
	c.Restart(away)
	c.Level()
	findsThere("#general u2: Lunch!; u1 (deleted) u1 (deleted): lunch at one")
}
