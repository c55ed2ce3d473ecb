package storage

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/backuplog"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

// After an outage of the backup location, the spool of continuous backup may have the only copy of the latest changes.
// The new cluster would discard it, so recover reads it and keeps it with the old files.

// withSpools returns a context in which a backup location includes the server's spool, and the spools that earlier
// recoveries have kept.
func (r *recovery) withSpools(ctx context.Context, warnings io.Writer) context.Context {
	access := backupAccessFrom(ctx)
	dirs := []string{r.data}
	kept, _ := serverdir.OldDirectories(r.data) // ReplaceHome reports the error
	for _, d := range kept {
		dirs = append(dirs, d.Path)
	}
	var err error
	if access.unshippedSpool, err = backuplog.ReadUnshipped(dirs...); err != nil {
		fmt.Fprintln(warnings, "warning: changes that continuous backup had not uploaded may be missing:", err)
	}
	return context.WithValue(ctx, backupAccessKey{}, access)
}

// setAsideSpool arranges for the spool of continuous backup to be moved aside with the server's other old files. If the
// spool has changes that the restored backup lacks, it says so in the recovery report.
func (r *recovery) setAsideSpool(b *backup.Backup, next string) error {
	if !cli.Exists(r.data, backuplog.SpoolName) {
		return nil
	}
	u, unreadable := backuplog.ReadUnshipped(r.data) // an unreadable spool is kept too
	r.hasAllOldData = r.hasAllOldData && unreadable == nil && u.Last <= b.Head.Index
	if u.Last > b.Head.Index {
		fmt.Fprintf(&r.report, "Continuous backup had not uploaded its latest changes, up to index %d. "+
			"They are kept with the old files. To include them, run recover again with  --from LOCATION --at latest --branch %s\n",
			u.Last, u.Series)
	}
	// Create an empty spool, because ReplaceHome moves aside only the entries that the new directory also has.
	return os.Mkdir(filepath.Join(next, backuplog.SpoolName), 0o700)
}
