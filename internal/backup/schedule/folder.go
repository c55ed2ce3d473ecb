package schedule

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/internal/backup/backupfiles"
	"parley/internal/backup/backuplog"
	"parley/internal/backup/objstore"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/server/remembered"
	"parley/internal/text/textformat"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

// Folder is one server's view of the directory or bucket that holds its scheduled backups. Other servers and
// clusters may share the folder, so each backup is named after its cluster, server and time.
type Folder struct {
	store            objstore.Store
	data             DataDir
	isFormerLocation bool // the server no longer writes backups here
	home             *serverdir.Home
	prefix           string // name prefix of this server's backups
	// clusterByPrefix maps backup name prefixes to cluster IDs. It has this server's prefix, and those that its data
	// directory had before a recover.
	clusterByPrefix map[string]string

	ownBackups []*backupFile // backups with a prefix in clusterByPrefix, newest first
	// inheritedBackups lists other backups of the clusters that this one was restored from, and backups from before a
	// rollback.
	inheritedBackups []string
	allBackupNames   []string                  // all backups in the folder
	manifests        map[string]objstore.Entry // by backup name

	Leftovers     []Leftover      // backups that no schedule will prune
	isUnencrypted map[string]bool // cached by findLeftovers, by backup name

	serversWithSegments   []backuplog.ServerID // the servers that have segments of continuous backup here
	skippedServerListings int                  // consecutive listings that have not refreshed serversWithSegments
	hasAbandonedSegments  bool                 // some of this server's segments were abandoned by a rollback
	pinnedBackups         []string             // the backups that those segments start from
	neededBackups         []string             // see backuplog.PrunePlan.Needed
}

// backupFile is a file whose name identifies it as one of this server's backups.
type backupFile struct {
	name, prefix string
	nameTime     time.Time // the time in the file's name
	info         objstore.Entry

	// verifiedAt is when the file was last verified. It is zero if the file has not been verified since it last changed.
	verifiedAt             time.Time
	head                   backup.Head
	verifyErr              error // why verification failed
	needsReverification    bool  // it must be verified again
	mayBelongToOtherServer bool  // may belong to another server, so it is never pruned

	recipients   string                     // fingerprint of the recipients; empty if unencrypted
	missingFiles backupfiles.MissingSummary // attachments that the shared folder is missing
}

// KeepEarlierBackupsKey is the remembered setting that stops a server from deleting backups made before a recover.
const KeepEarlierBackupsKey = "spare-earlier-backups"

func newFolder(dir string, data DataDir, home *serverdir.Home) *Folder {
	f := &Folder{store: bucket.OpenStore(dir, data.Path), data: data, home: home, prefix: Prefix(home)}
	f.clusterByPrefix = map[string]string{f.prefix: hex.EncodeToString(home.Cluster[:])}
	// In a bucket, the backups of earlier clusters are never pruned.
	if f.directory() == "" {
		return f
	}
	if r, err := remembered.Load(data.Path); err != nil || r[KeepEarlierBackupsKey] != "" {
		return f
	}
	// On error, earlier backups are only reported and never deleted.
	entries, _ := os.ReadDir(data.Path)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), "before-recover-") {
			if old, err := serverdir.LoadHome(filepath.Join(data.Path, e.Name())); err == nil {
				f.clusterByPrefix[Prefix(old)] = hex.EncodeToString(old.Cluster[:])
			}
		}
	}
	return f
}

func (f *Folder) backupNameAt(at time.Time) string {
	return f.prefix + at.UTC().Format(backupTimeLayout) + ".backup"
}

// Path returns the path or URL of a file in the folder.
func (f *Folder) Path(name string) string { return f.store.Path(name) }

// Traits describes the folder's storage.
func (f *Folder) Traits() objstore.Traits { return f.store.Traits() }

// directory returns the folder's place in this machine's file system, or "" if it has none.
func (f *Folder) directory() string { return f.store.Traits().Directory }

func (f *Folder) isMetered() bool { return f.store.Traits().IsMetered }

func (f *Folder) attachmentFolder() backupfiles.Folder {
	return backupfiles.Folder{Store: f.store, Prefix: f.prefix}
}

// find returns the backup with the given name, or nil.
func (f *Folder) find(name string) *backupFile {
	for _, b := range f.ownBackups {
		if b.name == name {
			return b
		}
	}
	return nil
}

