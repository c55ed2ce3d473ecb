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

	"parley/cmd/internal/backupfiles"
	"parley/cmd/internal/bucket"
	"parley/cmd/internal/litter"
	"parley/cmd/internal/place"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/backup"
)

// backupFolder is what one server knows of the folder that has its scheduled backups. Other servers and clusters may
// share it: each file is named after its cluster, server and time.
type backupFolder struct {
	backupStorage
	data   string // the server's directory
	former bool   // the server no longer makes backups here
	home   *realnet.Home
	prefix string            // of the names that this server gives
	own    map[string]string // cluster ids by prefix: this server's, and those that its directory had before a recover

	files []*backupFile // those with a prefix in own, newest first
	// the names of other backups of the clusters that this one was made from, and of a lost future
	inherited []string
	names     []string         // of all backups
	manifests map[string]int64 // their sizes, by the names of their backups

	leftovers []leftover      // see findLeftovers
	plain     map[string]bool // whether a backup is unencrypted, for those that findLeftovers has opened
}

// backupStorage holds a folder of backups: a directory, or a bucket.
type backupStorage interface {
	path(name string) string                            // as people and backup create name the file
	entries(ctx context.Context) ([]fs.FileInfo, error) // at least the backups and their manifests
	readHead(ctx context.Context, info fs.FileInfo) (backup.Head, error)
	rename(ctx context.Context, info fs.FileInfo, to string) error
	Place() place.Place
}

// backupFile is a file that is named like a backup of this server.
type backupFile struct {
	name, prefix string
	at           time.Time   // as its name says
	info         fs.FileInfo // of the file itself, if it is a link

	readAt  time.Time // zero: not read since it last changed
	head    backup.Head
	bad     error // what reading found
	foreign bool  // it is another server's, or may be: it is never pruned

	recipients string                // their fingerprint; empty: it is not encrypted
	lacking    backupfiles.Shortfall // see checkFiles
}

const backupTime = "20060102T150405Z"

var backupName = regexp.MustCompile(`^(parley-([0-9a-f]{8})-n\d+-)(\d{8}T\d{6}Z)\.backup$`)

func clusterPrefix(h *realnet.Home) string { return fmt.Sprintf("parley-%.4x-", h.Cluster) }

func backupPrefix(h *realnet.Home) string { return clusterPrefix(h) + realnet.NodeName(h.ID) + "-" }

// spareEarlier is remembered by a server that must not delete backups from before a recover.
const spareEarlier = "spare-earlier-backups"

func newBackupFolder(dir, data string, home *realnet.Home) *backupFolder {
	if whole, err := setup.Absolute(data); err == nil { // hints name it
		data = whole
	}
	f := &backupFolder{backupStorage: backupDirectory(dir), data: data, home: home, prefix: backupPrefix(home)}
	f.own = map[string]string{f.prefix: hex.EncodeToString(home.Cluster[:])}
	if at, err := bucket.Parse(dir); err == nil { // there the backups of earlier clusters always stay
		f.backupStorage = backupBucket{bucket.Open(at, bucket.CredentialsOf(data))}
		return f
	}
	if r, err := setup.Recall(data); err != nil || r[spareEarlier] != "" {
		return f
	}
	entries, _ := os.ReadDir(data) // without them, earlier backups are only named and never deleted
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), "before-recover-") {
			if old, err := realnet.LoadHome(filepath.Join(data, e.Name())); err == nil {
				f.own[backupPrefix(old)] = hex.EncodeToString(old.Cluster[:])
			}
		}
	}
	return f
}

func (f *backupFolder) nameAt(at time.Time) string {
	return f.prefix + at.UTC().Format(backupTime) + ".backup"
}

func (f *backupFolder) inBucket() bool {
	_, is := f.backupStorage.(backupBucket)
	return is
}

func (f *backupFolder) shared() backupfiles.Folder {
	return backupfiles.Folder{Place: f.Place(), Owner: f.prefix}
}

// find returns nil if there is no such file.
func (f *backupFolder) find(name string) *backupFile {
	for _, b := range f.files {
		if b.name == name {
			return b
		}
	}
	return nil
}

