package realnet

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/replica/storagetest"
	"parley/core/store"
)

// A commit notice waits only while commands arrive back to back, and only for commitNoticeDelay. No other
// message waits for a notice or overtakes one.
func TestCommitNotices(t *testing.T) {
	const (
		soon = commitNoticeDelay / 4
		late = commitNoticeDelay
	)
	notice := func(commit raft.Index) *raft.Message {
		return &raft.Message{Kind: raft.Append, To: 2, Term: 1, Commit: commit}
	}
	entry := func(commit raft.Index) *raft.Message {
		m := notice(commit)
		m.Entries = make([]raft.Entry, 1)
		return m
	}
	type step struct {
		after   time.Duration
		message *raft.Message // nil: only time passes
		want    string        // the messages that are sent
	}
	busy := []step{{late, entry(0), "entry 0"}, {soon, notice(1), "empty 1"}, {soon, entry(1), "entry 1"}}
	delayed := step{soon, notice(2), ""}
	for name, steps := range map[string][]step{
		"the next entry replaces a notice": {delayed, {soon, entry(2), "entry 2"}, {soon, notice(3), ""}},
		"the last notice is sent when due": {delayed, {late - 1, nil, ""}, {1, nil, "empty 2"}, {late, nil, ""}},
		"a pause ends the delays":          {delayed, {late, entry(2), "entry 2"}, {soon, notice(3), "empty 3"}},
		"a second notice does not wait":    {delayed, {soon, notice(3), "empty 3"}, {late, nil, ""}},
		"a heartbeat does not wait":        {{soon, notice(1), "empty 1"}},
		"a read round does not wait": {
			{soon, &raft.Message{Kind: raft.Append, To: 2, Term: 1, Commit: 2, Round: 1}, "empty 2"}},
		"a new term does not wait": {{soon, &raft.Message{Kind: raft.Append, To: 2, Term: 2, Commit: 2}, "empty 2"}},
		"another follower is independent": {
			delayed, {0, &raft.Message{Kind: raft.Append, To: 3, Term: 1, Commit: 9}, "empty 9"}, {late, nil, "empty 2"}},
		"another message releases a notice": {
			delayed, {0, &raft.Message{Kind: raft.ReadIndexReply, To: 2, Commit: 2}, "empty 2, other 2"}},
	} {
		t.Run(name, func(t *testing.T) {
			var notices commitNotices
			var now time.Duration
			for i, s := range append(busy, steps...) {
				now += s.after
				due, isDelayed := notices.deadline()
				var messages []replica.PeerMessage
				if s.message != nil {
					messages = append(messages, replica.PeerMessage{To: s.message.To, Raft: s.message})
				}
				got := describeSends(notices.filter(now, &replica.Output{Sends: messages}))
				if got != s.want {
					t.Fatalf("step %d sent %q, want %q", i, got, s.want)
				}
				if s.message == nil && (got != "") != (isDelayed && due <= now) {
					t.Fatalf("step %d sent %q at %v, but the deadline was %v, %t", i, got, now, due, isDelayed)
				}
			}
		})
	}
}

func TestUrgentCommitNotices(t *testing.T) {
	var notices commitNotices
	var commit raft.Index
	// isDelayed replicates and commits an entry immediately after the previous one.
	isDelayed := func(pushes int) bool {
		appendTo := func(entries int) []replica.PeerMessage {
			m := raft.Message{Kind: raft.Append, To: 2, Term: 1, Commit: commit, Entries: make([]raft.Entry, entries)}
			return []replica.PeerMessage{{To: 2, Raft: &m}}
		}
		notices.filter(0, &replica.Output{Sends: appendTo(1)})
		commit++
		return len(notices.filter(0, &replica.Output{Sends: appendTo(0), Pushes: make([]replica.Push, pushes)})) == 0
	}
	isDelayed(0)
	notices.received(&replica.PeerMessage{From: 2, Relay: &replica.Relay{}})
	if isDelayed(0) {
		t.Error("a follower waits for the notice of a request that it forwarded")
	}
	if isDelayed(maxPushesToDelay + 1) {
		t.Error("a notice waits for the leader's fan-out")
	}
	notices.received(&replica.PeerMessage{From: 2, Raft: &raft.Message{Kind: raft.AppendReply}})
	if !isDelayed(maxPushesToDelay) {
		t.Error("an ordinary notice is no longer delayed")
	}
}

// The event loop wakes up for a delayed notice instead of leaving it until the next heartbeat.
func TestLoopWakesForCommitNotice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := raft.Config{ID: 1, Voters: []raft.ID{1, 2, 3}, Seed: 1, Chain: raft.Chain{1}}
		store, err := storagetest.NewMemory(storagetest.Birth{Node: 1, Chain: cfg.Chain,
			Genesis: store.Genesis(chat.DefaultSettings()), Tables: store.Catalogue()}).Open([16]byte{}, 1)
		if err != nil {
			t.Fatal(err)
		}
		recovered, err := store.Recover()
		if err != nil {
			t.Fatal(err)
		}
		l := &loop{Server: &Server{started: time.Now()}}
		if l.machine, err = replica.New(replica.Config{Raft: cfg, Epoch: 1}.WithUnsetSafeguardsOff(), recovered, 0); err != nil {
			t.Fatal(err)
		}
		l.machine.Step(0, replica.Tick{}, &l.out)
		if wake := l.wake(); wake <= commitNoticeDelay {
			t.Fatalf("without a notice, the loop already wakes after %v", wake)
		}
		l.commitNotices.followers = []followerNotices{{id: 2, windowEnd: commitNoticeDelay, delayed: &raft.Message{}}}
		if wake := l.wake(); wake != commitNoticeDelay {
			t.Errorf("the loop wakes after %v, want %v", wake, commitNoticeDelay)
		}
	})
}

func describeSends(sends []replica.PeerMessage) string {
	var parts []string
	for _, m := range sends {
		kind := "empty"
		if m.Raft.Kind != raft.Append {
			kind = "other"
		} else if len(m.Raft.Entries) > 0 {
			kind = "entry"
		}
		parts = append(parts, fmt.Sprint(kind, " ", m.Raft.Commit))
	}
	return strings.Join(parts, ", ")
}
