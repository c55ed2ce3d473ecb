package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/backupcrypt"
	"parley/cmd/internal/backupfiles"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/realnet/backup"
)

func newBackupCat(std cli.Stdio) *cobra.Command {
	var c creation
	var recipients []string
	cmd := &cobra.Command{
		Use:   "cat [NAME] --data DIR",
		Short: "Write a scheduled backup with its files to standard output",
		Long: "cat joins a scheduled backup and its files into one backup, which parleyd backup verify and restore take. NAME is from\n" +
			"parleyd backup list; without it cat takes the newest. The server may be stopped or damaged. If a file is missing or\n" +
			"damaged, cat writes the backup without it, lists it, and exits with 1.\n\n" +
			"An encrypted backup that has files needs --identity. It is encrypted again, for the keys of the server's schedule.",
		Example: "  parleyd backup cat > chat.backup",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if len(args) > 1 {
				return cli.Usage("backup cat takes one NAME at most")
			}
			if cmd.Flags().Changed("recipient") {
				if c.recipients, err = backupcrypt.ParseRecipients(strings.Join(recipients, "\n")); err != nil {
					return cli.Usage("--recipient: %v", err)
				}
			}
			return c.cat(cmd.Context(), std, append(args, "")[0])
		},
	}
	cli.DataFlag(cmd.Flags(), &c.data, cli.ThisServer)
	cmd.Flags().StringArrayVar(&recipients, "recipient", nil, "encrypt the backup for this public `KEY` of age; may be repeated")
	cmd.Flags().StringVar(&c.scratch, "scratch", "", "`DIR` for what is read from a bucket (default the system's temporary directory)")
	IdentityFlag(cmd, std)
	return cmd
}

func (c *creation) cat(ctx context.Context, std cli.Stdio, name string) error {
	if cli.OnScreen(std) {
		return cli.Fail(cli.ExitUsage, errors.New("standard output is a terminal, which would spoil the backup"),
			"add  > FILE.  With ssh, kubectl exec or docker exec, leave out -t")
	}
	found, err := findScheduled(ctx, std.Err, c.data, name)
	if err != nil {
		return err
	}
	cli.OutliveBrokenPipes()
	manifest, err := backupfiles.Folder{Place: found.folder.Place()}.CheckEncrypted(ctx, found.name)
	encrypted := manifest != nil || errors.Is(err, backupfiles.ErrNoManifest)
	switch {
	case err != nil && !errors.Is(err, backupfiles.ErrNoManifest):
		return cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", found.path(), err), otherBackupRemedy)
	case manifest != nil && len(manifest.Files) == 0 && c.recipients == nil:
		err = catUnchanged(ctx, std.Out, found)
	case encrypted && accessOf(ctx).identities == nil:
		return cli.Fail(cli.ExitNo, fmt.Errorf("%s is encrypted, so only its key can join it with its files", found.path()),
			"add  --identity - < FILE  with the file that age-keygen wrote")
	default:
		err = c.catWithFiles(ctx, std, found, encrypted)
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(cli.Remarks(std), "wrote %s\n", found.path())
	fmt.Fprint(std.Err, c.files.list())
	if n := c.files.unexpected(); n > 0 {
		return cli.Fail(cli.ExitNo, fmt.Errorf("the backup was written, but it lacks %s", cli.CountOfFiles(n)), "keep it: it has all else")
	}
	return nil
}

const otherBackupRemedy = "parleyd backup list shows the others"

func catUnchanged(ctx context.Context, out io.Writer, found listedBackup) error {
	r, err := found.folder.Place().Get(ctx, found.name)
	if err != nil {
		return err
	}
	defer r.Close()
	return explainUnwritten(CopyUntil(ctx, out, r))
}

func (c *creation) catWithFiles(ctx context.Context, std cli.Stdio, found listedBackup, encrypted bool) error {
	if encrypted && c.recipients == nil {
		remembered, _ := setup.Recall(c.data) // without it, the operator names the keys
		c.recipients, _ = parseRecipients(remembered[clusterRecipient])
		if c.recipients == nil {
			return cli.Fail(cli.ExitUsage, fmt.Errorf("%s is encrypted, but the server has no key to encrypt it again", found.path()),
				"add --recipient KEY")
		}
	}
	opened := false
	err := withBackup(ctx, found.path(), c.scratch, func(b *backup.Backup) error {
		opened = true
		from, err := backupSources(ctx, found.path(), b, nil)
		defer from.close()
		if err != nil {
			return err
		}
		from.addServer(c.data)
		return explainUnwritten(stream(ctx, std.Out, func(w io.Writer) error { return c.writeFrom(ctx, w, b, from, TempDir(c.scratch)) }))
	})
	if exit, is := errors.AsType[*cli.Error](err); is && !opened {
		exit.Hint = cmp.Or(exit.Hint, "nothing was changed") + "; " + otherBackupRemedy
	}
	return err
}
