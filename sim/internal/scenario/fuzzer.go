package scenario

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
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/describe"
	"parley/sim/internal/fault"
	"parley/sim/internal/service"
	"parley/sim/internal/timing"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// fuzzCluster adapts a run for package chatfuzz, whose simulated users try edge cases. To save time, only a majority of
// the voters runs, and the others rotate in.
type fuzzCluster struct {
	w *world.World
	r *plan.Roll

	comparesState bool // compare the state with the model after each round
}

// RunChatFuzzer makes simulated users send the given number of commands to a cluster that has no other clients.
func RunChatFuzzer(w *world.World, commands int) {
	withFuzzer(w, "a crowd tries the rules of the chat", func(fuzzer *fuzzCluster) {
		chatfuzz.Run(fuzzer, w.Checks.Ledger.Model, fuzzer.r.UpTo, commands,
			chatfuzz.RuleSets{Conversation: w.Roll("conversational crowd", 0).UpTo(2) == 0, Erasure: w.Plan.HasErasure(),
				All:       w.Plan.AllRules,
				Scheduled: w.Plan.AllRules || client.HasScheduledItems(&w.Plan)})
		// Start all servers, because one whose rows came from a snapshot deletes no files until enough peers confirm
		// them.
		if w.Plan.HasErasure() && !w.Failed() {
			for _, s := range w.Standing() {
				s.Start()
			}
			w.Overrides.SlowReads = false
			w.AwaitErasure()
		}
	})
}

// withFuzzer prepares the cluster for the chat fuzzer: it restarts a majority of the voters, and then calls run.
func withFuzzer(w *world.World, description string, run func(*fuzzCluster)) {
	if w.Atlas.Excused() {
		return
	}
	w.RecordScenarioStep("%s", description)
	knobs := w.Plan.Knobs
	defer func() { w.Plan.Knobs = knobs }()
	w.Plan.Knobs = defaultKnobsFrom(&knobs)
	fuzzer := beginFuzzing(w, "crowd")
	defer fuzzer.end()
	w.Plan.Knobs.KeepEntries = knobs.KeepEntries
	w.Plan.Knobs.KeepAway = knobs.KeepAway
	w.Plan.Knobs.Effects = knobs.Effects
	if w.Plan.HasErasure() { // so that a snapshot transfer outlasts a round of purges
		w.Plan.Knobs.SnapshotChunk = knobs.SnapshotChunk
	}
	w.ShutDown()
	voters := w.Voting(w.Standing())
	for _, s := range voters[:min(len(voters), len(w.Checks.Members().Voters)/2+1)] {
		s.Start()
	}
	run(fuzzer)
}

func (c *fuzzCluster) Failed() bool { return c.w.Failed() }

// runningServer returns the nth running server, wrapping around.
func (c *fuzzCluster) runningServer(nth int) *cluster.Server {
	up := slices.DeleteFunc(c.w.Standing(), func(s *cluster.Server) bool { return !s.Up })
	if len(up) == 0 {
		return c.w.Servers[0]
	}
	return up[nth%len(up)]
}

// leader waits for a leader that has committed an entry in its term. It returns nil if the run has failed.
func (c *fuzzCluster) leader() *cluster.Server {
	w := c.w
	if !w.RunUntil(time.Minute, func() bool { return w.HasNewLeader(nil) }) {
		w.Fail("liveness", "there is no leader, although a majority has run for a minute without faults")
		return nil
	}
	return w.Leader()
}

