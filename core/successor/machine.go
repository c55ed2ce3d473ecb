// Package successor decides whether a server must shut down permanently because a restored or recovered cluster has
// replaced its own.
//
// The server and the simulator both run this package's [Machine]. Client programs do not need it.
package successor

import (
	"slices"
	"time"

	"parley/core/raft"
)

// A restore or recovery creates a new cluster, called the successor. If the old servers came back and formed a quorum,
// users could write to two clusters that never converge. Raft cannot prevent this, because the clusters do not share a
// log. However, operators also test restores next to a live cluster, and a test must not shut that cluster down.
//
// A successor presents a Proof, signed with the key of the old member whose data it was created from. The shell
// verifies the signature, and the Machine accepts the proof in two cases:
//
//   - The signer's own data directory was recovered in place, so that member has left the old cluster. This does not
//     apply if this server has seen the signer make progress beyond the recovered state, which means that the directory
//     was a clone.
//   - The successor responds at the address of an old member, and this server has no leader and has not had one within
//     electionWithin. Anyone with a backup can create a proof, so the proof alone is not enough. If the server does
//     have a leader, it durably dismisses the successor as a test, and a later outage cannot make that proof valid.
//
// Before it stops, the server polls the other members, which evaluate the proof by the same rules. One objection
// cancels the shutdown, as does any response from the member that was supposedly recovered. Otherwise the server stores
// the proof, stops, and passes the proof on to the other members.
//
// A starting server looks for a successor before it connects to its peers, so that old servers that restart together do
// not elect a leader first. That check has a time limit, and the server keeps looking while any member is missing.
//
// The protocol is a safeguard rather than a consensus protocol. A member that does not respond to a poll counts as
// agreeing, because the old members are usually gone. Old servers that cannot reach the successor keep running, and so
// does an old cluster that still has a leader when a successor from a backup appears.

// CallEvery is how often a successor must call an old server that does not answer, so that the check at
// its start meets a call.
const CallEvery = awaitCall / 3

const (
	// At its start a server waits so long for the call of a successor, if a member is missing and no
	// other has waited already …
	awaitCall = time.Second
	// … and at most so long for an address that does not answer.
	checkWithin = 2 * time.Second
	// On a slow network, both waits grow to callRoundTrips round trips, up to longestCall. A call takes three, and a
	// successor may first have to finish a failed call.
	callRoundTrips = 5
	longestCall    = 6 * time.Second

	lookEvery      = time.Second      // after that check
	electionWithin = 10 * time.Second // a cluster without a leader may be in an ordinary election for so long
)

// Config is what a server starts with.
type Config struct {
	Cluster   string
	Self      raft.ID
	Dismissed []string // clusters that it has taken for drills
}

// Machine is one old server, in one life.
type Machine struct {
	cfg    Config
	phase  phase
	began  time.Duration // the check at the start
	lookAt time.Duration
	tick   Tick  // the last one
	met    []Met // the last of each member

	roundTrip time.Duration // the longest of any Dialed

	hasLeader     bool
	electingUntil time.Duration // 0: it has known no leader in this life

	polls    []poll // the open ones, oldest first
	lastPoll uint64
	awaited  uint64 // the last poll that began during the check
}

type phase uint8

const (
	starting phase = iota // before the first Tick
	checking
	deciding // the check is over but for its polls
	serving
	stopped
)

type poll struct {
	id        uint64
	recovered raft.ID // the member that is gone if the proof is true; 0: none
}

// New makes the machine of a server that has not stopped for good.
func New(cfg Config) *Machine {
	cfg.Dismissed = slices.Clone(cfg.Dismissed)
	return &Machine{cfg: cfg}
}

// Deadline is when the next Tick is due.
func (m *Machine) Deadline() time.Duration { return m.lookAt }

// Status is for the Met of other members.
func (m *Machine) Status() Status { return Status{Running: m.hasLeader, Checked: m.phase == serving} }

