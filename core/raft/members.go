package raft

import (
	"errors"
	"fmt"
	"slices"
)

// Members is a configuration of the cluster (Raft dissertation §4). Once it is given to a Machine, or given out by one,
// nobody changes it. Consensus looks at the ids only; the rest is agreed on along with them.
type Members struct {
	Index   Index    // of the entry that holds it; 0: the cluster began with it
	Level   uint8    // the feature level that it puts in force; 0: these are the founders
	Next    ID       // of the next server that joins: an id is never used twice
	Voters  []ID     // sorted
	Old     []ID     // in the joint state: the voters before. Each half needs its majority
	Servers []Server // all members, by id. Those in neither half are learners
	Tickets []Ticket
}

// Server is a member.
type Server struct {
	ID        ID
	Address   string // empty: a founder that has not announced itself
	Key       Key    // zero: the same
	InsteadOf ID     // a learner takes the place of this voter; 0: of none
}

// Key names a server's public key.
type Key [18]byte

// Ticket lets new servers join.
type Ticket struct {
	Hash      [32]byte // SHA-256 of its code
	UntilMs   int64    // Unix time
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

// Founders is the configuration that a cluster of these voters begins with.
func Founders(voters []ID) *Members {
	c := &Members{Voters: slices.Clone(voters)}
	for _, id := range voters {
		c.Servers = append(c.Servers, Server{ID: id})
		c.Next = id + 1
	}
	return c
}

// Joint says that the voters are changing.
func (c *Members) Joint() bool { return len(c.Old) > 0 }

// Place is the position of a member in Servers, or -1.
func (c *Members) Place(id ID) int {
	for i := range c.Servers {
		if c.Servers[i].ID == id {
			return i
		}
	}
	return -1
}

// Server finds a member; the zero Server is none.
func (c *Members) Server(id ID) Server {
	if i := c.Place(id); i >= 0 {
		return c.Servers[i]
	}
	return Server{}
}

// IDs are those of all members.
func (c *Members) IDs() []ID {
	ids := make([]ID, len(c.Servers))
	for i := range c.Servers {
		ids[i] = c.Servers[i].ID
	}
	return ids
}

// Has says that id is a member.
func (c *Members) Has(id ID) bool { return c.Place(id) >= 0 }

// Votes says that id is a voter of either half.
func (c *Members) Votes(id ID) bool {
	return slices.Contains(c.Voters, id) || slices.Contains(c.Old, id)
}

// Removed says that id is no member and never will be, provided that c is committed.
func (c *Members) Removed(id ID) bool { return id < c.Next && !c.Has(id) }

// Alone says that id is the only voter.
func (c *Members) Alone(id ID) bool { return len(c.Voters) == 1 && c.Voters[0] == id && !c.Joint() }

// Quorum says that those who agree are a majority of each half.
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

// Clone is a copy that may be changed.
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

// Check says why c cannot be a configuration.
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

// String shows who votes and who learns.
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
