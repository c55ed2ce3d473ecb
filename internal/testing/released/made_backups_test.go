package released

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A release has seen its clock go back, and remembers which backup is dated ahead. Once that date has passed, nothing
// else tells today's server that the later backup with the earlier date is no sign of a rollback.
func TestReleasedBackupDatedAhead(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level9, func(t *testing.T, r release) {
		s := r.made(t, "backup-dated-ahead", 26300, createBackupDatedAhead)
		ahead := s.remembered("backups-ahead")
		later := s.remembered("last-backup")
		s.serve(today, "--backups", s.remembered("backups"), "--backup-every", "1s", "--backup-keep", "1000")
		s.backupAfter(later)
		for _, name := range []string{ahead, later} {
			contains(t, today.operate(t, "backup", "verify", s.path("backups", name)), "Verified")
		}
		if got := s.remembered("backups-ahead"); got != ahead {
			t.Errorf("today's server remembers %q as dated ahead, want %s", got, ahead)
		}
	})
}

func createBackupDatedAhead(t *testing.T, s site, old binaries) {
	ada := s.serveWithAda(old)
	s.Stop(0, syscall.SIGTERM)
	check(t, os.Mkdir(s.path("backups"), 0o700))
	s.serve(old, "--backups", s.path("backups"))

	// The release replaces a backup that is gone. On a slow machine it may do that too late, so the lead doubles.
	var ahead string
	var date time.Time
	later := s.backupAfter("")
	for lead := 4 * time.Second; ahead == "" || s.remembered("backups-ahead") != ahead; lead *= 2 {
		if lead > realnettest.Patience {
			t.Fatalf("the release remembers %q as dated ahead, want %s", s.remembered("backups-ahead"), ahead)
		}
		ada.parley("send", "#general", "only the later backup has this")
		date = time.Now().Add(lead).UTC().Truncate(time.Second)
		ahead = redateBackup(t, s.path("backups"), later, date)
		later = s.backupAfter(later)
	}
	s.Stop(0, syscall.SIGKILL)
	realnettest.Until(t, "the date of "+ahead, func() bool { return time.Now().After(date.Add(time.Second)) })
}

// remembered returns a value from the server's serve.json.
func (s site) remembered(name string) string {
	value, _ := objectsOf(s.t, textOf(s.t, s.Dirs[0], "serve.json"))[0][name].(string)
	return value
}

// backupAfter waits for a scheduled backup other than previous, and returns its name.
func (s site) backupAfter(previous string) string {
	realnettest.Until(s.t, "the next backup", func() bool {
		last := s.remembered("last-backup")
		return last != previous && strings.Contains(s.Log(0), last)
	})
	return s.remembered("last-backup")
}

// redateBackup replaces a scheduled backup without files by the one that a clock at date would have made, and returns
// its name. A test cannot set the clock of a released program. Package backup describes the layout.
func redateBackup(t *testing.T, folder, name string, date time.Time) string {
	const (
		lengthAt = 9
		headAt   = 13
	)
	file := []byte(textOf(t, folder, name))
	headEnd := headAt + binary.BigEndian.Uint32(file[lengthAt:])
	taken := fmt.Appendf(nil, `"taken":%q`, date.Format(time.RFC3339))
	head := regexp.MustCompile(`"taken":"[^"]+"`).ReplaceAll(file[headAt:headEnd], taken)

	redated := binary.BigEndian.AppendUint32(file[:lengthAt:lengthAt], uint32(len(head)))
	redated = append(append(redated, head...), file[headEnd:len(file)-sha256.Size]...)
	sum := sha256.Sum256(redated)
	newName := name[:strings.LastIndex(name, "-")+1] + date.Format("20060102T150405Z") + ".backup"
	check(t, os.Rename(newFile(t, newName, string(redated)+string(sum[:])), filepath.Join(folder, newName)))
	check(t, os.Remove(filepath.Join(folder, name)))
	return newName
}
