package replica_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// newYear is the true date at which a scheduling trio begins: Friday, 2027-01-01.
const newYear = 1_798_761_600_000

// scheduling is a trio at the newest level, with the people u0, u1 and so on.
type scheduling struct {
	*trio
	*crowd
	t     *testing.T
	ahead [3]time.Duration // of each wall clock
	reads int              // of all of them
}

func newScheduling(t *testing.T, people int, alter ...func(*replica.Config)) *scheduling {
	newest := func(cfg *replica.Config) { cfg.Level = chat.NewestLevel }
	c := &scheduling{trio: newTrio(t, 0, append(alter, newest)...), t: t}
	c.stored = true
	c.clock = c.readClock
	for id := range raft.ID(3) {
		c.tell(id+1, chat.NewestLevel)
	}
	c.lead()
	c.pass(time.Second)
	c.crowd = c.signup(people)
	return c
}

// readClock knows one zone, "Summer", which goes from UTC to an hour ahead at noon of the first day.
func (c *scheduling) readClock(at int, q *replica.ClockQuery) replica.ClockRead {
	c.reads++
	read := replica.ClockRead{Date: c.date(c.ahead[at])}
	if slices.Contains(q.Zones, "Summer") {
		spans := []replica.ZoneSpan{{From: q.Around - replica.ZonesBeforeMs},
			{From: newYear + 12*3600_000, Seconds: 3600}}
		read.Offsets = []replica.ZoneOffset{{Zone: "Summer", Rules: &replica.ZoneRules{Spans: spans}}}
	}
	return read
}

// date is the true one, some time from now.
func (c *scheduling) date(in time.Duration) int64 { return newYear + (c.now + in).Milliseconds() }

func (c *scheduling) call(who int, cmd chat.Command) replica.Call {
	k := &c.calls[who]
	k.ID++
	k.Through = k.DSeq
	k.DSeq++
	k.Command = cmd
	k.Date = c.date(c.ahead[c.leader])
	return *k
}

func (c *scheduling) do(who int, cmd chat.Command) chat.Result {
	c.t.Helper()
	c.step(c.leader, replica.Calls{List: []replica.Call{c.call(who, cmd)}})
	if len(c.replies) != 1 || c.replies[0].Code != "" {
		c.t.Fatalf("%+v is answered with %+v", cmd, c.replies)
	}
	return c.replies[0].Result
}

func (c *scheduling) sendIn(d time.Duration, who int, to string) chat.ScheduledID {
	c.t.Helper()
	return chat.ScheduledID(
		c.do(who, chat.Schedule{Kind: chat.ScheduledMessage, Due: c.date(d), To: to, Body: "hi"}).Seq,
	)
}

// wantMessages demands that the leader has so many messages in a conversation of u0.
func (c *scheduling) wantMessages(when, with string, want uint64) {
	c.t.Helper()
	s := c.machines[c.leader].Chat()
	uid, _ := s.Lookup("u0")
	if sum, _ := s.Find(uid, chat.Where{Name: with}); sum.Last != want {
		c.t.Fatalf("%s: %d messages with %s, want %d", when, sum.Last, with, want)
	}
}

func (c *scheduling) other(n int) int { return (c.leader + n) % 3 }

// A message comes on time, whichever one clock is wrong, and in whichever direction.
func TestOneWrongClockMovesNothing(t *testing.T) {
	for server := range 3 {
		for _, ahead := range []time.Duration{0, 400 * 24 * time.Hour, -400 * 24 * time.Hour} {
			c := newScheduling(t, 2)
			c.sendIn(25*time.Second, 0, "u1")
			c.ahead[c.other(server)] = ahead
			c.pass(25*time.Second - time.Millisecond)
			c.wantMessages(fmt.Sprint("just before, at ", ahead), "u1", 0)
			c.pass(25 * time.Millisecond)
			c.wantMessages(fmt.Sprint("just after, at ", ahead), "u1", 1)
			c.wantMessages("notices", "u0", 0)
		}
	}
}

// While a server is away, the other two must both have reached the time. A clock that is set right is noticed.
func TestTwoClocksMustAgree(t *testing.T) {
	c := newScheduling(t, 2)
	c.sendIn(time.Second, 0, "u1")
	c.isolate(raft.ID(c.other(1) + 1))
	c.ahead[c.other(2)] = -time.Hour
	c.pass(2 * time.Minute)
	c.wantMessages("with a slow clock", "u1", 0)
	if overdue := c.machines[c.leader].Status().Scheduled.OverdueMs; overdue < 110_000 {
		t.Errorf("the status says that it is %d ms overdue", overdue)
	}
	c.ahead[c.other(2)] = 0
	c.pass(1500 * time.Millisecond)
	c.wantMessages("with right clocks", "u1", 1)
	c.wantMessages("notices that it was late", "u0", 1)
}

