package status

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
)

// HealthCommand returns the parleyd health command.
func HealthCommand(io cli.Stdio) *cobra.Command {
	var data string
	cmd := &cobra.Command{
		Use:   "health --data DIR",
		Short: "Check one server's health, for use in containers",
		Long: `Check the health of the server in DIR. The exit code is 0 if the server is running, can reach a
majority and has all acknowledged writes, and 1 otherwise. The check takes at most 10 seconds.
Unlike parleyd status, it ignores problems on other servers.`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if data == "" {
				return cli.Fail(cli.ExitNo, errors.New("no data directory found"),
					"specify the server's data directory with --data DIR")
			}
			_, err := cli.ReadSettings(cmd.Context(), data) // a linearizable read, so it needs a majority
			if exit, ok := errors.AsType[*cli.Error](err); ok {
				exit.Code = cli.ExitNo // container engines accept only exit codes 0 and 1
			} else if err == nil {
				fmt.Fprintln(io.Out, "healthy")
			}
			return err
		},
	}
	cli.DataFlag(cmd.Flags(), &data, cli.ThisServer)
	return cmd
}
