// Package storage has the commands that work on a server's data: backup, recover, confirm-restore, verify, condemn, log and files.
// It also makes the scheduled backups of a running server.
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
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/internal/backupcrypt"
	"parley/cmd/internal/backupfiles"
	"parley/cmd/internal/bucket"
	"parley/cmd/internal/shell"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/core/replica"
	"parley/core/row"
	"parley/internal/durable"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/progress"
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

// creation is how a backup is made.
type creation struct {
	file, data, scratch string
	damaged, alone      bool
	scheduled           bool      // serve asks
	err                 io.Writer // standard error
	missing             []string  // from the backup of a damaged server
	files               fileTally // of a backup that has them inside

	recipients *backupcrypt.Recipients // nil: it is not encrypted
	written    backupfiles.Checksum    // of the encrypted backup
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

With --recipient, the backup is verified and then encrypted with age. If you lose the secret key,
you cannot restore the backup.`,
		Example: "  parleyd backup create chat.backup --data DIR",
		Args:    cli.OneFile,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			c.file, c.err = args[0], io.Err
			if cmd.Flags().Changed("recipient") {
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
	cmd.Flags().StringArrayVar(&recipients, "recipient", nil, "encrypt the backup with this age public `KEY` (repeatable)")
	ScratchFlag(cmd, &c.scratch, "next to FILE, or the system's temporary directory with --recipient")
	return cmd
}

func (c *creation) run(ctx context.Context, io cli.Stdio) error {
	if c.data == "" {
		return cli.Usage("backup create needs --data DIR")
	}
	home, err := realnet.LoadHome(c.data)
	if err != nil {
		return cli.ExplainDataError(c.data, err)
	}
	cli.OutliveBrokenPipes() // an end here would leave a copy of all data behind
	if bucket.IsURL(c.file) {
		return c.toBucket(ctx, io, home)
	}
	if c.file == "-" {
		if cli.OnScreen(io) {
			return cli.Fail(cli.ExitUsage, errors.New("standard output is a terminal, which would spoil the backup"), "name a file, or use a pipe. With ssh, leave out -t")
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
	return InScratch(ctx, "choose another place for the backup", []string{beside}, func(out string) error {
		if c.recipients == nil {
			return c.toFile(ctx, io, home, out, out)
		}
		return InScratch(ctx, ScratchRemedy, []string{TempDir(c.scratch)}, func(own string) error { return c.toFile(ctx, io, home, own, out) })
	})
}

// toFolder makes a scheduled backup, and its folder if need be. Its temporary data has the same place each time, so it removes what kill -9 has left.
func (c *creation) toFolder(ctx context.Context, io cli.Stdio, home *realnet.Home) error {
	dir := filepath.Dir(c.file)
	work := filepath.Join(dir, "."+backupPrefix(home)+"work")
	_ = os.RemoveAll(work) // if that fails, the next steps tell why
	if err := os.MkdirAll(work, 0o700); err != nil {
		return fmt.Errorf("cannot write in %s: %w", dir, cmp.Or(errors.Unwrap(err), err))
	}
	defer os.RemoveAll(work)
	full := dir // the place that is being written to
	create := func(own string) error {
		return c.create(ctx, io, home, own, func(draft string, b *backup.Backup) error {
			full = dir
			return c.share(ctx, b, draft, work, c.sharedDirectory(dir, home, b), filepath.Base(c.file), c.publish)
		})
	}
	var err error
	if c.recipients == nil {
		err = create(work)
	} else {
		full = c.data
		err = c.inServerDirectory(create)
	}
	if realnet.DiskFull(err) {
		return fmt.Errorf("%s is full: a backup needs about %s there while it is made. Make room, or delete the oldest backups", full,
			cli.Size(RoomForCopies(c.data, 4)).Rounded())
	}
	return err
}

// toFile verifies a backup in the directory own, and finishes it in out, which is beside its file.
func (c *creation) toFile(ctx context.Context, io cli.Stdio, home *realnet.Home, own, out string) error {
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
func (c *creation) create(ctx context.Context, io cli.Stdio, home *realnet.Home, own string, deliver func(draft string, b *backup.Backup) error) error {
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
	if err := trialRestore(ctx, b, scratch); err != nil {
		return scratchError(err, scratch, DirSize(own)+roomToRestore(int64(b.Head.Size)))
	}
	if err := deliver(draft, b); err != nil {
		return err
	}
	reportLevel(cli.Remarks(io), b)
	fmt.Fprint(io.Err, end)
	c.reportEncryption(io.Err, b)
	return nil
}

func mustNotExist(file string) error {
	_, err := os.Lstat(file)
	switch {
	case err == nil:
		return cli.Misconfigured(fmt.Errorf("%s exists", file), "backups are never written over; choose another name")
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return nil
}

// write has the server write its rows to a file, or reads what it holds if none runs, and says where that ends.
func (c *creation) write(ctx context.Context, home *realnet.Home, file, scratch string) (end string, err error) {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	take := func(s replica.Snapshot, from io.Reader) error {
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

// Publish gives the draft its name. Unlike a rename, a link replaces nothing; some file systems have none.
func Publish(draft, file string) error {
	err := os.Link(draft, file)
	if err != nil && !errors.Is(err, fs.ErrExist) {
		var place *os.File
		if place, err = os.OpenFile(file, os.O_CREATE|os.O_EXCL, 0o600); err == nil {
			if err = errors.Join(place.Close(), os.Rename(draft, file)); err != nil {
				err = errors.Join(err, os.Remove(file)) // an empty file would look like a backup
			}
		}
	}
	return errors.Join(err, durable.SyncDir(filepath.Dir(file)))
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
	return cli.Fail(cli.ExitNo, fmt.Errorf("write the backup to standard output: %w", err),
		"what was written is not a whole backup: delete it")
}

// CopyUntil copies until ctx ends, and syncs a regular file: some disks say only then that they are full.
func CopyUntil(ctx context.Context, to io.Writer, from io.Reader) error {
	copied := make(chan error, 1)
	go func() { // nothing ends a wait for a terminal or a pipe but its other side, or the end of the process
		_, err := io.Copy(to, from)
		if f, is := to.(*os.File); is && err == nil {
			if info, unknown := f.Stat(); unknown == nil && info.Mode().IsRegular() {
				err = f.Sync()
			}
		}
		copied <- err
	}()
	select {
	case err := <-copied:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// DirSize returns the bytes of all regular files below a directory.
func DirSize(data string) (n int64) {
	_ = filepath.WalkDir(data+"/", func(_ string, e fs.DirEntry, err error) error { // what cannot be seen does not count
		if err == nil && e.Type().IsRegular() {
			if info, err := e.Info(); err == nil {
				n += info.Size()
			}
		}
		return nil
	})
	return n
}

// openBackup opens a backup, which people know by name, and checks it. What is returned with it closes the file.
func openBackup(ctx context.Context, file, name string) (*backup.Backup, func(), error) {
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		hint, _ := newestBackups(ctx, backupDirectory(file)) // the error is clear without them
		return nil, nil, cli.Fail(cli.ExitNo, fmt.Errorf("%s is a directory, and not a backup: nothing was changed", name), cmp.Or(hint, "name the backup's file"))
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, nil, explainUnopened(file, err)
	}
	return readBackup(ctx, f, name)
}

// openAnyBackup is openBackup for what a person has named, which may be a stream. That is kept in scratch meanwhile.
func openAnyBackup(ctx context.Context, file, scratch string) (*backup.Backup, func(), error) {
	if !cli.IsStandardInput(file) && !cli.IsPipe(file) {
		return openBackup(ctx, file, file)
	}
	a := accessOf(ctx)
	f, err := Spool{Places: []string{TempDir(scratch)}, Data: a.server}.Keep(ctx, file, a.stdin)
	if err != nil {
		return nil, nil, err
	}
	return readBackup(ctx, f, StreamName(file))
}

// readBackup is openBackup for a file that is open. It closes that if it fails.
func readBackup(ctx context.Context, f *os.File, name string) (*backup.Backup, func(), error) {
	plain, f, err := openDecrypted(ctx, f, name)
	if err != nil {
		return nil, nil, err
	}
	defer progress.From(ctx).Start("checking the backup", 2*backup.RowsSize(plain, plain.Size()), progress.Share)() // their sum, then each row
	b, err := backup.Read(interruptible{ctx, plain}, plain.Size())
	if err != nil {
		return nil, nil, errors.Join(cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", name, err), "nothing was changed"), f.Close())
	}
	return b, func() { _ = f.Close() }, nil
}

// withBackup has do work with a backup that was found good. What comes from standard input is kept in scratch meanwhile.
func withBackup(ctx context.Context, file, scratch string, do func(*backup.Backup) error) error {
	if bucket.IsURL(file) {
		return withBucketBackup(ctx, file, scratch, do)
	}
	b, done, err := openAnyBackup(ctx, file, scratch)
	if err != nil {
		return err
	}
	defer done()
	return do(b)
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

func newBackupVerify(io cli.Stdio) *cobra.Command {
	var scratch string
	var sources []string
	cmd := &cobra.Command{
		Use:   "verify FILE",
		Short: "Check that a backup is intact and can be restored",
		Long: `Check a backup by restoring it into a temporary directory and comparing the result with the
original. The command also verifies the hash of every attachment and lists any that are missing or
corrupt.

FILE can be a path, a name from parleyd backup list, an S3 URL, or - for standard input.`,
		Example: `  parleyd backup verify chat.backup
  parleyd backup verify chat.backup --identity key.txt`,
		Args: cli.OneFile,
		RunE: func(cmd *cobra.Command, args []string) error {
			return verifyBackup(cmd.Context(), io, args[0], scratch, sources)
		},
	}
	sourcesFlag(cmd, &sources)
	IdentityFlag(cmd, io)
	cmd.Flags().String("data", "",
		"look up backup names and S3 credentials ("+bucket.CredentialsFile+") in the data directory `DIR`")
	ScratchFlag(cmd, &scratch, "next to FILE, or the system's temporary directory if that fails or with --identity")
	return cmd
}

func verifyBackup(ctx context.Context, io cli.Stdio, file, scratch string, sources []string) error {
	ctx, file = locateBackup(ctx, file)
	places := []string{TempDir(scratch)}
	if scratch == "" && accessOf(ctx).identities == nil { // nothing unencrypted goes beside an encrypted backup
		places = []string{filepath.Dir(file), os.TempDir()}
	}
	return withBackup(ctx, file, scratch, func(b *backup.Backup) error {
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

// restoration is how a founder is made of a backup.
type restoration struct {
	setup.Founder
	scratch      string
	sources      []string // of files, beyond the backup's own
	damaged      bool
	withoutFiles bool
}

func newBackupRestore(io cli.Stdio) *cobra.Command {
	var f restoration
	cmd := &cobra.Command{
		Use:   "restore FILE --name n1 --peers n1=HOST:PORT",
		Short: "Restore a backup into a new cluster",
		Long: `Restore a backup into the data directory of one server in a new cluster, which gets a new ID and
secret. Restore the same backup on every server. The first server prints a token, which the others
prompt for when you pass --cluster -.

FILE can be a path, a name from parleyd backup list, an S3 URL, or - for standard input. A name
is looked up in the data directories described in parleyd help environment.

Stop the old cluster first. Its servers cannot communicate with the new cluster, so clients that
keep using it would end up with a different history.

Restoring brings back everything that was erased or deleted after the backup was created. The
backup's retention periods apply as soon as the server starts.

A scheduled backup stores its attachments in the parley-files directory next to it. Missing or
corrupt attachments are listed, and everything else is restored.`,
		Example: `  parleyd backup restore chat.backup --name n1 --peers n1=10.0.0.1:2056,n2=10.0.0.2:2056,n3=10.0.0.3:2056
  parleyd backup restore chat.backup --name n2 --cluster -`,
		Args: cli.OneFile,
		RunE: func(cmd *cobra.Command, args []string) error { return restoreBackup(cmd, io, &f, args[0]) },
	}
	f.AddFlags(cmd)
	cmd.Flags().StringVar(&f.Cluster, "cluster-name", "", "the cluster's `NAME` (default: the name in the backup)")
	cmd.Flags().BoolVar(&f.damaged, "damaged", false,
		"accept a backup whose attachment section is truncated, and restore the remaining attachments")
	cmd.Flags().BoolVar(&f.withoutFiles, "without-files", false,
		"skip attachments if they are in S3 or don't fit; you can add them later with parleyd files import")
	sourcesFlag(cmd, &f.sources)
	IdentityFlag(cmd, io)
	cmd.Flags().StringVar(&f.scratch, "scratch", "",
		"temporary `DIR` for a backup read from standard input or S3 (default: the system's temporary directory)")
	return cmd
}

func restoreBackup(cmd *cobra.Command, io cli.Stdio, f *restoration, file string) error {
	if file == "-" && f.Token == "-" {
		return cli.Usage("the backup and the token cannot both come from standard input")
	}
	if f.withoutFiles && len(f.sources) > 0 {
		return cli.Usage("--files and --without-files exclude each other")
	}
	ctx, file := locateBackup(cmd.Context(), file)
	cmd.SetContext(ctx)
	return withBackup(cmd.Context(), file, f.scratch, func(b *backup.Backup) error {
		if b.Contents == backup.CutShort && !f.damaged && !f.withoutFiles {
			return cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", file, errCutShort), "nothing was changed. Copy it again; if there is no better one, add --damaged")
		}
		from, err := backupSources(cmd.Context(), file, b, f.sources)
		defer from.close()
		if err != nil {
			return err
		}
		return f.Found(cmd, io, setup.Founding{
			Command: "parleyd backup restore FILE --name NAME",
			Birth: func(members []realnet.Member) (realnet.Birth, error) {
				birth, err := b.BirthAt(cmp.Or(f.Cluster, b.Head.Name), members, time.Now())
				if err != nil {
					return birth, cli.Usage("--peers: %v", err)
				}
				return birth, nil
			},
			Create: func(dir string, h realnet.Home) error {
				var files fileTally
				var err error
				if f.withoutFiles {
					err = restoreWithoutFiles(cmd.Context(), b, dir, h)
				} else {
					files, err = restoreWithFiles(cmd.Context(), b, dir, h, from)
				}
				if err != nil {
					return setup.ExplainNotMade(dir, err, "restore never touches existing data, and nothing was changed; choose another --data, or move the data away yourself")
				}
				fmt.Fprintf(io.Err, "restored index %d of %s\n", b.Head.Index, file)
				reportErasedSince(io.Err, dir, b)
				reportAccessSince(io.Err, dir, b)
				if f.withoutFiles {
					reportLeftOut(io.Err, dir, b)
				}
				reportRestored(io.Err, dir, b, files)
				if h.Settings.BackupEverySec == 0 {
					fmt.Fprintln(io.Err, "the backup holds no schedule: this server makes no backups until you start it once with --backups DIR")
				}
				reportNextBackups(cmd.Context(), io.Err, file, b)
				if hasDomain(b) {
					fmt.Fprintln(io.Err, "the server will serve the backup's domain on port 443. For a drill, start it with --web off")
				}
				if f.Token == "" && !cmd.Flags().Changed("peers") {
					fmt.Fprintf(io.Err, "warning: without --peers the founders are %s, which only this machine reaches.\n"+
						"For other machines remove %s, and restore again with --peers %s=HOST:PORT\n", setup.DefaultPeers, shell.Path(dir), f.Name)
				}
				if f.Token == "" {
					fmt.Fprintln(io.Err, "the servers have new keys. People who use the terminal stay logged in if they run  parley join  and paste what  "+
						cli.DirOf(dir).Command("parleyd invite --no-code")+"  prints")
				}
				return nil
			},
		})
	})
}

// reportNextBackups says where the restored cluster's backups differ from what its operator may expect.
func reportNextBackups(ctx context.Context, w io.Writer, file string, b *backup.Backup) {
	if at, err := bucket.Parse(file); err == nil {
		folder, _ := at.Split()
		fmt.Fprintf(w, "warning: new backups do not go to this bucket. Unless this is a drill, start the server once with --backups %s\n", shell.Path(folder.String()))
	}
	if encryptsBackups(b) {
		fmt.Fprintln(w, "scheduled backups will be encrypted for the keys that were set when this one was made. Leave no secret key on this machine")
	} else if bucket.IsURL(file) || accessOf(ctx).identities != nil {
		fmt.Fprintln(w, "warning: scheduled backups will not be encrypted, because backup-recipient was off when this one was made. Set it before they go to a bucket")
	}
}

// reportErasedSince says what a restore undoes. The backup cannot know whether anything was erased later, so it says that always.
func reportErasedSince(w io.Writer, dir string, b *backup.Backup) {
	fmt.Fprintf(w, "warning: this brings back all that was erased after %s: messages that were taken back, edited or removed,\n"+
		"deleted rooms, and erased accounts. Erase them again; see docs/operating/erasure.md\n", b.Head.Taken.Format(time.RFC3339))
	if hasRows(b, "retention") {
		fmt.Fprintf(w, "warning: the backup's retention takes effect as soon as the cluster starts, also if it was raised or turned off later.\n"+
			"This shows it then: %s\n", cli.DirOf(dir).Command("parleyd retention"))
	}
}

// reportAccessSince says who can sign in to a restored cluster, and what company sign-in lacks there.
func reportAccessSince(w io.Writer, dir string, b *backup.Backup) {
	fmt.Fprintf(w, "warning: whoever was shut out since then is back, with the roles, passwords, devices and tokens of that time. Repeat each\n"+
		"offboarding, suspension, sign-out and revocation as soon as the server runs. This shows the accounts: %s\n", cli.DirOf(dir).Command("parleyd user list"))
	if hasRows(b, "provider") {
		fmt.Fprintf(w, "no backup has the client secret of company sign-in. Once the server runs:  %s\n", cli.DirOf(dir).Command("parleyd sso set --client-secret-file FILE"))
	}
}

// hasDomain says that a cluster which begins with the backup serves a domain.
func hasDomain(b *backup.Backup) bool { return hasRows(b, "domain") }

func hasRows(b *backup.Backup, table string) bool {
	return b.Rows[slices.IndexFunc(replica.Catalogue(), func(t *row.Table) bool { return t.Name == table })] > 0
}
