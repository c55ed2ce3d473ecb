package verbs

import (
	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/check"
	"parley/cmd/parley/internal/demo"
	"parley/cmd/parley/internal/problem"
)

func checkCommand(a *app.App) *cobra.Command {
	c := check.New(a)
	cmd := &cobra.Command{
		Args: args(cobra.MinimumNArgs(1)),
		Long: `Decide of each history whether a correct server, doing one thing at a time, could have shown it; if
not, say why. - is standard input. A history holds everything that the clients of a cluster did
since it was empty (parley --record, parleybench --record, the simulator): see
docs/programming/linearizability.md. If several recorded, --join makes one history of their files first.

The certificate follows the positions that the servers gave, the search looks for any order without
looking at them. With neither flag, the search is used where there are no positions, or where they
explain nothing.

The exit code is that of the worst file:
  0  pass: an order that explains everything was exhibited
 10  illegal: no order does
 11  position contract: the order that the positions claim does not
 12  unknown: budget spent, recording cut short or begun late, or too little seen
 65  a file is no history         (if none is worse than unknown)
 66  a file could not be read     (the same)`,
		Annotations: map[string]string{offline: "it reads what others recorded"},
		RunE:        func(cmd *cobra.Command, files []string) error { return c.Run(cmd.Context(), files) },
	}
	c.Flags(cmd.Flags())
	return cmd
}

func demoCommand(a *app.App) *cobra.Command {
	var o demo.Options
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `Start three server processes in a temporary directory, let ada write to bob, kill the leader with
SIGKILL halfway, stop and start all, and have the recorded history judged. Exit code 0 if everything
held, else 1: then the line that broke is named, and directory and history stay.`,
		Annotations: map[string]string{offline: "records by itself"},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.Messages < 2 {
				return problem.Usage("--messages %d: the demo needs at least 2", o.Messages)
			}
			return demo.Run(cmd.Context(), a, o)
		},
	}
	cmd.Flags().IntVar(&o.Messages, "messages", 200, "how many messages ada writes: `N`")
	cmd.Flags().BoolVar(&o.Keep, "keep", false, "keep the directory, with data, logs and history")
	return cmd
}

// replicaCommand is a server of the demo: this binary, run again.
func replicaCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Hidden: true, Args: args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, list []string) error { return demo.ServeReplica(cmd.Context(), a, list[0]) },
	}
}
