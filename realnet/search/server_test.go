//go:build slow || nightly

package search_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// signUp makes the account u<n>.
func signUp(t testing.TB, c *realnettest.Cluster, n int) *realnet.Client {
	client, err := realnet.NewClient(realnet.ClientConfig{Servers: c.Addresses(), Device: session.DeviceID{1, byte(n)}, Timeout: realnettest.Patience})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	done(t, client.Submit(chat.Signup{Name: fmt.Sprint("u", n)}, "password"))
	return client
}

func done(t testing.TB, outcome <-chan realnet.Outcome) {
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

// Clients search, page by page. A server that has missed messages and edits, and gets them in a snapshot, gives the same answer.
func TestSearchThroughServers(t *testing.T) {
	c := realnettest.Start(t, realnettest.Options{Tuning: replica.Config{KeepLog: 4096, EffectDelay: time.Millisecond}})
	c.Until("rooms", func() bool { return c.Status(c.Leader()).GetLevel() >= uint32(chat.Rooms) })
	u1, u2, with2 := signUp(t, c, 1), signUp(t, c, 2), chat.Where{Name: "u2"}
	finds := func(q replica.Search, want string) *replica.Found {
		t.Helper()
		r := whole(t, func() (replica.Reply, error) { return u2.Ask(t.Context(), q, false) })
		if shown(r) != want {
			t.Fatalf("%+v: %q, want %q", q, shown(r), want)
		}
		return r.Found
	}
	lunch, away := replica.Search{Words: "lunch"}, (c.Leader()+1)%3
	findsThere := func(want string) {
		t.Helper()
		p := realnettest.NewPerson("", "", c.Addresses()[away:away+1])
		defer p.Close()
		p.Device, p.Secrets.Device = session.DeviceID{1, 2}, [32]byte{}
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
	done(t, u2.Submit(chat.Block{Name: "u1"}))
	finds(lunch, "#general u2: Lunch!")
	finds(replica.Search{Words: "lunch", In: "u1"}, "u1 u1: lunch at one")
	done(t, u1.Submit(chat.DeleteAccount{}, "password"))
	c.Restart(away)
	c.Level()
	findsThere("#general u2: Lunch!; u1 (deleted) u1 (deleted): lunch at one")
}

var messages = flag.Int("messages", 10_000, "how many BenchmarkSearch writes first")

// BenchmarkSearch times searches from a client to one server and back. Twenty people have written the messages: twelve words
// each, of 50,000 by Zipf's law (w0 is the most common); a tenth in a public room, a tenth in private ones.
func BenchmarkSearch(b *testing.B) {
	const people = 20
	settings := realnettest.Settings()
	settings.MaxQueue = 1_000_000
	c := realnettest.Start(b, realnettest.Options{Size: 1, Settings: &settings, Tuning: replica.Config{Share: 100}})
	var clients []*realnet.Client
	for i := range people {
		clients = append(clients, signUp(b, c, i))
		done(b, clients[i].Submit(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: fmt.Sprint("#r", i)}, Private: true}))
	}
	begin := time.Now()
	var writers sync.WaitGroup
	for i, client := range clients {
		writers.Go(func() { write(b, client, i, people, *messages/people) })
	}
	writers.Wait()
	written := time.Now()
	for range time.Tick(100 * time.Millisecond) {
		if r, _ := clients[0].Ask(b.Context(), replica.Search{Words: "none"}, false); r.Found != nil && r.Found.Indexed == r.Pos.Index {
			break
		}
	}
	info, _ := os.Stat(filepath.Join(c.Dir(0), "search", "index.db"))
	fmt.Printf("%d messages written in %v, all indexed %v later, in %d MB\n", *messages, written.Sub(begin), time.Since(written), info.Size()/1e6)
	for _, q := range []replica.Search{
		{Words: "w0"}, {Words: "w40000"}, {Words: "w0 w1 w2"}, {Words: "w0 w40000"}, {Words: "w300 w301"}, {Words: `"w20 w21 w22"`},
		{Words: "w12*"}, {Words: "w0", In: "u1"}, {Words: "w0", Before: 1000},
		{From: "u3"}, {Words: "w0", From: "u3"}, {Until: begin.Add(time.Second).UnixMilli()}, {Words: "w0", Until: begin.UnixMilli() - 48*3600_000},
	} {
		b.Run(fmt.Sprint(q), func(b *testing.B) {
			var took []time.Duration
			for b.Loop() {
				begin := time.Now()
				if r, err := clients[0].Ask(b.Context(), q, false); err != nil || r.Code != "" {
					b.Fatal(r.Why, err)
				}
				took = append(took, time.Since(begin))
			}
			b.ReportMetric(slices.Max(took).Seconds()*1000, "worst-ms")
		})
	}
}

func write(b *testing.B, client *realnet.Client, me, people, n int) {
	random := rand.New(rand.NewPCG(1, uint64(me)))
	words := rand.NewZipf(random, 1.01, 1, 50_000)
	var open []<-chan realnet.Outcome
	for i := range n {
		send := chat.Send{To: []string{chat.General, fmt.Sprint("#r", me), fmt.Sprint("u", random.IntN(people))}[min(i%10, 2)]}
		for range 12 {
			send.Body += fmt.Sprint("w", words.Uint64(), " ")
		}
		for open = append(open, client.Submit(send)); len(open) > min(32, n-1-i); open = open[1:] {
			done(b, open[0])
		}
	}
}
