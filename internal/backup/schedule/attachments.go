package schedule

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parley/core/chat"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/localdisk"
	"parley/internal/backup/objstore"
	"parley/internal/sys/bounded"
	"parley/internal/sys/durable"
	"parley/internal/text/textformat"
	"parley/realnet"
	"parley/realnet/serverdir"
)

// attachmentCheck is the result of the scheduler's last check of the shared attachment folder.
type attachmentCheck struct {
	backupName       string    // the latest backup at the time of the check
	backupVerifiedAt time.Time // when that backup had last been verified
	problem          string
	missingCount     int64 // how many attachments that backup lacked
	// needsRepair is true if copies were lost or found to be corrupt after that backup had been taken.
	needsRepair bool

	retryAt           time.Time // when the result expires
	olderBackupsDueAt time.Time // when the attachments of the earlier backups must be checked again
}

// copySelection selects the copies that a check reads, like backupfiles.Folder.Recheck.
type copySelection func([]chat.File) []chat.File

// checkAttachmentsIfDue runs checkAttachments if the latest backup has been reread or the previous result has expired.
// On a disk, it also reads 1/24 of the attachment copies every hour.
func (s *scheduler) checkAttachmentsIfDue(ctx context.Context) {
	last := s.folder.find(s.plan.lastBackup)
	if !last.isIntact(s.now()) {
		s.lastFileCheck = attachmentCheck{}
		return
	}
	before := s.lastFileCheck
	hour := s.now().Unix() / 3600
	from := cmp.Or(s.lastCopyCheckHour, hour)
	isFresh := last.name == before.backupName && last.verifiedAt.Equal(before.backupVerifiedAt) &&
		s.now().Before(before.retryAt)
	isReadingDue := !s.folder.isMetered() && hour > from && (before.problem == "" || !isFresh)
	if isFresh && !isReadingDue {
		return
	}
	var selection copySelection
	if isReadingDue || len(s.suspectFiles) > 0 {
		selection = func(copies []chat.File) []chat.File {
			return slices.DeleteFunc(copies, func(f chat.File) bool {
				isItsTurn := isReadingDue && (int64(f.ID%24)+23-from%24)%24 < hour-from
				return !isItsTurn && !s.suspectFiles[f.ID]
			})
		}
	}
	if !s.checkAttachments(ctx, selection) {
		return
	}
	if isReadingDue || hour < from || s.lastCopyCheckHour == 0 {
		s.lastCopyCheckHour = hour
		s.saveRereadProgress(copiesReadKey, hour)
	}
	s.suspectFiles = nil
	if s.lastFileCheck.missingCount > before.missingCount {
		s.lastFileCheck.needsRepair = true
	}
}

// checkAttachments checks that the shared folder has the attachments of the backups, and reports whether the check
// completed. The latest backup must be intact.
func (s *scheduler) checkAttachments(ctx context.Context, selection copySelection) bool {
	last := s.folder.find(s.plan.lastBackup)
	before := s.lastFileCheck
	now := s.now()
	next := attachmentCheck{backupName: last.name, backupVerifiedAt: last.verifiedAt,
		olderBackupsDueAt: now.Add(attachmentCheckInterval)}
	backups := s.folder.ownBackups
	if s.folder.isMetered() && last.name == before.backupName && now.Before(before.olderBackupsDueAt) && selection == nil {
		backups = []*backupFile{last}
		next.olderBackupsDueAt = before.olderBackupsDueAt
	}
	findings := s.versions.Findings
	err := s.findMissingFiles(ctx, backups, selection)
	if ctx.Err() != nil {
		return false
	}
	// A listing costs one request per thousand copies.
	next.retryAt = now.Add(min(recentCheckInterval*time.Duration(1+s.versions.Len()/1000), attachmentCheckInterval))
	if !s.folder.isMetered() {
		next.retryAt = now.Add(diskCheckInterval)
	} else if next.olderBackupsDueAt.Before(next.retryAt) {
		next.retryAt = next.olderBackupsDueAt
	}
	if err == nil {
		s.findLostAttachments(backups, s.versions.Findings > findings)
	}
	next.missingCount = last.missingFiles.Files
	next.needsRepair = (before.needsRepair && last.name == before.backupName) || s.versions.Findings > findings
	if err != nil {
		next.problem = "cannot check the attachments of the latest backup: " + err.Error()
		next.retryAt = s.now().Add(bucketRetryInterval)
		next.olderBackupsDueAt = time.Time{}
		next.missingCount = before.missingCount
	} else if l := last.missingFiles; l.Files > 0 {
		next.problem = fmt.Sprintf("a restore of the latest backup would lack %s: %s",
			textformat.FilesAndBytes(l.Files, l.Bytes), s.explainMissingFiles(l))
	} else {
		next.needsRepair = false
	}
	if next.problem != "" && next.problem != before.problem {
		s.log.Warn(next.problem)
	}
	s.lastFileCheck = next
	if objstore.IsMissingOrCorrupt(err) { // a backup or its manifest is corrupt
		s.reverifyBackups()
	}
	return err == nil
}

