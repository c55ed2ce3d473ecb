package replica_test

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// What a reader has stored leaves the queue at once if the reader waits for it, and soon if it has left: also when it
// reads at another server than the leader.
func TestWhatWasReadLeavesTheQueue(t *testing.T) {
	for _, c := range []struct {
		name   string
		follow int // the reader is at the leader, or so many further
		ack    bool
		leave  replica.Input
		within time.Duration
	}{
		{"waits, at the leader", 0, true, nil, 0},
		{"waits, elsewhere", 1, true, nil, 0},
		{"detaches", 1, false, replica.Detach{Conn: 9, Sub: 1}, 0},
		{"is gone", 0, false, replica.Hangup{Conn: 9}, 0},
		{"stays", 1, false, nil, 3 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := newTrio(t, 0)
			for i := range cluster.machines {
				cluster.step(i, replica.Knows{Member: raft.ID(i + 1), Level: chat.NewestLevel})
			}
			people := cluster.signup(2)
			for range 3 {
				cluster.send(people)
			}
			at := (people.leader + c.follow) % 3
			reader := people.calls[1].Device
			queued := func() uint64 {
				return cluster.machines[people.leader].Chat().Whoami(chat.DeviceID(reader)).Queued
			}
			for range 100 { // until the followers have applied it
				cluster.pass(10 * time.Millisecond)
			}
			cluster.step(at, replica.Attach{Conn: 9, Sub: 1, Device: reader, After: 6})
			cluster.pass(time.Second) // the leader has just heard of everybody
			if n := queued(); n != 0 {
				t.Fatalf("%d queued for one who attached behind all", n)
			}
			cluster.send(people)
			cluster.pass(time.Millisecond)
			cluster.step(at, replica.Ack{Conn: 9, Sub: 1, N: 8, Now: c.ack})
			if c.leave != nil {
				cluster.step(at, c.leave)
			}
			if c.within > 0 && queued() == 0 {
				t.Error("decided at once, for nobody who waits")
			}
			cluster.pass(c.within)
			if n := queued(); n != 0 {
				t.Errorf("%d still queued after %v", n, c.within)
			}
		})
	}
}
