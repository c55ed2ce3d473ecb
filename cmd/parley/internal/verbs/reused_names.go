package verbs

import (
	"cmp"
	"context"
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
)

// Anyone can register a deleted account's name. The code calls the new account a namesake. Before a command sends or
// grants anything to a namesake, a user at a terminal must confirm it. A script proceeds and gets a warning afterwards.

// confirmPerson looks up name and asks for confirmation if it was reused after a deletion. It does nothing if the user
// can't be prompted.
func confirmPerson(ctx context.Context, s *cluster.Session, name, question string) (cluster.Person, error) {
	if !s.CanAsk() {
		return cluster.Person{}, nil
	}
	meant, err := s.Person(ctx, name)
	if err != nil {
		return meant, err
	}
	return meant, confirmReusedName(ctx, s, meant, question)
}

func confirmReusedName(ctx context.Context, s *cluster.Session, p cluster.Person, question string) error {
	if p.Namesake == 0 {
		return nil
	}
	s.Note("%s", s.Painter().ReusedNameWarning(p.Name, p.Namesake))
	return s.Confirm(ctx, question)
}

// confirmRecipient is like confirmPerson, for the recipient of a message. A failed lookup is ignored, because a message
// is queued in the outbox even if no server responds.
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
	return meant, confirmReusedName(ctx, s, meant, "Send it to the new account?")
}

func lookUpBriefly(ctx context.Context, s *cluster.Session, name string) cluster.Person {
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	p, _ := s.Person(ctx, name) // the command itself reports any error
	return p
}

// accessGrant is a command that gives a named account access or permissions, such as a room invitation. Unlike a
// message, it can't be bound to an account ID, so the client checks for a reused name.
type accessGrant struct {
	name          string
	confirmedUser cluster.Person // the account that the user saw or confirmed; zero in a script
	undo          string         // command line that reverses the grant
}

// decide submits the command that grants access. If the account's name was reused and the user hasn't been warned, it
// returns the date on which the earlier account was deleted, and otherwise 0.
func (g accessGrant) decide(
	ctx context.Context, s *cluster.Session, decide func() (replica.Reply, error),
) (_ replica.Reply, namesake int64, _ error) {
	// The prompt may have been open for a long time, so check that the name still refers to the same account.
	if g.confirmedUser.Namesake != 0 {
		if present, err := s.Person(ctx, g.name); present.UID != g.confirmedUser.UID {
			return replica.Reply{}, 0,
				cmp.Or[error](err, &problem.Error{Exit: exit.NoSuch, Code: string(chat.Recreated),
					Text: g.name + " was just deleted and a new account has that name; nothing was changed"})
		}
	}
	reply, err := decide()
	switch {
	case err != nil:
		return reply, 0, err
	case g.confirmedUser.UID == 0:
		return reply, lookUpBriefly(ctx, s, g.name).Namesake, nil
	case reply.Result.UID != g.confirmedUser.UID:
		return reply, 0, &problem.Error{Exit: exit.NoSuch, Code: string(chat.Recreated),
			Hint: g.undo + " takes it back",
			Text: fmt.Sprintf("the change was applied to a new account: %s was just deleted and someone else took the name",
				g.name)}
	}
	return reply, 0, nil
}

// reusedNameJSON is the JSON field that warns about a reused name, as for a message.
type reusedNameJSON struct {
	Recreated string `json:"recreated,omitempty"` // when the earlier account was deleted
}

// reusedNameWarning returns the warning about a reused name: a field with --json, and otherwise notes.
func reusedNameWarning(s *cluster.Session, name string, date int64) (reusedNameJSON, []string) {
	switch {
	case date == 0:
		return reusedNameJSON{}, nil
	case s.Settings.JSON:
		return reusedNameJSON{render.TimeJSON(date)}, nil
	}
	return reusedNameJSON{}, []string{s.Painter().ReusedNameWarning(name, date)}
}
