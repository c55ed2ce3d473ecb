package status

import (
	"context"
	"slices"
	"time"

	"parley/core/raft"
	"parley/realnet"
	"parley/realnet/wire"
)

// findUnreachableLeader believes in a leader that does not respond to this machine, if the voters that have just heard
// from that leader form a majority with it.
func (v *View) findUnreachableLeader(replies map[uint64]*wire.StatusReply) {
	type leadership struct{ leader, term uint64 }
	followers := map[leadership]int{}
	for _, m := range v.Members {
		id, _ := realnet.ParseNode(m.ID)
		r := replies[uint64(id)]
		if m.Role != "voter" || !m.serves() || replies[m.leader] != nil || !hears(r, m.leader) {
			continue
		}
		l := leadership{m.leader, m.Term}
		followers[l]++
		if v.Leader == "" && followers[l]+1 > v.voters()/2 {
			v.Leader = realnet.NodeName(raft.ID(l.leader))
			v.Term = l.term
			v.LeadsMs = r.GetLeaderForMs()
			v.leading = time.Duration(v.LeadsMs) * time.Millisecond
			v.LeaderUnreachable = true
		}
	}
}

// hears reports whether a server has links with a peer in both directions and has just heard from that peer.
func hears(r *wire.StatusReply, peer uint64) bool {
	return slices.ContainsFunc(r.GetMembers(), func(m *wire.MemberStatus) bool {
		isRecent := m.GetHeardMs() >= 0 && m.GetHeardMs() < heardLatelyMs
		return m.GetId() == peer && m.GetLinked() && m.GetLinkError() == "" && isRecent
	})
}

func isHeard(name string, replies map[uint64]*wire.StatusReply) bool {
	id, _ := realnet.ParseNode(name)
	for _, r := range replies {
		if hears(r, uint64(id)) {
			return true
		}
	}
	return false
}

// refresh asks the servers that have replied again. Their first replies may predate the failure of a
// leader that never replied.
func refresh(ctx context.Context, replies map[uint64]*wire.StatusReply, keys realnet.ClusterKeys) {
	var addresses []string
	for _, r := range replies {
		addresses = append(addresses, r.GetAddress())
	}
	answers, _ := AskEach(ctx, addresses, map[string]bool{}, keys)
	for _, a := range answers {
		if old := replies[a.GetId()]; old != nil && string(old.GetCluster()) == string(a.GetCluster()) {
			replies[a.GetId()] = a.StatusReply
		}
	}
}
