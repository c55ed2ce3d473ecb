package raft

import (
	"slices"
	"testing"
	"time"
)

func TestWindowShrinksWhenTheRateIsStale(t *testing.T) {
	f := flow{numReceipts: 1}
	initial := f.window()
	f.receipts[0] = receiptRequest{round: 1, sentAt: time.Minute, bytes: 1 << 20, rate: 8 << 20}
	f.noteEcho(time.Minute+time.Millisecond, 1)
	f.expireRate(time.Minute + time.Second)
	if f.window() < 100*initial {
		t.Errorf("the window is %d bytes a second after a fast burst", f.window())
	}
	f.expireRate(2 * time.Minute)
	if f.window() > 2*initial {
		t.Errorf("the window is still %d bytes after an idle minute", f.window())
	}
}

func TestSteadyTrafficKeepsItsWindow(t *testing.T) {
	const inTransit = 160 << 10
	const roundTrip = 40 * time.Millisecond
	f := flow{rate: 4 << 20}
	for now := time.Duration(0); now < time.Minute; now += roundTrip {
		f.expireRate(now)
		if f.window() < inTransit {
			t.Fatalf("after %v, the window is %d bytes", now, f.window())
		}
		if inTransit >= f.receiptThreshold(now) {
			f.receipts[0] = receiptRequest{sentAt: now, bytes: inTransit, rate: f.rate}
			f.numReceipts = 1
			f.noteEcho(now+roundTrip, 0)
		}
	}
}

// A link that was fast keeps its throughput when its round trip grows without a reconnection.
func TestWindowFollowsAGrowingRoundTrip(t *testing.T) {
	const perStep = 5 // entries of 4 KiB every 100 ms
	for _, roundTrip := range []time.Duration{500 * time.Millisecond, time.Second} {
		w := production(3)
		w.delay = 1
		w.step(w.leader(), Propose{[][]byte{make([]byte, 8<<10)}}) // measures the short round trip
		for ; w.distance < roundTrip/2; w.distance += 10 * time.Millisecond {
			w.run(w.now + 500*time.Millisecond)
		}
		for range 600 {
			w.stats.steps = 0
			w.step(w.leader(), Propose{slices.Repeat([][]byte{make([]byte, 4<<10)}, perStep)})
			w.run(w.now + 100*time.Millisecond)
		}
		if backlog := w.leader().m.log.last.Index - w.committed(); backlog > 20*perStep || w.fail != nil {
			t.Errorf("round trip %v: %d entries are uncommitted after a minute: %v", roundTrip, backlog, w.fail)
		}
	}
}

// The leader doesn't mistake its own queue for distance when four followers share 1 Mbit/s.
func TestWindowStaysSmallOnAThinLink(t *testing.T) {
	const rate = 30 << 10
	var f flow
	for now := time.Duration(0); now < 5*time.Minute; {
		bytes := f.window()
		if now == 0 {
			bytes = f.bytesDeliveredIn(maxAppendLinkTime)
		}
		took := time.Duration(bytes) * time.Second / rate
		if took > 2500*time.Millisecond {
			t.Fatalf("after %v, a full window delays a heartbeat by %v", now, took)
		}
		f.receipts[0] = receiptRequest{sentAt: now, bytes: bytes, rate: f.bytesDeliveredIn(time.Second)}
		f.numReceipts = 1
		now += took
		f.noteEcho(now, 0)
	}
}
