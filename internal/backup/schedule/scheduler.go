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
	"parley/internal/backup/localdisk"
	"parley/internal/backup/objstore"
	"parley/internal/health"
	"parley/internal/textformat"
	"parley/realnet"
)

// scheduler executes a Plan. Every second it scans the folder, creates a backup if one is due and publishes its
// status. A backup counts only after the scheduler has read and verified it.
type scheduler struct {
	data      DataDir
	plan      Plan
	folder    *Folder
	state     *backupState
	log       *slog.Logger
	now       func() time.Time
	create    func(context.Context, Order) error
	freeSpace func(path string) (bytes int64, known bool)

	// catchUp fetches the cluster's latest settings, and ends the scheduler's context if they change the plan.
	catchUp func(context.Context)

	settings   func() chat.Settings
	recipients *backupcrypt.Recipients // parsed from the plan; nil for no encryption
	sameDisk   bool                    // the folder is on the server's own disk

	savedPlan Plan  // the plan as last persisted
	saveErr   error // why the current plan couldn't be persisted
	lastErr   error // from the last attempt, or the pruning after it
	blockedBy error // why no attempt is possible; nil if one is

	// lostBackup records that the latest backup went missing or became corrupt. It is reported until the next regular
	// backup, not just until its replacement.
	lostBackup backupLoss

	lastLogCheck  logCheck
	lastFileCheck attachmentCheck
	// inspectedAt is the time of the latest backup that included the integrity checks of a bucket. It is zero if the
	// next backup must include them.
	inspectedAt time.Time

	owesBackup bool // a requested backup has failed, so it is retried although none may be due

	retryDelay time.Duration // doubles while attempts fail or their backups disappear
	retryAt    time.Time
	nextScanAt time.Time // earliest next listing of a bucket, where requests cost money
}

// backupLoss records that the latest backup went missing or became corrupt.
type backupLoss struct {
	name, why   string
	wholeFolder bool // the whole folder was missing, or is on a different disk
}

const (
	maxRetryDelay = 10 * time.Minute // upper bound for retryDelay
	// maxNoQuorumRetryDelay caps the backoff while the cluster has no majority. It is shorter because those attempts
	// write nothing.
	maxNoQuorumRetryDelay = 30 * time.Second

	bucketScanInterval      = 10 * time.Minute // time between bucket listings
	bucketRetryInterval     = 30 * time.Second // time until the next listing after a failure
	attachmentCheckInterval = 6 * time.Hour    // each check lists the attachments in the bucket

	minDiskRate     = 256 << 10        // bytes per second; a slower disk is reported as hung
	diskTimeoutBase = 10 * time.Second // time allowed for any disk operation, regardless of size
	rereadRate      = 64 << 10         // bytes per second reread to detect bit rot
	// maxBytesPerScan is how much one scan of the folder reads before it stops verifying further backups.
	maxBytesPerScan = 64 << 20
)

func newScheduler(data DataDir, home *realnet.Home, plan Plan, state *backupState, log *slog.Logger) *scheduler {
	s := &scheduler{data: data, plan: plan, folder: newFolder(plan.Dir, data, home), state: state, log: log,
		now: time.Now, freeSpace: realnet.FreeSpace}
	s.catchUp = func(context.Context) {}
	s.settings = chat.DefaultSettings
	s.recipients, _ = ParseRecipients(plan.recipient) // validated by runPlan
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
	s.directShipper()
	requests := s.state.requests.accept(ctx, s.catchUp)
	if requests > 0 {
		s.nextScanAt = time.Time{}
	}
	if s.folder.isMetered() {
		s.scanBucketIfDue(ctx)
	} else {
		s.scanFolder(ctx)
	}
	s.checkAttachments(ctx)
	s.pruneLog(ctx)
	if ctx.Err() != nil {
		return
	}
	s.publishStatus()
	now := s.now()
	last := s.folder.find(s.plan.last)
	name := s.folder.nameAt(now)
	isExtra := s.isCurrent(s.latestRegular(now), now)
	isDue := s.logNeedsBackup(now) || !isExtra || !s.isCurrent(last, now) || s.owesBackup
	switch {
	case s.blockedBy != nil:
		s.state.requests.finish(requests, failedBackup(s.blockedBy))
	case name == s.plan.last || s.folder.find(name) != nil:
		// The name is taken until the next second.
	case requests > 0 || (isDue && !now.Before(s.retryAt)):
		err := s.attemptBackup(ctx, name, isExtra)
		s.owesBackup = err != nil && (requests > 0 || s.owesBackup)
		if ctx.Err() == nil { // otherwise the next scheduler serves the requests
			s.state.requests.finish(requests, s.describeAttempt(err))
		}
	}
}

