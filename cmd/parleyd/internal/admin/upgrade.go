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

// UpgradeCommand returns parleyd upgrade.
func UpgradeCommand(io cli.Stdio) *cobra.Command {
	var data string
	var ask bool
	cmd := &cobra.Command{
		Use:   "upgrade --data DIR",
		Short: "Put the newest features in force, once all servers run the new version",
		Long: "upgrade puts the newest feature level in force that the server in DIR knows. All servers must have been\n" +
			"started with a version that knows it. It can be run on any server that runs, and again at any time.\n\n" +
			"A server that is down counts with the version that it ran last. upgrade warns of it, and with --ask asks first.\n" +
			"It exits with 1 if another server is older than the one in DIR. If that one is old itself, upgrade warns and exits\n" +
			"with 0, so a script should check the level that it prints.\n\n" +
			"There is no way back: afterwards versions that do not know the level cannot take part, or open the data.\n\n" + upgradeErases,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return upgrade(cmd.Context(), io, data, ask) },
	}
	cli.DataFlag(cmd.Flags(), &data, cli.RunningServer)
	cmd.Flags().BoolVar(&ask, "ask", false, "if a server is down, ask before going on")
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
	if missed := before.MissedByUpgrade(realnet.NodeName(home.ID)); missed != "" && adminsocket.IsOpen(ctx, data) {
		if err := confirmUpgradeWithout(ctx, io, missed, ask); err != nil {
			return err
		}
	}
	return cli.AskServer(ctx, data, func(ctx context.Context) error {
		level, err := realnet.UpgradeCluster(ctx, data)
		if err == nil {
			reportUpgrade(io, before.Level, level)
		}
		return err
	})
}

// confirmUpgradeWithout only warns by default, because scripts rely on that, also at a terminal.
func confirmUpgradeWithout(ctx context.Context, io cli.Stdio, missed string, ask bool) error {
	fmt.Fprintf(io.Err, "warning: no answer from %s. After the upgrade, a server that returns with an older version "+
		"is locked out until it runs the new one\n", missed)
	if !ask {
		return nil
	}
	if _, typed := cli.TerminalOf(io); !typed {
		return cli.Fail(cli.ExitNo, errors.New("nothing was changed, because there is no terminal to ask at"),
			"start "+missed+" first, or leave out --ask to go on")
	}
	return askForYes(ctx, io, "The upgrade cannot be undone.")
}

// reportUpgrade takes 0 for a level before that is not known.
func reportUpgrade(io cli.Stdio, before, level uint32) {
	fmt.Fprintf(io.Out, "feature level %d is in force\n", level)
	if before >= level {
		fmt.Fprintln(cli.Remarks(io), "nothing was changed: that level was in force already")
	} else if before != 0 {
		fmt.Fprintf(cli.Remarks(io), "the level has risen from %d to %d: no server can go back to a version without it\n",
			before, level)
	}
	if before < uint32(chat.Teams) {
		fmt.Fprintln(io.Err, upgradeErases)
	}
	if level < uint32(chat.NewestLevel) {
		fmt.Fprintf(io.Err, "warning: level %d is not in force, because this server still runs an older version. "+
			"Restart each server with this version, and give the command again\n", chat.NewestLevel)
	}
}
