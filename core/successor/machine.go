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
//     maxElectionTime. Anyone with a backup can create a proof, so the proof alone is not enough. If the server does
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

// ContactInterval is how often a restored or recovered cluster must contact an unresponsive server of the cluster that it
// replaces, so that a call arrives while that server is starting.
const ContactInterval = successorCallWait / 3

const (
	// successorCallWait is how long a starting server waits to be contacted by a replacement cluster, if a member is
	// missing and no other member has finished its own startup check.
	successorCallWait = time.Second
	// startupCheckTimeout limits how long the startup check waits for an address that does not respond.
	startupCheckTimeout = 2 * time.Second
	// On a slow network, successorCallWait and startupCheckTimeout grow to callRoundTrips round trips, up to
	// maxCallWait. A call takes three round trips, and a successor may first have to finish a failed call.
	callRoundTrips = 5
	maxCallWait    = 6 * time.Second

	probeEvery = time.Second // interval between probes after the startup check
	// maxElectionTime is how long a cluster without a leader is assumed to be holding an ordinary election.
	maxElectionTime = 10 * time.Second
)

// Config contains the settings with which a server starts.
type Config struct {
	Cluster   string
	Self      raft.ID
	Dismissed []string // IDs of the clusters that this server has classified as test restores
}

// Machine detects that a restored or recovered cluster has replaced this server's cluster. It holds the state for one
// run of the server.
type Machine struct {
	cfg            Config
	phase          phase
	checkStartedAt time.Duration
	nextProbeAt    time.Duration
	lastTick       Tick
	probes         []ProbeResult // the latest probe result for each member

	roundTrip time.Duration // the longest round trip that DialResult has reported

	hasLeader bool
	// electingUntil is the time until which a missing leader is attributed to an ordinary election. It is 0 if the
	// server has not known a leader since it started.
	electingUntil time.Duration

	polls           []poll // open polls, oldest first
	lastPoll        uint64
	lastStartupPoll uint64 // ID of the last poll that began during the startup check
}

type phase uint8

const (
	starting phase = iota // before the first Tick
	checking
	// deciding means that the startup check has finished probing, and is waiting for members to say whether they object
	// to a shutdown.
	deciding
	serving
	stopped
)

type poll struct {
	id uint64
	// recovered is the member whose own data directory was supposedly recovered to create the replacement cluster, or
	// 0.
	recovered raft.ID
}

// New returns the Machine for a server that has not been shut down permanently.
func New(cfg Config) *Machine {
	cfg.Dismissed = slices.Clone(cfg.Dismissed)
	return &Machine{cfg: cfg}
}

// Deadline returns the time at which the next Tick is due.
func (m *Machine) Deadline() time.Duration { return m.nextProbeAt }

// Status returns this server's response to other members' probes.
func (m *Machine) Status() Status {
	return Status{HasLeader: m.hasLeader, StartupCheckDone: m.phase == serving}
}

// Step handles one input. It never blocks and never fails.
func (m *Machine) Step(now time.Duration, in Input, out *Output) {
	*out = Output{}
	switch in := in.(type) {
	case Tick:
		if m.phase == starting {
			m.phase = checking
			m.checkStartedAt = now
		}
		m.lastTick = in
		out.Probe = now >= m.nextProbeAt
		if out.Probe {
			m.nextProbeAt = now + m.probeInterval()
		}
	case LeaderStatus:
		m.hasLeader = in.Known
		if in.Known {
			m.electingUntil = now + maxElectionTime
		}
	case DialResult:
		m.roundTrip = max(m.roundTrip, in.RoundTrip)
	case ProbeResult:
		m.probes = append(slices.DeleteFunc(m.probes, func(old ProbeResult) bool { return old.Member == in.Member }), in)
	case ProofReceived:
		if m.justifiesShutdown(now, Proof(in), out) {
			m.beginPoll(Proof(in), out)
		}
	case ObjectionRequest:
		out.Objects = !m.justifiesShutdown(now, Proof(in), out)
	case PollResult:
		m.endPoll(in, out)
	}
	if m.phase == checking && m.isStartupCheckOver(now-m.checkStartedAt) {
		m.phase = deciding
		m.lastStartupPoll = m.lastPoll
	}
	if m.phase == deciding && (len(m.polls) == 0 || m.polls[0].id > m.lastStartupPoll) {
		m.phase = serving
		out.MayConnect = true
	}
}

func (m *Machine) probeInterval() time.Duration {
	if m.phase < serving {
		return successorCallWait / 10
	}
	return probeEvery
}

func (m *Machine) isStartupCheckOver(waited time.Duration) bool {
	present := 0
	running := false
	checked := false
	for _, met := range m.probes {
		if met.Present {
			present++
			running = running || met.Status.HasLeader
			checked = checked || met.Status.StartupCheckDone
		}
	}
	call := min(callRoundTrips*m.roundTrip, maxCallWait)
	allAsked := len(m.probes) >= m.lastTick.Peers
	heardEnough := allAsked && (present == len(m.probes) || checked || waited >= max(successorCallWait, call))
	return !m.lastTick.WasConnected || running || waited >= max(startupCheckTimeout, call) || heardEnough
}

// justifiesShutdown reports whether another cluster's claim to replace this one is grounds for shutting down. A claim
// that is not dismissed is evaluated again each time it arrives.
//
// A member whose own data directory was recovered has left the cluster, so its proof counts from any address. In
// contrast, anyone can test a backup or a copy. Such a proof counts only if the successor has taken over a member's
// address and the old cluster is not running.
func (m *Machine) justifiesShutdown(now time.Duration, p Proof, out *Output) bool {
	switch {
	case p.OldCluster != m.cfg.Cluster || !p.IsSignedByMember || slices.Contains(m.cfg.Dismissed, p.NewCluster):
	case p.RecoveredProgress != nil && p.Signer == m.cfg.Self:
		// This server is still running, so the recovered directory was a clone of its disk.
		m.dismissAsTestRestore(p, out)
	case p.RecoveredProgress != nil && p.RecoveredProgress.Forgot(m.cfg.Self, &p.Seen, nil) == "":
		// This server has not seen the signer progress beyond the recovered state, which would indicate a clone.
		return true
	case !p.IsAtMemberAddress:
	case m.hasLeader:
		m.dismissAsTestRestore(p, out)
	default:
		return now >= m.electingUntil
	}
	return false
}

func (m *Machine) dismissAsTestRestore(p Proof, out *Output) {
	m.cfg.Dismissed = append(m.cfg.Dismissed, p.NewCluster)
	out.Dismiss = true
}

func (m *Machine) beginPoll(p Proof, out *Output) {
	m.lastPoll++
	next := poll{id: m.lastPoll}
	if p.RecoveredProgress != nil {
		next.recovered = p.Signer
	}
	m.polls = append(m.polls, next)
	out.Poll = next.id
}

// endPoll stops the server unless a member has objected. A member that did not respond counts as agreeing. Any response
// from the member that was supposedly recovered is an objection, even if its version doesn't support polls.
func (m *Machine) endPoll(in PollResult, out *Output) {
	i := slices.IndexFunc(m.polls, func(p poll) bool { return p.id == in.Poll })
	if i < 0 {
		return
	}
	if !slices.ContainsFunc(in.Responses, func(a ObjectionResponse) bool { return a.Objects || a.Member == m.polls[i].recovered }) {
		m.phase = stopped
		out.Stop = true
	}
	m.polls = slices.Delete(m.polls, i, i+1)
}
