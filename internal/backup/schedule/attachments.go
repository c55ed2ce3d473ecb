package schedule

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"parley/core/chat"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/localdisk"
	"parley/internal/backup/objstore"
	"parley/internal/textformat"
	"parley/realnet"
)

// attachmentCheck is the result of the scheduler's last check of the shared attachment folder.
type attachmentCheck struct {
	backupName string    // the latest backup at the time of the check
	readAt     time.Time // when that backup had last been verified
	problem    string

	retryAt time.Time // when the result expires
}

// checkAttachments checks that the shared folder has the attachments of the backups. It runs whenever the latest backup
// has been reread or the previous result has expired.
func (s *scheduler) checkAttachments(ctx context.Context) {
	last := s.folder.find(s.plan.last)
	if !last.isIntact(s.now()) {
		s.lastFileCheck = attachmentCheck{}
		return
	}
	if last.name == s.lastFileCheck.backupName && last.readAt.Equal(s.lastFileCheck.readAt) &&
		s.now().Before(s.lastFileCheck.retryAt) {
		return
	}
	defer s.warnIfSlow(last.info.Size, s.plan.Dir+" does not answer")()
	err := s.folder.checkFiles(ctx, nil, s.now())
	if ctx.Err() != nil {
		return
	}
	known := attachmentCheck{backupName: last.name, readAt: last.readAt, retryAt: s.now().Add(attachmentCheckInterval)}
	if err != nil {
		known.problem = "the files of the latest backup cannot be listed: " + err.Error()
		known.retryAt = s.now().Add(bucketRetryInterval)
	} else if l := last.missingFiles; l.Files > 0 {
		known.problem = fmt.Sprintf("the latest backup lacks %s: %s",
			textformat.FilesAndBytes(l.Files, l.Bytes), s.explainMissingFiles(l.Bytes))
	}
	if known.problem != "" && known.problem != s.lastFileCheck.problem {
		s.log.Warn(known.problem)
	}
	s.lastFileCheck = known
}

// explainMissingFiles returns the likely reason why attachments totalling the given size are missing from the folder,
// and the remedy.
func (s *scheduler) explainMissingFiles(bytes int64) string {
	const elsewhere = "Make room, or start the server once with --backups DIR on another disk, or with --backups URL of a bucket"
	free, known := s.freeSpace(s.plan.Dir)
	reserved := localdisk.ReservedSpace(s.plan.Dir, s.data.Path, s.settings())
	switch {
	case s.folder.directory() == "" || !known || bytes <= free-reserved:
		return s.plan.Dir +
			" had no room or has lost them, or no server with a copy answered. The next backup tries again"
	case localdisk.OnServersDisk(s.plan.Dir, s.data.Path):
		return s.plan.Dir + " is on the server's own disk, and the chat needs the room that is left there. " + elsewhere
	}
	return s.plan.Dir + " has no room for them. " + elsewhere
}

// sweepFiles deletes the attachments that only the pruned backups needed.
func (s *scheduler) sweepFiles(ctx context.Context) {
	var bytes int64
	for _, b := range s.folder.files {
		bytes += b.info.Size
	}
	defer s.warnIfSlow(bytes, s.plan.Dir+" does not answer")()
	if err := s.folder.deleteUnusedFiles(ctx, s.folder.prefix); err != nil && ctx.Err() == nil {
		s.lastErr = fmt.Errorf("the files of old backups pile up: %w", err)
		s.log.Error("the files of old backups cannot be deleted", "err", err)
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

// recheckDays is the interval at which each attachment copy in a backup directory is hashed again. It is prime, so that
// any schedule eventually covers every day of the cycle.
const recheckDays = 31

// SharedFolder returns the attachment folder to which a new backup of the server in data adds its copies. On a disk,
// they leave enough free space for the next backup's rows, and for a server on the same disk.
func SharedFolder(
	store objstore.Store, data string, home *realnet.Home, settings chat.Settings, base string,
) backupfiles.Folder {
	shared := backupfiles.Folder{Store: store, Prefix: Prefix(home), Base: base, Recheck: sampleForRecheck}
	if dir := store.Traits().Directory; dir != "" {
		reserved := localdisk.ReservedSpace(dir, data, settings)
		shared.Fits = func(size int64) bool {
			free, known := realnet.FreeSpace(dir)
			return !known || size <= free-reserved
		}
		day := uint64(time.Now().Unix() / (24 * 60 * 60))
		shared.Recheck = func(copies []chat.File) []chat.File {
			return slices.DeleteFunc(copies, func(f chat.File) bool { return (uint64(f.ID)+day)%recheckDays != 0 })
		}
	} else if base != "" {
		shared.Recheck = nil
	}
	return shared
}
