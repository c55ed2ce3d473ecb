package storage

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/core/chat"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/backuplog"
	"parley/internal/backup/objstore"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/junkfiles"
	"parley/realnet"
	"parley/realnet/backup"
)

// backupFolder is one server's view of the directory or bucket that holds its scheduled backups. Other servers and
// clusters may share the folder, so each backup is named after its cluster, server and time.
type backupFolder struct {
	backupStorage
	dataDir  string // the server's data directory
	isFormer bool   // the server no longer writes backups here
	home     *realnet.Home
	prefix   string // name prefix of this server's backups
	// clusterByPrefix maps backup name prefixes to cluster IDs. It has this server's prefix, and those that its data
	// directory had before a recover.
	clusterByPrefix map[string]string

	files []*backupFile // backups with a prefix in clusterByPrefix, newest first
	// inherited lists other backups of the clusters that this one was restored from, and backups from before a
	// rollback.
	inherited     []string
	names         []string         // all backups in the folder
	manifestSizes map[string]int64 // by backup name

	leftovers     []leftoverBackup // backups that no schedule will prune
	isUnencrypted map[string]bool  // cached by findLeftovers, by backup name

	logServers   []backuplog.ServerID // the servers that have segments of continuous backup here
	hasAbandoned bool                 // some of this server's segments were abandoned by a rollback
	pinned       []string             // the backups that those segments start from
	needed       []string             // see backuplog.Pruning.Needed
}

// backupStorage abstracts the directory or bucket that contains a backupFolder.
type backupStorage interface {
	path(name string) string                            // the path or URL to show users and pass to backup create
	entries(ctx context.Context) ([]fs.FileInfo, error) // includes all backups, manifests and parley-log
	readHead(ctx context.Context, info fs.FileInfo) (backup.Head, error)
	rename(ctx context.Context, info fs.FileInfo, to string) error
	Store() objstore.Store
}

// backupFile is a file whose name identifies it as one of this server's backups.
type backupFile struct {
	name, prefix string
	nameTime     time.Time   // the time in the file's name
	info         fs.FileInfo // of the target, if the file is a symbolic link

	// readAt is when the file was last verified. It is zero if the file has not been verified since it last changed.
	readAt    time.Time
	head      backup.Head
	readErr   error // why verification failed
	isForeign bool  // may belong to another server, so it is never pruned

	recipients   string                // fingerprint of the recipients; empty if unencrypted
	missingFiles backupfiles.Shortfall // attachments that the shared folder is missing
}

const backupTimeLayout = "20060102T150405Z"

var backupName = regexp.MustCompile(`^(parley-([0-9a-f]{8})-n\d+-)(\d{8}T\d{6}Z)\.backup$`)

func clusterPrefix(h *realnet.Home) string { return fmt.Sprintf("parley-%.4x-", h.Cluster) }

func backupPrefix(h *realnet.Home) string { return clusterPrefix(h) + realnet.NodeName(h.ID) + "-" }

// keepEarlierBackupsKey is the remembered setting that stops a server from deleting backups made before a recover.
const keepEarlierBackupsKey = "spare-earlier-backups"

func newBackupFolder(dir, data string, home *realnet.Home) *backupFolder {
	if whole, err := setup.Absolute(data); err == nil { // the path appears in hints
		data = whole
	}
	f := &backupFolder{backupStorage: backupDirectory(dir), dataDir: data, home: home, prefix: backupPrefix(home)}
	f.clusterByPrefix = map[string]string{f.prefix: hex.EncodeToString(home.Cluster[:])}
	// In a bucket, the backups of earlier clusters are never pruned.
	if at, err := bucket.Parse(dir); err == nil {
		f.backupStorage = backupBucket{bucket.Open(at, bucket.CredentialsOf(data))}
		return f
	}
	if r, err := setup.Recall(data); err != nil || r[keepEarlierBackupsKey] != "" {
		return f
	}
	// On error, earlier backups are only reported and never deleted.
	entries, _ := os.ReadDir(data)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), "before-recover-") {
			if old, err := realnet.LoadHome(filepath.Join(data, e.Name())); err == nil {
				f.clusterByPrefix[backupPrefix(old)] = hex.EncodeToString(old.Cluster[:])
			}
		}
	}
	return f
}

