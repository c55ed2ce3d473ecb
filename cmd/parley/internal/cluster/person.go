package cluster

import (
	"context"
	"math"

	"parley/cmd/parley/internal/problem"
	"parley/core/chat"
	"parley/core/replica"
)

// Person is who has a name at one moment. The zero value stands for somebody who was not looked up.
type Person struct {
	Name     string // as the account spells it
	UID      chat.UID
	Namesake int64 // the date at which an account was deleted that this one may be mistaken for; 0: there is none
}

// Person asks who is called name. Servers of 0.1 and 0.2 know of no namesakes.
func (s *Session) Person(ctx context.Context, name string) (Person, error) {
	reply, err := s.Query(ctx, replica.History{With: name, After: math.MaxInt64, Limit: 1}, problem.Details{Name: name})
	if err != nil || reply.Thread == nil {
		return Person{}, err
	}
	return s.Partner(reply.Thread), nil
}

// Partner is the other member of a direct conversation.
func (s *Session) Partner(t *replica.Thread) Person {
	other := 0
	if t.Members[0] == s.Profile.Device.UID {
		other = 1
	}
	return Person{t.Names[other], t.Members[other], t.Namesake}
}