// isCurrent reports whether a backup, which may be nil, is recent and follows the plan.
func (s *scheduler) isCurrent(b *backupFile, now time.Time) bool {
	return b.isIntact(now) && b.prefix == s.folder.prefix && now.Sub(b.nameTime) < time.Duration(s.plan.Every) &&
		b.recipients == s.recipients.Fingerprint()
}

// latestRegular returns the backup from which the next one is timed, or nil. Extra backups don't move the schedule.
func (s *scheduler) latestRegular(now time.Time) *backupFile {
	if !s.plan.isExtra(s.plan.last) {
		return s.folder.find(s.plan.last)
	}
	for _, b := range s.folder.files {
		if b.isIntact(now) && !s.plan.isExtra(b.name) && !s.plan.isFutureDated(b) {
			return b
		}
	}
	return nil
}

// scanBucketIfDue calls scanFolder, at most once per bucketScanInterval or backup interval unless the last scan failed.
func (s *scheduler) scanBucketIfDue(ctx context.Context) {
	// A longer wait means that the clock was set back.
	if wait := s.nextScanAt.Sub(s.now()); wait > 0 && wait <= bucketScanInterval {
		return
	}
	s.scanFolder(ctx)
	pause := bucketScanInterval
	if s.blockedBy != nil || slices.ContainsFunc(s.folder.files, func(b *backupFile) bool { return b.readAt.IsZero() }) {
		pause = bucketRetryInterval
	}
	s.nextScanAt = s.now().Add(min(pause, time.Duration(s.plan.Every)))
}

