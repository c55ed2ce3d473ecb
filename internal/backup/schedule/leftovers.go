package schedule

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/internal/backup/backupfiles"
	"parley/internal/text/textformat"
	"parley/realnet/serverdir"
)

// Leftover is a backup that an operator may assume to be gone, but that still contains data erased since.
// parleyd status reports it, and parleyd backup delete removes it. It may hold the only copy of some data, so a server
// deletes only the kind LeftoverFormerFolder, once newer backups have replaced it.
type Leftover struct {
	Kind          *LeftoverKind
	Name          string
	IsUnencrypted bool // unencrypted, although new backups are encrypted
}

// LeftoverKind is a reason why no schedule prunes a backup.
type LeftoverKind struct {
	Flag        string // the flag of parleyd backup delete that selects this kind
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
	// LeftoverBeyondKeep causes no status note, because the server prunes these backups when their retention period has
	// passed.
	LeftoverBeyondKeep = &LeftoverKind{"beyond-keep", "backups beyond the newest backup-keep whose period has not passed"}

	LeftoverKinds = []*LeftoverKind{LeftoverRemovedServer, LeftoverFormerFolder, LeftoverBeforeRestore,
		LeftoverRenamed, LeftoverUnchecked, LeftoverUnencrypted, LeftoverBeyondKeep}
)

// removedServers returns a predicate for names that start with the prefix of a server that was removed from the
// cluster.
func (f *Folder) removedServers() func(name string) bool {
	// Reload the configuration, because the cached one has the membership from when the server started.
	home, unknown := serverdir.LoadHome(f.data.Path)
	return func(name string) bool {
		rest, ours := strings.CutPrefix(name, clusterPrefix(f.home))
		node, _, _ := strings.Cut(rest, "-")
		id, err := serverdir.ParseNode(node)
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
	for _, name := range f.allBackupNames {
		var kind *LeftoverKind
		switch b := f.find(name); {
		case slices.Contains(f.inheritedBackups, name) || (b != nil && spared[b.prefix]):
			kind = LeftoverBeforeRestore
		case removed(name):
			kind = LeftoverRemovedServer
		case !backupName.MatchString(strings.Replace(name, PreRollbackSuffix, ".backup", 1)):
			kind = LeftoverRenamed
		case b == nil:
			// This is another server's backup, which that server prunes.
		case f.isFormerLocation:
			kind = LeftoverFormerFolder
		case errors.Is(b.verifyErr, backupfiles.ErrNoManifest):
			kind = LeftoverUnchecked
		case encrypts && !b.mayBelongToOtherServer && isPlain(name):
			kind = LeftoverUnencrypted
		}
		if kind != nil {
			f.Leftovers = append(f.Leftovers, Leftover{kind, name, encrypts && isPlain(name)})
		}
	}
	f.findLeftoverSegments(removed)
	if f.isFormerLocation && len(f.allBackupNames) == 0 && f.attachmentFolder().HasFiles(ctx) {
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
		text := kind.Description + " are not pruned automatically, so they keep erased data"
		if kind == LeftoverRemovedServer && !f.watchesRemovedServers() {
			text += ", and no server checks them"
		}
		text += ": " + names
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
