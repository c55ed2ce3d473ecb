package cluster

import (
	"context"
	"math"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/problem"
)

// Person is the account that had a name when it was looked up. The zero value means that no lookup was made.
type Person struct {
	Name string // in the account's own spelling
	UID  chat.UID
	// Namesake is the deletion time of an earlier account that could be mistaken for this one, or 0 if there is none.
	Namesake int64
}

// Person looks up the account with the given name.
func (s *Session) Person(ctx context.Context, name string) (Person, error) {
	reply, err := s.Query(ctx, replica.History{With: name, After: math.MaxInt64, Limit: 1}, problem.Details{Name: name})
	if err != nil || reply.Thread == nil {
		return Person{}, err
	}
	return s.Partner(reply.Thread), nil
}

// Partner returns the other member of a DM.
func (s *Session) Partner(t *replica.Thread) Person {
	other := 0
	if t.Members[0] == s.Profile.Device.UID {
		other = 1
	}
	return Person{t.Names[other], t.Members[other], t.Namesake}
}
