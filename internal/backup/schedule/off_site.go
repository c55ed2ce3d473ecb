package schedule

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/internal/backup/localdisk"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/server/remembered"
	"parley/realnet/operator"
)

// An off-site location may be set only by one server's flag, which a replacement or restored server doesn't inherit.
// The cluster therefore records in the setting backup-off-site that it has had an off-site backup. parleyd status fails
// while that setting is on and no server writes such a backup.

// isOffSite reports whether a location is one that an operator has chosen, outside the data directory.
func (d DataDir) isOffSite(location string) bool {
	if bucket.IsURL(location) {
		return true
	}
	data, _ := remembered.Absolute(d.Path) // on error, no location counts as inside it
	inside, err := filepath.Rel(data, location)
	return location != "" && location != d.DefaultFolder && (err != nil || !filepath.IsLocal(inside))
}

// survivesDiskLoss reports whether a location survives the loss of the server's disk.
func (d DataDir) survivesDiskLoss(location string) bool {
	return !localdisk.OnServersDisk(location, d.Path)
}

// isAtLeastAsSafe reports whether the backups in a location are at least as safe as those in a former one.
func (d DataDir) isAtLeastAsSafe(location, former string) bool {
	return (d.isOffSite(location) || !d.isOffSite(former)) && (d.survivesDiskLoss(location) || !d.survivesDiskLoss(former))
}

// countsAsOffSite is like isOffSite, but excludes a directory on the server's disk.
func (d DataDir) countsAsOffSite(location string) bool {
	return d.isOffSite(location) && d.survivesDiskLoss(location)
}

// offSiteState is what a server reports about off-site backups.
type offSiteState struct{ has, expects atomic.Bool }

// OffSiteBackup implements ServerConfig.OffSiteBackup.
func (s *Service) OffSiteBackup() (has, expects bool) {
	return s.offSite.has.Load(), s.offSite.expects.Load()
}

// offSiteSettleTime is how long a server must have had off-site backups before it turns backup-off-site on again. The
// delay is needed because the plan lags behind a command that turns off both the backups and that setting.
const offSiteSettleTime = 30 * time.Second

// watchOffSite keeps OffSiteBackup and the setting up to date, until ctx is done.
func (s *Service) watchOffSite(ctx context.Context, isExpected func() bool) {
	var unrecordedSince time.Time
	for {
		plan, _ := LoadPlan(s.cfg.Data, s.cfg.Flags) // the scheduler reports the error
		has := s.cfg.Data.countsAsOffSite(plan.Dir)
		expects := isExpected() && !has && plan.FlagDir() != remembered.Off
		s.offSite.has.Store(has)
		s.offSite.expects.Store(expects && !isTrialCluster(ctx, s.cfg.Data.Path))
		switch {
		case !has || plan.lastBackup == "" || isExpected():
			unrecordedSince = time.Time{}
		case unrecordedSince.IsZero():
			unrecordedSince = time.Now()
		case time.Since(unrecordedSince) >= offSiteSettleTime:
			recordOffSite(ctx, s.cfg.Data.Path)
			unrecordedSince = time.Time{}
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return
		}
	}
}

// recordOffSite turns on the setting backup-off-site. If that fails, watchOffSite tries again.
func recordOffSite(ctx context.Context, data string) {
	ctx, cancel := context.WithTimeout(ctx, majorityTimeout)
	defer cancel()
	_, _ = operator.Operate(ctx, data, chat.Set{Name: chat.OffSiteBackupName, Value: "on"})
}

// enableOffSiteSetting turns on the setting backup-off-site before the first backup in a location, so that a cluster
// restored from that backup has the setting. It first tests that it can write there, because a mistyped location must
// not turn the setting on.
func (s *scheduler) enableOffSiteSetting(ctx context.Context) {
	if s.plan.lastBackup != "" || !s.data.countsAsOffSite(s.plan.Dir) || s.isOffSiteExpected() {
		return
	}
	if dir := s.folder.directory(); dir != "" {
		_ = os.MkdirAll(dir, 0o700) // the backup would create it too
	}
	if s.folder.probe(ctx) {
		recordOffSite(ctx, s.data.Path)
	}
}
