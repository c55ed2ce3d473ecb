package replica

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/raft"
	"parley/core/replica/internal/part"
)

// This file computes the Raft configuration that results from a membership change. Its functions are pure. members.go
// delivers a Change to the leader and proposes the result.

// Change is a query that changes the cluster's membership. Any replica accepts it from its shell, but never from a
// client. It is idempotent, and the class of the response means:
//
//   - Applied: the change is in effect, and Reply.Pos is the position of the configuration (Lead has none).
//   - Rejected: the change is impossible, and Reply.Why gives the reason.
//   - Anything else: the change is in progress, or Reply.Why says what is blocking it. The caller should retry.
//
// If the response refers to no configuration, Reply.Pos is the replica's applied position.
type Change struct {
	Kind ChangeKind
	// IDs lists the servers to remove if Kind is Remove, or the new leader if Kind is Lead.
	IDs []raft.ID
	// Ticket describes a join token. Invite sets all of its fields except UsedBy, and Join sets only Hash.
	Ticket raft.Ticket
	Server raft.Server // for Join and Announce, the server's Address and Key
	Level  uint8       // for Join, the highest feature level that the new server supports
	Ready  bool        // for Announce, whether the sender is a learner that is not quarantined
}

func (Change) fromShell()                           {}
func (Change) price(*Machine) (messages, bytes int) { return 0, 0 }
func (q Change) answer(m *Machine, a asking)        { m.changes.forward(m, a.call, q, a.out) }

// ChangeKind is the operation that a Change performs.
type ChangeKind uint8

// The kinds of Change.
const (
	Invite   ChangeKind = iota + 1 // registers a join token, which lets a new server join
	Join                           // adds a learner, which the leader promotes when it is ready
	Remove                         // removes voters or learners
	Lead                           // transfers leadership
	Announce                       // reports a replica's address, key and readiness to the leader
)

// BadChange means that the requested membership change is not allowed. The response contains the
// reason.
// Rejected: check the request against `parleyd status`.
const BadChange Code = "E_BAD_CHANGE"

// nextConfiguration returns the Raft configuration that results from the change, or the reason why the change is
// impossible. If it returns neither, the change is already in effect.
func (c *Change) nextConfiguration(from *raft.Members, dateMs int64) (to *raft.Members, why string) {
	switch c.Kind {
	case Invite:
		return planInvite(from, c.Ticket, dateMs)
	case Join:
		return planJoin(from, c.Ticket.Hash, c.Server, dateMs)
	case Remove:
		return planRemove(from, c.IDs)
	}
	return nil, "the leader does not support this change; upgrade it first"
}

func ticketIndex(c *raft.Members, hash [32]byte) int {
	return slices.IndexFunc(c.Tickets, func(t raft.Ticket) bool { return t.Hash == hash })
}

func notMemberMessage(c *raft.Members, id raft.ID) string {
	return fmt.Sprintf("%v is not in the cluster; its servers are %s", id, part.ServerNames(c.IDs()))
}

func planInvite(from *raft.Members, t raft.Ticket, dateMs int64) (*raft.Members, string) {
	switch {
	case ticketIndex(from, t.Hash) >= 0:
		return nil, ""
	case t.InsteadOf != 0 && !from.Has(t.InsteadOf):
		return nil, notMemberMessage(from, t.InsteadOf)
	case t.InsteadOf == 0 && len(from.Voters) == raft.MaxVoters:
		return nil, fmt.Sprintf(
			"a cluster can have at most %d voters. Pass --instead-of to choose the one that the new server replaces",
			raft.MaxVoters,
		)
	}
	to := from.Clone()
	to.Tickets = append(slices.DeleteFunc(to.Tickets, func(t raft.Ticket) bool { return t.UntilMs <= dateMs }), t)
	to.Tickets = to.Tickets[max(0, len(to.Tickets)-raft.MaxTickets):]
	return to, ""
}

func planJoin(from *raft.Members, hash [32]byte, s raft.Server, dateMs int64) (*raft.Members, string) {
	const another = ". To create a new one, run parleyd invite server"
	i := ticketIndex(from, hash)
	if i < 0 {
		return nil, "this token is unknown or has expired" + another
	}
	t := &from.Tickets[i]
	used := slices.Contains(t.UsedBy, s.Key)
	known := MemberWithKey(from, s.Key)
	taken := addressConflict(from, s.Address, t.InsteadOf)
	switch {
	case used && known != 0 && !from.Votes(known):
		// A learner is retrying its join. A voter that asks again has lost its data directory, and is rejected below.
		return nil, ""
	case used || len(t.UsedBy) >= int(t.Uses):
		return nil, "this token has been used, or was revoked when a server was removed" + another
	case dateMs >= t.UntilMs:
		return nil, "this token has expired" + another
	case known != 0:
		return nil, fmt.Sprintf(
			"this server has already joined as %v with another token. Use that token, or run parleyd members remove %[1]v", known,
		)
	case taken != "":
		return nil, taken
	}
	to := from.Clone()
	to.Servers = slices.DeleteFunc(to.Servers, func(o raft.Server) bool {
		return o.ID == t.InsteadOf && !from.Votes(o.ID)
	})
	if len(to.Servers) == raft.MaxServers {
		return nil, fmt.Sprintf("a cluster can have at most %d servers. To remove one, run parleyd members remove NAME",
			raft.MaxServers)
	}
	s.ID = to.Next
	s.InsteadOf = t.InsteadOf
	// A server that replaces a learner also replaces the voter that the learner was going to replace.
	if !from.Votes(s.InsteadOf) {
		s.InsteadOf = from.Server(s.InsteadOf).InsteadOf
	}
	to.Servers = append(to.Servers, s)
	to.Next++
	to.Tickets[i].UsedBy = append(to.Tickets[i].UsedBy, s.Key)
	if len(to.Servers) == len(from.Servers) {
		// The new server has replaced a learner, which counts as a removal.
		revokeTickets(to)
	}
	return to, ""
}

