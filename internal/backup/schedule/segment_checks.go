package schedule

import (
	"context"
	"math"
	"slices"
	"strconv"
	"time"

	"parley/internal/backup/backuplog"
	"parley/internal/server/remembered"
	"parley/internal/text/textformat"
)

// "At most 15 seconds" is a claim about the backup location, so the scheduler keeps comparing the location with what the
// shipper has uploaded. Damage after the latest full backup is a problem until another full backup makes the object
// unnecessary. Earlier damage can't be repaired, and removes some points in time. Both are also losses: see losses.go.
//
//	                 bucket                  disk
//	recent objects   listed hourly           listed every minute, and segments are read hourly
//	all objects      listed every six hours  listed every minute for each subfolder, and at least every six hours
//	                 a sample is read daily  everything is read daily

// The server remembers how far its daily reread of the objects has got, so that it catches up after being stopped.
const (
	segmentsReadKey = "segments-read-on-day" // stores segmentChecks.lastRereadDay
	copiesReadKey   = "copies-read-in-hour"  // scheduler.lastCopyCheckHour
)

// loadRereadProgress returns the remembered progress of the daily reread, or 0 if there is none.
func (s *scheduler) loadRereadProgress(key string) int64 {
	known, _ := remembered.Load(s.data.Path) // LoadPlan has reported the error
	n, _ := strconv.ParseInt(known[key], 10, 64)
	return n
}

func (s *scheduler) saveRereadProgress(key string, n int64) {
	// If this fails, the next start only reads more than it needs to.
	_ = remembered.Update(s.data.Path, remembered.Settings{key: strconv.FormatInt(n, 10)})
}

// segmentChecks is the state of the checks of continuous backup.
type segmentChecks struct {
	checker    *backuplog.Checker   // nil until there is a shipper
	rereadMode backuplog.RereadMode // the objects that the next full check must read
	// lastRereadDay and lastRereadHour are counted from 1970, so that frequent restarts neither repeat nor prevent a
	// reread.
	lastRereadDay, lastRereadHour int64
	recentCheckedAt               time.Time // when the recent objects were last checked
	err                           error     // the error of that check
	loggedProblem                 string    // the last problem that was logged

	isSurveyed     bool // the checker has listed all objects
	subfolderCount int  // number of subfolders at the last full check
}

func (s *scheduler) checker() *backuplog.Checker {
	if shipper := s.state.shipper.Load(); shipper != nil && s.segments.checker == nil {
		s.segments.checker = shipper.NewChecker(s.folder.store)
	}
	return s.segments.checker
}

// rereadSegments makes the next step list all objects of continuous backup and read the selected ones.
func (s *scheduler) rereadSegments(which backuplog.RereadMode) {
	s.segments.rereadMode = max(s.segments.rereadMode, which)
	s.lastSegmentSurvey.inputsKey = ""
}

// scheduleRereading starts the daily reread of the objects of continuous backup, if it is due.
func (s *scheduler) scheduleRereading() {
	day := s.now().Unix() / (24 * 3600)
	switch {
	case s.segments.lastRereadDay == 0 || s.segments.lastRereadDay == day:
	case s.folder.isMetered():
		s.rereadSegments(backuplog.RereadSample)
	default:
		s.rereadSegments(backuplog.RereadAll)
	}
	s.segments.lastRereadDay = day
}

// newCheckOptions returns the options for a check of the segments, with the log indexes of the intact full backups.
func (s *scheduler) newCheckOptions(head backuplog.Head, reread backuplog.RereadMode) backuplog.CheckOptions {
	c := backuplog.CheckOptions{Head: head, Oldest: head.Link.Index, Latest: head.Link.Index, Reread: reread}
	if last := s.folder.find(s.plan.lastBackup); last.isIntact(s.now()) {
		c.Latest = last.head.Index
	}
	c.Oldest = min(c.Oldest, c.Latest, s.oldestIndex())
	return c
}

func (s *scheduler) oldestIndex() uint64 {
	oldest := uint64(math.MaxUint64)
	for _, b := range s.folder.ownBackups {
		if s.folder.hasComparableIndex(b) {
			oldest = min(oldest, b.head.Index)
		}
	}
	return oldest
}

