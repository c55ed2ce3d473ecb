package storage

import (
	"context"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/localdisk"
	"parley/realnet/serverdir"
)

func newRecoverClean(std cli.Stdio) *cobra.Command {
	var data string
	var yes bool
	cmd := &cobra.Command{
		Use:   "clean --data DIR",
		Short: "List or delete the old data kept by recover or an upgrade",
		Long: `List the directories in which recover or an upgrade kept the old database and attachments. Erasure
never applies to these directories, and they may contain the only copy of data that the new cluster
is missing, such as files uploaded after a backup. A directory that contains nothing of that kind
expires automatically with the backups of its time, or after a week if the server takes no backups.

Pass --yes to delete them. The server must then be running and able to reach a majority.`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cleanAfterRecover(cmd.Context(), std, data, yes) },
	}
	cli.DataFlag(cmd.Flags(), &data, cli.ThisServer)
	cmd.Flags().BoolVar(&yes, "yes", false, "delete the directories instead of only listing them")
	return cmd
}

func cleanAfterRecover(ctx context.Context, std cli.Stdio, data string, yes bool) error {
	if data == "" {
		return cli.ErrNoData
	}
	dirs, err := serverdir.OldDirectories(data)
	if err != nil {
		return cli.ExplainDataError(data, err)
	}
	if len(dirs) == 0 {
		fmt.Fprintln(std.Out, "There is no old data to delete.")
		return nil
	}
	if !yes {
		for _, d := range dirs {
			fmt.Fprintf(std.Out, "%s  %s\n", d.Path, cli.Size(localdisk.DirSize(d.Path)).Rounded())
		}
		fmt.Fprintln(std.Err, "Nothing was deleted. To delete these directories permanently, add --yes.")
		return nil
	}
	if _, err := cli.ReadSettings(ctx, data); err != nil { // first make sure that the new cluster works
		return fmt.Errorf("nothing was deleted: %w", err)
	}
	for _, d := range dirs {
		if err := os.RemoveAll(d.Path); err != nil {
			return cli.ExplainDataError(data, err)
		}
		fmt.Fprintln(std.Out, "deleted", d.Path)
	}
	return nil
}