// sendRequests converts the chat fuzzer's requests into calls and sends them to a server. Each device uses the sequence
// number that the log expects next, and its account's current password.
func (c *fuzzCluster) sendRequests(s *cluster.Server, requests []chatfuzz.Request) ([]replica.Call, []cluster.Passwords) {
	requests = c.filterByPlan(requests)
	w := c.w
	calls := make([]replica.Call, len(requests))
	passwords := make([]cluster.Passwords, len(requests))
	commandsPerDevice := map[chat.DeviceID]uint64{}
	if len(requests) == 0 || !s.Up || c.Failed() {
		return nil, nil
	}
	for i, o := range requests {
		w.AdvanceCallID()
		in := &calls[i]
		*in = replica.Call{Conn: cluster.ClientlessConn, ID: w.LastCallID(), Date: s.Date(), Device: session.DeviceID(o.Device),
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
		commandsPerDevice[o.Device]++
		in.Command = o.Command
		in.DSeq = in.Through + commandsPerDevice[o.Device]
		in.Origin = describe.Device(in.Device)
		if o.Token != (chat.Token{}) {
			in.Token = session.Token(o.Token)
			in.DSeq = 1
			in.Through = 0
		}
		in.Secret = w.Plan.Password && check.NeedsSecret(in.Command)
		passwords[i] = w.Pool.PasswordsFor(in, o.Proof)
		if in.Secret {
			s.SetPasswords(in.Conn, in.ID, passwords[i])
		}
	}
	s.Take(replica.Calls{List: calls})
	return calls, passwords
}

// token returns the token with which a device was first used.
func (c *fuzzCluster) token(id chat.DeviceID) session.Token {
	if known := c.w.Checks.Ledger.Devices[session.DeviceID(id)]; known != nil {
		return known.Token
	}
	return session.Token(chatfuzz.TokenOf(id))
}

func (c *fuzzCluster) Commit(requests []chatfuzz.Request, server int, queries []chatfuzz.Request) {
	lead := c.leader()
	if lead == nil {
		return
	}
	c.w.Overrides.SlowReads = c.r.UpTo(2) == 0
	c.sendRequests(c.runningServer(server), queries)
	c.sendRequests(lead, requests)
	c.awaitRound(lead)
}

// awaitRound waits for a round's responses, and then checks the state.
func (c *fuzzCluster) awaitRound(lead *cluster.Server) {
	w := c.w
	w.RunUntil(time.Second, func() bool {
		return !slices.ContainsFunc(w.Checks.Calls[lead.ID], func(open *check.OpenCall) bool { return !open.Stale })
	})
	if c.r.UpTo(4) == 0 { // this check is expensive, because it hashes the whole state
		w.Checks.CheckAllChangesFlushed()
	}
	if (w.Plan.AllRules || c.comparesState) && !c.Failed() {
		w.Model().CompareState(w.Checks.Ledger.Chat)
	}
	if c.comparesState && len(w.Checks.Log)%64 == 0 {
		w.Checks.CompareLookups(&lead.Server, c.r.UpTo)
	}
}

func (c *fuzzCluster) SubscriptionAt(path string) chat.Subscribe {
	return c.w.Push.Subscription(service.PushHosts()[0], path)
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
			in.Conn = cluster.ClientlessConn
			input = in
		case replica.Detach:
			in.Conn = cluster.ClientlessConn
			input = in
		}
		if s.Up && s.Life == life && !c.Failed() {
			s.Take(input)
		}
	}
	in.Conn = cluster.ClientlessConn
	in.Token = c.token(chat.DeviceID(in.Device))
	in.Pos = replica.Pos{Epoch: c.w.Epoch(), Index: raft.Index(len(c.w.Checks.Log))}
	send(in)
	return send
}

