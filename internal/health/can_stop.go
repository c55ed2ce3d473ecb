package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/raft"
	"parley/internal/server/latency"
	"parley/internal/text/textformat"
	"parley/realnet/wire"
)

// StopDecision says whether a server can be stopped safely, and why.
type StopDecision struct {
	Yes bool
	// Reason is a clause that can follow "n1 can be stopped safely: ", or its negation. It has no full stop.
	Reason string
	// SlowDisks qualifies a negative answer: the cluster would keep working, but would depend on slow disks.
	SlowDisks bool
	// IsFinal qualifies a negative answer: waiting won't change it.
	IsFinal bool
}

func denyStop(format string, args ...any) StopDecision {
	return StopDecision{Reason: fmt.Sprintf(format, args...)}
}

// CanStop reports whether server id can be stopped safely. Unless it is the only voter, the other voters must include a
// majority that is caught up and linked in both directions. Diverged data, a membership change in progress or a lack of
// disk space on the others also prevents the stop. This is stricter than Spare, because a planned stop can wait until
// users won't notice it.
//
// Servers respond at different times, so "caught up" means having all entries up to commit, which the caller takes from
// earlier reports.
func (v *Verdict) CanStop(id raft.ID, commit uint64) StopDecision {
	c := v.cluster
	rs := c.Reports
	voters := rs.voters()
	others := withoutID(voters, id)
	need := len(voters)/2 + 1
	leader := rs.leader()
	switch {
	case len(rs) == 0:
		return denyStop("no server is responding")
	case len(rs.Members()) > 1 && slices.ContainsFunc(rs, predatesMinLevel):
		return StopDecision{IsFinal: true, Reason: "a server runs a version older than 0.9, which cannot be upgraded one server at a time. " +
			"Take a backup, stop all servers, install this version on each, and start them"}
	case len(rs.Members()) > 1 && runsBelowMinLevel(leader) && runsBelowMinLevel(rs.Of(id)):
		return StopDecision{IsFinal: true, Reason: belowMinLevelText(leader)}
	case len(others) == 0:
		return StopDecision{Yes: true,
			Reason: "it is the only voter, so nobody can send until it is back" + rs.describeUnshippedData(id)}
	case len(others) < need:
		return denyStop("the cluster has only two voters, and needs both")
	case leader.GetDiverged():
		return denyStop("the servers' data differs, and a restart would make them forget that")
	case leader != nil && rs.isChangingMembers():
		return denyStop("a membership change is in progress")
	}
	var able []raft.ID
	var troubles []string
	for _, other := range others {
		if trouble := c.whyCannotTakeOver(other, id, commit); trouble != "" {
			troubles = append(troubles, fmt.Sprintf("%v %s", other, trouble))
		} else {
			able = append(able, other)
		}
	}
	majority := rs.linkedGroup(nil, able, need)
	responding := filter(voters, func(id raft.ID) bool { return rs.Of(id) != nil })
	switch {
	case majority == nil:
		troubles = append(troubles, rs.missingLinks(able)...)
		answer := denyStop("the other servers would not form a majority (%s)", strings.Join(troubles, "; "))
		answer.SlowDisks = slices.Contains(v.Spare, id) && slices.ContainsFunc(others, c.hasSteadilySlowDisk)
		return answer
	case c.allShortOfSpace(able) && !c.allShortOfSpace(responding):
		return denyStop("the other servers would reject messages, because their disks are almost full")
	}
	if len(majority) == 1 {
		return StopDecision{Yes: true, Reason: JoinIDs(majority) + " is a majority by itself"}
	}
	return StopDecision{Yes: true, Reason: JoinIDs(majority) + " form a majority, are up to date and can reach each other"}
}

// CanStopAny reports whether CanStop is true for every voter.
func (v *Verdict) CanStopAny(commit uint64) StopDecision {
	answer := denyStop("no server is responding")
	for _, id := range v.cluster.Reports.voters() {
		if answer = v.CanStop(id, commit); !answer.Yes {
			return denyStop("%v cannot be stopped safely: %s", id, answer.Reason)
		}
		answer.Reason = "any one server can be stopped"
	}
	return answer
}

