package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/internal/backup/backuplog"
	"parley/internal/backup/objstore"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/schedule"
	"parley/internal/terminal/shell"
	"parley/realnet/serverdir"
)

// backup list and backup cat must work when a server's data is corrupt, so they don't require a running server, a store
// or node.json.

// scheduledBackups lists the backups in every folder that the server uses or has used, newest first. Folders may be
// shared, so backups of other clusters are omitted if the data directory still identifies its own cluster.
func scheduledBackups(ctx context.Context, warnings io.Writer, data string) ([]schedule.ListedBackup, error) {
	if data == "" {
		return nil, cli.ErrNoData
	}
	if _, err := os.ReadDir(data); err != nil {
		return nil, cli.Misconfigured(err, "specify the server's data directory with --data DIR")
	}
	remembered, unread := setup.Recall(data)
	flag, _ := bucket.CutUnencrypted(remembered["backups"])
	dirs := []string{flag, remembered["last-backup-folder"], DataDir(data).DefaultFolder}
	dirs = append(dirs, schedule.FormerLocations(data)...)
	var found []schedule.ListedBackup
	for i, dir := range dirs {
		if dir == "" || dir == setup.Off || slices.Contains(dirs[:i], dir) {
			continue
		}
		list, err := schedule.List(ctx, bucket.OpenStore(dir, data))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			unread = errors.Join(unread, fmt.Errorf("list %s: %w", dir, err))
		}
		found = append(found, list...)
	}
	if home, err := serverdir.LoadHome(data); err == nil {
		own := clusterHistoryOf(data, home)
		found = slices.DeleteFunc(found, func(b schedule.ListedBackup) bool { return !own.hasPrefix(b.Cluster) })
	}
	if unread != nil && len(found) == 0 {
		return nil, unread
	} else if unread != nil {
		fmt.Fprintln(warnings, "warning: there may be newer backups:", cli.OneLine(unread.Error()))
	}
	schedule.SortNewestFirst(found)
	return found, nil
}

// clusterHistory lists the cluster IDs associated with a data directory: its current cluster, those that it was
// restored from, and those whose data recover has set aside there.
type clusterHistory []string

func clusterHistoryOf(data string, home *serverdir.Home) clusterHistory {
	ids := clusterHistory{fmt.Sprintf("%x", home.Cluster)}
	for _, a := range home.Ancestors {
		ids = append(ids, a.Cluster)
	}
	kept, _ := fs.Glob(os.DirFS(data), "before-recover-*") // the pattern is valid
	for _, name := range kept {
		if old, err := serverdir.LoadHome(filepath.Join(data, name)); err == nil {
			ids = append(ids, fmt.Sprintf("%x", old.Cluster))
		}
	}
	return ids
}

// hasPrefix reports whether one of the cluster IDs starts with the given prefix.
func (h clusterHistory) hasPrefix(id string) bool {
	return slices.ContainsFunc(h, func(whole string) bool { return strings.HasPrefix(whole, id) })
}

// findScheduledBackup returns the scheduled backup with the given name or path, or the newest one if name is empty.
func findScheduledBackup(ctx context.Context, warnings io.Writer, data, name string) (schedule.ListedBackup, error) {
	list, err := scheduledBackups(ctx, warnings, data)
	if err != nil {
		return schedule.ListedBackup{}, err
	}
	for _, b := range list {
		if name == "" || name == b.Name || name == b.Path() {
			return b, nil
		}
	}
	if name == "" {
		return schedule.ListedBackup{}, cli.Fail(cli.ExitNo, fmt.Errorf("%s has no scheduled backups", data),
			"to see why, run parleyd backup schedule")
	}
	return schedule.ListedBackup{}, cli.Fail(cli.ExitNo, fmt.Errorf("there is no scheduled backup %q", name),
		"to see the names, run parleyd backup list")
}

// newestBackupsHint returns a hint that lists a folder's newest backups, for a user who passed the folder instead of a
// backup. It returns "" if there are no scheduled backups.
func newestBackupsHint(ctx context.Context, folder objstore.Store) (string, error) {
	found, err := schedule.List(ctx, folder)
	if err != nil || len(found) == 0 {
		return "", err
	}
	schedule.SortNewestFirst(found)
	hint := fmt.Sprintf("specify a backup. These are the newest of %d:", len(found))
	for _, b := range found[:min(len(found), 10)] {
		hint += "\n  " + shell.Path(b.Path()) + cli.Either(b.IsInFuture(), "  # dated in the future", "")
	}
	if owners, _ := backuplog.Servers(ctx, folder); len(owners) > 0 { // an error only shortens the hint
		hint = "this location has continuous backup: add  --at latest  to include every change.\nFor a full backup only, " + hint
	}
	return hint, nil
}
