package chatfuzz

import (
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// Work that recurs or is retried remembers how its last attempt ended, and decides from that whether to continue and
// whom to tell. An episode has only one disturbance, which rarely coincides with an attempt, so it almost never makes
// the same work fail twice for different causes. The swarm therefore ends with series of attempts, each of which meets
// another obstacle or none.

const (
	attemptsPerSeries = 4
	commandsPerSeries = 250 // a swarm plays one series, and another for each multiple of this many commands
)

// recurringWork is something that the servers do repeatedly for the episode's user.
type recurringWork struct {
	start   func()
	attempt func() // causes the next attempt and waits for it
	// limits are the obstacles that are specific to this work. Those of lostRights apply to all work.
	limits []obstacle
}

// An obstacle makes attempts fail until it is lifted.
type obstacle struct{ raise, lift func() }

func nothing() {}

// playSeries runs the nth series of attempts.
func (s *swarm) playSeries(n int, kind uint64) {
	if !s.chooseSubject() {
		return
	}
	all := s.recurringWork()
	work := all[kind%uint64(len(all))]
	work.start()
	s.commit()
	for i := 0; i < attemptsPerSeries && !s.cluster.Failed(); i++ {
		if !s.turn("swarm attempt", n*attemptsPerSeries+i) {
			continue
		}
		none := []obstacle{{nothing, nothing}}
		o := pick(s.fuzzer, pick(s.fuzzer, work.limits, work.limits, s.lostRights(), s.lostRights(), none)...)
		o.raise()
		s.commit()
		work.attempt()
		s.commit()
		o.lift()
		s.commit()
		s.signIns.ensureSignedIn(s.person)
	}
	s.turn("end of swarm series", n)
	s.ask(s.person, replica.ListScheduled{}, replica.ShowNotify{}, replica.ShowEmail{}, replica.ListConversations{})
	s.drainFeeds(s.names...)
}

func (s *swarm) recurringWork() []recurringWork {
	subject := target{s.person, s.room}
	on := func(m move) func() { return func() { m(s.jobs, subject) } }
	thenWait := func(attempt func()) func() {
		return func() {
			attempt()
			s.commit()
			s.sim.Await(1100*time.Millisecond, func() bool { return false }) // longer than push-delay
		}
	}
	type job = *jobFuzzer
	daily := s.lowered("send-rate", "1000", "daily-bytes", "100") // the daily limit applies only with a send rate
	writing := []obstacle{daily, daily, s.fullQueues(), s.lowered("max-body", "8")}
	return []recurringWork{
		s.repeatingReminder(s.room.Name, writing),
		{on(job.subscribeAll), thenWait(on(job.alert)),
			[]obstacle{s.lowered("push", "off"), s.lowered("push-hosts", "none"), s.fullQueues()}},
		{on(job.addPrograms), on(job.post), []obstacle{daily, s.fullQueues(), {s.changeHook, s.changeHook}}},
		s.repeatingReminder(pick(s.fuzzer, "", s.other), writing),
		{s.addAddress, thenWait(s.resetByEmail), writing},
		{on(job.setBucket), s.shareFile,
			[]obstacle{daily, s.lowered("file-quota", "20B"), s.lowered("file-quota-cluster", "40B")}},
		{s.linkToProvider, func() { s.sim.Interrupt(nil, nil) }, []obstacle{
			{func() { s.sim.CutOffProvider(time.Second, s.oneIn(2)) }, nothing},
			{func() { s.signIns.logOutAtProvider(s.person) }, nothing}}},
		{nothing, func() { s.ageImports(s.person) }, writing},
	}
}

// repeatingReminder is a reminder that its author reschedules whenever it has stopped.
func (s *swarm) repeatingReminder(to string, limits []obstacle) recurringWork {
	position := len(s.model.AllItems())
	start := func() {
		s.do(s.person, chat.Schedule{Kind: chat.Reminder, To: to, Repeat: s.model.DrawRepeat(s.upTo),
			Due: s.cluster.Date() + dayMs, Body: s.jobs.longText()})
	}
	attempt := func() {
		if len(s.model.AllItems()) == position {
			return
		}
		it := s.model.AllItems()[position]
		if it.At(chatmodel.Now).Due == 0 {
			s.do(s.person, chat.ChangeScheduled{ID: it.ID, Parts: chat.ScheduledTime, Due: s.nearDueDate(),
				Repeat: s.model.DrawRepeat(s.upTo)})
			s.commit()
		}
		s.cluster.AwaitDate(it.At(chatmodel.Now).Due)
	}
	return recurringWork{start, attempt, limits}
}

func (s *swarm) resetByEmail() {
	if a := s.account(s.person); a != nil {
		s.requestReset(a)
	}
}

func (s *swarm) shareFile() {
	s.upload()
	s.jobs.usePendingFiles(target{s.person, s.room})
}

// linkToProvider gives the user a session at the provider, which an earlier logout must not end.
func (s *swarm) linkToProvider() {
	s.signIns.setProvider()
	s.signIns.logOutAtProvider(s.person)
	s.bySignedInUser(s.signIns.link)[0]()
}

// lowered changes settings, which are given as pairs of a name and a value.
func (s *swarm) lowered(pairs ...string) obstacle {
	return obstacle{lift: s.jobs.resetSettings, raise: func() {
		for i := 0; i < len(pairs); i += 2 {
			s.commitAsOperator(chat.Set{Name: pairs[i], Value: pairs[i+1]})
		}
	}}
}

// fullQueues shortens the event queues, and fills those of the episode's users.
func (s *swarm) fullQueues() obstacle {
	short := s.lowered("max-queue", "4")
	return obstacle{lift: short.lift, raise: func() {
		short.raise()
		for range 2 {
			s.do(s.other, chat.Send{To: s.person, Body: s.text()})
			s.do(s.person, chat.Send{To: s.other, Body: s.text()})
		}
	}}
}

// lostRights returns the obstacles that take away the user's access to the cluster, the room or the other user.
func (s *swarm) lostRights() []obstacle {
	by := func(name string, raise, lift chat.Command) obstacle {
		return obstacle{func() { s.do(name, raise) }, func() { s.do(name, lift) }}
	}
	byOperator := func(raise, lift chat.Command) obstacle {
		return obstacle{func() { s.commitAsOperator(raise) }, func() { s.commitAsOperator(lift) }}
	}
	name := s.person
	in := chat.Where{ID: s.room.ID}
	return []obstacle{
		byOperator(chat.Suspend{Name: name}, chat.Resume{Name: name}),
		byOperator(chat.SetRole{Name: name, Guest: true}, chat.SetRole{Name: name}),
		by(name, chat.ChangeRoom{Op: chat.ArchiveRoom, Room: in}, s.configure(chat.UnarchiveRoom, "")),
		by(name, chat.ChangeRoom{Op: chat.LeaveRoom, Room: in}, chat.ChangeRoom{Op: chat.JoinRoom, Room: in}),
		by(name, chat.Block{Name: s.other}, chat.Unblock{Name: s.other}),
	}
}