func (f *backupFolder) nameAt(at time.Time) string {
	return f.prefix + at.UTC().Format(backupTimeLayout) + ".backup"
}

func (f *backupFolder) inBucket() bool {
	_, is := f.backupStorage.(backupBucket)
	return is
}

func (f *backupFolder) attachmentFolder() backupfiles.Folder {
	return backupfiles.Folder{Store: f.Store(), Prefix: f.prefix}
}

// find returns the backup with the given name, or nil.
func (f *backupFolder) find(name string) *backupFile {
	for _, b := range f.files {
		if b.name == name {
			return b
		}
	}
	return nil
}

// list refreshes the folder's listing. It keeps the verification results of unchanged files.
func (f *backupFolder) list(ctx context.Context) error {
	entries, err := f.entries(ctx)
	var owners []backuplog.ServerID
	if slices.ContainsFunc(entries, func(e fs.FileInfo) bool { return e.Name() == backuplog.FolderName }) && err == nil {
		owners, err = backuplog.Servers(ctx, f.Store())
	}
	if err != nil && f.inBucket() { // keep the old listing: an unreachable bucket has lost nothing
		return err
	}
	known := map[string]*backupFile{}
	manifests := map[string]int64{}
	for _, e := range entries {
		if name, is := strings.CutSuffix(e.Name(), backupfiles.ManifestSuffix); is {
			manifests[name] = e.Size()
		}
	}
	for _, b := range f.files {
		if manifests[b.name] == f.manifestSizes[b.name] { // a changed manifest requires verifying again
			known[b.name] = b
		}
	}
	f.files = nil
	f.inherited = nil
	f.names = nil
	f.manifestSizes = manifests
	f.logServers = owners
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".backup") {
			f.names = append(f.names, e.Name())
		}
		f.classifyEntry(e, known[e.Name()])
	}
	slices.SortFunc(f.files, f.newestFirst)
	return err
}

// classifyEntry uses a file's name to list it as one of this server's backups, or as one inherited from before a
// restore or rollback. known is the same file in the previous listing, or nil.
func (f *backupFolder) classifyEntry(e fs.FileInfo, known *backupFile) {
	parts := backupName.FindStringSubmatch(strings.Replace(e.Name(), preRollbackSuffix, ".backup", 1))
	if parts == nil {
		return
	}
	prefix := parts[1]
	cluster := parts[2]
	date := parts[3]
	isOwn := f.clusterByPrefix[prefix] != "" && !strings.HasSuffix(e.Name(), preRollbackSuffix)
	if !isOwn {
		if _, ofAncestor := f.ancestor(cluster); ofAncestor || prefix == f.prefix {
			f.inherited = append(f.inherited, e.Name())
		}
		return
	}
	at, err := time.Parse(backupTimeLayout, date)
	if err != nil { // not a name that a server generates
		return
	}
	if known == nil || !looksUnchanged(known.info, e) {
		known = &backupFile{name: e.Name(), prefix: prefix, nameTime: at, info: e}
	}
	f.files = append(f.files, known)
}

func looksUnchanged(was, is fs.FileInfo) bool {
	return was.Size() == is.Size() && was.Mode() == is.Mode() && was.ModTime().Equal(is.ModTime())
}

// ancestor finds a cluster that this one was restored or recovered from, by a prefix of its ID.
func (f *backupFolder) ancestor(id string) (realnet.Ancestor, bool) {
	for _, a := range f.home.Ancestors {
		if strings.HasPrefix(a.Cluster, id) {
			return a, true
		}
	}
	return realnet.Ancestor{}, false
}

