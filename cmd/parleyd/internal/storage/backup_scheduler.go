package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/cmd/internal/backupcrypt"
	"parley/cmd/internal/shell"
	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/host"
	"parley/realnet"
)

// scheduler executes a BackupPlan. Every second it scans the folder, creates a backup if one is due and publishes its
// status. A backup counts only after the scheduler has read and verified it.
type scheduler struct {
	data   string
	plan   BackupPlan
	folder *backupFolder
	state  *backupState
	log    *slog.Logger
	now    func() time.Time
	create func(ctx context.Context, file string) error
	free   func(path string) (bytes int64, known bool)

	settings   func() chat.Settings
	recipients *backupcrypt.Recipients // parsed from the plan; nil for no encryption
	sameDisk   bool                    // the folder is on the server's own disk

	saved   BackupPlan // the plan as last persisted
	unsaved error      // why the current plan couldn't be persisted
	failed  error      // from the last attempt, or the pruning after it
	blocked error      // why no attempt is possible; nil if one is

	lost backupLoss // reported until the next backup that isn't a replacement

	files sharedFiles

	pause   time.Duration // doubles while attempts fail or their backups disappear
	retryAt time.Time
	lookAt  time.Time // earliest next listing of a bucket, where requests cost money
}

// backupLoss records that the latest backup went missing or became corrupt.
type backupLoss struct {
	name, why string
	folder    bool // the whole folder was missing, or is on a different disk
}

const (
	retryBackup   = 10 * time.Minute // upper bound for retryDelay
	retryMajority = 30 * time.Second // lower cap without a majority, since those attempts write nothing

	listBucket  = 10 * time.Minute // time between bucket listings
	retryBucket = 30 * time.Second // time until the next listing after a failure
	listCopies  = 6 * time.Hour    // each check takes up to 257 bucket requests

	serverRoom = 64 << 20 // free space that a server needs on its disk

	slowestDisk = 256 << 10        // bytes per second; a slower disk is reported as hung
	diskAnswers = 10 * time.Second // time allowed for any disk operation, regardless of size
	rereadRate  = 64 << 10         // bytes per second reread to detect bit rot
	readPerLook = 64 << 20         // a scan starts no further backup after reading this much
)

func newScheduler(data string, home *realnet.Home, plan BackupPlan, state *backupState, log *slog.Logger) *scheduler {
	s := &scheduler{data: data, plan: plan, folder: newBackupFolder(plan.Dir, data, home), state: state, log: log,
		now: time.Now, free: realnet.FreeSpace}
	s.create = s.runCreate
	s.settings = chat.DefaultSettings
	s.recipients, _ = parseRecipients(plan.recipient) // validated by runPlan
	return s
}

func (s *scheduler) run(ctx context.Context) {
	s.report() // report first, because accessing the folder may hang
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
	if s.folder.inBucket() {
		s.lookAtBucket(ctx)
	} else {
		s.look(ctx)
	}
	s.lookAtFiles(ctx)
	if ctx.Err() != nil {
		return
	}
	s.report()
	now := s.now()
	last := s.folder.find(s.plan.last)
	name := s.folder.nameAt(now)
	due := !last.intact(now) || last.prefix != s.folder.prefix || now.Sub(last.at) >= time.Duration(s.plan.every) ||
		last.recipients != s.recipients.Fingerprint()
	mayTry := s.blocked == nil && !now.Before(s.retryAt)
	if due && mayTry && name != s.plan.last && s.folder.find(name) == nil {
		s.attempt(ctx, name, s.plan.last != "" && !last.intact(now))
	}
}

// scanBucketIfDue calls scanFolder, at most once per bucketScanInterval or backup interval unless the last scan failed.
func (s *scheduler) lookAtBucket(ctx context.Context) {
	// A longer wait means that the clock was set back.
	if wait := s.lookAt.Sub(s.now()); wait > 0 && wait <= listBucket {
		return
	}
	s.look(ctx)
	pause := listBucket
	if s.blocked != nil || slices.ContainsFunc(s.folder.files, func(b *backupFile) bool { return b.readAt.IsZero() }) {
		pause = retryBucket
	}
	s.lookAt = s.now().Add(min(pause, time.Duration(s.plan.every)))
}

