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

// A command with the secret key can find damage that the server can't, or finds it earlier. It tells the server through
// a file in the data directory, which also works while the server is stopped. The server then reads the backups again
// and takes a new one, and is unhealthy until it has succeeded.

// ProblemReport is the result of a command that has found a server's backups to be unusable.
type ProblemReport struct {
	Command string        `json:"command"`
	Reason  string        `json:"reason"`
	Files   []chat.FileID `json:"files,omitempty"` // the attachments without a good copy

	Dir string    `json:"location"` // Plan.Dir
	At  time.Time `json:"time"`
}

const complaintFile = "backup-complaint.json"

// ReportProblem passes a complaint about the plan's location to the server in a data directory.
func ReportProblem(data string, plan Plan, c ProblemReport) error {
	c.Dir = plan.Dir
	c.At = time.Now()
	return saveJSON(data, complaintFile, c)
}

func (c *ProblemReport) problem() string {
	return fmt.Sprintf("%s failed, so the server is checking its backups and taking a new one: %s", c.Command, c.Reason)
}

// readComplaint returns the complaint about the current location, or nil.
func (s *scheduler) readComplaint() *ProblemReport {
	c := new(ProblemReport)
	if loadJSON(s.data.Path, complaintFile, c) != nil || c.Dir != s.plan.Dir {
		return nil
	}
	return c
}

// acceptComplaint makes the current step check everything that a new complaint may concern.
func (s *scheduler) acceptComplaint() {
	c := s.readComplaint()
	if c == nil || c.At.Equal(s.lastComplaintAt) {
		return
	}
	s.complaint = c
	s.lastComplaintAt = c.At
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

// closeComplaint must be called after a new backup.
func (s *scheduler) closeComplaint() {
	if s.complaint == nil || len(s.suspectFiles) > 0 {
		return
	}
	if c := s.readComplaint(); c != nil && c.At.Equal(s.complaint.At) {
		_ = os.Remove(filepath.Join(s.data.Path, complaintFile)) // otherwise the next start repeats the checks
	}
	s.complaint = nil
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
	if !strings.HasPrefix(p.last, Prefix(home)) {
		return 0
	}
	return max(p.lastIndex, backuplog.LastShipped(data, backuplog.ServerOf(Prefix(home))))
}
