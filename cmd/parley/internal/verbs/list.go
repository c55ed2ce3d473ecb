package verbs

import (
	"github.com/spf13/cobra"

	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
)

func listCommand(a *app.App) *cobra.Command {
	var q replica.List
	var limit int
	cmd := &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `List all usernames, or only those that start with PREFIX. Wildcards are not
supported: *, ? and [ are treated literally and match no username.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			if len(list) > 0 {
				q.Prefix = list[0]
			}
			s, err := cluster.OpenLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.Close()
			isEmpty := true
			err = s.Names(cmd.Context(), q, limit, func(name string) error {
				isEmpty = false
				return s.Show(render.AccountJSON{V: 1, T: "account", Name: name}, safe.Text(name))
			})
			if err == nil && isEmpty && s.StderrIsTerminal() {
				s.Note("%s", render.NoNames(q.Prefix))
			}
			return err
		},
	}
	cmd.Flags().StringVar(&q.After, "after", "", "start listing after `NAME`")
	cmd.Flags().IntVar(&limit, "limit", 0, "show at most `N` names (0 for no limit)")
	return cmd
}
