package load

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// server is a simulated host with its disk.
type server struct {
	*Cluster
	id      raft.ID
	disk    *disk.Disk
	random  *plan.Roll
	process *process     // nil while the server is down
	fault   *activeFault // nil while the server is healthy
	links   [plan.MaxVoters + 1]stream
}

// process is one incarnation of a server.
type process struct {
	*server
	machine        *replica.Machine
	role           raft.Role
	began          time.Duration
	cpu            scheduler
	frozen         bool
	deferredEvents []func() // events that became due while the process was frozen

	storeWriter, reader goroutine // the goroutines that write to and read from the store
	senders, receivers  [plan.MaxVoters + 1]goroutine

	loop
	gateway
	heartbeatState
}

func newServer(c *Cluster, id raft.ID) *server {
	settings := chat.DefaultSettings()
	settings.OpenAuth = true
	settings.SendPerSec = 0
	store := disk.New(raft.Chain{}, store.Genesis(settings))
	return &server{Cluster: c, id: id, disk: store, random: c.newRandom(serverStream, int(id))}
}

// config returns the production configuration, except that the log is never compacted and the store is never scrubbed.
func (s *server) config() replica.Config {
	return replica.Config{
		Raft: raft.Config{
			ID: s.id, Voters: s.plan.VoterIDs(), Seed: s.random.Next(),
			Prefer: true, SlowSave: time.Second,
		},
		Epoch: 1, Level: chat.NewestLevel, KeepLog: 1 << 30, ScrubEvery: time.Hour, Share: 10,
		BusyDelay: 2 * time.Second, BroadcastBytes: 4 << 20, TakeBursts: true,
		ShortDelay: 100 * time.Millisecond,
	}
}

func (s *server) start() {
	s.must(s.disk.Reopen())
	recovered, err := s.disk.Recover()
	s.must(err)
	p := &process{server: s, began: s.now()}
	p.machine, err = replica.New(s.config().WithUnsetSafeguardsOff(), recovered, s.now())
	s.must(err)
	p.cpu = scheduler{after: p.after, idle: s.plan.Load.Processors}
	p.applied = recovered.Raft.Applied
	p.byID = map[replica.Conn]*connection{}
	s.process = p
	p.recordState()
	s.host.Tape.Tell(tape.Fact{Kind: tape.FactBorn, On: tape.Node(s.id), N: s.disk.Boot, M: uint64(s.disk.Last())})
	for _, id := range s.plan.VoterIDs() {
		p.enqueueInput(replica.Knows{Member: id, Level: chat.NewestLevel})
	}
	p.after(s.random.Between(0, heartbeatTick), p.tickHeartbeats)
}

// must panics on an error that only a bug can cause, because these disks never fail. The simulation reports the panic.
func (s *server) must(err error) {
	if err != nil {
		panic(fmt.Sprintf("n%d: %v", s.id, err))
	}
}

// exit ends the process, and the kernel closes its connections.
func (p *process) exit() {
	p.server.process = nil
	p.recordState()
	p.host.Tape.Tell(tape.Fact{Kind: tape.FactDied, On: tape.Node(p.id)})
	for _, conn := range p.connections {
		conn.reset()
	}
	for _, peer := range p.servers {
		p.transmit(peer, func(to *process) { to.peerDown(p.id) })
	}
}

// after schedules do, unless the process has exited by then. If the process is frozen at that time, do runs when it
// wakes.
func (p *process) after(d time.Duration, do func()) {
	p.host.After(d, "server", uint64(p.id), func() {
		switch {
		case p.server.process != p:
		case p.frozen:
			p.deferredEvents = append(p.deferredEvents, do)
		default:
			do()
		}
	})
}

func (p *process) wake() {
	p.frozen = false
	p.recordState()
	p.host.Tape.Tell(tape.Fact{Kind: tape.FactWoke, On: tape.Node(p.id)})
	for _, do := range p.deferredEvents {
		do()
	}
	p.deferredEvents = nil
}