// isChangingMembers reports whether a membership change is in progress. A majority of the listed voters may then be
// insufficient, because a majority of the previous voters is needed too.
func (rs Reports) isChangingMembers() bool {
	return rs.Newest().GetMembersIndex() > rs.Commit() ||
		slices.ContainsFunc(rs.Members(), (*wire.MemberStatus).GetLeaving)
}

// whyCannotTakeOver returns the reason why a voter can't take over from the stopping server right now, or "" if it can.
func (c *cluster) whyCannotTakeOver(id, stopping raft.ID, commit uint64) string {
	r := c.Reports.Of(id)
	leader := c.Reports.leader()
	unfitness := c.whyUnreliable(id, Leadership{ID: raft.ID(leader.GetId()), Term: leader.GetTerm()})
	// A server that isn't serving the web app may stop even if the others aren't either. Otherwise, a wrong flag on all
	// servers could never be fixed.
	stops := c.Reports.Of(stopping)
	servesBrowsers := stops.GetPage() != "" && !stops.GetWebPending()
	switch {
	case r.GetDiskTestOverdue():
		return waitsForDisk
	case unfitness != "":
		return unfitness
	case c.savedIndex(id) < commit:
		return behindText(c.savedIndex(id), commit)
	case r.GetWebPending() && servesBrowsers:
		return "is not serving the web app yet"
	}
	return ""
}

// hasSteadilySlowDisk reports whether a server's disk is consistently too slow for the disk test, as opposed to having
// just stalled.
func (c *cluster) hasSteadilySlowDisk(id raft.ID) bool {
	r := c.Reports.Of(id)
	return r.GetDiskTestOverdue() && time.Duration(r.GetMedianSyncUs())*time.Microsecond >= latency.SlowSync
}

func (rs Reports) missingLinks(ids []raft.ID) (missing []string) {
	for _, from := range ids {
		for _, to := range ids {
			if from != to && !rs.hasLink(from, to) {
				missing = append(missing, fmt.Sprintf("%v is not connected to %v", from, to))
			}
		}
	}
	return missing
}

// Servers that all ask at the same moment would all get a yes. To prevent that, time is divided into turns, which the
// voters take in order. A voter may decide to stop only at the start of its turn, and the rest of the turn is for the
// stop to become visible. All callers use the leader's clock. Unlike a lock, this needs nothing from the running
// servers, which during an upgrade are still on the old version.
const (
	StopSlotDuration = 15 * time.Second
	turnOpenMs       = 4000
)

// HasStopSlot reports whether it is currently the turn of server id to stop, so that it can't collide with another
// server's stop. It is always true for a non-voter, for the only voter, and if no leader reports its clock.
func (v *Verdict) HasStopSlot(id raft.ID) bool {
	voters := v.cluster.Reports.voters()
	place := slices.Index(voters, id)
	date := v.cluster.Reports.leader().GetDateMs()
	if place < 0 || len(voters) == 1 || date == 0 {
		return true
	}
	turnMs := uint64(StopSlotDuration.Milliseconds())
	inCycle := uint64(date) % (turnMs * uint64(len(voters)))
	return inCycle/turnMs == uint64(place) && inCycle%turnMs < turnOpenMs
}

// describeUnshippedData says what would exist only on the disk of a cluster's only server, if it stopped without
// uploading it.
func (rs Reports) describeUnshippedData(id raft.ID) string {
	const usualLag = 15 * time.Second // a stopping server uploads that much
	c := rs.Of(id).GetBackups().GetContinuous()
	var unshipped []string
	if lag := time.Duration(c.GetLagMs()) * time.Millisecond; lag > usualLag {
		unshipped = append(unshipped, fmt.Sprint("the changes of the last ", lag.Round(time.Second)))
	}
	if n := c.GetWaitingFiles(); n > 0 {
		unshipped = append(unshipped, textformat.Files(n))
	}
	if len(unshipped) == 0 || len(rs.Members()) > 1 {
		return ""
	}
	return ". Its disk has the only copy of " + strings.Join(unshipped, " and ") + ", because continuous backup is behind"
}
