package replica_test

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// busyTrio returns a cluster at the newest level that has committed and compacted some messages. Different numbers of
// users produce different histories.
func busyTrio(t *testing.T, users, rounds int) *trio {
	c := newTrio(t, 1, func(cfg *replica.Config) {
		cfg.SurveyWait = time.Second
		cfg.Level = chat.NewestLevel
	})
	for i := range c.machines {
		for id := range raft.ID(3) {
			c.step(i, replica.Knows{Member: id + 1, Level: chat.NewestLevel})
		}
	}
	c.pass(time.Duration(users) * time.Second)
	p := c.signup(users)
	for range rounds {
		c.send(p)
	}
	c.pass(2 * time.Second)
	return c
}

func TestSnapshotOfAnotherHistoryIsNotStaged(t *testing.T) {
	for users, conflicts := range map[int]bool{2: false, 3: true} {
		own := busyTrio(t, 2, 3)
		ahead := busyTrio(t, users, 10)
		holder := own.machines[1]
		sender := ahead.machines[0]
		// deliver returns the output of one step, and the HistoryCheck among its messages.
		deliver := func(m *replica.Machine, msg replica.PeerMessage) (out replica.Output, check replica.PeerMessage) {
			m.Step(ahead.now, replica.Peer{Message: &msg}, &out)
			for _, sent := range out.Sends {
				if sent.History != nil {
					check = sent
				}
			}
			return out, check
		}
		chunk := chunkAt(sender.Status().Applied, []byte("rows"), 4)
		out, request := deliver(holder, replica.PeerMessage{From: 1, To: 2, Chunk: &chunk})
		if len(out.Stages) > 0 {
			t.Fatal("the snapshot is staged before its sender has responded")
		}
		_, response := deliver(sender, request)
		out, _ = deliver(holder, response)
		if stopped := strings.Contains(out.Fatal, "missing from the snapshot"); stopped != conflicts ||
			stopped == (len(out.Stages) > 0) {
			t.Errorf("conflict: %t; stopped with %q, staged %d chunks", conflicts, out.Fatal, len(out.Stages))
		}
	}
}

func TestLeaderWithAShorterHistoryIsAConflict(t *testing.T) {
	c := busyTrio(t, 2, 10)
	holder := c.machines[1]
	status := holder.Status().Raft
	if status.Compact.Index < 5 {
		t.Fatalf("compacted only to %d", status.Compact.Index)
	}
	term := status.Role.Term + 1
	heartbeat := raft.Message{Kind: raft.Append, From: 3, To: 2, Term: term, Index: 4, LogTerm: term}
	var out replica.Output
	holder.Step(c.now, replica.Peer{Message: &replica.PeerMessage{From: 3, To: 2, Raft: &heartbeat}}, &out)
	if !strings.Contains(out.Fatal, "is committed") {
		t.Errorf("stopped with %q", out.Fatal)
	}
}
