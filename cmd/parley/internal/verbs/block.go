package verbs

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
)

func blockCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `Block messages from NAME on all your devices until you run parley unblock NAME.
Omit NAME to list the users you have blocked.

Earlier messages are kept. A blocked user can still send messages, which you can
view with parley history NAME. You cannot message a blocked user, because their
replies would not reach you.

The user is not notified, but may notice that inviting you to a room has no
effect.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			s, err := cluster.OpenLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.Close()
			if len(list) == 0 {
				return listBlocked(cmd.Context(), s)
			}
			name := strings.TrimPrefix(list[0], "@")
			return changeBlock(cmd.Context(), s, name, chat.Block{Name: name}, "blocked")
		},
	}
}

func unblockCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, list []string) error {
			s, err := cluster.OpenLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.Close()
			name := strings.TrimPrefix(list[0], "@")
			return changeBlock(cmd.Context(), s, name, chat.Unblock{Name: name}, "unblocked")
		},
	}
}

func changeBlock(ctx context.Context, s *cluster.Session, name string, cmd chat.Command, state string) error {
	if !format.ValidName(name) {
		return problem.Refusal(0, "E_BAD_NAME", problem.Details{Name: name}).Local()
	}
	reply, err := s.SubmitAndWait(ctx, cmd, problem.Details{Name: name})
	if err != nil {
		return err
	}
	return s.Show(render.AccountJSON{V: 1, T: "account", Name: name, UID: uint64(reply.Result.UID), State: state},
		safe.Text(name)+" is "+state+".")
}

// listBlocked prints the users that the account has blocked.
func listBlocked(ctx context.Context, s *cluster.Session) error {
	reply, err := s.Ask(ctx, replica.ListBlocked{})
	if err != nil || reply.Page == nil {
		return err
	}
	for _, name := range reply.Page.Names {
		if err := s.Show(
			render.AccountJSON{V: 1, T: "account", Name: name, State: "blocked"}, safe.Text(name),
		); err != nil {
			return err
		}
	}
	return nil
}
