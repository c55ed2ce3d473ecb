package storage

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/cmd/internal/backupfiles"
	"parley/cmd/internal/place"
	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/adminsocket"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/sqlite"
)

// A backup is first made of rows alone, and verified. If they name files, it is written once more: with their bytes, or
// for a schedule with only their list. The command reads the server's disk itself, so it makes no difference whether
// the server runs.

// holdFiles keeps the server from deleting files that the snapshot will name. If that fails, such a file
// is listed as missing.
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

// writeWhole writes the backup of rows in draft again with its files, and gives b the sum of that.
func (c *creation) writeWhole(ctx context.Context, w io.Writer, b *backup.Backup, draft string) error {
	if len(b.Files) == 0 {
		return c.writeBuffered(w, func(w io.Writer) error { return writeRows(ctx, w, b, draft) })
	}
	from := c.sourcesOf(b)
	defer from.close()
	return c.writeFrom(ctx, w, b, from, filepath.Dir(draft))
}

// writeFrom writes a backup again with the files that from has, and gives b the sum of that.
func (c *creation) writeFrom(
	ctx context.Context, w io.Writer, b *backup.Backup, from *fileSources, scratch string,
) error {
	c.files.wanted = b.Files
	return c.writeBuffered(w, func(w io.Writer) (err error) {
		write := func(open func(chat.File) (io.ReadCloser, error)) (err error) {
			end := showRowCopy(ctx, b)
			defer end()
			b.Sum, err = b.WriteWithFiles(w, func(f chat.File) (io.ReadCloser, error) {
				end() // the files follow the rows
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
	err := c.encrypt(struct{ io.Writer }{buffered}, write) // ReadFrom would pass the buffer by
	return cmp.Or(err, buffered.Flush())
}

// writeRows writes the backup of rows in draft again, with the list of its files if it has any.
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
	_, err = io.Copy(w, io.NewSectionReader(interruptible{ctx, f}, 0, math.MaxInt64))
	return err
}

var errReadBack = cli.Fail(cli.ExitDisk, errors.New("the backup does not read back as it was written"),
	"check that disk (see dmesg)")

// withFiles makes a file in own that has the rows of b and its files, and reads all of it back.
func (c *creation) withFiles(ctx context.Context, b *backup.Backup, draft, own string) (whole string, err error) {
	whole = filepath.Join(own, "whole")
	needed := int64(b.Head.Size) + backupfiles.Bytes(b.Files)
	if onServersDisk(own, c.data) {
		needed += serverRoom
		if adminsocket.IsOpen(ctx, c.data) && len(b.Files) > 0 { // leave room for an upload
			needed += serverRoom + roomForUploads(own, b.Head.Settings.LargestFile())
		}
	}
	noRoom := func(free int64) error {
		return cli.Fail(cli.ExitDisk,
			fmt.Errorf("no room for the backup in %s: with its files it needs about %s, and %s are free",
				filepath.Dir(own), cli.Size(needed).Rounded(), cli.Size(free).Rounded()),
			"make room there, or choose another place. FILE may be - for standard output")
	}
	free, known := realnet.FreeSpace(own)
	if known && free < needed {
		return "", noRoom(free)
	}
	if err := WriteSynced(
		whole, func(w io.Writer) error { return c.writeWhole(ctx, w, b, draft) },
	); realnet.DiskFull(err) {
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
		backupfiles.Sources{backupfiles.InBackup("", again)}, backupfiles.Discard)
	if err == nil && (len(missing) != len(c.files.missing) || again.Contents != backup.Inside) {
		err = errReadBack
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

// stream has write fill standard output, until ctx ends.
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

// share makes a scheduled backup of the verified draft, whose files go into a shared folder. It finishes the backup in
// the directory out, and publish gives that file its name.
// Only missing attachments are copied, once per set of keys. Corrupt copies are replaced.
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
	from := c.sourcesOf(b)
	defer from.close()
	// the scheduler finds out what is missing
	_, err = folder.Add(ctx, name, b.Files, from.list, func() error { return publish(listed) })
	return err
}

// recheckDays is after how many days the copy of a file in a folder of backups is hashed again. It is prime, so that
// any schedule comes to each day in the end.
const recheckDays = 31

// sharedDirectory is the folder of files in dir. They leave room for the next backup's rows, and for a
// server on the same disk.
func (c *creation) sharedDirectory(dir string, home *realnet.Home, b *backup.Backup) backupfiles.Folder {
	reserved := reservedRoom(dir, c.data, b.Head.Settings)
	day := uint64(time.Now().Unix() / (24 * 60 * 60))
	return backupfiles.Folder{
		Place: place.Dir(dir), Owner: backupPrefix(home),
		Fits: func(size int64) bool {
			free, known := realnet.FreeSpace(dir)
			return !known || size <= free-reserved
		},
		Recheck: func(copies []chat.File) []chat.File {
			return slices.DeleteFunc(copies, func(f chat.File) bool { return (uint64(f.ID)+day)%recheckDays != 0 })
		},
	}
}

// reservedRoom is how many bytes the copies of files leave free on the disk of dir.
func reservedRoom(dir, data string, settings chat.Settings) int64 {
	room := 5 * DirSize(filepath.Join(data, "store"))
	if onServersDisk(dir, data) { // a server takes no files below 2*serverRoom, and its cache may take half of the rest
		room += 2*serverRoom + roomForUploads(dir, max(4*settings.LargestFile(), 1<<30))
	}
	return room
}

// roomForUploads limits the wanted bytes to a quarter of the disk of dir, so that a small disk still gets backups.
func roomForUploads(dir string, wanted int64) int64 {
	_, total, _ := sqlite.DiskSpace(dir) // without it, nobody knows what is free either
	return min(wanted, total/4)
}

// onServersDisk reports whether dir shares a disk with the database or the files of the server in data.
func onServersDisk(dir, data string) bool {
	disk, err := os.Stat(mountPoint(dir))
	return err == nil && slices.ContainsFunc([]string{"store", "files"}, func(name string) bool {
		own, err := os.Stat(mountPoint(filepath.Join(data, name)))
		return err == nil && sameDisk(disk, own)
	})
}

// sampleOf chooses the copies to read in a bucket, where downloads cost money: at most 256, of about 64 MiB together.
func sampleOf(copies []chat.File) []chat.File {
	rand.Shuffle(len(copies), func(i, j int) { copies[i], copies[j] = copies[j], copies[i] })
	n := 0
	for left := int64(64 << 20); n < min(len(copies), 256) && left > 0; n++ {
		left -= copies[n].Size
	}
	return copies[:n]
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
	s := &fileSources{data: accessOf(ctx).data}
	if err := s.addBackup(ctx, file, b); err != nil {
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
	if t.missing, err = backupfiles.Copy(
		ctx, "checking the files", b.Files, from.list, backupfiles.Discard,
	); err != nil {
		return err
	}
	describeFiles(io.Out, t)
	fmt.Fprint(io.Out, t.list())
	lacks := fmt.Errorf("%s lacks a good copy of %s", file, cli.CountOfFiles(t.unexpected()))
	switch {
	case b.Contents == backup.CutShort:
		return cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", file, errCutShort),
			"copy it again. If there is no better one, restore it with --damaged")
	case t.unexpected() == 0:
		return nil
	case b.Contents == backup.Beside:
		return cli.Fail(cli.ExitNo, lacks,
			"its files are in the folder "+backupfiles.FolderName+" beside it; --files SOURCE names another place. "+
				"Delete damaged copies there, and the next scheduled backup makes them again")
	}
	return cli.Fail(cli.ExitNo, lacks,
		"all else can be restored. Make a new backup; --files SOURCE takes files from another one")
}

func describeFiles(w io.Writer, t fileTally) {
	if len(t.wanted) > 0 {
		fmt.Fprintf(w, "files: %v, each with the right SHA-256\n", t)
	}
}

// restoreWithFiles makes a server's directory of a backup, with each file that from has.
func restoreWithFiles(
	ctx context.Context, b *backup.Backup, dir string, h realnet.Home, from *fileSources,
) (t fileTally, err error) {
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
	needed := backupfiles.Bytes(stored) + 2*serverRoom
	nearest := folder
	if mountPoint(folder) == mountPoint(dir) {
		needed += 2 * int64(b.Head.Size)
	}
	for !cli.Exists(nearest, "") && nearest != filepath.Dir(nearest) {
		nearest = filepath.Dir(nearest)
	}
	if free, known := realnet.FreeSpace(nearest); len(stored) > 0 && known && free < needed {
		return cli.Fail(cli.ExitDisk, fmt.Errorf("no room for %s in %s: the restore needs about %s, and %s are free",
			cli.CountOfFiles(int64(len(stored))), folder, cli.Size(needed).Rounded(), cli.Size(free).Rounded()),
			noRoomRemedy(dir))
	}
	return nil
}

func noRoomRemedy(dir string) string {
	return "nothing was changed. Add --without-files to restore all else, or make " + filepath.Join(dir, "files") +
		" a link to an empty folder on a larger disk"
}

// restoreWithoutFiles makes a server's directory of only the rows of a backup.
func restoreWithoutFiles(ctx context.Context, b *backup.Backup, dir string, h realnet.Home) error {
	return showRestore(ctx, "restoring", b, func() error {
		return b.RestoreWith(dir, h, func(realnet.FileFolder) error { return nil })
	})
}

// reportLeftOut says what becomes of the files that a restore has left out.
func reportLeftOut(w io.Writer, dir string, b *backup.Backup) {
	if len(b.Files) == 0 {
		return
	}
	fmt.Fprintf(w,
		"left out %s. The cluster declares lost what neither a server nor the bucket has. To add copies later:  %s\n",
		cli.AmountOfFiles(int64(len(b.Files)), backupfiles.Bytes(b.Files)),
		cli.DirOf(dir).Command("parleyd files import SOURCE"))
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
			fmt.Fprintf(w, "this is a scheduled backup: its files are in the folder %s that was beside it\n",
				backupfiles.FolderName)
		}
	}
	fmt.Fprint(w, confirmAdvice(dir, b))
}

// confirmAdvice is a line for a cluster made of a backup that has a bucket, a domain, Web Push or company
// sign-in, and else empty.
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
	if hasRows(b, "mail_relay") {
		waits = append(waits, "sends no email")
	}
	if hasRows(b, "provider") {
		waits = append(waits, "renews no company sign-ins")
	}
	if hasRows(b, "scheduled") {
		waits = append(waits, "holds scheduled messages")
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

	retryAt time.Time // when to look again at the latest
}

// lookAtFiles finds out whether the folder has the files of the backups, each time the latest one was read.
func (s *scheduler) lookAtFiles(ctx context.Context) {
	last := s.folder.find(s.plan.last)
	if !last.intact(s.now()) {
		s.files = sharedFiles{}
		return
	}
	if last.name == s.files.name && last.readAt.Equal(s.files.readAt) && s.now().Before(s.files.retryAt) {
		return
	}
	defer s.expect(last.info.Size(), s.plan.Dir+" does not answer")()
	err := s.folder.checkFiles(ctx, nil, s.now())
	if ctx.Err() != nil {
		return
	}
	known := sharedFiles{name: last.name, readAt: last.readAt, retryAt: s.now().Add(listCopies)}
	if err != nil {
		known.problem = "the files of the latest backup cannot be listed: " + err.Error()
		known.retryAt = s.now().Add(retryBucket)
	} else if l := last.lacking; l.Files > 0 {
		known.problem = fmt.Sprintf("the latest backup lacks %s: %s",
			cli.AmountOfFiles(l.Files, l.Bytes), s.whyLacking(l.Bytes))
	}
	if known.problem != "" && known.problem != s.files.problem {
		s.log.Warn(known.problem)
	}
	s.files = known
}

// whyLacking says why the folder may lack files of so many bytes, and what to do.
func (s *scheduler) whyLacking(bytes int64) string {
	const elsewhere = "Make room, or start the server once with --backups DIR on another disk, or with --backups URL of a bucket"
	free, known := s.free(s.plan.Dir)
	reserved := reservedRoom(s.plan.Dir, s.data, s.settings())
	switch {
	case s.folder.inBucket() || !known || bytes <= free-reserved:
		return s.plan.Dir +
			" had no room or has lost them, or no server with a copy answered. The next backup tries again"
	case onServersDisk(s.plan.Dir, s.data):
		return s.plan.Dir + " is on the server's own disk, and the chat needs the room that is left there. " + elsewhere
	}
	return s.plan.Dir + " has no room for them. " + elsewhere
}

// sweepFiles deletes the files that went with the backups that were just deleted.
func (s *scheduler) sweepFiles(ctx context.Context) {
	var bytes int64
	for _, b := range s.folder.files {
		bytes += b.info.Size()
	}
	defer s.expect(bytes, s.plan.Dir+" does not answer")()
	if err := s.folder.sweep(ctx, s.folder.prefix); err != nil && ctx.Err() == nil {
		s.failed = fmt.Errorf("the files of old backups pile up: %w", err)
		s.log.Error("the files of old backups cannot be deleted", "err", err)
	}
}
