package storage

import (
	"context"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/objstore/bucket"
	"parley/realnet/backup"
)

func newBackupVerify(io cli.Stdio) *cobra.Command {
	var scratch string
	var sources []string
	cmd := &cobra.Command{
		Use:   "verify FILE",
		Short: "Check that a backup is intact and can be restored",
		Long: `Check a backup by restoring it into a temporary directory and comparing the result with the
original. The command also verifies the hash of every attachment and lists any that are missing or
corrupt.

FILE can be a path, a name from parleyd backup list, an S3 URL, or - for standard input.

With --at, the command verifies a point in time from continuous backup. FILE is then the directory
or URL of the backups, and defaults to that of the server in --data.`,
		Example: `  parleyd backup verify chat.backup
  parleyd backup verify chat.backup --identity key.txt
  parleyd backup verify /var/backups/parley --at latest --identity key.txt`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 && cmd.Flags().Changed("at") {
				return nil
			}
			return cli.OneFile(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return verifyBackup(cmd.Context(), io, append(args, "")[0], scratch, sources)
		},
	}
	sourcesFlag(cmd, &sources)
	PointFlags(cmd)
	IdentityFlag(cmd, io)
	cmd.Flags().String("data", "",
		"look up backup names and S3 credentials ("+bucket.CredentialsFile+") in the data directory `DIR`")
	ScratchFlag(cmd, &scratch, "four times",
		"next to FILE, or the system's temporary directory if that fails or with --identity")
	return cmd
}

func verifyBackup(ctx context.Context, io cli.Stdio, file, scratch string, sources []string) error {
	ctx, file = locateBackup(ctx, file)
	places := []string{TempDir(scratch)}
	// Use the backup's directory only without --identity, so that no plaintext is written next to an encrypted backup.
	if scratch == "" && accessOf(ctx).identities == nil {
		places = []string{filepath.Dir(file), os.TempDir()}
	}
	return withBackup(ctx, file, scratch, func(b *backup.Backup) error {
		if file == "" {
			file = accessOf(ctx).point.opened.path("")
		}
		return InScratch(ctx, ScratchRemedy, places, func(own string) error {
			if err := trialRestore(ctx, b, own); err != nil {
				return scratchError(err, own, roomToRestore(int64(b.Head.Size)))
			}
			describeBackup(io.Out, file, b)
			reportLevel(cli.Remarks(io), b)
			return verifyFiles(ctx, io, file, b, sources)
		})
	})
}