// findMissingFiles runs Folder.checkFiles under a watchdog, and saves the versions of the copies.
func (s *scheduler) findMissingFiles(ctx context.Context, backups []*backupFile, selection copySelection) error {
	warning := s.plan.Dir + " did not respond"
	done := s.warnIfSlow(backups[0].info.Size, warning)
	defer func() { done() }()
	allow := func(bytes int64) {
		done()
		done = s.warnIfSlow(backups[0].info.Size+bytes, warning)
	}
	var allBytes int64
	shared := s.folder.attachmentFolder()
	shared.Versions = s.versions
	if selection != nil {
		shared.Recheck = func(copies []chat.File) []chat.File {
			allBytes = backupfiles.Bytes(copies)
			copies = selection(copies)
			allow(backupfiles.Bytes(copies))
			return copies
		}
	}
	shared.OnFullCheck = func() {
		allow(allBytes)
		s.lastFileCheck.problem = "an attachment in " + s.plan.Dir + " is corrupt, so the server is reading all of them"
		s.publishStatus()
	}
	err := s.folder.checkFiles(ctx, shared, backups, s.now())
	if s.versions.IsEdited {
		data := s.versions.Encode()
		// If saving fails, the next check tries again. A corrupt copy is replaced only once this file lists it, and is
		// reported until then.
		s.versions.IsEdited = durable.Replace(filepath.Join(s.data.Path, versionsFile), func(draft *os.File) error {
			_, err := draft.Write(data)
			return err
		}) != nil
	}
	return err
}

// versionsFile is the file in the data directory with the backupfiles.Versions of the current location.
const versionsFile = "backup-copies"

func loadVersions(data string) *backupfiles.Versions {
	text, _ := bounded.ReadFile(filepath.Join(data, versionsFile), bounded.Journal) // without it, the next listing is trusted
	return backupfiles.DecodeVersions(text)
}

// explainMissingFiles returns the likely reason why attachments are missing from the folder, and the remedy.
func (s *scheduler) explainMissingFiles(l backupfiles.MissingSummary) string {
	const elsewhere = "Free up space, or move the backups to another disk or to S3"
	free, known := s.freeSpace(s.plan.Dir)
	reserved := localdisk.ReservedSpace(s.plan.Dir, s.data.Path, s.settings())
	switch {
	case s.folder.directory() == "" || !known || l.Bytes <= free-reserved:
		return l.Example + textformat.AndMore(int(l.Files)-1) + " in " + s.plan.Dir +
			". The next backup copies what a running server still has"
	case localdisk.OnServersDisk(s.plan.Dir, s.data.Path):
		return s.plan.Dir + " is on the server's own disk, whose remaining space is reserved for the chat. " + elsewhere
	}
	return s.plan.Dir + " does not have enough space for them. " + elsewhere
}

// deleteUnusedAttachments deletes the attachments that only the pruned backups needed.
func (s *scheduler) deleteUnusedAttachments(ctx context.Context) {
	var bytes int64
	for _, b := range s.folder.ownBackups {
		bytes += b.info.Size
	}
	defer s.warnIfSlow(bytes, s.plan.Dir+" did not respond")()
	err := s.folder.deleteUnusedFiles(ctx, s.folder.prefix)
	s.keptCopiesReason = ""
	if errors.As(err, new(*backupfiles.UnreadableBackupError)) { // the ledger reports that backup
		s.keptCopiesReason = "unused attachments are kept, because " + err.Error()
	} else if err != nil && ctx.Err() == nil {
		s.lastErr = fmt.Errorf("cannot delete the attachments of old backups: %w", err)
		s.log.Error("cannot delete the attachments of old backups", "err", err)
	}
}

// sampleForRecheck picks random copies to verify in a bucket, where downloads cost money: at most 256, totalling about
// 64 MiB.
func sampleForRecheck(copies []chat.File) []chat.File {
	rand.Shuffle(len(copies), func(i, j int) { copies[i], copies[j] = copies[j], copies[i] })
	n := 0
	for left := int64(64 << 20); n < min(len(copies), 256) && left > 0; n++ {
		left -= copies[n].Size
	}
	return copies[:n]
}

// SharedFolder returns the attachment folder to which a new backup of the server in data adds its copies. On a disk,
// they leave enough free space for the next backup's rows, and for a server on the same disk.
func SharedFolder(
	store objstore.Store, data string, home *serverdir.Home, settings chat.Settings, base string,
) backupfiles.Folder {
	shared := backupfiles.Folder{Store: store, Prefix: Prefix(home), Base: base, Recheck: sampleForRecheck,
		Versions: loadVersions(data)}
	if dir := store.Traits().Directory; dir != "" {
		reserved := localdisk.ReservedSpace(dir, data, settings)
		shared.Fits = func(size int64) bool {
			free, known := realnet.FreeSpace(dir)
			return !known || size <= free-reserved
		}
	}
	return shared
}
