package verbs

import (
	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/check"
	"parley/cmd/parley/internal/demo"
	"parley/internal/terminal/app"
	"parley/internal/terminal/problem"
)

func checkCommand(a *app.App) *cobra.Command {
	c := check.New(a)
	cmd := &cobra.Command{
		Args: args(cobra.MinimumNArgs(1)),
		Long: `Check whether each history is linearizable, meaning that a single correct server
handling one request at a time could have produced the same responses. If it is
not, the command explains why. Pass - to read standard input.

A history must contain every client operation since the cluster was empty. You
can record one with parley --record, parleybench --record, or the simulator. Use
--join to merge recordings from several clients. See linearizability/README.md
for details.

Porcupine searches for a valid order of the operations on each name and
conversation. Audits then check feeds, delivery, privacy, erasure and log
positions.

The exit code reflects the worst result among the files:
  0  pass: an order was found that explains every response
 10  illegal: no such order exists, or an audit failed
 12  unknown: the budget ran out, or the recording is truncated, started late
     or contains too little
 65  a file is not a history (if no result is worse than unknown)
 66  a file could not be read (if no result is worse than unknown)`,
		Annotations: map[string]string{offline: "it only reads histories that are already recorded"},
		RunE:        func(cmd *cobra.Command, files []string) error { return c.Run(cmd.Context(), files) },
	}
	c.Flags(cmd.Flags())
	return cmd
}

func demoCommand(a *app.App) *cobra.Command {
	var o demo.Options
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `Run a failover demo with three server processes in a temporary directory. While
ada sends messages to bob, the demo kills the leader with SIGKILL. It then
restarts all servers and verifies the recorded history with Porcupine and the
audits of parley check.

The exit code is 0 if every check passes. Otherwise, the demo reports the failed
check, keeps the directory and history, and exits with 1.`,
		Annotations: map[string]string{offline: "records by itself"},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.Messages < 2 {
				return problem.Usage("--messages %d: the demo needs at least 2", o.Messages)
			}
			return demo.Run(cmd.Context(), a, o)
		},
	}
	cmd.Flags().IntVar(&o.Messages, "messages", 200, "send `N` messages")
	cmd.Flags().BoolVar(&o.Keep, "keep", false, "keep the directory containing the data, logs and history")
	return cmd
}

// replicaCommand is the hidden command with which the demo re-executes this binary as a server.
func replicaCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Hidden: true, Args: args(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, list []string) error { return demo.ServeReplica(cmd.Context(), a, list[0]) },
	}
}