// list finds the files that are there. What is known of a file stays, unless it has changed.
func (f *backupFolder) list(ctx context.Context) error {
	entries, err := f.entries(ctx)
	if err != nil && f.inBucket() { // a bucket that cannot be reached has lost nothing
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
		if manifests[b.name] == f.manifests[b.name] { // with another manifest it must be read again
			known[b.name] = b
		}
	}
	f.files = nil
	f.inherited = nil
	f.names = nil
	f.manifests = manifests
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".backup") {
			f.names = append(f.names, e.Name())
		}
		f.classify(e, known[e.Name()])
	}
	slices.SortFunc(f.files, f.newestFirst)
	return err
}

// classify adds an entry to files or to inherited, if its name belongs there. known is from the last listing, or nil.
func (f *backupFolder) classify(e fs.FileInfo, known *backupFile) {
	parts := backupName.FindStringSubmatch(strings.Replace(e.Name(), lostFuture, ".backup", 1))
	if parts == nil {
		return
	}
	prefix := parts[1]
	cluster := parts[2]
	date := parts[3]
	isOwn := f.own[prefix] != "" && !strings.HasSuffix(e.Name(), lostFuture)
	if !isOwn {
		if _, ofAncestor := f.ancestor(cluster); ofAncestor || prefix == f.prefix {
			f.inherited = append(f.inherited, e.Name())
		}
		return
	}
	at, err := time.Parse(backupTime, date)
	if err != nil { // no server gives such a name
		return
	}
	if known == nil || !looksUnchanged(known.info, e) {
		known = &backupFile{name: e.Name(), prefix: prefix, at: at, info: e}
	}
	f.files = append(f.files, known)
}

func looksUnchanged(was, is fs.FileInfo) bool {
	return was.Size() == is.Size() && was.Mode() == is.Mode() && was.ModTime().Equal(is.ModTime())
}

// ancestor finds a cluster that this one was made from, by the beginning of its id.
func (f *backupFolder) ancestor(id string) (realnet.Ancestor, bool) {
	for _, a := range f.home.Ancestors {
		if strings.HasPrefix(a.Cluster, id) {
			return a, true
		}
	}
	return realnet.Ancestor{}, false
}

// read checks that a file is whole, and is the backup that its name says. It was restored once, when it was made.
func (f *backupFolder) read(ctx context.Context, b *backupFile, now time.Time) {
	b.readAt = now
	b.foreign = false
	b.recipients = ""
	if b.head, b.bad = f.readHead(ctx, b.info); b.bad != nil && b.info.Mode().IsRegular() &&
		!errors.As(b.bad, new(unreadError)) {
		f.readEncrypted(ctx, b)
	}
	if b.bad != nil {
		if errors.As(b.bad, new(unreadError)) {
			b.readAt = time.Time{}
		}
		return
	}
	switch h := &b.head; {
	case h.Cluster != f.own[b.prefix] || !strings.HasSuffix(b.prefix, "-"+h.Node+"-"):
		b.foreign = true
		b.bad = fmt.Errorf("it holds a backup of server %q of cluster %.8q", h.Node, h.Cluster)
	case h.Taken.Before(b.at):
		b.bad = fmt.Errorf("it holds an older backup, of %s", h.Taken.Format(time.RFC3339))
	}
}

// readEncrypted checks a file by its manifest, if it is encrypted.
func (f *backupFolder) readEncrypted(ctx context.Context, b *backupFile) {
	m, err := f.shared().CheckEncrypted(ctx, b.name)
	switch {
	case errors.Is(err, backupfiles.ErrDamaged):
		b.bad = err
	case err != nil && f.inBucket() && !errors.Is(err, backupfiles.ErrNoManifest):
		b.bad = unreadError{err}
	case err != nil: // with the key it may be good
		b.bad = err
		b.foreign = true
	case m != nil:
		b.head = backup.Head{Cluster: m.Cluster, Node: m.Node, Taken: m.Taken, Index: m.Index}
		b.recipients = m.Recipients
		b.bad = nil
	}
}

