package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/schedule"
)

// deleteFlags holds the flags of parleyd backup delete.
type deleteFlags struct {
	data  string
	kinds map[*schedule.LeftoverKind]*bool
	yes   bool

	acceptLoss bool
}

func newBackupDelete(io cli.Stdio) *cobra.Command {
	d := deleteFlags{kinds: map[*schedule.LeftoverKind]*bool{}}
	cmd := &cobra.Command{
		Use:   "delete --data DIR",
		Short: "List or delete backups that are not pruned automatically",
		Long: `List the leftover backups that parleyd status reports in this server's backup directories and
buckets. To delete them, select one or more kinds with the flags below and pass --yes. Attachments
that no other backup needs are deleted too, and so are the segments of continuous backup.

If the server has a backup schedule, nothing is deleted unless at least one good backup would
remain. Backups from before a restore, a failover or a rollback can contain messages that this cluster
doesn't have. The command names them, and deletes them only with --accept-loss. It can count encrypted
messages only if you pass --identity.`,
		Example: "  parleyd backup delete --removed-servers --yes --data DIR",
		Args:    cli.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return d.run(cmd.Context(), io) },
	}
	cli.DataFlag(cmd.Flags(), &d.data, cli.ThisServer)
	for _, kind := range schedule.LeftoverKinds {
		d.kinds[kind] = cmd.Flags().Bool(kind.Flag, false, "select "+kind.Description)
	}
	cmd.Flags().BoolVar(&d.yes, "yes", false, "delete the selected backups instead of only listing them")
	cmd.Flags().BoolVar(&d.acceptLoss, "accept-loss", false, "also delete backups that are the only copy of newer data")
	IdentityFlag(cmd, io)
	return cmd
}

func (d *deleteFlags) run(ctx context.Context, io cli.Stdio) error {
	named := slices.ContainsFunc(schedule.LeftoverKinds, func(k *schedule.LeftoverKind) bool { return *d.kinds[k] })
	if d.yes && !named {
		return cli.Usage("specify which backups to delete, such as --removed-servers. Omit --yes to list all kinds")
	}
	if d.yes && *d.kinds[schedule.LeftoverBeforeRestore] {
		if err := d.checkRestoreConfirmed(ctx); err != nil {
			return err
		}
	}
	folders, err := d.findFolders(ctx, io)
	if err != nil {
		return err
	}
	found := 0
	otherHistory := false
	for _, f := range folders {
		f.Leftovers = slices.DeleteFunc(f.Leftovers, func(l schedule.Leftover) bool {
			stays, why := d.shouldKeep(ctx, f, l, named)
			if why != "" {
				fmt.Fprintln(io.Err, "warning:", cli.OneLine(f.Path(l.Name)+" stays: "+why))
			}
			return stays
		})
		found += len(f.Leftovers)
	}
	onlyCopies, err := describeOnlyCopies(ctx, d.data, folders)
	if err != nil {
		return err
	} else if d.yes && !d.acceptLoss && len(onlyCopies) > 0 {
		return onlyCopyError(onlyCopies)
	}
	for _, text := range onlyCopies {
		fmt.Fprintln(io.Err, "warning:", text)
	}
	for _, f := range folders {
		if d.yes {
			err = errors.Join(err, deleteLeftovers(ctx, io, f))
			continue
		}
		for _, l := range f.Leftovers {
			otherHistory = otherHistory || l.Kind == schedule.LeftoverBeforeRestore
			fmt.Fprintf(io.Out, "%-17s  %s%s\n", "--"+l.Kind.Flag, cli.OneLine(f.Path(l.Name)),
				cli.Either(l.IsUnencrypted, "  unencrypted", ""))
		}
	}
	if found == 0 {
		fmt.Fprintln(io.Err, "No matching backups.")
	} else if !d.yes {
		fmt.Fprintf(io.Err, "Nothing was deleted. Pass %s--yes to delete them permanently.\n",
			cli.Either(named, "", "their flag and "))
		if otherHistory {
			fmt.Fprintln(io.Err,
				"warning: the --before-restore backups may contain data that this cluster has lost. In a test restore, they belong to the live cluster")
		}
	}
	return err
}

// checkRestoreConfirmed fails if this cluster was restored from another one and may be a test restore, because the
// original could still need its backups. Only a running server knows whether the restore was confirmed.
func (d *deleteFlags) checkRestoreConfirmed(ctx context.Context) error {
	if home, _, err := loadHomeAndPlan(d.data, "backup delete"); err != nil || len(home.Ancestors) == 0 {
		return err
	}
	_, o, err := readExternalConfig(ctx, d.data)
	if err != nil {
		return fmt.Errorf("nothing was deleted: cannot check whether the restore is confirmed: %w", err)
	}
	if o.KeysInherited {
		return cli.Fail(cli.ExitNo,
			errors.New("nothing was deleted: this cluster was restored from another one, which may still need its backups"),
			"never delete them during a test restore. If this cluster replaces the other one: parleyd confirm-restore")
	}
	return nil
}

// shouldKeep reports whether "backup delete" skips a leftover backup, with a reason if the operator might expect it to
// be deleted. named is true if the flags select at least one kind of leftover.
func (d *deleteFlags) shouldKeep(ctx context.Context, f *schedule.Folder, l schedule.Leftover,
	named bool) (stays bool, why string) {
	switch {
	case named && !*d.kinds[l.Kind]:
		return true, cli.Either(l.IsUnencrypted && *d.kinds[schedule.LeftoverUnencrypted],
			"it is unencrypted too, but needs --"+l.Kind.Flag, "")
	case l.Kind == schedule.LeftoverRenamed && !f.IsOfThisCluster(ctx, l.Name):
		return true, "it cannot be identified as a backup of this cluster. If you don't need it, delete it manually"
	}
	return false, ""
}

// findFolders returns the server's current and former backup folders, with their leftovers.
func (d *deleteFlags) findFolders(ctx context.Context, io cli.Stdio) ([]*schedule.Folder, error) {
	home, plan, err := loadHomeAndPlan(d.data, "backup delete")
	if err != nil {
		return nil, err
	}
	found, err := schedule.TakeInventory(ctx, DataDir(d.data), home, plan, d.yes)
	for _, text := range found.Unlisted {
		fmt.Fprintln(io.Err, "warning:", cli.OneLine(text))
	}
	switch {
	case err != nil:
		return nil, err
	case plan.Dir == "":
		fmt.Fprintln(io.Err, "warning: this server is not taking new backups")
	case d.yes && (!found.HasGood || (*d.kinds[schedule.LeftoverUnencrypted] && found.IsUnencrypted)):
		return nil, cli.Fail(cli.ExitNo, errors.New("nothing was deleted, because this server would have no valid backup left"),
			"run parleyd status to see why, and try again after the next backup")
	}
	return found.Folders, nil
}

// deleteLeftovers deletes a folder's leftover backups, and the attachments that no other backup needs.
func deleteLeftovers(ctx context.Context, io cli.Stdio, f *schedule.Folder) error {
	if len(f.Leftovers) == 0 {
		return nil
	}
	if err := f.DeleteLeftovers(ctx, func(path string) { fmt.Fprintln(io.Out, "deleted", cli.OneLine(path)) }); err != nil {
		return err
	}
	fmt.Fprintf(io.Err, "the attachments that only those backups needed were deleted too%s\n",
		cli.Either(f.Traits().IsMetered, "; parleyd status shows the change within ten minutes", ""))
	if f.Traits().KeepsDeleted {
		fmt.Fprintln(io.Err, "warning:", schedule.KeptBackupsWarning)
	}
	return nil
}
