package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"parley/realnet"
	"parley/realnet/wire"
)

// schedule makes backups while a server runs. The files are all that it remembers: each is named after its cluster, server and time.
type schedule struct {
	dir    string
	every  realnet.Lifetime
	keep   int
	prefix string

	mu     sync.Mutex // never held while a disk works
	last   time.Time  // of the newest good backup
	failed error      // the last attempt
}

const (
	backupName  = "20060102T150405Z.backup"
	retryBackup = 10 * time.Minute
)

func (s *schedule) add(cmd *cobra.Command) {
	s.every = realnet.Lifetime(24 * time.Hour)
	cmd.Flags().StringVar(&s.dir, "backups", "", "make verified backups in `DIR`, best on another disk")
	cmd.Flags().Var(&s.every, "backup-every", "time between scheduled backups, such as 6h")
	cmd.Flags().IntVar(&s.keep, "backup-keep", 7, "keep the newest `N` scheduled backups")
}

func (s *schedule) check(cmd *cobra.Command) error {
	if s.dir == "" && (cmd.Flags().Changed("backup-every") || cmd.Flags().Changed("backup-keep")) {
		return usage("say where backups go: --backups DIR")
	}
	if s.keep < 1 || time.Duration(s.every) < time.Second {
		return usage("--backup-keep is %d and --backup-every %v: want at least 1 and 1s", s.keep, s.every)
	}
	return nil
}

// run makes backups of the server in data until ctx ends.
func (s *schedule) run(ctx context.Context, data string, log *slog.Logger) {
	home, err := realnet.LoadHome(data)
	if s.dir == "" || err != nil {
		s.note(time.Time{}, err)
		return
	}
	s.prefix = fmt.Sprintf("parley-%.4x-%s-", home.Cluster, realnet.NodeName(home.ID))
	every, wait := time.Duration(s.every), time.Duration(0)
	if made := s.made(); len(made) > 0 {
		s.note(made[len(made)-1], nil)
		wait = every - time.Since(made[len(made)-1])
	}
	for {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
		now := time.Now()
		switch err := s.create(ctx, data, now); {
		case ctx.Err() != nil:
			return
		case err != nil:
			wait = min(every, retryBackup)
			s.note(time.Time{}, err)
			log.Error("the backup has failed", "err", err, "again in", wait)
		default:
			wait = every - time.Since(now)
			s.note(now, s.prune())
			log.Info("backup made and verified", "file", s.file(now))
		}
	}
}

func (s *schedule) file(at time.Time) string {
	return filepath.Join(s.dir, s.prefix+at.UTC().Format(backupName))
}

// made lists this server's backups, oldest first. Those that a wrong clock has dated ahead do not count.
func (s *schedule) made() (times []time.Time) {
	entries, _ := os.ReadDir(s.dir) // the next backup tells what is wrong there
	for _, e := range entries {
		rest, ours := strings.CutPrefix(e.Name(), s.prefix)
		if at, err := time.Parse(backupName, rest); ours && err == nil && !at.After(time.Now()) {
			times = append(times, at)
		}
	}
	return times
}

// create runs backup create as a process of its own, so that its memory is not the server's.
func (s *schedule) create(ctx context.Context, data string, at time.Time) error {
	work := filepath.Join(s.dir, "."+s.prefix+"work") // the same each time: what kill -9 leaves goes
	self, err := os.Executable()
	if err = errors.Join(err, os.RemoveAll(work)); err == nil {
		err = os.MkdirAll(work, 0o700)
	}
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	draft := filepath.Join(work, "backup")
	if said, err := exec.CommandContext(ctx, self, "backup", "create", "--data="+data, "--", draft).CombinedOutput(); err != nil {
		why, _, _ := strings.Cut(strings.TrimPrefix(string(said), "parleyd: "), "\n")
		return fmt.Errorf("%s (%w)", why, err)
	}
	return giveName(draft, s.file(at))
}

// prune is for the moment after a good backup.
func (s *schedule) prune() (err error) {
	made := s.made()
	for _, at := range made[:max(0, len(made)-s.keep)] {
		err = errors.Join(err, os.Remove(s.file(at)))
	}
	return err
}

func (s *schedule) note(good time.Time, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed = err; !good.IsZero() {
		s.last = good
	}
}

// status is nil without a schedule.
func (s *schedule) status() *wire.BackupStatus {
	if s.dir == "" {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	b := &wire.BackupStatus{EveryMs: time.Duration(s.every).Milliseconds(), AgeMs: -1}
	if !s.last.IsZero() {
		b.AgeMs = max(0, time.Since(s.last).Milliseconds())
	}
	if s.failed != nil {
		b.Error = strings.ToValidUTF8(s.failed.Error(), "?")
	}
	return b
}

// backupView is what parleyd status has of a schedule.
type backupView struct {
	EveryMs int64  `json:"every_ms"`
	AgeMs   int64  `json:"age_ms"` // of the last good backup; -1: there is none
	Error   string `json:"error,omitempty"`
}

func (m *memberView) backupProblems() []string {
	switch b := m.Backups; {
	case b == nil:
	case b.Error != "":
		return []string{"the last backup of " + m.ID + " has failed: " + b.Error}
	case min(b.AgeMs, m.UptimeMs) > 2*b.EveryMs+backupLimit.Milliseconds():
		return []string{"the backup of " + m.ID + " is overdue: does its disk hang?"}
	}
	return nil
}

func (m *memberView) printBackup(w io.Writer) {
	switch b := m.Backups; {
	case b == nil:
	case b.AgeMs < 0:
		fmt.Fprintf(w, "%s has no good backup yet\n", m.ID)
	default:
		fmt.Fprintf(w, "the last good backup of %s is %v old\n", m.ID, (time.Duration(b.AgeMs) * time.Millisecond).Round(time.Second))
	}
}
