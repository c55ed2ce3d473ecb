package realnet

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/store"
	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
	"parley/realnet/wire"
)

// This file does the I/O for raising the feature level automatically: it stores since when the server has supported its
// newest level, and takes the backup that precedes the raise. See core/replica/internal/autoraise.

// tenureFile is the stored form of a replica.Tenure.
type tenureFile struct {
	Level uint8     `json:"level"`
	Since time.Time `json:"since"`
	Life  string    `json:"life"`
}

// autoRaise is the server's state for the automatic raise.
type autoRaise struct {
	after time.Duration // the waiting period; 0 if there is nothing to raise
	// since is when the server began to support its newest level, in the time of Server.now. It may be negative.
	since time.Duration
	// storedSince is the same moment as the file has it. It is zero if the file could not be written.
	storedSince time.Time

	backupWanted chan struct{} // cap 1
	backingUp    atomic.Bool
	failure      atomic.Pointer[backupFailure] // of the last attempt; nil if it succeeded
}

type backupFailure struct {
	why string
	at  time.Duration
}

// backupFailureLife is how long status reports a failed backup. It exceeds the replica's longest delay between
// attempts, so a failure disappears only if the raise no longer needs the backup.
const backupFailureLife = 15 * time.Minute

// recallTenure configures the replica with the waiting period and the part of it that has passed, and records this
// start. It must be called after openLives.
func (s *Server) recallTenure(cfg *replica.Config, rec *store.Recovered) {
	if chat.StoredLevel(rec.Hot) >= s.knows() || cfg.RaiseAfter < 0 {
		cfg.RaiseAfter = replica.Off
		return
	}
	if cfg.RaiseAfter == 0 {
		cfg.RaiseAfter = replica.DefaultRaiseAfter
	}
	tenure, err := readTenure(s.cfg.disk(), s.cfg.Dir)
	previous, unknown := s.lives.previous()
	if err = errors.Join(err, unknown); err != nil {
		s.log.Warn("cannot determine how long this version has been running, so the automatic upgrade timer restarts",
			"err", err)
	} else {
		cfg.SupportedFor = tenure.Length(s.knows(), previous, s.cfg.WallDate())
	}
	s.raise.after = cfg.RaiseAfter
	s.raise.since = s.now() - cfg.SupportedFor
	s.storeTenure()
}

// readTenure returns the zero value if there is no file.
func readTenure(d disk.Disk, dir string) (replica.Tenure, error) {
	text, err := disk.ReadFile(d, filepath.Join(dir, datadir.TenureName), bounded.Record)
	if errors.Is(err, fs.ErrNotExist) {
		return replica.Tenure{}, nil
	}
	var f tenureFile
	if err == nil {
		err = json.Unmarshal(text, &f)
	}
	if err == nil && f.Since.IsZero() {
		err = errors.New(datadir.TenureName + " has no date")
	}
	life, badLife := hex.DecodeString(f.Life)
	t := replica.Tenure{Level: f.Level, SinceMs: f.Since.UnixMilli()}
	copy(t.Life[:], life)
	return t, errors.Join(err, badLife)
}

// storeTenure writes the file, unless it is up to date. The date is derived from the monotonic clock, so it changes if
// the wall clock is corrected, and a server that started with a wrong date is not taken to be years old at its next
// start.
func (s *Server) storeTenure() {
	since := time.UnixMilli(s.cfg.WallDate()).Add(s.raise.since - s.now()).UTC()
	if since.Sub(s.raise.storedSince).Abs() < time.Minute {
		return
	}
	text, err := json.Marshal(tenureFile{s.knows(), since, hex.EncodeToString(s.lives.life[:])})
	if err == nil {
		err = datadir.ReplaceFileOn(s.cfg.disk(), filepath.Join(s.cfg.Dir, datadir.TenureName), append(text, '\n'))
	}
	if err == nil {
		s.raise.storedSince = since
	} else if s.refusals.IsNews(datadir.TenureName, s.now()) {
		s.log.Warn("cannot save "+datadir.TenureName+", so a restart will delay the automatic upgrade", "err", err)
	}
}

// serveAutoRaise takes the backups that the replica asks for and keeps the stored date current, until ctx is done.
func (s *Server) serveAutoRaise(ctx context.Context) {
	if s.raise.after == 0 {
		return
	}
	if level := s.levelInForce(); level < s.knows() && s.home.Level < s.knows() {
		s.log.Info("the feature level will rise automatically once all servers have run this version long enough. "+
			"After that, no server can be downgraded", "from", level, "to", s.knows(),
			"earliest_in", max(s.raise.since+s.raise.after-s.now(), 0).Round(time.Second))
	}
	again := time.NewTicker(10 * time.Second)
	defer again.Stop()
	for {
		select {
		case <-s.raise.backupWanted:
			s.backUpBeforeRaise(ctx)
		case <-again.C:
			s.storeTenure()
		case <-ctx.Done():
			return
		}
	}
}

// wantBackup never blocks, because the replica asks for one backup at a time.
func (r *autoRaise) wantBackup() {
	select {
	case r.backupWanted <- struct{}{}:
	default:
	}
}

func (s *Server) backUpBeforeRaise(ctx context.Context) {
	s.raise.backingUp.Store(true)
	defer s.raise.backingUp.Store(false)
	result := &wire.BackupResult{NoLocation: true}
	if take := s.cfg.BackUpNow; take != nil {
		var err error
		if result, err = take(ctx); err != nil { // the server is stopping
			return
		}
	}
	var failure *backupFailure
	switch {
	case result.GetNoLocation():
	case result.GetError() != "":
		failure = &backupFailure{result.GetError(), s.now()}
		s.log.Error("the automatic upgrade is postponed because the pre-upgrade backup failed. Fix the backup error to let it continue", "err", failure.why)
	default:
		s.log.Info("took a backup before the automatic upgrade", "file", result.GetPath(), "level", s.level.Load())
	}
	s.raise.failure.Store(failure)
	s.post(happening{input: replica.BackedUp{Failed: failure != nil}})
}

// raiseStatus returns nil if the server has no feature level to raise.
func (l *loop) raiseStatus() *wire.RaiseStatus {
	if l.raise.after == 0 || l.machine.Level() >= l.knows() {
		return nil
	}
	st := &wire.RaiseStatus{AfterMs: l.raise.after.Milliseconds(), LeftMs: l.machine.RaiseWait(l.now()).Milliseconds(),
		BackingUp: l.raise.backingUp.Load()}
	if f := l.raise.failure.Load(); f != nil && (st.BackingUp || l.now() < f.at+backupFailureLife) {
		st.BackupError = f.why
	}
	return st
}
