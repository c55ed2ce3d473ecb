package verbs

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/realnet/trust"
)

// emailVerbs manage an account's email address.
var emailVerbs = []verb{
	{use: "email", short: "Show or change your email address and email notifications", group: groupAccount,
		command: emailCommand},
	{use: "email set ADDRESS", short: "Add or change your email address", command: setEmailCommand,
		examples: []string{"parley email set ada@example.com"}},
	{use: "email confirm [LINK]", short: "Confirm your address with the emailed link", command: confirmEmailCommand,
		examples: []string{"parley email confirm", "parley email confirm < email.txt"}},
	{use: "email remove [NAME]", short: "Remove your email address, or another user's (admin)",
		arguments: []argument{argPerson}, command: removeEmailCommand,
		examples: []string{"parley email remove", "parley email remove bob"}},
	{use: "email notifications on|off", short: "Turn emails about missed messages on or off",
		arguments: []argument{argWord}, words: []string{"on", "off"}, command: emailNotificationsCommand,
		examples: []string{"parley email notifications off"}},
	{use: "email failures", short: "List failed emails and bounced addresses (admin)", command: emailFailuresCommand},
}

type emailJSON struct {
	V             int    `json:"v"`
	T             string `json:"t"`
	Address       string `json:"address,omitempty"`
	Pending       string `json:"pending,omitempty"`
	FromSSO       bool   `json:"from_sso,omitempty"`
	Bounced       bool   `json:"bounced,omitempty"`
	Notifications bool   `json:"notifications"`
	Available     bool   `json:"available"`
}

type emailChangeJSON struct {
	V       int    `json:"v"`
	T       string `json:"t"`
	State   string `json:"state"`
	Name    string `json:"name"`
	Address string `json:"address,omitempty"`
	Pos     uint64 `json:"pos"`
}

func emailCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: noArgs,
		Long: `Show your email address and whether you get emails about missed messages. Only
you and administrators can see the address.

An operator must first set up email with parleyd mail set.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return runSingle(cmd.Context(), a, showEmail) },
	}
}

func showEmail(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
	e, err := s.Email(ctx)
	if err != nil {
		return r, err
	}
	text := "address:        " + cmp.Or(safe.Text(e.Address), "none")
	if e.FromSSO {
		text += " (from SSO)"
	}
	if e.Pending != "" {
		text += "\nunconfirmed:    " + safe.Text(e.Pending)
	}
	switch {
	case e.Off:
		text += "\nnotifications:  off"
	case e.Bounced:
		text += "\nnotifications:  stopped"
	case e.Address != "":
		text += "\nnotifications:  on"
	}
	r.Add(emailJSON{1, "email", e.Address, e.Pending, e.FromSSO, e.Bounced, !e.Off, e.Available}, text)
	var note string
	switch {
	case !e.Available:
		note = "email is not set up for this team"
	case e.Pending != "":
		note = confirmHint
	case e.Bounced:
		note = "the mail server rejected this address. To try again, run parley email notifications on"
	case e.Address == "":
		note = "to add an address, run parley email set ADDRESS"
	default:
		return r, nil
	}
	r.Notes = []string{s.Complete(note)}
	return r, nil
}

const confirmHint = "open the emailed link within 24 hours, or paste it into parley email confirm"

// changeEmail returns a job that submits an email settings command and prints its result. It fills in the common fields
// of the JSON output.
func changeEmail(cmd chat.Command, change emailChangeJSON, text string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		reply, err := s.SubmitAndWait(ctx, cmd, problem.Details{Name: change.Name})
		change.V = 1
		change.T = "email_change"
		change.Name = cmp.Or(change.Name, s.Profile.Device.Account)
		change.Pos = uint64(reply.Pos.Index)
		return cluster.CommittedResult(reply, change, text), err
	}
}

// parseAddress trims and validates an email address, which is then safe to print.
func parseAddress(text string) (string, error) {
	address := strings.TrimSpace(text)
	if err := chat.CheckEmail(address); err != nil {
		p := problem.Refusal(0, string(chat.BadEmail), problem.Details{}).Local()
		p.Text = err.Error()
		return "", p
	}
	return address, nil
}

func setEmailCommand(a *app.App) *cobra.Command {
	return reauthCommand(a, 1, `Email a confirmation link to ADDRESS. Your current address stays in use until you
confirm the new address. Run the command again to resend the link.`, setEmail)
}

func setEmail(ctx context.Context, s *cluster.Session, p *reauthenticator, list []string) (r cluster.JobResult, _ error) {
	address, err := parseAddress(list[0])
	if err != nil {
		return r, err
	}
	set := changeEmail(chat.SetEmail{Address: address}, emailChangeJSON{State: "unconfirmed", Address: address},
		"Sending a confirmation link to "+address+".")
	err = p.retryWithReauth(ctx, s, func() (err error) {
		r, err = set(ctx, s)
		return err
	})
	r.Notes = []string{s.Complete(confirmHint)}
	return r, err
}

func confirmEmailCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `Confirm your email address with the link that was sent to it. If you omit LINK,
the command prompts for it or reads it from standard input.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			text, err := linkText(cmd.Context(), a, strings.Join(list, ""), "Confirmation link: ")
			if err != nil {
				return err
			}
			return runSingle(cmd.Context(), a, confirmEmail(text))
		},
	}
}

func confirmEmail(link string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		confirm, name, err := trust.ParseConfirmation(link)
		if err != nil {
			return r, problem.BadLink(err, "copy the whole link from the email")
		}
		if !format.SameName(name, s.Profile.Device.Account) {
			return r, &problem.Error{Exit: exit.Refused, Text: "this link is for the account " + name,
				Hint: "use a --profile that is signed in as " + name}
		}
		return changeEmail(confirm, emailChangeJSON{State: "confirmed"}, "Email address confirmed.")(ctx, s)
	}
}

func removeEmailCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `Remove your email address and cancel any links that were sent to it. The address
receives a final notice. Administrators can pass another user as NAME.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			if len(list) == 0 {
				return runSingle(cmd.Context(), a, removeEmail(""))
			}
			return runSingle(cmd.Context(), a, withUserName(list[0], removeEmail))
		},
	}
}

func removeEmail(name string) cluster.Job {
	return changeEmail(chat.RemoveEmail{Name: name}, emailChangeJSON{State: "removed", Name: name},
		"Email address removed.")
}

func emailNotificationsCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Choose whether you get an email when a mention or DM stays unread. These emails
are on by default, respect mutes and quiet hours, and contain no message text.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			choice := strings.ToLower(list[0])
			if choice != "on" && choice != "off" {
				return problem.Usage("expected on or off, got %q", list[0])
			}
			return runSingle(cmd.Context(), a, changeEmail(chat.SetEmailNotify{On: choice == "on"},
				emailChangeJSON{State: "notifications " + choice}, "Emails about missed messages are "+choice+"."))
		},
	}
}
