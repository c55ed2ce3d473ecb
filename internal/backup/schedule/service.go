// Package schedule takes, checks and prunes the backups of a running server.
//
//	plan.go service.go setup.go          what to do, from the flags and the cluster's settings, and when that changes
//	off_site.go                          noticing that the cluster has lost its off-site backup
//	scheduler.go requests.go status.go   the loop that follows a plan, backups on request, and what it reports
//	folder.go names.go order.go          the full backups in a location
//	attachments.go continuous.go         their attachments, and the segments of continuous backup
//	segment_checks.go problem_report.go  finding damage in those segments, and what commands have found
//	ledger.go losses.go spot_check.go    what the server has written, and noticing that some of it is gone
//	prune.go former.go leftovers.go      what expires, and what only an operator deletes
//	provisional.go resume.go             keeping test restores and copies out of the live cluster's location
//	commands.go findings.go              what the commands show and delete
package schedule

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/backupfiles"
	"parley/internal/server/remembered"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// Service runs a server's scheduled backups. It outlives the restarts of the server within a process.
type Service struct {
	cfg Config
	backupState
	isProvisional func(context.Context) bool
	offSite       offSiteState
	leftoverNotes atomic.Pointer[[]string] // status notes about backups in former folders

	lastFormerScan formerFolderScan // only watchFormerFolders uses it
}

// Config describes the server that a Service works for.
type Config struct {
	Data DataDir
	// Flags has the values of --backups, --backup-every and --backup-keep that were passed.
	Flags remembered.Settings
	// Create writes a full backup and verifies it with a test restore. It returns a NoMajorityError if the server can't
	// reach a majority.
	Create func(context.Context, BackupSpec) error
	// Sources implements backuplog.Config.Sources.
	Sources func(bucket string) (from backupfiles.Sources, done func())
}

// DataDir is a server's data directory, with the defaults and command syntax that depend on how the server is
// installed.
type DataDir struct {
	Path          string
	DefaultFolder string // the absolute path of the backups of a server without another location
	// Command completes a parleyd command line, so that it applies to this server.
	Command func(line string) string
	// Quote quotes a path for a shell.
	Quote func(path string) string
}

// BackupSpec describes a full backup to write.
type BackupSpec struct {
	Path       string                  // or URL
	Base       string                  // see backupfiles.Folder
	Recipients *backupcrypt.Recipients // nil for no encryption
}

// NoMajorityError means that a backup was not taken because the server cannot reach a majority.
type NoMajorityError struct{ Reason string }

func (e *NoMajorityError) Error() string { return e.Reason }

func lacksMajority(err error) bool { return errors.As(err, new(*NoMajorityError)) }

// New returns a Service that has not started.
func New(cfg Config) *Service {
	return &Service{
		cfg:            cfg,
		isProvisional:  func(ctx context.Context) bool { return IsProvisional(ctx, cfg.Data.Path) },
		lastFormerScan: formerFolderScan{expiryAttempts: map[string]expiryAttempt{}},
	}
}

// settingsTimeout limits a read of the cluster's settings.
const settingsTimeout = 20 * time.Second

// awaitSettings returns when the server has applied the cluster's latest settings, which needs a majority.
func awaitSettings(ctx context.Context, data string) error {
	ctx, cancel := context.WithTimeout(ctx, settingsTimeout)
	defer cancel()
	_, err := operator.ReadSettings(ctx, data)
	return err
}