// scanFolder lists and verifies the folder's backups, and detects whether the latest one has been lost.
func (s *scheduler) look(ctx context.Context) {
	before := slices.DeleteFunc(slices.Clone(s.folder.files), func(b *backupFile) bool { return !b.intact(s.now()) })
	done := s.expect(0, s.plan.Dir+" does not answer")
	listed := s.folder.list(ctx)
	done()
	if listed != nil && s.folder.inBucket() && ctx.Err() == nil {
		s.block(listed)
		return
	}
	s.readFiles(ctx)
	if ctx.Err() != nil {
		return
	}
	defer s.expect(0, s.plan.Dir+" does not answer")()
	s.folder.findLeftovers(ctx, s.recipients != nil)
	s.sameDisk = onServersDisk(s.plan.Dir, s.data)
	now := s.now()
	for _, b := range before {
		if why := s.folder.find(b.name).damage(now); why != "" && b.name != s.plan.last {
			s.log.Warn("an earlier backup is lost", "file", s.folder.path(b.name), "why", why)
		}
	}
	if slices.Contains(s.folder.inherited, s.plan.last) { // it still exists, but predates a recover
		s.plan.last = ""
	}
	// Adopt a backup made by an older version, or before --backups off.
	if b := s.folder.newestGood(now); b != nil && s.plan.last == "" {
		s.plan.last = b.name
	}
	mount := mountPoint(s.plan.Dir)
	var blocked error
	if why := s.folder.find(s.plan.last).damage(now); why == "" {
		s.plan.mount = mount
		if s.lost.name == s.plan.last { // the lost backup has reappeared
			s.lost = backupLoss{}
			s.failed = nil
		}
	} else {
		blocked = s.obstacle(listed, mount)
		if s.plan.last != "" && s.lost.name != s.plan.last {
			s.lost = backupLoss{s.plan.last, why, s.lost.folder || listed != nil || mount != s.plan.mount}
			s.log.Warn("the latest backup is lost", "file", s.folder.path(s.plan.last), "why", why)
		}
	}
	s.block(blocked)
}

// setBlocked records and logs the reason why no backup can be attempted. nil clears it.
func (s *scheduler) block(why error) {
	if why != nil && fmt.Sprint(why) != fmt.Sprint(s.blocked) {
		s.log.Error("the backup has failed", "err", why)
	}
	s.blocked = why
}

// verifyDueBackups verifies new and changed backups. It also rereads the others periodically, because bit rot doesn't
// change a file's modification time. That is skipped for buckets, which do their own scrubbing.
func (s *scheduler) readFiles(ctx context.Context) {
	var total, read int64
	for _, b := range s.folder.files {
		total += max(b.info.Size(), rereadRate)
	}
	period := min(time.Duration(total/rereadRate)*time.Second, 24*time.Hour)
	for _, b := range s.folder.files {
		now := s.now()
		if due := b.readAt.IsZero() || (!s.folder.inBucket() && now.Sub(b.readAt) > period); due &&
			(read < readPerLook || b.name == s.plan.last) {
			done := s.expect(b.info.Size(), "reading "+s.folder.path(b.name)+" does not end")
			s.folder.read(ctx, b, now)
			done()
			read += b.info.Size()
		}
	}
}

// checkFolderUsable returns the reason why no backup may be written to a folder that lacks the latest one, or nil.
// listed is the error from listing the folder, and mount is its current mount point. Backups written under the mount
// point of an unmounted disk would fill the wrong disk and be hidden by the next mount.
func (s *scheduler) obstacle(listed error, mount string) error {
	const otherwise = "or start the server with another --backups DIR"
	dir := s.plan.Dir
	gone := errors.Is(listed, fs.ErrNotExist)
	if listed != nil && !gone {
		return fmt.Errorf("%w. Make that a folder which this server may use, %s", listed, otherwise)
	}
	if below, err := filepath.Rel(mount, s.plan.mount); err == nil && below != "." && filepath.IsLocal(below) {
		return fmt.Errorf("the disk that held the backups is not mounted at %s. Mount it, %s", s.plan.mount, otherwise)
	}
	if !gone {
		return nil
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
			dir, shell.Path(dir),
		)
	}
	return nil
}