func (c *fuzzCluster) Wait(until func() bool) {
	c.w.Overrides.SlowReads = false
	if end := c.w.Now() + timing.Heartbeat; !c.w.RunUntil(timing.Heartbeat, until) {
		c.w.Run(end) // an idle server may have no event until then, but the time must still pass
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
	c.w.Overrides.SlowReads = false
	for end := w.Now() + time.Minute; !c.Failed() && owed() != ""; w.Run(w.Now() + timing.Heartbeat) {
		if w.Now() > end {
			w.Fail("liveness", "work is still pending a minute after the chat fuzzer's last request: %s", owed())
		}
	}
}

func (c *fuzzCluster) Restart(server int) {
	if c.mayMove("restart") {
		c.restartOrSwap(c.runningServer(server))
	}
}

// restartOrSwap crashes a server, and then starts either it or a voter that was down.
func (c *fuzzCluster) restartOrSwap(s *cluster.Server) {
	w := c.w
	away := slices.DeleteFunc(w.Voting(w.Standing()), func(s *cluster.Server) bool { return s.Up })
	s.Crash()
	if len(away) > 0 && c.r.UpTo(2) == 0 {
		s = away[0]
	}
	s.Start()
	committed := raft.Index(len(w.Checks.Log))
	w.RunUntil(time.Minute, func() bool { return !s.Up || s.Status.Applied >= committed })
}

func (c *fuzzCluster) CatchUp(erase func()) {
	w := c.w
	away := slices.DeleteFunc(w.Voting(w.Standing()), func(s *cluster.Server) bool { return s.Up })
	if len(away) == 0 || !c.mayMove("catch up") {
		return
	}
	s := away[0]
	end := w.Now() + time.Minute
	s.Start()
	for goal, first := raft.Index(len(w.Checks.Log)), s.Status.Applied; !c.Failed() && s.Up && s.Status.Applied < goal; {
		goal = raft.Index(len(w.Checks.Log))
		if w.Now() > end {
			w.Fail("erasure",
				"n%d did not catch up within a minute during erasures: it advanced from entry %d to %d of %d",
				s.ID, first, s.Status.Applied, goal)
		}
		erase()
		c.w.Overrides.SlowReads = true
		w.Run(w.Now() + 2*timing.Heartbeat)
	}
	w.Mark(fault.CaughtUpWhileErasing, s.Name)
	s.Crash()
}

func (c *fuzzCluster) AdvanceTime(by time.Duration) {
	if lead := c.leader(); lead != nil && c.mayMove("leap") {
		lead.AdvanceClock(by)
		c.w.Run(c.w.Now() + timing.Heartbeat)
	}
}

func (c *fuzzCluster) Date() int64 { return c.runningServer(0).Date() }

func (c *fuzzCluster) AwaitDate(date int64) {
	w := c.w
	if !c.mayMove("await date") {
		return
	}
	c.w.Overrides.SlowReads = false
	if ahead := date - w.Checks.MajorityDate(); ahead > time.Second.Milliseconds() && c.leader() != nil {
		w.AdvanceWallClocksTo(w.Date() + ahead)
		c.restartOrSwap(c.leader()) // the current leader would sleep for seconds before noticing the new date
	}
	w.RunUntil(time.Minute, func() bool { return w.Checks.MajorityDate() >= date })
	w.AwaitScheduledItems(0, world.ScheduledItemLimit, "the chat fuzzer began to wait for it")
}

func (c *fuzzCluster) ReusesValues() bool { return c.w.Pool.ReusesValues() }

// commitRequests waits for a stable leader, sends it the requests and waits for its responses.
func commitRequests(w *world.World, requests []chatfuzz.Request) {
	w.RunUntil(time.Minute, func() bool { s := w.Leader(); return s != nil && w.Now() > s.ElectedAt()+timing.PreferWithin })
	if w.WaitUntilCaughtUp() {
		(&fuzzCluster{w: w}).sendRequests(w.Leader(), requests)
		w.WaitUntilCaughtUp()
	}
}

// defaultKnobsFrom returns the default tuning parameters for replicas, but keeps the given values of those that must
// not change during a run.
func defaultKnobsFrom(k *plan.Knobs) plan.Knobs {
	plain := plan.DefaultKnobs()
	plain.MaxQueue = k.MaxQueue
	plain.Lease = k.Lease
	plain.MaxDevices = k.MaxDevices
	plain.DigestEvery = k.DigestEvery
	plain.PurgeAfter = k.PurgeAfter
	plain.Sizes = k.Sizes
	plain.SurveyWait = k.SurveyWait
	return plain
}

// beginFuzzing returns an adapter that draws from the named random stream. The fuzzer sends many calls at once, so
// servers use production's limits until the caller calls end.
func beginFuzzing(w *world.World, stream string) *fuzzCluster {
	w.Overrides.ProductionLimits = true
	return &fuzzCluster{w: w, r: w.Roll(stream, 0)}
}

func (c *fuzzCluster) end() {
	c.w.Overrides.ProductionLimits = false
	c.w.Overrides.SlowReads = false
}
