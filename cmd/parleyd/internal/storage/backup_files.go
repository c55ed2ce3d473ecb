package storage

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/cmd/internal/backupfiles"
	"parley/cmd/internal/place"
	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/backup"
)

// A backup is first made of rows alone, and verified. If they name files, it is written once more: with their bytes, or for
// a schedule with only their list. The command reads the server's disk itself, so it makes no difference whether the server runs.

// holdFiles keeps the server from deleting files that the snapshot will name. If that fails, such a file is listed as missing.
func (c *creation) holdFiles() (release func()) {
	if cli.Exists(c.data, "files") { // a hold would make the folder
		if release, err := realnet.HoldFiles(c.data); err == nil {
			return release
		}
	}
	return func() {}
}

// sourcesOf gives the places that have the files of a backup of this server.
func (c *creation) sourcesOf(b *backup.Backup) *fileSources {
	s := new(fileSources)
	s.addServer(c.data)
	s.addPeers(c.data)
	s.addBuckets(c.data, &b.FileRows)
	return s
}

// writeWhole writes a backup of rows again with its files, and gives b the sum of that.
func (c *creation) writeWhole(ctx context.Context, w io.Writer, b *backup.Backup, own string) (err error) {
	from := c.sourcesOf(b)
	defer from.close()
	buffered := bufio.NewWriterSize(w, 1<<20)
	c.files.wanted = b.Files
	c.files.missing, err = backupfiles.Stream(ctx, b.Files, from.list, own, func(open func(chat.File) (io.ReadCloser, error)) (err error) {
		b.Sum, err = b.WriteWithFiles(struct{ io.Writer }{buffered}, open) // ReadFrom would pass the buffer by
		return err
	})
	return cmp.Or(err, buffered.Flush())
}

// withFiles makes a file in own that has the rows of b and its files, and reads all of it back.
func (c *creation) withFiles(ctx context.Context, b *backup.Backup, own string) (whole string, err error) {
	whole = filepath.Join(own, "whole")
	needed := int64(b.Head.Size) + backupfiles.Bytes(b.Files)
	if mountPoint(own) == mountPoint(c.data) {
		needed += serverRoom
	}
	noRoom := func(free int64) error {
		return cli.Fail(cli.ExitDisk, fmt.Errorf("no room for the backup in %s: with its files it needs about %s, and %s are free",
			filepath.Dir(own), cli.Size(needed).Rounded(), cli.Size(free).Rounded()), "make room there, or choose another place. FILE may be - for standard output")
	}
	free, known := realnet.FreeSpace(own)
	if known && free < needed {
		return "", noRoom(free)
	}
	if err := WriteSynced(whole, func(w io.Writer) error { return c.writeWhole(ctx, w, b, own) }); realnet.DiskFull(err) {
		return "", noRoom(free)
	} else if err != nil {
		return "", fmt.Errorf("write the backup: %w", err)
	}
	again, done, err := openBackup(ctx, whole, whole)
	if err != nil {
		return "", err
	}
	defer done()
	missing, err := backupfiles.Copy(ctx, "checking the files", again.Files, backupfiles.Sources{backupfiles.InBackup("", again)}, backupfiles.Discard)
	if err == nil && (len(missing) != len(c.files.missing) || again.Contents != backup.Inside) {
		err = cli.Fail(cli.ExitDisk, errors.New("the backup does not read back as it was written"), "check that disk (see dmesg)")
	}
	return whole, err
}

// WriteSynced creates a file that only its owner may read, has write fill it, and syncs it.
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

// streamWhole is writeWhole for standard output.
func (c *creation) streamWhole(ctx context.Context, out io.Writer, b *backup.Backup, own string) error {
	r, w := io.Pipe()
	copied := make(chan error, 1)
	go func() {
		err := CopyUntil(ctx, out, r)
		r.CloseWithError(err)
		copied <- err
	}()
	err := c.writeWhole(ctx, w, b, own)
	w.CloseWithError(err)
	return cmp.Or(<-copied, err)
}

// toShared makes a scheduled backup whose files go into a shared folder. publish gives the finished draft its name there.
func (c *creation) toShared(ctx context.Context, io cli.Stdio, home *realnet.Home, own string, folder backupfiles.Folder, name string, publish func(draft string) error) error {
	return c.create(ctx, io, home, own, func(draft string, b *backup.Backup) error {
		if len(b.Files) == 0 {
			return publish(draft)
		}
		return c.share(ctx, b, filepath.Join(own, "listed"), folder, name, publish)
	})
}

func (c *creation) share(ctx context.Context, b *backup.Backup, draft string, folder backupfiles.Folder, name string, publish func(draft string) error) error {
	err := WriteSynced(draft, func(w io.Writer) error {
		_, err := b.WriteWithFiles(w, nil)
		return err
	})
	if err != nil {
		return err
	}
	from := c.sourcesOf(b)
	defer from.close()
	_, err = folder.Add(ctx, name, b.Files, from.list, func() error { return publish(draft) }) // the scheduler finds out what is missing
	return err
}