// attemptBackup creates a backup, verifies it under its final name and only then prunes old backups. replaces is true
// if it replaces a lost backup.
func (s *scheduler) attempt(ctx context.Context, name string, replaces bool) {
	done := s.expect(3*DirSize(filepath.Join(s.data, "store"))+DirSize(filepath.Join(s.data, "files")),
		"the backup into "+s.plan.Dir+" does not end")
	err := s.leavesRoom()
	if err == nil {
		err = s.create(ctx, s.folder.path(name))
	}
	if err == nil {
		err = s.confirm(ctx, name)
	}
	done()
	if ctx.Err() != nil {
		return
	}
	defer s.report()
	s.pause = min(max(2*s.pause, time.Second), time.Duration(s.plan.every), retryBackup)
	if exit := new(cli.Error); errors.As(err, &exit) && exit.Code == cli.ExitNobody {
		s.pause = min(s.pause, retryMajority)
	}
	s.retryAt = s.now().Add(s.pause)
	if err != nil {
		s.failed = fmt.Errorf("the last attempt has failed: %w", err)
		s.log.Error("the backup has failed", "err", err, "again in", s.pause)
		return
	}
	if !replaces {
		s.lost = backupLoss{}
		s.pause = 0
		s.retryAt = time.Time{}
	}
	defer s.expect(0, s.plan.Dir+" does not answer")()
	s.plan.last = name
	s.plan.mount = mountPoint(s.plan.Dir)
	s.failed = nil
	s.plan.ahead = s.folder.datedAhead(s.plan)
	s.save() // persist the new name before pruning the previous backup
	if err := s.folder.prune(ctx, s.plan, s.now()); err != nil {
		s.failed = fmt.Errorf("old backups pile up: %w", err)
		s.log.Error("an old backup cannot be deleted", "err", err)
	}
	s.folder.findLeftovers(ctx, s.recipients != nil)
	s.folder.probeDeletion(ctx)
	s.sweepFiles(ctx)
	s.lookAtFiles(ctx)
	s.report()
	s.log.Info("backup made and verified", "file", s.folder.path(name))
}

// checkFreeSpace fails if a backup would fill the server's own disk, which would make the server reject uploads and
// then messages. Encrypted and bucket backups are also staged and verified on that disk.
func (s *scheduler) leavesRoom() error {
	free, known := s.free(s.data)
	needed := 4*DirSize(filepath.Join(s.data, "store")) + serverRoom
	if (s.folder.inBucket() || s.recipients != nil) && known && free < needed {
		return fmt.Errorf("%s has about %s free; a backup needs about %s there before it %s. Make room",
			s.data, cli.Size(free).Rounded(), cli.Size(needed).Rounded(),
			cli.Either(s.folder.inBucket(), "goes to the bucket", "is encrypted"))
	}
	free, known = s.free(mountPoint(s.plan.Dir))
	if needed += serverRoom; !known || free >= needed || !s.sameDisk {
		return nil
	}
	return fmt.Errorf("%s is on the server's own disk, which has about %s free; a backup needs about %s. Make room, "+
		"or start the server with --backups DIR on another disk", s.plan.Dir, cli.Size(free).Rounded(),
		cli.Size(needed).Rounded())
}

// verifyNewBackup reads a new backup back under its final name.
func (s *scheduler) confirm(ctx context.Context, name string) error {
	if err := s.folder.list(ctx); err != nil {
		return err
	}
	b := s.folder.find(name)
	if b != nil {
		s.folder.read(ctx, b, s.now())
	}
	if why := b.damage(s.now()); why != "" {
		return fmt.Errorf("%s was written, but %s", s.folder.path(name), why)
	}
	return nil
}

// runCreate runs backup create in a child process, so that its memory is separate from the server's and a hung write
// can't prevent the server from exiting.
func (s *scheduler) runCreate(ctx context.Context, file string) error {
	args := []string{"backup", "create", "--data=" + s.data, "--scheduled"}
	if s.recipients != nil {
		args = append(args, "--recipient="+s.recipients.String())
	}
	run := host.From(ctx).RunSelf
	if run == nil {
		run = runSelf
	}
	said, code := run(ctx, append(args, "--", file))
	if code == 0 {
		return nil
	}
	why, _, _ := strings.Cut(strings.TrimPrefix(string(said), "parleyd: "), "\n")
	return &cli.Error{Code: code, Err: errors.New(why)}
}

