package storage

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/localdisk"
	"parley/internal/sys/adminsocket"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

// This file adds attachments to backups and restores them. A backup is first written with only its database rows, as a
// draft, and verified. If the rows refer to attachments, it is then rewritten with their contents or, for a scheduled
// backup, with only their list. Attachments are read directly from the server's disk, so this works whether or not the
// server is running.

// holdFiles prevents the server from deleting attachments that the snapshot will refer to. If the hold fails, any
// attachment that is deleted meanwhile is reported as missing.
func (c *creation) holdFiles() (release func()) {
	if cli.Exists(c.data, "files") { // taking a hold would create the folder
		if release, err := serverdir.HoldFiles(c.data); err == nil {
			return release
		}
	}
	return func() {}
}

// attachmentSources returns the sources for a backup of this server: its own disk, its peers and the buckets.
func (c *creation) attachmentSources(b *backup.Backup) *fileSources {
	s := new(fileSources)
	s.addServer(c.data)
	s.addPeers(c.data)
	s.addBuckets(c.data, &b.FileRows)
	return s
}

// writeWhole writes the complete backup: the database rows from the draft file, followed by the attachments. It updates
// the backup's checksum.
func (c *creation) writeWhole(ctx context.Context, w io.Writer, b *backup.Backup, draft string) error {
	if len(b.Files) == 0 {
		return c.writeBuffered(w, func(w io.Writer) error { return writeRows(ctx, w, b, draft) })
	}
	from := c.attachmentSources(b)
	defer from.close()
	return c.writeWithAttachmentsFrom(ctx, w, b, from, filepath.Dir(draft))
}

// writeWithAttachmentsFrom writes a backup together with its attachments, which it takes from the given sources. It
// updates the backup's checksum.
func (c *creation) writeWithAttachmentsFrom(
	ctx context.Context, w io.Writer, b *backup.Backup, from *fileSources, scratch string,
) error {
	c.files.wanted = b.Files
	return c.writeBuffered(w, func(w io.Writer) (err error) {
		write := func(open func(chat.File) (io.ReadCloser, error)) (err error) {
			end := showRowCopy(ctx, b)
			defer end()
			b.Sum, err = b.WriteWithFiles(w, func(f chat.File) (io.ReadCloser, error) {
				end() // the rows are done once the first attachment is opened
				return open(f)
			})
			return err
		}
		c.files.missing, err = backupfiles.Stream(ctx, b.Files, from.list, scratch, write)
		return err
	})
}

func (c *creation) writeBuffered(w io.Writer, write func(io.Writer) error) error {
	buffered := bufio.NewWriterSize(w, 1<<20)
	err := c.encrypt(struct{ io.Writer }{buffered}, write) // hide ReadFrom, which would bypass the buffer
	return cmp.Or(err, buffered.Flush())
}

// writeRows writes a backup's database rows from the draft file, adding the list of attachments, without their
// contents, if there are any.
func writeRows(ctx context.Context, w io.Writer, b *backup.Backup, draft string) error {
	defer showRowCopy(ctx, b)()
	if len(b.Files) > 0 {
		_, err := b.WriteWithFiles(w, nil)
		return err
	}
	f, err := os.Open(draft)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(w, io.NewSectionReader(interruptibleReader{ctx, f}, 0, math.MaxInt64))
	return err
}

var errReadBack = cli.Fail(cli.ExitDisk, errors.New("the backup is corrupt: the data read from the disk differs from what was written"),
	"check that disk (see dmesg)")

