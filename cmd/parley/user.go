package main

import (
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
)

func userCommand(a *app) *cobra.Command {
	cmd := parentCommand(a)
	cmd.Long = `Change the account of somebody else. Only administrators may; parley whoami says whether you are one.
Whoever runs a server can make one: parleyd user role NAME admin --data DIR.`
	return cmd
}

func suspendCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Log NAME out everywhere, and refuse new logins until parley user resume NAME. Messages to NAME wait.
Invites that NAME has made end.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			return withUser(a, list[0], func(s *seat, name string) error {
				return changeUser(cmd.Context(), s, chat.Suspend{Name: name}, jsonAccount{Name: name, State: "suspended"}, "is suspended.")
			})
		},
	}
}

func resumeCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, list []string) error {
			return withUser(a, list[0], func(s *seat, name string) error {
				return changeUser(cmd.Context(), s, chat.Resume{Name: name}, jsonAccount{Name: name, State: "resumed"}, "may log in again.")
			})
		},
	}
}

func resetPasswordCommand(a *app) *cobra.Command {
	pw := &passwords{app: a}
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Give NAME a new password, and log NAME out everywhere. It is asked for, or read with --password-stdin or
--password-file. PARLEY_PASSWORD_FILE is not used: that is your own password.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			return withUser(a, list[0], func(s *seat, name string) error { return resetPassword(cmd.Context(), s, name, pw) })
		},
	}
	pw.flags(cmd.Flags())
	return cmd
}

func resetPassword(ctx context.Context, s *seat, name string, pw *passwords) error {
	policy, err := s.policy(ctx)
	if err != nil {
		return err
	}
	if policy.OpenAuth {
		return &problem{exit: exitRefused, text: "this cluster has no passwords"}
	}
	password, err := pw.forOther(ctx, name, policy)
	if err != nil {
		return err
	}
	return changeUser(ctx, s, chat.ResetPassword{Name: name}, jsonAccount{Name: name, State: "password reset"},
		"has the new password, and is logged out everywhere.", "", password)
}

func roleCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Long: "Make NAME an administrator, or a member again. A demoted administrator's invites end.",
		RunE: func(cmd *cobra.Command, list []string) error {
			if len(list) != 2 || list[1] != "admin" && list[1] != "member" {
				return &problem{exit: exitUsage, text: "it is parley user " + cmd.Use, hint: cmd.CommandPath() + " --help"}
			}
			return withUser(a, list[0], func(s *seat, name string) error {
				return changeUser(cmd.Context(), s, chat.SetRole{Name: name, Admin: list[1] == "admin"},
					jsonAccount{Name: name, State: "role set", Role: list[1]}, "has the role "+list[1]+".")
			})
		},
	}
}

// withUser connects for a command about somebody else's account.
func withUser(a *app, name string, do func(s *seat, name string) error) error {
	if name = strings.TrimPrefix(name, "@"); !goodName(name) {
		return refusal(0, "E_BAD_NAME", details{name: name}).local()
	}
	s, err := openLoggedIn(a, nil)
	if err != nil {
		return err
	}
	defer s.close()
	err = do(s, name)
	if p := (*problem)(nil); errors.As(err, &p) && p.code == string(chat.Yourself) {
		p.hint = "another administrator can do it; parley passwd changes your own password"
	}
	return err
}

// changeUser has a command decided, and shows the account: as out, or as its name followed by text.
func changeUser(ctx context.Context, s *seat, cmd chat.Command, out jsonAccount, text string, passwords ...string) error {
	reply, err := administer(ctx, s, cmd, details{name: out.Name}, passwords...)
	if err != nil {
		return err
	}
	out.V, out.T, out.UID = 1, "account", uint64(reply.Result.UID)
	s.told(out, out.Name+" "+text)
	return nil
}

// administer is decide for the commands of administrators. It asks first whether this account is one, which servers of every
// version can answer. An older server could not read the command, and a newer one would raise the feature level for nothing.
func administer(ctx context.Context, s *seat, cmd chat.Command, d details, passwords ...string) (replica.Reply, error) {
	me, err := s.identity(ctx)
	if err != nil {
		return replica.Reply{}, err
	}
	if !me.Admin {
		return replica.Reply{}, refusal(session.Rejected, string(chat.NotAdmin), d)
	}
	return s.decide(ctx, cmd, d, passwords...)
}