// addressConflict explains why a joining server can't use an address, or returns "" if it can. insteadOf is the member
// that it replaces, or 0. A server that replaces a learner also replaces the voter that the learner was going to
// replace. If a learner and that voter both conflict, the message names the learner, because it must be removed first.
func addressConflict(c *raft.Members, address string, insteadOf raft.ID) string {
	for _, o := range slices.Backward(c.Servers) {
		switch {
		case !SameAddress(o.Address, address), o.ID == insteadOf,
			!c.Votes(insteadOf) && o.ID == c.Server(insteadOf).InsteadOf:
		case !c.Votes(o.ID) && c.Votes(o.InsteadOf):
			return fmt.Sprintf("%v has the address %s, and has joined to replace %v: start it, or choose another address. If it is lost, "+
				"run parleyd members remove %[1]v, and join with a new token from parleyd invite server --instead-of %[3]v",
				o.ID, address, o.InsteadOf)
		default:
			return fmt.Sprintf(
				"%v already has the address %s. Choose another address, or replace that server with parleyd invite server --instead-of %[1]v",
				o.ID, address,
			)
		}
	}
	return ""
}

// SameAddress reports whether two addresses are equal, ignoring case and a trailing dot in the host name.
func SameAddress(a, b string) bool { return normaliseAddress(a) == normaliseAddress(b) }

// normaliseAddress lower-cases an address and removes the host name's trailing dot. Addresses are ASCII, so it doesn't
// need Unicode tables.
func normaliseAddress(address string) string {
	plain := []byte(strings.Replace(address, ".:", ":", 1))
	for i, c := range plain {
		if 'A' <= c && c <= 'Z' {
			plain[i] += 'a' - 'A'
		}
	}
	return string(plain)
}

// revokeTickets invalidates the remaining uses of all join tokens. It accompanies every removal, because the removed
// server may have created a token and could rejoin with it. A completed join can still be retried.
func revokeTickets(c *raft.Members) {
	for i := range c.Tickets {
		c.Tickets[i].Uses = uint8(len(c.Tickets[i].UsedBy))
	}
}

// MemberWithKey returns the ID of the member that has the key, or 0 if there is none.
func MemberWithKey(c *raft.Members, key raft.Key) raft.ID {
	for _, s := range c.Servers {
		if s.Key == key {
			return s.ID
		}
	}
	return 0
}

func planRemove(from *raft.Members, ids []raft.ID) (*raft.Members, string) {
	if i := slices.IndexFunc(ids, func(id raft.ID) bool { return id == 0 || id >= from.Next }); i >= 0 {
		return nil, notMemberMessage(from, ids[i])
	}
	if !slices.ContainsFunc(ids, from.Has) {
		return nil, ""
	}
	to := withoutServers(from, ids...)
	if len(to.Voters) == 0 {
		return nil, "no voter would be left. To replace the last one, run parleyd invite server --instead-of NAME"
	}
	return to, ""
}

func withoutServers(from *raft.Members, ids ...raft.ID) *raft.Members {
	to := from.Clone()
	to.Voters = slices.DeleteFunc(to.Voters, func(id raft.ID) bool { return slices.Contains(ids, id) })
	to.Servers = slices.DeleteFunc(to.Servers, func(s raft.Server) bool { return slices.Contains(ids, s.ID) })
	revokeTickets(to)
	return to
}

// planPromotion returns a configuration that promotes ready learners to voters, or nil if they have to wait. It either
// swaps one learner for the voter that it replaces, or promotes enough learners to make the number of voters odd. An
// even number would add a machine that can fail without tolerating an additional failure.
func planPromotion(from *raft.Members, ready []raft.ID) *raft.Members {
	promote := func(to *raft.Members, ids ...raft.ID) *raft.Members {
		to.Voters = append(to.Voters, ids...)
		slices.Sort(to.Voters)
		return to
	}
	for _, id := range ready {
		if old := from.Server(id).InsteadOf; from.Votes(old) {
			return promote(withoutServers(from, old), id)
		}
	}
	if n := 1 + len(from.Voters)%2; len(ready) >= n && len(from.Voters)+n <= raft.MaxVoters {
		return promote(from.Clone(), ready[:n]...)
	}
	return nil
}
