package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/adminsocket"
	"parley/realnet"
)

const upgradeErases = "From level 7 on, servers erase texts that were replaced by an edit or taken back, earlier ones too.\n" +
	"The upgrade erases nothing that a person can still read."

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

An upgrade from level 9 or lower stores the current legacy settings of each bot and webhook. All
running servers must have the same --no-legacy flag (see parleyd serve).

An upgrade cannot be undone. Versions that don't support the new level can no longer participate in
the cluster or open its data.

At level 7 and later, servers erase the text of deleted messages and the previous text of edited
messages, including those from before the upgrade. Nothing that users can still read is erased.`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return upgrade(cmd.Context(), io, data, ask) },
	}
	cli.DataFlag(cmd.Flags(), &data, cli.RunningServer)
	cmd.Flags().BoolVar(&ask, "ask", false, "ask for confirmation if a server is down")
	return cmd
}

func upgrade(ctx context.Context, io cli.Stdio, data string, ask bool) error {
	if data == "" {
		return cli.Usage("upgrade needs --data DIR")
	}
	home, err := realnet.LoadHome(data)
	if err != nil {
		return cli.ExplainDataError(data, err)
	}
	before := status.AskCluster(ctx, data, home)
	if conflict := before.LegacyConflict(); conflict != "" {
		return cli.Fail(cli.ExitNo, errors.New(conflict),
			"the upgrade stores this choice for each bot and webhook, so first restart all servers with the same value")
	}
	if missed := before.MissedByUpgrade(realnet.NodeName(home.ID)); missed != "" && adminsocket.IsOpen(ctx, data) {
		if err := confirmUpgradeWithout(ctx, io, missed, ask); err != nil {
			return err
		}
	}
	var level uint32
	if err := cli.AskServer(ctx, data, func(ctx context.Context) (err error) {
		level, err = realnet.UpgradeCluster(ctx, data)
		return err
	}); err != nil {
		return err
	}
	reportUpgrade(io, before.Level, level)
	if level < uint32(chat.NewestLevel) {
		return cli.Fail(cli.ExitNo,
			fmt.Errorf("level %d is not in force, because this server still runs an older version", chat.NewestLevel),
			"restart each server with this version, and then repeat the command")
	}
	return nil
}

// confirmUpgradeWithout warns that the servers in missed didn't respond. It asks for confirmation only if ask is set,
// because existing scripts expect no prompt, even at a terminal.
func confirmUpgradeWithout(ctx context.Context, io cli.Stdio, missed string, ask bool) error {
	cli.Printf(io.Err, "warning: no answer from %s. After the upgrade, a server that returns with an older version "+
		"is locked out until it runs the new one\n", missed)
	if !ask {
		return nil
	}
	if _, typed := cli.TerminalOf(io); !typed {
		return cli.Fail(cli.ExitNo, errors.New("nothing was changed, because there is no terminal to ask at"),
			"start "+missed+" first, or omit --ask to continue")
	}
	return askForYes(ctx, io, "The upgrade cannot be undone.")
}

// reportUpgrade prints the result of an upgrade. before is the previous feature level, or 0 if it is unknown.
func reportUpgrade(io cli.Stdio, before, level uint32) {
	cli.Printf(io.Out, "feature level %d is in force\n", level)
	if before >= level {
		cli.Println(cli.Remarks(io), "nothing was changed: that level was in force already")
	} else if before != 0 {
		cli.Printf(cli.Remarks(io),
			"the level has risen from %d to %d: no server can go back to a version without it\n",
			before, level)
	}
	if before < uint32(chat.Teams) {
		fmt.Fprintln(io.Err, upgradeErases)
	}
}
