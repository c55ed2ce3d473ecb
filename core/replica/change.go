package replica

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica/internal/part"
)

// The rules by which one configuration follows another. members.go has how a Change gets to the leader.

// Change is a query that changes the members. Any replica takes it, from its shell and never from a
// client. It may be repeated:
//
//   - Applied: it is in force, with the configuration at Reply.Pos (Lead has none);
//   - Rejected: it cannot be done, and Reply.Why says why;
//   - else it is under way, or Reply.Why says what is in its way: ask again.
//
// Without a configuration, Reply.Pos is what the replica has applied.
type Change struct {
	Kind   ChangeKind
	IDs    []raft.ID   // Remove: who goes. Lead: the one who is to lead
	Ticket raft.Ticket // Invite: all but UsedBy. Join: its Hash
	Server raft.Server // Join and Announce: Address and Key
	Level  uint8       // Join: the feature level that the newcomer knows
	Ready  bool        // Announce: this learner has all that is committed
}

func (Change) fromShell()                           {}
func (Change) level() uint8                         { return chat.FirstLevel }
func (Change) price(*Machine) (messages, bytes int) { return 0, 0 }
func (q Change) answer(m *Machine, a asking)        { m.askChange(a.call, q, a.out) }

// ChangeKind says what a Change does.
type ChangeKind uint8

// The kinds of Change.
const (
	Invite   ChangeKind = iota + 1 // adds a ticket
	Join                           // adds a learner, which the leader promotes when it is ready
	Remove                         // removes voters and learners
	Lead                           // hands over leadership
	Announce                       // is what replicas tell the leader of themselves
)

// BadChange means that the requested membership change is not allowed. The response contains the
// reason.
// Rejected: check the request against `parleyd status`.
const BadChange Code = "E_BAD_CHANGE"

// plan gives the configuration that c leads to, or why there is none. Neither: c is done already.
func (c *Change) plan(from *raft.Members, dateMs int64) (to *raft.Members, why string) {
	switch c.Kind {
	case Invite:
		return planInvite(from, c.Ticket, dateMs)
	case Join:
		return planJoin(from, c.Ticket.Hash, c.Server, dateMs)
	case Remove:
		return planRemove(from, c.IDs)
	}
	return nil, "the leader does not know this kind of change: upgrade it"
}

// leavers are the members whose word on the feature level is not needed.
func (c *Change) leavers() []raft.ID {
	if c.Kind == Invite {
		return []raft.ID{c.Ticket.InsteadOf}
	}
	return c.IDs
}

func ticketOf(c *raft.Members, hash [32]byte) int {
	return slices.IndexFunc(c.Tickets, func(t raft.Ticket) bool { return t.Hash == hash })
}

func noMember(c *raft.Members, id raft.ID) string {
	return fmt.Sprintf("%v is no member: the members are %s", id, part.ServerNames(c.IDs()))
}

func planInvite(from *raft.Members, t raft.Ticket, dateMs int64) (*raft.Members, string) {
	switch {
	case ticketOf(from, t.Hash) >= 0:
		return nil, ""
	case t.InsteadOf != 0 && !from.Has(t.InsteadOf):
		return nil, noMember(from, t.InsteadOf)
	case t.InsteadOf == 0 && len(from.Voters) == raft.MaxVoters:
		return nil, fmt.Sprintf(
			"a cluster has at most %d voters: say with --instead-of which one the new server replaces", raft.MaxVoters,
		)
	}
	to := from.Clone()
	to.Tickets = append(slices.DeleteFunc(to.Tickets, func(t raft.Ticket) bool { return t.UntilMs <= dateMs }), t)
	to.Tickets = to.Tickets[max(0, len(to.Tickets)-raft.MaxTickets):]
	return to, ""
}

