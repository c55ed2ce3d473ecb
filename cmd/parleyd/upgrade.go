package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"parley/realnet"
)

const upgradeErases = "From level 7 on, servers erase texts that were replaced by an edit or taken back, earlier ones too.\n" +
	"The upgrade erases nothing that a person can still read."

func newUpgrade(io stdio) *cobra.Command {
	var data string
	cmd := &cobra.Command{
		Use:   "upgrade --data DIR",
		Short: "Put the newest features in force, once all servers run the new version",
		Long: "upgrade puts the newest feature level in force that the server in DIR knows. All servers must have been\n" +
			"started with a version that knows it. It can be run on any server that runs, and again at any time.\n\n" +
			"There is no way back: afterwards versions that do not know the level cannot take part, or open the data.\n\n" + upgradeErases,
		RunE: func(cmd *cobra.Command, _ []string) error { return upgrade(cmd.Context(), io, data) },
	}
	cmd.Flags().StringVar(&data, "data", "", "`DIR` is the directory of a server that runs")
	return cmd
}

func upgrade(ctx context.Context, io stdio, data string) error {
	if data == "" {
		return usage("upgrade needs --data DIR")
	}
	if _, err := realnet.LoadHome(data); err != nil {
		return refuse(data, err)
	}
	return askServer(ctx, data, func(ctx context.Context) error {
		level, err := realnet.UpgradeCluster(ctx, data)
		if err == nil {
			fmt.Fprintf(io.out, "feature level %d is in force\n", level)
			fmt.Fprintln(io.err, upgradeErases)
		}
		return err
	})
}
