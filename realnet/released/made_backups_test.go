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
	"parley/internal/tier"
	"parley/realnet/realnettest"
)

// A release has seen its clock go back, and remembers which backup is dated ahead. Once that date has passed, nothing
// else tells today's server that the later backup with the earlier date is no sign of a rollback.
func TestReleasedBackupDatedAhead(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Continuity, func(t *testing.T, r release) {
		old, s, ada := startReleased(t, r)
		folder := t.TempDir()
		s.Stop(0, syscall.SIGTERM)
		s.serve(old, "--backups", folder)
		remembered := func(name string) string {
			value, _ := objectsOf(t, textOf(t, s.Dirs[0], "serve.json"))[0][name].(string)
			return value
		}
		backupAfter := func(previous string) string {
			realnettest.Until(t, "the next backup", func() bool {
				last := remembered("last-backup")
				return last != previous && strings.Contains(s.Log(0), last)
			})
			return remembered("last-backup")
		}

		// The release replaces a backup that is gone. On a slow machine it may do that too late, so the lead doubles.
		var ahead string
		var date time.Time
		later := backupAfter("")
		for lead := 4 * time.Second; ahead == "" || remembered("backups-ahead") != ahead; lead *= 2 {
			if lead > realnettest.Patience {
				t.Fatalf("the release remembers %q as dated ahead, want %s", remembered("backups-ahead"), ahead)
			}
			ada.parley("send", "#general", "only the later backup has this")
			date = time.Now().Add(lead).UTC().Truncate(time.Second)
			ahead = redateBackup(t, folder, later, date)
			later = backupAfter(later)
		}
		s.Stop(0, syscall.SIGKILL)
		realnettest.Until(t, "the date of "+ahead, func() bool { return time.Now().After(date.Add(time.Second)) })

		s.serve(today, "--backup-every", "1s", "--backup-keep", "1000")
		backupAfter(later)
		for _, name := range []string{ahead, later} {
			contains(t, today.operate(t, "backup", "verify", filepath.Join(folder, name)), "verified")
		}
		if got := remembered("backups-ahead"); got != ahead {
			t.Errorf("today's server remembers %q as dated ahead, want %s", got, ahead)
		}
	})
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
