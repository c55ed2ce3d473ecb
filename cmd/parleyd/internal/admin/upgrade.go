package admin

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/realnet"
)

const upgradeErases = "From level 7 on, servers erase texts that were replaced by an edit or taken back, earlier ones too.\n" +
	"The upgrade erases nothing that a person can still read."

// UpgradeCommand returns parleyd upgrade.
func UpgradeCommand(io cli.Stdio) *cobra.Command {
	var data string
	cmd := &cobra.Command{
		Use:   "upgrade --data DIR",
		Short: "Put the newest features in force, once all servers run the new version",
		Long: "upgrade puts the newest feature level in force that the server in DIR knows. All servers must have been\n" +
			"started with a version that knows it. It can be run on any server that runs, and again at any time.\n\n" +
			"There is no way back: afterwards versions that do not know the level cannot take part, or open the data.\n\n" + upgradeErases,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return upgrade(cmd.Context(), io, data) },
	}
	cli.DataFlag(cmd.Flags(), &data, cli.RunningServer)
	return cmd
}

func upgrade(ctx context.Context, io cli.Stdio, data string) error {
	if data == "" {
		return cli.Usage("upgrade needs --data DIR")
	}
	if _, err := realnet.LoadHome(data); err != nil {
		return cli.ExplainDataError(data, err)
	}
	before := status.AskOwn(ctx, data).GetLevel()
	return cli.AskServer(ctx, data, func(ctx context.Context) error {
		level, err := realnet.UpgradeCluster(ctx, data)
		if err != nil {
			return err
		}
		fmt.Fprintf(io.Out, "feature level %d is in force\n", level)
		if before < uint32(chat.Teams) {
			fmt.Fprintln(io.Err, upgradeErases)
		}
		if level < uint32(chat.NewestLevel) {
			fmt.Fprintf(io.Err, "warning: level %d is not in force, because this server still runs an older version. "+
				"Restart each server with this version, and give the command again\n", chat.NewestLevel)
		}
		return nil
	})
}