// verify checks that a backup file is intact and is the backup that its name claims, and records the result. It doesn't
// repeat the test restore that ran when the backup was created.
func (f *backupFolder) verify(ctx context.Context, b *backupFile, now time.Time) {
	b.readAt = now
	b.isForeign = false
	b.recipients = ""
	if b.head, b.readErr = f.readHead(ctx, b.info); b.readErr != nil && b.info.Mode().IsRegular() &&
		!errors.As(b.readErr, new(bucketReadError)) {
		f.verifyEncrypted(ctx, b)
	}
	if b.readErr != nil {
		if errors.As(b.readErr, new(bucketReadError)) {
			b.readAt = time.Time{}
		}
		return
	}
	switch h := &b.head; {
	case h.Cluster != f.clusterByPrefix[b.prefix] || !strings.HasSuffix(b.prefix, "-"+h.Node+"-"):
		b.isForeign = true
		b.readErr = fmt.Errorf("it holds a backup of server %q of cluster %.8q", h.Node, h.Cluster)
	case h.Taken.Before(b.nameTime):
		b.readErr = fmt.Errorf("it holds an older backup, of %s", h.Taken.Format(time.RFC3339))
	}
}

// verifyEncrypted checks a file against its manifest, if it is encrypted.
func (f *backupFolder) verifyEncrypted(ctx context.Context, b *backupFile) {
	m, err := f.attachmentFolder().CheckEncrypted(ctx, b.name)
	switch {
	case errors.Is(err, backupfiles.ErrDamaged):
		b.readErr = err
	case err != nil && f.inBucket() && !errors.Is(err, backupfiles.ErrNoManifest):
		b.readErr = bucketReadError{err}
	case err != nil: // it may still be restorable with the key
		b.readErr = err
		b.isForeign = true
	case m != nil:
		b.head = backup.Head{Cluster: m.Cluster, Node: m.Node, Taken: m.Taken, Index: m.Index}
		b.recipients = m.Recipients
		b.readErr = nil
	}
}

// checkFiles records which attachments are missing for each intact backup. It reads the copies that recheck selects.
func (f *backupFolder) checkFiles(ctx context.Context, recheck func([]chat.File) []chat.File, now time.Time) error {
	var names []string
	for _, b := range f.files {
		if b.isIntact(now) {
			names = append(names, b.name)
		}
	}
	shared := f.attachmentFolder()
	shared.Recheck = recheck
	lacking, err := shared.Lacking(ctx, names...)
	if err != nil {
		return err
	}
	for _, b := range f.files {
		b.missingFiles = lacking[b.name]
	}
	return nil
}

// listAndVerify lists and verifies the server's backups, for a command. If files is set, it also verifies attachments:
// all of them in a directory, and a sample in a bucket.
func (f *backupFolder) listAndVerify(ctx context.Context, files bool) error {
	if err := f.list(ctx); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, b := range f.files {
		f.verify(ctx, b, time.Now())
	}
	switch {
	case !files:
		return ctx.Err()
	case f.inBucket():
		return f.checkFiles(ctx, sampleForRecheck, time.Now())
	}
	return f.checkFiles(ctx, slices.Clone, time.Now())
}

// problem returns the reason why a backup is not good, or "" if no problem is known. It defines "good" for the status
// report and all commands.
func (b *backupFile) problem(now time.Time) string {
	if why := b.fileProblem(now); why != "" || b.missingFiles.Files == 0 {
		return why
	}
	return fmt.Sprintf("it lacks %s: %s", cli.AmountOfFiles(b.missingFiles.Files, b.missingFiles.Bytes),
		b.missingFiles.Example)
}

// fileProblem is like problem, but ignores attachments.
func (b *backupFile) fileProblem(now time.Time) string {
	switch {
	case b == nil:
		return "it is gone"
	case b.readErr != nil:
		return b.readErr.Error()
	case b.nameTime.After(now):
		return "it is dated in the future: check the clock"
	}
	return ""
}

func (b *backupFile) isGood(now time.Time) bool { return b.problem(now) == "" && !b.readAt.IsZero() }

