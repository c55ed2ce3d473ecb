package logsurvey

import (
	"slices"
	"time"

	"parley/core/raft"
)

// Promises lets a server restart without waiting for voters that have long been absent. It does so with time-limited
// promises to ignore those voters. Promises makes and honours this server's promises and holds those of its peers, for
// the whole run of the server. The package comment describes the protocol under "Skipping the wait".
type Promises struct {
	cfg         PromiseConfig
	contacts    []peerContact
	nextRoundAt time.Duration

	// currentPromise is the promise to ignore absent voters that this server is ready to make. Its Absent list is empty
	// if there is none.
	currentPromise Pledge
	obligations    []obligation // the promises that this server has sent and must still honour
	storedAbsent   []raft.ID    // the absent servers that are saved on disk for the next start
	dateMs         int64        // the wall clock, as of the latest call of Stored

	// inheritedAbsent lists the voters that the previous run may have promised to ignore. It is cleared when that
	// promise expires or all peers that may hold it have responded.
	inheritedAbsent []raft.ID
	inheritedUntil  time.Duration
}

// PromiseConfig configures Promises.
type PromiseConfig struct {
	Self        raft.ID
	Run         uint64        // identifies this run of the server
	AbsentAfter time.Duration // how long a voter must be silent before it counts as absent
	// Duration is how long a promise to ignore absent voters binds the server that made it.
	Duration  time.Duration
	Inherited []raft.ID // the servers that the previous run may have promised to ignore
	// StartedMs is the wall clock, in Unix milliseconds, at some time after the previous run of this server ended.
	StartedMs int64
}

// UnknownAbsent in PromiseConfig.Inherited means that the saved list was missing or unreadable, so any peer may have
// been on it.
const UnknownAbsent raft.ID = 0

// Pledge is a server's promise to ignore the absent voters. It is immutable.
type Pledge struct {
	Absent []raft.ID
	// Term and Last are the sender's term and last log entry at some moment, since which it has heard nothing from the
	// absent voters.
	Term raft.Term
	Last raft.Mark
	// DateMs is the sender's wall clock at or before the moment from which the promise's duration counts.
	DateMs int64
}

// Notice is a message that renews or withdraws the sender's promise to ignore absent voters. It also tells
// the peer which servers the sender is waiting for. It is immutable.
type Notice struct {
	Clock time.Duration // the sender's monotonic clock
	// EchoRun and Echo acknowledge the latest notice that the sender has received from this peer. They repeat that
	// notice's run ID and Clock.
	EchoRun  uint64
	Echo     time.Duration
	Pledge   *Pledge   // replaces the previous promise; nil withdraws it
	Awaited  []raft.ID // the servers for which the sender is delaying an election
	Response bool
}

// obligation requires this server to ignore an absent voter, because it has promised that to a peer (the holder). It
// ends when it expires or when the holder acknowledges a later notice.
type obligation struct {
	holder, absent raft.ID
	sentAt, until  time.Duration
}

// peerContact is what this server knows about one peer's liveness, restarts and promises.
type peerContact struct {
	id raft.ID
	// earliestAbsentAt is the earliest time at which the peer can count as absent, which is AbsentAfter after its last
	// message.
	earliestAbsentAt time.Duration

	// While the failure detector lists the peer, absentAt is when it starts to count as absent. That time is kept until
	// suspectUntil, because the detector's list briefly empties when the leader changes.
	absentAt, suspectUntil time.Duration

	// run identifies the peer's current run, and changes whenever the peer restarts.
	run      uint64
	runSince time.Duration // when this server first heard from that run
	// previousPromise is the promise to ignore absent voters that the peer made before its last restart. It is nil
	// unless that promise was still in force when the new run first made contact.
	previousPromise *Pledge

	latestNotice   *Notice // the latest notice from the current run
	receivedAt     time.Duration
	receivedDateMs int64
}

// Each of these constants divides PromiseConfig.Duration to give a period.
const (
	roundsPerDuration = 40
	// After the failure detector last listed a peer, the peer stays suspected for the promise duration divided by this
	// number.
	suspicionDivisor  = 4
	clockDriftDivisor = 10 // a promise is trusted for one tenth less time than it binds its sender
)

// NewPromises returns the promise state of a server that has just started.
func NewPromises(cfg PromiseConfig, now time.Duration) Promises {
	return Promises{cfg: cfg, inheritedAbsent: cfg.Inherited, inheritedUntil: now + cfg.Duration}
}

// Clone returns an independent copy.
func (p Promises) Clone() Promises {
	p.contacts = slices.Clone(p.contacts)
	p.obligations = slices.Clone(p.obligations)
	return p
}

func (p *Promises) findOrAddContact(id raft.ID) *peerContact {
	for i := range p.contacts {
		if p.contacts[i].id == id {
			return &p.contacts[i]
		}
	}
	p.contacts = append(p.contacts, peerContact{id: id})
	return &p.contacts[len(p.contacts)-1]
}

