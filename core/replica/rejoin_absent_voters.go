package replica

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica/internal/logsurvey"
)

// This file connects logsurvey.Promises to the replica, so that a quick restart needn't wait for a voter that has long
// been absent. It also tells the shells of all servers when such a wait does delay an election.

// DefaultAbsentAfter is how long a voter must be silent by default before other servers promise to ignore it
// (Config.AbsentAfter). It leaves time for those promises to be in place after a minute.
const DefaultAbsentAfter = 50 * time.Second

// UnknownAbsent is the value to put in Config.Absent if the saved list of absent voters is missing or can't be read.
// The replica then ignores all peers until every voter has responded, or for Config.SurveyWait.
const UnknownAbsent = logsurvey.UnknownAbsent

// Pledge is a server's promise to ignore voters that have long been silent.
type Pledge = logsurvey.Pledge

// PledgeNotice renews or withdraws a Pledge, and tells a peer whom the sender is waiting for.
type PledgeNotice = logsurvey.Notice

// AbsentStored reports that the list of absent voters from AbsentToStore has been saved durably. The I/O layer repeats
// it about once a second while that list is not empty. Date is its wall clock in Unix milliseconds.
type AbsentStored struct {
	Absent []raft.ID
	Date   int64
}

func (AbsentStored) isInput() {}

// RestartWait describes how this replica is delaying an election after a restart or a peer's return.
type RestartWait struct {
	Awaited []raft.ID // the servers that it is waiting for; empty if it is not waiting
	Ahead   []raft.ID // the awaited servers that have commits missing from this log
}

// reportWaitAfter is how long a restarted replica must delay an election before it reports the delay. Shorter waits are
// part of every normal start.
const reportWaitAfter = 500 * time.Millisecond

// pledging holds the replica's promises to ignore absent voters, and tracks delayed elections.
type pledging struct {
	isEnabled bool
	pledges   logsurvey.Promises

	hadLeaderAt time.Duration // when this replica last had a leader, or started
	// lastRestartWaitAt is when this or another server was last known to be delaying an election after a restart.
	lastRestartWaitAt time.Duration
}

func newPledging(cfg *Config, now time.Duration) pledging {
	if cfg.SurveyWait == 0 || cfg.AbsentAfter == 0 {
		return pledging{}
	}
	return pledging{isEnabled: true, hadLeaderAt: now, pledges: logsurvey.NewPromises(logsurvey.PromiseConfig{
		Self: cfg.Raft.ID, Run: cfg.Raft.Seed, AbsentAfter: cfg.AbsentAfter, Duration: cfg.SurveyWait,
		Inherited: cfg.Absent, StartedMs: cfg.StartDate,
	}, now)}
}

// AbsentToStore returns the list of absent voters that the I/O layer must save and pass to the next start as
// Config.Absent. The I/O layer calls it about once a second, and responds with AbsentStored.
func (m *Machine) AbsentToStore() []raft.ID { return m.pledging.pledges.ToStore() }

// RestartWait returns the servers that this replica is waiting for before it takes part in an election. These are the
// peers that keep it from campaigning after a start, provided that the servers that respond could form a quorum with
// it. Otherwise they are the peers that have yet to release it from a promise about a voter that has returned.
func (m *Machine) RestartWait(now time.Duration) RestartWait {
	if m.mending != nil || m.role.Leader != 0 || now < m.pledging.hadLeaderAt+reportWaitAfter {
		return RestartWait{}
	}
	members := m.raft.Members()
	survey := &m.rejoin.survey
	if m.rejoin.abstaining && survey.ReachesQuorum(members) {
		last := m.raft.Status().Last
		return RestartWait{Awaited: survey.PeersBlockingVote(last, members), Ahead: survey.PeersAhead(last, members)}
	}
	return RestartWait{Awaited: m.pledging.pledges.Blockers(now, members)}
}

// LastRestartWait returns when this or another server was last in a RestartWait that can end without an operator, or 0.
// Requests that their senders can't retry should count their timeouts from then.
func (m *Machine) LastRestartWait() time.Duration { return m.pledging.lastRestartWaitAt }

