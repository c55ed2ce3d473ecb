package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	lin "parley/linearizability"
	"parley/realnet"
	"parley/realnet/realnettest"
	"parley/realnet/recording"
)

// roomMember is a person with the real client and a feed.
type roomMember struct {
	*realnet.Client
	t    *testing.T
	name string
	feed *realnet.Feed
}

func newRoomMember(t *testing.T, s *servers, name string, record *recording.Recorder) *roomMember {
	cfg := realnet.ClientConfig{Servers: s.addresses, Secret: sha256.Sum256([]byte(name)), Timeout: realnettest.Patience, Record: record.Observe}
	copy(cfg.Device[:], name)
	c, err := realnet.NewClient(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	m := &roomMember{Client: c, t: t, name: name}
	m.do(chat.Signup{Name: name, Token: sha256.Sum256(cfg.Secret[:]), Label: "test"})
	if m.feed, err = c.Watch(patient(t), realnet.WatchFrom{Rooms: true}); err != nil {
		t.Fatal(err)
	}
	return m
}

func (m *roomMember) do(cmd chat.Command) chat.Result {
	m.t.Helper()
	return m.await(m.Submit(cmd))
}

func (m *roomMember) await(outcome <-chan realnet.Outcome) chat.Result {
	m.t.Helper()
	o := <-outcome
	if o.Err != nil || o.Reply.Code != "" {
		m.t.Fatalf("%v, code %q", o.Err, o.Reply.Code)
	}
	return o.Reply.Result
}

// pushed returns the positions of the room's messages that the feed brings before a direct message.
func (m *roomMember) pushed() (list []uint64) {
	for {
		switch p, err := m.feed.Next(patient(m.t)); {
		case err != nil:
			m.t.Fatal(err)
		case p.Room == "":
			return list
		case p.Event.Kind == chat.MessageEvent:
			list = append(list, p.Message.Index)
		}
	}
}

// talkThroughKill has all send at once, and kills the leader when the first message is answered. Then Ann edits that one.
func talkThroughKill(s *servers, round int, ann *roomMember, others ...*roomMember) {
	leader, ops := s.leader(), chat.Where{Name: "#ops"}
	var outcomes []<-chan realnet.Outcome
	var first chat.Result
	for i := range 6 {
		for _, m := range append([]*roomMember{ann}, others...) {
			outcomes = append(outcomes, m.Submit(chat.Send{To: ops.Name, Body: fmt.Sprint(m.name, round, i)}))
		}
		switch i {
		case 1:
			first = ann.await(outcomes[0])
		case 3:
			s.kill(leader)
		}
	}
	outcomes[0] = others[0].Submit(chat.MarkRead{In: ops, Seq: first.Seq})
	for _, outcome := range outcomes {
		ann.await(outcome)
	}
	ann.do(chat.Edit{In: ops, Seq: first.Seq, Body: fmt.Sprint("edit ", round)})
	s.start(leader)
}

// Three people talk in a private room while three leaders are killed. Cat comes late and Bob is removed early. Each gets just
// the messages of their time, in the same order, and the judge passes the history with its positions and without.
func TestRoomWhileLeadersAreKilled(t *testing.T) {
	t.Parallel()
	var file bytes.Buffer
	s, record, ops := cluster(t, 3), recording.New(inMemory{&file}, lin.LoginExclusive, ""), chat.Where{Name: "#ops"}
	ann, bob, cat := newRoomMember(t, s, "ann", record), newRoomMember(t, s, "bob", record), newRoomMember(t, s, "cat", record)
	ann.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: ops, Private: true})
	ann.do(chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "bob"})
	talkThroughKill(s, 1, ann, bob)
	came := ann.do(chat.ChangeRoom{Op: chat.InviteMember, Room: ops, User: "cat"}).Seq
	talkThroughKill(s, 2, ann, bob, cat)
	went := ann.do(chat.ChangeRoom{Op: chat.RemoveMember, Room: ops, User: "bob"}).Seq
	talkThroughKill(s, 3, ann, cat)
	cat.do(chat.Unsend{In: ops, Seq: cat.do(chat.Send{To: ops.Name, Body: "oops"}).Seq})

	for _, m := range []*roomMember{ann, bob, cat} {
		m.do(chat.Send{To: m.name, Body: "the end for " + m.name})
		for _, q := range []replica.Query{replica.History{With: ops.Name}, replica.ListConversations{Only: ops}, replica.ListMembers{Room: ops}} {
			if _, err := m.Ask(patient(t), q, false); err != nil { // the judge looks at the answers
				t.Fatal(err)
			}
		}
	}
	all, bobs, cats := ann.pushed(), bob.pushed(), cat.pushed()
	if len(all) != 1+7*6+2+1 || !slices.Equal(bobs, all[1:went]) || !slices.Equal(cats, all[came:]) {
		t.Errorf("Cat came after message %d, Bob went after %d. The feeds:\nann %v\nbob %v\ncat %v", came, went, all, bobs, cats)
	}
	record.Phase(lin.PhaseDrained)
	for _, m := range []*roomMember{ann, bob, cat} {
		m.Close()
	}
	if err := record.Close(); err != nil {
		t.Fatal(err)
	}
	h, err := lin.Read(bytes.NewReader(file.Bytes()))
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range []lin.Options{{Certificate: true}, {Search: true}} {
		r := lin.Check(h, o)
		if t.Logf("%+v: %v", o, r); r.Verdict != lin.Pass || r.Stats.Definite < len(all) {
			t.Errorf("the history does not pass: %s", keep(t, file.Bytes()))
		}
	}
}