// recheckDays is after how many days the copy of a file in a folder of backups is hashed again. It is prime, so that any
// schedule comes to each day in the end.
const recheckDays = 31

// sharedDirectory is the folder of files in dir. They leave room for the next backup's rows, and for a server on the same disk.
func (c *creation) sharedDirectory(dir string, home *realnet.Home) backupfiles.Folder {
	free, known := realnet.FreeSpace(dir)
	room, day := free-5*DirSize(filepath.Join(c.data, "store")), uint64(time.Now().Unix()/(24*60*60))
	if mountPoint(dir) == mountPoint(c.data) {
		room -= 2 * serverRoom
	}
	return backupfiles.Folder{
		Place: place.Dir(dir), Owner: backupPrefix(home),
		Fits:    func(size int64) bool { return !known || size <= room },
		Recheck: func(f chat.File) bool { return (uint64(f.ID)+day)%recheckDays == 0 },
	}
}

// reportFiles lists the files that a finished backup lacks. It fails if somebody may expect them in it.
func (c *creation) reportFiles(std cli.Stdio) error {
	fmt.Fprint(std.Err, c.files.list())
	n := c.files.unexpected()
	if n == 0 || c.alone || c.damaged {
		return nil
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("the backup was written, but it lacks %s", cli.CountOfFiles(n)),
		"keep it: it has all else. Start the servers that are down, and make another. parleyd files shows who has each file")
}

// backupSources gives the places that have the files of a backup that was opened from file.
func backupSources(ctx context.Context, file string, b *backup.Backup, named []string) (*fileSources, error) {
	s := new(fileSources)
	if err := s.addBackup(file, b); err != nil {
		return s, err
	}
	return s, s.addNamed(ctx, named)
}

var errCutShort = errors.New("its end is missing or damaged, but its rows are sound")

// verifyFiles hashes each file of a backup.
func verifyFiles(ctx context.Context, io cli.Stdio, file string, b *backup.Backup, named []string) error {
	from, err := backupSources(ctx, file, b, named)
	defer from.close()
	if err != nil || len(b.Files) == 0 {
		return err
	}
	t := fileTally{wanted: b.Files}
	if t.missing, err = backupfiles.Copy(ctx, "checking the files", b.Files, from.list, backupfiles.Discard); err != nil {
		return err
	}
	describeFiles(io.Out, t)
	fmt.Fprint(io.Out, t.list())
	lacks := fmt.Errorf("%s lacks a good copy of %s", file, cli.CountOfFiles(t.unexpected()))
	switch {
	case b.Contents == backup.CutShort:
		return cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", file, errCutShort), "copy it again. If there is no better one, restore it with --damaged")
	case t.unexpected() == 0:
		return nil
	case b.Contents == backup.Beside:
		return cli.Fail(cli.ExitNo, lacks, "its files are in the folder "+backupfiles.FolderName+" beside it; --files SOURCE names another place. "+
			"Delete damaged copies there, and the next scheduled backup makes them again")
	}
	return cli.Fail(cli.ExitNo, lacks, "all else can be restored. Make a new backup; --files SOURCE takes files from another one")
}

func describeFiles(w io.Writer, t fileTally) {
	if len(t.wanted) > 0 {
		fmt.Fprintf(w, "files: %v, each with the right SHA-256\n", t)
	}
}

// restoreWithFiles makes a server's directory of a backup, with each file that from has.
func restoreWithFiles(ctx context.Context, b *backup.Backup, dir string, h realnet.Home, from *fileSources) (t fileTally, err error) {
	t.wanted = b.Files
	if err := mustHaveRoomForFiles(b, dir); err != nil {
		return t, err
	}
	err = showRestore(ctx, "restoring", b, func() error {
		return b.RestoreWith(dir, h, func(to realnet.FileFolder) (err error) {
			t.missing, err = backupfiles.Copy(ctx, "restoring the files", b.Files, from.list, to.Put)
			if realnet.DiskFull(err) {
				return cli.Fail(cli.ExitDisk, fmt.Errorf("no room for the files: %w", err), noRoomRemedy(dir))
			}
			return err
		})
	})
	return t, err
}

// mustHaveRoomForFiles fails before hours of copying, which a full disk would undo.
func mustHaveRoomForFiles(b *backup.Backup, dir string) error {
	stored := slices.DeleteFunc(slices.Clone(b.Files), func(f chat.File) bool { return f.State == chat.FileLost })
	folder := filepath.Join(dir, "files")
	needed, nearest := backupfiles.Bytes(stored)+2*serverRoom, folder
	if mountPoint(folder) == mountPoint(dir) {
		needed += 2 * int64(b.Head.Size)
	}
	for !cli.Exists(nearest, "") && nearest != filepath.Dir(nearest) {
		nearest = filepath.Dir(nearest)
	}
	if free, known := realnet.FreeSpace(nearest); len(stored) > 0 && known && free < needed {
		return cli.Fail(cli.ExitDisk, fmt.Errorf("no room for %s in %s: the restore needs about %s, and %s are free",
			cli.CountOfFiles(int64(len(stored))), folder, cli.Size(needed).Rounded(), cli.Size(free).Rounded()), noRoomRemedy(dir))
	}
	return nil
}

