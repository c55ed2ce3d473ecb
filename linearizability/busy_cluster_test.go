package linearizability

import (
	"bufio"
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
)

// busyCluster generates the history of a correct server with concurrent clients. Of its operations, 80% are sends, 12%
// read the latest 20 messages, and 8% edit one of them. One send in 500 gets no response. A feed receives every message.
type busyCluster struct {
	clients, rooms, operations int
	seed                       uint64

	random   *rand.Rand
	emit     func(Event)
	messages [][]Row // by room
	now, pos uint64
	id       uint64
	pushes   uint64
}

// busyClient has at most one call, which is applied in one step and answered in the next.
type busyClient struct {
	process, dseq uint64
	call, answer  Event
}

const firstRoomID = 1 << 20

func (b *busyCluster) record(e Event) {
	b.now++
	e.T = b.now
	b.emit(e)
}

func (b *busyCluster) invoke(n int, c *busyClient, e Event) {
	b.id++
	e.E = Inv
	e.ID = b.id
	e.Dev = fmt.Sprintf("%032x", n)
	c.process = cmp.Or(c.process, b.id)
	e.P = c.process
	if !e.IsRead() {
		c.dseq++
		e.Dseq = c.dseq
	}
	c.call = e
	b.record(e)
}

func (b *busyCluster) run(emit func(Event)) {
	b.emit = emit
	b.random = rand.New(rand.NewPCG(b.seed, 0))
	clients := make([]busyClient, b.clients)
	for n := range clients {
		b.invoke(n, &clients[n], Event{Op: OpSignup, Name: fmt.Sprint("u", n)})
		b.pos++
		b.record(Event{E: OK, ID: b.id, Pos: b.pos, UID: b.pos})
		clients[n].call = Event{}
	}
	b.record(Event{E: Sub, Sub: 1, Dev: fmt.Sprintf("%032x", 0)})
	b.messages = make([][]Row, b.rooms)
	for open := 0; open > 0 || b.id < uint64(b.operations); {
		n := b.random.IntN(len(clients))
		switch c := &clients[n]; {
		case c.answer.E != "":
			b.record(c.answer)
			if c.answer.E == Info {
				c.process = 0
			}
			*c = busyClient{process: c.process, dseq: c.dseq}
			open--
		case c.call.E != "":
			c.answer = b.apply(uint64(n+1), &c.call)
		case b.id < uint64(b.operations):
			b.invoke(n, c, b.draw())
			open++
		}
	}
	b.record(Event{E: Phase, Name: PhaseDrained})
	b.record(Event{E: End, Lines: b.now + 1})
}

func (b *busyCluster) draw() Event {
	room := b.random.IntN(b.rooms)
	count := uint64(len(b.messages[room]))
	e := Event{Op: OpRoom, Kind: RoomSend, To: fmt.Sprint("#r", room), Body: fmt.Sprintf("message %d, of about forty bytes", b.id)}
	switch n := b.random.IntN(100); {
	case n < 12:
		e = Event{Op: OpRoom, Kind: RoomMessages, To: e.To, After: max(count, 20) - 20, Limit: 20}
	case n < 20 && count > 0:
		e.Kind = RoomEdit
		e.Seq = count - b.random.Uint64N(min(count, 20))
	}
	e.Room = uint64(firstRoomID + room)
	return e
}

