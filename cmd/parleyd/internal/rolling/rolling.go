// Package rolling decides whether a server can be stopped during a rolling restart without losing the quorum.
// realnet.Gateway.Reached covers the other half of a restart: whether the server has reconnected to its peers.
//
// The decision is a pure function of the servers' status reports. It uses only public fields that version 0.5 either
// reports too or leaves at a value that means healthy.
package rolling

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/raft"
	"parley/realnet/wire"
)

// Reports has the status of each server that has answered, all of one cluster.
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
func (rs Reports) Members() []*wire.MemberStatus { return rs.newest().GetMembers() }

func (rs Reports) newest() *wire.StatusReply {
	if len(rs) == 0 {
		return nil
	}
	return slices.MaxFunc(rs, func(a, b *wire.StatusReply) int {
		return cmp.Or(cmp.Compare(a.GetMembersIndex(), b.GetMembersIndex()), cmp.Compare(a.GetTerm(), b.GetTerm()))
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

// member returns what a server says about another, or nil.
func member(r *wire.StatusReply, id raft.ID) *wire.MemberStatus {
	for _, m := range r.GetMembers() {
		if raft.ID(m.GetId()) == id {
			return m
		}
	}
	return nil
}

// joinIDs lists servers for a sentence, as in "n1, n2 and n4".
func joinIDs(ids []raft.ID) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = id.String()
	}
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return strings.Join(names, "")
}
