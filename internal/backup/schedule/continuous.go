package schedule

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/internal/backup/backuplog"
	"parley/internal/backup/localdisk"
	"parley/internal/backup/objstore"
	"parley/internal/server/logtap"
	"parley/internal/server/remembered"
	"parley/internal/sys/host"
	"parley/internal/text/textformat"
	"parley/realnet/serverdir"
)

// This file connects continuous backup (package backuplog) to a running server. The shipper runs for as long as the
// server does. The scheduler, which knows the full backups, prunes the segments and takes a full backup after a gap.

// LogTap returns the value for ServerConfig.LogTap, which is nil if the server was told to take no backups.
func (s *Service) LogTap() *logtap.Tap {
	if plan, _ := LoadPlan(s.cfg.Data, s.cfg.Flags); plan.fromFlags.dir == remembered.Off {
		return nil
	}
	return logtap.New()
}

// OpenShipper prepares continuous backup for a server that is open but not serving yet, and returns the function that
// runs it.
func (s *Service) OpenShipper(ctx context.Context, tap *logtap.Tap, log *slog.Logger) (run func(context.Context)) {
	data := s.cfg.Data.Path
	s.shipper.Store(nil)
	plan, _ := LoadPlan(s.cfg.Data, s.cfg.Flags)        // the scheduler reports the error
	s.offSite.has.Store(s.cfg.Data.isOffSite(plan.Dir)) // before the first status
	disk := host.From(ctx).Store()
	home, err := serverdir.LoadHome(data) // the scheduler reports the error
	if tap == nil || err != nil {
		spool := filepath.Join(data, backuplog.SpoolName)
		if _, absent := disk.Stat(spool); absent == nil && tap == nil {
			_ = disk.RemoveAll(spool) // the next start tries again
		}
		return func(context.Context) {}
	}
	shipper := backuplog.Open(backuplog.Config{Disk: disk, DataDir: data, Server: backuplog.ServerOf(Prefix(home)),
		Tap: tap, Log: log, Sources: s.cfg.Sources})
	s.shipper.Store(shipper)
	return shipper.Run
}

// An upload lag counts as a problem once it is far longer than a healthy destination would cause. A large attachment
// can take any time, so delayed attachments count only if their uploads are also failing.
const (
	maxLag     = time.Minute
	maxFileLag = 10 * time.Minute
)

func shippingProblems(st backuplog.Status) (problems []string) {
	if st.Lag > maxLag {
		problems = append(problems, fmt.Sprintf("continuous backup is %v behind: %s", st.Lag.Round(time.Second),
			cmp.Or(st.Reason, "the backup location or the server's disk is slow")))
	}
	if st.FileLag > maxFileLag && st.FileReason != "" {
		problems = append(problems, fmt.Sprintf("continuous backup has not copied %s: %s",
			textformat.Files(st.WaitingFiles), st.FileReason))
	}
	return problems
}

// mountedDirectory is a backup directory that rejects writes unless it is on the disk with the latest full backup.
type mountedDirectory struct {
	objstore.Dir
	mount string
}

func (d mountedDirectory) Put(ctx context.Context, name string, size int64, r io.Reader) error {
	if localdisk.MountPoint(string(d.Dir)) != d.mount {
		return fmt.Errorf("the backup disk is not mounted at %s", d.mount)
	}
	return d.Dir.Put(ctx, name, size, r)
}

// setShipperDestination tells the shipper where to upload.
func (s *scheduler) setShipperDestination() {
	switch shipper := s.state.shipper.Load(); {
	case shipper == nil:
	case s.folder.directory() == "":
		shipper.SetDestination(s.folder.store, nil)
	case s.plan.lastBackup == "":
		shipper.SetDestination(nil, errors.New("there is no full backup in "+s.plan.Dir+" yet"))
	default:
		shipper.SetDestination(mountedDirectory{objstore.Dir(s.plan.Dir), s.plan.lastMountPoint}, nil)
	}
}

// segmentSurvey is the result of the scheduler's last listing of the server's segments.
type segmentSurvey struct {
	series     string
	inputsKey  string // the state that the result depends on
	startIndex uint64 // see backuplog.PrunePlan
	err        error
	pause      time.Duration // until nextAt
	nextAt     time.Time
}

// logCheckInterval is the longest time between surveys, each of which costs one listing per thousand segments.
const logCheckInterval = 6 * time.Hour