func (b *busyCluster) apply(uid uint64, call *Event) Event {
	messages := &b.messages[call.Room-firstRoomID]
	answer := Event{E: OK, ID: call.ID, Pos: b.pos, Room: call.Room, Seq: call.Seq}
	if call.Kind == RoomMessages {
		answer.Last = uint64(len(*messages))
		answer.Rows = slices.Clone((*messages)[call.After:min(call.After+call.Limit, answer.Last)])
		return answer
	}
	b.pos++
	answer.Pos = b.pos
	if call.Kind == RoomEdit {
		(*messages)[call.Seq-1].Body = call.Body
		(*messages)[call.Seq-1].Edited = true
		return answer
	}
	answer.Seq = uint64(len(*messages) + 1)
	fate := b.random.IntN(1000)
	if fate > 0 {
		*messages = append(*messages, Row{Seq: answer.Seq, Pos: b.pos, From: uid, Body: call.Body})
		b.pushes++
		b.record(Event{E: Push, Sub: 1, N: b.pushes, Pos: b.pos, Kind: PushRoomMessage, Room: call.Room, Seq: answer.Seq,
			From: uid, Body: call.Body})
	}
	if fate < 2 {
		return Event{E: Info, ID: call.ID}
	}
	return answer
}

func (b busyCluster) history() *History {
	h := &History{Meta: never0}
	b.run(func(e Event) { h.Events = append(h.Events, e) })
	return h
}

// A long conversation with many concurrent clients passes within a budget that is far below its uncut cost, and a single
// wrong response near its end is found.
func TestLongConversation(t *testing.T) {
	wrongs := map[string]func(page *Event){
		"a stale page": func(page *Event) {
			page.Last -= 500
			page.Rows = nil
		},
		"an altered text": func(page *Event) { page.Rows[0].Body += "!" },
		"a lost message":  func(page *Event) { page.Rows = page.Rows[1:] },
	}
	for name, spoil := range wrongs {
		h := busyCluster{clients: 32, rooms: 1, operations: 5000, seed: uint64(len(name))}.history()
		options := Options{Budget: 50_000}
		if r := Check(h, options); r.Verdict != Pass || r.Counts.SendsChecked != r.Counts.Sends {
			t.Fatalf("the correct history: %v", r)
		}
		page := &h.Events[len(h.Events)-1000]
		for i := len(h.Events) - 1000; len(page.Rows) == 0; i++ {
			page = &h.Events[i]
		}
		spoil(page)
		if r := Check(h, options); r.Verdict != Illegal || r.Findings[0].Ops[0] != page.ID {
			t.Errorf("%s in call %d: %v", name, page.ID, r)
		}
	}
}

var historyFlag = flag.String("history", "", "keep the last history of BenchmarkCheck in this `file`")

// BenchmarkCheck reads and checks a file with the garbage collector set as in parley check. peak-MiB is the most memory
// that the process has taken from the system so far, so the smaller cases come first.
func BenchmarkCheck(b *testing.B) {
	defer debug.SetGCPercent(debug.SetGCPercent(20))
	for _, size := range []struct{ operations, rooms int }{{100_000, 1}, {300_000, 1}, {1_000_000, 1000}, {1_000_000, 1}} {
		b.Run(fmt.Sprintf("operations=%d/rooms=%d", size.operations, size.rooms), func(b *testing.B) {
			name := cmp.Or(*historyFlag, filepath.Join(b.TempDir(), "history.jsonl"))
			writeBusyHistory(b, name, &busyCluster{clients: 64, rooms: size.rooms, operations: size.operations})
			for b.Loop() {
				file, err := os.Open(name)
				if err != nil {
					b.Fatal(err)
				}
				h, err := Read(file)
				if err := cmp.Or(err, file.Close()); err != nil {
					b.Fatal(err)
				}
				if r := Check(h, Options{}); r.Verdict != Pass {
					b.Fatal(r)
				}
			}
			var memory runtime.MemStats
			runtime.ReadMemStats(&memory)
			b.ReportMetric(float64(memory.Sys>>20), "peak-MiB")
		})
	}
}

func writeBusyHistory(b *testing.B, name string, cluster *busyCluster) {
	file, err := os.Create(name)
	if err != nil {
		b.Fatal(err)
	}
	out := bufio.NewWriter(file)
	enc := NewEncoder(out, never0)
	cluster.run(func(e Event) { err = cmp.Or(err, enc.Encode(e)) })
	if err := cmp.Or(err, out.Flush(), file.Close()); err != nil {
		b.Fatal(err)
	}
}
