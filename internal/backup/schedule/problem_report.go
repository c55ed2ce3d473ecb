package schedule

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/backup/backuplog"
	"parley/internal/backup/objstore/bucket"
	"parley/realnet/serverdir"
)

// A command that has the secret key can find corruption that the server can't, or find it earlier. The command writes a
// problem report to the data directory, which also works while the server is stopped. The server then rereads its
// backups and takes a new one, and reports itself as unhealthy until that has succeeded.

// ProblemReport is the result of a command that has found a server's backups to be unusable.
type ProblemReport struct {
	Command string        `json:"command"`
	Reason  string        `json:"reason"`
	Files   []chat.FileID `json:"files,omitempty"` // the attachments without a good copy

	Dir string    `json:"location"` // Plan.Dir
	At  time.Time `json:"time"`
}

const complaintFile = "backup-complaint.json"

// ReportProblem tells the server in a data directory that the backups in the plan's location are unusable.
func ReportProblem(data string, plan Plan, c ProblemReport) error {
	c.Dir = plan.Dir
	c.At = time.Now()
	return saveJSON(data, complaintFile, c)
}

func (c *ProblemReport) problem() string {
	return fmt.Sprintf("%s failed, so the server is checking its backups and taking a new one: %s", c.Command, c.Reason)
}

// readProblemReport returns a command's problem report about the current backup location, or nil.
func (s *scheduler) readProblemReport() *ProblemReport {
	c := new(ProblemReport)
	if loadJSON(s.data.Path, complaintFile, c) != nil || c.Dir != s.plan.Dir {
		return nil
	}
	return c
}

// acceptProblemReport makes the current step recheck everything that a new problem report may concern.
func (s *scheduler) acceptProblemReport() {
	c := s.readProblemReport()
	if c == nil || c.At.Equal(s.lastProblemReportAt) {
		return
	}
	s.problemReport = c
	s.lastProblemReportAt = c.At
	s.log.Error(c.problem())
	s.publishStatus()
	s.reverifyBackups()
	s.rereadSegments(backuplog.RereadAll)
	s.lastFileCheck.retryAt = time.Time{}
	s.suspectFiles = map[chat.FileID]bool{}
	for _, id := range c.Files {
		s.suspectFiles[id] = true
	}
}

// closeProblemReport deletes the problem report that is being handled. Call it after a new backup has succeeded.
func (s *scheduler) closeProblemReport() {
	if s.problemReport == nil || len(s.suspectFiles) > 0 {
		return
	}
	if c := s.readProblemReport(); c != nil && c.At.Equal(s.problemReport.At) {
		_ = os.Remove(filepath.Join(s.data.Path, complaintFile)) // otherwise the next start repeats the checks
	}
	s.problemReport = nil
}

// IsLocation reports whether a directory or URL is the plan's location.
func (p Plan) IsLocation(location string) bool {
	if at, err := bucket.Parse(location); err == nil {
		own, err := bucket.Parse(p.Dir)
		return err == nil && own.IsSamePlace(at)
	}
	a, errA := os.Stat(location)
	b, errB := os.Stat(p.Dir)
	return errA == nil && errB == nil && os.SameFile(a, b)
}

// LastCopied returns the highest log index that the server knows to be in the plan's location, or 0.
func (p Plan) LastCopied(data string, home *serverdir.Home) uint64 {
	if !strings.HasPrefix(p.lastBackup, Prefix(home)) {
		return 0
	}
	return max(p.lastBackupIndex, backuplog.LastShipped(data, backuplog.ServerOf(Prefix(home))))
}