// pruneSegments lists and prunes the server's segments if the full backups or the series have changed. It reports
// whether s.folder.pinnedBackups and s.folder.neededBackups are up to date.
func (s *scheduler) pruneSegments(ctx context.Context) bool {
	f := s.folder
	head, isSettled := s.lastUploadedHead()
	hasSegments := slices.Contains(f.serversWithSegments, f.shipperID())
	if !isSettled || s.blockedBy != nil {
		return !hasSegments
	} else if head.Series == "" && !hasSegments {
		s.lastSegmentSurvey = segmentSurvey{}
		f.hasAbandonedSegments = false
		f.pinnedBackups = nil
		f.neededBackups = nil
		return true
	}
	s.scheduleRereading()
	var inputs strings.Builder
	fmt.Fprint(&inputs, head.Series, head.Losses, f.inheritedBackups, hasSegments, s.ledger.hasUnacknowledgedMissingBackup(f))
	for _, b := range f.ownBackups {
		fmt.Fprint(&inputs, b.name, b.head.Index, b.verifyErr == nil)
	}
	// A longer wait means that the clock was set back.
	if wait := s.lastSegmentSurvey.nextAt.Sub(s.now()); inputs.String() == s.lastSegmentSurvey.inputsKey && wait > 0 &&
		wait <= logCheckInterval {
		return s.lastSegmentSurvey.err == nil
	}
	start, err := s.surveyAndPrune(ctx, head)
	if errors.Is(err, errSeriesChanged) || ctx.Err() != nil {
		return false
	}
	pause := logCheckInterval
	switch {
	case err != nil && s.lastSegmentSurvey.err != nil && start != unknownStart:
		// Back off, because a bucket may never allow deletions, and each attempt lists all segments.
		pause = min(2*s.lastSegmentSurvey.pause, bucketScanInterval)
	case err != nil:
		pause = bucketRetryInterval
	case f.hasAbandonedSegments: // keep checking, to notice when an operator deletes them
		pause = bucketRetryInterval
		if f.isMetered() {
			pause = bucketScanInterval
		}
	case !f.isMetered() && head.Series != "":
		pause = min(pause, diskCheckInterval*time.Duration(max(1, s.segments.subfolderCount)))
	}
	if err != nil && s.lastSegmentSurvey.err == nil {
		s.log.Error("cannot check or prune the segments of continuous backup", "err", err)
	}
	s.lastSegmentSurvey = segmentSurvey{head.Series, inputs.String(), start, err, pause, s.now().Add(pause)}
	if start == unknownStart {
		s.lastSegmentSurvey.series = ""
	}
	return err == nil
}

const unknownStart = ^uint64(0)

var errSeriesChanged = errors.New("a new series has begun")

func (s *scheduler) surveyAndPrune(ctx context.Context, head backuplog.Head) (start uint64, err error) {
	f := s.folder
	survey, err := s.surveyAndCheck(ctx, head)
	if err != nil {
		return unknownStart, err
	}
	s.findLostSegments() // before pruning voids their receipts
	// Don't prune if a new series has begun meanwhile, because its segments would appear to have no full backup.
	if shipper := s.state.shipper.Load(); shipper != nil {
		if now, _ := shipper.Head(); now.Series != head.Series {
			return unknownStart, errSeriesChanged
		}
	}
	bases := f.baseBackups(ctx)
	if s.ledger.hasUnacknowledgedMissingBackup(f) {
		bases = append(bases, backuplog.BaseBackup{IsKept: true}) // its index is unknown, which prevents all pruning
	}
	plan := backuplog.PlanPruning(survey, head, bases)
	f.pinnedBackups = plan.Pinned
	f.neededBackups = plan.Needed
	last := f.find(s.plan.lastBackup)
	isGap := head.Series != "" && last.isIntact(s.now()) && last.head.Index < plan.Start
	if isGap && slices.ContainsFunc(survey.Spans, func(st backuplog.Span) bool { return st.To.Index < plan.Start }) {
		s.log.Warn("taking a full backup, because continuous backup has a gap", "before index", plan.Start+1)
	}
	if checker := s.checker(); checker != nil {
		checker.ExpectPruning(plan, survey)
	}
	err = plan.Apply(ctx, f.store, survey)
	if f.hasAbandonedSegments != survey.HasAbandoned() {
		f.hasAbandonedSegments = survey.HasAbandoned()
		f.findLeftovers(ctx, s.recipients != nil)
	}
	return plan.Start, err
}

