package load

import (
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/tape"
)

// loop models the goroutine that steps the replica, as in realnet/loop.go. A round takes the queued inputs, and its
// outputs are sent once the round's CPU time has elapsed.
type loop struct {
	stepper           goroutine
	inRound           bool
	inbox             []replica.Input // inputs from peers and the disk, which take priority
	fromClients       []replica.Input
	commands          []replica.Call // commands that are waiting to be proposed as a group
	nextBatchAt       time.Duration
	tickDeferredUntil time.Duration // while not 0, an overdue Tick is deferred until this time
	timer             earliestTimer
	out               replica.Output
	applied           raft.Index
	appliedAt         []time.Duration // when each entry was applied, starting with the first
	feeds             int
}

// These constants mirror realnet's event loop and its batching of commands.
const (
	roundLimit        = 1024
	stalledAfter      = 20 * time.Millisecond
	grace             = 10 * time.Millisecond
	spacingPerSession = 15 * time.Microsecond
	maxGroupSpacing   = 25 * time.Millisecond
	groupAge          = 5 * time.Millisecond
)

// entry holds what the simulator needs to know about a log entry.
type entry struct {
	events int // number of events that applying the entry adds to feeds
}

func (p *process) enqueueInput(in replica.Input) {
	p.inbox = append(p.inbox, in)
	p.beginRound()
}

func (p *process) enqueueClientInput(in replica.Input) {
	p.fromClients = append(p.fromClients, in)
	p.beginRound()
}

func (p *process) call(c replica.Call) { p.enqueueClientInput(replica.Calls{List: []replica.Call{c}}) }

func (p *process) beginRound() {
	if !p.inRound {
		p.inRound = true
		p.runOnCPU(&p.stepper, 0, p.round)
	}
}

func (p *process) round() {
	taken := min(len(p.fromClients), roundLimit)
	inputs := append(p.inbox, p.fromClients[:taken]...)
	p.inbox = nil
	p.fromClients = p.fromClients[taken:]
	for _, in := range inputs {
		if calls, ok := in.(replica.Calls); ok && calls.List[0].Command != nil {
			p.commands = append(p.commands, calls.List...)
		} else {
			p.step(in)
		}
	}
	p.proposeBatch()
	p.tick()
	cost := roundCost + multiply(len(inputs), inputCost) + multiply(len(p.out.Pushes), pushCost)
	p.runOnCPU(&p.stepper, cost+multiply(p.countNewEvents(), eventCost), p.endRound)
}

func (p *process) step(in replica.Input) {
	sent := len(p.out.Sends)
	p.machine.Step(p.now(), in, &p.out)
	p.checker.stepped(p, in, p.out.Sends[sent:])
	if role := p.machine.Role(); role != p.role {
		p.checker.roleChanged(p, role)
		p.role = role
		p.recordState()
		p.host.Tape.Tell(tape.Fact{
			Kind: tape.FactRole, On: tape.Node(p.id), To: tape.Node(role.Leader), N: uint64(role.Term),
			M: uint64(role.Kind),
		})
		p.failForwardedCommands(func(leader raft.ID) bool { return role.Leader != 0 && role.Leader != leader })
	}
}

func (p *process) proposeBatch() {
	if len(p.commands) == 0 || p.now() < p.nextBatchAt {
		return
	}
	p.step(replica.Calls{List: p.commands})
	if p.role.Kind == raft.Leader && p.phase != settingUp {
		p.nextBatchAt = p.now() + groupAge
		if len(p.commands) > 1 {
			p.nextBatchAt = p.now() + min(multiply(len(p.byID), spacingPerSession), maxGroupSpacing)
		}
	}
	p.commands = nil
}

// tick delivers a Tick if one is due. After a stall, it first lets the process handle the messages that arrived in the
// meantime, so that it doesn't suspect healthy peers.
func (p *process) tick() {
	switch now, due := p.now(), p.machine.Deadline(); {
	case now < due:
		p.tickDeferredUntil = 0
	case p.tickDeferredUntil == 0 && now > due+stalledAfter:
		p.tickDeferredUntil = now + grace
	case now >= p.tickDeferredUntil:
		p.tickDeferredUntil = 0
		p.step(replica.Tick{})
	}
}

// countNewEvents returns the number of events in the entries that this round has applied.
func (p *process) countNewEvents() (n int) {
	status := p.machine.Status()
	for ; p.applied < status.Applied && int(p.applied) < len(p.log); p.applied++ {
		n += p.log[p.applied].events
	}
	for len(p.appliedAt) < int(status.Applied) {
		p.appliedAt = append(p.appliedAt, p.now())
	}
	p.feeds = status.Feeds
	p.host.Stats.Committed = max(p.host.Stats.Committed, uint64(status.Applied))
	return n
}

func (p *process) recordEntries(entries []raft.Entry) {
	for _, e := range entries {
		for len(p.log) < int(e.Index) {
			p.log = append(p.log, entry{})
		}
		p.log[e.Index-1] = entry{}
		if e.Kind != raft.Command {
			continue
		}
		request, err := store.DecodeRequest(e.Data)
		p.must(err)
		if send, ok := request.Command.(chat.Send); ok {
			p.log[e.Index-1].events = len(p.roomNamed(send.To).members)
		}
	}
}

func (p *process) endRound() {
	out := &p.out
	if out.Fatal != "" {
		p.host.Fail("halt", "n%d halted, although its data is intact: %s", p.id, out.Fatal)
		return
	}
	for _, m := range out.Sends {
		p.sendToPeer(m.To, func(to *process) { to.enqueueInput(replica.Peer{Message: &m}) })
	}
	if out.Save != nil {
		p.save(out.Save)
	}
	for _, f := range out.Fetches {
		p.fetch(f)
	}
	p.sendToClients(out)
	p.announceLosses()
	if out.Idle {
		p.runOnCPU(&p.writer, 0, p.stopped) // queued behind the frames that are still to be written
	}
	out.Reset()
	p.inRound = false
	p.scheduleNextRound()
}

func (p *process) scheduleNextRound() {
	due := max(p.machine.Deadline(), p.tickDeferredUntil)
	if len(p.commands) > 0 {
		due = min(due, p.nextBatchAt)
	}
	switch {
	case len(p.inbox)+len(p.fromClients) > 0 || due <= p.now():
		p.beginRound()
	case p.timer.set(p.now(), due):
		p.after(due-p.now(), func() {
			if p.timer.fires(due) {
				p.beginRound()
			}
		})
	}
}
