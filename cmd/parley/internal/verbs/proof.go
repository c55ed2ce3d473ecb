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
		Long: `Decide whether each history is linearizable: whether one correct server, doing one thing at a time, could
have given these answers. If not, say why. - is standard input. A history holds everything that the clients of a cluster did
since it was empty (parley --record, parleybench --record, the simulator): see
linearizability/README.md. If several recorded, --join makes one history of their files first.

There are two methods. --certificate checks the order given by the log positions in the servers' answers.
--search looks for any order, and ignores the positions. With neither flag, the positions are tried first,
and the search runs if there are none or they do not explain the history.

--porcupine asks the checker Porcupine instead, for a second opinion. Its model is small, and covers only
accounts and conversations. It reads the times of calls and answers, and no positions.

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
SIGKILL halfway, stop and start all, and have the judge and Porcupine check the recorded history.
Exit code 0 if everything held, else 1: then the line that broke is named, and directory and history stay.`,
		Annotations: map[string]string{offline: "records by itself"},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.Messages < 2 {
				return problem.Usage("--messages %d: the demo needs at least 2", o.Messages)
			}
			return demo.Run(cmd.Context(), a, o)
		},
	}
	cmd.Flags().IntVar(&o.Messages, "messages", 200, "ada writes `N` messages")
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
