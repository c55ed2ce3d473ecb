package check

import (
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/session"
	"parley/core/store"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Every cluster starts below chat.FloorLevel, the lowest feature level that serves clients. The "levels" checker
// verifies that the cluster serves nothing until it has reached that level, and that the first command in its log
// raises the level. The chat model relies on this, because it has no rules for lower levels.

// FloorProposed is the coverage point at which a leader appends the entry that raises the feature level to
// chat.FloorLevel. It can trigger a fault.
const FloorProposed plan.Mark = "leader proposes the lowest feature level that serves clients"

const floorProposedAgain plan.Mark = "a later leader proposes the lowest feature level that serves clients"

// checkServesNothingBelowFloor checks the output of a step after which the replica's feature level is still below
// chat.FloorLevel.
func (k *Checks) checkServesNothingBelowFloor(s *view.Server) {
	level := s.Status.Level
	if s.Status.Quarantine != "" || level >= chat.FloorLevel {
		return
	}
	k.Looked(ofLevels)
	if len(s.Out.Attached)+len(s.Out.Pushes) > 0 {
		k.fail(ofLevels, "n%d served a feed at feature level %d, which is below the floor", s.ID, level)
	}
	for i := range s.Out.Replies {
		r := &s.Out.Replies[i]
		// A lagging follower may relay the leader's response to a membership change.
		isRelayed := r.Pos.Index > s.Status.Applied && k.levels.at(r.Pos.Index) >= chat.FloorLevel
		if !isRelayed && (r.Class == session.Applied || r.Class == session.Rejected) {
			k.fail(ofLevels, "n%d gave a final response at feature level %d, which is below the floor\nresponse: %s",
				s.ID, level, describe.Reply(r))
		}
	}
}

// checkFloorComesFirst checks a newly committed entry, before trackLevel has recorded its level.
func (k *Checks) checkFloorComesFirst(e *raft.Entry) {
	if e.Kind == raft.Noop || k.levels.at(e.Index) >= chat.FloorLevel {
		return
	}
	req, _ := store.DecodeRequest(e.Data) // any other entry fails the check
	if raise, _ := req.Command.(chat.Raise); raise.Level < chat.FloorLevel {
		k.fail(ofLevels, "entry %d was committed before the cluster had raised its feature level to the floor", e.Index)
	}
}

// markFloorProposal records the coverage points for an entry, just appended by a leader, that raises the feature level
// to chat.FloorLevel.
func (k *Checks) markFloorProposal(s *view.Server) {
	k.markOn(k.LevelProposed != 0, floorProposedAgain, s.Name)
	k.markOn(true, FloorProposed, s.Name)
}
