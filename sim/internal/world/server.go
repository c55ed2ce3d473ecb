package world

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/chatfuzz"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/disk"
	"parley/sim/internal/proofs"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Server simulates the machine that runs one replica. Its disk persists across the replica's incarnations.
type Server struct {
	w *World
	view.Server
	knownMembers       *raft.Members // the newest committed configuration that it knows; nil until it has joined
	previousRaftStatus raft.Status   // the Raft status before the last step
	contact            majorityContact
	exports            exportPause

	installed []installedSnapshot // snapshots installed by all incarnations

	frozenAt       time.Duration   // when the monotonic clock stopped; 0 if it is running
	inbox          []replica.Input // inputs that arrived during a pause
	clock          clock
	wall           wallClock
	deadline       time.Duration // the replica's next deadline, as of its last step
	tickAt         time.Duration // local time of the currently scheduled tick
	ticks          uint64        // generation of the scheduled tick, which invalidates earlier ones
	steps          uint64        // steps taken by all incarnations
	won            time.Duration // when it last won an election
	startedAt      time.Duration
	scarsAtOpen    int         // how many corrupt items the store had when it was last opened
	pausedTerm     raft.Term   // the term that it was leading when it was paused or stopped
	saveUnreported bool        // a save is durable, but the replica hasn't been told yet
	midwayCrash    *plan.Fault // an armed CrashMidway fault
	slowDiskFaults int         // the number of active slow-disk faults
	stalledDiskOps []func()    // disk operations that are waiting for a stall to end
	armedFaults    armedDiskFaults
	restarts       store.RestartBackoff
	// releasedBallast is how many bytes of its reserved disk space the server has freed since the disk began to fill.
	releasedBallast int64
	monitorsSpace   bool          // the server is polling its free disk space
	spacePolls      uint64        // the number of free-space polls so far
	had             []*disk.Image // the disk contents before each rollback
	catchUpIndex    raft.Index    // the last entry that was committed before its latest rollback
	rollback        rollback
	dials           dialResults
	contacts        peerContacts
	// absent is the saved list of long-absent voters, which the next start passes in replica.Config.Absent.
	absent    []raft.ID
	downgrade downgrade
	versions  versionHistory
	known     known // what it has seen of its peers; survives restarts
	// kept summarises the state that the server has saved and that its peers may have seen.
	kept                   replica.Kept
	leaving                bool          // a graceful shutdown is in progress
	downtime               time.Duration // how long it stays down after a graceful shutdown
	saves                  uint64
	saving                 tape.PacketID // the ID of the save in flight
	shellDraws             uint64        // counts the random draws for I/O delays
	conns                  []*stream
	passwords              map[call]passwords
	spools                 map[uint64]*store.Held // snapshots exported by this incarnation
	transfers              transfers              // this incarnation's uploads, downloads, imports and posts
	lastStagingIncarnation int                    // the last incarnation that staged a snapshot chunk

	fetchesBlockedUntil time.Duration // file fetches from peers are delayed until this time
	unmountedUntil      time.Duration // the attachment volume is unmounted until this time
	unreachableUntil    time.Duration // followers can't forward commands to this server until this time
	purgesFailUntil     time.Duration // purges fail until this time
	untaken             time.Duration // when a client last consumed a long response
	waitingForScrub     []func()      // if non-nil, snapshot completions queue here until the scrubber has run
}

type call struct {
	conn replica.Conn
	id   uint64
}

// passwords are the secrets that came with a call.
type passwords struct {
	old, new string
	proof    *proofs.Proof
}