// checkFiles finds out which files the intact backups lack. It reads the copies that recheck chooses.
func (f *backupFolder) checkFiles(ctx context.Context, recheck func([]chat.File) []chat.File, now time.Time) error {
	var names []string
	for _, b := range f.files {
		if b.intact(now) {
			names = append(names, b.name)
		}
	}
	shared := f.shared()
	shared.Recheck = recheck
	lacking, err := shared.Lacking(ctx, names...)
	if err != nil {
		return err
	}
	for _, b := range f.files {
		b.lacking = lacking[b.name]
	}
	return nil
}

// readAll lists and reads the server's backups for a command. With files it reads those too: all in a directory, and a
// sample in a bucket.
func (f *backupFolder) readAll(ctx context.Context, files bool) error {
	if err := f.list(ctx); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, b := range f.files {
		f.read(ctx, b, time.Now())
	}
	switch {
	case !files:
		return ctx.Err()
	case f.inBucket():
		return f.checkFiles(ctx, sampleOf, time.Now())
	}
	return f.checkFiles(ctx, slices.Clone, time.Now())
}

// fault decides what a good backup is, for status and for all commands. It says why b is none, and is empty if nothing
// is known against it.
func (b *backupFile) fault(now time.Time) string {
	if why := b.damage(now); why != "" || b.lacking.Files == 0 {
		return why
	}
	return fmt.Sprintf("it lacks %s: %s", cli.AmountOfFiles(b.lacking.Files, b.lacking.Bytes), b.lacking.Example)
}

// damage is the part of fault that concerns the backup's own file.
func (b *backupFile) damage(now time.Time) string {
	switch {
	case b == nil:
		return "it is gone"
	case b.bad != nil:
		return b.bad.Error()
	case b.at.After(now):
		return "it is dated in the future: check the clock"
	}
	return ""
}

func (b *backupFile) good(now time.Time) bool { return b.fault(now) == "" && !b.readAt.IsZero() }

// intact reports whether a backup is good but for its files. The schedule goes by these: all backups share their files,
// so a folder without room for them would otherwise get backup after backup, and lose none.
func (b *backupFile) intact(now time.Time) bool { return b.damage(now) == "" && !b.readAt.IsZero() }

// newestGood returns nil if this cluster has no good backup here.
func (f *backupFolder) newestGood(now time.Time) *backupFile {
	for _, b := range f.files {
		if b.prefix == f.prefix && b.good(now) {
			return b
		}
	}
	return nil
}

// spared gives the prefixes from before a recover whose backups must stay. One of them holds something that this
// cluster lacks, or came after the recover: then this directory was a copy, and the original still makes backups.
func (f *backupFolder) spared() map[string]bool {
	spared := map[string]bool{}
	for _, b := range f.files {
		fork, _ := f.ancestor(f.own[b.prefix])
		if b.prefix != f.prefix &&
			(b.readAt.IsZero() || b.head.Index > fork.Index || b.at.After(time.UnixMilli(int64(f.home.Epoch)))) {
			spared[b.prefix] = true
		}
	}
	return spared
}

// lostFuture ends the name of a backup that holds what the cluster has lost by going back in time. It is never deleted.
const lostFuture = ".before-rollback.backup"

// move renames a backup, which has a manifest at every moment if it has one now.
func (f *backupFolder) move(ctx context.Context, b *backupFile, to string) error {
	if size, has := f.manifests[b.name]; has {
		if err := copyWithin(
			ctx, f.Place(), b.name+backupfiles.ManifestSuffix, to+backupfiles.ManifestSuffix, size,
		); err != nil {
			return err
		}
	}
	if err := f.rename(ctx, b.info, to); err != nil {
		return err
	}
	return f.forget(ctx, b.name)
}

func copyWithin(ctx context.Context, p place.Place, from, to string, size int64) error {
	r, err := p.Get(ctx, from)
	if err != nil {
		return err
	}
	defer r.Close()
	return p.Put(ctx, to, size, r)
}

// delete removes a backup, and then its manifest.
func (f *backupFolder) delete(ctx context.Context, name string) error {
	if err := f.Place().Remove(ctx, name); err != nil {
		return err
	}
	return f.forget(ctx, name)
}

// forget removes what is left of a backup that is gone.
func (f *backupFolder) forget(ctx context.Context, name string) error {
	f.names = slices.DeleteFunc(f.names, func(n string) bool { return n == name })
	if _, has := f.manifests[name]; !has {
		return nil
	}
	delete(f.manifests, name)
	return f.Place().Remove(ctx, name+backupfiles.ManifestSuffix)
}