// list refreshes the folder's listing. It keeps the verification results of unchanged files.
func (f *Folder) list(ctx context.Context) error {
	entries, err := f.store.List(ctx, "")
	var owners []backuplog.ServerID
	if slices.ContainsFunc(entries, func(e objstore.Entry) bool { return e.Name == backuplog.FolderName }) && err == nil {
		owners, err = f.listServersWithSegments(ctx)
	}
	if objstore.IsServiceError(err) { // keep the old listing: an unreachable bucket has lost nothing
		return err
	}
	known := map[string]*backupFile{}
	manifests := map[string]objstore.Entry{}
	for _, e := range entries {
		if name, is := strings.CutSuffix(e.Name, backupfiles.ManifestSuffix); is {
			manifests[name] = e
		}
	}
	for _, b := range f.ownBackups {
		if manifests[b.name] == f.manifests[b.name] { // a changed manifest requires verifying again
			known[b.name] = b
		}
	}
	f.ownBackups = nil
	f.inheritedBackups = nil
	f.allBackupNames = nil
	f.manifests = manifests
	f.serversWithSegments = owners
	for _, e := range entries {
		if strings.HasSuffix(e.Name, ".backup") {
			f.allBackupNames = append(f.allBackupNames, e.Name)
		}
		f.classifyEntry(e, known[e.Name])
	}
	slices.SortFunc(f.ownBackups, f.newestFirst)
	return err
}

// listServersWithSegments returns the servers that have segments in this location. To save paid requests, it usually
// reuses the previous result once that includes this server, unless a leftover may have been deleted.
func (f *Folder) listServersWithSegments(ctx context.Context) ([]backuplog.ServerID, error) {
	const maxReuses = 5
	isSettled := slices.Contains(f.serversWithSegments, f.shipperID()) && len(f.Leftovers) == 0
	if f.isMetered() && isSettled && f.skippedServerListings < maxReuses {
		f.skippedServerListings++
		return f.serversWithSegments, nil
	}
	f.skippedServerListings = 0
	return backuplog.Servers(ctx, f.store)
}

// classifyEntry uses a file's name to list it as one of this server's backups, or as one inherited from before a
// restore or rollback. known is the same file in the previous listing, or nil.
func (f *Folder) classifyEntry(e objstore.Entry, known *backupFile) {
	parts := backupName.FindStringSubmatch(strings.Replace(e.Name, PreRollbackSuffix, ".backup", 1))
	if parts == nil {
		return
	}
	prefix := parts[1]
	cluster := parts[2]
	date := parts[3]
	isOwn := f.clusterByPrefix[prefix] != "" && !strings.HasSuffix(e.Name, PreRollbackSuffix)
	if !isOwn {
		if _, ofAncestor := f.findAncestorCluster(cluster); ofAncestor || prefix == f.prefix {
			f.inheritedBackups = append(f.inheritedBackups, e.Name)
		}
		return
	}
	at, err := time.Parse(backupTimeLayout, date)
	if err != nil { // not a name that a server generates
		return
	}
	if known == nil || known.info != e {
		known = &backupFile{name: e.Name, prefix: prefix, nameTime: at, info: e}
	}
	f.ownBackups = append(f.ownBackups, known)
}

// findAncestorCluster finds a cluster that this one was restored or recovered from, by a prefix of its ID.
func (f *Folder) findAncestorCluster(id string) (serverdir.Ancestor, bool) {
	for _, a := range f.home.Ancestors {
		if strings.HasPrefix(a.Cluster, id) {
			return a, true
		}
	}
	return serverdir.Ancestor{}, false
}

