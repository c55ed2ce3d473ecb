package schedule

import (
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"parley/internal/backup/backuplog"
	"parley/internal/textformat"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// backupState publishes the scheduler's state for parleyd status and metrics. Reading it never blocks on a disk.
// It outlives the scheduler, which is replaced whenever the backup settings change.
type backupState struct {
	report  atomic.Pointer[backupReport] // nil if there is no schedule
	waiting atomic.Pointer[diskWait]     // nil unless the scheduler is waiting for the disk

	requests backupRequests
	shipper  atomic.Pointer[backuplog.Shipper] // nil if the server takes no backups
}

type backupReport struct {
	every  trust.Lifetime
	newest time.Time // time of the newest good backup; zero if there is none
	// location is one of the health.Backups… constants, or empty if the folder has not been examined yet.
	location string
	// problems make parleyd status exit with 1, and set the parley_backup_failed metric.
	problems []string
	notes    []string // informational only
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
	if w := s.waiting.Load(); w != nil && now.After(w.until) {
		problems = append([]string{w.warning}, problems...)
	}
	var continuous *wire.ContinuousBackupStatus
	if shipper := s.shipper.Load(); shipper != nil {
		if status, isOn := shipper.Status(now); isOn {
			problems = slices.Concat(problems, shippingProblems(status))
			continuous = &wire.ContinuousBackupStatus{LagMs: status.Lag.Milliseconds(), Restorable: status.IsProtected,
				Index: status.Index, SpoolBytes: status.SpoolBytes, WaitingFiles: status.WaitingFiles,
				FileLagMs: status.FileLag.Milliseconds(), MissingFiles: status.MissingFiles}
		}
	}
	b := &wire.BackupStatus{EveryMs: time.Duration(r.every).Milliseconds(), AgeMs: -1, Location: r.location,
		Error: textformat.OneLine(strings.Join(problems, "; ")), Continuous: continuous}
	if !r.newest.IsZero() {
		b.AgeMs = max(0, now.Sub(r.newest).Milliseconds())
	}
	for _, note := range r.notes {
		b.Notes = append(b.Notes, textformat.OneLine(note))
	}
	return b
}
