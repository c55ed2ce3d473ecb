// Package health decides whether a cluster accepts messages, which servers it could lose, and what is wrong with it.
// parleyd status, its --can-stop, the administrators' warnings, the web app and the cluster metrics all present the
// result of Assess, which is a pure function of the servers' status reports.
//
// It uses only public fields, so callers with and without the cluster secret get the same verdict. Older servers either
// report those fields too or leave them at a value that means healthy.
//
// It imports realnet, and is never imported by it.
package health

import (
	"slices"

	"parley/core/raft"
	"parley/realnet/wire"
)

// Evidence is what one machine has learned by asking the servers.
type Evidence struct {
	Reports    Reports
	Failures   map[string]Failure // by address, for servers that have sent no report
	DNSFailing []string           // addresses whose host names this machine could not resolve
}

// Failure is why a server has sent no report.
type Failure uint8

// These are the possible values of Failure.
const (
	Refused       Failure = iota // the machine responded, but the server is not running on it
	NoResponse                   // inconclusive, because the network may be at fault
	HasDiskErrors                // the process is running, but I/O errors prevent opening its store
	HasNoSpace                   // the process is running, but a full disk prevents opening its store
	Unverified                   // inconclusive: something responded without the expected key
)

// isInconclusive reports whether the server may be working despite the failure.
func (f Failure) isInconclusive() bool { return f == NoResponse || f == Unverified }

// State is the verdict in one word.
type State string

// These are the possible values of State.
const (
	Healthy     State = "healthy"
	Degraded    State = "degraded" // the cluster accepts messages, but something needs attention
	Unavailable State = "unavailable"
	Unknown     State = "unknown" // servers that this machine cannot reach may still form a working cluster
)

// Verdict is the health of a cluster.
type Verdict struct {
	State    State
	CanLose  int       // how many arbitrary voters can fail
	Spare    []raft.ID // voters that could each fail individually without an outage
	Findings []Finding // the most serious first

	Leader Leadership // zero unless a majority confirms it
	// MajorityStopped means that so many voters' machines refuse connections that no leader can be elected. A firewall
	// that rejects connections has the same effect.
	MajorityStopped bool

	cluster *cluster
}

// Leadership is a leader in one term.
type Leadership struct {
	ID    raft.ID
	Term  uint64
	ForMs int64
}

// cluster holds the servers' status reports, together with the voters and the leader that Assess has derived from them.
type cluster struct {
	Evidence
	voters []raft.ID // excluding voters that are being removed
	leader Leadership
}

// Assess returns the verdict on a cluster.
func Assess(e Evidence) Verdict {
	c := &cluster{Evidence: e}
	for _, m := range e.Reports.Members() {
		if !m.GetLearner() && !m.GetLeaving() {
			c.voters = append(c.voters, raft.ID(m.GetId()))
		}
	}
	c.leader = c.confirmedLeader()
	v := Verdict{Leader: c.leader, Findings: c.findings(), cluster: c}
	switch {
	case c.leader.ID == 0 && c.mayHaveUnseenLeader():
		v.State = Unknown
	case !c.canCommit():
		v.State = Unavailable
		v.MajorityStopped = c.leader.ID == 0 && len(c.voters) > 0 && !c.isMajority(c.mayBeRunning)
	default:
		v.State = Healthy
		if len(v.Findings) > 0 {
			v.State = Degraded
		}
		v.CanLose, v.Spare = c.redundancy()
	}
	return v
}

// IsAvailable reports whether the cluster is known to accept messages.
func (v *Verdict) IsAvailable() bool { return v.State == Healthy || v.State == Degraded }

// IsRunning reports whether a server has responded, or is connected to one that has.
func (v *Verdict) IsRunning(id raft.ID) bool { return v.cluster.isRunning(id) }

// AddProblem adds a problem that has no bearing on availability, such as a failed backup.
func (v *Verdict) AddProblem(text string) {
	v.Findings = append(v.Findings, Finding{Cause: Other, Text: text})
	if v.State == Healthy {
		v.State = Degraded
	}
}

func (c *cluster) quorum() int { return len(c.voters)/2 + 1 }

