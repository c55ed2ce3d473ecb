package chatfuzz

import (
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// Work that recurs or is retried remembers how its last attempt ended, and decides from that whether to continue and
// whom to notify. An episode has only one disruptive action, which rarely coincides with an attempt, so it almost never
// makes the same work fail twice for different causes. The swarm therefore ends with series of attempts, each of which
// either succeeds or fails for a different cause (an obstacle).

const (
	attemptsPerSeries = 4
	commandsPerSeries = 250 // a swarm plays one series, and another for each multiple of this many commands
)

// recurringWork is something that the servers do repeatedly for the episode's user.
type recurringWork struct {
	start   func()
	attempt func() // causes the next attempt and waits for it
	// limits are the obstacles that are specific to this work. Those from accessRevocations apply to all work.
	limits []obstacle
}

// An obstacle makes a recurring task fail from the call of inject until the call of remove.
type obstacle struct{ inject, remove func() }

func noop() {}

// runFailureSeries runs the nth series of attempts at a recurring task, with a different obstacle for each attempt.
func (s *swarm) runFailureSeries(n int, kind uint64) {
	if !s.createEpisodeTarget() {
		return
	}
	all := s.recurringWork()
	work := all[kind%uint64(len(all))]
	work.start()
	s.commitRound()
	for i := 0; i < attemptsPerSeries && !s.cluster.Failed(); i++ {
		if !s.beginSegment("swarm attempt", n*attemptsPerSeries+i) {
			continue
		}
		none := []obstacle{{noop, noop}}
		o := pick(s.fuzzer,
			pick(s.fuzzer, work.limits, work.limits, s.accessRevocations(), s.accessRevocations(), none)...)
		o.inject()
		s.commitRound()
		work.attempt()
		s.commitRound()
		o.remove()
		s.commitRound()
		s.signIns.ensureSignedIn(s.user)
	}
	s.beginSegment("end of swarm series", n)
	s.queryAs(s.user, replica.ListScheduled{}, replica.ShowNotify{}, replica.ShowEmail{}, replica.ListConversations{})
	s.drainFeeds(s.names...)
}

func (s *swarm) recurringWork() []recurringWork {
	subject := jobTarget{s.user, s.room}
	on := func(m jobMove) func() { return func() { m(s.jobs, subject) } }
	thenWait := func(attempt func()) func() {
		return func() {
			attempt()
			s.commitRound()
			s.sim.Await(1100*time.Millisecond, func() bool { return false }) // longer than push-delay
		}
	}
	type job = *jobFuzzer
	daily := s.loweredSettings("send-rate", "1000", "daily-bytes", "100") // the daily limit applies only with a send rate
	writing := []obstacle{daily, daily, s.fullQueues(), s.loweredSettings("max-body", "8")}
	return []recurringWork{
		s.repeatingReminder(s.room.Name, writing),
		{on(job.subscribeAll), thenWait(on(job.sendNotifyingMessages)),
			[]obstacle{s.loweredSettings("push", "off"), s.loweredSettings("push-hosts", "none"), s.fullQueues()}},
		{on(job.addIntegrations), on(job.postTwiceWithKeys),
			[]obstacle{daily, s.fullQueues(), {s.changeWebhook, s.changeWebhook}}},
		s.repeatingReminder(pick(s.fuzzer, "", s.otherUser), writing),
		{s.addAddress, thenWait(s.resetByEmail), writing},
		{on(job.setBucket), s.shareFile,
			[]obstacle{daily, s.loweredSettings("file-quota", "20B"), s.loweredSettings("file-quota-cluster", "40B")}},
		{s.linkToProvider, func() { s.sim.Interrupt(nil, nil) }, []obstacle{
			{func() { s.sim.CutOffProvider(time.Second, s.oneIn(2)) }, noop},
			{func() { s.signIns.logOutAtProvider(s.user) }, noop}}},
		{noop, func() { s.expireImportedMessages(s.user) }, writing},
	}
}

// repeatingReminder is a reminder that its author reschedules whenever it has stopped.
func (s *swarm) repeatingReminder(to string, limits []obstacle) recurringWork {
	position := len(s.model.AllScheduledItems())
	start := func() {
		s.sendAs(s.user, chat.Schedule{Kind: chat.Reminder, To: to, Repeat: s.model.DrawRepeat(s.randIntn),
			Due: s.cluster.Date() + dayMs, Body: s.jobs.longText()})
	}
	attempt := func() {
		if len(s.model.AllScheduledItems()) == position {
			return
		}
		it := s.model.AllScheduledItems()[position]
		if it.At(chatmodel.Now).Due == 0 {
			s.sendAs(s.user, chat.ChangeScheduled{ID: it.ID, Parts: chat.ScheduledTime, Due: s.nearDueDate(),
				Repeat: s.model.DrawRepeat(s.randIntn)})
			s.commitRound()
		}
		s.cluster.AwaitDate(it.At(chatmodel.Now).Due)
	}
	return recurringWork{start, attempt, limits}
}

func (s *swarm) resetByEmail() {
	if a := s.account(s.user); a != nil {
		s.requestReset(a)
	}
}

func (s *swarm) shareFile() {
	s.upload()
	s.jobs.usePendingFiles(jobTarget{s.user, s.room})
}

// linkToProvider gives the user a session at the provider, which an earlier logout must not end.
func (s *swarm) linkToProvider() {
	s.signIns.setProvider()
	s.signIns.logOutAtProvider(s.user)
	s.asSignedInUser(s.signIns.linkToSSO)[0]()
}

// loweredSettings returns an obstacle that changes settings, which are given as pairs of a name and a value.
func (s *swarm) loweredSettings(pairs ...string) obstacle {
	return obstacle{remove: s.jobs.resetSettings, inject: func() {
		for i := 0; i < len(pairs); i += 2 {
			s.commitAsOperator(chat.Set{Name: pairs[i], Value: pairs[i+1]})
		}
	}}
}

// fullQueues returns an obstacle that shortens the event queues, and fills those of the episode's users.
func (s *swarm) fullQueues() obstacle {
	short := s.loweredSettings("max-queue", "4")
	return obstacle{remove: short.remove, inject: func() {
		short.inject()
		for range 2 {
			s.sendAs(s.otherUser, chat.Send{To: s.user, Body: s.uniqueText()})
			s.sendAs(s.user, chat.Send{To: s.otherUser, Body: s.uniqueText()})
		}
	}}
}

// accessRevocations returns the obstacles that take away the user's access to the cluster, the room or the other user.
func (s *swarm) accessRevocations() []obstacle {
	by := func(name string, raise, lift chat.Command) obstacle {
		return obstacle{func() { s.sendAs(name, raise) }, func() { s.sendAs(name, lift) }}
	}
	byOperator := func(raise, lift chat.Command) obstacle {
		return obstacle{func() { s.commitAsOperator(raise) }, func() { s.commitAsOperator(lift) }}
	}
	name := s.user
	in := chat.Where{ID: s.room.ID}
	return []obstacle{
		byOperator(chat.Suspend{Name: name}, chat.Resume{Name: name}),
		byOperator(chat.SetRole{Name: name, Guest: true}, chat.SetRole{Name: name}),
		by(name, chat.ChangeRoom{Op: chat.ArchiveRoom, Room: in}, s.configureCommand(chat.UnarchiveRoom, "")),
		by(name, chat.ChangeRoom{Op: chat.LeaveRoom, Room: in}, chat.ChangeRoom{Op: chat.JoinRoom, Room: in}),
		by(name, chat.Block{Name: s.otherUser}, chat.Unblock{Name: s.otherUser}),
	}
}