// Run makes scheduled backups until ctx is done, and restarts the scheduler whenever the cluster's backup settings
// change. It takes an open server, so that a failed start never changes the remembered plan.
func (s *Service) Run(ctx context.Context, server *realnet.Server, log *slog.Logger) {
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { s.watchFormerFolders(ctx, log) })
	s.finishSetup(ctx, server, log)
	watching.Go(func() { s.watchOffSite(ctx, server.ExpectsOffSiteBackup) })
	wanted := func() remembered.Settings {
		return clusterScheduleSettings(server.BackupSettings()).With(
			remembered.Settings{RecipientKey: server.BackupRecipient(), LocationKey: server.BackupLocation()})
	}
	for ctx.Err() == nil {
		cluster := s.withholdClusterLocation(ctx, wanted())
		planned, end := context.WithCancel(ctx)
		var following sync.WaitGroup
		endIfChanged := func() {
			if !maps.Equal(cluster, s.withholdClusterLocation(ctx, wanted())) {
				end()
			}
		}
		catchUp := func(ctx context.Context) {
			_ = awaitSettings(ctx, s.cfg.Data.Path) // the backup itself reports a missing majority
			endIfChanged()
		}
		following.Go(func() { s.runPlan(planned, s.cfg.Flags.With(cluster), server, catchUp, log) })
		for ; planned.Err() == nil; endIfChanged() {
			select {
			case <-time.After(time.Second):
			case <-planned.Done():
			}
		}
		end()
		following.Wait()
	}
}

// runPlan runs the scheduler for one plan until ctx is done.
func (s *Service) runPlan(
	ctx context.Context, changes remembered.Settings, server *realnet.Server, catchUp func(context.Context),
	log *slog.Logger,
) {
	data := s.cfg.Data
	before, _ := LoadPlan(data, nil)
	plan, err := LoadPlan(data, changes)
	home, unknown := serverdir.LoadHome(data.Path)
	_, badKey := ParseRecipients(plan.recipient)
	err = errors.Join(err, unknown, badKey, s.checkCopiedDataDir(plan))
	if err == nil {
		if allowed := openLedger(data, plan).UnencryptedBucket; plan.needsEncryptionChoice() && plan.Dir != allowed {
			catchUp(ctx) // a joining server doesn't know the key yet
			err = fmt.Errorf("no backups are sent to %s, because they would not be encrypted. %s", plan.Dir,
				plan.encryptionChoiceRemedy(data))
		}
	}
	if ctx.Err() != nil {
		return
	}
	if before.lastBackup != "" && before.Dir != "" && before.Dir != plan.Dir {
		if err := saveFormerFolder(data, before.Dir); err != nil {
			log.Error("cannot record the former backup location, so its backups will not expire", "folder", before.Dir, "err", err)
		}
	}
	if before.Dir != plan.Dir {
		if err := forgetExpiryAnnouncements(data.Path); err != nil {
			log.Error("cannot save when the backups in former locations expire", "err", err)
		}
	}
	if err == nil && plan.Dir == "" {
		if err = plan.Save(data.Path); err != nil {
			err = fmt.Errorf("cannot save that backups are off, so they will resume at the next start: %w", err)
		}
	}
	if before.Dir != "" && before.Dir != plan.Dir {
		log.Warn("this backup location is no longer used", "folder", before.Dir)
	}
	switch {
	case err != nil:
		log.Error("cannot take backups", "err", err)
		s.report.Store(&backupReport{interval: plan.Every, problems: []string{err.Error()}})
		s.requests.rejectAll(ctx, catchUp, &wire.BackupResult{Error: err.Error()})
	case plan.Dir == "":
		log.Info("backups are off: " + plan.describeSource())
		s.report.Store(nil)
		var expiring sync.WaitGroup
		defer expiring.Wait()
		expiring.Go(func() { expireWithoutBackups(ctx, data.Path, plan, log) })
		s.requests.rejectAll(ctx, catchUp, &wire.BackupResult{Error: "backups are off", NoLocation: true})
	default:
		log.Info("backups are scheduled: "+plan.describeSource(), "folder", plan.Dir, "every",
			plan.Every.String(), "keep", plan.Keep)
		scheduler := newScheduler(data, home, plan, &s.backupState, log)
		scheduler.createBackup = s.cfg.Create
		scheduler.settings = server.Settings
		scheduler.isOffSiteExpected = server.ExpectsOffSiteBackup
		scheduler.refreshSettings = catchUp
		// A joining server starts with the cluster's initial settings, so catch up before the first backup.
		if plan.fromFlags.dir == "" && plan.lastBackup == "" {
			scheduler.publishStatus()
			catchUp(ctx)
			if ctx.Err() != nil {
				return
			}
		}
		scheduler.run(ctx)
	}
}
