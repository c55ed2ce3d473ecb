package verbs

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/realnet/trust"
)

type resetLinkJSON struct {
	V         int    `json:"v"`
	T         string `json:"t"`
	Name      string `json:"name"`
	Link      string `json:"link"`
	ExpiresMs int64  `json:"expires_in_ms"`
	reusedNameJSON
}

func resetLinkCommand(a *app.App) *cobra.Command {
	life := overview.DefaultResetLifetime
	var address string
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Create a single-use password reset link for NAME, replacing any earlier link.
The user can open it in a browser or pass it to parley reset, which signs out
their other devices. Until then, their current password and sessions remain
valid.

For an imported account that has not been claimed, this creates a new personal
invite, which you can send with --email.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			if cmd.Flags().Changed("email") {
				return runSingle(cmd.Context(), a, withUserName(list[0], func(name string) cluster.Job {
					return emailInvites(chat.MailInvite{Name: name, LifeNs: int64(life)}, address)
				}))
			}
			return runSingle(cmd.Context(), a, makeResetLink(list[0], life))
		},
	}
	cmd.Flags().Var(overview.ResetFlag{Lifetime: &life}, "expires",
		"how long the link is valid, such as 2h; at most 7d, or 30d for an unclaimed account")
	cmd.Flags().StringVar(&address, "email", "", "email an unclaimed account's personal invite to `ADDRESS`")
	return cmd
}

func handleResetLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	if words := strings.Fields(c.Rest); len(words) == 1 {
		return d.Run(makeResetLink(words[0], overview.DefaultResetLifetime))
	}
	return d.Invalid(c.Line, `usage: \reset NAME`)
}

func makeResetLink(name string, life trust.Lifetime) cluster.Job {
	return withUserName(name, func(name string) cluster.Job {
		return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
			in, page, err := fetchInvitation(ctx, s)
			if err != nil {
				return r, err
			}
			code, create := trust.NewReset(name, time.Duration(life))
			reply, err := administer(ctx, s, create, problem.Details{Name: name})
			if err != nil {
				return r, explainResetRefusal(err, name)
			}
			in.Code = code
			link := trust.ResetLink{Invitation: in, Name: name}.Text(page)
			warning, notes := reusedNameWarning(s, name, reply.Result.Recreated)
			// The result's log position stays zero, because --quiet suppresses results that have one and the link must
			// be printed.
			r.Add(resetLinkJSON{1, "reset", name, link, time.Duration(life).Milliseconds(), warning}, safe.Text(link))
			r.Notes = append(notes, overview.ResetNote(name, life))
			return r, nil
		}
	})
}

func explainResetRefusal(err error, name string) error {
	switch p := problem.From(err); chat.Code(p.Code) {
	case chat.Yourself:
		p.Hint = "ask another administrator for a reset link, or run parley passwd if you know your password"
		return p
	case chat.CompanySignIn:
		p.Text = name + " uses SSO and has no password"
		p.Hint = "run parley user unlink " + name + " first"
		return p
	case chat.Suspended:
		p.Text = name + " is suspended"
		p.Hint = "run parley user resume " + name + " first"
		return p
	}
	return err
}

func useResetCommand(a *app.App) *cobra.Command {
	pw := &passwords{app: a}
	var c cluster.Login
	var who string
	cmd := &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `Reset your password with a link from an administrator and sign in. Your other
devices are signed out, and your passkeys are removed. If your account has a
confirmed email address, you can request a link yourself with --email.

Your scheduled messages, webhooks and bots keep running. The command lists them,
and at a terminal asks whether to stop them.

If you omit LINK, the command prompts for it or reads it from standard input. We
recommend this, because other users of this machine can see command-line
arguments.

If your account uses 2FA, you also need a code. A rescue link from an operator
signs you in without a password or code.`,

		Annotations: map[string]string{ownServers: "the link names them"},
		RunE: func(cmd *cobra.Command, list []string) error {
			if cmd.Flags().Changed("email") {
				if len(list) > 0 {
					return problem.Usage("pass either --email to request a link, or the LINK that you received")
				}
				return requestResetEmail(cmd.Context(), a, who)
			}
			return useResetLink(cmd.Context(), a, strings.Join(list, ""), c, pw)
		},
	}
	pw.flags(cmd.Flags())
	cmd.Flags().StringVar(&who, "email", "", "request a link for the account with this `NAME` or email address")
	codeFlag(cmd, &c.Proof)
	cmd.Flags().StringVar(&c.Label, "label", "",
		"`TEXT` that identifies this device in your device list (default: the hostname)")
	return cmd
}

// useResetLink sets the password of the link's account and signs in. If the user passed an account name, it must match
// that account.
func useResetLink(ctx context.Context, a *app.App, text string, c cluster.Login, pw *passwords) error {
	text, err := linkText(ctx, a, text, "Reset link: ")
	if err != nil {
		return err
	}
	c.Rescue = strings.Contains(text, "/rescue#")
	link, err := readResetLink(ctx, strings.Replace(text, "/rescue#", "/reset#", 1))
	if err != nil {
		return err
	}
	if c.Name != "" && !format.SameName(c.Name, link.Name) {
		return &problem.Error{Exit: exit.Usage, Text: "this link is for the account " + link.Name,
			Hint: "leave out --name"}
	}
	if err := forgetIfClosed(ctx, a); err != nil {
		return err
	}
	c.Claims = c.Claims || strings.Contains(text, "/welcome")
	// A rescue link takes over from the currently signed-in device, because that may be the one that was lost.
	c.Takeover = c.Rescue
	c.Reset = !c.Rescue
	c.Name = link.Name
	c.Invite = link.Invitation.Code
	return joinCluster(ctx, a, link.Invitation, c, pw)
}

func readResetLink(ctx context.Context, text string) (link trust.ResetLink, err error) {
	if link, err = trust.ResolveResetLink(ctx, text); err != nil {
		return link, problem.BadLink(err, "an administrator can create one with parley user reset NAME")
	}
	return link, nil
}

// forgetIfClosed clears a profile whose device was signed out remotely. It queries the profile's own servers, not those
// in a link.
func forgetIfClosed(ctx context.Context, a *app.App) error {
	s, err := cluster.OpenLoggedIn(a, nil)
	if err != nil {
		return nil // not signed in, or a later step reports the error
	}
	defer s.Close()
	if _, err = s.Identity(ctx); problem.HasCode(err, "E_NO_SESSION") || problem.HasCode(err, "E_FENCED") {
		return s.ForgetEnded()
	}
	return err
}
