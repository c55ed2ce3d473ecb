package health

import (
	"fmt"
	"slices"

	"parley/core/raft"
)

// A cluster can lose some voters if the remaining ones include a majority of healthy ("fit") servers that all have
// direct links to each other.

// redundancy returns how many arbitrary voters the cluster can lose, and the voters that it could lose individually.
func (c *cluster) redundancy() (canLose int, spare []raft.ID) {
	fit := filter(c.voters, func(id raft.ID) bool { return c.whyUnreliable(id, c.leader) == "" })
	for canLose < len(c.voters) && c.survivesLosses(fit, canLose+1) {
		canLose++
	}
	return canLose, filter(c.voters, func(id raft.ID) bool { return c.survivesLosses(withoutID(fit, id), 0) })
}

// survivesLosses reports whether the healthy servers still include a working majority after the given number of them
// have failed, no matter which ones.
func (c *cluster) survivesLosses(fit []raft.ID, losses int) bool {
	if c.Reports.linkedGroup(nil, fit, c.quorum()) == nil || c.allShortOfSpace(fit) {
		return false
	}
	return losses == 0 ||
		!slices.ContainsFunc(fit, func(id raft.ID) bool { return !c.survivesLosses(withoutID(fit, id), losses-1) })
}

func withoutID(ids []raft.ID, id raft.ID) []raft.ID {
	return filter(ids, func(other raft.ID) bool { return other != id })
}

// reliableAfterCrashMs is how long a server in a crash loop must stay up before the cluster can rely on it again.
const reliableAfterCrashMs = 60_000

// whyUnreliable returns the reason why the cluster can't rely on a voter, or "" if it can.
func (c *cluster) whyUnreliable(id raft.ID, l Leadership) string {
	r := c.Reports.Of(id)
	switch {
	case r == nil:
		return "is not responding"
	case r.GetStalledMs() > 0 || r.GetProbeStalledMs() > 0:
		return waitsForDisk
	case r.GetResigning():
		return "is stopping"
	case r.GetMending()+r.GetQuarantine() != "":
		return "is copying data from the other servers"
	case r.GetFull():
		return "has a full disk"
	case l.ID == 0 || !c.followsLeader(id, l):
		return "has no responding leader"
	case c.isCatchingUp(id):
		return behindText(c.savedIndex(id), c.Reports.Commit())
	case c.isCrashLooping(id) && r.GetUptimeMs() < reliableAfterCrashMs:
		return "keeps crashing"
	}
	return ""
}

const waitsForDisk = "is waiting for its disk"

func behindText(has, commit uint64) string {
	return fmt.Sprintf("is behind, at entry %d of %d", has, commit)
}

// savedIndex returns the index of the last entry that a server has both applied and saved.
func (c *cluster) savedIndex(id raft.ID) uint64 {
	has := c.Reports.Of(id).GetApplied()
	if leader := c.Reports.leader(); raft.ID(leader.GetId()) != id {
		has = min(has, memberStatusIn(leader, id).GetMatch())
	}
	return has
}

// hasLink reports whether one server has a direct link to another. Both ends must agree.
func (rs Reports) hasLink(from, to raft.ID) bool {
	return memberStatusIn(rs.Of(to), from).GetLinked() && memberStatusIn(rs.Of(from), to).GetLinkError() == ""
}

// linkedGroup extends group with candidates until it has size servers that are all linked to each other. It returns nil
// if that is impossible.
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
