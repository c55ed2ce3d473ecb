package replica_test

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"runtime"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

// A send through three whole replicas: the door, the session, consensus, the chat, the feeds and what is
// to be stored, on all three. So many come in one batch, each from a device of its own.
func BenchmarkSend(b *testing.B) {
	for _, batch := range []int{1, 64, 1000} {
		b.Run(fmt.Sprintf("256B/batch=%d", batch), func(b *testing.B) { benchmarkSend(b, batch) })
	}
}

func benchmarkSend(b *testing.B, batch int) {
	c := newTrio(b, 0)
	people := c.signup(batch)
	rounds := 0
	b.ReportAllocs()
	for b.Loop() {
		rounds++
		c.send(people)
	}
	if c.applied != (rounds+1)*batch {
		b.Fatalf("%d of %d calls applied", c.applied, (rounds+1)*batch)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(rounds*batch), "ns/send")
}

// What an account with one device keeps in memory, in the chat and the session table together.
func BenchmarkAccounts(b *testing.B) {
	const accounts = 100_000
	var people *chat.State
	var sessions *session.Table
	for b.Loop() {
		before := liveBytes()
		people, sessions = chat.New(chat.DefaultSettings()), session.NewTable()
		for i := range uint64(accounts) {
			signup(b, people, sessions, i)
		}
		people.Flush(nil)
		sessions.Flush(nil)
		b.ReportMetric(float64(liveBytes()-before)/accounts, "B/account")
	}
	runtime.KeepAlive(people)
	runtime.KeepAlive(sessions)
}

func signup(b *testing.B, people *chat.State, sessions *session.Table, i uint64) {
	id := binary.BigEndian.AppendUint64(nil, i*0x9e3779b97f4a7c15)
	token := chat.Token(sha256.Sum256(id))
	at := chat.Stamp{Index: i + 1, Time: int64(i), Date: 1_700_000_000_000}
	cmd, err := people.Decode(chat.EncodeCommand(chat.Signup{Name: fmt.Sprintf("user%d", i), Token: token, Label: "laptop"}))
	if err != nil {
		b.Fatal(err)
	}
	var out chat.Outcome
	people.Apply(at, chat.DeviceID(token[:16]), cmd, chat.Evidence{Hash: string(make([]byte, 97))}, &out)
	if !out.Opened {
		b.Fatal(out.Result.Code)
	}
	req := session.Request{Device: session.DeviceID(token[:16]), DSeq: 1}
	sessions.Open(req, session.Token(token), chat.AppendResult(nil, out.Result), at.Index)
}

func liveBytes() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// What all three replicas do for a message costs them an allocation now and then, not one for each message.
func TestASendAllocatesNothingOfItsOwn(t *testing.T) {
	const batch = 64
	c := newTrio(t, 0)
	people := c.signup(batch)
	if n := testing.AllocsPerRun(100, func() { c.send(people) }); n > 2*batch {
		t.Errorf("%v allocations for %d sends on three replicas", n, batch)
	}
}

// idleStep gives a function that has each of three replicas walk its duties and their deadlines, with nothing to do.
func idleStep(tb testing.TB) func() {
	c := newTrio(tb, 0)
	c.send(c.signup(1))
	c.pass(time.Second)
	var out replica.Output
	return func() {
		for _, m := range c.machines {
			if m.Step(c.now, replica.Peer{}, &out); m.Deadline() <= c.now {
				tb.Fatal("a duty is still due")
			}
		}
	}
}

func BenchmarkIdleStep(b *testing.B) {
	step := idleStep(b)
	for b.Loop() {
		step()
	}
}

// Every Step walks all duties, so one that has nothing to do must not allocate.
func TestIdleDutiesAllocateNothing(t *testing.T) {
	if n := testing.AllocsPerRun(100, idleStep(t)); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
