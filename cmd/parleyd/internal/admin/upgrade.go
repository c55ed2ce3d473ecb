package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/sys/adminsocket"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
)

// UpgradeCommand returns the parleyd upgrade command.
func UpgradeCommand(io cli.Stdio) *cobra.Command {
	var data string
	var ask bool
	cmd := &cobra.Command{
		Use:   "upgrade --data DIR",
		Short: "Activate new features once all servers run the new version",
		Long: `Activate the newest feature level that the server in DIR supports. Every server must already have
been started with a version that supports this level. You can run the command on any running server,
and it is safe to repeat at any time.

Without this command, the cluster upgrades automatically once all servers have run the new version
for 24 hours, after a backup on each server that takes backups. parleyd status shows when, and
parleyd serve --upgrade-after postpones it. This command neither waits nor takes a backup.

If a server is down, the command uses the version that it last ran and prints a warning. Pass --ask
to be prompted for confirmation in that case.

The exit code is 1 if any server still runs an older version than this program.

An upgrade cannot be undone. Versions that don't support the new level can no longer participate in
the cluster or open its data.`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return upgrade(cmd.Context(), io, data, ask) },
	}
	cli.DataFlag(cmd.Flags(), &data, cli.RunningServer)
	cmd.Flags().BoolVar(&ask, "ask", false, "ask for confirmation if a server is down")
	return cmd
}

func upgrade(ctx context.Context, io cli.Stdio, data string, ask bool) error {
	if data == "" {
		return cli.ErrNoData
	}
	home, err := serverdir.LoadHome(data)
	if err != nil {
		return cli.ExplainDataError(data, err)
	}
	before := status.AskCluster(ctx, data, home)

	if missed := before.MissedByUpgrade(serverdir.NodeName(home.ID)); missed != "" && adminsocket.IsOpen(ctx, data) {
		if err := confirmUpgradeWithout(ctx, io, missed, ask); err != nil {
			return err
		}
	}
	var level uint32
	if err := cli.AskServer(ctx, data, func(ctx context.Context) (err error) {
		level, err = operator.UpgradeCluster(ctx, data)
		return err
	}); err != nil {
		return err
	}
	reportUpgrade(io, before.Level, level)
	if level < uint32(chat.NewestLevel) {
		return cli.Fail(cli.ExitNo,
			fmt.Errorf("feature level %d is not active, because this server still runs an older version", chat.NewestLevel),
			"restart each server with this version, and then repeat the command")
	}
	return nil
}

// confirmUpgradeWithout warns that the servers in missed didn't respond. It asks for confirmation only if ask is set,
// because existing scripts expect no prompt, even at a terminal.
func confirmUpgradeWithout(ctx context.Context, io cli.Stdio, missed string, ask bool) error {
	fmt.Fprintf(io.Err,
		"warning: no response from %s. After the upgrade, a server with an older version cannot rejoin until you update it\n", missed)
	if !ask {
		return nil
	}
	if _, typed := cli.TerminalOf(io); !typed {
		return cli.Fail(cli.ExitNo, errors.New("cannot ask for confirmation because standard input is not a terminal; nothing was changed"),
			"start "+missed+" first, or omit --ask to continue")
	}
	return askForYes(ctx, io, "The upgrade cannot be undone.")
}

// reportUpgrade prints the result of an upgrade. before is the previous feature level, or 0 if it is unknown.
func reportUpgrade(io cli.Stdio, before, level uint32) {
	fmt.Fprintf(io.Out, "Feature level %d is active.\n", level)
	if before >= level {
		fmt.Fprintln(cli.Remarks(io), "The cluster was already at that level, so nothing was changed.")
	} else if before != 0 {
		fmt.Fprintf(cli.Remarks(io),
			"Upgraded from feature level %d to %d. Servers can no longer run a version that doesn't support it.\n",
			before, level)
	}

}
