package replica

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica/internal/logsurvey"
)

// After a start, a replica participates in Raft only as far as a survey of its peers allows. Package logsurvey explains
// the protocol and its limits. This file exchanges the survey's messages and enforces its decisions.
//
// Enforcement needs no special voting rules in core/raft. The replica drops the Raft messages that it must not act on
// yet, which Raft treats as message loss, and suspends its own campaigns with raft.Abstain. A report must echo the ID
// in the request, which is the Raft seed of this start, so a delayed response to an earlier survey is ignored.

// DefaultSurveyWait is the default for Config.SurveyWait, which limits how long a restarted server waits for its peers
// to describe their logs.
const DefaultSurveyWait = 10 * time.Second

// LogSurvey asks a peer to describe its log, or responds to that request.
type LogSurvey struct {
	ID     uint64     // identifies the requesting replica's current run
	Report *LogReport // nil in a request; immutable

	// Notice, if set, renews or withdraws the sender's promise to ignore long-absent voters. The message is then
	// neither a survey request nor a response.
	Notice *PledgeNotice
}

// LogReport contains a server's term, its last saved and committed entries, its newest configuration and the peers
// that refuse its connections.
type LogReport = logsurvey.Report

// Dialed reports the progress of the shell's attempt to connect to a peer.
type Dialed struct {
	Peer   raft.ID
	Result DialResult
}

func (Dialed) isInput() {}

// DialResult is how far an attempt to connect to a peer got. A timeout is reported only if the peer was refusing
// connections before.
type DialResult uint8

// The results of a dial.
const (
	DialRefused  DialResult = iota + 1 // no server is listening
	DialAccepted                       // the peer's process has responded, and the handshake is starting
	// DialLinked means that the handshake is complete, and that a Knows input has reported the peer's feature level.
	DialLinked
	DialSilent // a peer that refused connections has stopped responding
)

// rejoining is the state of the log survey, in which a replica that has just started compares its log with its peers'
// logs before it takes part in elections.
type rejoining struct {
	// refusingPeers lists the peers that refuse connections. This replica reports it to other servers that survey its
	// log, so the list is kept after its own survey ends. It is never modified in place.
	refusingPeers []raft.ID

	active      bool
	survey      logsurvey.Survey
	nextRoundAt time.Duration
	// roundsWithLeader counts the consecutive rounds of survey requests during which this replica had a leader.
	roundsWithLeader int
	// mayFollow is false while Raft must not see appends or vote requests. It is true if this replica has a leader, is
	// a learner, or has enough reports to know the highest term.
	mayFollow bool
	// abstaining is true while Raft has been told not to campaign (raft.Abstain).
	abstaining bool
}

func newRejoining(cfg *Config) rejoining {
	return rejoining{active: cfg.SurveyWait != 0, survey: logsurvey.New(cfg.Raft.ID, cfg.SurveyWait)}
}

// Rejoining reports whether the replica is still comparing its log with those of its peers after a start, and which
// peers keep it from campaigning.
func (m *Machine) Rejoining() (awaited []raft.ID, active bool) {
	if !m.rejoin.active || m.mending != nil {
		return nil, m.rejoin.active
	}
	return m.rejoin.survey.PeersBlockingVote(m.raft.Status().Last, m.raft.Members()), true
}

// take handles connection results and peers' messages for the log survey that follows a start. It also runs while the
// disk is stalled or the log is being repaired.
func (r *rejoining) take(m *Machine, now time.Duration, in Input, out *Output) {
	switch in := in.(type) {
	case Dialed:
		r.dialed(m, in)
	case Peer:
		switch p := in.Message; {
		case p == nil || p.Survey == nil || p.Survey.Notice != nil:
		case p.Survey.Report == nil:
			response := &LogSurvey{ID: p.Survey.ID, Report: r.logReport(m)}
			response.Report.Pledge = m.pledging.previousPromise(p.From, p.Survey.ID, now)
			out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: p.From, Survey: response})
		case r.active && m.mending == nil && p.Survey.ID == m.cfg.Raft.Seed:
			r.survey.Record(p.From, p.Survey.Report, m.raft.Members())
			if pledge := p.Survey.Report.Pledge; m.pledging.pledges.WasInForceAtStart(pledge) {
				r.survey.RecordPromise(p.From, pledge)
			}
		}
	}
}

func (r *rejoining) dialed(m *Machine, in Dialed) {
	r.refusingPeers = slices.DeleteFunc(slices.Clone(r.refusingPeers), func(id raft.ID) bool { return id == in.Peer })
	if in.Result == DialRefused {
		r.refusingPeers = append(r.refusingPeers, in.Peer)
	}
	switch {
	case !r.active, in.Result == DialSilent:
	case in.Result == DialRefused:
		r.survey.RecordRefused(in.Peer)
	default:
		r.survey.RecordAccepted(in.Peer)
	}
}