// isIntact reports whether a backup is good, ignoring its attachments. The schedule is based on intact backups. All
// backups share their attachments, so a folder without space for them would otherwise keep receiving new backups and
// never be pruned.
func (b *backupFile) isIntact(now time.Time) bool {
	return b.fileProblem(now) == "" && !b.readAt.IsZero()
}

// newestGood returns this server's newest good backup of the current cluster, or nil.
func (f *backupFolder) newestGood(now time.Time) *backupFile {
	for _, b := range f.files {
		if b.prefix == f.prefix && b.isGood(now) {
			return b
		}
	}
	return nil
}

// protectedPrefixes returns the pre-recover prefixes whose backups must not be pruned. A prefix is protected if one of
// its backups may contain data that this cluster doesn't have, or was made after the recover. The latter means that
// this directory was a copy, and the original server is still making backups. A prefix with segments is protected too,
// because they need its backups and may contain later data.
func (f *backupFolder) protectedPrefixes() map[string]bool {
	spared := map[string]bool{}
	for _, b := range f.files {
		fork, _ := f.ancestor(f.clusterByPrefix[b.prefix])
		if b.prefix != f.prefix &&
			(b.readAt.IsZero() || b.head.Index > fork.Index || b.nameTime.After(time.UnixMilli(int64(f.home.Epoch)))) {
			spared[b.prefix] = true
		}
	}
	for _, owner := range f.logServers {
		spared[owner.Prefix()] = owner != f.logServer()
	}
	return spared
}

// preRollbackSuffix marks a backup that contains data which the cluster lost in a rollback. Such a backup is never
// pruned.
const preRollbackSuffix = ".before-rollback.backup"

// renameBackup renames a backup. It copies any manifest first, so that the backup is never without one.
func (f *backupFolder) renameBackup(ctx context.Context, b *backupFile, to string) error {
	if size, has := f.manifestSizes[b.name]; has {
		if err := copyWithin(
			ctx, f.Store(), b.name+backupfiles.ManifestSuffix, to+backupfiles.ManifestSuffix, size,
		); err != nil {
			return err
		}
	}
	if err := f.rename(ctx, b.info, to); err != nil {
		return err
	}
	return f.removeManifest(ctx, b.name)
}

func copyWithin(ctx context.Context, p objstore.Store, from, to string, size int64) error {
	r, err := p.Get(ctx, from)
	if err != nil {
		return err
	}
	defer r.Close()
	return p.Put(ctx, to, size, r)
}

// delete removes a backup, and then its manifest.
func (f *backupFolder) delete(ctx context.Context, name string) error {
	if err := f.Store().Remove(ctx, name); err != nil {
		return err
	}
	return f.removeManifest(ctx, name)
}

// removeManifest drops a deleted backup from f.names and deletes its manifest.
func (f *backupFolder) removeManifest(ctx context.Context, name string) error {
	f.names = slices.DeleteFunc(f.names, func(n string) bool { return n == name })
	if _, has := f.manifestSizes[name]; !has {
		return nil
	}
	delete(f.manifestSizes, name)
	return f.Store().Remove(ctx, name+backupfiles.ManifestSuffix)
}

// removeOrphanedManifests deletes this server's manifests that have no backup. It does nothing if one of them might
// belong to a renamed backup.
func (f *backupFolder) removeOrphanedManifests(ctx context.Context) {
	if slices.ContainsFunc(f.names, func(name string) bool {
		return !backupName.MatchString(name) && f.manifestSizes[name] == 0
	}) {
		return
	}
	for name := range f.manifestSizes {
		if strings.HasPrefix(name, f.prefix) && !slices.Contains(f.names, name) {
			_ = f.removeManifest(ctx, name) // a leftover manifest is harmless
		}
	}
}

