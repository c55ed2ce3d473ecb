package world

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/check"
	"parley/sim/internal/describe"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

const crowdConn = 2 * farAhead

// fuzzCluster adapts a run for package chatfuzz, whose simulated users try edge cases. To save time, only a majority of
// the voters runs, and the others rotate in.
type fuzzCluster struct {
	w         *World
	r         *plan.Roll
	slowReads bool // delay reads, so that commands overtake them

	comparesState bool // compare the state with the model after each round
}

// RunChatFuzzer makes simulated users send the given number of commands to a cluster that has no other clients.
func (w *World) RunChatFuzzer(commands int) {
	w.withCrowd("a crowd tries the rules of the chat", func() {
		chatfuzz.Run(w.crowd, w.Checks.Ledger.Model, w.crowd.r.UpTo, commands,
			chatfuzz.RuleSets{Conversation: w.Roll("conversational crowd", 0).UpTo(2) == 0, Erasure: w.Plan.HasErasure(),
				All:       w.Plan.AllRules,
				Scheduled: w.Plan.AllRules || HasScheduledItems(&w.Plan)})
		// Start all servers, because one whose rows came from a snapshot deletes no files until enough peers confirm
		// them.
		if w.Plan.HasErasure() && w.failure == nil {
			for _, s := range w.standing() {
				s.start()
			}
			w.crowd.slowReads = false
			w.settleErasure()
		}
	})
}

// withCrowd prepares the cluster for the chat fuzzer: it restarts a majority of the voters, and then calls run with
// w.crowd set.
func (w *World) withCrowd(deed string, run func()) {
	if w.atlas.excused() {
		return
	}
	w.announce("%s", deed)
	knobs := w.Plan.Knobs
	defer func() {
		w.Plan.Knobs = knobs
		w.crowd = nil
	}()
	w.Plan.Knobs = plainReplicaKnobs(&knobs)
	w.crowd = &fuzzCluster{w: w, r: w.Roll("crowd", 0)}
	w.Plan.Knobs.KeepEntries = knobs.KeepEntries
	w.Plan.Knobs.KeepAway = knobs.KeepAway
	w.Plan.Knobs.Effects = knobs.Effects
	if w.Plan.HasErasure() { // so that a snapshot transfer outlasts a round of purges
		w.Plan.Knobs.SnapshotChunk = knobs.SnapshotChunk
	}
	w.shutDown()
	voters := w.voting(w.standing())
	for _, s := range voters[:min(len(voters), len(w.Checks.Members().Voters)/2+1)] {
		s.start()
	}
	run()
}

func (c *fuzzCluster) Failed() bool { return c.w.failure != nil }

// runningServer returns the nth running server, wrapping around.
func (c *fuzzCluster) runningServer(nth int) *Server {
	up := slices.DeleteFunc(c.w.standing(), func(s *Server) bool { return !s.Up })
	if len(up) == 0 {
		return c.w.Servers[0]
	}
	return up[nth%len(up)]
}

// leader waits for a leader that has committed an entry in its term. It returns nil if the run has failed.
func (c *fuzzCluster) leader() *Server {
	w := c.w
	if !w.runUntil(time.Minute, func() bool { return w.hasNewLeader(nil) }) {
		w.fail("liveness", "there is no leader, although a majority has run for a minute without faults")
		return nil
	}
	return w.leader()
}

// sendOrders converts the chat fuzzer's requests into calls and sends them to a server. Each device uses the sequence
// number that the log expects next, and its account's current password.
func (c *fuzzCluster) sendOrders(s *Server, orders []chatfuzz.Request) ([]replica.Call, []passwords) {
	orders = c.allowed(orders)
	w := c.w
	calls := make([]replica.Call, len(orders))
	typed := make([]passwords, len(orders))
	given := map[chat.DeviceID]uint64{}
	if len(orders) == 0 || !s.Up || c.Failed() {
		return nil, nil
	}
	for i, o := range orders {
		w.calls++
		in := &calls[i]
		*in = replica.Call{Conn: crowdConn, ID: w.calls, Date: s.date(), Device: session.DeviceID(o.Device),
			Token: c.token(o.Device),
			Query: o.Query, Stale: o.Query != nil && o.Device != chat.DeviceID{}, Invite: o.Invite}
		if o.Bot != (chat.InviteHash{}) {
			in.Bot = true
			in.Token = session.Token(o.Bot)
			in.Stale = true
		}
		if o.Command == nil {
			continue
		}
		if known := w.Checks.Ledger.Devices[in.Device]; known != nil {
			in.Through = uint64(len(known.Outcomes))
		}
		given[o.Device]++
		in.Command = o.Command
		in.DSeq = in.Through + given[o.Device]
		in.Origin = describe.Device(in.Device)
		if o.Token != (chat.Token{}) {
			in.Token = session.Token(o.Token)
			in.DSeq = 1
			in.Through = 0
		}
		in.Secret = w.Plan.Password && check.NeedsSecret(in.Command)
		typed[i] = (&Client{World: w}).typed(in, o.Proof)
		if in.Secret {
			s.passwords[call{in.Conn, in.ID}] = typed[i]
		}
	}
	s.take(replica.Calls{List: calls})
	return calls, typed
}

