package verbs

import (
	"cmp"
	"context"
	"fmt"

	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/render"
	"parley/core/chat"
	"parley/core/replica"
)

// A deleted account's name can be taken by a stranger. Before a command gives something to such a namesake, a person at
// a terminal is asked. A script gets a warning afterwards, and goes on.

// confirmPerson looks a name up if there is somebody to ask, and asks if it is a namesake's.
func confirmPerson(ctx context.Context, s *cluster.Session, name, question string) (cluster.Person, error) {
	if !s.CanAsk() {
		return cluster.Person{}, nil
	}
	meant, err := s.Person(ctx, name)
	if err != nil {
		return meant, err
	}
	return meant, confirmNamesake(ctx, s, meant, question)
}

func confirmNamesake(ctx context.Context, s *cluster.Session, p cluster.Person, question string) error {
	if p.Namesake == 0 {
		return nil
	}
	s.Note("%s", s.Painter().Recreated(p.Name, p.Namesake))
	return s.Confirm(ctx, question)
}

// confirmRecipient is confirmPerson for a message. That goes into the outbox even if no server answers,
// so it needs no look-up.
func confirmRecipient(ctx context.Context, s *cluster.Session, name string) (cluster.Person, error) {
	if !s.CanAsk() {
		return cluster.Person{}, nil
	}
	for _, line := range s.UnclaimedNotes(ctx, name) {
		s.Note("%s", line)
	}
	if format.HasMembers(name) {
		return cluster.Person{}, nil
	}
	meant := lookUpBriefly(ctx, s, name)
	return meant, confirmNamesake(ctx, s, meant, "Send it to the new account?")
}

func lookUpBriefly(ctx context.Context, s *cluster.Session, name string) cluster.Person {
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	p, _ := s.Person(ctx, name) // the command itself says what is wrong
	return p
}

// grant is a command that gives the account with a name access or rights. It cannot name a uid, as a Send can.
type grant struct {
	name  string
	meant cluster.Person // whom the person has seen or confirmed; zero in a script
	undo  string         // a command that takes it back
}

// decide has the command decided. It gives the date of a namesake of which nobody was warned yet, and otherwise 0.
func (g grant) decide(
	ctx context.Context, s *cluster.Session, decide func() (replica.Reply, error),
) (_ replica.Reply, namesake int64, _ error) {
	if g.meant.Namesake != 0 { // the question may have stood for long
		if present, err := s.Person(ctx, g.name); present.UID != g.meant.UID {
			return replica.Reply{}, 0,
				cmp.Or[error](err, &problem.Error{Exit: exit.NoSuch, Code: string(chat.Recreated),
					Text: g.name + " was deleted meanwhile, and the name taken again: nothing was changed"})
		}
	}
	reply, err := decide()
	switch {
	case err != nil:
		return reply, 0, err
	case g.meant.UID == 0:
		return reply, lookUpBriefly(ctx, s, g.name).Namesake, nil
	case reply.Result.UID != g.meant.UID:
		return reply, 0, &problem.Error{Exit: exit.NoSuch, Code: string(chat.Recreated),
			Hint: g.undo + " takes it back",
			Text: fmt.Sprintf("it is done, but for a new account: %s was deleted just now, and the name taken again",
				g.name)}
	}
	return reply, 0, nil
}

// namesakeJSON is the field by which --json warns, as it does for a message.
type namesakeJSON struct {
	Recreated string `json:"recreated,omitempty"` // an earlier account of that name ended then
}

// warnOfNamesake gives the warning for scripts: as a field for --json, and otherwise as notes.
func warnOfNamesake(s *cluster.Session, name string, date int64) (namesakeJSON, []string) {
	switch {
	case date == 0:
		return namesakeJSON{}, nil
	case s.Settings.JSON:
		return namesakeJSON{render.TimeJSON(date)}, nil
	}
	return namesakeJSON{}, []string{s.Painter().Recreated(name, date)}
}
