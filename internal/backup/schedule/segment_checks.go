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

// The progress of the daily reading is remembered, so that a server makes up for the time during which it was stopped.
const (
	segmentsReadKey = "segments-read-on-day" // segmentChecks.day
	copiesReadKey   = "copies-read-in-hour"  // scheduler.copiesReadInHour
)

// loadProgress returns 0 if nothing is remembered.
func (s *scheduler) loadProgress(key string) int64 {
	known, _ := remembered.Load(s.data.Path) // LoadPlan has reported the error
	n, _ := strconv.ParseInt(known[key], 10, 64)
	return n
}

func (s *scheduler) saveProgress(key string, n int64) {
	// If this fails, the next start only reads more than it needs to.
	_ = remembered.Update(s.data.Path, remembered.Settings{key: strconv.FormatInt(n, 10)})
}

// segmentChecks is the state of the checks of continuous backup.
type segmentChecks struct {
	checker *backuplog.Checker   // nil until there is a shipper
	reread  backuplog.RereadMode // what the next survey must read
	// day and hour count from 1970, so that frequent restarts neither repeat nor prevent the reading.
	day, hour int64
	recentAt  time.Time // when the recent objects were last checked
	err       error     // of that check
	logged    string    // the last problem that was logged

	isSurveyed bool // the checker has listed all objects
	subfolders int  // how many the last survey found
}

func (s *scheduler) checker() *backuplog.Checker {
	if shipper := s.state.shipper.Load(); shipper != nil && s.segments.checker == nil {
		s.segments.checker = shipper.NewChecker(s.folder.store)
	}
	return s.segments.checker
}

// rereadSegments makes the next step survey all objects and read the selected ones.
func (s *scheduler) rereadSegments(which backuplog.RereadMode) {
	s.segments.reread = max(s.segments.reread, which)
	s.lastLogCheck.inputs = ""
}

// scheduleRereading starts the daily reading.
func (s *scheduler) scheduleRereading() {
	day := s.now().Unix() / (24 * 3600)
	switch {
	case s.segments.day == 0 || s.segments.day == day:
	case s.folder.isMetered():
		s.rereadSegments(backuplog.RereadSample)
	default:
		s.rereadSegments(backuplog.RereadAll)
	}
	s.segments.day = day
}

// newCheck returns a check that is based on the intact full backups.
func (s *scheduler) newCheck(head backuplog.Head, reread backuplog.RereadMode) backuplog.CheckOptions {
	c := backuplog.CheckOptions{Head: head, Oldest: head.Link.Index, Latest: head.Link.Index, Reread: reread}
	if last := s.folder.find(s.plan.last); last.isIntact(s.now()) {
		c.Latest = last.head.Index
	}
	c.Oldest = min(c.Oldest, c.Latest, s.oldestIndex())
	return c
}

func (s *scheduler) oldestIndex() uint64 {
	oldest := uint64(math.MaxUint64)
	for _, b := range s.folder.files {
		if s.folder.hasComparableIndex(b) {
			oldest = min(oldest, b.head.Index)
		}
	}
	return oldest
}

// surveyAndCheck surveys the server's segments, and checks them if continuous backup is on.
func (s *scheduler) surveyAndCheck(ctx context.Context, head backuplog.Head) (*backuplog.FolderSummary, error) {
	checker := s.checker()
	if checker == nil || head.Series == "" {
		return backuplog.SummarizeFolder(ctx, s.folder.store, s.folder.logServer(), head)
	}
	survey, hasSampleFailed, err := checker.CheckAll(ctx, s.newCheck(head, s.segments.reread))
	if hasSampleFailed {
		s.segments.reread = backuplog.RereadAll
		s.logNeedsBackup(s.now())
		s.publishStatus() // reading everything can take long
		survey, _, err = checker.CheckAll(ctx, s.newCheck(head, s.segments.reread))
	}
	if err == nil {
		s.saveProgress(segmentsReadKey, s.segments.day)
		s.segments.reread = backuplog.RereadNothing
		s.segments.isSurveyed = true
		s.segments.subfolders = len(survey.Subfolders)
	}
	if err == nil && s.folder.isMetered() { // on a disk, checkRecentSegments also has the hourly reading to do
		s.segments.recentAt = s.now()
		s.segments.err = nil
	}
	return survey, err
}

// checkRecentSegments checks the objects that follow the latest full backup, if that is due.
func (s *scheduler) checkRecentSegments(ctx context.Context) {
	c := &s.segments
	head, isSettled := s.logHead()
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
	if age := now.Sub(c.recentAt); age >= 0 && age < interval {
		return
	}
	hour := now.Unix() / 3600
	reread := backuplog.RereadNothing
	if !s.folder.isMetered() && c.hour != 0 && c.hour != hour {
		reread = backuplog.RereadSegments
	}
	err := s.checker().CheckRecent(ctx, s.newCheck(head, reread))
	if ctx.Err() != nil {
		return
	} else if err == nil {
		c.hour = hour
	} else if c.err == nil {
		s.log.Error("cannot check the segments of continuous backup", "err", err)
	}
	c.recentAt = now
	c.err = err
}

// rereadRecentSegments reads the recent segments on a disk once more, before a new backup ends their hourly reading.
func (s *scheduler) rereadRecentSegments(ctx context.Context) {
	if !s.folder.isMetered() && s.lastErr == nil {
		s.segments.recentAt = time.Time{}
		s.segments.hour = -1
		s.checkRecentSegments(ctx)
	}
}

// doubtInterval is the time between checks while uploads could not be verified.
const doubtInterval = 15 * time.Second

// logHead is like Shipper.Head, but also works without a shipper.
func (s *scheduler) logHead() (head backuplog.Head, isSettled bool) {
	if shipper := s.state.shipper.Load(); shipper != nil {
		return shipper.Head()
	}
	return head, true
}

// recentDamage returns the damage that affects a restore of the latest point.
func (s *scheduler) recentDamage() []backuplog.DamagedObject {
	last := s.folder.find(s.plan.last)
	if head, _ := s.logHead(); head.Series == "" || !last.isIntact(s.now()) {
		return nil
	}
	return s.checker().DamagedObjects(last.head.Index)
}

// reportSegments adds the damage to a status report.
func (s *scheduler) reportSegments(r *backupReport) {
	describe := func(list []backuplog.DamagedObject) string {
		return s.folder.Path(list[0].Path) + " " + list[0].Why + textformat.AndMore(len(list)-1)
	}
	recent := s.recentDamage()
	if len(recent) == 0 {
		s.segments.logged = ""
	} else {
		problem := "continuous backup is incomplete until the server has taken another full backup: " + describe(recent)
		attachments := slices.DeleteFunc(slices.Clone(recent), func(d backuplog.DamagedObject) bool { return d.IsSegment })
		if len(attachments) > 0 {
			problem += ". A restore may lack " + textformat.Files(int64(len(attachments)))
		}
		r.problems = append(r.problems, problem)
		if problem != s.segments.logged {
			s.log.Error(problem)
			s.segments.logged = problem
		}
	}
	if i := slices.IndexFunc(recent, func(d backuplog.DamagedObject) bool { return d.IsSegment }); i >= 0 {
		r.lostSince = s.folder.find(s.plan.last).head.Taken
		if recent[i].Since.After(r.lostSince) {
			r.lostSince = recent[i].Since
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