// The leader dies just when a message is due: before its entry has left, or before it has heard that it is stored.
func TestDueWhileTheLeaderDies(t *testing.T) {
	for _, entryLeaves := range []bool{false, true} {
		c := newScheduling(t, 2)
		c.sendIn(time.Second, 0, "u1")
		old := raft.ID(c.leader + 1)
		dead := false
		c.loses = func(m *replica.PeerMessage) bool {
			fires := m.From == old && m.Raft != nil && len(m.Raft.Entries) > 0
			passes := fires && !dead && entryLeaves
			dead = dead || fires
			return dead && !passes && (m.From == old || m.To == old)
		}
		c.pass(5 * time.Second)
		if c.leader = c.lead(); raft.ID(c.leader+1) == old {
			t.Fatal("the leader has not changed")
		}
		c.wantMessages("after the election", "u1", 1)
		c.loses = nil
		c.pass(5 * time.Second)
		c.wantMessages("after the old leader's return", "u1", 1)
	}
}

// Replies to one thread that are due together all count, in their order. So does one that is sent at once.
func TestScheduledRepliesGetTheirEvidence(t *testing.T) {
	c := newScheduling(t, 2)
	c.do(0, chat.Send{To: "u1", Body: "root"})
	c.pass(2 * time.Second) // so the root is read from the store
	reply := chat.Schedule{Kind: chat.ScheduledMessage, Due: c.date(time.Second), To: "u1", ReplyTo: 1,
		Placement: chat.InThread}
	var id uint64
	for i := range 4 {
		reply.Body = fmt.Sprint(i)
		id = c.do(0, reply).Seq
	}
	c.do(0, chat.ManageScheduled{ID: chat.ScheduledID(id), Op: chat.SendScheduledNow})
	c.pass(2 * time.Second)
	read := c.calls[0]
	read.Command = nil
	read.Query = replica.History{With: "u1"}
	c.step(c.leader, replica.Calls{List: []replica.Call{read}})
	messages := c.replies[0].Thread.Messages
	got := fmt.Sprint(messages[0].Activity.Replies, ": ")
	for _, msg := range messages[1:] {
		got += msg.Body
	}
	if got != "4: 3012" {
		t.Errorf("the thread has %q", got)
	}
}

// The leader works out the next time in the reminder's zone, and makes up for an outage once. An unknown
// zone is refused.
func TestLeaderRepeatsInTheZone(t *testing.T) {
	c := newScheduling(t, 1)
	daily := chat.Schedule{Kind: chat.Reminder, Due: c.date(time.Second), Body: "tea"}
	daily.Repeat = chat.Repeat{Zone: "Summer", Minute: 540, Days: chat.EveryDay}
	c.do(0, daily)
	wantNext := func(want string) {
		t.Helper()
		s := c.machines[c.leader].Chat()
		if got := time.UnixMilli(s.Schedules().FirstDue()).UTC().Format(time.DateTime); got != want {
			t.Errorf("the next time is %s, want %s", got, want)
		}
	}
	c.pass(2 * time.Second)
	wantNext("2027-01-01 09:00:00")
	c.ahead = [3]time.Duration{60 * time.Hour, 60 * time.Hour, 60 * time.Hour}
	c.pass(11 * time.Second)
	wantNext("2027-01-04 08:00:00")
	c.wantMessages("two reminders and a notice", "u0", 3)

	unknown := c.call(0, daily)
	unknown.UnknownZone = true
	c.step(c.leader, replica.Calls{List: []replica.Call{unknown}})
	if r := c.replies[0].Result; r.Code != chat.BadTime || r.Label != "zone" {
		t.Errorf("an unknown zone is answered with %+v", r)
	}
}

