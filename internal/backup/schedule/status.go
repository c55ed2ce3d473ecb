package schedule

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"parley/internal/backup/backuplog"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/health"
	"parley/internal/text/textformat"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// backupState publishes the scheduler's state for parleyd status and metrics. Reading it never blocks on a disk.
// It outlives the scheduler, which is replaced whenever the backup settings change.
type backupState struct {
	report   atomic.Pointer[backupReport] // nil if there is no schedule
	diskWait atomic.Pointer[diskWait]     // nil unless the scheduler is waiting for the disk

	requests backupRequests
	shipper  atomic.Pointer[backuplog.Shipper] // nil if the server takes no backups

	// lastBackupBegan is when this process began its latest good backup, or zero. Only the current scheduler uses it.
	lastBackupBegan time.Time
}

type backupReport struct {
	interval           trust.Lifetime
	newestBackupAt     time.Time // time of the newest good backup; zero if there is none
	dir                string
	goodRegularBackups int // number of good scheduled backups
	// unrestorableSince is the time after which no point can be restored because of damage, or zero.
	unrestorableSince time.Time
	// location is one of the health.Backups… constants, or empty if the folder has not been examined yet.
	location string
	// problems make parleyd status exit with 1, and set the parley_backup_failed metric.
	problems    []string
	lossProblem string   // the problem about lost backups, listed last; see health.BackupsLost
	notes       []string // informational only
}

// diskWait is a disk operation in progress, which is reported as a problem if it doesn't finish in time.
type diskWait struct {
	until   time.Time
	warning string
}

// Status returns the backup status, or nil if there is no schedule.
func (s *backupState) Status() *wire.BackupStatus { return s.statusAt(time.Now()) }

func (s *backupState) statusAt(now time.Time) *wire.BackupStatus {
	r := s.report.Load()
	if r == nil {
		return nil
	}
	problems := r.problems
	if !r.unrestorableSince.IsZero() {
		problems = append([]string{fmt.Sprintf("a restore would lose the changes of the last %v",
			now.Sub(r.unrestorableSince).Round(time.Second))}, problems...)
	}
	if w := s.diskWait.Load(); w != nil && now.After(w.until) {
		problems = append([]string{w.warning}, problems...)
	}
	var continuous *wire.ContinuousBackupStatus
	if shipper := s.shipper.Load(); shipper != nil {
		if status, isOn := shipper.Status(now); isOn {
			problems = slices.Concat(problems, shippingProblems(status))
			if !r.unrestorableSince.IsZero() {
				status.Lag = max(status.Lag, now.Sub(r.unrestorableSince))
			}
			continuous = &wire.ContinuousBackupStatus{LagMs: status.Lag.Milliseconds(), Restorable: status.IsProtected,
				Index: status.Index, SpoolBytes: status.SpoolBytes, WaitingFiles: status.WaitingFiles,
				FileLagMs: status.FileLag.Milliseconds(), MissingFiles: status.MissingFiles}
		}
	}
	if r.lossProblem != "" {
		problems = slices.Concat(problems, []string{r.lossProblem})
	}
	b := &wire.BackupStatus{EveryMs: time.Duration(r.interval).Milliseconds(), AgeMs: -1, Location: r.location,
		Error: textformat.OneLine(strings.Join(problems, "; ")), Continuous: continuous}
	if !r.newestBackupAt.IsZero() {
		b.AgeMs = max(0, now.Sub(r.newestBackupAt).Milliseconds())
	}
	for _, note := range r.notes {
		b.Notes = append(b.Notes, textformat.OneLine(note))
	}
	return b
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
	case s.folder.manifests == nil:
		return ""
	}
	return health.BackupsOnOtherDisk
}

// publishStatus persists the backup plan and publishes the backup status.
func (s *scheduler) publishStatus() {
	s.findLostSegments()
	s.ledger.dropAcknowledgedLosses(s.data.Path)
	s.savePlan()
	now := s.now()
	r := &backupReport{interval: s.plan.Every, location: s.location(), notes: s.folder.statusNotes(now)}
	last := s.folder.find(s.plan.lastBackup)
	if last.isGood(now) && last.prefix == s.folder.prefix {
		r.newestBackupAt = last.nameTime
	} else if b := s.folder.newestGood(now); b != nil {
		r.newestBackupAt = b.nameTime
	}
	if err := cmp.Or(s.blockedBy, s.lastErr); err != nil {
		if errors.Is(err, bucket.ErrNoCredentials) && s.plan.IsClusterLocation() {
			err = fmt.Errorf("%w, or run:  %s", err, s.data.Command("parleyd backup setup"))
		}
		r.problems = append(r.problems, err.Error())
		if s.isNewFolderUnusable() {
			r.notes = append(r.notes,
				"--backups "+s.data.Quote(s.plan.Dir)+" will be remembered after the first successful backup")
		} else if s.plan.fromFlags.dir != "" {
			r.notes = append(r.notes, "still using --backups "+s.data.Quote(s.plan.Dir)+
				" from an earlier start. To reset it, pass --backups default or --backups off")
		}
	}
	if s.latestProblem != "" && !last.isIntact(now) {
		r.problems = append(r.problems, s.folder.Path(s.plan.lastBackup)+" cannot be used: "+s.latestProblem)
	}
	// This also happens after a server is replaced or restored, because both forget --backups.
	if s.sameDisk && s.plan.FlagDir() == "" {
		r.notes = append(r.notes, "stored on the same disk as the data. To use another disk or a bucket, run parleyd backup setup")
	} else if s.sameDisk {
		r.notes = append(r.notes,
			"stored on the same disk as the data. Pass --backups to use another disk or a bucket")
	} else if s.plan.needsEncryptionChoice() {
		r.problems = append(r.problems, "they are not encrypted, so anyone with access to the bucket can read all messages. "+
			s.plan.encryptionChoiceRemedy(s.data))
	} else if s.folder.directory() == "" && s.recipients == nil {
		r.notes = append(r.notes,
			"not encrypted, so anyone with access to the bucket can read all messages. To encrypt them, run parleyd backup setup")
	}
	if s.lastFileCheck.problem != "" {
		r.problems = append(r.problems, s.lastFileCheck.problem)
	}
	if err := cmp.Or(s.lastSegmentSurvey.err, s.segments.err); err != nil {
		r.problems = append(r.problems, "cannot check or prune the segments of continuous backup: "+err.Error())
	}
	s.reportDamagedSegments(r)
	if s.problemReport != nil {
		r.problems = append(r.problems, s.problemReport.problem())
	}
	if s.keptCopiesReason != "" {
		r.notes = append(r.notes, s.keptCopiesReason)
	}
	if err := cmp.Or(s.saveErr, s.ledgerErr); err != nil {
		r.problems = append(r.problems, "cannot save the backup schedule: "+err.Error())
	}
	r.lossProblem = s.describeLosses()
	r.dir = s.plan.Dir
	for _, b := range s.folder.ownBackups {
		if b.prefix == s.folder.prefix && b.isGood(now) && !s.plan.isExtra(b.name) {
			r.goodRegularBackups++
		}
	}
	s.state.report.Store(r)
}
