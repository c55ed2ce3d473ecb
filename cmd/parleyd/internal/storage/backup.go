// Package storage has the commands that work on a server's data: backup, recover, confirm-restore, verify, condemn, log and files.
package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/store"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/localdisk"
	"parley/internal/backup/objstore"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/schedule"
	"parley/internal/server/longtask"
	"parley/realnet/backup"
	"parley/realnet/operator"
	"parley/realnet/progress"
	"parley/realnet/serverdir"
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
		newBackupList(io), newBackupCat(io), newBackupNow(io), newBackupHistory(io), newBackupSetup(io))
	return cmd
}

func describeBackup(w io.Writer, file string, b *backup.Backup) {
	h := &b.Head
	fmt.Fprintf(w, "%s is a backup of cluster \"%s\" (%.8s, epoch %d), created by %s at %s.\n",
		file, h.Name, h.Cluster, h.Epoch, h.Node,
		h.Taken.Format(time.RFC3339))
	fmt.Fprintf(w, "It ends at log entry %d (digest %v, backup ID %.12s).\n", h.Index, h.Digest, b.Sum)

	fmt.Fprintln(w, "Verified: a test restore produced the same data.")
}

// reportLevel tells whether a backup serves for going back to an older version.
func reportLevel(w io.Writer, b *backup.Backup) {
	fmt.Fprintf(w, "Restoring this backup requires a version that supports feature level %d.\n", b.Level)
}

// creation is how a backup is made.
type creation struct {
	file, data, scratch string
	damaged, alone      bool
	scheduled           bool      // serve asks
	base                string    // see backupfiles.Folder.Base
	err                 io.Writer // standard error
	missing             []string  // from the backup of a damaged server
	files               fileTally // of a backup that has them inside

	recipients  *backupcrypt.Recipients // nil: it is not encrypted
	unencrypted bool                    // the operator wants no encryption
	written     backupfiles.Checksum    // of the encrypted backup
}

func newBackupCreate(io cli.Stdio) *cobra.Command {
	var c creation
	var recipients []string
	cmd := &cobra.Command{
		Use:   "create FILE --data DIR",
		Short: "Create and verify a backup",
		Long: `Create and verify a backup without interrupting the server in DIR. The backup contains every write
that was acknowledged before it started. Pass - as FILE to write to standard output.

A running server must be able to reach a majority, unless you pass --alone to read its data directly
from disk. If the server is stopped, the command reads the data without modifying it and reports how
recent it is.

Attachments are included. Any that are missing from this server are fetched from the other servers
or from S3. If an attachment cannot be fetched and is not already known to be lost, the command
writes the backup without it, reports it and exits with 1.

The backup is verified and then encrypted with age for the keys in the cluster's backup-recipient
setting, or for those in --recipient. If you lose the secret key, you cannot restore the backup.
If the setting is off or you pass --unencrypted, the backup is not encrypted.`,
		Example: "  parleyd backup create chat.backup --data DIR",
		Args:    cli.OneFile,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			c.file, c.err = args[0], io.Err
			if cmd.Flags().Changed("recipient") && c.unencrypted {
				return cli.Usage("--recipient cannot be used with --unencrypted")
			} else if cmd.Flags().Changed("recipient") {
				if c.recipients, err = backupcrypt.ParseRecipients(strings.Join(recipients, "\n")); err != nil {
					return cli.Usage("--recipient: %v", err)
				}
			}
			return c.run(cmd.Context(), io)
		},
	}
	cli.DataFlag(cmd.Flags(), &c.data, cli.ThisServer)
	cmd.Flags().BoolVar(&c.damaged, "damaged", false,
		"back up the intact data of a stopped, corrupt server, and list the rest in FILE.missing.txt")
	cmd.Flags().BoolVar(&c.alone, "alone", false,
		"back up this server's data without contacting a majority; other servers may have newer data")
	cmd.Flags().BoolVar(&c.scheduled, "scheduled", false, "create a scheduled backup")
	_ = cmd.Flags().MarkHidden("scheduled") // for serve
	cmd.Flags().StringVar(&c.base, "base", "", "trust the attachments of this earlier scheduled backup")
	_ = cmd.Flags().MarkHidden("base") // for serve
	cmd.Flags().StringArrayVar(&recipients, "recipient", nil, "encrypt the backup with this age public `KEY` (repeatable)")
	cmd.Flags().BoolVar(&c.unencrypted, "unencrypted", false, "don't encrypt the backup, even if backup-recipient is set")
	ScratchFlag(cmd, &c.scratch, "four times", "next to FILE, or the system's temporary directory if it is encrypted")
	return cmd
}