// runSelf is the default implementation of host.Host.RunSelf. If the child fails without output, the error's text is
// returned as the output.
func runSelf(ctx context.Context, args []string) (output []byte, code int) {
	self, err := os.Executable()
	if err != nil {
		return []byte(err.Error()), -1
	}
	cmd := exec.CommandContext(ctx, self, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // let the child remove its temporary files
	cmd.WaitDelay = time.Second
	output, err = cmd.CombinedOutput()
	if err == nil {
		return output, 0
	}
	return []byte(cmp.Or(string(output), err.Error())), cmp.Or(cmd.ProcessState.ExitCode(), -1)
}

// warnIfSlow starts a watchdog for a disk operation on the given number of bytes. If done isn't called in time, the
// warning is logged and shown in the status.
func (s *scheduler) expect(bytes int64, what string) (done func()) {
	if s.folder.inBucket() { // bucket requests have their own timeouts
		return func() {}
	}
	limit := diskAnswers + time.Duration(bytes/slowestDisk)*time.Second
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
	exit, _ := errors.AsType[*cli.Error](s.failed)
	noMajority := exit != nil && exit.Code == cli.ExitNobody
	isNewFolder := s.plan.own.dir != "" && s.plan.own.dir != s.plan.formerDir && s.plan.last == ""
	return isNewFolder && (s.blocked != nil || (s.failed != nil && !noMajority))
}

func (s *scheduler) save() {
	plan := s.plan
	if s.newFolderFails() {
		plan.own.dir = plan.formerDir
	}
	if plan == s.saved {
		return
	}
	err := plan.save(s.data)
	if err == nil {
		s.saved = plan
	} else if s.unsaved == nil {
		s.log.Error("the backup schedule cannot be remembered", "err", err)
	}
	s.unsaved = err
}

// report persists the plan and publishes the backup status.
//
// A lost or overmounted folder is a problem until the next regular backup or a restart. A bad latest backup (deleted,
// corrupt, replaced or future-dated) is a problem until it is replaced. A bad earlier backup is only a note.
func (s *scheduler) report() {
	s.save()
	now := s.now()
	r := &backupReport{every: s.plan.every, notes: s.folder.notes(now)}
	last := s.folder.find(s.plan.last)
	if last.good(now) && last.prefix == s.folder.prefix {
		r.newest = last.at
	} else if b := s.folder.newestGood(now); b != nil {
		r.newest = b.at
	}
	if err := cmp.Or(s.blocked, s.failed); err != nil {
		r.problems = append(r.problems, err.Error())
		if s.newFolderFails() {
			r.notes = append(r.notes,
				"--backups "+shell.Path(s.plan.Dir)+" is not remembered until it has taken a backup")
		} else if s.plan.own.dir != "" {
			r.notes = append(r.notes, "--backups "+shell.Path(s.plan.Dir)+
				" is remembered; a start with --backups default or --backups off ends that")
		}
	}
	switch lost := s.folder.path(s.lost.name) + " is lost: " + s.lost.why; {
	case s.lost.name == "":
	case !last.intact(now):
		r.problems = append(r.problems, lost)
	case s.lost.folder:
		r.problems = append(r.problems,
			"the earlier backups in "+s.plan.Dir+
				" are gone, and a new one was made. Check that this is the right disk. "+
				"This warning ends with the next backup or restart")
	case s.folder.find(s.lost.name) == nil: // otherwise statusNotes already covers it
		r.notes = append(r.notes, lost+". A new one was made")
	}
	// This also happens after a server is replaced or restored, because both forget --backups.
	if s.sameDisk {
		r.notes = append(r.notes,
			"they are on the server's own disk, and are lost with it. --backups takes another disk, or a bucket")
	} else if s.folder.inBucket() && s.recipients == nil {
		r.notes = append(r.notes,
			"whoever can read the bucket can read all messages. parleyd set backup-recipient KEY encrypts them")
	}
	if s.files.problem != "" {
		r.problems = append(r.problems, s.files.problem)
	}
	if s.unsaved != nil {
		r.problems = append(r.problems, "the schedule cannot be remembered: "+s.unsaved.Error())
	}
	s.state.report.Store(r)
}