// deleteUnusedFiles deletes the attachments that no backup refers to, and the unfinished work of removed servers. owner
// identifies the caller among the servers that share the folder.
func (f *backupFolder) deleteUnusedFiles(ctx context.Context, owner string) error {
	shared := backupfiles.Folder{Store: f.Store(), Prefix: owner, Removed: f.removedServers()}
	if !f.inBucket() {
		entries, _ := os.ReadDir(f.path("")) // Sweep reports the error
		for _, e := range entries {
			if name, hidden := strings.CutPrefix(e.Name(), "."); hidden && strings.HasSuffix(name, "-work") &&
				(shared.Removed(name) || name == owner+"work") {
				if err := os.RemoveAll(f.path(e.Name())); err != nil {
					return err
				}
			}
		}
	}
	return shared.Sweep(ctx)
}

// statusNotes describes the backups that an operator might wrongly assume to be good or to have been deleted.
func (f *backupFolder) statusNotes(now time.Time) (notes []string) {
	var bad []string
	for _, b := range f.files {
		if why := b.problem(now); why != "" {
			bad = append(bad, fmt.Sprintf("%s does not count: %s", f.path(b.name), why))
		}
	}
	if len(bad) > 0 {
		notes = append(notes, bad[0]+andMore(len(bad)-1))
	}
	if f.keepsDeleted() {
		notes = append(notes, keptBackupsWarning)
	}
	return append(notes, f.leftoverNotes()...)
}

// newestFirst orders backups by descending time. Within the same second, the current cluster's backup counts as newer
// than one from before a recover.
func (f *backupFolder) newestFirst(a, b *backupFile) int {
	byCluster := cmp.Compare(a.name, b.name)
	switch f.prefix {
	case a.prefix:
		byCluster = -1
	case b.prefix:
		byCluster = 1
	}
	return cmp.Or(b.nameTime.Compare(a.nameTime), byCluster)
}

func andMore(n int) string { return cli.Either(n == 0, "", fmt.Sprintf(" (and %d more)", n)) }

// backupDirectory is a backupStorage in a local directory.
type backupDirectory string

func (d backupDirectory) path(name string) string { return filepath.Join(string(d), name) }

func (d backupDirectory) entries(context.Context) (list []fs.FileInfo, err error) {
	entries, err := os.ReadDir(string(d))
	for _, e := range entries {
		isBackup := strings.HasSuffix(strings.TrimSuffix(e.Name(), backupfiles.ManifestSuffix), ".backup")
		if (!isBackup && e.Name() != backuplog.FolderName) || junkfiles.Is(e.Name()) {
			continue
		}
		if info, gone := os.Stat(d.path(e.Name())); gone == nil {
			list = append(list, info)
		}
	}
	return list, err
}

func (d backupDirectory) readHead(ctx context.Context, info fs.FileInfo) (backup.Head, error) {
	if !info.Mode().IsRegular() { // opening a FIFO would block forever
		return backup.Head{}, errors.New("it is not a regular file")
	}
	file, err := os.Open(d.path(info.Name()))
	if err != nil {
		return backup.Head{}, err
	}
	defer file.Close()
	return backup.ReadHead(interruptibleReader{ctx, file}, info.Size())
}

func (d backupDirectory) rename(_ context.Context, info fs.FileInfo, to string) error {
	return os.Rename(d.path(info.Name()), d.path(to))
}

func (d backupDirectory) Store() objstore.Store { return objstore.Dir(d) }

// mountPoint returns the root of the file system that contains path, or would contain it once created. It returns "" if
// that can't be determined.
func mountPoint(path string) string {
	if bucket.IsURL(path) {
		return ""
	}
	if whole, err := setup.Absolute(path); err == nil {
		path = whole
	}
	real, err := filepath.EvalSymlinks(path)
	for errors.Is(err, fs.ErrNotExist) && path != filepath.Dir(path) {
		path = filepath.Dir(path)
		real, err = filepath.EvalSymlinks(path)
	}
	here, err := os.Stat(real)
	if err != nil {
		return ""
	}
	for up := filepath.Dir(real); up != real; real, up = up, filepath.Dir(up) {
		if above, err := os.Stat(up); err != nil || !sameDisk(here, above) {
			break
		}
	}
	return real
}
