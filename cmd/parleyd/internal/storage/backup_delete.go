package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/backupfiles"
)

// deleteFlags holds the flags of parleyd backup delete.
type deleteFlags struct {
	data  string
	kinds map[*leftoverKind]*bool
	yes   bool
}

func newBackupDelete(io cli.Stdio) *cobra.Command {
	d := deleteFlags{kinds: map[*leftoverKind]*bool{}}
	cmd := &cobra.Command{
		Use:   "delete --data DIR",
		Short: "List or delete backups that are not pruned automatically",
		Long: `List the leftover backups that parleyd status reports in this server's backup directories and
buckets. To delete them, select one or more kinds with the flags below and pass --yes. Attachments
that no other backup needs are deleted too, and so are the segments of continuous backup.

If the server has a backup schedule, nothing is deleted unless at least one good backup would
remain.`,
		Example: "  parleyd backup delete --removed-servers --yes --data DIR",
		Args:    cli.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return d.run(cmd.Context(), io) },
	}
	cli.DataFlag(cmd.Flags(), &d.data, cli.ThisServer)
	for _, kind := range leftoverKinds {
		d.kinds[kind] = cmd.Flags().Bool(kind.flag, false, "select "+kind.description)
	}
	cmd.Flags().BoolVar(&d.yes, "yes", false, "delete the selected backups instead of only listing them")
	return cmd
}

func (d *deleteFlags) run(ctx context.Context, io cli.Stdio) error {
	named := slices.ContainsFunc(leftoverKinds, func(k *leftoverKind) bool { return *d.kinds[k] })
	if d.yes && !named {
		return cli.Usage("say which backups to delete, such as --removed-servers. Without --yes, all kinds are listed")
	}
	if d.yes && *d.kinds[leftoverBeforeRestore] {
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
		f.leftovers = slices.DeleteFunc(f.leftovers, func(l leftoverBackup) bool {
			stays, why := d.shouldKeep(ctx, f, l, named)
			if why != "" {
				fmt.Fprintln(io.Err, "warning:", cli.OneLine(f.path(l.name)+" stays: "+why))
			}
			return stays
		})
		found += len(f.leftovers)
		if d.yes {
			err = errors.Join(err, f.deleteLeftovers(ctx, io))
			continue
		}
		for _, l := range f.leftovers {
			otherHistory = otherHistory || l.kind == leftoverBeforeRestore
			fmt.Fprintf(io.Out, "%-17s  %s%s\n", "--"+l.kind.flag, cli.OneLine(f.path(l.name)),
				cli.Either(l.isUnencrypted, "  unencrypted", ""))
		}
	}
	if found == 0 {
		cli.Println(io.Err, "there are no such backups")
	} else if !d.yes {
		cli.Printf(io.Err, "nothing was deleted; add %s--yes to delete them for good\n",
			cli.Either(named, "", "their flag and "))
		if otherHistory {
			fmt.Fprintln(io.Err,
				"warning: those of --before-restore may hold what this cluster has lost. In a drill they are the live cluster's")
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
		return fmt.Errorf("nothing was deleted: ask whether the restore is confirmed: %w", err)
	}
	if o.KeysInherited || o.DomainInherited || o.PushInherited { // a 0.3 server doesn't report KeysInherited
		return cli.Fail(cli.ExitNo,
			errors.New("nothing was deleted: this cluster was made from another one, which may still need its backups"),
			"never delete them during a test restore. If this cluster replaces the other one: "+confirmCommand(o))
	}
	return nil
}

// shouldKeep reports whether "backup delete" skips a leftover backup, with a reason if the operator might expect it to
// be deleted. named is true if the flags select at least one kind of leftover.
func (d *deleteFlags) shouldKeep(ctx context.Context, f *backupFolder, l leftoverBackup,
	named bool) (stays bool, why string) {
	switch {
	case named && !*d.kinds[l.kind]:
		return true, cli.Either(l.isUnencrypted && *d.kinds[leftoverUnencrypted],
			"it is unencrypted too, but needs --"+l.kind.flag, "")
	case l.kind == leftoverRenamed && !f.isOfThisCluster(ctx, l.name):
		return true, "nothing shows that it is a backup of this cluster. If nobody needs it, delete it yourself"
	}
	return false, ""
}

// isOfThisCluster reports whether a file's header or manifest identifies this cluster. Other clusters and programs may
// share the folder, and their files can also end in .backup.
func (f *backupFolder) isOfThisCluster(ctx context.Context, name string) bool {
	entries, _ := f.entries(ctx) // on error, the file is kept
	i := slices.IndexFunc(entries, func(e fs.FileInfo) bool { return e.Name() == name })
	if i < 0 {
		return false
	}
	b := &backupFile{name: name, info: entries[i]}
	f.verify(ctx, b, time.Now())
	return b.head.Cluster == f.clusterByPrefix[f.prefix]
}

// findFolders returns the server's current and former backup folders, with their leftovers.
func (d *deleteFlags) findFolders(ctx context.Context, io cli.Stdio) ([]*backupFolder, error) {
	home, plan, err := loadHomeAndPlan(d.data, "backup delete")
	if err != nil {
		return nil, err
	}
	folders, unlisted := formerFolders(ctx, d.data, home, plan)
	for _, text := range unlisted {
		fmt.Fprintln(io.Err, "warning:", cli.OneLine(text))
	}
	if plan.Dir == "" {
		fmt.Fprintln(io.Err, "warning: this server makes no new backups")
		return folders, nil
	}
	f := newBackupFolder(plan.Dir, d.data, home)
	if err := f.listAndVerify(ctx, d.yes); err != nil {
		return nil, err
	}
	if _, err := f.surveyLog(ctx); err != nil {
		return nil, err
	}
	f.findLeftovers(ctx, plan.recipient != "")
	b := f.newestGood(time.Now())
	// Skip a former backup folder that is really the current one under another path.
	folders = slices.DeleteFunc(folders, func(former *backupFolder) bool {
		return b != nil && former.find(b.name) != nil && !former.differsFrom(ctx, f, b.name)
	})
	if d.yes && (b == nil || (*d.kinds[leftoverUnencrypted] && f.isUnencrypted[b.name])) {
		return nil, cli.Fail(cli.ExitNo, errors.New("nothing was deleted: no good backup of this server would stay"),
			"run parleyd status to see why, and try again after the next backup")
	}
	return append(folders, f), nil
}

// deleteLeftovers deletes the folder's leftover backups, and the attachments that no other backup needs.
func (f *backupFolder) deleteLeftovers(ctx context.Context, io cli.Stdio) error {
	if len(f.leftovers) == 0 {
		return nil
	}
	for _, l := range f.leftovers {
		if l.name == backupfiles.FolderName {
			continue
		}
		if err := f.deleteLeftover(ctx, l.name); err != nil {
			return err
		}
		fmt.Fprintln(io.Out, "deleted", cli.OneLine(f.path(l.name)))
	}
	owner := f.prefix
	// The server may be writing a backup here, so clean up under a different owner name, which leaves the server's
	// claim on its attachments in place.
	if !f.isFormer {
		owner = "delete-" + owner
	}
	if err := f.deleteUnusedFiles(ctx, owner); err != nil {
		return fmt.Errorf("delete the files of these backups: %w", err)
	}
	fmt.Fprintf(io.Err, "the files that only they needed are gone too%s\n",
		cli.Either(f.inBucket(), "; parleyd status follows within ten minutes", ""))
	if f.keepsDeleted() {
		fmt.Fprintln(io.Err, "warning:", keptBackupsWarning)
	}
	return nil
}