// segmentsNeedFullBackup reports whether the segments that are being uploaded have no full backup to start from, and
// tells the shipper. Only the plan's latest backup counts, because the plan is rolled back together with the data. Any
// other backup could belong to an abandoned branch.
func (s *scheduler) segmentsNeedFullBackup(now time.Time) bool {
	shipper := s.state.shipper.Load()
	if shipper == nil || s.lastSegmentSurvey.series == "" {
		return false
	}
	last := s.folder.find(s.plan.lastBackup)
	isProtected := last.isIntact(now) && last.prefix == s.folder.prefix && last.head.Index >= s.lastSegmentSurvey.startIndex
	if slices.ContainsFunc(s.damageToLatestPoint(), func(d backuplog.DamagedObject) bool { return d.IsSegment }) {
		isProtected = false
	}
	shipper.SetProtected(s.lastSegmentSurvey.series, isProtected)
	return !isProtected
}

func (f *Folder) shipperID() backuplog.ServerID { return backuplog.ServerOf(f.prefix) }

// baseBackups returns the server's full backups. The index of one that can't be verified is unknown.
func (f *Folder) baseBackups(ctx context.Context) (bases []backuplog.BaseBackup) {
	for _, b := range f.ownBackups {
		if f.hasComparableIndex(b) {
			bases = append(bases, backuplog.BaseBackup{Name: b.name, Index: b.head.Index})
		} else if b.prefix == f.prefix {
			bases = append(bases, backuplog.BaseBackup{Name: b.name})
		}
	}
	for _, name := range f.inheritedBackups {
		if strings.HasPrefix(name, f.prefix) {
			index, _ := f.attachmentFolder().IndexOf(ctx, name) // 0 on error
			bases = append(bases, backuplog.BaseBackup{Name: name, Index: index, IsKept: true})
		}
	}
	return bases
}

// abandonedSuffix is appended to the name of a server's segment folder, to list its abandoned segments as a leftover.
const abandonedSuffix = " (abandoned branch)"

// findLeftoverSegments adds the folders of segments that no server will prune.
func (f *Folder) findLeftoverSegments(isRemoved func(name string) bool) {
	for _, owner := range f.serversWithSegments {
		l := Leftover{Name: owner.Folder()}
		switch _, ofAncestor := f.findAncestorCluster(owner.Cluster()); {
		case owner == f.shipperID() && f.isFormerLocation:
			l.Kind = LeftoverFormerFolder
		case owner == f.shipperID() && f.hasAbandonedSegments:
			l.Kind = LeftoverBeforeRestore
			l.Name += abandonedSuffix
		case owner == f.shipperID():
		case ofAncestor || f.clusterByPrefix[owner.Prefix()] != "":
			l.Kind = LeftoverBeforeRestore
		case isRemoved(owner.Prefix()):
			l.Kind = LeftoverRemovedServer
		}
		if l.Kind != nil {
			f.Leftovers = append(f.Leftovers, l)
		}
	}
}

// findAbandonedSegments finds out whether the server has segments that a rollback abandoned. It is for commands, which
// have no scheduler.
func (f *Folder) findAbandonedSegments(ctx context.Context) (*backuplog.FolderSummary, error) {
	if !slices.Contains(f.serversWithSegments, f.shipperID()) {
		return new(backuplog.FolderSummary), nil
	}
	survey, err := backuplog.SummarizeFolder(ctx, f.store, f.shipperID(), backuplog.Head{})
	f.hasAbandonedSegments = err == nil && survey.HasAbandoned()
	return survey, err
}

// deleteLeftover deletes a leftover backup, or the segments that a leftover from findLeftoverSegments stands for.
func (f *Folder) deleteLeftover(ctx context.Context, name string) error {
	owner, isLog := strings.CutPrefix(name, backuplog.FolderName+"/")
	if !isLog {
		return f.delete(ctx, name)
	} else if !strings.HasSuffix(owner, abandonedSuffix) {
		return backuplog.DeleteAll(ctx, f.store, backuplog.ServerID(owner))
	}
	survey, err := f.findAbandonedSegments(ctx)
	if err != nil {
		return err
	}
	return backuplog.DeleteAbandoned(ctx, f.store, survey)
}