// surveyAndCheck lists the server's segments, and checks them if continuous backup is on.
func (s *scheduler) surveyAndCheck(ctx context.Context, head backuplog.Head) (*backuplog.FolderSummary, error) {
	checker := s.checker()
	if checker == nil || head.Series == "" {
		return backuplog.SummarizeFolder(ctx, s.folder.store, s.folder.shipperID(), head)
	}
	survey, hasSampleFailed, err := checker.CheckAll(ctx, s.newCheckOptions(head, s.segments.rereadMode))
	if hasSampleFailed {
		s.segments.rereadMode = backuplog.RereadAll
		s.segmentsNeedFullBackup(s.now())
		s.publishStatus() // reading everything can take long
		survey, _, err = checker.CheckAll(ctx, s.newCheckOptions(head, s.segments.rereadMode))
	}
	if err == nil {
		s.saveRereadProgress(segmentsReadKey, s.segments.lastRereadDay)
		s.segments.rereadMode = backuplog.RereadNothing
		s.segments.isSurveyed = true
		s.segments.subfolderCount = len(survey.Subfolders)
	}
	if err == nil && s.folder.isMetered() { // on a disk, checkRecentSegments must still reread them hourly
		s.segments.recentCheckedAt = s.now()
		s.segments.err = nil
	}
	return survey, err
}

// checkRecentSegments checks the objects that follow the latest full backup, if that is due.
func (s *scheduler) checkRecentSegments(ctx context.Context) {
	c := &s.segments
	head, isSettled := s.lastUploadedHead()
	if head.Series == "" || !isSettled || s.blockedBy != nil {
		c.err = nil
		return
	}
	interval := diskCheckInterval
	if c.err != nil || s.checker().NeedsCheck() {
		interval = doubtInterval
	} else if s.folder.isMetered() {
		interval = recentCheckInterval
	}
	now := s.now()
	if age := now.Sub(c.recentCheckedAt); age >= 0 && age < interval {
		return
	}
	hour := now.Unix() / 3600
	reread := backuplog.RereadNothing
	if !s.folder.isMetered() && c.lastRereadHour != 0 && c.lastRereadHour != hour {
		reread = backuplog.RereadSegments
	}
	err := s.checker().CheckRecent(ctx, s.newCheckOptions(head, reread))
	if ctx.Err() != nil {
		return
	} else if err == nil {
		c.lastRereadHour = hour
	} else if c.err == nil {
		s.log.Error("cannot check the segments of continuous backup", "err", err)
	}
	c.recentCheckedAt = now
	c.err = err
}

// rereadRecentSegments reads the recent segments on a disk one last time. After the next full backup they no longer
// count as recent, and aren't read hourly.
func (s *scheduler) rereadRecentSegments(ctx context.Context) {
	if !s.folder.isMetered() && s.lastErr == nil {
		s.segments.recentCheckedAt = time.Time{}
		s.segments.lastRereadHour = -1
		s.checkRecentSegments(ctx)
	}
}

// doubtInterval is the time between checks while uploads could not be verified.
const doubtInterval = 15 * time.Second

// lastUploadedHead returns the end of the uploaded history like Shipper.Head, but also works without a shipper.
func (s *scheduler) lastUploadedHead() (head backuplog.Head, isSettled bool) {
	if shipper := s.state.shipper.Load(); shipper != nil {
		return shipper.Head()
	}
	return head, true
}

// damageToLatestPoint returns the damage that affects a restore of the latest point.
func (s *scheduler) damageToLatestPoint() []backuplog.DamagedObject {
	last := s.folder.find(s.plan.lastBackup)
	if head, _ := s.lastUploadedHead(); head.Series == "" || !last.isIntact(s.now()) {
		return nil
	}
	return s.checker().DamagedObjects(last.head.Index)
}

// reportDamagedSegments adds the damage to a status report.
func (s *scheduler) reportDamagedSegments(r *backupReport) {
	describe := func(list []backuplog.DamagedObject) string {
		return s.folder.Path(list[0].Path) + " " + list[0].Why + textformat.AndMore(len(list)-1)
	}
	recent := s.damageToLatestPoint()
	if len(recent) == 0 {
		s.segments.loggedProblem = ""
	} else {
		problem := "continuous backup is incomplete until the server has taken another full backup: " + describe(recent)
		attachments := slices.DeleteFunc(slices.Clone(recent), func(d backuplog.DamagedObject) bool { return d.IsSegment })
		if len(attachments) > 0 {
			problem += ". A restore may lack " + textformat.Files(int64(len(attachments)))
		}
		r.problems = append(r.problems, problem)
		if problem != s.segments.loggedProblem {
			s.log.Error(problem)
			s.segments.loggedProblem = problem
		}
	}
	if i := slices.IndexFunc(recent, func(d backuplog.DamagedObject) bool { return d.IsSegment }); i >= 0 {
		r.unrestorableSince = s.folder.find(s.plan.lastBackup).head.Taken
		if recent[i].Since.After(r.unrestorableSince) {
			r.unrestorableSince = recent[i].Since
		}
	} else if s.segments.checker != nil {
		earlier := slices.DeleteFunc(s.segments.checker.DamagedObjects(s.oldestIndex()),
			func(d backuplog.DamagedObject) bool { return !d.IsSegment })
		if len(earlier) > 0 {
			r.notes = append(r.notes, "some points in time before the latest full backup cannot be restored, because "+
				describe(earlier))
		}
	}
}
