package realnet

import (
	"context"
	"encoding/hex"
	"errors"
	"io/fs"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/store"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/logfilter"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// This file does the I/O for raising the feature level automatically: it records when the server began to support its
// newest level, and takes a backup before the upgrade. See core/replica/internal/autoraise.

// versionFile is the stored form of a replica.Tenure.
type versionFile struct {
	Level uint8     `json:"level"`
	Since time.Time `json:"since"`
	Life  string    `json:"life"`
}

// autoRaise does the I/O for the automatic upgrade to this server's newest feature level.
type autoRaise struct {
	host        worker.Host
	file        stateFile
	logFilter   *logfilter.News
	takeBackup  func(context.Context) (*wire.BackupResult, error) // nil if the server takes no backups
	newestLevel uint8
	activeLevel *atomic.Uint32
	incarnation string // this run's random ID, in hexadecimal

	waitPeriod time.Duration // the waiting period; 0 if the cluster already has the newest level
	// supportedSince is when the server began to support its newest level, on the server's monotonic clock. It may be
	// negative.
	supportedSince time.Duration
	// savedSince is the value of supportedSince that the file contains. It is zero if the file could not be written.
	savedSince time.Time

	backupRequests chan struct{} // capacity 1
	backingUp      atomic.Bool
	lastFailure    atomic.Pointer[backupFailure] // nil if the last backup succeeded
}

type backupFailure struct {
	reason string
	at     time.Duration
}

// backupFailureTTL is how long status reports a failed backup. It exceeds the replica's longest delay between attempts,
// so a failure disappears only if the upgrade no longer needs the backup.
const backupFailureTTL = 15 * time.Minute

func (r *autoRaise) init(s *Server) {
	*r = autoRaise{host: workerHost{s}, file: s.cfg.stateFile(datadir.VersionName), logFilter: &s.refusals,
		takeBackup: s.cfg.BackUpNow, newestLevel: s.knows(), activeLevel: &s.level, backupRequests: make(chan struct{}, 1)}
}

// recallTenure configures the replica with the waiting period before the automatic upgrade and the part of it that has
// passed. It also records this start.
func (r *autoRaise) recallTenure(cfg *replica.Config, rec *store.Recovered, lives *lives) {
	if chat.StoredLevel(rec.Hot) >= r.newestLevel || cfg.RaiseAfter < 0 {
		cfg.RaiseAfter = replica.Off
		return
	}
	if cfg.RaiseAfter == 0 {
		cfg.RaiseAfter = replica.DefaultRaiseAfter
	}
	r.incarnation = hex.EncodeToString(lives.life[:])
	tenure, err := r.readVersionFile()
	previous, unknown := lives.previous()
	if err = errors.Join(err, unknown); err != nil {
		r.host.Log().Warn("cannot determine how long this version has been running, so the automatic upgrade timer restarts",
			"err", err)
	} else {
		cfg.SupportedFor = tenure.Length(r.newestLevel, previous, r.host.WallDate())
	}
	r.waitPeriod = cfg.RaiseAfter
	r.supportedSince = r.host.Now() - cfg.SupportedFor
	r.saveVersionFile()
}

// readVersionFile returns the zero value if there is no file.
func (r *autoRaise) readVersionFile() (replica.Tenure, error) {
	var f versionFile
	err := r.file.read(&f)
	if errors.Is(err, fs.ErrNotExist) {
		return replica.Tenure{}, nil
	}
	if err == nil && f.Since.IsZero() {
		err = errors.New(datadir.VersionName + " has no date")
	}
	life, badLife := hex.DecodeString(f.Life)
	t := replica.Tenure{Level: f.Level, SinceMs: f.Since.UnixMilli()}
	copy(t.Life[:], life)
	return t, errors.Join(err, badLife)
}

// saveVersionFile writes the file, unless it is up to date. The date is derived from the monotonic clock, so it changes
// if the wall clock is corrected, and a server that started with a wrong date is not taken to be years old at its next
// start.
func (r *autoRaise) saveVersionFile() {
	since := time.UnixMilli(r.host.WallDate()).Add(r.supportedSince - r.host.Now()).UTC()
	if since.Sub(r.savedSince).Abs() < time.Minute {
		return
	}
	if err := r.file.write(versionFile{r.newestLevel, since, r.incarnation}); err == nil {
		r.savedSince = since
	} else if r.logFilter.IsNews(datadir.VersionName, r.host.Now()) {
		r.host.Log().Warn("cannot save "+datadir.VersionName+", so a restart will delay the automatic upgrade", "err", err)
	}
}

// serveAutoRaise takes the backups that the replica asks for and keeps the stored date current, until ctx is done.
// initialLevel is the level with which the cluster was created.
func (r *autoRaise) serveAutoRaise(ctx context.Context, initialLevel uint8) {
	if r.waitPeriod == 0 {
		return
	}
	if level := max(uint8(r.activeLevel.Load()), chat.FloorLevel); level < r.newestLevel && initialLevel < r.newestLevel {
		r.host.Log().Info("the feature level will rise automatically once all servers have run this version long enough. "+
			"After that, no server can be downgraded", "from", level, "to", r.newestLevel,
			"earliest_in", max(r.supportedSince+r.waitPeriod-r.host.Now(), 0).Round(time.Second))
	}
	again := time.NewTicker(10 * time.Second)
	defer again.Stop()
	for {
		select {
		case <-r.backupRequests:
			r.backUpBeforeRaise(ctx)
		case <-again.C:
			r.saveVersionFile()
		case <-ctx.Done():
			return
		}
	}
}

// requestBackup never blocks, because the replica asks for one backup at a time.
func (r *autoRaise) requestBackup() {
	select {
	case r.backupRequests <- struct{}{}:
	default:
	}
}

func (r *autoRaise) backUpBeforeRaise(ctx context.Context) {
	r.backingUp.Store(true)
	defer r.backingUp.Store(false)
	result := &wire.BackupResult{NoLocation: true}
	if r.takeBackup != nil {
		var err error
		if result, err = r.takeBackup(ctx); err != nil { // the server is stopping
			return
		}
	}
	var failure *backupFailure
	switch {
	case result.GetNoLocation():
	case result.GetError() != "":
		failure = &backupFailure{result.GetError(), r.host.Now()}
		r.host.Log().Error("the automatic upgrade is postponed because the pre-upgrade backup failed. Fix the backup error to let it continue", "err", failure.reason)
	default:
		r.host.Log().Info("took a backup before the automatic upgrade", "file", result.GetPath(), "level", r.activeLevel.Load())
	}
	r.lastFailure.Store(failure)
	r.host.Post(replica.BackedUp{Failed: failure != nil})
}

// raiseStatus returns nil if the server has no feature level to raise.
func (r *autoRaise) raiseStatus(m *replica.Machine) *wire.RaiseStatus {
	if r.waitPeriod == 0 || m.Level() >= r.newestLevel {
		return nil
	}
	st := &wire.RaiseStatus{AfterMs: r.waitPeriod.Milliseconds(), LeftMs: m.RaiseWait(r.host.Now()).Milliseconds(),
		BackingUp: r.backingUp.Load()}
	if f := r.lastFailure.Load(); f != nil && (st.BackingUp || r.host.Now() < f.at+backupFailureTTL) {
		st.BackupError = f.reason
	}
	return st
}