func (r *rejoining) logReport(m *Machine) *LogReport {
	var report LogReport
	if d := m.mending; d != nil {
		report = LogReport{Term: d.rec.Raft.Hard.Term, Last: d.rec.End, Committed: d.rec.Raft.Compact, Members: d.members}
		for i := range d.rec.Raft.Entries {
			if e := &d.rec.Raft.Entries[i]; e.Index <= d.rec.Raft.Hard.Commit {
				report.Committed = markOf(e)
			}
		}
	} else {
		status := m.raft.Status()
		report = LogReport{Term: status.Role.Term, Members: m.raft.Members()}
		report.Committed, _ = m.raft.Mark(status.Commit)
		report.Last, _ = m.raft.Mark(max(status.Saved, status.Commit))
	}
	if !report.Members.Votes(m.cfg.Raft.ID) {
		report.Last = report.Committed
	}
	if report.Members.Index == 0 {
		report.Members = nil
	}
	report.Refusing = r.refusingPeers
	return &report
}

// admits reports whether Raft may see a peer's message while this replica is still comparing logs after a start.
// Dropping a message is always safe, because its sender retries.
func (r *rejoining) admits(m *Machine, msg *raft.Message) bool {
	if !r.active {
		return true
	}
	r.survey.RecordConnected()
	switch msg.Kind {
	case raft.Append:
		return r.mayFollow
	case raft.PreVote, raft.Vote:
		if term, _ := r.survey.Term(); msg.Kind == raft.Vote && msg.Term <= term {
			return false
		}
		candidate := raft.Mark{Index: msg.Index, Term: msg.LogTerm}
		return r.mayFollow && len(r.survey.PeersBlockingVote(candidate, m.raft.Members())) == 0
	case raft.PreVoteReply, raft.VoteReply, raft.TimeoutNow:
		return !r.abstaining
	}
	return true
}

// tend sends the requests that are due, tells Raft what the survey allows, and ends the survey once the replica has
// caught up with a leader.
func (r *rejoining) tend(m *Machine, now time.Duration, out *Output) {
	if !r.active {
		return
	}
	members := m.raft.Members()
	status := m.raft.Status()
	r.survey.Include(members)
	r.survey.Exclude(m.raft.CommittedMembers())
	if members.Quorum(func(id raft.ID) bool { return id == status.ID }) {
		r.survey.RecordConnected() // start the timeouts now, because the only voter needs no report
	}
	if now >= r.nextRoundAt {
		r.nextRoundAt = now + logsurvey.Interval
		asks := r.countRound(m)
		for _, id := range r.survey.Round(status.Last) {
			if asks {
				out.Sends = append(out.Sends,
					PeerMessage{From: status.ID, To: id, Survey: &LogSurvey{ID: m.cfg.Raft.Seed}})
			}
		}
	}
	isLearner := !members.Votes(status.ID)
	r.mayFollow = m.role.Leader != 0 || isLearner || r.survey.KnowsTerm(members)
	if term, from := r.survey.Term(); r.mayFollow && term > status.Role.Term {
		// Tell Raft about the higher term by passing it a rejected pre-vote, which is its usual way to learn a term.
		news := raft.Message{Kind: raft.PreVoteReply, From: from, To: status.ID, Term: term, Reject: true}
		m.stepRaft(now, raft.Received{Message: &news}, out)
	}
	abstain := !isLearner && len(r.survey.PeersBlockingVote(status.Last, members)) > 0
	if abstain != r.abstaining {
		r.abstaining = abstain
		m.stepRaft(now, raft.Abstain{On: abstain}, out)
	}
	if committed, _ := m.raft.Mark(status.Commit); !abstain && m.role.Leader != 0 && committed.Term == m.role.Term {
		*r = rejoining{refusingPeers: r.refusingPeers}
	}
}

// countRound counts a survey round and reports whether it should send requests. A replica that is slow to catch up with
// a leader skips most rounds, because the reports would use most of a slow link and matter only for the next election.
func (r *rejoining) countRound(m *Machine) bool {
	const requestsPerWait = 20
	every := max(1, int(m.cfg.SurveyWait/logsurvey.Interval/requestsPerWait))
	r.roundsWithLeader++
	if m.role.Leader == 0 {
		r.roundsWithLeader = 0
	}
	return r.roundsWithLeader < 2*every || r.roundsWithLeader%every == 0
}

func (r *rejoining) deadline() time.Duration {
	if !r.active {
		return never
	}
	return r.nextRoundAt
}

func (r *rejoining) clone() rejoining {
	c := *r
	c.survey = r.survey.Clone()
	return c
}

// summary describes the state for Machine.Hash. It is empty once the survey has ended.
func (r *rejoining) summary() string {
	if !r.active {
		return ""
	}
	return fmt.Sprint(*r)
}