// start starts a new incarnation of the replica.
func (s *Server) start() {
	w := s.w
	// A server that the liveness phase keeps faulty stays down.
	if s.Up || s.Halted != "" || w.exiles.holds(s.ID) {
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
	r := w.dice.Roll(clockPurpose, uint64(s.ID)<<16|uint64(s.Life))
	s.clock = clock{start: r.Between(time.Second, time.Hour), since: w.now,
		ppm: int64(r.UpTo(2*w.Plan.Knobs.DriftPpm+1) - w.Plan.Knobs.DriftPpm)}
	cfg := w.config(s)
	cfg.StaleFor = time.Duration(w.Plan.Knobs.StaleFor)
	cfg.SurveyWait = s.surveyWait()
	s.configureAbsent(&cfg)
	s.configureRaise(&cfg)
	cfg.CutOff = s.restoreContact()
	machine, err := replica.New(cfg.WithUnsetSafeguardsOff(), rec, s.clock.local(w.now))
	if err != nil && s.upgradeIfTooOld() {
		return
	}
	if err != nil {
		w.Mark(coverage.RefusedDamaged, s.Name)
		s.halt("recover: " + err.Error())
		return
	}
	w.MarkIf(rec.Condemned, coverage.StartedDamaged, s.Name)
	w.MarkIf(rec.Verdict == store.EntryDamaged, coverage.StartedWithCorruptEntries, s.Name)
	w.MarkIf(machine.Status().Mending != "", coverage.EntriesMissed, s.Name)
	s.Machine = machine
	s.Up = true
	s.Paused = false
	s.frozenAt = 0
	s.leaving = false
	s.inbox = nil
	s.conns = nil
	s.passwords = map[call]passwords{}
	s.spools = map[uint64]*store.Held{}
	s.exports = exportPause{}
	s.startedAt = w.now
	s.dials = dialResults{}
	s.contacts = peerContacts{}
	s.saveUnreported = false
	s.midwayCrash = nil
	s.Status = replica.Status{}
	s.FirstCommit = 0
	s.tickAt = noTick
	w.Checks.ServerStarted(&s.Server)
	w.tape.Tell(tape.Fact{Kind: tape.FactBorn, On: tape.Node(s.ID), N: uint64(s.Life), M: uint64(s.Disk.Last())})
	s.noteVersion()
	w.markRestart(s)
	s.transfers = transfers{}
	s.scanFiles()
	s.restoreKnownLevels()
	w.greet(s)
	s.giveSpareKey()
	if !s.Up {
		return
	}
	if s.monitorsSpace {
		s.take(s.freeSpaceReport())
	}
	if s.Up { // any of the first steps may crash the server
		s.take(replica.Tick{})
	}
	if s.Up {
		s.keepDialling()
	}
	if s.Up && cfg.AbsentAfter != 0 {
		s.saveAbsentPeriodically()
	}
}

// config returns the configuration for a server's new incarnation.
func (w *World) config(s *Server) replica.Config {
	cfg := replica.Config{
		Raft: raft.Config{
			ID: s.ID, Voters: w.Plan.VoterIDs(), Chain: w.chain, MaxAppendBytes: w.Plan.Knobs.MaxAppend,
			MaxInflight: w.Plan.Knobs.MaxInflight, MaxUncommitted: w.Plan.Knobs.MaxUncommitted,
			Seed:   w.dice.Draw(lifePurpose, uint64(s.ID), uint64(s.Life)),
			Joined: s.Joined != nil, Prefer: w.Plan.Prefer, SlowSave: time.Duration(w.Plan.Knobs.SlowSave),
		},
		Self: s.Self, Moved: s.Moved && s.Joined == nil,
		Epoch: w.epoch, Fork: w.forkIndex(), KeepEntries: w.Plan.Knobs.KeepEntries,
		EffectDelay: time.Duration(w.Plan.Knobs.Effects),
		Chunk:       w.Plan.Knobs.SnapshotChunk, SoftSpace: softSpace, HardSpace: hardSpace, Older: s.levelsBehind(),
		DigestEvery: w.Plan.Knobs.DigestEvery, ScrubEvery: w.scrubEvery(),
		OpenCalls: maxOpenCalls, AnswerBytes: answerMemory, TakeWithin: 300 * time.Millisecond, Share: 2,
		KeepAway: time.Duration(w.Plan.Knobs.KeepAway), Level: s.foundedLevel(), Sizes: w.Plan.Knobs.Sizes,
		FileGrace: fileGrace, FileWait: w.fileWait(), FileCache: w.fileCache(),
		PurgeAfter: time.Duration(w.Plan.Knobs.PurgeAfter),
		BusyDelay:  time.Duration(w.Plan.Knobs.BusyDelay), ShortDelay: time.Duration(w.Plan.Knobs.ShortDelay),
		BroadcastBytes: w.Plan.Knobs.BroadcastBytes, TakeBursts: w.Plan.Knobs.TakeBursts,
		StallAfter: time.Duration(w.Plan.Knobs.StallAfter),
		DrainAbove: 1, DrainEvery: time.Duration(w.Plan.Knobs.DrainEvery),
		Limits: w.Plan.Knobs.Limits, KeepLog: w.Plan.Knobs.KeepLog, Feeds: w.Plan.Knobs.Feeds,
	}
	s.StallAfter = cfg.StallAfter
	if w.crowd != nil { // the epilogue sends many calls at once, so use the production limits
		cfg.OpenCalls = 0
		cfg.AnswerBytes = 0
		cfg.Share = 0
	}
	return cfg
}

// crash ends the incarnation. Memory is lost, the in-flight save is either kept whole or lost, and connections break.
func (s *Server) crash() {
	if !s.Up {
		return
	}
	w := s.w
	s.Up = false
	w.markCrash(s)
	s.saveContact()
	s.forgetUnsavedSightings()
	there := w.dice.Draw(diskPurpose, uint64(s.ID)<<16|uint64(s.Life), 0)&1 == 0
	if w.Plan.Still {
		there = w.still.has(s.saving, plan.Keep)
	}
	w.tape.died(s, there)
	if err := s.Disk.Crash(there); err != nil {
		w.fail("disk", "n%d: %v", s.ID, err)
	}
	s.Disk.TruncateStaged(w.dice.Roll(diskPurpose, 1<<62|uint64(s.ID)<<16|uint64(s.Life)))
	w.Checks.Crashed(&s.Server)
	for _, c := range s.conns {
		c.breakOff()
	}
	s.Machine = nil
	s.conns = nil
	s.inbox = nil
	s.waitingForScrub = nil
	for _, p := range w.Servers {
		if p == s {
			continue
		}
		if w.Plan.Network.Streams {
			w.resetLink(w.link(s.ID, p.ID))
			w.resetLink(w.link(p.ID, s.ID))
		}
		if p.Up && w.open(s.ID, p.ID) {
			w.hint(p, s.ID, 5*time.Millisecond,
				w.dice.Roll(shellPurpose, uint64(s.ID)<<8|uint64(p.ID)|uint64(s.Life)<<16))
		}
	}
}

// take passes an input to the replica, unless the jobs epilogue holds it back.
func (s *Server) take(in replica.Input) {
	if jobs := s.w.jobs; jobs != nil {
		jobs.take(s, in)
	} else {
		s.step(in)
	}
}

// step steps the replica, runs the checkers and performs its output.
func (s *Server) step(in replica.Input) {
	if s.Paused {
		s.inbox = append(s.inbox, in)
		return
	}
	w := s.w
	if w.noMachineFor(s, in) {
		return
	}
	s.flagUnknownZones(in)
	s.contacts.record(w, in)
	s.noteReadiness()
	s.Out.Reset()
	s.steps++
	applied := s.Status.Applied
	s.previousRaftStatus = s.Status.Raft
	step := view.Step{Now: w.now, Server: &s.Server, In: in, Before: &s.previousRaftStatus}
	w.Checks.CallsArriving(&s.Server, in)
	w.steppingServer = s
	s.Machine.Step(s.clock.local(w.now), in, &s.Out)
	w.steppingServer = nil
	s.Status = s.Machine.Status()
	s.deadline = s.Machine.Deadline()
	w.trace.step(s)
	w.tape.stepped(s, in, step.Before, applied)
	s.noteInstalls(applied)
	s.releaseBallast()
	s.noteCaughtUp()
	s.excuseRollback(in)
	w.Checks.Output(step)
	if s.Out.Fatal != "" {
		s.stopForCorruption(s.Out.Fatal)
		return
	}
	if s.Status.Mending == "" {
		s.observeStep(step)
	}
	if s.Status.Raft.Role != s.previousRaftStatus.Role {
		s.markImpaired(0)
	}
	if w.operators.active && w.failure == nil {
		s.adoptMembers(s.Machine.Members())
		w.answerOperators(s)
	}
	w.Checks.Replying(step)
	w.recording.stepped(s, in)
	died := s.midwayCrash != nil && s.dieMidway()
	s.performOutput()
	if died {
		w.kill(s,
			time.Duration(w.dice.Draw(lifePurpose, uint64(s.ID), 1<<40|uint64(s.Life))%uint64(500*time.Millisecond)))
		return
	}
	if s.leaving && s.Out.Idle && w.failure == nil {
		if s.pausedTerm != 0 {
			w.Mark(coverage.ResignedLeader, s.Name)
		}
		s.closeStore()
		w.kill(s, s.downtime)
		return
	}
	if w.failure == nil {
		s.scheduleTick()
	}
}

// observeStep passes a step to the checkers and coverage points, and reacts to the entries that it committed.
func (s *Server) observeStep(step view.Step) {
	w := s.w
	known := len(s.w.Checks.Configs)
	w.Checks.Stepped(step)
	w.recordOperators()
	w.handleNewConfigs(w.Checks.Configs[known-1:])
	s.updateExportPause(step.In)
	w.lively(s, step.In)
	w.runCustomStepChecks(s, step.In)
	w.watchDigests(s, step.In)
	w.markStep(s, step)
}

func (s *Server) resume() {
	// A server that the liveness phase keeps faulty stays paused.
	if s.w.exiles.holds(s.ID) {
		return
	}
	s.Paused = false
	s.WokeAt = s.w.now
	s.markImpaired(0)
	if s.frozenAt != 0 {
		s.clock.start -= s.clock.local(s.w.now) - s.clock.local(s.frozenAt)
		s.frozenAt = 0
	}
	inbox := s.inbox
	s.inbox = nil
	s.w.markResume(s, len(inbox))
	s.w.tape.Tell(tape.Fact{Kind: tape.FactWoke, On: tape.Node(s.ID)})
	s.take(replica.Tick{})
	slices.SortStableFunc(inbox, s.compareInboxOrder)
	for _, in := range inbox {
		if s.Up && s.w.failure == nil {
			s.take(in)
		}
	}
}

// compareInboxOrder orders the inputs that arrived during a pause. Each connection keeps its own order, but connections
// are read in random order.
func (s *Server) compareInboxOrder(a, b replica.Input) int {
	turn := func(in replica.Input) uint64 {
		return s.w.dice.Draw(shellPurpose, uint64(s.ID)<<32|uint64(s.Life), s.ticks<<40|connKey(in))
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

// noTick means that no tick is scheduled. It can't be 0, because a deadline of 0 is valid and means immediately.
const noTick = time.Duration(-1)

func (s *Server) scheduleTick() {
	d := s.deadline
	if d == s.tickAt {
		return
	}
	s.tickAt = d
	s.ticks++
	life := s.Life
	gen := s.ticks
	s.w.After(s.clock.when(d, s.w.now), "tick", uint64(s.ID), func() {
		if s.Up && s.Life == life && s.ticks == gen {
			s.tickAt = noTick
			s.take(replica.Tick{})
		}
	})
}

// later calls do after d, unless this incarnation of the server has ended.
func (s *Server) later(d time.Duration, name string, do func()) {
	life := s.Life
	s.w.After(d, name, uint64(s.ID), func() {
		if s.Up && s.Life == life {
			do()
		}
	})
}

// performOutput carries out the last step's Output, as a real server would.
func (s *Server) performOutput() {
	w := s.w
	out := &s.Out
	for i := range out.Sends {
		if int(out.Sends[i].To) <= len(w.Servers) { // otherwise a checker has just failed because of that member
			w.send(&out.Sends[i])
		}
	}
	if out.Save != nil {
		s.save(out.Save)
	}
	for _, f := range out.Fetches {
		s.later(s.readDelay(), "fetch", func() { s.atStage(chatfuzz.Reads, "a read of the store", func() { s.fetch(f) }) })
	}
	s.handleSnapshotIO(out)
	s.runSearches(out)
	s.startPurge(out)
	if n := out.Scrub; n > 0 {
		s.later(s.readDelay(), "scrub", func() { s.scrub(n) })
	}
	s.checkProofs(out)
	s.handlePasswords(out)
	s.startFileJobs(out)
	s.answerTransfers(out)
	s.sendNotifications(out)
	s.sendMails(out)
	s.takeBackup(out)
	s.toClients(out)
	w.degradation.noteReplies(out.Replies)
}

func (s *Server) shellDelay() time.Duration {
	s.shellDraws++
	return s.w.dice.Roll(shellPurpose, uint64(s.ID)<<48|s.shellDraws).Between(10*time.Microsecond, timing.LongestRead)
}

// areHashersBusy reports whether the password workers turn a request away.
func (s *Server) areHashersBusy(request uint64) bool {
	w := s.w
	return !w.healed && w.Roll("busy hashers", uint64(s.ID)<<48|request).Ppm(w.Plan.Knobs.BusyHashersPpm)
}

// handlePasswords simulates a real server's password workers. The fake hash is cheap, and is salted so that two hashes
// of one password differ.
func (s *Server) handlePasswords(out *replica.Output) {
	for _, v := range out.Verifies {
		p := s.passwords[call{v.Conn, v.Call}]
		ok := v.Hash != "" && verify(v.Hash, p.old)
		s.later(s.shellDelay()+time.Duration(s.w.Plan.Knobs.Hashing), "verified", func() {
			isBusy := s.areHashersBusy(v.ID)
			s.take(replica.Verified{ID: v.ID, OK: ok && !isBusy, Busy: isBusy})
		})
	}
	for _, h := range out.Hashes {
		p := s.passwords[call{h.Conn, h.Call}]
		s.shellDraws++
		hash := fmt.Sprintf("%x$%s", s.w.dice.Draw(shellPurpose, uint64(s.ID)<<56, s.shellDraws), p.new)
		s.later(s.shellDelay()+time.Duration(s.w.Plan.Knobs.Hashing), "hashed", func() {
			s.take(replica.Hashed{ID: h.ID, Hash: hash, Busy: s.areHashersBusy(h.ID)})
		})
	}
	for _, f := range out.Forget {
		delete(s.passwords, call{f.Conn, f.Call})
	}
}

func verify(hash, password string) bool {
	if token, ok := chat.TokenOf(hash); ok {
		return password == check.BotSecretFor(token)
	}
	for i := range hash {
		if hash[i] == '$' {
			return hash[i+1:] == password
		}
	}
	return false
}

// saveContact records the time since the last majority contact when an incarnation ends.
func (s *Server) saveContact() {
	c := &s.contact
	c.diedAt = s.clock.local(s.w.now)
	c.downSince = s.w.now
	c.kept = s.Machine.TimeWithoutQuorum(c.diedAt)
}

// markImpaired tells the checkers that the server is impaired for the next d.
func (s *Server) markImpaired(d time.Duration) { s.DisturbedUntil = max(s.DisturbedUntil, s.w.now+d) }

// ask passes a call to the server immediately. Only the checkers observe the response.
func (s *Server) ask(c replica.Call) {
	s.w.calls++
	c.Conn = farAhead
	c.ID = s.w.calls
	c.Date = s.date()
	s.take(replica.Calls{List: []replica.Call{c}})
}

// Call makes a call without a connection.
func (s *Server) Call(call replica.Call) {
	if s.Up {
		s.later(0, "operate", func() { s.take(replica.Calls{List: []replica.Call{call}}) })
	}
}

// sendVoid sends the server a Void, a command that has no effect, from a device and with the given sequence number.
func (s *Server) sendVoid(d *check.Device, dseq uint64) {
	s.ask(replica.Call{Device: d.ID, Token: d.Token, DSeq: dseq, Command: chat.Void{}})
}

// majorityContact is a server's persistent record of its last contact with a majority.
type majorityContact struct {
	// kept is how long the server has been without contact with a majority. The next start passes it in Config.CutOff.
	kept      time.Duration
	diedAt    time.Duration // the server's monotonic clock when the last incarnation ended
	downSince time.Duration // the simulation time when the last incarnation ended
}

// restoreContact returns how long a restarting server has been without contact with a majority (Config.CutOff),
// including the time that it was down.
func (s *Server) restoreContact() (cutOff time.Duration) {
	c := &s.contact
	down := s.w.now - s.contact.downSince
	s.w.Checks.ClockShifted(&s.Server, s.clock.local(s.w.now)-down-c.diedAt)
	c.kept += down
	c.diedAt = s.clock.local(s.w.now)
	c.downSince = s.w.now
	return c.kept
}

// Operate sends the server an operator command. Only the checkers observe the response.
func (s *Server) Operate(r *plan.Roll, cmd chat.Command) {
	s.Call(replica.Call{ID: r.Next(), Date: s.date(), Query: replica.Operate{Command: cmd}})
}