func noRoomRemedy(dir string) string {
	return "nothing was changed. Add --without-files to restore all else, or make " + filepath.Join(dir, "files") +
		" a link to an empty folder on a larger disk"
}

// restoreWithoutFiles makes a server's directory of only the rows of a backup.
func restoreWithoutFiles(ctx context.Context, b *backup.Backup, dir string, h realnet.Home) error {
	return showRestore(ctx, "restoring", b, func() error { return b.RestoreWith(dir, h, func(realnet.FileFolder) error { return nil }) })
}

// reportLeftOut says what becomes of the files that a restore has left out.
func reportLeftOut(w io.Writer, dir string, b *backup.Backup) {
	if len(b.Files) == 0 {
		return
	}
	fmt.Fprintf(w, "left out %s. The cluster declares lost what neither a server nor the bucket has. To add copies later:  %s\n",
		cli.AmountOfFiles(int64(len(b.Files)), backupfiles.Bytes(b.Files)), cli.DirOf(dir).Command("parleyd files import SOURCE"))
}

// reportRestored says which files a restored server has.
func reportRestored(w io.Writer, dir string, b *backup.Backup, t fileTally) {
	if len(t.wanted) > 0 {
		fmt.Fprintf(w, "restored %v\n%s", t, t.list())
	}
	if n := t.unexpected(); n > 0 {
		fmt.Fprintf(w, "warning: this server lacks %s. The cluster declares lost what none of its servers has. To add copies later:  %s\n",
			cli.CountOfFiles(n), cli.DirOf(dir).Command("parleyd files import SOURCE"))
		if b.Contents == backup.Beside {
			fmt.Fprintf(w, "this is a scheduled backup: its files are in the folder %s that was beside it\n", backupfiles.FolderName)
		}
	}
	fmt.Fprint(w, confirmAdvice(dir, b))
}

// confirmAdvice is a line for a cluster made of a backup that has a bucket, a domain or Web Push, and else empty.
func confirmAdvice(dir string, b *backup.Backup) string {
	var waits []string
	if b.HasBucket() {
		waits = append(waits, "only reads the bucket")
	}
	if hasDomain(b) {
		waits = append(waits, "orders no certificates")
	}
	if hasRows(b, "web_push") {
		waits = append(waits, "sends no notifications")
	}
	if len(waits) == 0 {
		return ""
	}
	return "the new cluster " + strings.Join(waits, " and ") + " until you confirm that it replaces the old one:  " +
		cli.DirOf(dir).Command("parleyd confirm-restore") + "\n"
}

// sharedFiles is what a scheduler knows of the files of its backups.
type sharedFiles struct {
	name    string    // of the backup that was looked at
	readAt  time.Time // its readAt then
	problem string

	retryAt time.Time // after a look that has failed; else zero
}

func (s *scheduler) sharedFolder() backupfiles.Folder {
	if b, is := s.folder.backupStorage.(backupBucket); is {
		return backupfiles.Folder{Place: b.Place(), Owner: s.folder.prefix}
	}
	return backupfiles.Folder{Place: place.Dir(s.plan.Dir), Owner: s.folder.prefix}
}

// lookAtFiles finds out whether the folder has the files of the latest backup, each time that backup was read.
func (s *scheduler) lookAtFiles(ctx context.Context) {
	last := s.folder.find(s.plan.last)
	if !last.good(s.now()) {
		s.files = sharedFiles{}
		return
	}
	if last.name == s.files.name && last.readAt.Equal(s.files.readAt) && (s.files.retryAt.IsZero() || s.now().Before(s.files.retryAt)) {
		return
	}
	defer s.expect(last.info.Size(), s.plan.Dir+" does not answer")()
	lacking, err := s.sharedFolder().Lacking(ctx, last.name)
	if ctx.Err() != nil {
		return
	}
	known := sharedFiles{name: last.name, readAt: last.readAt}
	if err != nil {
		known.problem, known.retryAt = "the files of the latest backup cannot be listed: "+err.Error(), s.now().Add(retryBucket)
	} else if len(lacking) > 0 {
		known.problem = fmt.Sprintf("the latest backup lacks %s: %s has no room or has lost them, or no server with a copy answered. The next backup tries again",
			cli.AmountOfFiles(int64(len(lacking)), backupfiles.Bytes(lacking)), s.plan.Dir)
	}
	if known.problem != "" && known.problem != s.files.problem {
		s.log.Warn(known.problem)
	}
	s.files = known
}

// sweepFiles deletes the files that went with the backups that were just deleted.
func (s *scheduler) sweepFiles(ctx context.Context) {
	var bytes int64
	for _, b := range s.folder.files {
		bytes += b.info.Size()
	}
	defer s.expect(bytes, s.plan.Dir+" does not answer")()
	if err := s.sharedFolder().Sweep(ctx); err != nil && ctx.Err() == nil {
		s.failed = fmt.Errorf("the files of old backups pile up: %w", err)
		s.log.Error("the files of old backups cannot be deleted", "err", err)
	}
}