func (c *creation) run(ctx context.Context, io cli.Stdio) error {
	if c.data == "" {
		return cli.ErrNoData
	}
	home, err := serverdir.LoadHome(c.data)
	if err != nil {
		return cli.ExplainDataError(c.data, err)
	}
	cli.OutliveBrokenPipes() // an end here would leave a copy of all data behind
	ctx, end := operator.RelayProgress(ctx, c.data, longtask.Backup)
	defer end()
	if bucket.IsURL(c.file) {
		return c.toBucket(ctx, io, home)
	}
	if c.file == "-" {
		if cli.OnScreen(io) {
			return cli.Fail(cli.ExitUsage, errors.New("cannot write a backup to a terminal"),
				"specify a file or redirect the output. With ssh, leave out -t")
		}
		return InScratch(ctx, ScratchRemedy, []string{TempDir(c.scratch)}, func(own string) error {
			if err := c.create(ctx, io, home, own, c.standardOutput(ctx, io)); err != nil {
				return err
			}
			return cmp.Or(c.report(io, c.file), c.reportFiles(io))
		})
	}
	if c.scheduled {
		return c.toFolder(ctx, io, home)
	}
	beside, err := FolderFor(c.file)
	if err != nil {
		return err
	}
	if err := errors.Join(mustNotExist(c.file), c.mustNotExist(c.file)); err != nil {
		return err
	}
	return InScratch(ctx, "choose another path for the backup", []string{beside}, func(out string) error {
		if !c.willEncrypt() {
			return c.toFile(ctx, io, home, out, out)
		}
		return InScratch(ctx, ScratchRemedy, []string{TempDir(c.scratch)}, func(own string) error { return c.toFile(ctx, io, home, own, out) })
	})
}

// toFolder makes a scheduled backup, and its folder if need be. Its temporary data has the same place each time, so it removes what kill -9 has left.
func (c *creation) toFolder(ctx context.Context, io cli.Stdio, home *serverdir.Home) error {
	dir := filepath.Dir(c.file)
	work := filepath.Join(dir, "."+schedule.Prefix(home)+"work")
	_ = os.RemoveAll(work) // if that fails, the next steps tell why
	if err := os.MkdirAll(work, 0o700); err != nil {
		return fmt.Errorf("cannot write in %s: %w", dir, cmp.Or(errors.Unwrap(err), err))
	}
	defer os.RemoveAll(work)
	full := dir // the place that is being written to
	create := func(own string) error {
		return c.create(ctx, io, home, own, func(draft string, b *backup.Backup) error {
			full = dir
			shared := schedule.SharedFolder(objstore.Dir(dir), c.data, home, b.Head.Settings, c.base)
			return c.share(ctx, b, draft, work, shared, filepath.Base(c.file), c.publish)
		})
	}
	var err error
	if c.recipients == nil {
		err = create(work)
	} else {
		full = c.data
		err = c.inServerDirectory(create)
	}
	if serverdir.DiskFull(err) {
		return fmt.Errorf("%s is full: a backup temporarily needs about %s there. Free up space, or delete the oldest backups", full,
			cli.Size(RoomForCopies(c.data, 4)).Rounded())
	}
	return err
}