// runOnCPU queues a job on a goroutine. cost is its CPU time on the reference machine.
func (p *process) runOnCPU(g *goroutine, cost time.Duration, done func()) {
	if p.phase == settingUp {
		cost = 0
	}
	p.cpu.add(g, p.scaledCost(cost), done)
}

func (s *server) scaledCost(cost time.Duration) time.Duration {
	return cost * 100 / time.Duration(s.plan.Load.Speed(s.id))
}

// randomDelay returns a random duration for a packet or a sync.
func (s *server) randomDelay(least, most plan.Span) time.Duration {
	if s.phase == settingUp {
		return time.Microsecond
	}
	return s.random.Between(time.Duration(least), time.Duration(most))
}

// sendToPeer sends a message to a peer. It costs CPU time on both sides.
func (p *process) sendToPeer(peer raft.ID, arrived func(to *process)) {
	if to := p.servers[peer-1]; to.process != nil {
		p.runOnCPU(&p.senders[peer], peerCost, func() { p.transmit(to, arrived) })
	}
}

func (s *server) transmit(peer *server, arrived func(to *process)) {
	s.host.Stats.Packets++
	to := peer.process
	network := &s.plan.Network
	if to == nil || s.hasFault(plan.Isolate) || peer.hasFault(plan.Isolate) {
		s.host.Stats.Lost++
		return
	}
	latency := s.randomDelay(network.DelayMin, network.DelayMax)
	to.after(s.links[peer.id].nextDelay(s.now(), latency), func() {
		to.runOnCPU(&to.receivers[s.id], peerCost, func() { arrived(to) })
	})
}

func (p *process) peerDown(peer raft.ID) {
	p.enqueueInput(replica.PeerDown{Peer: peer})
	p.failForwardedCommands(func(leader raft.ID) bool { return leader == peer })
}

// save occupies a processor, and then waits for the disk's sync.
func (p *process) save(s *store.Save) {
	p.host.Stats.Saves++
	if p.role.Kind == raft.Leader {
		p.recordEntries(s.Append)
	}
	p.checker.checkRowBacklog(p, s)
	sync := p.randomDelay(p.plan.Knobs.SaveMin, p.plan.Knobs.SaveMax)
	p.runOnCPU(&p.storeWriter, saveCost+multiply(len(s.Effects), rowCost), func() {
		p.after(sync, func() {
			saved, err := p.disk.Save(*s)
			p.must(err)
			p.enqueueInput(replica.Stored{Saved: saved})
		})
	})
}

func (p *process) fetch(f replica.Fetch) {
	p.runOnCPU(&p.reader, fetchCost, func() {
		rows, err := p.disk.Rows(f.Ranges)
		p.must(err)
		p.enqueueInput(replica.Fetched{ID: f.ID, Rows: rows})
	})
}

// recordState records the server's current state for the HTML report.
func (p *process) recordState() {
	t := p.host.Tape
	state := tape.Candidate
	switch {
	case t == nil:
		return
	case p.server.process != p:
		state = tape.Down
	case p.frozen:
		state = tape.Paused
	case p.role.Kind == raft.Leader:
		state = tape.Leader
	case p.role.Kind == raft.Follower:
		state = tape.Follower
	case p.role.Kind == raft.PreCandidate:
		state = tape.PreVote
	}
	o := tape.OutlineOf(t)
	o.States = append(o.States,
		tape.StateChange{Step: t.Here(), On: tape.Node(p.id), State: state, Term: uint64(p.role.Term)})
}

func (s *server) String() string {
	p := s.process
	if p == nil {
		return fmt.Sprintf("n%d is down", s.id)
	}
	available := multiply(s.plan.Load.Processors, max(1, s.now()-max(p.began, plan.LoadStart)))
	return fmt.Sprintf("n%d is a %v in term %d with %d tabs, and has been %d %% busy; "+
		"%d connections wait to be accepted, %d goroutines for a processor, %d inputs for the replica",
		s.id, p.role.Kind, p.role.Term, p.feeds, 100*p.cpu.busy/available,
		len(p.backlog), len(p.cpu.runnable), len(p.inbox)+len(p.fromClients))
}
