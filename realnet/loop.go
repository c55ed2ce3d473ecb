package realnet

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/internal/pushworker"
	"parley/realnet/internal/webpush"
	"parley/realnet/search"
	"parley/realnet/wire"
)

// happening is what others tell the loop; one of its parts is set.
type happening struct {
	input replica.Input  // as it is
	calls []replica.Call // of one frame; those that stand together become one Calls …
	keep  []keptSecret   // … and the passwords that came with them
	join  *chatSession   // a session begins
	beats *beatsAsked
	ask   chan<- *wire.StatusReply
	// Somebody in this process asks, without a session; there is room for the answer.
	question *replica.Call
	answer   chan<- replica.Reply
	took     time.Duration // with a Stored: how long the save took
	arrived  time.Duration // with calls or a question: when they came to this server
	reached  func()        // is called when the loop has taken what came before; it must not wait
}

type keptSecret struct {
	call    uint64
	secrets wire.Secrets
}

const (
	inboxSize   = 4096
	clientsSize = 256
	roundLimit  = 1024 // happenings taken in one round, before what came of them goes out …
	callsLimit  = 1024 // … and about as many calls
)

// takenList is what clients have taken of long answers. Who adds to it never waits.
type takenList struct {
	wake chan struct{} // cap 1

	mu   sync.Mutex
	list []replica.Taken
}

