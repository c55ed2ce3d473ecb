package cluster

import (
	"context"
	"fmt"
	"strings"

	"parley/cmd/internal/shell"
	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
)

// Plan is a job that cannot be undone, with what a person must know and answer first.
type Plan struct {
	Warning  []string // what will go, in lines that are safe for a terminal. Empty: nobody is asked
	Object   any      // the same for --json; may be nil
	Name     string   // of the room or the account, which must be typed again
	Question string   // without a Name: it needs a yes
	Scripted bool     // a script needs no flag
	Do       Job
}

// Planner looks up what a command would erase. It changes nothing.
type Planner func(context.Context, *Session) (Plan, error)

// Make calls the planner. The plan holds only in the history in which it was asked for: a question may
// stay open across a restore.
func (planner Planner) Make(ctx context.Context, s *Session) (Plan, error) {
	sameHistory := s.SameHistory()
	p, err := planner(ctx, s)
	if err != nil {
		return p, err
	}
	if do := p.Do; do != nil {
		p.Do = func(ctx context.Context, s *Session) (JobResult, error) {
			if err := sameHistory(); err != nil {
				return JobResult{}, err
			}
			return do(ctx, s)
		}
	}
	return p, nil
}

// Consent is what the flags --yes and --confirm say.
type Consent struct {
	Yes  bool
	Name string
}

// Check says whether a person must still be asked. It fails if the flags do not fit, or are needed and missing.
func (p Plan) Check(given Consent, canAsk bool) (ask bool, _ error) {
	flag := "--yes"
	if p.Name != "" {
		flag = "--confirm " + shell.Word(p.Name)
	}
	switch {
	case p.Name != "" && given.Name != "" && !p.isName(given.Name):
		return false, &problem.Error{Exit: exit.Data, Code: string(chat.NotConfirmed), Hint: "to do it, give " + flag,
			Text: fmt.Sprintf("--confirm %.100q is not the name %s: nothing was changed", given.Name, p.Name)}
	case len(p.Warning) == 0, p.Name != "" && given.Name != "", p.Name == "" && given.Yes, p.Scripted && !canAsk:
		return false, nil
	case !canAsk:
		return false, &problem.Error{Exit: exit.Usage,
			Text: "this needs a confirmation, and there is no terminal to ask at: nothing was changed",
			Hint: "to do it, add " + flag}
	}
	return true, nil
}

// isName takes a room's name with or without its #.
func (p Plan) isName(typed string) bool {
	if chat.IsRoom(p.Name) {
		return format.SameName(format.Room(typed), p.Name)
	}
	return format.SameName(strings.TrimPrefix(typed, "@"), p.Name)
}

// Prompt is what a person is asked.
func (p Plan) Prompt() string {
	if p.Name != "" {
		return "Type " + safe.Text(p.Name) + " to confirm: "
	}
	return p.Question + " [y]: "
}

// Answer fails unless the line agrees.
func (p Plan) Answer(line string) error {
	line = strings.TrimSpace(line)
	saysYes := strings.EqualFold(line, "y") || strings.EqualFold(line, "yes")
	if (p.Name != "" && p.isName(line)) || (p.Name == "" && saysYes) {
		return nil
	}
	return &problem.Error{Exit: exit.No, Text: "not confirmed: nothing was changed"}
}