// token returns the token with which a device was first used.
func (c *fuzzCluster) token(id chat.DeviceID) session.Token {
	if known := c.w.Checks.Ledger.Devices[session.DeviceID(id)]; known != nil {
		return known.Token
	}
	return session.Token(chatfuzz.TokenOf(id))
}

func (c *fuzzCluster) Commit(orders []chatfuzz.Request, server int, queries []chatfuzz.Request) {
	lead := c.leader()
	if lead == nil {
		return
	}
	c.slowReads = c.r.UpTo(2) == 0
	c.sendOrders(c.runningServer(server), queries)
	c.sendOrders(lead, orders)
	c.await(lead)
}

// await waits for a round's responses, and then checks the state.
func (c *fuzzCluster) await(lead *Server) {
	w := c.w
	w.runUntil(time.Second, func() bool {
		return !slices.ContainsFunc(w.Checks.Calls[lead.ID], func(open *check.OpenCall) bool { return !open.Stale })
	})
	if c.r.UpTo(4) == 0 { // this check is expensive, because it hashes the whole state
		w.Checks.CheckAllChangesFlushed()
	}
	if (w.Plan.AllRules || c.comparesState) && !c.Failed() {
		w.model().CompareState(w.Checks.Ledger.Chat)
	}
	if c.comparesState && len(w.Checks.Log)%64 == 0 {
		w.Checks.CompareLookups(&lead.Server, c.r.UpTo)
	}
}

func (c *fuzzCluster) SubscriptionAt(path string) chat.Subscribe {
	return c.w.Subscription(PushHosts()[0], path)
}

func (c *fuzzCluster) Attach(server int, in replica.Attach) func(replica.Input) {
	if !c.mayMove("attach") {
		return func(replica.Input) {}
	}
	s := c.runningServer(server)
	life := s.Life
	send := func(input replica.Input) {
		switch in := input.(type) {
		case replica.Ack:
			in.Conn = crowdConn
			input = in
		case replica.Detach:
			in.Conn = crowdConn
			input = in
		}
		if s.Up && s.Life == life && !c.Failed() {
			s.take(input)
		}
	}
	in.Conn = crowdConn
	in.Token = c.token(chat.DeviceID(in.Device))
	in.Pos = replica.Pos{Epoch: c.w.epoch, Index: raft.Index(len(c.w.Checks.Log))}
	send(in)
	return send
}

func (c *fuzzCluster) Wait(until func() bool) {
	c.slowReads = false
	if end := c.w.now + timing.Heartbeat; !c.w.runUntil(timing.Heartbeat, until) {
		c.w.run(end) // an idle server may have no event until then, but the time must still pass
	}
}

func (c *fuzzCluster) Settle() {
	w := c.w
	owed := func() (first string) {
		for _, s := range w.Servers {
			if s.Up {
				first = cmp.Or(first, w.Checks.PendingWork(&s.Server))
			}
		}
		return first
	}
	c.slowReads = false
	for end := w.now + time.Minute; !c.Failed() && owed() != ""; w.run(w.now + timing.Heartbeat) {
		if w.now > end {
			w.fail("liveness", "work is still pending a minute after the chat fuzzer's last request: %s", owed())
		}
	}
}

func (c *fuzzCluster) Restart(server int) {
	if c.mayMove("restart") {
		c.restartOrSwap(c.runningServer(server))
	}
}

// restartOrSwap crashes a server, and then starts either it or a voter that was down.
func (c *fuzzCluster) restartOrSwap(s *Server) {
	w := c.w
	away := slices.DeleteFunc(w.voting(w.standing()), func(s *Server) bool { return s.Up })
	s.crash()
	if len(away) > 0 && c.r.UpTo(2) == 0 {
		s = away[0]
	}
	s.start()
	committed := raft.Index(len(w.Checks.Log))
	w.runUntil(time.Minute, func() bool { return !s.Up || s.Status.Applied >= committed })
}

func (c *fuzzCluster) CatchUp(erase func()) {
	w := c.w
	away := slices.DeleteFunc(w.voting(w.standing()), func(s *Server) bool { return s.Up })
	if len(away) == 0 || !c.mayMove("catch up") {
		return
	}
	s := away[0]
	end := w.now + time.Minute
	s.start()
	for goal, first := raft.Index(len(w.Checks.Log)), s.Status.Applied; !c.Failed() && s.Up && s.Status.Applied < goal; {
		goal = raft.Index(len(w.Checks.Log))
		if w.now > end {
			w.fail("erasure",
				"n%d did not catch up within a minute during erasures: it advanced from entry %d to %d of %d",
				s.ID, first, s.Status.Applied, goal)
		}
		erase()
		c.slowReads = true
		w.run(w.now + 2*timing.Heartbeat)
	}
	w.Mark(caughtUpWhileErasing, s.Name)
	s.crash()
}

func (c *fuzzCluster) AdvanceTime(by time.Duration) {
	if lead := c.leader(); lead != nil && c.mayMove("leap") {
		lead.advanceClock(by)
		c.w.run(c.w.now + timing.Heartbeat)
	}
}
