package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/schedule"
	"parley/realnet/backup"
)

func newBackupCat(std cli.Stdio) *cobra.Command {
	var c creation
	var recipients []string
	cmd := &cobra.Command{
		Use:   "cat [NAME] --data DIR",
		Short: "Write a scheduled backup and its attachments to standard output",
		Long: `Write a scheduled backup and its attachments to standard output as a single file that you can verify
or restore. NAME is a name from parleyd backup list and defaults to the newest backup. This works
even if the server is stopped or its data is corrupt.

If an attachment is missing or corrupt, the command writes the backup without it, reports it and
exits with 1.

An encrypted backup with attachments requires --identity. The output is re-encrypted with the keys
that the server uses for scheduled backups.

With --at, the command writes a point in time from continuous backup. NAME is then the directory or
URL of the backups, and defaults to that of the server. Without a server, pass --recipient.`,
		Example: "  parleyd backup cat > chat.backup\n  parleyd backup cat --at latest --identity key.txt > chat.backup",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) > 1 {
				return cli.Usage("backup cat accepts at most one NAME")
			}
			if cmd.Flags().Changed("recipient") {
				if c.recipients, err = backupcrypt.ParseRecipients(strings.Join(recipients, "\n")); err != nil {
					return cli.Usage("--recipient: %v", err)
				}
			}
			return c.runCat(cmd.Context(), std, append(args, "")[0])
		},
	}
	cli.DataFlag(cmd.Flags(), &c.data, cli.ThisServer)
	cmd.Flags().StringArrayVar(&recipients, "recipient", nil,
		"encrypt the backup with this age public `KEY` (repeatable)")
	cmd.Flags().StringVar(&c.scratch, "scratch", "",
		"temporary `DIR` for --at, or data read from S3 (default: the system's temporary directory)")
	PointInTimeFlags(cmd)
	IdentityFlag(cmd, std)
	return cmd
}

func (c *creation) runCat(ctx context.Context, std cli.Stdio, name string) error {
	if cli.OnScreen(std) {
		return cli.Fail(cli.ExitUsage, errors.New("cannot write a backup to a terminal"),
			"add  > FILE.  With ssh, kubectl exec or docker exec, leave out -t")
	}
	if backupAccessFrom(ctx).point != nil {
		cli.OutliveBrokenPipes()
		if err := c.catWithAttachments(ctx, std, name, true); err != nil {
			return err
		}
		return c.reportMissingFromCat(std)
	}
	found, err := findScheduledBackup(ctx, std.Err, c.data, name)
	if err != nil {
		return err
	}
	cli.OutliveBrokenPipes()
	manifest, err := backupfiles.Folder{Store: found.Store}.CheckEncrypted(ctx, found.Name)
	encrypted := manifest != nil || errors.Is(err, backupfiles.ErrNoManifest)
	switch {
	case err != nil && !errors.Is(err, backupfiles.ErrNoManifest):
		return cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", found.Path(), err), otherBackupRemedy)
	case manifest != nil && len(manifest.Files) == 0 && c.recipients == nil:
		err = catUnchanged(ctx, std.Out, found)
	case encrypted && backupAccessFrom(ctx).identities == nil:
		return cli.Fail(cli.ExitNo,
			fmt.Errorf("%s is encrypted, so its key is needed to add the attachments", found.Path()),
			"pass the secret key on standard input:  --identity - < FILE")
	default:
		err = c.catWithAttachments(ctx, std, found.Path(), encrypted)
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(cli.Remarks(std), "wrote %s\n", found.Path())
	return c.reportMissingFromCat(std)
}

func (c *creation) reportMissingFromCat(std cli.Stdio) error {
	fmt.Fprint(std.Err, c.files.describeMissing())
	if n := c.files.countUnexpectedlyMissing(); n > 0 {
		return cli.Fail(cli.ExitNo, fmt.Errorf("the backup was written, but is missing %s", cli.CountOfFiles(n)),
			"keep this backup, because it contains everything else")
	}
	return nil
}

const otherBackupRemedy = "to see the other backups, run parleyd backup list"

func catUnchanged(ctx context.Context, out io.Writer, found schedule.ListedBackup) error {
	r, err := found.Store.Get(ctx, found.Name)
	if err != nil {
		return err
	}
	defer r.Close()
	return explainUnwritten(CopyUntil(ctx, out, r))
}

func (c *creation) catWithAttachments(ctx context.Context, std cli.Stdio, path string, encrypted bool) error {
	if encrypted && c.recipients == nil {
		remembered, _ := setup.Recall(c.data) // on error, the operator must pass --recipient
		c.recipients, _ = schedule.ParseRecipients(remembered[schedule.RecipientKey])
		if c.recipients == nil {
			return cli.Fail(cli.ExitUsage,
				fmt.Errorf("%s is encrypted, but the server has no key to encrypt it again",
					cmp.Or(path, "the backup")),
				"add --recipient KEY")
		}
	}
	opened := false
	err := withBackup(ctx, path, c.scratch, func(b *backup.Backup) error {
		opened = true
		from, err := backupSources(ctx, path, b, nil)
		defer from.close()
		if err != nil {
			return err
		}
		if c.data != "" {
			from.addServer(c.data)
		}
		return explainUnwritten(stream(ctx, std.Out, func(w io.Writer) error {
			return c.writeWithAttachmentsFrom(ctx, w, b, from, TempDir(c.scratch))
		}))
	})
	if exit, is := errors.AsType[*cli.Error](err); is && !opened && backupAccessFrom(ctx).point == nil {
		exit.Hint = cmp.Or(exit.Hint, "nothing was changed") + "; " + otherBackupRemedy
	}
	return err
}