// dropStrayManifests removes this server's manifests that have no backup, unless one may belong to a renamed backup.
func (f *backupFolder) dropStrayManifests(ctx context.Context) {
	if slices.ContainsFunc(f.names, func(name string) bool {
		return !backupName.MatchString(name) && f.manifests[name] == 0
	}) {
		return
	}
	for name := range f.manifests {
		if strings.HasPrefix(name, f.prefix) && !slices.Contains(f.names, name) {
			_ = f.forget(ctx, name) // it does no harm
		}
	}
}

// sweep deletes the files that no backup needs, and the unfinished work of removed servers. owner is as in
// backupfiles.Folder.
func (f *backupFolder) sweep(ctx context.Context, owner string) error {
	shared := backupfiles.Folder{Place: f.Place(), Owner: owner, Removed: f.removedServers()}
	if !f.inBucket() {
		entries, _ := os.ReadDir(f.path("")) // Sweep reports that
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

// prune deletes the files that are older than the newest keep intact backups. The plan's last one has just been made.
func (f *backupFolder) prune(ctx context.Context, plan BackupPlan, now time.Time) (err error) {
	if err := f.setAsideLostFuture(ctx, plan); err != nil {
		return err
	}
	f.orderByLog(plan)
	defer func() { slices.SortFunc(f.files, f.newestFirst) }()
	keep := plan.keep - 1
	f.dropStrayManifests(ctx)
	spared := f.spared()
	f.files = slices.DeleteFunc(f.files, func(b *backupFile) bool {
		switch {
		case b.name == plan.last || spared[b.prefix] || b.foreign || b.readAt.IsZero():
		case keep == 0:
			failed := f.delete(ctx, b.name)
			err = cmp.Or(err, failed)
			return failed == nil
		case b.intact(now) || f.isInLog(b):
			keep--
		}
		return false
	})
	return err
}

// notes names the files that somebody might take for good backups, or expect to be deleted.
func (f *backupFolder) notes(now time.Time) (notes []string) {
	var bad []string
	for _, b := range f.files {
		if why := b.fault(now); why != "" {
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

// newestFirst orders backups. Within one second, the present cluster's is newer than one from before a recover.
func (f *backupFolder) newestFirst(a, b *backupFile) int {
	byCluster := cmp.Compare(a.name, b.name)
	switch f.prefix {
	case a.prefix:
		byCluster = -1
	case b.prefix:
		byCluster = 1
	}
	return cmp.Or(b.at.Compare(a.at), byCluster)
}

func andMore(n int) string { return cli.Either(n == 0, "", fmt.Sprintf(" (and %d more)", n)) }

// backupDirectory is the backupStorage of a path.
type backupDirectory string

func (d backupDirectory) path(name string) string { return filepath.Join(string(d), name) }

func (d backupDirectory) entries(context.Context) (list []fs.FileInfo, err error) {
	entries, err := os.ReadDir(string(d))
	for _, e := range entries {
		if !strings.HasSuffix(strings.TrimSuffix(e.Name(), backupfiles.ManifestSuffix), ".backup") ||
			litter.Is(e.Name()) {
			continue
		}
		if info, gone := os.Stat(d.path(e.Name())); gone == nil {
			list = append(list, info)
		}
	}
	return list, err
}

func (d backupDirectory) readHead(ctx context.Context, info fs.FileInfo) (backup.Head, error) {
	if !info.Mode().IsRegular() { // to open a pipe would wait for ever
		return backup.Head{}, errors.New("it is not a regular file")
	}
	file, err := os.Open(d.path(info.Name()))
	if err != nil {
		return backup.Head{}, err
	}
	defer file.Close()
	return backup.ReadHead(interruptible{ctx, file}, info.Size())
}

func (d backupDirectory) rename(_ context.Context, info fs.FileInfo, to string) error {
	return os.Rename(d.path(info.Name()), d.path(to))
}

func (d backupDirectory) Place() place.Place { return place.Dir(d) }

// mountPoint gives the root of the file system that has path, or that would get it. It is empty if that
// cannot be found out.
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