func planJoin(from *raft.Members, hash [32]byte, s raft.Server, dateMs int64) (*raft.Members, string) {
	const another = ": parleyd invite server prints a new one"
	i := ticketOf(from, hash)
	if i < 0 {
		return nil, "this token is not known, or has expired" + another
	}
	t := &from.Tickets[i]
	used := slices.Contains(t.UsedBy, s.Key)
	known := WithKey(from, s.Key)
	taken := addressTaken(from, s.Address, t.InsteadOf)
	switch {
	case used && known != 0 && !from.Votes(known): // a voter that asks again has lost its directory
		return nil, ""
	case used || len(t.UsedBy) >= int(t.Uses):
		return nil, "this token is used up, or ended when a server was removed" + another
	case dateMs >= t.UntilMs:
		return nil, "this token has expired" + another
	case known != 0:
		return nil, fmt.Sprintf(
			"this server has joined as %v with another token: use that one, or parleyd members remove %[1]v", known,
		)
	case taken != "":
		return nil, taken
	}
	to := from.Clone()
	to.Servers = slices.DeleteFunc(to.Servers, func(o raft.Server) bool {
		return o.ID == t.InsteadOf && !from.Votes(o.ID)
	})
	if len(to.Servers) == raft.MaxServers {
		return nil, fmt.Sprintf("a cluster has at most %d servers: parleyd members remove NAME takes one out",
			raft.MaxServers)
	}
	s.ID = to.Next
	s.InsteadOf = t.InsteadOf
	if !from.Votes(s.InsteadOf) { // it takes over what that learner came for
		s.InsteadOf = from.Server(s.InsteadOf).InsteadOf
	}
	to.Servers = append(to.Servers, s)
	to.Next++
	to.Tickets[i].UsedBy = append(to.Tickets[i].UsedBy, s.Key)
	if len(to.Servers) == len(from.Servers) {
		endTickets(to) // a learner has made way
	}
	return to, ""
}

// addressTaken says why a server that comes instead of another, or of none, cannot have an address. Who replaces a
// learner also replaces the voter that the learner came for. A learner is named before that voter, because it has to go
// first.
func addressTaken(c *raft.Members, address string, insteadOf raft.ID) string {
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
				"%v has the address %s: choose another, or replace it with parleyd invite server --instead-of %[1]v",
				o.ID, address,
			)
		}
	}
	return ""
}

// SameAddress says that two addresses differ at most in capitals, or in the final dot of a name.
func SameAddress(a, b string) bool { return plainAddress(a) == plainAddress(b) }

// plainAddress needs no tables of Unicode: addresses are ASCII.
func plainAddress(address string) string {
	plain := []byte(strings.Replace(address, ".:", ":", 1))
	for i, c := range plain {
		if 'A' <= c && c <= 'Z' {
			plain[i] += 'a' - 'A'
		}
	}
	return string(plain)
}

// endTickets goes with every removal: who goes may have made a token, and would come back with it. A finished join can
// still be repeated.
func endTickets(c *raft.Members) {
	for i := range c.Tickets {
		c.Tickets[i].Uses = uint8(len(c.Tickets[i].UsedBy))
	}
}

// WithKey finds the member that has a key; 0: none has.
func WithKey(c *raft.Members, key raft.Key) raft.ID {
	for _, s := range c.Servers {
		if s.Key == key {
			return s.ID
		}
	}
	return 0
}

func planRemove(from *raft.Members, ids []raft.ID) (*raft.Members, string) {
	if i := slices.IndexFunc(ids, func(id raft.ID) bool { return id == 0 || id >= from.Next }); i >= 0 {
		return nil, noMember(from, ids[i])
	}
	if !slices.ContainsFunc(ids, from.Has) {
		return nil, ""
	}
	to := without(from, ids...)
	if len(to.Voters) == 0 {
		return nil, "no voter would be left: parleyd invite server --instead-of NAME replaces the last one"
	}
	return to, ""
}

func without(from *raft.Members, ids ...raft.ID) *raft.Members {
	to := from.Clone()
	to.Voters = slices.DeleteFunc(to.Voters, func(id raft.ID) bool { return slices.Contains(ids, id) })
	to.Servers = slices.DeleteFunc(to.Servers, func(s raft.Server) bool { return slices.Contains(ids, s.ID) })
	endTickets(to)
	return to
}

// planPromotion gives learners that are ready a vote: one in for one out, or as many as make the number of voters odd.
// With an even number, one more machine can fail and no more may. Nil: they have to wait.
func planPromotion(from *raft.Members, ready []raft.ID) *raft.Members {
	promote := func(to *raft.Members, ids ...raft.ID) *raft.Members {
		to.Voters = append(to.Voters, ids...)
		slices.Sort(to.Voters)
		return to
	}
	for _, id := range ready {
		if old := from.Server(id).InsteadOf; from.Votes(old) {
			return promote(without(from, old), id)
		}
	}
	if n := 1 + len(from.Voters)%2; len(ready) >= n && len(from.Voters)+n <= raft.MaxVoters {
		return promote(from.Clone(), ready[:n]...)
	}
	return nil
}