func (c *cluster) isMajority(counts func(raft.ID) bool) bool {
	return len(filter(c.voters, counts)) >= c.quorum()
}

func filter(ids []raft.ID, keep func(raft.ID) bool) []raft.ID {
	return slices.DeleteFunc(slices.Clone(ids), func(id raft.ID) bool { return !keep(id) })
}

// confirmedLeader returns the newest leader that a majority follows. Neither the leader nor its followers need to
// respond to this machine, as long as a server that does respond vouches for them.
func (c *cluster) confirmedLeader() (newest Leadership) {
	for _, r := range c.Reports {
		l := Leadership{raft.ID(r.GetLeader()), r.GetTerm(), r.GetLeaderForMs()}
		own := c.Reports.Of(l.ID)
		leads := r == own && r.GetRole() == wire.Role_ROLE_LEADER
		vouches := own == nil && hasHeardFrom(r, l.ID)
		if (!leads && !vouches) || r.GetStalledMs() > 0 || l.Term < newest.Term {
			continue
		}
		if c.isMajority(func(id raft.ID) bool { return c.followsLeader(id, l) }) {
			newest = l
		}
	}
	return newest
}

func (c *cluster) followsLeader(id raft.ID, l Leadership) bool {
	r := c.Reports.Of(id)
	if r == nil {
		return id == l.ID || c.isRunning(id)
	}
	return raft.ID(r.GetLeader()) == l.ID && r.GetTerm() == l.Term && r.GetStalledMs() == 0
}

func (c *cluster) isRunning(id raft.ID) bool {
	if c.Reports.Of(id) != nil {
		return true
	}
	if leader := c.Reports.leader(); leader != nil { // the leader exchanges heartbeats with every server
		return hasHeardFrom(leader, id)
	}
	return slices.ContainsFunc(c.Reports, func(r *wire.StatusReply) bool {
		// Followers send each other nothing, so an open connection is all that one knows of another.
		leader := raft.ID(r.GetLeader())
		return hasHeardFrom(r, leader) && isConnected(memberStatusIn(r, id))
	})
}

// failure returns the reason why server id sent no report.
func (c *cluster) failure(id raft.ID) Failure {
	return c.Failures[memberStatusIn(c.Reports.Newest(), id).GetAddress()]
}

func (c *cluster) mayBeRunning(id raft.ID) bool { return c.isRunning(id) || c.failure(id) != Refused }

// mayHaveUnseenLeader reports whether there may be a leader that this machine cannot confirm.
func (c *cluster) mayHaveUnseenLeader() bool {
	if len(c.Reports) == 0 {
		for _, failure := range c.Failures {
			if failure.isInconclusive() {
				return true
			}
		}
		return false
	}
	isSilent := func(id raft.ID) bool { return c.Reports.Of(id) == nil && c.failure(id).isInconclusive() }
	return c.isMajority(func(id raft.ID) bool {
		leader := raft.ID(c.Reports.Of(id).GetLeader())
		return isSilent(id) || (leader != 0 && isSilent(leader))
	})
}

// canCommit reports whether the leader and a majority can store a new message. It is enough that one of them has space,
// because a leader that is short of space hands over to a voter that is not.
func (c *cluster) canCommit() bool {
	if c.leader.ID == 0 || c.Reports.Of(c.leader.ID).GetDiverged() || awaitsMinLevel(c.Reports.Of(c.leader.ID)) {
		return false
	}
	storing := filter(c.voters, func(id raft.ID) bool {
		r := c.Reports.Of(id)
		hasWorkingStore := !r.GetFull() && r.GetProbeStalledMs() == 0 && r.GetMending() == ""
		return c.followsLeader(id, c.leader) && hasWorkingStore && !c.isCatchingUp(id)
	})
	return len(storing) >= c.quorum() && !c.allShortOfSpace(storing)
}

// allShortOfSpace reports whether all of these servers are so short of disk space that they would reject messages as
// leader.
func (c *cluster) allShortOfSpace(ids []raft.ID) bool {
	return !slices.ContainsFunc(ids, func(id raft.ID) bool { return !c.Reports.Of(id).GetShortOfSpace() })
}
