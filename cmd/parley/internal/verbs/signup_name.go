package verbs

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/internal/terminal/shell"
	"parley/internal/text/accountname"
)

// This file lets signup and join accept a full name such as "Zoë Müller". Line mode does the same in
// linemode/login_prompt.go.

// checkLoginName rejects an invalid account name. If a user is signing up at a terminal, a personal name becomes the
// display name instead.
func checkLoginName(a *app.App, c cluster.Login, pw *passwords) (cluster.Login, error) {
	if format.ValidName(c.Name) || c.ByAddress() || (c.Browser && c.Name == "") {
		return c, nil
	}
	p := problem.Refusal(0, "E_BAD_NAME", problem.Details{Name: c.Name}).Local()
	personal := strings.TrimSpace(c.Name)
	if !format.IsPersonalName(personal) {
		return c, p
	}
	switch proposal := accountname.Propose(personal); {
	case c.Signup && a.CanAsk() && !pw.stdin:
		c.Name = proposal
		c.DisplayName = personal
		return c, nil
	case c.Signup && proposal != "":
		p.Hint = fmt.Sprintf("sign up as %s, then run parley me --name %s; %s", proposal, shell.Word(personal), p.Hint)
	case c.Signup:
		p.Hint += "; after the signup, run parley me --name " + shell.Word(personal)
	case proposal != "":
		p.Hint = fmt.Sprintf("sign in with your account name, which may be %s; %s", proposal, p.Hint)
	}
	return c, p
}

// askAccountName prompts until it gets a valid account name. An empty response selects proposal, if there is one.
func askAccountName(ctx context.Context, a *app.App, proposal string) (string, error) {
	question := "Account name: "
	if proposal != "" {
		question = "Account name [" + proposal + "]: "
	}
	for {
		answer, err := a.Prompt(ctx, question)
		if name := cmp.Or(strings.TrimSpace(answer), proposal); err != nil || format.ValidName(name) {
			return name, err
		}
		a.Note("%s", problem.Refusal(0, "E_BAD_NAME", problem.Details{}).Hint)
	}
}

// chooseAccountName explains why an account name is needed in addition to the display name, and prompts for it.
func chooseAccountName(ctx context.Context, a *app.App, c cluster.Login) (string, error) {
	a.Note("Others will see you as %s. You also need a short ASCII account name for signing in and @mentions.",
		safe.Text(c.DisplayName))
	return askAccountName(ctx, a, c.Name)
}

// logInOrRename calls LogIn. If the user was prompted for an account name and it is taken or invalid, it prompts again.
func logInOrRename(ctx context.Context, s *cluster.Session, c *cluster.Login) (replica.Reply, error) {
	for {
		reply, err := s.LogIn(ctx, *c)
		if c.DisplayName == "" || !problem.HasCode(err, string(chat.NameTaken), string(chat.BadName)) {
			return reply, err
		}
		s.Note("%s", safe.Text(problem.From(err).Text))
		if c.Name, err = askAccountName(ctx, s.App, accountname.Next(c.Name)); err != nil {
			return reply, err
		}
	}
}