func (p *Promises) trustedDuration() time.Duration {
	return p.cfg.Duration - p.cfg.Duration/clockDriftDivisor
}

// RecordMessage records any message from a peer. It must be called before the message takes effect.
func (p *Promises) RecordMessage(id raft.ID, now time.Duration) {
	c := p.findOrAddContact(id)
	c.earliestAbsentAt = now + p.cfg.AbsentAfter
	c.suspectUntil = 0
	if slices.Contains(p.currentPromise.Absent, id) {
		p.currentPromise = Pledge{}
		p.nextRoundAt = now
	}
}

// Ignores reports whether this server has promised to ignore a peer.
func (p *Promises) Ignores(id raft.ID, now time.Duration) bool {
	for _, b := range p.obligations {
		if b.absent == id && now < b.until {
			return true
		}
	}
	return now < p.inheritedUntil && (slices.Contains(p.inheritedAbsent, id) || slices.Contains(p.inheritedAbsent, UnknownAbsent))
}

// RoundAt returns when the next Round is due, and whether there is enough to do to justify a timer.
func (p *Promises) RoundAt() (at time.Duration, isBusy bool) {
	return p.nextRoundAt, len(p.currentPromise.Absent)+len(p.obligations)+len(p.inheritedAbsent) > 0
}

// Round updates the list of absent voters, and returns the peers that need a notice. lost is the failure detector's
// list, refusing lists the peers that refuse connections, and term and last describe this server.
func (p *Promises) Round(now time.Duration, members *raft.Members, lost, refusing []raft.ID, term raft.Term,
	last raft.Mark) (notify []raft.ID) {
	p.nextRoundAt = now + p.cfg.Duration/roundsPerDuration
	p.obligations = slices.DeleteFunc(p.obligations, func(b obligation) bool { return now >= b.until })
	if now >= p.inheritedUntil || len(p.unconfirmedHolders(members)) == 0 {
		p.inheritedAbsent = nil
	}
	absent := p.findAbsent(now, members, lost, refusing)
	mayHold := func(id raft.ID) bool { return members.Votes(id) && len(absent) > 0 && !slices.Contains(absent, id) }
	switch {
	case !slices.ContainsFunc(p.contacts, func(c peerContact) bool { return mayHold(c.id) && c.latestNotice != nil }):
		// Make no promise until a peer that could hold it has sent a notice. The peers' versions may be too old to hold
		// one, and a promise that is never sent must not bind the next run.
		p.currentPromise = Pledge{}
	case !slices.Equal(absent, p.currentPromise.Absent):
		p.currentPromise = Pledge{Absent: absent, Term: term, Last: last}
	}
	p.Stored(p.storedAbsent, p.dateMs)
	for _, id := range members.IDs() {
		holds := slices.ContainsFunc(p.obligations, func(b obligation) bool { return b.holder == id })
		if id != p.cfg.Self && (mayHold(id) || holds || slices.Contains(p.unconfirmedHolders(members), id)) {
			notify = append(notify, id)
		}
	}
	return notify
}

// findAbsent returns the absent voters, but only if a promise about them is both useful and safe.
func (p *Promises) findAbsent(now time.Duration, members *raft.Members, lost, refusing []raft.ID) (absent []raft.ID) {
	for _, id := range lost {
		c := p.findOrAddContact(id)
		p.markSuspected(c, now, now+p.cfg.AbsentAfter)
		if members.Votes(id) && now >= max(c.absentAt, c.earliestAbsentAt) {
			absent = append(absent, id)
		}
	}
	quorumWithAbsent := members.Quorum(func(id raft.ID) bool { return id == p.cfg.Self || slices.Contains(absent, id) })
	surveyWouldWait := members.Votes(p.cfg.Self) && quorumWithAbsent && !containsAll(refusing, absent)
	// The remaining voters must form a quorum. Otherwise a later run could finish comparing logs without contacting any
	// peer that holds the promise.
	quorumWithHolders := members.Quorum(func(id raft.ID) bool { return !slices.Contains(absent, id) })
	if !surveyWouldWait || !quorumWithHolders {
		return nil
	}
	return absent
}

func (p *Promises) markSuspected(c *peerContact, now, absentAt time.Duration) {
	if now >= c.suspectUntil || absentAt < c.absentAt {
		c.absentAt = absentAt
	}
	c.suspectUntil = now + p.cfg.Duration/suspicionDivisor
}

// unconfirmedHolders returns the voters that may still hold a promise of the previous run.
func (p *Promises) unconfirmedHolders(members *raft.Members) (ids []raft.ID) {
	if len(p.inheritedAbsent) == 0 {
		return nil
	}
	for _, id := range members.IDs() {
		if id == p.cfg.Self || !members.Votes(id) || slices.Contains(p.inheritedAbsent, id) {
			continue
		}
		c := p.findOrAddContact(id)
		hasResponded := c.latestNotice != nil && c.latestNotice.EchoRun == p.cfg.Run
		if !hasResponded {
			ids = append(ids, id)
		}
	}
	return ids
}

