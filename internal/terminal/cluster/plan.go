package cluster

import (
	"context"
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/internal/terminal/shell"
)

// Plan is an irreversible job, together with the warning and confirmation that must precede it.
type Plan struct {
	// Warning describes what will be destroyed, in lines that are safe for a terminal. If it is empty, no confirmation
	// is needed.
	Warning  []string
	Object   any    // the warning for --json; may be nil
	Name     string // the room or account name that the user must retype to confirm
	Question string // the yes/no question to ask if Name is empty
	Scripted bool   // non-interactive callers need no confirmation flag
	Do       Job
}

// Planner looks up what a command would erase. It changes nothing.
type Planner func(context.Context, *Session) (Plan, error)

// Make calls the planner. The returned plan's Do fails if the cluster has been restored or rolled back in the meantime,
// which can happen while a confirmation prompt is open.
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

// Consent holds the values of the flags --yes and --confirm.
type Consent struct {
	Yes  bool
	Name string
}

// Check reports whether the user must still be prompted. It returns an error if --confirm does not match, or if a
// required flag is missing and prompting is impossible.
func (p Plan) Check(given Consent, canAsk bool) (ask bool, _ error) {
	flag := "--yes"
	if p.Name != "" {
		flag = "--confirm " + shell.Word(p.Name)
	}
	switch {
	case p.Name != "" && given.Name != "" && !p.matchesName(given.Name):
		return false, &problem.Error{Exit: exit.Data, Code: string(chat.NotConfirmed), Hint: "to confirm, pass " + flag,
			Text: fmt.Sprintf("--confirm %.100q does not match %s; nothing was changed", given.Name, p.Name)}
	case len(p.Warning) == 0, p.Name != "" && given.Name != "", p.Name == "" && given.Yes, p.Scripted && !canAsk:
		return false, nil
	case !canAsk:
		return false, &problem.Error{Exit: exit.Usage,
			Text: "cannot ask for confirmation without a terminal; nothing was changed",
			Hint: "to confirm, add " + flag}
	}
	return true, nil
}

// matchesName reports whether typed is p.Name, with or without a leading # or @.
func (p Plan) matchesName(typed string) bool {
	if chat.IsRoom(p.Name) {
		return format.SameName(format.Room(typed), p.Name)
	}
	return format.SameName(strings.TrimPrefix(typed, "@"), p.Name)
}

// Prompt returns the confirmation prompt.
func (p Plan) Prompt() string {
	if p.Name != "" {
		return "Type " + safe.Text(p.Name) + " to confirm: "
	}
	return p.Question + " [y/N]: "
}

// Answer returns an error unless line confirms the plan.
func (p Plan) Answer(line string) error {
	line = strings.TrimSpace(line)
	saysYes := strings.EqualFold(line, "y") || strings.EqualFold(line, "yes")
	if (p.Name != "" && p.matchesName(line)) || (p.Name == "" && saysYes) {
		return nil
	}
	return &problem.Error{Exit: exit.No, Text: "cancelled; nothing was changed"}
}