// scanFolder lists and verifies the folder's backups, and detects whether the latest one has been lost.
func (s *scheduler) scanFolder(ctx context.Context) {
	before := slices.DeleteFunc(slices.Clone(s.folder.files), func(b *backupFile) bool { return !b.isIntact(s.now()) })
	done := s.warnIfSlow(0, s.plan.Dir+" does not answer")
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
	defer s.warnIfSlow(0, s.plan.Dir+" does not answer")()
	s.folder.findLeftovers(ctx, s.recipients != nil)
	s.sameDisk = localdisk.OnServersDisk(s.plan.Dir, s.data.Path)
	now := s.now()
	for _, b := range before {
		if why := s.folder.find(b.name).fileProblem(now); why != "" && b.name != s.plan.last {
			s.log.Warn("an earlier backup is lost", "file", s.folder.Path(b.name), "why", why)
		}
	}
	if slices.Contains(s.folder.inherited, s.plan.last) { // it still exists, but predates a recover
		s.plan.last = ""
	}
	// Adopt a backup made by an older version, or before --backups off.
	if b := s.folder.newestGood(now); b != nil && s.plan.last == "" {
		s.plan.last = b.name
	}
	mount := localdisk.MountPoint(s.plan.Dir)
	var blocked error
	if why := s.folder.find(s.plan.last).fileProblem(now); why == "" {
		s.plan.lastMountPoint = mount
		if s.lostBackup.name == s.plan.last { // the lost backup has reappeared
			s.lostBackup = backupLoss{}
			s.lastErr = nil
		}
	} else {
		blocked = s.checkFolderUsable(listed, mount)
		if s.plan.last != "" && s.lostBackup.name != s.plan.last {
			s.lostBackup = backupLoss{s.plan.last, why,
				s.lostBackup.wholeFolder || listed != nil || mount != s.plan.lastMountPoint}
			s.log.Warn("the latest backup is lost", "file", s.folder.Path(s.plan.last), "why", why)
		}
	}
	s.setBlocked(blocked)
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
	for _, b := range s.folder.files {
		total += max(b.info.Size, rereadRate)
	}
	period := min(time.Duration(total/rereadRate)*time.Second, 24*time.Hour)
	for _, b := range s.folder.files {
		now := s.now()
		if due := b.readAt.IsZero() || (!s.folder.isMetered() && now.Sub(b.readAt) > period); due &&
			(read < maxBytesPerScan || b.name == s.plan.last) {
			done := s.warnIfSlow(b.info.Size, "reading "+s.folder.Path(b.name)+" does not end")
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
	const otherwise = "or start the server with another --backups DIR"
	dir := s.plan.Dir
	gone := errors.Is(listed, fs.ErrNotExist)
	if listed != nil && !gone {
		return fmt.Errorf("%w. Make that a folder which this server may use, %s", listed, otherwise)
	}
	if below, err := filepath.Rel(mount, s.plan.lastMountPoint); err == nil && below != "." && filepath.IsLocal(below) {
		return fmt.Errorf("the disk that held the backups is not mounted at %s. Mount it, %s",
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
				return fmt.Errorf("%s is a link to %s, which is not there. Mount its disk, %s", path, to, otherwise)
			}
		}
	}
	if _, err := os.Stat(filepath.Dir(dir)); err != nil && s.plan.last != "" {
		return fmt.Errorf(
			"%s held backups, and is gone with the folder above it. Mount its disk, or make it again:  mkdir -p %s",
			dir, s.data.Quote(dir),
		)
	}
	return nil
}

// attemptBackup creates a backup, verifies it under its final name and only then prunes old backups. It returns
// an error if there is no new backup.
func (s *scheduler) attemptBackup(ctx context.Context, name string, isExtra bool) error {
	replaces := s.plan.last != "" && !s.folder.find(s.plan.last).isIntact(s.now())
	base := s.trustedBase(isExtra)
	s.plan.extra = s.folder.extraNames(s.plan, name, isExtra)
	s.savePlan() // after a crash, an extra backup must not count as a regular one
	done := s.warnIfSlow(3*localdisk.DirSize(filepath.Join(s.data.Path, "store"))+localdisk.DirSize(filepath.Join(s.data.Path, "files")),
		"the backup into "+s.plan.Dir+" does not end")
	err := s.checkFreeSpace()
	if err == nil {
		err = s.create(ctx, Order{Path: s.folder.Path(name), Base: base, Recipients: s.recipients})
	}
	if err == nil {
		err = s.verifyNewBackup(ctx, name)
	}
	done()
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
		s.lastErr = fmt.Errorf("the last attempt has failed: %w", err)
		s.log.Error("the backup has failed", "err", err, "again in", s.retryDelay)
		s.inspectedAt = time.Time{} // the attempt may have left attachments behind
		return err
	}
	if !replaces {
		s.lostBackup = backupLoss{}
		s.retryDelay = 0
		s.retryAt = time.Time{}
	}
	defer s.warnIfSlow(0, s.plan.Dir+" does not answer")()
	s.plan.last = name
	s.plan.lastMountPoint = localdisk.MountPoint(s.plan.Dir)
	s.lastErr = nil
	s.plan.futureDated = s.folder.futureDatedNames(s.plan)
	s.savePlan() // persist the new name before pruning the previous backup
	s.directShipper()
	s.cleanUp(ctx, base)
	s.publishStatus()
	s.log.Info("backup made and verified", "file", s.folder.Path(name))
	return nil
}

