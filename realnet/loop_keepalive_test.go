package realnet

import (
	"testing"
	"testing/synctest"
	"time"

	"parley/core/raft"
	"parley/core/replica"
)

// During a long round, and only then, a peer gets the latest heartbeat or acknowledgement again for up to five seconds.
func TestKeepaliveResends(t *testing.T) {
	leader := raft.Role{Kind: raft.Leader, Term: 1, Leader: 1}
	follower := raft.Role{Kind: raft.Follower, Term: 1, Leader: 2}
	entries := raft.Message{Kind: raft.Append, To: 2, Index: 7, Entries: make([]raft.Entry, 1)}
	ack := raft.Message{Kind: raft.AppendReply, To: 2, Index: 7}
	olderAck := raft.Message{Kind: raft.AppendReply, To: 2, Index: 6}
	rejection := raft.Message{Kind: raft.AppendReply, To: 2, Reject: true}
	read := raft.Message{Kind: raft.ReadIndex, To: 2}
	const long = 1010 * time.Millisecond
	for name, c := range map[string]struct {
		role, then raft.Role
		sent       []raft.Message
		round      time.Duration
		want       int
	}{
		"leader":      {leader, leader, []raft.Message{entries}, long, 40},
		"follower":    {follower, follower, []raft.Message{olderAck, ack, read}, long, 40},
		"short round": {leader, leader, []raft.Message{entries}, 20 * time.Millisecond, 0},
		"stuck loop":  {leader, leader, []raft.Message{entries}, time.Hour, 199},
		"deposed":     {leader, follower, []raft.Message{entries}, long, 0},
		"rejection":   {follower, follower, []raft.Message{ack, rejection}, long, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &Server{started: time.Now()}
			var got []*raft.Message
			k := newLoopKeepalive(raft.Config{}, s.now, func(m replica.PeerMessage) { got = append(got, m.Raft) })
			for _, m := range c.sent {
				k.sendAll(c.role, []replica.PeerMessage{{To: m.To, Raft: &m}})
			}
			k.sendAll(c.then, nil)
			got = nil
			k.beginRound()
			time.Sleep(c.round)
			k.endRound()
			time.Sleep(time.Minute)
			if len(got) != c.want {
				t.Errorf("%s: %d messages resent, want %d", name, len(got), c.want)
			}
			for _, m := range got {
				if m.Index != 7 || m.Entries != nil {
					t.Fatalf("%s: resent %+v", name, m)
				}
			}
		})
	}
}