// verify checks that a backup file is intact and is the backup that its name claims, and records the result. It doesn't
// repeat the test restore that ran when the backup was created.
func (f *Folder) verify(ctx context.Context, b *backupFile, now time.Time) {
	b.verifiedAt = now
	b.needsReverification = false
	b.mayBelongToOtherServer = false
	b.recipients = ""
	b.head, b.verifyErr = readBackupHead(ctx, f.store, b.info)
	if b.verifyErr != nil && !b.info.Folder && !b.info.IsArchived && !objstore.IsServiceError(b.verifyErr) {
		f.verifyEncrypted(ctx, b)
	}
	if b.verifyErr != nil {
		if objstore.IsServiceError(b.verifyErr) && !errors.Is(b.verifyErr, objstore.ErrArchived) {
			b.verifiedAt = time.Time{}
		}
		return
	}
	switch h := &b.head; {
	case h.Cluster != f.clusterByPrefix[b.prefix] || !strings.HasSuffix(b.prefix, "-"+h.Node+"-"):
		b.mayBelongToOtherServer = true
		b.verifyErr = fmt.Errorf("it contains a backup of server %q of cluster %.8q", h.Node, h.Cluster)
	case h.Taken.Before(b.nameTime):
		b.verifyErr = fmt.Errorf("it contains an older backup, from %s", h.Taken.Format(time.RFC3339))
	}
}

// verifyEncrypted checks a file against its manifest, if it is encrypted.
func (f *Folder) verifyEncrypted(ctx context.Context, b *backupFile) {
	m, err := f.attachmentFolder().CheckEncrypted(ctx, b.name)
	switch {
	case errors.Is(err, backupfiles.ErrCorrupt) || objstore.IsServiceError(err):
		b.verifyErr = err
	case err != nil: // it may still be restorable with the key
		b.verifyErr = err
		b.mayBelongToOtherServer = true
	case m != nil:
		b.head = backup.Head{Cluster: m.Cluster, Node: m.Node, Taken: m.Taken, Index: m.Index}
		b.recipients = m.Recipients
		b.verifyErr = nil
	}
}

// checkFiles records which attachments are missing for each of the given backups that is intact.
func (f *Folder) checkFiles(ctx context.Context, shared backupfiles.Folder, backups []*backupFile, now time.Time) error {
	var names []string
	for _, b := range backups {
		if b.isIntact(now) {
			names = append(names, b.name)
		}
	}
	lacking, err := shared.CheckAttachments(ctx, names...)
	if err != nil {
		return err
	}
	for _, b := range backups {
		b.missingFiles = lacking[b.name]
	}
	return nil
}

// listAndVerify lists and verifies the server's backups, for a command. If files is set, it also verifies attachments:
// all of them in a directory, and a sample in a bucket.
func (f *Folder) listAndVerify(ctx context.Context, files bool) error {
	if err := f.list(ctx); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, b := range f.ownBackups {
		f.verify(ctx, b, time.Now())
	}
	if !files {
		return ctx.Err()
	}
	shared := f.attachmentFolder()
	shared.Versions = loadVersions(f.data.Path)
	shared.Recheck = slices.Clone
	if f.isMetered() {
		shared.Recheck = sampleForRecheck
	}
	return f.checkFiles(ctx, shared, f.ownBackups, time.Now())
}

// problem returns the reason why a backup is not good, or "" if no problem is known. It defines "good" for the status
// report and all commands.
func (b *backupFile) problem(now time.Time) string {
	if why := b.fileProblem(now); why != "" || b.missingFiles.Files == 0 {
		return why
	}
	return fmt.Sprintf("it is missing %s: %s", textformat.FilesAndBytes(b.missingFiles.Files, b.missingFiles.Bytes),
		b.missingFiles.Example)
}

const noLongerExists = "it no longer exists"

// fileProblem is like problem, but ignores attachments.
func (b *backupFile) fileProblem(now time.Time) string {
	switch {
	case b == nil:
		return noLongerExists
	case b.verifyErr != nil:
		return b.verifyErr.Error()
	case b.nameTime.After(now):
		return "it is dated in the future: check the clock"
	}
	return ""
}

func (b *backupFile) isGood(now time.Time) bool {
	return b.problem(now) == "" && !b.verifiedAt.IsZero()
}

// isIntact reports whether a backup is good, ignoring its attachments. The schedule is based on intact backups. All
// backups share their attachments, so a folder without space for them would otherwise keep receiving new backups and
// never be pruned.
func (b *backupFile) isIntact(now time.Time) bool {
	return b.fileProblem(now) == "" && !b.verifiedAt.IsZero()
}