// withFiles writes a backup's database rows and attachments to a new file in the given work directory, verifies the
// file by reading it back, and returns its path.
func (c *creation) withFiles(ctx context.Context, b *backup.Backup, draft, own string) (whole string, err error) {
	whole = filepath.Join(own, "whole")
	needed := int64(b.Head.Size) + backupfiles.Bytes(b.Files)
	if localdisk.OnServersDisk(own, c.data) {
		needed += localdisk.MinServerFreeBytes
		if adminsocket.IsOpen(ctx, c.data) && len(b.Files) > 0 { // leave space for an upload
			needed += localdisk.MinServerFreeBytes + localdisk.SpaceForUploads(own, b.Head.Settings.LargestFile())
		}
	}
	noRoom := func(free int64) error {
		return cli.Fail(cli.ExitDisk,
			fmt.Errorf("not enough disk space for the backup in %s: it needs about %s with its attachments, and %s are free",
				filepath.Dir(own), cli.Size(needed).Rounded(), cli.Size(free).Rounded()),
			"free up disk space or choose another path. Pass - as FILE to write to standard output")
	}
	free, known := realnet.FreeSpace(own)
	if known && free < needed {
		return "", noRoom(free)
	}
	if err := WriteSynced(
		whole, func(w io.Writer) error { return c.writeWhole(ctx, w, b, draft) },
	); serverdir.DiskFull(err) {
		return "", noRoom(free)
	} else if err != nil {
		return "", fmt.Errorf("write the backup: %w", err)
	}
	if c.recipients != nil {
		return whole, c.readBackEncrypted(ctx, whole)
	}
	again, done, err := openBackup(ctx, whole, whole)
	if err != nil {
		return "", err
	}
	defer done()
	missing, err := backupfiles.Copy(ctx, "checking the files", again.Files,
		backupfiles.Sources{backupfiles.BackupSource("", again)}, backupfiles.Discard)
	if err == nil && (len(missing) != len(c.files.missing) || again.Contents != backup.FilesEmbedded) {
		err = errReadBack
	}
	return whole, err
}

// WriteSynced creates a new file with mode 0600, calls write to fill it and syncs it.
func WriteSynced(file string, write func(io.Writer) error) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if err = write(f); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// stream pipes the output of write to out. It returns when ctx is done, even if out is blocked.
func stream(ctx context.Context, out io.Writer, write func(io.Writer) error) error {
	r, w := io.Pipe()
	copied := make(chan error, 1)
	go func() {
		err := CopyUntil(ctx, out, r)
		r.CloseWithError(err)
		copied <- err
	}()
	err := write(w)
	w.CloseWithError(err)
	return cmp.Or(<-copied, err)
}

// share turns a verified draft into a scheduled backup whose attachments are stored in a shared folder. It writes the
// final file in the directory out and calls publish to give it its name. Only missing attachments are copied, once per
// set of keys, and corrupt copies are replaced.
func (c *creation) share(
	ctx context.Context, b *backup.Backup, draft, out string, folder backupfiles.Folder, name string,
	publish func(file string) error,
) error {
	if len(b.Files) == 0 && c.recipients == nil {
		return publish(draft)
	}
	listed := filepath.Join(out, "listed")
	err := WriteSynced(listed, func(w io.Writer) error {
		return c.encrypt(w, func(w io.Writer) error { return writeRows(ctx, w, b, draft) })
	})
	if err != nil {
		return err
	}
	folder.Recipients = c.recipients
	folder.Manifest = backupfiles.Manifest{Cluster: b.Head.Cluster, Node: b.Head.Node, Taken: b.Head.Taken,
		Index: b.Head.Index, Checksum: c.written}
	from := c.attachmentSources(b)
	defer from.close()
	// Ignore the list of missing attachments, because the scheduler detects them itself.
	_, err = folder.Add(ctx, name, b.Files, from.list, func() error { return publish(listed) })
	return err
}

// reportFiles prints the attachments missing from a finished backup. It returns an error if any aren't known to be
// lost, unless --alone or --damaged was passed.
func (c *creation) reportFiles(std cli.Stdio) error {
	fmt.Fprint(std.Err, c.files.describeMissing())
	n := c.files.countUnexpectedlyMissing()
	if n == 0 || c.alone || c.damaged {
		return nil
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("the backup was written, but is missing %s", cli.CountOfFiles(n)),
		"keep this backup, because it contains everything else. Start the servers that are down, and create another backup. To see which servers have each file, run parleyd files")
}

// backupSources returns the attachment sources for a backup opened from file, followed by the sources that the operator
// named.
func backupSources(ctx context.Context, file string, b *backup.Backup, named []string) (*fileSources, error) {
	s := &fileSources{credentialsDir: backupAccessFrom(ctx).credentialsDir}
	var err error
	p := backupAccessFrom(ctx).point
	if p == nil || b.Contents != backup.FilesExternal {
		err = s.addBackup(ctx, file, b)
	}
	if p != nil && err == nil {
		err = p.location.addAttachmentSources(s, b)
	}
	if err != nil {
		return s, err
	}
	return s, s.addSourcesFromFlag(ctx, named)
}

