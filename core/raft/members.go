package raft

import (
	"errors"
	"fmt"
	"slices"
)

// Members is a cluster configuration (Raft dissertation §4). It is immutable once it has been passed to a Machine or
// returned by one. Consensus uses only the server IDs, and merely replicates the other fields.
type Members struct {
	Index  Index // index of the configuration's log entry; 0 for the initial configuration
	Level  uint8 // feature level that the configuration activates; 0 for the initial configuration
	Next   ID    // ID for the next server that joins; IDs are never reused
	Voters []ID  // sorted
	// Old holds the previous voters in a joint configuration. A quorum then needs a majority of Voters and a majority
	// of Old.
	Old []ID
	// Servers lists all members, sorted by ID. A member that is in neither Voters nor Old is a learner.
	Servers []Server
	Tickets []Ticket
}

// Server is a member of the cluster, either a voter or a learner.
type Server struct {
	ID ID
	// Address is the server's network address. It is empty for a founding member that has not announced itself yet.
	Address string
	// Key identifies the server's public key. It is zero for a founding member that has not announced itself yet.
	Key       Key
	InsteadOf ID // the voter that this learner will replace, or 0
}

// Key identifies a server's public key.
type Key [18]byte

// Ticket is a join token that lets a limited number of new servers join until it expires.
type Ticket struct {
	Hash      [32]byte // SHA-256 of the ticket's secret code
	UntilMs   int64    // expiry in Unix milliseconds
	InsteadOf ID
	Uses      uint8
	UsedBy    []Key
}

// Limits of a configuration.
const (
	MaxVoters  = 7
	MaxServers = 9
	MaxTickets = 16
	MaxAddress = 300 // bytes
)

// Founders returns the initial configuration of a cluster with the given voters.
func Founders(voters []ID) *Members {
	c := &Members{Voters: slices.Clone(voters)}
	for _, id := range voters {
		c.Servers = append(c.Servers, Server{ID: id})
		c.Next = id + 1
	}
	return c
}

// Joint reports whether c is a joint configuration, which means that the voters are changing.
func (c *Members) Joint() bool { return len(c.Old) > 0 }

// Place returns the position of a member in Servers, or -1 if id is not a member.
func (c *Members) Place(id ID) int {
	for i := range c.Servers {
		if c.Servers[i].ID == id {
			return i
		}
	}
	return -1
}

// Server returns the member with the given ID, or the zero Server if there is none.
func (c *Members) Server(id ID) Server {
	if i := c.Place(id); i >= 0 {
		return c.Servers[i]
	}
	return Server{}
}

// IDs returns the IDs of all members.
func (c *Members) IDs() []ID {
	ids := make([]ID, len(c.Servers))
	for i := range c.Servers {
		ids[i] = c.Servers[i].ID
	}
	return ids
}

// Has reports whether id is a member.
func (c *Members) Has(id ID) bool { return c.Place(id) >= 0 }

// Votes reports whether id is one of the new or old voters.
func (c *Members) Votes(id ID) bool {
	return slices.Contains(c.Voters, id) || slices.Contains(c.Old, id)
}

// Removed reports whether id has been removed from the cluster. If c is committed, id can never be a member again.
func (c *Members) Removed(id ID) bool { return id < c.Next && !c.Has(id) }

// IsSoleVoter reports whether id is the only voter.
func (c *Members) IsSoleVoter(id ID) bool {
	return len(c.Voters) == 1 && c.Voters[0] == id && !c.Joint()
}

// Quorum reports whether agrees is true for a majority of the voters. A joint configuration also needs a majority of
// the old voters.
func (c *Members) Quorum(agrees func(ID) bool) bool {
	return majority(c.Voters, agrees) && (!c.Joint() || majority(c.Old, agrees))
}

func majority(half []ID, agrees func(ID) bool) bool {
	n := 0
	for _, id := range half {
		if agrees(id) {
			n++
		}
	}
	return 2*n > len(half)
}

// Clone returns a deep copy that the caller may modify.
func (c *Members) Clone() *Members {
	d := *c
	d.Voters = slices.Clone(c.Voters)
	d.Old = slices.Clone(c.Old)
	d.Servers = slices.Clone(c.Servers)
	d.Tickets = slices.Clone(c.Tickets)
	for i := range d.Tickets {
		d.Tickets[i].UsedBy = slices.Clone(d.Tickets[i].UsedBy)
	}
	return &d
}

// Check returns an error if c is not a valid configuration.
func (c *Members) Check() error {
	switch {
	case len(c.Voters) < 1 || max(len(c.Voters), len(c.Old)) > MaxVoters:
		return fmt.Errorf("%d and %d voters, want 1 to %d", len(c.Voters), len(c.Old), MaxVoters)
	case len(c.Servers) > MaxServers || len(c.Tickets) > MaxTickets:
		return fmt.Errorf("%d servers and %d tickets, want at most %d and %d",
			len(c.Servers), len(c.Tickets), MaxServers, MaxTickets)
	case slices.ContainsFunc(c.Servers, func(s Server) bool { return len(s.Address) > MaxAddress }):
		return errors.New("an address is too long")
	case slices.ContainsFunc(c.Tickets, func(t Ticket) bool { return len(t.UsedBy) > int(t.Uses) }):
		return errors.New("a ticket was used more often than it may be")
	}
	for _, ids := range [][]ID{c.IDs(), c.Voters, c.Old} {
		for i, id := range ids {
			inOrder := i == 0 || ids[i-1] < id
			if id == 0 || id >= c.Next || !c.Has(id) || !inOrder {
				return fmt.Errorf("%v are not distinct members in order, below %v", ids, c.Next)
			}
		}
	}
	return nil
}

// String lists the voters and learners.
func (c *Members) String() string {
	text := fmt.Sprintf("voters %v", c.Voters)
	if c.Joint() {
		text += fmt.Sprintf(" together with %v", c.Old)
	}
	if learners := slices.DeleteFunc(c.IDs(), c.Votes); len(learners) > 0 {
		text += fmt.Sprintf(", learners %v", learners)
	}
	return text
}
