package rolling

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/raft"
	"parley/realnet/wire"
)

// Answer says whether a server may stop.
type Answer struct {
	Yes    bool
	Reason string // a sentence without the server's name in front, and without a full stop
}

func no(format string, args ...any) Answer { return Answer{Reason: fmt.Sprintf(format, args...)} }

// CanStop says yes if the other voters are a majority that is caught up and linked both ways, or if there
// are no others.
//
// Servers answer at different moments. So "caught up" means to have the entries up to commit, which the caller has
// taken from earlier reports.
func CanStop(rs Reports, id raft.ID, commit uint64) Answer {
	voters := rs.voters()
	others := slices.DeleteFunc(slices.Clone(voters), func(v raft.ID) bool { return v == id })
	need := len(voters)/2 + 1
	leader := rs.leader()
	switch {
	case len(rs) == 0:
		return no("no server answers")
	case len(others) == 0:
		return Answer{true, "it is the only voter, so nobody can send until it is back"}
	case len(others) < need:
		return no("the cluster has only two voters, and needs both")
	case leader.GetDiverged():
		return no("the servers hold different data, and a restart would make them forget that")
	case leader != nil && rs.membersChange():
		return no("the members are being changed")
	}
	var able []raft.ID
	var troubles []string
	for _, other := range others {
		if trouble := rs.trouble(other, leader, commit); trouble != "" {
			troubles = append(troubles, fmt.Sprintf("%v %s", other, trouble))
		} else {
			able = append(able, other)
		}
	}
	majority := rs.linkedGroup(nil, able, need)
	switch {
	case majority == nil:
		troubles = append(troubles, rs.missingLinks(able)...)
		return no("the others are no majority without it: %s", strings.Join(troubles, "; "))
	case rs.allShort(able) && !rs.allShort(voters):
		return no("the others would refuse messages, because their disks are filling up")
	}
	if len(majority) == 1 {
		return Answer{true, joinIDs(majority) + " is a majority by itself"}
	}
	return Answer{true, joinIDs(majority) + " are a majority that is caught up and linked both ways"}
}

// CanStopAny is CanStop for whichever voter is the hardest to do without.
func CanStopAny(rs Reports, commit uint64) Answer {
	answer := no("no server answers")
	for _, id := range rs.voters() {
		if answer = CanStop(rs, id, commit); !answer.Yes {
			return no("%v may not stop: %s", id, answer.Reason)
		}
		answer.Reason = "any one server may stop"
	}
	return answer
}

// leader returns the report of the leader of the newest term, or nil.
func (rs Reports) leader() (leader *wire.StatusReply) {
	for _, r := range rs {
		if r.GetRole() == wire.Role_ROLE_LEADER && r.GetTerm() >= leader.GetTerm() {
			leader = r
		}
	}
	return leader
}

// membersChange says that a majority of the listed voters may not be enough, because one of the earlier
// voters is needed too.
func (rs Reports) membersChange() bool {
	return rs.newest().GetMembersIndex() > rs.Commit() ||
		slices.ContainsFunc(rs.Members(), (*wire.MemberStatus).GetLeaving)
}

// trouble says why a voter cannot be counted on. It is empty if it can.
func (rs Reports) trouble(id raft.ID, leader *wire.StatusReply, commit uint64) string {
	r := rs.Of(id)
	has := r.GetApplied()
	if r.GetId() != leader.GetId() {
		has = min(has, member(leader, id).GetMatch()) // it may apply what it has not saved yet
	}
	switch {
	case r == nil:
		return "does not answer"
	case r.GetStalledMs() > 0 || r.GetDiskTestOverdue():
		return "waits for its disk"
	case r.GetResigning():
		return "is stopping"
	case r.GetMending()+r.GetQuarantine() != "":
		return "fetches data from the others"
	case r.GetFull():
		return "has a full disk"
	case leader == nil || r.GetTerm() != leader.GetTerm() || r.GetLeader() != leader.GetId():
		return "follows no leader that answers"
	case has < commit:
		return fmt.Sprintf("is behind, at entry %d of %d", has, commit)
	}
	return ""
}

// hasLink reports whether one server has a direct link to another. Both must agree, because servers up to 0.6 can't
// tell whether an incoming link is routed through a third server.
func (rs Reports) hasLink(from, to raft.ID) bool {
	return member(rs.Of(to), from).GetLinked() && member(rs.Of(from), to).GetLinkError() == ""
}

// linkedGroup adds candidates to a group, so that all are linked with each other. It returns nil if it
// cannot reach that size.
func (rs Reports) linkedGroup(group, candidates []raft.ID, size int) []raft.ID {
	if len(group) == size {
		return group
	}
	for i, next := range candidates {
		if slices.ContainsFunc(group, func(id raft.ID) bool { return !rs.hasLink(id, next) || !rs.hasLink(next, id) }) {
			continue
		}
		if found := rs.linkedGroup(append(slices.Clip(group), next), candidates[i+1:], size); found != nil {
			return found
		}
	}
	return nil
}

func (rs Reports) missingLinks(ids []raft.ID) (missing []string) {
	for _, from := range ids {
		for _, to := range ids {
			if from != to && !rs.hasLink(from, to) {
				missing = append(missing, fmt.Sprintf("%v has no link to %v", from, to))
			}
		}
	}
	return missing
}

// allShort says that none of these servers would take a message as the leader.
func (rs Reports) allShort(ids []raft.ID) bool {
	return !slices.ContainsFunc(ids, func(id raft.ID) bool { return rs.Of(id) != nil && !rs.Of(id).GetShortOfSpace() })
}
