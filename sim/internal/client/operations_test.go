package client

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/plan"
)

// What was answered before a crash may be answered once more after it, when the same has been asked again: a login
// of a device that was fenced meanwhile, for example. That answer is not the new one's.
func TestAnAnswerBelongsToItsNumber(t *testing.T) {
	w := underWay(t, 1, nil)
	c := w.Pool.Clients[0]
	was := c.settled[slices.IndexFunc(c.settled, func(s settledCall) bool { return s.dev == c.dev })]
	words := chat.EncodeCommand(was.cmd)
	again := &pending{op: c.record(was.cmd), cmd: was.cmd, bytes: words}
	c.ops = append(c.ops, again)

	first := w.Checks.Ledger.Devices[c.dev.id].Decided(was.dseq)
	r := replica.Reply{Class: session.Applied, Code: string(first.Code), Pos: replica.Pos{Epoch: 1, Index: first.At}, Replayed: true}
	c.replies = append(c.replies, r)
	c.done(&session.Outcome{DSeq: was.dseq, Command: words, Reply: session.Reply{Class: r.Class, Code: r.Code,
		Body: binary.BigEndian.AppendUint64(nil, uint64(len(c.replies)-1))}})
	if w.Failed() || again.op.IsDone() || !slices.Contains(c.ops, again) {
		t.Errorf("the answer to number %d is taken for that to what has no number yet (failure: %v)", was.dseq, w.Failure())
	}
}

// What was never sent gets a later number when something goes before it. The same words twice stay apart.
func TestNumbersMoveInOrder(t *testing.T) {
	c := start(calm(1)).Pool.newClient(0, "c0")
	words := []byte("same")
	first, second := &pending{bytes: words}, &pending{bytes: words}
	add := func(dseqs ...uint64) {
		var lines []session.Line
		for _, d := range dseqs {
			lines = append(lines, session.Line{DSeq: d, Command: words})
		}
		c.stored(session.Save{Add: lines})
	}
	c.ops = append(c.ops, first)
	add(5)
	c.ops = append(c.ops, second)
	add(6)
	if first.dseq != 5 || second.dseq != 6 {
		t.Errorf("numbers %d and %d, want 5 and 6", first.dseq, second.dseq)
	}
	add(6, 7)
	if first.dseq != 6 || second.dseq != 7 {
		t.Errorf("numbers %d and %d, want 6 and 7", first.dseq, second.dseq)
	}
}

// A login that goes ahead of one that was never sent gets its number, and both say the same: the outbox cannot tell
// which is which, their answers can.
func TestAnswersTellTwinsApart(t *testing.T) {
	w := underWay(t, 1, nil)
	c := w.Pool.Clients[0]
	login := chat.Login{Name: "u0", Takeover: true}
	twin := func(dseq uint64) *pending {
		e := &pending{op: c.record(login), cmd: login, bytes: chat.EncodeCommand(login), dseq: dseq}
		c.ops = append(c.ops, e)
		return e
	}
	held, ahead := twin(100), twin(101)
	c.open[1000] = ahead
	answer := func(id, dseq uint64) {
		r := replica.Reply{Class: session.NotApplied, Code: string(chat.Retry)}
		c.replies = append(c.replies, r)
		c.done(&session.Outcome{ID: id, DSeq: dseq, Command: ahead.bytes, Reply: session.Reply{Class: r.Class, Code: r.Code,
			Body: binary.BigEndian.AppendUint64(nil, uint64(len(c.replies)-1))}})
	}
	answer(1000, 100)
	answer(0, 101)
	if slices.Contains(c.ops, ahead) || slices.Contains(c.ops, held) || w.Failed() {
		t.Errorf("both are answered, and %d commands still wait (failure: %v)", len(c.ops), w.Failure())
	}
}

// Clients that are cut off from some servers still get their work done through others.
func TestAClientReachesOnlySome(t *testing.T) {
	w := struck(t, 3, plan.Fault{Kind: plan.ClientCut, On: "c0", For: plan.Span(4 * time.Second)})
	cut := 0
	for place := range w.Servers {
		cut += w.Pool.Clients[0].cut[place]
	}
	was := w.Stats.Acknowledged
	w.Run(w.Now() + 3*time.Second)
	if cut == 0 || cut == len(w.Servers) || w.Stats.Acknowledged == was {
		t.Errorf("cut off from %d servers, %d answers meanwhile", cut, w.Stats.Acknowledged-was)
	}
	w.finish(t)
}
