package health

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/raft"
	"parley/internal/server/latency"
	"parley/realnet/wire"
)

// Reports holds the status of each server that responded. All belong to the same cluster.
type Reports []*wire.StatusReply

// Of returns the status of a server, or nil.
func (rs Reports) Of(id raft.ID) *wire.StatusReply {
	for _, r := range rs {
		if raft.ID(r.GetId()) == id {
			return r
		}
	}
	return nil
}

// Members returns the newest list of members that any server has.
func (rs Reports) Members() []*wire.MemberStatus { return rs.Newest().GetMembers() }

// Newest returns the report with the newest list of members, or nil.
func (rs Reports) Newest() *wire.StatusReply {
	if len(rs) == 0 {
		return nil
	}
	return slices.MaxFunc(rs, func(a, b *wire.StatusReply) int {
		return cmp.Or(cmp.Compare(a.GetMembersIndex(), b.GetMembersIndex()), cmp.Compare(a.GetTerm(), b.GetTerm()),
			cmp.Compare(b.GetId(), a.GetId()))
	})
}

// Commit returns the highest index that any server knows to be committed.
func (rs Reports) Commit() (index uint64) {
	for _, r := range rs {
		index = max(index, r.GetCommit())
	}
	return index
}

func (rs Reports) voters() (ids []raft.ID) {
	for _, m := range rs.Members() {
		if !m.GetLearner() {
			ids = append(ids, raft.ID(m.GetId()))
		}
	}
	return ids
}

// memberStatusIn returns what one server's status report says about another member, or nil.
func memberStatusIn(r *wire.StatusReply, id raft.ID) *wire.MemberStatus {
	for _, m := range r.GetMembers() {
		if raft.ID(m.GetId()) == id {
			return m
		}
	}
	return nil
}

// leader returns the report of the leader of the newest term, or nil. A majority may no longer follow that leader.
func (rs Reports) leader() (leader *wire.StatusReply) {
	for _, r := range rs {
		if r.GetRole() == wire.Role_ROLE_LEADER && r.GetTerm() >= leader.GetTerm() {
			leader = r
		}
	}
	return leader
}

// HasSlowSyncs reports whether a server's slowest syncs take over a second.
func HasSlowSyncs(r *wire.StatusReply) bool {
	return r.GetFsyncP99Us() > uint64(latency.SlowSync.Microseconds())
}

// JoinIDs lists servers for a sentence, as in "n1, n2 and n4".
func JoinIDs(ids []raft.ID) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = id.String()
	}
	return joinWords(names)
}

func joinWords(words []string) string {
	if last := len(words) - 1; last > 0 {
		return strings.Join(words[:last], ", ") + " and " + words[last]
	}
	return strings.Join(words, "")
}