// take handles the inputs that concern promises to ignore absent voters. It also runs while the disk is
// stalled.
func (p *pledging) take(m *Machine, now time.Duration, in Input, out *Output) {
	if !p.isEnabled {
		return
	}
	switch in := in.(type) {
	case AbsentStored:
		p.pledges.Stored(in.Absent, in.Date)
	case Peer:
		msg := in.Message
		if msg == nil {
			return
		}
		p.pledges.RecordMessage(msg.From, now)
		if msg.Survey != nil && msg.Survey.Notice != nil {
			p.receive(m, now, msg.From, msg.Survey, out)
		}
	}
}

func (p *pledging) receive(m *Machine, now time.Duration, from raft.ID, s *LogSurvey, out *Output) {
	p.pledges.Receive(from, s.ID, s.Notice, now)
	if len(s.Notice.Awaited) > 0 {
		p.lastRestartWaitAt = now
	}
	if !s.Notice.Response {
		response := p.pledges.Notice(from, now)
		response.Response = true
		m.sendPledgeNotice(from, response, out)
	}
}

// previousPromise returns the promise to ignore absent voters that a restarted peer made in its previous run, or nil.
func (p *pledging) previousPromise(to raft.ID, run uint64, now time.Duration) *Pledge {
	if !p.isEnabled {
		return nil
	}
	return p.pledges.PreviousPromise(to, run, now)
}

// runDue sends peers the notices that are due, which renew or withdraw this replica's promise to ignore absent voters.
func (p *pledging) runDue(m *Machine, now time.Duration, out *Output) {
	if !p.isEnabled {
		return
	}
	if m.role.Leader != 0 {
		p.hadLeaderAt = now
	}
	if at, _ := p.pledges.RoundAt(); now < at {
		return
	}
	lost := m.losses.down()
	// Don't promise to ignore any voter while still comparing logs after a start, because this replica's own log may
	// have been rolled back.
	if m.rejoin.active {
		lost = nil
	}
	members := m.raft.Members()
	notify := p.pledges.Round(now, members, lost, m.rejoin.refusingPeers, m.role.Term, m.raft.Status().Last)
	var awaited []raft.ID
	if wait := m.RestartWait(now); len(wait.Awaited) > 0 && !wait.NeedsLearner(members) {
		awaited = wait.Awaited
		notify = members.IDs()
		p.lastRestartWaitAt = now
	}
	for _, id := range notify {
		if id != m.cfg.Raft.ID {
			notice := p.pledges.Notice(id, now)
			notice.Awaited = awaited
			m.sendPledgeNotice(id, notice, out)
		}
	}
}

// NeedsLearner reports whether only learners are known to have the missing commits. A learner can't be elected, so the
// wait lasts until a voter with those commits returns or an operator recovers the cluster.
func (w RestartWait) NeedsLearner(members *raft.Members) bool {
	return len(w.Ahead) > 0 && !slices.ContainsFunc(w.Ahead, members.Votes)
}

// sendPledgeNotice sends a PledgeNotice to a peer, wrapped in a LogSurvey message.
func (m *Machine) sendPledgeNotice(to raft.ID, n *PledgeNotice, out *Output) {
	survey := &LogSurvey{ID: m.cfg.Raft.Seed, Notice: n}
	out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: to, Survey: survey})
}

func (p *pledging) deadline() time.Duration {
	if at, isBusy := p.pledges.RoundAt(); isBusy {
		return at
	}
	return never
}

// ignores reports whether this replica has promised to ignore a peer's messages.
func (p *pledging) ignores(peer raft.ID, now time.Duration) bool { return p.pledges.Ignores(peer, now) }

func (p *pledging) clone() pledging {
	c := *p
	c.pledges = p.pledges.Clone()
	return c
}

// summary describes the state for Machine.Hash. It is empty if Config.AbsentAfter is Off.
func (p *pledging) summary() string {
	if !p.isEnabled {
		return ""
	}
	return fmt.Sprint(p.pledges.ToStore(), p.deadline(), p.lastRestartWaitAt)
}