// Scheduling is no way around send-rate, and one account's backlog delays no other account.
func TestScheduledMessagesGoAtTheSendRate(t *testing.T) {
	c := newScheduling(t, 3)
	for range 50 {
		c.sendIn(time.Second, 0, "u1")
	}
	c.sendIn(1500*time.Millisecond, 2, "u0")
	c.shellAsks(c.leader, replica.Operate{Command: chat.Set{Name: "send-rate", Value: "5"}})
	c.pass(1550 * time.Millisecond)
	c.wantMessages("a burst and half a second", "u1", 22)
	c.wantMessages("of another account", "u2", 1)
	c.pass(6 * time.Second)
	c.wantMessages("in the end", "u1", 50)
}

// Many that are due together go into the log a few at a time.
func TestManyAreDueTogether(t *testing.T) {
	const most = 16
	c := newScheduling(t, 10, func(cfg *replica.Config) { cfg.Sizes.FiredAtOnce = most })
	for i := range 300 {
		c.sendIn(time.Second, i%10, "u0")
	}
	c.loses = func(*replica.PeerMessage) bool {
		if s := c.machines[c.leader].Raft().Status(); s.Last.Index-s.Commit > most {
			t.Fatalf("%d entries are under way", s.Last.Index-s.Commit)
		}
		return false
	}
	c.pass(1050 * time.Millisecond)
	if left := c.machines[c.leader].Status().Scheduled; left != (replica.ScheduledStatus{}) {
		t.Errorf("%+v is left", left)
	}
}

// An idle cluster reads no clock while nothing waits, and each clock once in ten seconds while something does.
func TestWaitingCostsFewClockReads(t *testing.T) {
	c := newScheduling(t, 2)
	c.pass(time.Minute)
	idle := c.reads
	c.sendIn(time.Hour, 0, "u1")
	c.pass(time.Minute - time.Second)
	if idle != 0 || c.reads != 3*6 {
		t.Errorf("%d reads in a minute with nothing, and %d with one message", idle, c.reads)
	}
}

// A bot schedules with its token alone, at any server, and a repeat of the call gets the same id.
func TestBotSchedules(t *testing.T) {
	c := newScheduling(t, 1)
	hash := chat.InviteHash{7}
	c.shellAsks(c.leader, replica.Operate{Command: chat.CreateBot{Name: "robo", Hash: hash}})
	post := replica.Post{Hash: hash,
		Command: chat.Schedule{Kind: chat.ScheduledMessage, Due: c.date(time.Second), To: "u0", Body: "hi"}}
	ask := func(at int, call replica.Call) replica.Reply {
		call.Conn = 99
		call.Date = c.date(0)
		c.step(at, replica.Calls{List: []replica.Call{call}})
		return c.replies[0]
	}
	first := ask(c.other(1), replica.Call{Query: post})
	again := ask(c.other(2), replica.Call{Query: post})
	list := ask(c.other(1),
		replica.Call{Bot: true, Token: [32]byte(hash), Query: replica.ListScheduled{}}).Scheduled.List
	if len(list) != 1 || first.Result.Seq != uint64(list[0].ID) || again.Result.Seq != first.Result.Seq {
		t.Fatalf("the answers are %+v and %+v, and the list is %+v", first.Result, again.Result, list)
	}
	c.pass(2 * time.Second)
	c.wantMessages("in the end", "robo", 1)
}

// A daily reminder resumes after all clocks were a year ahead. One slow clock beside a missing server rewinds nothing.
func TestReminderResumesAfterAClockJump(t *testing.T) {
	const year = 365 * 24 * time.Hour
	c := newScheduling(t, 2)
	c.do(0, chat.Schedule{Kind: chat.Reminder, Due: c.date(time.Hour), To: "u1", Body: "hi",
		Repeat: chat.Repeat{Zone: "Summer", Minute: 9 * 60, Days: chat.EveryDay}})
	dueIn := func() time.Duration {
		return time.Duration(c.machines[c.leader].Chat().Schedules().FirstDue()-c.date(0)) * time.Millisecond
	}
	c.ahead = [3]time.Duration{year, year, year}
	c.pass(11 * time.Second)
	c.wantMessages("during the jump", "u1", 1)

	c.isolate(raft.ID(c.other(2) + 1))
	c.ahead[c.other(1)] = 0
	c.pass(11 * time.Second)
	if dueIn() < year {
		t.Fatalf("one clock has rewound the reminder, which is due in %v", dueIn())
	}
	c.ahead = [3]time.Duration{}
	c.pass(11 * time.Second)
	if in := dueIn(); in < 0 || in > 24*time.Hour {
		t.Errorf("the reminder is due in %v", in)
	}
	c.wantMessages("after the correction", "u1", 1)
}