func (t *takenList) add(one replica.Taken) {
	t.mu.Lock()
	t.list = append(t.list, one)
	t.mu.Unlock()
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

func (t *takenList) take() []replica.Taken {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := t.list
	t.list = nil
	return list
}

// stopLimit is how long a resigning replica may take to hand over. One that drains has drainLimit for both.
// With stopGrace, that leaves Docker's 10 s time to spare.
const (
	stopLimit  = 5 * time.Second
	drainLimit = replica.DrainWithin + time.Second
)

// loop owns the replica: nobody else touches the machine, or what is here.
type loop struct {
	*Server
	out   replica.Output
	calls gathered
	again []replica.Input // answers found while handing out

	keeper    *storeKeeper
	readers   *storeWorkers
	searchers *storeWorkers
	porter    *porter
	purger    *purger
	passwords *passwordPool
	factors   *factorChecker
	notifier  *pushworker.Worker
	keepalive *loopKeepalive
	conns     map[replica.Conn]*chatSession
	answers   map[replica.Conn]chan<- replica.Reply // to questions of this process
	asked     []chan<- *wire.StatusReply
	touched   []*chatSession // have something to send

	commitNotices commitNotices

	beats       beats
	waits       loopWaits
	saveTimes   recentSaves
	sendTimes   sendTimes
	arrivals    logArrivals
	guesses     guessLog
	leaderSince time.Duration
	graceUntil  time.Duration // 0: the clock is to be believed
	idle        bool
	warnAt      time.Duration // that nobody leads; 0: somebody does
	membersTold *raft.Members // to the sessions
	liveTold    liveSettings  // the same
	retained    raft.Index    // see captureLog
}

func newLoop(s *Server) *loop {
	l := &loop{Server: s, conns: map[replica.Conn]*chatSession{}, answers: map[replica.Conn]chan<- replica.Reply{}}
	l.saveTimes.now = s.now
	l.sendTimes = newSendTimes(s.cfg.Latencies)
	l.keepalive = newLoopKeepalive(s.cfg.Tuning.Raft, s.now, s.sendToPeer)
	l.keeper = newStoreKeeper(s)
	l.readers = newStoreWorkers(s, readWorkers)
	l.searchers = newStoreWorkers(s, search.Searchers)
	l.porter = newPorter(s)
	l.purger = newPurger(s)
	l.notifier = pushworker.New(workerHost{s}, &s.zones)
	l.factors = newFactorChecker(s)
	l.passwords = newPasswordPool(s.cfg.Argon, func(job passwordJob, ok bool, hash string) {
		s.post(happening{input: passwordAnswer(job, ok, hash)})
	})
	return l
}

func passwordAnswer(job passwordJob, ok bool, hash string) replica.Input {
	if job.verify {
		return replica.Verified{ID: job.id, OK: ok}
	}
	return replica.Hashed{ID: job.id, Hash: hash}
}

// close ends what the loop began.
func (l *loop) close() {
	l.sendTimes.failOlder(0, l.now())
	l.files.Close()
	l.provider.Close()
	l.notifier.Close()
	l.mailer.Close()
	l.passwords.close()
	l.factors.close()
	l.readers.close()
	l.searchers.close()
	l.porter.close()
	l.purger.close()
	l.keeper.close()
}

// run is the loop. Nothing in it waits, except the select.
func (l *loop) run(ctx context.Context) error {
	l.captureLog()                      // before anything can compact the log
	if disk, ok := l.space.look(); ok { // before it stands for anything
		l.step(disk)
	}
	l.recallLevels()
	l.step(replica.SpareKey{Key: webpush.NewKey()})
	stopping, timeUp := ctx.Done(), (<-chan time.Time)(nil)
	timer := time.NewTimer(0)
	defer timer.Stop()
	defer l.keepalive.endRound()
	for {
		select {
		case h := <-l.inbox:
			l.take(h)
			l.takeMore()
		case h := <-l.clients:
			l.take(h)
			l.takeMore()
		case <-l.taken.wake:
			l.takeMore()
		case <-timer.C:
		case <-stopping:
			l.log.Info("stopping: transferring leadership", "reason", context.Cause(ctx))
			stopping, timeUp = nil, time.After(stopLimit)
			l.flushCalls()
			l.step(replica.Drain{})
			if l.machine.Draining() {
				l.log.Info("stopping: moving clients to the other servers", "feeds", l.machine.Status().Feeds)
				l.draining.Store(true)
				timeUp = time.After(drainLimit)
			}
		case err := <-l.fatal:
			return err
		case <-l.aborted.Done():
			return nil
		case <-timeUp:
			l.log.Warn("stopping: the leadership transfer timed out")
			return nil
		}
		l.noteCommit()
		if err := l.finish(); err != nil {
			return err
		}
		l.keepalive.endRound()
		l.noteRound()
		if _, hasNotice := l.commitNotices.deadline(); timeUp != nil && l.idle && len(l.calls.list) == 0 && !hasNotice {
			return nil
		}
		timer.Reset(l.wake())
	}
}

// takeMore takes what has gathered in the meantime: a batch forms while the loop is busy. Replicas and the disk go first:
// whatever clients ask for, a heartbeat does not wait behind it.
func (l *loop) takeMore() {
	l.takeFrom(l.inbox)
	for _, t := range l.taken.take() {
		l.step(t)
	}
	l.takeFrom(l.clients)
}

func (l *loop) takeFrom(from <-chan happening) {
	for range roundLimit {
		if len(l.calls.list)+len(l.calls.queries) >= callsLimit && from == (<-chan happening)(l.clients) {
			return
		}
		select {
		case h := <-from:
			l.take(h)
		default:
			return
		}
	}
}

func (l *loop) take(h happening) {
	switch {
	case h.calls != nil:
		l.takeCalls(&h)
	case h.input != nil:
		l.takeInput(&h)
	case h.reached != nil:
		h.reached()
	case h.join != nil:
		l.conns[h.join.conn] = h.join
		h.join.helloAgain()
	case h.beats != nil:
		l.startBeats(h.beats)
	case h.ask != nil:
		l.asked = append(l.asked, h.ask)
	case h.question != nil:
		h.question.Conn = replica.Conn(l.nextConn.Add(1))
		l.answers[h.question.Conn] = h.answer
		l.sendTimes.arrived(h.question, h.arrived)
		if isRead(h.question) {
			l.calls.queries = append(l.calls.queries, *h.question)
		} else {
			l.calls.add(l.now(), *h.question)
		}
	}
}

func (l *loop) takeCalls(h *happening) {
	s := l.conns[h.calls[0].Conn]
	if s == nil || !s.admit(len(h.calls)) {
		return
	}
	if !s.forwarded {
		for i := range h.calls {
			l.sendTimes.arrived(&h.calls[i], h.arrived)
		}
	}
	if l.inGroup(s) || slices.ContainsFunc(h.calls, func(c replica.Call) bool { return c.Query == nil }) {
		l.calls.add(l.now(), h.calls...)
		s.group = l.calls.group + 1
	} else {
		l.calls.queries = append(l.calls.queries, h.calls...)
	}
	for _, k := range h.keep {
		s.secrets[k.call] = k.secrets
	}
}

func (l *loop) takeInput(h *happening) {
	l.flushBefore(h.input)
	switch in := h.input.(type) {
	case replica.Peer:
		l.commitNotices.received(in.Message)
	case replica.Stored:
		l.noteSave(h.took)
	case replica.Attach:
		if s := l.conns[in.Conn]; s == nil || !s.addSub(in.Sub) {
			return
		}
	case replica.Detach:
		if s := l.conns[in.Conn]; s != nil {
			delete(s.subs, in.Sub)
		}
	case replica.Hangup:
		delete(l.conns, in.Conn)
	}
	l.step(h.input)
}

// flushBefore tells the machine the gathered calls that an input must not overtake. What a connection says stays behind its calls,
// but for acks.
func (l *loop) flushBefore(in replica.Input) {
	var of replica.Conn
	switch in := in.(type) {
	case replica.Peer, replica.Stored, replica.Ack, replica.Fetched:
		return
	case replica.Attach:
		of = in.Conn
	case replica.Detach:
		of = in.Conn
	case replica.Hangup:
		of = in.Conn
	}
	if s := l.conns[of]; s != nil && !l.inGroup(s) {
		l.flushQueries()
		return
	}
	l.flushCalls()
}

// inGroup says whether a session has a call in the group that gathers.
func (l *loop) inGroup(s *chatSession) bool { return s.group > l.calls.group }

// patience is how long the calls that have gathered wait for more.
func (l *loop) patience() time.Duration {
	if l.pending() == 0 {
		l.calls.settle(l.now())
	}
	return l.calls.wait(l.now())
}

func (l *loop) pending() int {
	if log := l.machine.Raft(); log != nil {
		return log.Pending()
	}
	return 0
}

func (l *loop) flushQueries() {
	if len(l.calls.queries) > 0 {
		l.step(replica.Calls{List: drain(&l.calls.queries, l.cfg.WallDate())})
	}
}

func (l *loop) flushCalls() {
	if l.flushQueries(); len(l.calls.list) == 0 {
		return
	}
	before := l.pending()
	l.step(replica.Calls{List: l.calls.take(l.now(), l.cfg.WallDate())})
	commands := l.pending() - before
	l.calls.proposed(commands)
	l.calls.space(l.now(), commands, len(l.conns))
}

func (l *loop) step(in replica.Input) { l.stepAt(l.now(), in) }

func (l *loop) stepAt(now time.Duration, in replica.Input) {
	if l.waits.round == 0 {
		l.waits.round = now
		l.keepalive.beginRound()
	}
	if l.cfg.Diary != nil {
		l.cfg.Diary.Told(now, in)
	}
	l.machine.Step(now, in, &l.out)
}

// did tells the diary what came of all that was taken.
func (l *loop) did() {
	if l.cfg.Diary == nil {
		return
	}
	if err := l.cfg.Diary.Did(&l.out); err != nil {
		l.log.Warn("stopped writing the input log", "error", err)
		l.cfg.Diary = nil
	}
}

// finish ends a round: what was taken is stepped, all that came of it is handed out.
func (l *loop) finish() error {
	if l.flushQueries(); l.patience() == 0 {
		l.flushCalls()
	}
	l.tick()
	for {
		l.captureLog()
		l.did()
		if l.out.Fatal != "" {
			return &FatalError{"run the replica", errors.New(l.out.Fatal)}
		}
		l.noteSettings()
		l.noteDomain()
		l.noteMembers()
		l.noteLevel()
		l.noteLiveSettings()
		l.handOut()
		l.idle = l.out.Idle
		l.out.Reset()
		if len(l.again) == 0 {
			break
		}
		again := l.again
		l.again = nil
		for _, in := range again {
			l.step(in)
		}
	}
	l.sendBeats()
	l.noteLeaderless()
	l.lastRestartWait.Store(int64(l.machine.LastRestartWait()))
	if len(l.asked) > 0 {
		status := l.status()
		for _, answer := range l.asked {
			answer <- status // has room for it
		}
		l.asked = nil
	}
	return nil
}

// A process that was not given the CPU for so long hears first what came in meanwhile, before it
// judges others by their silence.
const (
	stalled = 20 * time.Millisecond
	grace   = 10 * time.Millisecond
)

// tick tells the machine that its deadline has come.
func (l *loop) tick() {
	now, due := l.now(), l.machine.Deadline()
	if now >= due && len(l.inbox) > 0 { // a peer whose message arrived during this round is not silent
		l.takeFrom(l.inbox)
		l.flushQueries()
		now = l.now()
		due = l.machine.Deadline()
	}
	switch {
	case now < due:
	case l.graceUntil == 0 && now > due+stalled:
		l.graceUntil = now + grace
		return
	case now < l.graceUntil:
		return
	default:
		l.stepAt(now, replica.Tick{})
	}
	l.graceUntil = 0
}

// wake is when to look again if nothing happens.
func (l *loop) wake() time.Duration {
	wake := max(l.machine.Deadline(), l.graceUntil) - l.now()
	if len(l.calls.list) > 0 {
		wake = min(wake, l.patience())
	}
	if l.beats.due != 0 {
		wake = min(wake, l.beats.due-l.now())
	}
	if due, ok := l.commitNotices.deadline(); ok {
		wake = min(wake, due-l.now())
	}
	return wake
}

// handOut gives everything that the machine asks for to whoever does it.
func (l *loop) handOut() {
	o := &l.out
	l.keepalive.sendAll(l.machine.Role(), l.commitNotices.filter(l.now(), o))
	if o.Save != nil {
		l.saveTimes.installs = o.Save.Install != nil
		l.keeper.saves <- *o.Save // one is out at a time: there is room
	}
	for _, f := range o.Fetches {
		l.readers.put(func() (replica.Input, *replica.Stop) { return l.fetch(&f) })
	}
	l.porter.handOut(o)
	l.purger.handOut(o)
	for _, job := range o.FileJobs {
		l.files.Start(job)
	}
	l.handOutToProvider()
	l.notifier.Start(o)
	l.mailer.Start(o.Mails, l.machine.Role().Kind == raft.Leader)
	l.handOutFactors()
	l.handOutPasswords()
	l.handOutMatches()
	l.handOutToClients()
	for _, n := range o.Notes {
		l.note(n)
	}
}

func (s *Server) sendToPeer(m replica.PeerMessage) {
	if p := s.roster.peer(m.To); p != nil {
		p.offer(m)
	}
}

func (l *loop) handOutPasswords() {
	for _, v := range l.out.Verifies {
		s, ok := l.secretsOf(v.Conn, v.Call)
		job := passwordJob{id: v.ID, password: s.Password, verify: true, hash: v.Hash}
		switch {
		case !ok, !l.passwords.try(job): // not ok: the connection is gone, and so is whoever wanted to know
			l.again = append(l.again, replica.Verified{ID: v.ID, Busy: true})
		}
	}
	for _, h := range l.out.Hashes {
		s, ok := l.secretsOf(h.Conn, h.Call)
		job := passwordJob{id: h.ID, password: s.Password}
		if s.NewPassword != "" {
			job.password = s.NewPassword
		}
		if !ok || !l.passwords.try(job) {
			l.again = append(l.again, replica.Hashed{ID: h.ID, Busy: true})
		}
	}
	for _, f := range l.out.Forget {
		if s := l.conns[f.Conn]; s != nil {
			delete(s.secrets, f.Call)
		}
	}
}

func (l *loop) secretsOf(conn replica.Conn, call uint64) (wire.Secrets, bool) {
	s := l.conns[conn]
	if s == nil {
		return wire.Secrets{}, false
	}
	secrets, ok := s.secrets[call]
	return secrets, ok
}

// handOutToClients keeps the order that Output promises within a connection.
func (l *loop) handOutToClients() {
	o := &l.out
	now := l.now()
	if log := l.machine.Raft(); log != nil {
		l.arrivals.note(log, now)
	}
	for i := range o.Attached {
		if s := l.touch(o.Attached[i].Conn); s != nil {
			s.attached(&o.Attached[i], now)
		}
	}
	for i := range o.Pushes {
		p := &o.Pushes[i]
		if s := l.touch(p.Conn); s != nil && !s.push(p, &l.arrivals) {
			l.again = append(l.again, replica.Detach{Conn: p.Conn, Sub: p.Sub})
		}
	}
	for i := range o.Replies {
		r := &o.Replies[i]
		l.sendTimes.answered(r, now)
		if s := l.touch(r.Conn); s != nil {
			s.reply(r, l.addressOf(r))
		}
		if answer := l.answers[r.Conn]; answer != nil {
			answer <- *r
			delete(l.answers, r.Conn)
		}
	}
	l.sendTimes.sweep(now)
	for i := range o.Closings {
		if s := l.touch(o.Closings[i].Conn); s != nil {
			s.closing(&o.Closings[i])
		}
	}
	for _, conn := range o.Cuts {
		if s := l.conns[conn]; s != nil {
			s.cut()
		}
	}
	for _, s := range l.touched {
		s.flush()
	}
	clear(l.touched)
	l.touched = l.touched[:0]
}

// touch finds a session that is about to get something, nil: it has gone.
func (l *loop) touch(conn replica.Conn) *chatSession {
	s := l.conns[conn]
	if s != nil && !s.touched {
		s.touched = true
		l.touched = append(l.touched, s)
	}
	return s
}

func (l *loop) addressOf(r *replica.Reply) string {
	if r.Leader == 0 {
		return ""
	}
	return l.publicAddress(l.roster.address(r.Leader))
}
