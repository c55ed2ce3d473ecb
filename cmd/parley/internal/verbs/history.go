package verbs

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/render"
	"parley/core/replica"
)

func historyCommand(a *app.App) *cobra.Command {
	var before uint64
	var limit int
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, list []string) error {
			s, err := cluster.OpenLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.Close()
			q := replica.History{With: strings.TrimPrefix(list[0], "@"), Before: before, Latest: before == 0}
			return printHistory(cmd.Context(), s, q, limit)
		},
	}
	cmd.Flags().Uint64Var(&before, "before", 0, "the messages before number `SEQ`")
	cmd.Flags().IntVar(&limit, "limit", 50, "at most `N` messages (0: all)")
	return cmd
}

// printHistory prints what q asks for, page by page; limit 0 is all.
func printHistory(ctx context.Context, s *cluster.Session, q replica.History, limit int) error {
	list, err := s.Messages(ctx, q, limit)
	if err != nil {
		return err
	}
	p := s.Painter()
	for i := range list {
		e := &list[i]
		if err := s.Show(render.EventObject(e), p.HistoryLine(e)); err != nil {
			return err
		}
	}
	return nil
}