// Blockers returns the peers that must still confirm the withdrawal of this server's promise to ignore a voter that has
// now returned.
func (p *Promises) Blockers(now time.Duration, members *raft.Members) (ids []raft.ID) {
	hasReturned := func(id raft.ID) bool { return now < p.findOrAddContact(id).earliestAbsentAt }
	if slices.Contains(p.inheritedAbsent, UnknownAbsent) || slices.ContainsFunc(p.inheritedAbsent, hasReturned) {
		ids = p.unconfirmedHolders(members)
	}
	for _, b := range p.obligations {
		if hasReturned(b.absent) && !slices.Contains(ids, b.holder) {
			ids = append(ids, b.holder)
		}
	}
	return ids
}

// ToStore returns the absent servers that must be saved on disk, so that the next run keeps this run's promise to
// ignore them.
func (p *Promises) ToStore() []raft.ID {
	ids := slices.Concat(p.currentPromise.Absent, p.inheritedAbsent)
	for _, b := range p.obligations {
		ids = append(ids, b.absent)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// Stored records that a list of absent servers from an earlier call to ToStore is now on disk. Servers that ToStore no
// longer returns are left out, because the caller may be removing them from the disk.
func (p *Promises) Stored(ids []raft.ID, dateMs int64) {
	p.storedAbsent = slices.DeleteFunc(p.ToStore(), func(id raft.ID) bool { return !slices.Contains(ids, id) })
	p.dateMs = dateMs
}

// Notice returns the next notice for a peer, and binds this server to the promise in it. The promise's duration starts
// with the peer's latest notice, so a peer that has stopped responding can't keep this server bound.
func (p *Promises) Notice(to raft.ID, now time.Duration) *Notice {
	c := p.findOrAddContact(to)
	if c.latestNotice == nil {
		return &Notice{Clock: now}
	}
	n := &Notice{Clock: now, EchoRun: c.run, Echo: c.latestNotice.Clock}
	until := c.receivedAt + p.cfg.Duration
	if len(p.currentPromise.Absent) == 0 || !containsAll(p.storedAbsent, p.currentPromise.Absent) || now >= until {
		return n
	}
	n.Pledge = new(p.currentPromise)
	n.Pledge.DateMs = c.receivedDateMs
	for _, id := range p.currentPromise.Absent {
		p.obligations = slices.DeleteFunc(p.obligations, func(b obligation) bool { return b.holder == to && b.absent == id })
		p.obligations = append(p.obligations, obligation{holder: to, absent: id, sentAt: now, until: until})
	}
	return n
}

// Receive handles a peer's notice.
func (p *Promises) Receive(from raft.ID, run uint64, n *Notice, now time.Duration) {
	c := p.contactForRun(from, run, now)
	if c.latestNotice != nil && n.Clock < c.latestNotice.Clock {
		return
	}
	c.latestNotice = n
	c.receivedAt = now
	c.receivedDateMs = p.dateMs
	if n.EchoRun == p.cfg.Run {
		p.obligations = slices.DeleteFunc(p.obligations, func(b obligation) bool { return b.holder == from && n.Echo > b.sentAt })
	}
	// Adopt the peer's list of absent voters, so that a server that has just restarted needn't wait for AbsentAfter
	// again.
	if n.Pledge != nil {
		for _, id := range n.Pledge.Absent {
			p.markSuspected(p.findOrAddContact(id), now, now)
		}
	}
}

// PreviousPromise returns the promise to ignore absent voters that a restarted peer made in the run before the given
// one, or nil.
func (p *Promises) PreviousPromise(to raft.ID, run uint64, now time.Duration) *Pledge {
	return p.contactForRun(to, run, now).previousPromise
}

// contactForRun returns the state for a peer, and resets it if the peer has restarted. Messages from an earlier run can
// arrive late and look like another restart, so a promise counts only if it responds to a notice that was sent after
// the latest change of run.
func (p *Promises) contactForRun(id raft.ID, run uint64, now time.Duration) *peerContact {
	c := p.findOrAddContact(id)
	if c.run == run {
		return c
	}
	c.previousPromise = nil
	if n := c.latestNotice; n != nil && n.EchoRun == p.cfg.Run && n.Echo > c.runSince && now < n.Echo+p.trustedDuration() {
		c.previousPromise = n.Pledge
	}
	c.run = run
	c.runSince = now
	c.latestNotice = nil
	return c
}

// WasInForceAtStart reports whether a promise that this server made before its restart, and that a peer has returned,
// was still in force at this start according to the wall clock.
func (p *Promises) WasInForceAtStart(returned *Pledge) bool {
	if returned == nil {
		return false
	}
	ageMs := p.cfg.StartedMs - returned.DateMs
	return ageMs >= 0 && ageMs < p.trustedDuration().Milliseconds()
}

func containsAll(set, ids []raft.ID) bool {
	return !slices.ContainsFunc(ids, func(id raft.ID) bool { return !slices.Contains(set, id) })
}
