package cluster

import (
	"cmp"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Server simulates the machine that runs one replica. It passes inputs to the production state machine, and turns each
// output into future events. Its disk persists across the replica's incarnations.
type Server struct {
	cluster *Cluster
	view.Server
	knownMembers       *raft.Members // the newest committed configuration that it knows; nil until it has joined
	previousRaftStatus raft.Status   // the Raft status before the last step
	majorityContact    majorityContact
	exportBackoff      exportBackoff

	installedSnapshots []installedSnapshot // snapshots installed by all incarnations

	frozenAt          time.Duration   // when the monotonic clock stopped; 0 if it is running
	inbox             []replica.Input // inputs that arrived during a pause
	clock             Clock
	wall              wallClock
	tickAt            time.Duration // local time of the currently scheduled tick
	tickGeneration    uint64        // generation of the scheduled tick, which invalidates earlier ones
	steps             uint64        // steps taken by all incarnations
	electedAt         time.Duration // when it last won an election
	startedAt         time.Duration
	corruptionsAtOpen int         // how many corrupt items the store had when it was last opened
	pausedTerm        raft.Term   // the term that it was leading when it was paused or stopped, or 0
	saveUnreported    bool        // a save is durable, but the replica hasn't been told yet
	midwayCrash       *plan.Fault // an armed CrashMidway fault
	slowDiskFaults    int         // the number of active slow-disk faults
	stalledDiskOps    []func()    // disk operations that are waiting for a stall to end
	armedFaults       armedDiskFaults
	restarts          store.RestartBackoff
	// releasedBallast is how many bytes of its reserved disk space the server has freed since the disk began to fill.
	releasedBallast int64
	monitorsSpace   bool          // the server is polling its free disk space
	spacePolls      uint64        // the number of free-space polls so far
	had             []*disk.Image // the disk contents before each rollback
	catchUpIndex    raft.Index    // the last entry that was committed before its disk's latest rollback
	rollback        rollback
	dialResults     dialResults
	contacts        peerContacts
	// absentVoters is the saved list of long-absent voters, which the next start passes in replica.Config.Absent.
	absentVoters []raft.ID
	downgrade    downgrade
	versions     versionHistory
	known        known // what it has seen of its peers; survives restarts
	// kept summarises the state that the server has saved and that its peers may have seen.
	kept                   replica.Kept
	leaving                bool          // a graceful shutdown is in progress
	downtime               time.Duration // how long it stays down after a graceful shutdown
	saves                  uint64
	saving                 tape.PacketID // the ID of the save in flight
	shellDraws             uint64        // counts the random draws for I/O delays
	passwords              map[call]Passwords
	replyCallbacks         map[replica.Conn]func(*replica.Reply) // by connection, one per call; never iterated
	spools                 map[uint64]*store.Held                // snapshots exported by this incarnation
	lastStagingIncarnation int                                   // the last incarnation that staged a snapshot chunk

	purgesFailUntil time.Duration // purges fail until this time
	waitingForScrub []func()      // if non-nil, snapshot completions queue here until the scrubber has run
}

// Start starts a new incarnation of the replica.
func (s *Server) Start() {
	cl := s.cluster
	// A server that the liveness phase keeps faulty stays down.
	if s.Up || s.Halted != "" || cl.Exiles.Holds(s.ID) {
		return
	}
	rec, ok := s.openStore()
	if !ok {
		return
	}
	s.chooseVersion()
	s.Life++
	s.drawLife()
	s.kept = replica.KeptBy(&rec)
	r := cl.Dice.Roll(ClockPurpose, uint64(s.ID)<<16|uint64(s.Life))
	s.clock = cl.NewClock(r.Between(time.Second, time.Hour), r)
	cfg := cl.config(s)
	cfg.StaleFor = time.Duration(cl.Plan.Knobs.StaleFor)
	cfg.SurveyWait = s.surveyWait()
	s.configureAbsent(&cfg)
	s.configureAutomaticRaise(&cfg)
	cfg.CutOff = s.restoreContact()
	machine, err := replica.New(cfg.WithUnsetSafeguardsOff(), rec, s.clock.Local(cl.now))
	if err != nil && s.upgradeIfTooOld() {
		return
	}
	if err != nil {
		cl.Mark(coverage.RefusedDamaged, s.Name)
		s.halt("recover: " + err.Error())
		return
	}
	cl.MarkIf(rec.Condemned, coverage.StartedDamaged, s.Name)
	cl.MarkIf(rec.Verdict == store.EntryDamaged, coverage.StartedWithCorruptEntries, s.Name)
	cl.MarkIf(machine.Status().Mending != "", coverage.EntriesMissed, s.Name)
	s.Machine = machine
	s.Up = true
	s.Paused = false
	s.frozenAt = 0
	s.leaving = false
	s.inbox = nil
	s.passwords = map[call]Passwords{}
	s.spools = map[uint64]*store.Held{}
	s.exportBackoff = exportBackoff{}
	s.startedAt = cl.now
	s.dialResults = dialResults{}
	s.contacts = peerContacts{}
	s.saveUnreported = false
	s.midwayCrash = nil
	s.Status = replica.Status{}
	s.FirstCommit = 0
	s.tickAt = NoTick
	cl.Checks.ServerStarted(&s.Server)
	cl.Tape.Tell(tape.Fact{Kind: tape.FactBorn, On: tape.Node(s.ID), N: uint64(s.Life), M: uint64(s.Disk.Last())})
	s.recordVersion()
	cl.markRestart(s)
	s.replyCallbacks = nil
	cl.Hooks.ScanFiles(s)
	s.restoreKnownLevels()
	cl.greet(s)
	s.providePushKey()
	if !s.Up {
		return
	}
	if s.monitorsSpace {
		s.Take(s.FreeSpaceReport())
	}
	if s.Up { // any of the first steps may crash the server
		s.Take(replica.Tick{})
	}
	if s.Up {
		s.keepDialling()
	}
	if s.Up && cfg.AbsentAfter != 0 {
		s.saveAbsentPeriodically()
	}
}

// Crash ends the incarnation. Memory is lost, the in-flight save is either kept whole or lost, and connections break.
func (s *Server) Crash() {
	if !s.Up {
		return
	}
	cl := s.cluster
	s.Up = false
	cl.markCrash(s)
	s.saveContact()
	s.forgetUnsavedSightings()
	saveSurvives := cl.Dice.Draw(DiskPurpose, uint64(s.ID)<<16|uint64(s.Life), 0)&1 == 0
	if cl.Plan.Still {
		saveSurvives = cl.scriptedNetwork.has(s.saving, plan.Keep)
	}
	cl.tape.serverCrashed(s, saveSurvives)
	if err := s.Disk.Crash(saveSurvives); err != nil {
		cl.Fail("disk", "n%d: %v", s.ID, err)
	}
	s.Disk.TruncateStaged(cl.Dice.Roll(DiskPurpose, 1<<62|uint64(s.ID)<<16|uint64(s.Life)))
	cl.Checks.Crashed(&s.Server)
	cl.Hooks.BreakConnections(s)
	s.Machine = nil
	s.inbox = nil
	s.waitingForScrub = nil
	for _, p := range cl.Servers {
		if p == s {
			continue
		}
		if cl.Plan.Network.Streams {
			cl.resetLink(cl.Link(s.ID, p.ID))
			cl.resetLink(cl.Link(p.ID, s.ID))
		}
		if p.Up && cl.Open(s.ID, p.ID) {
			cl.hint(p, s.ID, 5*time.Millisecond,
				cl.Dice.Roll(shellPurpose, uint64(s.ID)<<8|uint64(p.ID)|uint64(s.Life)<<16))
		}
	}
}

// Take passes an input to the replica, unless an Interceptor delays it.
func (s *Server) Take(in replica.Input) {
	if i := s.cluster.Overrides.Interceptor; i != nil {
		i.Deliver(s, in)
	} else {
		s.Step(in)
	}
}

// Step passes one input to the replica, runs the checkers on the result, and only then performs the output. A paused
// server queues the input instead.
func (s *Server) Step(in replica.Input) {
	if s.Paused {
		s.inbox = append(s.inbox, in)
		return
	}
	cl := s.cluster
	if cl.Operators.cancelJoinIfNoServerLeft(s, in) {
		return
	}
	s.flagUnknownZones(in)
	s.contacts.record(cl, in)
	s.reportUpgradeReadiness()
	s.Out.Reset()
	s.steps++
	applied := s.Status.Applied
	s.previousRaftStatus = s.Status.Raft
	step := view.Step{Now: cl.now, Server: &s.Server, In: in, Before: &s.previousRaftStatus}
	cl.Checks.CallsArriving(&s.Server, in)
	cl.steppingServer = s
	s.Machine.Step(s.clock.Local(cl.now), in, &s.Out)
	cl.steppingServer = nil
	s.Status = s.Machine.Status()
	s.Deadline = s.Machine.Deadline()
	cl.Trace.Step(&s.Server)
	cl.tape.stepped(s, in, step.Before, applied)
	s.recordSnapshotInstalls(applied)
	s.releaseBallast()
	s.endRollbackExemptionIfCaughtUp()
	s.endRunIfRollbackUndetectable(in)
	cl.Checks.Output(step)
	if s.Out.Fatal != "" {
		s.stopForCorruption(s.Out.Fatal)
		return
	}
	if s.Status.Mending == "" { // the replica is not repairing its log
		s.observeStep(step)
	}
	if s.Status.Raft.Role != s.previousRaftStatus.Role {
		s.MarkImpaired(0)
	}
	if cl.Operators.active && cl.failure == nil {
		s.adoptMembers(s.Machine.Members())
		cl.Operators.handleReplies(s)
	}
	cl.Checks.Replying(step)
	cl.ServerRecorder.Stepped(cl.Checks, &s.Server, in)
	died := s.midwayCrash != nil && s.dropPartOfOutput()
	s.performOutput()
	if died {
		cl.Kill(s,
			time.Duration(cl.Dice.Draw(LifePurpose, uint64(s.ID), 1<<40|uint64(s.Life))%uint64(500*time.Millisecond)))
		return
	}
	if s.leaving && s.Out.Idle && cl.failure == nil {
		if s.pausedTerm != 0 {
			cl.Mark(coverage.ResignedLeader, s.Name)
		}
		s.closeStore()
		cl.Kill(s, s.downtime)
		return
	}
	if cl.failure == nil {
		s.scheduleTick()
	}
}

// observeStep passes a step to the checkers and coverage points, and reacts to the entries that it committed.
func (s *Server) observeStep(step view.Step) {
	cl := s.cluster
	known := len(s.cluster.Checks.Configs)
	cl.Checks.Stepped(step)
	cl.History.AddOperatorCommands(cl.Checks)
	cl.Operators.handleNewConfigs(cl.Checks.Configs[known-1:])
	s.updateExportBackoff(step.In)
	if m := cl.Overrides.Monitor; m != nil {
		m.Stepped(s, step.In)
	}
	cl.runCustomStepChecks(s, step.In)
	cl.watchDigests(s, step.In)
	cl.markStep(s, step)
}

// Resume ends a pause, and delivers the inputs that were queued during it.
func (s *Server) Resume() {
	// A server that the liveness phase keeps faulty stays paused.
	if s.cluster.Exiles.Holds(s.ID) {
		return
	}
	s.Paused = false
	s.WokeAt = s.cluster.now
	s.MarkImpaired(0)
	if s.frozenAt != 0 {
		s.clock.start -= s.clock.Local(s.cluster.now) - s.clock.Local(s.frozenAt)
		s.frozenAt = 0
	}
	inbox := s.inbox
	s.inbox = nil
	s.cluster.markResume(s, len(inbox))
	s.cluster.Tape.Tell(tape.Fact{Kind: tape.FactWoke, On: tape.Node(s.ID)})
	s.Take(replica.Tick{})
	slices.SortStableFunc(inbox, s.compareInboxOrder)
	for _, in := range inbox {
		if s.Up && s.cluster.failure == nil {
			s.Take(in)
		}
	}
}

// compareInboxOrder orders the inputs that arrived during a pause. Each connection keeps its own order, but connections
// are read in random order.
func (s *Server) compareInboxOrder(a, b replica.Input) int {
	turn := func(in replica.Input) uint64 {
		return s.cluster.Dice.Draw(shellPurpose, uint64(s.ID)<<32|uint64(s.Life), s.tickGeneration<<40|connKey(in))
	}
	return cmp.Compare(turn(a), turn(b))
}

// connKey identifies the connection on which an input arrived. It returns 0 for local inputs.
func connKey(in replica.Input) uint64 {
	switch in := in.(type) {
	case replica.Peer:
		return peerConnKey(in.Message.From)
	case replica.PeerDown:
		return peerConnKey(in.Peer)
	case replica.Calls:
		return 8 + uint64(in.List[0].Conn)
	case replica.Attach:
		return 8 + uint64(in.Conn)
	case replica.Ack:
		return 8 + uint64(in.Conn)
	case replica.Detach:
		return 8 + uint64(in.Conn)
	case replica.Hangup:
		return 8 + uint64(in.Conn)
	case replica.Taken:
		return 8 + uint64(in.Conn)
	}
	return 0
}

// peerConnKey returns a key that is below 8 or above all client keys.
func peerConnKey(id raft.ID) uint64 { return uint64(id%8 | id/8<<32) }

// NoTick means that no tick is scheduled. It can't be 0, because a deadline of 0 is valid and means immediately.
const NoTick = time.Duration(-1)

// scheduleTick schedules a Tick for the replica's deadline. Events can't be removed from the queue, so an outdated tick
// is ignored when it fires.
func (s *Server) scheduleTick() {
	d := s.Deadline
	if d == s.tickAt {
		return
	}
	s.tickAt = d
	s.tickGeneration++
	life := s.Life
	gen := s.tickGeneration
	s.cluster.After(s.clock.When(d, s.cluster.now), "tick", uint64(s.ID), func() {
		if s.Up && s.Life == life && s.tickGeneration == gen {
			s.tickAt = NoTick
			s.Take(replica.Tick{})
		}
	})
}

// Later calls do after d, unless this incarnation of the server has ended.
func (s *Server) Later(d time.Duration, name string, do func()) {
	life := s.Life
	s.cluster.After(d, name, uint64(s.ID), func() {
		if s.Up && s.Life == life {
			do()
		}
	})
}

// performOutput carries out the last step's Output, as a real server would.
func (s *Server) performOutput() {
	cl := s.cluster
	out := &s.Out
	for i := range out.Sends {
		if int(out.Sends[i].To) <= len(cl.Servers) { // otherwise a checker has just failed because of that member
			cl.send(&out.Sends[i])
		}
	}
	if out.Save != nil {
		s.save(out.Save)
	}
	for _, f := range out.Fetches {
		s.Later(s.readDelay(), "fetch", func() {
			if i := cl.Overrides.Interceptor; i != nil {
				i.BeginRead(s, func() { s.fetch(f) })
			} else {
				s.fetch(f)
			}
		})
	}
	s.handleSnapshotIO(out)
	s.runSearches(out)
	s.startPurge(out)
	if n := out.Scrub; n > 0 {
		s.Later(s.readDelay(), "scrub", func() { s.scrub(n) })
	}
	if len(out.Proofs)+len(out.Refreshes) > 0 { // before handlePasswords discards the calls' secrets
		cl.Hooks.CheckProofs(s, out)
	}
	s.handlePasswords(out)
	if len(out.FileJobs) > 0 {
		cl.Hooks.StartFileJobs(s, out)
	}
	s.answerTransfers(out)
	if len(out.Notifications) > 0 {
		cl.Hooks.SendNotifications(s, out)
	}
	if q := out.Clock; q != nil {
		s.Later(s.ShellDelay(), "clock-read", func() {
			s.Take(replica.ClockRead{Date: s.Date(), Offsets: s.zoneOffsets(q)})
		})
	}
	if len(out.Mails) > 0 {
		cl.Hooks.SendMails(s, out)
	}
	s.takeUpgradeBackup(out)
	if len(out.Attached)+len(out.Pushes)+len(out.Replies)+len(out.Cuts)+len(out.Closings) > 0 {
		cl.Hooks.SendToClients(s, out)
	}
	if observe := cl.Overrides.OnReplies; observe != nil {
		observe(out.Replies)
	}
}

// ShellDelay draws the latency of a short I/O operation.
func (s *Server) ShellDelay() time.Duration {
	s.shellDraws++
	return s.cluster.Dice.Roll(shellPurpose, uint64(s.ID)<<48|s.shellDraws).Between(10*time.Microsecond, timing.LongestRead)
}

// MarkImpaired tells the checkers that a fault or a role change may delay the server's responses for the next d.
func (s *Server) MarkImpaired(d time.Duration) {
	s.DisturbedUntil = max(s.DisturbedUntil, s.cluster.now+d)
}

// ElectedAt returns when the server last won an election.
func (s *Server) ElectedAt() time.Duration { return s.electedAt }

// IsLeaving reports whether a graceful shutdown is in progress.
func (s *Server) IsLeaving() bool { return s.leaving }

// Kept summarises the state that the server has saved and that its peers may have seen.
func (s *Server) Kept() replica.Kept { return s.kept }

// KnownMembers returns the newest committed configuration that the server knows, or nil before it joins.
func (s *Server) KnownMembers() *raft.Members { return s.knownMembers }
