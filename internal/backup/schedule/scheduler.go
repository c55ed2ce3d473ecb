package schedule

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parley/core/chat"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/localdisk"
	"parley/internal/backup/objstore"
	"parley/internal/text/textformat"
	"parley/realnet"
	"parley/realnet/serverdir"
)

// scheduler executes a Plan. Every second it scans the folder, creates a backup if one is due and publishes its
// status. A backup counts only after the scheduler has read and verified it.
type scheduler struct {
	data         DataDir
	plan         Plan
	folder       *Folder
	ledger       *backupLedger
	state        *backupState
	log          *slog.Logger
	now          func() time.Time
	createBackup func(context.Context, BackupSpec) error
	freeSpace    func(path string) (bytes int64, known bool)

	// refreshSettings fetches the cluster's latest settings, and ends the scheduler's context if they change the plan.
	refreshSettings func(context.Context)

	settings          func() chat.Settings
	isOffSiteExpected func() bool             // the setting backup-off-site
	recipients        *backupcrypt.Recipients // parsed from the plan; nil for no encryption
	sameDisk          bool                    // the folder is on the server's own disk

	savedPlan Plan  // the plan as last persisted
	saveErr   error // why the current plan couldn't be persisted
	ledgerErr error // why the ledger couldn't be saved
	lastErr   error // from the last attempt, or the pruning after it
	blockedBy error // why no attempt is possible; nil if one is

	// latestProblem is why the latest backup can't be used. It is empty again once that backup has been replaced.
	latestProblem string

	lastSegmentSurvey segmentSurvey
	segments          segmentChecks
	spotChecks        spotChecks
	lastFileCheck     attachmentCheck
	versions          *backupfiles.Versions
	// lastCopyCheckHour is the last hour, counted from 1970, in which a share of the attachment copies on a disk was
	// read. It is 0 at first.
	lastCopyCheckHour   int64
	suspectFiles        map[chat.FileID]bool // the next check reads their copies
	keptCopiesReason    string               // why unused copies were kept
	problemReport       *ProblemReport       // nil unless one is being handled
	lastProblemReportAt time.Time
	// inspectedAt is the time of the latest backup that included the integrity checks of a bucket. It is zero if the
	// next backup must include them.
	inspectedAt time.Time

	mustRetryRequestedBackup bool // a requested backup has failed, and is retried even if none is due

	retryDelay time.Duration // doubles while attempts fail or their backups disappear
	retryAt    time.Time
	nextScanAt time.Time // earliest next listing of a bucket, where requests cost money
}

const (
	maxRetryDelay = 10 * time.Minute // upper bound for retryDelay
	// maxNoQuorumRetryDelay caps the backoff while the cluster has no majority. It is shorter because those attempts
	// write nothing.
	maxNoQuorumRetryDelay = 30 * time.Second

	bucketScanInterval      = 10 * time.Minute // time between bucket listings
	bucketRetryInterval     = 30 * time.Second // time until the next listing after a failure
	attachmentCheckInterval = 6 * time.Hour    // longest time between listings of the attachments in a bucket
	recentCheckInterval     = 59 * time.Minute // time between listings of what the latest point needs from a bucket
	diskCheckInterval       = time.Minute      // the same interval for backups on a disk

	minDiskRate     = 256 << 10        // bytes per second; a slower disk is reported as hung
	diskTimeoutBase = 10 * time.Second // time allowed for any disk operation, regardless of size
	rereadRate      = 64 << 10         // bytes per second reread to detect bit rot
	// maxBytesPerScan is how much one scan of the folder reads before it stops verifying further backups.
	maxBytesPerScan = 64 << 20
)

func newScheduler(data DataDir, home *serverdir.Home, plan Plan, state *backupState, log *slog.Logger) *scheduler {
	s := &scheduler{data: data, plan: plan, folder: newFolder(plan.Dir, data, home), state: state, log: log,
		now: time.Now, freeSpace: realnet.FreeSpace, versions: loadVersions(data.Path), ledger: openLedger(data, plan)}
	s.refreshSettings = func(context.Context) {}
	s.settings = chat.DefaultSettings
	s.isOffSiteExpected = func() bool { return true }
	s.recipients, _ = ParseRecipients(plan.recipient) // validated by runPlan
	s.segments.lastRereadDay = s.loadRereadProgress(segmentsReadKey)
	s.lastCopyCheckHour = s.loadRereadProgress(copiesReadKey)
	return s
}

