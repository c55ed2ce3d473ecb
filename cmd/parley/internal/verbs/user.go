package verbs

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/departure"
	"parley/cmd/internal/overview"
	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/render"
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

func userCommand(a *app.App) *cobra.Command {
	cmd := parentCommand(a)
	cmd.Long = `Manage other users' accounts. Only administrators can use these commands. To
check your role, run parley whoami.

A server operator can make someone an administrator with
parleyd user role NAME admin --data DIR.`
	return cmd
}

func suspendCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Suspend NAME, which signs them out everywhere and blocks new sign-ins until you run
parley user resume NAME. Messages sent to them are kept. Their invites are
revoked and their webhooks are disabled.

For someone who is leaving the team, use parley user offboard.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			return withUser(a, list[0], func(s *cluster.Session, name string) error {
				return restrictUser(cmd.Context(), s, chat.Suspend{Name: name}, departure.Suspension,
					render.AccountJSON{Name: name, State: "suspended"}, "is suspended.")
			})
		},
	}
}

func resumeCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, list []string) error {
			return withUser(a, list[0], func(s *cluster.Session, name string) error {
				return changeUser(cmd.Context(), s, chat.Resume{Name: name},
					render.AccountJSON{Name: name, State: "resumed"}, "may log in again.")
			})
		},
	}
}

func resetPasswordCommand(a *app.App) *cobra.Command {
	pw := &passwords{app: a}
	var hold holdOption
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Set a new password for NAME, sign them out everywhere and revoke their invites.
You are prompted for the password unless you pass --password-stdin or
--password-file. PARLEY_PASSWORD_FILE is ignored, because it refers to your own
password.

To let the user choose a password that only they know, use
parley user reset NAME.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			return withUser(a, list[0], func(s *cluster.Session, name string) error {
				return hold.finish(cmd.Context(), s, name, resetPassword(cmd.Context(), s, name, pw))
			})
		},
	}
	pw.flags(cmd.Flags())
	return hold.addTo(cmd)
}

func resetPassword(ctx context.Context, s *cluster.Session, name string, pw *passwords) error {
	policy, err := s.Policy(ctx)
	if err != nil {
		return err
	}
	if policy.OpenAuth {
		return &problem.Error{Exit: exit.Refused, Text: "this cluster has no passwords"}
	}
	password, err := pw.forOther(ctx, name, policy)
	if err != nil {
		return err
	}
	notes := s.WatchInvites(ctx, name)
	err = changeUser(ctx, s, chat.ResetPassword{Name: name}, render.AccountJSON{Name: name, State: "password reset"},
		"has the new password, and is logged out everywhere.", "", password)
	if err == nil {
		noteAll(s, notes())
	}
	return err
}

func roleCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Long: `Change a user's role to administrator, member or guest. A demoted administrator
is removed from #parley, and their invites are revoked.

Guests see only their own rooms and the people in them. A user who becomes a
guest stays in their current rooms.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			if len(list) != 2 || !overview.IsRole(list[1]) {
				return &problem.Error{Exit: exit.Usage, Text: "it is parley user " + cmd.Use,
					Hint: cmd.CommandPath() + " --help"}
			}
			return withUser(a, list[0], func(s *cluster.Session, name string) error {
				if list[1] == "admin" {
					return promote(cmd.Context(), s, name)
				}
				set := chat.SetRole{Name: name, Guest: list[1] == "guest"}
				err := restrictUser(cmd.Context(), s, set, departure.Demotion,
					render.AccountJSON{Name: name, State: "role set", Role: list[1]}, "has the role "+list[1]+".")
				if err == nil {
					noteAll(s, dismissFromWarningRoom(cmd.Context(), s, name))
				}
				if err == nil && set.Guest {
					s.Note("%s", overview.GuestNote(name))
				}
				return err
			})
		},
	}
}

func promote(ctx context.Context, s *cluster.Session, name string) error {
	meant, err := confirmPerson(ctx, s, name, "Make the new account an administrator?")
	if err != nil {
		return err
	}
	reply, namesake, err := accessGrant{name, meant,
		"parley user role " + name + " member"}.decide(ctx, s, func() (replica.Reply, error) {
		return administer(ctx, s, chat.SetRole{Name: name, Admin: true}, problem.Details{Name: name})
	})
	if err != nil {
		return err
	}
	warning, notes := reusedNameWarning(s, name, namesake)
	s.ShowDone(struct {
		render.AccountJSON
		reusedNameJSON
	}{render.AccountJSON{V: 1, T: "account", Name: name, UID: uint64(reply.Result.UID), State: "role set",
		Role: "admin"}, warning}, s.Reword(name+" has the role admin."))
	noteAll(s, notes)
	return nil
}

// withUser validates name and connects, for a command on another user's account.
func withUser(a *app.App, name string, do func(s *cluster.Session, name string) error) error {
	if name = strings.TrimPrefix(name, "@"); !format.ValidName(name) {
		return problem.Refusal(0, "E_BAD_NAME", problem.Details{Name: name}).Local()
	}
	s, err := cluster.OpenLoggedIn(a, nil)
	if err != nil {
		return err
	}
	defer s.Close()
	err = do(s, name)
	if p := (*problem.Error)(nil); errors.As(err, &p) && p.Code == string(chat.Yourself) {
		p.Hint = "ask another administrator, or run parley passwd to change your own password"
	}
	return err
}

// changeUser submits an administrator's command on an account and prints the result: the given object with --json, and
// otherwise the account's name followed by text.
func changeUser(
	ctx context.Context, s *cluster.Session, cmd chat.Command, out render.AccountJSON, text string, passwords ...string,
) error {
	reply, err := administer(ctx, s, cmd, problem.Details{Name: out.Name}, passwords...)
	if err != nil {
		return err
	}
	out.V = 1
	out.T = "account"
	out.UID = uint64(reply.Result.UID)
	s.ShowDone(out, s.Reword(out.Name+" "+text))
	return nil
}

// restrictUser is like changeUser, but also prints the consequences for what the account owns.
func restrictUser(
	ctx context.Context, s *cluster.Session, cmd chat.Command, change departure.Change,
	out render.AccountJSON, text string,
) error {
	notes := consequences(ctx, s, out.Name, change)
	err := changeUser(ctx, s, cmd, out, text)
	if err == nil {
		noteAll(s, notes)
	}
	return err
}

// administer is Session.Decide for administrators' commands. It first checks that the account is an administrator,
// using a query that every server version supports. Otherwise, an older server would fail to decode the command, and a
// newer one would raise the feature level needlessly.
func administer(
	ctx context.Context, s *cluster.Session, cmd chat.Command, d problem.Details, passwords ...string,
) (replica.Reply, error) {
	me, err := s.Identity(ctx)
	if err != nil {
		return replica.Reply{}, err
	}
	if !me.Admin {
		return replica.Reply{}, problem.Refusal(session.Rejected, string(chat.NotAdmin), d)
	}
	return s.Decide(ctx, cmd, d, passwords...)
}