// Step takes one input. It never blocks and never fails.
func (m *Machine) Step(now time.Duration, in Input, out *Output) {
	*out = Output{}
	switch in := in.(type) {
	case Tick:
		if m.phase == starting {
			m.phase = checking
			m.began = now
		}
		m.tick = in
		out.Look = now >= m.lookAt
		if out.Look {
			m.lookAt = now + m.lookInterval()
		}
	case Leader:
		m.hasLeader = in.Known
		if in.Known {
			m.electingUntil = now + electionWithin
		}
	case Dialed:
		m.roundTrip = max(m.roundTrip, in.RoundTrip)
	case Met:
		m.met = append(slices.DeleteFunc(m.met, func(old Met) bool { return old.Member == in.Member }), in)
	case Shown:
		if m.wouldStop(now, Proof(in), out) {
			m.beginPoll(Proof(in), out)
		}
	case Asked:
		out.Objects = !m.wouldStop(now, Proof(in), out)
	case Polled:
		m.endPoll(in, out)
	}
	if m.phase == checking && m.checkIsOver(now-m.began) {
		m.phase = deciding
		m.awaited = m.lastPoll
	}
	if m.phase == deciding && (len(m.polls) == 0 || m.polls[0].id > m.awaited) {
		m.phase = serving
		out.Begin = true
	}
}

func (m *Machine) lookInterval() time.Duration {
	if m.phase < serving {
		return awaitCall / 10
	}
	return lookEvery
}

func (m *Machine) checkIsOver(waited time.Duration) bool {
	present := 0
	running := false
	checked := false
	for _, met := range m.met {
		if met.Present {
			present++
			running = running || met.Status.Running
			checked = checked || met.Status.Checked
		}
	}
	call := min(callRoundTrips*m.roundTrip, longestCall)
	allAsked := len(m.met) >= m.tick.Peers
	heardEnough := allAsked && (present == len(m.met) || checked || waited >= max(awaitCall, call))
	return !m.tick.Known || running || waited >= max(checkWithin, call) || heardEnough
}

// wouldStop judges a proof. One that is not dismissed is judged anew when it comes again.
//
// A member that was recovered in its own directory has left the cluster, so its word counts from anywhere. Anybody can
// try out a backup or a copy. That counts only if it has taken a member's address, and the old cluster does not run.
func (m *Machine) wouldStop(now time.Duration, p Proof, out *Output) bool {
	switch {
	case p.Of != m.cfg.Cluster || !p.Member || slices.Contains(m.cfg.Dismissed, p.By):
	case p.InPlace != nil && p.Signer == m.cfg.Self: // of a clone of this server's disk
		m.dismiss(p, out)
	case p.InPlace != nil && p.InPlace.Forgot(m.cfg.Self, &p.Seen, nil) == "":
		// else the signer has lived on, and it was a clone
		return true
	case !p.AtMember:
	case m.hasLeader:
		m.dismiss(p, out)
	default:
		return now >= m.electingUntil
	}
	return false
}

func (m *Machine) dismiss(p Proof, out *Output) {
	m.cfg.Dismissed = append(m.cfg.Dismissed, p.By)
	out.Dismiss = true
}

func (m *Machine) beginPoll(p Proof, out *Output) {
	m.lastPoll++
	next := poll{id: m.lastPoll}
	if p.InPlace != nil {
		next.recovered = p.Signer
	}
	m.polls = append(m.polls, next)
	out.Poll = next.id
}

// endPoll takes silence for consent. Any answer of a member that is said to be recovered is an objection,
// whatever its version.
func (m *Machine) endPoll(in Polled, out *Output) {
	i := slices.IndexFunc(m.polls, func(p poll) bool { return p.id == in.Poll })
	if i < 0 {
		return
	}
	if !slices.ContainsFunc(in.Answers, func(a Answer) bool { return a.Objects || a.Member == m.polls[i].recovered }) {
		m.phase = stopped
		out.Stop = true
	}
	m.polls = slices.Delete(m.polls, i, i+1)
}
