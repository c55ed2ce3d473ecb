package schedule

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/objstore"
	"parley/realnet/serverdir"
)

// This file lets commands list, check and delete a server's backups, whether or not the server is running.

// CheckResult is the result of checking one backup.
type CheckResult struct {
	Name         string
	Problem      string // empty if the backup is good
	Recipients   string // fingerprint of the encryption keys; empty if unencrypted
	MissingFiles []chat.FileID
	IsNewDamage  bool // the server doesn't know about this problem yet
}

// Check verifies the server's backups in the plan's location, newest first. hasGood is true if the current cluster has
// a good one.
func Check(ctx context.Context, data DataDir, home *serverdir.Home, plan Plan) (list []CheckResult, hasGood bool, err error) {
	f := newFolder(plan.Dir, data, home)
	if err := f.listAndVerify(ctx, true); err != nil {
		return nil, false, err
	}
	now := time.Now()
	l, _ := loadLedger(data.Path)
	for _, b := range f.ownBackups {
		list = append(list, CheckResult{b.name, b.problem(now), b.recipients, b.missingFiles.IDs, l.lacksReportedDamage(b)})
	}
	return list, f.newestGood(now) != nil, nil
}

// Inventory is the result of TakeInventory.
type Inventory struct {
	Folders  []*Folder // the former folders, followed by the current one
	Unlisted []string  // a warning for each former folder that can't be read
	// HasGood is true if the current folder has a good backup.
	HasGood bool
	// IsUnencrypted is true if the newest such backup is not encrypted, although new backups are.
	IsUnencrypted bool
}

// TakeInventory finds the leftovers in a server's current and former folders. Unless withFiles is set, a backup counts
// as good whatever the state of its attachments.
func TakeInventory(
	ctx context.Context, data DataDir, home *serverdir.Home, plan Plan, withFiles bool,
) (found Inventory, err error) {
	found.Folders, found.Unlisted = formerFolders(ctx, data, home, plan)
	if plan.Dir == "" {
		return found, nil
	}
	f := newFolder(plan.Dir, data, home)
	if err := f.listAndVerify(ctx, withFiles); err != nil {
		return found, err
	}
	if _, err := f.findAbandonedSegments(ctx); err != nil {
		return found, err
	}
	f.findLeftovers(ctx, plan.recipient != "")
	f.findSurplusBackups(plan)
	if b := f.newestGood(time.Now()); b != nil {
		found.HasGood = true
		found.IsUnencrypted = f.isUnencrypted[b.name]
		// Skip a former backup folder that is really the current one under another path.
		found.Folders = slices.DeleteFunc(found.Folders, func(former *Folder) bool {
			return former.find(b.name) != nil && !former.differsFrom(ctx, f, b.name)
		})
	}
	found.Folders = append(found.Folders, f)
	return found, nil
}

// findSurplusBackups adds to the leftovers the backups that exceed backup-keep and remain only because their retention
// period hasn't passed. A command can't tell which backups the segments start from. It therefore assumes that segments
// start from each on-demand backup, and that an abandoned branch needs all backups.
func (f *Folder) findSurplusBackups(plan Plan) {
	if f.hasAbandonedSegments || !f.find(plan.lastBackup).isIntact(time.Now()) {
		return
	}
	if slices.Contains(f.serversWithSegments, f.shipperID()) {
		f.neededBackups = strings.Fields(plan.extraBackups)
	}
	for _, b := range f.surplusBackups(plan, time.Now()) {
		f.Leftovers = append(f.Leftovers, Leftover{LeftoverBeyondKeep, b.name, f.isUnencrypted[b.name]})
	}
}

// IsOfThisCluster reports whether a file's header or manifest identifies this cluster. Other clusters and programs may
// share the folder, and their files can also end in .backup.
func (f *Folder) IsOfThisCluster(ctx context.Context, name string) bool {
	entries, _ := f.store.List(ctx, "") // on error, the file is kept
	i := slices.IndexFunc(entries, func(e objstore.Entry) bool { return e.Name == name })
	if i < 0 {
		return false
	}
	b := &backupFile{name: name, info: entries[i]}
	f.verify(ctx, b, time.Now())
	return b.head.Cluster == f.clusterByPrefix[f.prefix]
}

// DeleteLeftovers deletes f.Leftovers and the attachments that no other backup needs. It calls deleted with the path of
// each leftover.
func (f *Folder) DeleteLeftovers(ctx context.Context, deleted func(path string)) error {
	if f.isFormerLocation {
		defer requestFormerFolderScan(f.data.Path)
	} else if err := announceDeletion(f.data.Path, f.Leftovers); err != nil {
		return fmt.Errorf("tell the server about the deletion: %w", err)
	}
	for _, l := range f.Leftovers {
		if l.Name == backupfiles.FolderName {
			continue
		}
		if err := f.deleteLeftover(ctx, l.Name); err != nil {
			return err
		}
		deleted(f.Path(l.Name))
	}
	owner := f.prefix
	// The server may be writing a backup here, so clean up under a different owner name, which leaves the server's
	// claim on its attachments in place.
	if !f.isFormerLocation {
		owner = "delete-" + owner
	}
	if err := f.deleteUnusedFiles(ctx, owner); err != nil {
		return fmt.Errorf("delete the files of these backups: %w", err)
	}
	return nil
}