var errTruncatedBackup = errors.New("its end is missing or corrupt, but its rows are intact")

// verifyFiles checks the SHA-256 of each attachment of a backup.
func verifyFiles(ctx context.Context, io cli.Stdio, file string, b *backup.Backup, named []string) error {
	from, err := backupSources(ctx, file, b, named)
	defer from.close()
	if err != nil || len(b.Files) == 0 {
		return err
	}
	t := fileTally{wanted: b.Files}
	if t.missing, err = backupfiles.CopyWithRetries(
		ctx, "checking the files", b.Files, from.list, backupfiles.Discard,
	); err != nil {
		return err
	}
	describeFiles(io.Out, t)
	fmt.Fprint(io.Out, t.describeMissing())
	lacks := &missingFilesError{file, t}
	switch {
	case b.Contents == backup.CutShort:
		return cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", file, errTruncatedBackup),
			"copy it again. If there is no intact copy, restore it with --damaged")
	case t.countUnexpectedlyMissing() == 0:
		return nil
	case b.Contents == backup.FilesExternal:
		return cli.Fail(cli.ExitNo, lacks,
			"its attachments should be in the folder "+backupfiles.FolderName+" next to it. To look elsewhere, pass --files SOURCE")
	}
	return cli.Fail(cli.ExitNo, lacks,
		"everything else can be restored. Take a new backup, or pass --files SOURCE to use the attachments of another one")
}

func describeFiles(w io.Writer, t fileTally) {
	if len(t.wanted) > 0 {
		fmt.Fprintf(w, "Verified the checksums of %v.\n", t)
	}
}

// restoreWithFiles creates a data directory from a backup and the attachments in from. Unless acceptsLoss is set, it
// creates nothing if an attachment is missing.
func restoreWithFiles(
	ctx context.Context, b *backup.Backup, dir string, h serverdir.Home, from *fileSources, acceptsLoss bool,
) (t fileTally, err error) {
	t.wanted = b.Files
	if err := checkSpaceForFiles(b, dir); err != nil {
		return t, err
	}
	err = showRestore(ctx, "restoring", b, func() error {
		return b.RestoreWith(dir, h, func(to serverdir.FileFolder) (err error) {
			t.missing, err = backupfiles.CopyWithRetries(ctx, "restoring the files", b.Files, from.list, to.Put)
			if serverdir.DiskFull(err) {
				return cli.Fail(cli.ExitDisk, fmt.Errorf("not enough space for the attachments: %w", err), noSpaceHint(dir))
			} else if err == nil && !acceptsLoss {
				return t.requireNoneMissing(b)
			}
			return err
		})
	})
	return t, err
}

// requireNoneMissing fails if the restore of a backup is missing an attachment that the cluster hasn't marked as lost.
func (t fileTally) requireNoneMissing(b *backup.Backup) error {
	return t.requireNoneMissingOr(b, "--accept-loss")
}

// requireNoneMissingOr is requireNoneMissing for a command that needs other flags to continue.
func (t fileTally) requireNoneMissingOr(b *backup.Backup, flags string) error {
	if t.countUnexpectedlyMissing() == 0 {
		return nil
	}
	const maxListed = 20
	missing := fileTally{missing: t.missing[:min(len(t.missing), maxListed)]}.describeMissing()
	if more := len(t.missing) - maxListed; more > 0 {
		missing += fmt.Sprintf("and %d more\n", more)
	}
	if b.Contents == backup.FilesExternal {
		missing += "Scheduled backups store their attachments in the " + backupfiles.FolderName + " folder next to the backup file.\n"
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("cannot restore %s", cli.CountOfFiles(t.countUnexpectedlyMissing())),
		"nothing was changed.\n"+missing+
			"Try again, or pass another source with --files. To restore everything else, add "+flags+".")
}