// checkFreeSpace fails if a backup would fill the server's own disk, which would make the server reject uploads and
// then messages. Encrypted and bucket backups are also staged and verified on that disk.
func (s *scheduler) checkFreeSpace() error {
	free, known := s.freeSpace(s.data.Path)
	needed := 4*localdisk.DirSize(filepath.Join(s.data.Path, "store")) + localdisk.MinServerFreeBytes
	nextStep := "is encrypted"
	if s.folder.directory() == "" {
		nextStep = "goes to the bucket"
	}
	if (s.folder.directory() == "" || s.recipients != nil) && known && free < needed {
		return fmt.Errorf("%s has about %s free; a backup needs about %s there before it %s. Make room",
			s.data.Path, textformat.Bytes(free), textformat.Bytes(needed), nextStep)
	}
	free, known = s.freeSpace(localdisk.MountPoint(s.plan.Dir))
	if needed += localdisk.MinServerFreeBytes; !known || free >= needed || !s.sameDisk {
		return nil
	}
	return fmt.Errorf("%s is on the server's own disk, which has about %s free; a backup needs about %s. Make room, "+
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
	warning := fmt.Sprintf("%s within %v: is the machine slow, or does its disk hang?", what, limit)
	wait := &diskWait{until: s.now().Add(limit), warning: warning}
	s.state.waiting.Store(wait)
	late := time.AfterFunc(limit, func() { s.log.Warn(wait.warning) })
	return func() {
		late.Stop()
		s.state.waiting.CompareAndSwap(wait, nil)
	}
}

// newFolderFails reports whether the folder was first specified at this start and can't accept a backup, which suggests
// a typo.
func (s *scheduler) newFolderFails() bool {
	isNewFolder := s.plan.fromFlags.dir != "" && s.plan.fromFlags.dir != s.plan.formerDir && s.plan.last == ""
	return isNewFolder && (s.blockedBy != nil || (s.lastErr != nil && !lacksMajority(s.lastErr)))
}

func (s *scheduler) savePlan() {
	plan := s.plan
	if s.newFolderFails() {
		plan.fromFlags.dir = plan.formerDir
	}
	if plan == s.savedPlan {
		return
	}
	err := plan.Save(s.data.Path)
	if err == nil {
		s.savedPlan = plan
	} else if s.saveErr == nil {
		s.log.Error("the backup schedule cannot be remembered", "err", err)
	}
	s.saveErr = err
}

// location classifies the folder by whether it would survive this machine. It returns "" before the first scan.
func (s *scheduler) location() string {
	switch traits := s.folder.Traits(); {
	case traits.IsLoopback:
		return health.BackupsOnThisMachine
	case traits.Directory == "":
		return health.BackupsInBucket
	case s.sameDisk:
		return health.BackupsOnDataDisk
	case s.folder.manifestSizes == nil:
		return ""
	}
	return health.BackupsOnOtherDisk
}

// publishStatus persists the backup plan and publishes the backup status.
//
// A lost or overmounted folder is a problem until the next regular backup or a restart. A bad latest backup (deleted,
// corrupt, replaced or future-dated) is a problem until it is replaced. A bad earlier backup is only a note.
func (s *scheduler) publishStatus() {
	s.savePlan()
	now := s.now()
	r := &backupReport{every: s.plan.Every, location: s.location(), notes: s.folder.statusNotes(now)}
	last := s.folder.find(s.plan.last)
	if last.isGood(now) && last.prefix == s.folder.prefix {
		r.newest = last.nameTime
	} else if b := s.folder.newestGood(now); b != nil {
		r.newest = b.nameTime
	}
	if err := cmp.Or(s.blockedBy, s.lastErr); err != nil {
		r.problems = append(r.problems, err.Error())
		if s.newFolderFails() {
			r.notes = append(r.notes,
				"--backups "+s.data.Quote(s.plan.Dir)+" will be remembered after the first successful backup")
		} else if s.plan.fromFlags.dir != "" {
			r.notes = append(r.notes, "still using --backups "+s.data.Quote(s.plan.Dir)+" from an earlier start. To reset it, pass --backups default or --backups off")
		}
	}
	switch lost := s.folder.Path(s.lostBackup.name) + " is lost: " + s.lostBackup.why; {
	case s.lostBackup.name == "":
	case !last.isIntact(now):
		r.problems = append(r.problems, lost)
	case s.lostBackup.wholeFolder:
		r.problems = append(r.problems,
			"the earlier backups in "+s.plan.Dir+
				" are gone, and a new one was made. Check that this is the right disk. "+
				"This warning ends with the next backup or restart")
	case s.folder.find(s.lostBackup.name) == nil: // otherwise statusNotes already covers it
		r.notes = append(r.notes, lost+". A new one was made")
	}
	// This also happens after a server is replaced or restored, because both forget --backups.
	if s.sameDisk {
		r.notes = append(r.notes,
			"stored on the same disk as the data. Pass --backups to use another disk or a bucket")
	} else if s.folder.directory() == "" && s.recipients == nil {
		r.notes = append(r.notes,
			"not encrypted, so anyone with access to the bucket can read all messages. To encrypt them: parleyd set backup-recipient KEY")
	}
	if s.lastFileCheck.problem != "" {
		r.problems = append(r.problems, s.lastFileCheck.problem)
	}
	if err := s.lastLogCheck.err; err != nil {
		r.problems = append(r.problems, "the segments of continuous backup cannot be checked or pruned: "+err.Error())
	}
	if s.saveErr != nil {
		r.problems = append(r.problems, "the schedule cannot be remembered: "+s.saveErr.Error())
	}
	s.state.report.Store(r)
}
