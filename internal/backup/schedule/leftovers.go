package schedule

import (
	"bytes"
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

	"parley/internal/backup/backupfiles"
	"parley/internal/backup/objstore"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/textformat"
	"parley/realnet"
)

// Leftover is a backup that an operator may assume to be gone, but that still contains data erased since.
// parleyd status reports it, and parleyd backup delete removes it. Servers never delete one automatically, because it
// may hold the only copy of some data.
type Leftover struct {
	Kind          *LeftoverKind
	Name          string
	IsUnencrypted bool // unencrypted, although new backups are encrypted
}

// LeftoverKind is a reason why no schedule prunes a backup.
type LeftoverKind struct {
	Flag        string // of parleyd backup delete
	Description string
}

// The kinds of leftover backups.
var (
	LeftoverRemovedServer = &LeftoverKind{"removed-servers", "backups of servers that were removed or replaced"}
	LeftoverFormerFolder  = &LeftoverKind{"former-folders", "backups in a folder that this server no longer uses"}
	LeftoverBeforeRestore = &LeftoverKind{"before-restore", "backups from before a restore, recover or rollback"}
	LeftoverRenamed       = &LeftoverKind{"renamed", "backups that were renamed or made by hand"}
	LeftoverUnchecked     = &LeftoverKind{"unchecked", "encrypted backups without a valid manifest"}
	LeftoverUnencrypted   = &LeftoverKind{"unencrypted", "backups from before backup-recipient was set"}

	LeftoverKinds = []*LeftoverKind{LeftoverRemovedServer, LeftoverFormerFolder, LeftoverBeforeRestore,
		LeftoverRenamed, LeftoverUnchecked, LeftoverUnencrypted}
)

// removedServers returns a predicate for names that start with the prefix of a server that was removed from the
// cluster.
func (f *Folder) removedServers() func(name string) bool {
	// Reload the configuration, because the cached one has the membership from when the server started.
	home, unknown := realnet.LoadHome(f.data.Path)
	return func(name string) bool {
		rest, ours := strings.CutPrefix(name, clusterPrefix(f.home))
		node, _, _ := strings.Cut(rest, "-")
		id, err := realnet.ParseNode(node)
		namesServer := ours && err == nil
		return namesServer && unknown == nil && id != home.ID && home.Configuration().Removed(id)
	}
}

// findLeftovers determines which of the listed backups no schedule will prune, and why. encrypts is true if new backups
// are encrypted.
func (f *Folder) findLeftovers(ctx context.Context, encrypts bool) {
	f.Leftovers = nil
	spared := f.protectedPrefixes()
	removed := f.removedServers()
	known := f.isUnencrypted
	f.isUnencrypted = map[string]bool{}
	isPlain := func(name string) bool {
		if plain, asked := known[name]; asked {
			f.isUnencrypted[name] = plain
		} else if is, err := f.attachmentFolder().IsEncrypted(ctx, name); err == nil {
			f.isUnencrypted[name] = !is
		}
		return f.isUnencrypted[name]
	}
	for _, name := range f.names {
		var kind *LeftoverKind
		switch b := f.find(name); {
		case slices.Contains(f.inherited, name) || (b != nil && spared[b.prefix]):
			kind = LeftoverBeforeRestore
		case removed(name):
			kind = LeftoverRemovedServer
		case !backupName.MatchString(strings.Replace(name, PreRollbackSuffix, ".backup", 1)):
			kind = LeftoverRenamed
		case b == nil:
			// This is another server's backup, which that server prunes.
		case f.isFormer:
			kind = LeftoverFormerFolder
		case errors.Is(b.readErr, backupfiles.ErrNoManifest):
			kind = LeftoverUnchecked
		case encrypts && !b.isForeign && isPlain(name):
			kind = LeftoverUnencrypted
		}
		if kind != nil {
			f.Leftovers = append(f.Leftovers, Leftover{kind, name, encrypts && isPlain(name)})
		}
	}
	f.findLogLeftovers(removed)
	if f.isFormer && len(f.names) == 0 && f.attachmentFolder().HasFiles(ctx) {
		f.Leftovers = append(f.Leftovers, Leftover{Kind: LeftoverFormerFolder, Name: backupfiles.FolderName})
	}
}

// leftoverNotes returns one status note for each kind of leftover in the folder.
func (f *Folder) leftoverNotes() (notes []string) {
	for _, kind := range LeftoverKinds {
		list := slices.DeleteFunc(slices.Clone(f.Leftovers), func(l Leftover) bool { return l.Kind != kind })
		if len(list) == 0 {
			continue
		}
		names := f.Path(list[0].Name) + textformat.AndMore(len(list)-1)
		text := fmt.Sprintf("%s are not pruned automatically, so they keep erased data: %s", kind.Description, names)
		if kind == LeftoverUnencrypted {
			text = "unencrypted backups remain until they are pruned: " + names
		} else if plain := slices.DeleteFunc(list, func(l Leftover) bool { return !l.IsUnencrypted }); len(plain) > 0 {
			text += fmt.Sprintf(", %d of them unencrypted", len(plain))
		}
		notes = append(notes,
			text+". To list and delete them:  "+f.data.Command("parleyd backup delete")+" --"+kind.Flag)
	}
	return notes
}