func (s *scheduler) run(ctx context.Context) {
	s.publishStatus() // report first, because accessing the folder may hang
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for ctx.Err() == nil {
		s.step(ctx)
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

func (s *scheduler) step(ctx context.Context) {
	s.setShipperDestination()
	requests := s.state.requests.accept(ctx, s.refreshSettings)
	if requests > 0 {
		s.nextScanAt = time.Time{}
	}
	if requests > 0 && !s.folder.isMetered() { // the backup would replace a missing copy without reporting it
		s.lastFileCheck.retryAt = time.Time{}
	}
	s.acceptProblemReport()
	if s.folder.isMetered() {
		s.scanBucketIfDue(ctx)
	} else {
		s.scanFolder(ctx)
	}
	s.checkAttachmentsIfDue(ctx)
	s.pruneSegments(ctx)
	s.checkRecentSegments(ctx)
	if ctx.Err() != nil {
		return
	}
	now := s.now()
	logNeedsBackup := s.segmentsNeedFullBackup(now)
	s.publishStatus()
	last := s.folder.find(s.plan.lastBackup)
	name := s.folder.backupNameAt(now)
	isExtra := s.isBackupCurrent(s.latestRegularBackup(now), now)
	isRepair := s.lastFileCheck.needsRepair || len(s.damageToLatestPoint()) > 0 || s.problemReport != nil
	isDue := !isExtra || !s.isBackupCurrent(last, now) || s.mustRetryRequestedBackup || logNeedsBackup
	switch {
	case s.blockedBy != nil:
		s.state.requests.finish(requests, failedBackup(s.blockedBy))
	case name == s.plan.lastBackup || s.folder.find(name) != nil:
		// Backup names have a resolution of one second, so wait until the name is unused.
	case requests > 0 || ((isDue || isRepair) && !now.Before(s.retryAt)):
		err := s.attemptBackup(ctx, backupAttempt{name: name, isExtra: isExtra, isRequested: requests > 0, isRepair: isRepair})
		s.mustRetryRequestedBackup = err != nil && (requests > 0 || s.mustRetryRequestedBackup)
		// If the check of the new backup has found corruption, the requests stay queued until it is repaired.
		awaitsRepair := err == nil && s.lastFileCheck.needsRepair && !isRepair
		if ctx.Err() == nil && !awaitsRepair { // if ctx has ended, the next scheduler serves the requests
			s.state.requests.finish(requests, s.describeAttempt(err))
		}
	}
}

// backupAttempt describes a backup that is about to be taken.
type backupAttempt struct {
	name        string
	isExtra     bool // taken on request while none was due
	isRequested bool
	isRepair    bool // it replaces something that is damaged

	inspectsAttachments bool   // see isInspectionDue
	baseBackup          string // see backupfiles.Folder
}

// reverifyBackups makes the next step read all full backups again.
func (s *scheduler) reverifyBackups() {
	s.nextScanAt = time.Time{}
	for _, b := range s.folder.ownBackups {
		b.needsReverification = true
	}
}

// isBackupCurrent reports whether a backup is recent enough and matches the plan. The backup may be nil.
func (s *scheduler) isBackupCurrent(b *backupFile, now time.Time) bool {
	return b.isIntact(now) && b.prefix == s.folder.prefix && now.Sub(b.nameTime) < time.Duration(s.plan.Every) &&
		b.recipients == s.recipients.Fingerprint()
}

// latestRegularBackup returns the latest scheduled backup, from which the next one is timed, or nil. On-demand backups
// don't shift the schedule.
func (s *scheduler) latestRegularBackup(now time.Time) *backupFile {
	if !s.plan.isExtra(s.plan.lastBackup) {
		return s.folder.find(s.plan.lastBackup)
	}
	for _, b := range s.folder.ownBackups {
		if b.isIntact(now) && !s.plan.isExtra(b.name) && !s.plan.isFutureDated(b) {
			return b
		}
	}
	return nil
}

// scanBucketIfDue calls scanFolder, at most once per bucketScanInterval or backup interval unless the last scan or a
// spot check has failed.
func (s *scheduler) scanBucketIfDue(ctx context.Context) {
	// A longer wait means that the clock was set back.
	if wait := s.nextScanAt.Sub(s.now()); wait > 0 && wait <= bucketScanInterval && !s.spotCheckFindsProblem(ctx) {
		return
	}
	s.spotChecks.lastCheckAt = s.now()
	s.scanFolder(ctx)
	pause := bucketScanInterval
	if s.blockedBy != nil || slices.ContainsFunc(s.folder.ownBackups, func(b *backupFile) bool {
		return b.verifiedAt.IsZero() || b.needsReverification
	}) {
		pause = bucketRetryInterval
	}
	s.nextScanAt = s.now().Add(min(pause, time.Duration(s.plan.Every)))
}

// scanFolder lists and verifies the folder's backups, and detects whether any have been lost.
func (s *scheduler) scanFolder(ctx context.Context) {
	done := s.warnIfSlow(0, s.plan.Dir+" did not respond")
	listed := s.folder.list(ctx)
	done()
	if objstore.IsServiceError(listed) && ctx.Err() == nil {
		s.setBlocked(listed)
		return
	}
	s.verifyDueBackups(ctx)
	if ctx.Err() != nil {
		return
	}
	defer s.warnIfSlow(0, s.plan.Dir+" did not respond")()
	s.folder.findLeftovers(ctx, s.recipients != nil)
	s.sameDisk = localdisk.OnServersDisk(s.plan.Dir, s.data.Path)
	now := s.now()
	s.ledger.addUnknownBackups(s.folder.ownBackups, s.plan)
	if slices.Contains(s.folder.inheritedBackups, s.plan.lastBackup) { // it still exists, but predates a recovery
		s.plan.lastBackup = ""
	}
	// Adopt a backup made by an older version, or before --backups off.
	if b := s.folder.newestGood(now); b != nil && s.plan.lastBackup == "" {
		s.plan.lastBackup = b.name
		s.plan.isLastBackupAdopted = true
	}
	mount := localdisk.MountPoint(s.plan.Dir)
	var blocked error
	if why := s.folder.find(s.plan.lastBackup).fileProblem(now); why == "" {
		s.plan.lastMountPoint = mount
		s.plan.lastBackupIndex = cmp.Or(s.folder.find(s.plan.lastBackup).head.Index, s.plan.lastBackupIndex)
		if s.latestProblem != "" { // the lost backup has reappeared
			s.latestProblem = ""
			s.lastErr = nil
		}
	} else {
		blocked = s.checkFolderUsable(listed, mount)
		if s.plan.lastBackup != "" && s.latestProblem == "" {
			s.latestProblem = why
			s.log.Warn("the latest backup is missing or corrupt", "file", s.folder.Path(s.plan.lastBackup), "why", why)
		}
	}
	s.setBlocked(blocked)
	if blocked == nil { // otherwise the backups may only be out of reach
		s.findLostBackups()
	}
}

// setBlocked records and logs the reason why no backup can be attempted. nil clears it.
func (s *scheduler) setBlocked(why error) {
	if why != nil && fmt.Sprint(why) != fmt.Sprint(s.blockedBy) {
		s.log.Error("the backup has failed", "err", why)
	}
	s.blockedBy = why
}

// verifyDueBackups verifies new and changed backups. It also rereads the others periodically, because bit rot doesn't
// change a file's modification time. That is skipped for buckets, which do their own scrubbing.
func (s *scheduler) verifyDueBackups(ctx context.Context) {
	var total, read int64
	for _, b := range s.folder.ownBackups {
		total += max(b.info.Size, rereadRate)
	}
	period := min(time.Duration(total/rereadRate)*time.Second, 24*time.Hour)
	for _, b := range s.folder.ownBackups {
		now := s.now()
		if due := b.verifiedAt.IsZero() || b.needsReverification ||
			(!s.folder.isMetered() && now.Sub(b.verifiedAt) > period); due &&
			(read < maxBytesPerScan || b.name == s.plan.lastBackup) {
			done := s.warnIfSlow(b.info.Size, "reading "+s.folder.Path(b.name)+" did not finish")
			s.folder.verify(ctx, b, now)
			done()
			read += b.info.Size
		}
	}
}

// checkFolderUsable returns the reason why no backup may be written to a folder that lacks the latest one, or nil.
// listed is the error from listing the folder, and mount is its current mount point. Backups written under the mount
// point of an unmounted disk would fill the wrong disk and be hidden by the next mount.
func (s *scheduler) checkFolderUsable(listed error, mount string) error {
	const otherwise = "or choose another location with --backups DIR"
	dir := s.plan.Dir
	gone := errors.Is(listed, fs.ErrNotExist)
	if listed != nil && !gone {
		return fmt.Errorf("%w. Make sure that it is a directory that this server can read and write, %s", listed, otherwise)
	}
	if below, err := filepath.Rel(mount, s.plan.lastMountPoint); err == nil && below != "." && filepath.IsLocal(below) {
		return fmt.Errorf("the backup disk is not mounted at %s. Mount it, %s",
			s.plan.lastMountPoint, otherwise)
	}
	if !gone {
		return nil
	} else if s.plan.IsClusterLocation() { // only an operator knows which disk it belongs on
		return fmt.Errorf("this server lacks the cluster's backup directory %s. Mount its disk, or create it:  %s",
			dir, s.data.Command("parleyd backup setup"))
	}
	for path := dir; path != filepath.Dir(path); path = filepath.Dir(path) {
		if to, err := os.Readlink(path); err == nil {
			if _, err := os.Stat(path); err != nil {
				return fmt.Errorf("%s is a link to %s, which does not exist. Mount its disk, %s", path, to, otherwise)
			}
		}
	}
	if _, err := os.Stat(filepath.Dir(dir)); err != nil && s.plan.lastBackup != "" {
		return fmt.Errorf(
			"the backup folder %s and its parent no longer exist. Mount their disk, or create the folder again:  mkdir -p %s",
			dir, s.data.Quote(dir),
		)
	}
	return nil
}

// attemptBackup creates a backup, verifies it under its final name and only then prunes old backups. It returns
// an error if there is no new backup.
func (s *scheduler) attemptBackup(ctx context.Context, a backupAttempt) error {
	name := a.name
	began := time.Now() // the monotonic clock, which s.now need not have
	replaces := s.plan.lastBackup != "" && !s.folder.find(s.plan.lastBackup).isIntact(s.now())
	s.rereadRecentSegments(ctx)
	a.inspectsAttachments = s.isInspectionDue(a.isExtra)
	if !a.inspectsAttachments && !a.isRequested && !a.isRepair && !replaces {
		a.baseBackup = s.plan.lastBackup
	}
	s.plan.extraBackups = s.folder.extraBackupNames(s.plan, name, a.isExtra)
	s.savePlan() // after a crash, an extra backup must not count as a regular one
	done := s.warnIfSlow(3*localdisk.DirSize(filepath.Join(s.data.Path, "store"))+localdisk.DirSize(filepath.Join(s.data.Path, "files")),
		"the backup to "+s.plan.Dir+" did not finish")
	err := s.checkFreeSpace()
	if err == nil {
		s.enableOffSiteSetting(ctx)
		err = s.createBackup(ctx, BackupSpec{Path: s.folder.Path(name), Base: a.baseBackup, Recipients: s.recipients})
	}
	if err == nil {
		err = s.verifyNewBackup(ctx, name)
	}
	done()
	if lacksMajority(err) { // also returned if the keys have just changed, which is no failure
		brief, cancel := context.WithTimeout(ctx, time.Second)
		s.refreshSettings(brief)
		cancel()
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	defer s.publishStatus()
	s.retryDelay = min(max(2*s.retryDelay, time.Second), time.Duration(s.plan.Every), maxRetryDelay)
	if lacksMajority(err) {
		s.retryDelay = min(s.retryDelay, maxNoQuorumRetryDelay)
	}
	s.retryAt = s.now().Add(s.retryDelay)
	if err != nil {
		s.lastErr = fmt.Errorf("the last attempt failed: %w", err)
		s.log.Error("the backup has failed", "err", err, "again in", s.retryDelay)
		s.inspectedAt = time.Time{} // the attempt may have left attachments behind
		return err
	}
	s.latestProblem = ""
	if !replaces && !a.isRepair { // recurring damage must not cause one backup after another
		s.retryDelay = 0
		s.retryAt = time.Time{}
	}
	defer s.warnIfSlow(0, s.plan.Dir+" did not respond")()
	s.plan.lastBackup = name
	s.plan.isLastBackupAdopted = false
	s.plan.lastBackupIndex = s.folder.find(name).head.Index
	s.plan.lastMountPoint = localdisk.MountPoint(s.plan.Dir)
	s.lastErr = nil
	s.plan.futureDatedBackups = s.folder.futureDatedNames(s.plan)
	s.ledger.addNewBackup(s.folder.find(name), s.plan, began.Sub(cmp.Or(s.state.lastBackupBegan, began)))
	s.state.lastBackupBegan = began
	s.savePlan() // persist the new name before pruning the previous backup
	s.setShipperDestination()
	s.pruneAfterBackup(ctx, a)
	s.closeProblemReport()
	s.segmentsNeedFullBackup(s.now())
	s.publishStatus()
	s.log.Info("backup created and verified", "file", s.folder.Path(name))
	return nil
}

// checkFreeSpace fails if a backup would fill the server's own disk, which would make the server reject uploads and
// then messages. Encrypted and bucket backups are also staged and verified on that disk.
func (s *scheduler) checkFreeSpace() error {
	free, known := s.freeSpace(s.data.Path)
	needed := 4*localdisk.DirSize(filepath.Join(s.data.Path, "store")) + localdisk.MinServerFreeBytes
	nextStep := "is encrypted"
	if s.folder.directory() == "" {
		nextStep = "is uploaded"
	}
	if (s.folder.directory() == "" || s.recipients != nil) && known && free < needed {
		return fmt.Errorf("%s has about %s free; a backup needs about %s there before it %s. Free up space",
			s.data.Path, textformat.Bytes(free), textformat.Bytes(needed), nextStep)
	}
	free, known = s.freeSpace(localdisk.MountPoint(s.plan.Dir))
	if needed += localdisk.MinServerFreeBytes; !known || free >= needed || !s.sameDisk {
		return nil
	}
	return fmt.Errorf("%s is on the server's own disk, which has about %s free; a backup needs about %s. Free up space, "+
		"or start the server with --backups DIR on another disk", s.plan.Dir, textformat.Bytes(free),
		textformat.Bytes(needed))
}

// verifyNewBackup reads a new backup back under its final name.
func (s *scheduler) verifyNewBackup(ctx context.Context, name string) error {
	if err := s.folder.list(ctx); err != nil {
		return err
	}
	b := s.folder.find(name)
	if b != nil {
		s.folder.verify(ctx, b, s.now())
	}
	if why := b.fileProblem(s.now()); why != "" {
		return fmt.Errorf("%s was written, but %s", s.folder.Path(name), why)
	}
	return nil
}

// warnIfSlow starts a watchdog for a disk operation on the given number of bytes. If done isn't called in time, the
// warning is logged and shown in the status.
func (s *scheduler) warnIfSlow(bytes int64, what string) (done func()) {
	if s.folder.directory() == "" { // bucket requests have their own timeouts
		return func() {}
	}
	limit := diskTimeoutBase + time.Duration(bytes/minDiskRate)*time.Second
	warning := fmt.Sprintf("%s within %v: check the disk and the machine's load", what, limit)
	wait := &diskWait{until: s.now().Add(limit), warning: warning}
	s.state.diskWait.Store(wait)
	late := time.AfterFunc(limit, func() { s.log.Warn(wait.warning) })
	return func() {
		late.Stop()
		s.state.diskWait.CompareAndSwap(wait, nil)
	}
}

// isNewFolderUnusable reports whether the folder was first specified at this start and can't accept a backup, which
// suggests a typo.
func (s *scheduler) isNewFolderUnusable() bool {
	isNewFolder := s.plan.fromFlags.dir != "" && s.plan.fromFlags.dir != s.plan.formerDir && s.plan.lastBackup == ""
	return isNewFolder && (s.blockedBy != nil || (s.lastErr != nil && !lacksMajority(s.lastErr)))
}

// savePlan persists the plan and the ledger, if they have changed.
func (s *scheduler) savePlan() {
	s.ledgerErr = s.ledger.save(s.data.Path)
	plan := s.plan
	if s.isNewFolderUnusable() {
		plan.fromFlags.dir = plan.formerDir
	}
	if plan == s.savedPlan {
		return
	}
	err := plan.Save(s.data.Path)
	if err == nil {
		s.savedPlan = plan
	} else if s.saveErr == nil {
		s.log.Error("cannot save the backup schedule", "err", err)
	}
	s.saveErr = err
}
