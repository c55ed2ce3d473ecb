package storage

import (
	"strings"
	"sync/atomic"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/realnet"
	"parley/realnet/wire"
)

// backupState is how the scheduler tells status and metrics about backups. Reading it never waits for a disk.
type backupState struct {
	report  atomic.Pointer[backupReport] // nil: there is no schedule
	waiting atomic.Pointer[diskWait]     // nil: the scheduler does not wait for the folder
}

type backupReport struct {
	every    realnet.Lifetime
	newest   time.Time // of the newest good backup; zero: there is none
	problems []string  // they make status exit with 1, and set parley_backup_failed
	notes    []string  // status only prints them
}

// diskWait is work that becomes a problem unless it ends in time.
type diskWait struct {
	until   time.Time
	warning string
}

// Status is nil without a schedule.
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
	b := &wire.BackupStatus{EveryMs: time.Duration(r.every).Milliseconds(), AgeMs: -1,
		Error: cli.OneLine(strings.Join(problems, "; "))}
	if !r.newest.IsZero() {
		b.AgeMs = max(0, now.Sub(r.newest).Milliseconds())
	}
	for _, note := range r.notes {
		b.Notes = append(b.Notes, cli.OneLine(note))
	}
	return b
}
