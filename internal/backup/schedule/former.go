package schedule

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/internal/backup/objstore/bucket"
	"parley/internal/sys/bounded"
	"parley/internal/sys/durable"
	"parley/internal/text/textfile"
	"parley/internal/text/textformat"
	"parley/realnet/serverdir"
)

// FormerFoldersFile is a file in the data directory that lists, one per line, the directories and buckets that the
// server used to write backups to.
const FormerFoldersFile = "former-backup-folders"

// FormerLocations returns the directories and buckets that a server used to write backups to.
func FormerLocations(data string) []string {
	file, _ := bounded.ReadFile(filepath.Join(data, FormerFoldersFile), bounded.Record) // most servers have no such file
	text, _ := textfile.Decode(file)                                                    // a path with a NUL byte fails when it is opened
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

func saveFormerFolder(data DataDir, dir string) error {
	dirs := FormerLocations(data.Path)
	// Don't record the default folder, which is always checked and moves with the data directory.
	if slices.Contains(dirs, dir) || dir == data.DefaultFolder {
		return nil
	}
	return writeFormerLocations(data.Path, append(dirs, dir))
}

// writeFormerLocations leaves the file readable by the server, even if a command calls it as root.
func writeFormerLocations(data string, dirs []string) error {
	return durable.ReplaceShared(filepath.Join(data, FormerFoldersFile), "."+FormerFoldersFile+".*", func(draft *os.File) error {
		_, err := draft.WriteString(strings.Join(dirs, "\n") + "\n")
		return errors.Join(err, durable.ChownToDirOwner(data, draft))
	})
}

// formerFolders returns the backup folders that the plan no longer uses, with their leftovers. unlisted has a warning
// for each folder that can't be read.
func formerFolders(
	ctx context.Context, data DataDir, home *serverdir.Home, plan Plan,
) (folders []*Folder, unlisted []string) {
	// Until the new folder has a backup, the old backups are the only ones and don't count as leftovers.
	if plan.Dir != "" && plan.lastBackup == "" {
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
			return (b.name == plan.lastBackup || (b.prefix == f.prefix && b.name > plan.lastBackup)) &&
				!f.differsFrom(ctx, newFolder(plan.Dir, data, home), b.name)
		}
		// Skip the current backup folder under another path.
		if plan.Dir != "" && slices.ContainsFunc(f.ownBackups, inUse) {
			continue
		}
		f.isFormerLocation = true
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
		starts[i], err = bounded.Head(r, 16<<10)
		if errors.Join(err, r.Close()) != nil {
			return false
		}
	}
	return !bytes.Equal(starts[0], starts[1])
}

// watchFormerFolders expires old backups and updates LeftoverBackups. It runs separately from the scheduler, so that a hung old disk
// doesn't delay backups.
func (s *Service) watchFormerFolders(ctx context.Context, log *slog.Logger) {
	for home, err := serverdir.LoadHome(s.cfg.Data.Path); err == nil; {
		select {
		case <-time.After(2 * time.Second):
		case <-ctx.Done():
			return
		}
		if plan, err := LoadPlan(s.cfg.Data, nil); err == nil {
			s.scanFormerFoldersIfDue(ctx, home, plan, time.Now(), log)
		}
	}
}

// formerFolderScan is the last scan of the former folders.
type formerFolderScan struct {
	plan           Plan
	changedAt      time.Time // of FormerFoldersFile
	nextAt         time.Time
	expiryAttempts map[string]expiryAttempt
}

// scanFormerFoldersIfDue lists buckets once per bucketScanInterval, unless the plan or FormerFoldersFile has changed.
func (s *Service) scanFormerFoldersIfDue(ctx context.Context, home *serverdir.Home, plan Plan, now time.Time, log *slog.Logger) {
	data := s.cfg.Data
	last := &s.lastFormerScan
	changedAt := formerFoldersChangedAt(data.Path)
	if plan == last.plan && changedAt.Equal(last.changedAt) && now.Before(last.nextAt) {
		return
	}
	folders, notes := formerFolders(ctx, data, home, plan)
	for _, f := range folders {
		notes = append(notes, s.expireFormerFolder(ctx, f, plan, now, last.expiryAttempts, log)...)
		notes = append(notes, f.leftoverNotes()...)
	}
	if !changedAt.Equal(formerFoldersChangedAt(data.Path)) {
		return // the notes may name backups that a command has just deleted
	}
	notes = append(notes, withheldLocationNotes(data, plan)...)
	for i := range notes {
		notes[i] = textformat.OneLine(notes[i])
	}
	s.leftoverNotes.Store(&notes)
	*last = formerFolderScan{plan: plan, changedAt: changedAt, expiryAttempts: last.expiryAttempts}
	if slices.ContainsFunc(FormerLocations(data.Path), bucket.IsURL) {
		last.nextAt = now.Add(bucketScanInterval)
	}
}

// formerFoldersChangedAt returns the modification time of FormerFoldersFile, or zero if there is none.
func formerFoldersChangedAt(data string) time.Time {
	info, err := os.Stat(filepath.Join(data, FormerFoldersFile))
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// requestFormerFolderScan tells a running server that the contents of a former folder have changed.
func requestFormerFolderScan(data string) {
	_ = os.Chtimes(filepath.Join(data, FormerFoldersFile), time.Time{}, time.Now()) // otherwise the next regular scan notices
}

// LeftoverBackups returns the status notes about backups in former folders. It implements ServerConfig.LeftoverBackups.
func (s *Service) LeftoverBackups() []string {
	if notes := s.leftoverNotes.Load(); notes != nil {
		return *notes
	}
	return nil
}