// newestGood returns this server's newest good backup of the current cluster, or nil.
func (f *Folder) newestGood(now time.Time) *backupFile {
	for _, b := range f.ownBackups {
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
func (f *Folder) protectedPrefixes() map[string]bool {
	spared := map[string]bool{}
	for _, b := range f.ownBackups {
		fork, _ := f.findAncestorCluster(f.clusterByPrefix[b.prefix])
		if b.prefix != f.prefix &&
			(b.verifiedAt.IsZero() || b.head.Index > fork.Index || b.nameTime.After(time.UnixMilli(int64(f.home.Epoch)))) {
			spared[b.prefix] = true
		}
	}
	for _, owner := range f.serversWithSegments {
		spared[owner.Prefix()] = owner != f.shipperID()
	}
	return spared
}

// renameBackup renames a backup. It copies any manifest first, so that the backup is never without one.
func (f *Folder) renameBackup(ctx context.Context, b *backupFile, to string) error {
	if manifest, has := f.manifests[b.name]; has {
		if err := objstore.Copy(
			ctx, f.store, b.name+backupfiles.ManifestSuffix, to+backupfiles.ManifestSuffix, manifest.Size,
		); err != nil {
			return err
		}
	}
	if err := f.store.Rename(ctx, b.info, to); err != nil {
		return err
	}
	return f.removeManifest(ctx, b.name)
}

// delete removes a backup, and then its manifest.
func (f *Folder) delete(ctx context.Context, name string) error {
	if err := f.store.Remove(ctx, name); err != nil {
		return err
	}
	return f.removeManifest(ctx, name)
}

// removeManifest drops a deleted backup from f.allBackupNames and deletes its manifest.
func (f *Folder) removeManifest(ctx context.Context, name string) error {
	f.allBackupNames = slices.DeleteFunc(f.allBackupNames, func(n string) bool { return n == name })
	if _, has := f.manifests[name]; !has {
		return nil
	}
	delete(f.manifests, name)
	return f.store.Remove(ctx, name+backupfiles.ManifestSuffix)
}

// removeOrphanedManifests deletes this server's manifests that have no backup. It does nothing if one of them might
// belong to a renamed backup.
func (f *Folder) removeOrphanedManifests(ctx context.Context) {
	if slices.ContainsFunc(f.allBackupNames, func(name string) bool {
		return !backupName.MatchString(name) && f.manifests[name].Size == 0
	}) {
		return
	}
	for name := range f.manifests {
		if strings.HasPrefix(name, f.prefix) && !slices.Contains(f.allBackupNames, name) {
			_ = f.removeManifest(ctx, name) // a leftover manifest is harmless
		}
	}
}

// deleteUnusedFiles deletes the attachments that no backup refers to, and the unfinished work of removed servers. owner
// identifies the caller among the servers that share the folder.
func (f *Folder) deleteUnusedFiles(ctx context.Context, owner string) error {
	shared := backupfiles.Folder{Store: f.store, Prefix: owner, Removed: f.removedServers()}
	if f.directory() != "" {
		entries, _ := os.ReadDir(f.Path("")) // Sweep reports the error
		for _, e := range entries {
			if name, hidden := strings.CutPrefix(e.Name(), "."); hidden && strings.HasSuffix(name, "-work") &&
				(shared.Removed(name) || name == owner+"work") {
				if err := os.RemoveAll(f.Path(e.Name())); err != nil {
					return err
				}
			}
		}
	}
	return shared.Sweep(ctx)
}

// statusNotes describes the backups that an operator might wrongly assume to be good or to have been deleted.
func (f *Folder) statusNotes(now time.Time) (notes []string) {
	var bad []string
	for _, b := range f.ownBackups {
		if why := b.problem(now); why != "" {
			bad = append(bad, fmt.Sprintf("%s cannot be used: %s", f.Path(b.name), why))
		}
	}
	if len(bad) > 0 {
		notes = append(notes, bad[0]+textformat.AndMore(len(bad)-1))
	}
	if f.Traits().KeepsDeleted {
		notes = append(notes, KeptBackupsWarning)
	}
	return append(notes, f.leftoverNotes()...)
}

// newestFirst orders backups by descending time. Within the same second, the current cluster's backup counts as newer
// than one from before a recover.
func (f *Folder) newestFirst(a, b *backupFile) int {
	byCluster := cmp.Compare(a.name, b.name)
	switch f.prefix {
	case a.prefix:
		byCluster = -1
	case b.prefix:
		byCluster = 1
	}
	return cmp.Or(b.nameTime.Compare(a.nameTime), byCluster)
}
