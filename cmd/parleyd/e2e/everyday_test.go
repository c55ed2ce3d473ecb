package e2e

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// everydayTeam starts three servers, waits for feature level chat.Level10, and signs people up. The
// judge sees what they do.
func everydayTeam(t *testing.T, names ...string) (*servers, []*realnettest.Person) {
	s := cluster(t, 3)
	saw := witness(t)
	var people []*realnettest.Person
	for _, name := range names {
		p := realnettest.NewPerson(name, "", s.Addresses)
		p.Record = saw
		t.Cleanup(p.Close)
		people = append(people, p)
	}
	for _, address := range s.Addresses {
		realnettest.Until(t, "the newest feature level", func() bool {
			reply, _ := realnet.AskStatus(patient(t), address) // nil while the server starts
			return reply.GetLevel() >= uint32(chat.Level10)
		})
	}
	for _, p := range people {
		p.Signup(t)
	}
	return s, people
}

// succeed may be called from any goroutine.
func succeed(t *testing.T, p *realnettest.Person, cmd chat.Command) replica.Reply {
	r, err := p.Command(patient(t), cmd)
	if err != nil || r.Code != "" {
		t.Errorf("%+v: %s %v", cmd, r.Code, err)
	}
	return r
}

func generalOf(t *testing.T, p *realnettest.Person) []chat.Message {
	r, err := p.Query(patient(t), replica.History{With: chat.General, Limit: 50})
	if err != nil || r.Thread == nil {
		t.Fatalf("read %s: %s %v", chat.General, r.Code, err)
	}
	return r.Thread.Messages
}

// G23: a message that is due while its leader is killed arrives once, and not before its time.
//
//	go test ./cmd/parleyd/e2e -v -run TestScheduledMessageSurvivesItsLeader
func TestScheduledMessageSurvivesItsLeader(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s, people := everydayTeam(t, "ada", "bob")
	ada := people[0]
	bob := people[1]
	leader := s.leader()
	var due time.Time
	var scheduled replica.Reply
	// on a slow machine the time may have passed already
	for ahead := time.Second; scheduled.Result.Seq == 0; ahead *= 2 {
		due = time.Now().Add(ahead).Truncate(time.Millisecond)
		cmd := chat.Schedule{Kind: chat.ScheduledMessage, To: chat.General, Body: "standup", Due: due.UnixMilli()}
		var err error
		scheduled, err = ada.Command(patient(t), cmd)
		if err != nil || (scheduled.Code != "" && scheduled.Code != string(chat.BadTime)) {
			t.Fatalf("schedule: %s %v", scheduled.Code, err)
		}
	}
	say := func(format string, args ...any) {
		t.Helper()
		t.Logf("%+6d ms  %s", time.Since(due).Milliseconds(), fmt.Sprintf(format, args...))
	}
	say("ada has scheduled %q for the time 0", "standup")

	realnettest.Until(t, "the last moment before the time", func() bool {
		if len(generalOf(t, bob)) > 0 && time.Now().Before(due) {
			t.Fatal("bob has the message before its time")
		}
		return time.Until(due) < 50*time.Millisecond
	})
	s.Kill(leader)
	say("the leader, %s, is killed with kill -9", name(leader))

	realnettest.Until(t, "the message", func() bool { return len(generalOf(t, bob)) > 0 })
	late := time.UnixMilli(generalOf(t, bob)[0].Date).Sub(due)
	if late < 0 || time.Now().Before(due) {
		t.Errorf("the message is early: its date is %v after its time", late)
	}
	say("bob has the message, with the date %+d ms. %s leads", late.Milliseconds(), name(s.leader()))

	s.start(leader)
	s.level()
	cancel, err := ada.Command(patient(t),
		chat.ManageScheduled{ID: chat.ScheduledID(scheduled.Result.Seq), Op: chat.CancelScheduled})
	if messages := generalOf(t, bob); len(messages) != 1 || messages[0].Body != "standup" ||
		cancel.Code != string(chat.Gone) {
		t.Fatalf("bob has %+v, and a cancellation gets %q %v", messages, cancel.Code, err)
	}
	say("%s is back, and all three agree: bob has it once. To cancel it now gives %s", name(leader), cancel.Code)
}

// A mention of a user group reaches the members of its moment in the log, also if they change while the
// leader is killed.
//
//	go test ./cmd/parleyd/e2e -v -run TestGroupMentionSurvivesItsLeader
func TestGroupMentionSurvivesItsLeader(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	names := []string{"ada", "dan", "bob", "cat", "eve"}
	s, people := everydayTeam(t, names...)
	ada := people[0]
	dan := people[1]
	if _, err := operator.Operate(patient(t), s.Dirs[0], chat.SetRole{Name: "ada", Admin: true}); err != nil {
		t.Fatal(err)
	}
	onDuty := map[uint64]string{} // from a position on
	rotate := func(op chat.UserGroupOp, member string) {
		onDuty[uint64(succeed(t, ada, chat.ChangeUserGroup{Op: op, Name: "oncall", People: member}).Pos.Index)] = member
	}
	mention := func(text string) { succeed(t, dan, chat.Send{To: chat.General, Body: "@oncall " + text}) }
	rotate(chat.CreateUserGroup, "bob")
	mention("before the kill")

	leader := s.leader()
	var meanwhile sync.WaitGroup
	meanwhile.Go(func() {
		rotate(chat.SetUserGroupMembers, "cat")
		rotate(chat.SetUserGroupMembers, "eve")
	})
	meanwhile.Go(func() {
		mention("during the kill")
		mention("during the kill, again")
	})
	s.Kill(leader)
	meanwhile.Wait()
	mention("after the kill")
	s.start(leader)
	s.level()
	t.Logf("the leader, %s, was killed with kill -9, while ada changed @oncall and dan mentioned it. The log has:",
		name(leader))

	reached := map[uint64][]string{}
	for i, p := range people {
		for _, m := range generalOf(t, p) {
			if m.Mention == chat.Mentioned {
				reached[m.Index] = append(reached[m.Index], names[i])
			}
		}
	}
	messages := generalOf(t, dan)
	if len(messages) != 4 {
		t.Fatalf("%s has %+v", chat.General, messages)
	}
	for at, member := uint64(0), ""; len(messages) > 0; at++ {
		if next, changes := onDuty[at]; changes {
			member = next
			t.Logf("entry %d: @oncall is %s", at, member)
		}
		if at == messages[0].Index {
			t.Logf("entry %d: %q mentions %v", at, messages[0].Body, reached[at])
			if !slices.Equal(reached[at], []string{member}) {
				t.Errorf("it should mention only %s", member)
			}
			messages = messages[1:]
		}
	}
}
