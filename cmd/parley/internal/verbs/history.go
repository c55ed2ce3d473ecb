package verbs

import (
	"context"

	"github.com/spf13/cobra"

	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
)

func historyCommand(a *app.App) *cobra.Command {
	var thread messageFlag
	before := messageFlag{allowsZero: true}
	var limit int
	var with, without bool
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Show the latest messages in a conversation. CONV is a user (alice), a room
('#ops') or a group DM (ada,bob).

Thread replies are included unless you pass --no-replies. At a terminal, a line
below each message summarises its thread, pin and reactions.`,
	}
	cmd.Flags().Var(&thread, "thread", "show message `NUMBER` (or last) and its thread replies")
	cmd.RunE = func(cmd *cobra.Command, list []string) error {
		if with && without || thread.isSet() && without {
			return problem.Usage("--no-replies cannot be combined with --replies or --thread")
		}
		s, err := cluster.OpenLoggedIn(a, nil)
		if err != nil {
			return err
		}
		defer s.Close()
		q := replica.History{With: format.Bare(list[0]), Latest: !before.isSet(), WithoutReplies: without}
		if q.Root, err = thread.resolve(cmd.Context(), s, q.With, ""); err != nil {
			return err
		}
		if q.Before, err = before.resolve(cmd.Context(), s, q.With, ""); err != nil {
			return err
		}
		_, err = printHistory(cmd.Context(), s, q, limit)
		return err
	}
	cmd.Flags().Var(&before, "before", "show messages before message `NUMBER` (or last)")
	cmd.Flags().IntVar(&limit, "limit", 50, "show at most `N` messages (0 for no limit)")
	cmd.Flags().BoolVar(&with, "replies", false, "include thread replies (the default)")
	cmd.Flags().BoolVar(&without, "no-replies", false, "omit thread replies")
	return cmd
}

// printHistory prints what q asks for, and gives it; limit 0 is all.
func printHistory(ctx context.Context, s *cluster.Session, q replica.History, limit int) (list []event.Event, err error) {
	p := s.Painter()
	if q.Root == 0 {
		var begins string
		if list, begins, err = s.History(ctx, q, limit); begins != "" {
			s.Note("%s", begins)
		}
	} else {
		var t cluster.Thread
		if t, err = s.Thread(ctx, q, limit); t.Erased {
			s.Note("%s", t.RootErased())
		}
		list, p.Thread = t.Messages, t.Root
	}
	if err != nil {
		return nil, err
	}
	return list, printWithPrivate(ctx, s, p, list, q.Before == 0)
}

// printMessages prints messages with their numbers.
func printMessages(s *cluster.Session, p render.Painter, list []event.Event) (err error) {
	for i := 0; i < len(list) && err == nil; i++ {
		err = s.Show(render.EventObject(&list[i]), p.HistoryLine(&list[i]))
	}
	return err
}
