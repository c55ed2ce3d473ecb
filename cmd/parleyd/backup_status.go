package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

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

// status is nil without a schedule.
func (s *backupState) status() *wire.BackupStatus { return s.statusAt(time.Now()) }

func (s *backupState) statusAt(now time.Time) *wire.BackupStatus {
	r := s.report.Load()
	if r == nil {
		return nil
	}
	problems := r.problems
	if w := s.waiting.Load(); w != nil && now.After(w.until) {
		problems = append([]string{w.warning}, problems...)
	}
	b := &wire.BackupStatus{EveryMs: time.Duration(r.every).Milliseconds(), AgeMs: -1, Error: oneLine(strings.Join(problems, "; "))}
	if !r.newest.IsZero() {
		b.AgeMs = max(0, now.Sub(r.newest).Milliseconds())
	}
	for _, note := range r.notes {
		b.Notes = append(b.Notes, oneLine(note))
	}
	return b
}

// oneLine makes a text with paths in it fit for the wire and for a terminal.
func oneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(text, "?"))
}

// backupView is what parleyd status has of a schedule.
type backupView struct {
	EveryMs int64    `json:"every_ms"`
	AgeMs   int64    `json:"age_ms"` // of the last good backup; -1: there is none
	Error   string   `json:"error,omitempty"`
	Notes   []string `json:"notes,omitempty"`
}

func (m *memberView) backupProblems() []string {
	switch b := m.Backups; {
	case b == nil:
	case b.Error != "":
		return []string{"backups of " + m.ID + ": " + b.Error}
	case min(b.AgeMs, m.UptimeMs) > 2*b.EveryMs+backupLimit.Milliseconds(): // as in the alert ParleyBackupMissing
		return []string{"the backup of " + m.ID + " is overdue: does its disk hang?"}
	}
	return nil
}

// printBackups also tells when the only server with a schedule was replaced, or the cluster was restored.
func (v *view) printBackups(w io.Writer) {
	for _, m := range v.Members {
		m.printBackup(w)
	}
	if !slices.ContainsFunc(v.Members, func(m memberView) bool { return m.Backups != nil }) {
		fmt.Fprintf(w, "no server %smakes backups; start one with --backups DIR, or have all make them: parleyd set backup-every 1d\n", either(v.Up < v.Size, "that is up ", ""))
	}
}

func (m *memberView) printBackup(w io.Writer) {
	b := m.Backups
	switch {
	case b == nil:
		return
	case b.AgeMs < 0:
		fmt.Fprintf(w, "%s has no good backup\n", m.ID)
	default:
		fmt.Fprintf(w, "the last good backup of %s is %v old\n", m.ID, (time.Duration(b.AgeMs) * time.Millisecond).Round(time.Second))
	}
	for _, note := range b.Notes {
		fmt.Fprintf(w, "backups of %s: %s\n", m.ID, note)
	}
}