// toFile verifies a backup in the directory own, and finishes it in out, which is beside its file.
func (c *creation) toFile(ctx context.Context, io cli.Stdio, home *serverdir.Home, own, out string) error {
	err := c.create(ctx, io, home, own, func(draft string, b *backup.Backup) (err error) {
		if len(b.Files) > 0 || c.recipients != nil {
			if draft, err = c.withFiles(ctx, b, draft, out); err != nil {
				return err
			}
		}
		if err := c.publish(draft); err != nil {
			return err
		}
		describeBackup(io.Out, c.file, b)
		describeFiles(io.Out, c.files)
		return c.report(io, c.file)
	})
	if err != nil {
		return err
	}
	return c.reportFiles(io)
}

func (c *creation) publish(draft string) error {
	if err := Publish(draft, c.file); err != nil {
		return fmt.Errorf("rename the finished backup: %w", err)
	}
	return nil
}

// create writes a backup of the rows into the directory own, verifies it, and has it delivered.
func (c *creation) create(ctx context.Context, io cli.Stdio, home *serverdir.Home, own string, deliver func(draft string, b *backup.Backup) error) error {
	defer c.holdFiles()()
	draft, scratch := filepath.Join(own, "backup"), cmp.Or(c.scratch, own)
	end, err := c.write(ctx, home, draft, scratch)
	if err != nil {
		if at := new(fs.PathError); errors.As(err, &at) && at.Path == draft { // there is no room for the backup itself
			scratch = own
		}
		return scratchError(err, scratch, RoomForCopies(c.data, 4))
	}
	b, done, err := openBackup(ctx, draft, draft)
	if err != nil {
		return err
	}
	defer done()
	if err := c.useClusterKeys(b); err != nil {
		return err
	}
	if err := trialRestore(ctx, b, scratch); err != nil {
		return scratchError(err, scratch, localdisk.DirSize(own)+roomToRestore(int64(b.Head.Size)))
	}
	if err := deliver(draft, b); err != nil {
		return err
	}
	reportLevel(cli.Remarks(io), b)
	fmt.Fprint(io.Err, end)
	c.reportEncryption(io.Err)
	return nil
}

func mustNotExist(file string) error {
	_, err := os.Lstat(file)
	switch {
	case err == nil:
		return cli.Misconfigured(fmt.Errorf("%s already exists", file), "backups are never overwritten, so choose another name")
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return nil
}

// write has the server write its rows to a file, or reads what it holds if none runs, and says where that ends.
func (c *creation) write(ctx context.Context, home *serverdir.Home, file, scratch string) (end string, err error) {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	take := func(s store.Snapshot, from io.Reader) error {
		if c.scheduled {
			if err := c.mustFollowSetting(ctx); err != nil {
				return err
			}
		}
		line := progress.From(ctx)
		defer line.Start("writing the backup", int64(s.Size), progress.Bytes)()
		return backup.Write(f, home, s, line.Reader(from), time.Now())
	}
	if c.damaged {
		return "", errors.Join(c.salvage(ctx, scratch, take), f.Sync())
	}
	end, err = c.fetch(ctx, home, scratch, take)
	return end, errors.Join(err, f.Sync())
}

// standardOutput delivers a backup there, and all words to standard error.
func (c *creation) standardOutput(ctx context.Context, std cli.Stdio) func(draft string, b *backup.Backup) error {
	return func(draft string, b *backup.Backup) error {
		if err := stream(ctx, std.Out, func(w io.Writer) error { return c.writeWhole(ctx, w, b, draft) }); err != nil {
			return explainUnwritten(err)
		}
		describeBackup(std.Err, "standard output", b)
		describeFiles(std.Err, c.files)
		return nil
	}
}

// explainUnwritten explains a failed write of a backup to standard output. err may be nil.
func explainUnwritten(err error) error {
	if err == nil {
		return nil
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("cannot write the backup to standard output: %w", err),
		"delete the incomplete output, fix the error and try again")
}