// checkSpaceForFiles fails early if the attachments won't fit, because a full disk would waste hours of copying.
func checkSpaceForFiles(b *backup.Backup, dir string) error {
	stored := slices.DeleteFunc(slices.Clone(b.Files), func(f chat.File) bool { return f.State == chat.FileLost })
	folder := filepath.Join(dir, "files")
	needed := backupfiles.Bytes(stored) + 2*localdisk.MinServerFreeBytes
	nearest := folder
	if localdisk.MountPoint(folder) == localdisk.MountPoint(dir) {
		needed += 2 * int64(b.Head.Size)
	}
	for !cli.Exists(nearest, "") && nearest != filepath.Dir(nearest) {
		nearest = filepath.Dir(nearest)
	}
	if free, known := realnet.FreeSpace(nearest); len(stored) > 0 && known && free < needed {
		return cli.Fail(cli.ExitDisk, fmt.Errorf("not enough disk space for %s in %s: the restore needs about %s, and %s are free",
			cli.CountOfFiles(int64(len(stored))), folder, cli.Size(needed).Rounded(), cli.Size(free).Rounded()),
			noSpaceHint(dir))
	}
	return nil
}

func noSpaceHint(dir string) string {
	return "nothing was changed. Add --without-files to restore everything else, or make " + filepath.Join(dir, "files") +
		" a link to an empty folder on a larger disk"
}

// restoreWithoutFiles creates a data directory from a backup's database rows, skipping its attachments.
func restoreWithoutFiles(ctx context.Context, b *backup.Backup, dir string, h serverdir.Home) error {
	return showRestore(ctx, "restoring", b, func() error {
		return b.RestoreWith(dir, h, func(serverdir.FileFolder) error { return nil })
	})
}

// reportSkippedFiles explains what happens to the attachments that --without-files skipped.
func reportSkippedFiles(w io.Writer, dir string, b *backup.Backup) {
	if len(b.Files) == 0 {
		return
	}
	fmt.Fprintf(w,
		"Skipped %s. Files that are neither on a server nor in the bucket will be marked as lost. To add copies later:  %s\n",
		cli.AmountOfFiles(int64(len(b.Files)), backupfiles.Bytes(b.Files)),
		cli.DirOf(dir).Command("parleyd files import SOURCE"))
}

// reportRestoredAttachments prints which attachments were restored and which are missing.
func reportRestoredAttachments(w io.Writer, dir string, b *backup.Backup, t fileTally) {
	if len(t.wanted) > 0 {
		fmt.Fprintf(w, "Restored %v.\n%s", t, t.describeMissing())
	}
	if n := t.countUnexpectedlyMissing(); n > 0 {
		fmt.Fprintf(w, "warning: this server is missing %s. Files that no server has will be marked as lost. To add copies later:  %s\n",
			cli.CountOfFiles(n), cli.DirOf(dir).Command("parleyd files import SOURCE"))
		if b.Contents == backup.FilesExternal {
			fmt.Fprintf(w, "Scheduled backups store their attachments in the %s folder next to the backup file.\n",
				backupfiles.FolderName)
		}
	}
}

// confirmRestoreAdvice returns a line that lists the features, such as the bucket, Web Push and SSO, that stay
// restricted until the restore is confirmed. If the backup uses none of them, it only asks for the confirmation.
func confirmRestoreAdvice(dir string, b *backup.Backup) string {
	var waits []string
	if b.HasBucket() {
		waits = append(waits, "only reads the bucket")
	}
	if hasBackupLocation(b) {
		waits = append(waits, "keeps its backups on its own disk")
	}
	if hasDomain(b) {
		waits = append(waits, "requests no certificates")
	}
	if hasRows(b, "web_push") {
		waits = append(waits, "sends no notifications")
	}
	if hasRows(b, "mail_relay") {
		waits = append(waits, "sends no email")
	}
	if hasRows(b, "provider") {
		waits = append(waits, "renews no SSO sessions")
	}
	if hasRows(b, "scheduled") {
		waits = append(waits, "holds scheduled messages")
	}
	confirm := cli.DirOf(dir).Command("parleyd confirm-restore") + "\n"
	if len(waits) == 0 {
		return "Unless this is a test, confirm that the new cluster replaces the old one once it is running:  " + confirm
	}
	return "The new cluster " + strings.Join(waits, " and ") + " until you confirm that it replaces the old one:  " + confirm
}
