// Package storage has the commands that work on a server's data: backup, recover, confirm-restore, verify, condemn, log and files.
// It also makes the scheduled backups of a running server.
package storage

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/replica"
	"parley/realnet/backup"
)

// BackupCommand returns parleyd backup.
func BackupCommand(io cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup",
		Short: "Create, verify and restore backups",
		Long: `A backup is a point-in-time copy of the cluster's accounts, messages, files, devices and settings.
Keep backups private or encrypt them. They don't contain the cluster secret, but they do contain
password hashes, all messages, and the private keys for the domain and for Web Push. Erasing data
from the cluster does not remove it from existing backups.`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newBackupCreate(io), newBackupVerify(io), newBackupRestore(io), newBackupSchedule(io), newBackupDelete(io),
		newBackupList(io), newBackupCat(io))
	return cmd
}

func describeBackup(w io.Writer, file string, b *backup.Backup) {
	h := &b.Head
	fmt.Fprintf(w, "%s: cluster %s %.8s, epoch %d, by %s at %s\n", file, h.Name, h.Cluster, h.Epoch, h.Node,
		h.Taken.Format(time.RFC3339))
	fmt.Fprintf(w, "index %d, digest %v, backup %.12s\n", h.Index, h.Digest, b.Sum)
	var parts []string
	for i, t := range replica.Catalogue() {
		if !t.Later || b.Rows[i] > 0 {
			parts = append(parts, fmt.Sprintf("%s %d", t.Name, b.Rows[i]))
		}
	}
	fmt.Fprintf(w, "rows: %s\n", strings.Join(parts, ", "))
	fmt.Fprintln(w, "verified: restored into a scratch directory, with the same digest")
}

// reportLevel tells whether a backup serves for going back to an older version.
func reportLevel(w io.Writer, b *backup.Backup) {
	fmt.Fprintf(w, "the backup has feature level %d: to restore it, a version must know that level\n", b.Level)
}