// FormerFoldersFile is a file in the data directory that lists, one per line, the directories and buckets that the
// server used to write backups to.
const FormerFoldersFile = "former-backup-folders"

// FormerLocations returns the directories and buckets that a server used to write backups to.
func FormerLocations(data string) []string {
	text, _ := os.ReadFile(filepath.Join(data, FormerFoldersFile)) // most servers have no such file
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' || r == '\r' || r == '\ufeff' })
}

func saveFormerFolder(data DataDir, dir string) error {
	dirs := FormerLocations(data.Path)
	// Don't record the default folder, which is always checked and moves with the data directory.
	if slices.Contains(dirs, dir) || dir == data.DefaultFolder {
		return nil
	}
	text := strings.Join(append(dirs, dir), "\n") + "\n"
	return objstore.Dir(data.Path).Put(context.Background(), FormerFoldersFile, int64(len(text)), strings.NewReader(text))
}

// formerFolders returns the backup folders that the plan no longer uses, with their leftovers. unlisted has a warning
// for each folder that can't be read.
func formerFolders(
	ctx context.Context, data DataDir, home *realnet.Home, plan Plan,
) (folders []*Folder, unlisted []string) {
	// Until the new folder has a backup, the old backups are the only ones and don't count as leftovers.
	if plan.Dir != "" && plan.last == "" {
		return nil, nil
	}
	for i, dir := range append([]string{data.DefaultFolder}, FormerLocations(data.Path)...) {
		if dir == plan.Dir {
			continue
		}
		f := newFolder(dir, data, home)
		if err := f.list(ctx); err != nil {
			if i > 0 && !errors.Is(err, fs.ErrNotExist) {
				unlisted = append(unlisted,
					fmt.Sprintf("%s may still hold old backups: %v. If they are gone, delete its line in %s",
						dir, err, filepath.Join(f.data.Path, FormerFoldersFile)))
			}
			continue
		}
		inUse := func(b *backupFile) bool {
			return (b.name == plan.last || (b.prefix == f.prefix && b.name > plan.last)) &&
				!f.differsFrom(ctx, newFolder(plan.Dir, data, home), b.name)
		}
		// This is the current backup folder under another path.
		if plan.Dir != "" && slices.ContainsFunc(f.files, inUse) {
			continue
		}
		f.isFormer = true
		f.findLeftovers(ctx, plan.recipient != "")
		folders = append(folders, f)
	}
	return folders, unlisted
}

// differsFrom reports whether two folders certainly hold different backups under the same name, which happens if both
// were made in the same second. Paths and inodes are unreliable, because one folder may be mounted twice. It compares
// the files' first bytes instead, since each backup starts with a random key.
func (f *Folder) differsFrom(ctx context.Context, other *Folder, name string) bool {
	var starts [2][]byte
	for i, folder := range []*Folder{f, other} {
		r, err := folder.store.Get(ctx, name)
		if err != nil {
			return false
		}
		starts[i], err = io.ReadAll(io.LimitReader(r, 16<<10))
		if errors.Join(err, r.Close()) != nil {
			return false
		}
	}
	return !bytes.Equal(starts[0], starts[1])
}

// watchFormerFolders keeps LeftoverBackups up to date. It runs separately from the scheduler, so that a hung old disk
// doesn't delay backups.
func (s *Service) watchFormerFolders(ctx context.Context) {
	data := s.cfg.Data
	var lookedWith Plan
	var lookAt time.Time
	for home, err := realnet.LoadHome(data.Path); err == nil; {
		select {
		case <-time.After(2 * time.Second):
		case <-ctx.Done():
			return
		}
		plan, damaged := LoadPlan(data, nil)
		if damaged != nil || (plan == lookedWith && time.Now().Before(lookAt)) {
			continue
		}
		folders, notes := formerFolders(ctx, data, home, plan)
		for _, f := range folders {
			notes = append(notes, f.leftoverNotes()...)
		}
		notes = append(notes, withheldNotes(data, plan)...)
		for i := range notes {
			notes[i] = textformat.OneLine(notes[i])
		}
		s.leftovers.Store(&notes)
		lookedWith = plan
		if slices.ContainsFunc(FormerLocations(data.Path), bucket.IsURL) {
			lookAt = time.Now().Add(bucketScanInterval)
		}
	}
}

// LeftoverBackups returns the status notes about backups in former folders. It implements ServerConfig.LeftoverBackups.
func (s *Service) LeftoverBackups() []string {
	if notes := s.leftovers.Load(); notes != nil {
		return *notes
	}
	return nil
}
