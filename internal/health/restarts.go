package health

import (
	"fmt"
	"slices"

	"parley/core/raft"
)

// restartFindings explains a missing leader when restarted servers are refusing to vote until they have compared logs
// with their peers.
func (c *cluster) restartFindings() (list []Finding) {
	if c.leader.ID != 0 {
		return nil
	}
	for _, r := range c.Reports {
		id := raft.ID(r.GetId())
		awaited := asIDs(r.GetAwaitedPeers())
		ahead := asIDs(r.GetPeersAhead())
		votes := func(peer raft.ID) bool { return !memberStatusIn(r, peer).GetLearner() }
		switch {
		case len(ahead) > 0 && !slices.ContainsFunc(ahead, votes):
			list = append(list, Finding{Cause: LearnerAhead, Servers: ahead, Text: fmt.Sprintf(
				"%v is missing messages that the learner %s has, probably because its disk was rolled back. "+
					"A learner cannot be elected", id, JoinIDs(ahead))})
		case len(awaited) > 0:
			list = append(list, Finding{Cause: RestartWait, Servers: awaited, Text: fmt.Sprintf(
				"%v is waiting for %s before it votes, to make sure that a restart loses no messages",
				id, JoinIDs(awaited))})
		}
	}
	return list
}

func asIDs(numbers []uint64) (ids []raft.ID) {
	for _, n := range numbers {
		ids = append(ids, raft.ID(n))
	}
	return ids
}
