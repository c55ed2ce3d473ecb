package schedule

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/server/remembered"
)

// lookAtFormerFolders returns the notes of a server that has just started.
func (n *nights) lookAtFormerFolders(isProvisional bool) string {
	s := New(Config{Data: n.data})
	s.isProvisional = func(context.Context) bool { return isProvisional }
	return n.notesOf(s)
}

// notesOf does what watchFormerFolders does once, and returns the notes.
func (n *nights) notesOf(s *Service) string {
	s.report.Store(n.state.report.Load())
	s.scanFormerFoldersIfDue(n.t.Context(), n.home, n.plan, n.clock, n.log)
	return strings.Join(s.LeftoverBackups(), "\n")
}

// The server lists a former bucket rarely, but notices at once when a command has cleaned it up.
func TestStatusFollowsTheCleanupOfAFormerBucket(t *testing.T) {
	t.Parallel()
	for name, cleanUp := range map[string]func(n *nights, location string) error{
		"failed setup": func(n *nights, location string) error { return ForgetFormerFolder(n.data.Path, location) },
		"backup delete": func(n *nights, _ string) error {
			folders, _ := formerFolders(n.t.Context(), n.data, n.home, n.plan)
			return folders[len(folders)-1].DeleteLeftovers(n.t.Context(), func(string) {})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newBucketNights(t)
			location := n.plan.Dir
			n.must(saveFormerFolder(n.data, location))
			n.start(n.data.Path, remembered.Settings{"backups": "off"})
			s := New(Config{Data: n.data})
			if notes := n.notesOf(s); !strings.Contains(notes, n.s3.URL) {
				t.Fatalf("the notes are:\n%s", notes)
			}
			n.s3.Refuses.Store("list-type")
			if notes := n.notesOf(s); strings.Contains(notes, "may still hold") {
				t.Errorf("the bucket was listed again:\n%s", notes)
			}
			n.s3.Refuses.Store("")
			n.must(cleanUp(n.nights, location))
			if notes := n.notesOf(s); notes != "" {
				t.Errorf("after the cleanup, the notes are:\n%s", notes)
			}
		})
	}
}

// The backups in a former folder expire once the new one has backup-keep regular backups, and status announces that.
// Backups of other servers and from before a rollback stay, and a copy of the server deletes nothing.
func TestFormerFolderExpires(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	old := n.latest()
	other := n.put(homeOf(1, 2), n.clock, 5)
	ahead := strings.TrimSuffix(n.put(n.home, n.clock.Add(-time.Hour), 300), ".backup") + PreRollbackSuffix
	n.must(saveFormerFolder(n.data, n.dir))
	n.start(n.data.Path, remembered.Settings{"backups": t.TempDir()})
	n.pass(time.Second, day)
	n.request(time.Second)
	if notes := n.lookAtFormerFolders(false); !strings.Contains(notes, "has 3 good regular backups (it has 2)") ||
		!strings.Contains(notes, "parleyd backup verify "+n.plan.lastBackup) {
		t.Errorf("the notes are:\n%s", notes)
	}
	n.pass(day, day, day)
	n.lookAtFormerFolders(true)
	n.has(old)
	notes := n.lookAtFormerFolders(false)
	if left := n.files(); !slices.Equal(left, []string{ahead, other}) || !strings.Contains(notes, ahead) {
		t.Errorf("left are %q, and the notes:\n%s", left, notes)
	}
}

// Backups in the default folder never replace those in a location that the operator chose.
func TestOffSiteFolderOutlastsLocalBackups(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	old := n.latest()
	n.must(saveFormerFolder(n.data, n.dir))
	n.start(n.data.Path, remembered.Settings{"backups": "", "cluster-backup-every": "24h"})
	n.pass(day, day, day, day)
	if notes := n.lookAtFormerFolders(false); !strings.Contains(notes, "not pruned automatically") {
		t.Errorf("the notes are:\n%s", notes)
	}
	n.has(old)
}

// Even if the new location has enough backups from the start, nothing expires until status has announced it for the
// grace period. A restart doesn't change that period, but another location restarts it.
func TestExpiryIsAnnouncedBeforehand(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	old := n.latest()
	n.must(saveFormerFolder(n.data, n.dir))
	n.start(n.data.Path, remembered.Settings{"backups": t.TempDir(), "backup-keep": "1"})
	wantAnnouncement := func(left time.Duration) {
		t.Helper()
		if notes := n.lookAtFormerFolders(false); !strings.Contains(notes, "not before "+n.clock.Add(left).Format(time.RFC3339)) {
			t.Errorf("the notes are:\n%s", notes)
		}
		n.has(old)
	}
	n.pass(day, day, day) // the period of the old backup
	wantAnnouncement(day)
	n.must(forgetExpiryAnnouncements(n.data.Path))
	n.pass(day)
	wantAnnouncement(day)
	n.start(n.data.Path, nil)
	n.pass(day - time.Hour)
	wantAnnouncement(time.Hour)
	n.pass(time.Hour)
	if notes := n.lookAtFormerFolders(false); len(n.files()) > 0 {
		t.Errorf("left are %q, and the notes:\n%s", n.files(), notes)
	}
}

// A directory on the server's disk neither replaces a bucket, nor counts as an off-site backup.
func TestServersDiskDoesNotReplaceABucket(t *testing.T) {
	t.Parallel()
	const url = "https://s3.invalid/chat"
	data := DataDir{Path: t.TempDir()}
	dir := t.TempDir()
	other := t.TempDir()
	if data.isAtLeastAsSafe(dir, url) || !data.isAtLeastAsSafe(url, dir) || !data.isAtLeastAsSafe(dir, other) {
		t.Error("a location replaces a safer one, or doesn't replace one that is no safer")
	}
	if data.countsAsOffSite(dir) || !data.countsAsOffSite(url) {
		t.Error("the directory counts as off-site, or the bucket doesn't")
	}
}

// A server that returns to a location finds an old backup of its own there. The backups that it has taken elsewhere
// since are not mistaken for a rollback, whatever the clock said then.
func TestReturnToAnEarlierLocation(t *testing.T) {
	t.Parallel()
	for _, later := range []time.Duration{time.Hour, -time.Hour} {
		n := newNights(t)
		first := n.dir
		n.dir = t.TempDir()
		n.start(n.data.Path, remembered.Settings{"backups": n.dir})
		n.createBackup = func(_ context.Context, o BackupSpec) error {
			n.write(o.Path, n.home, n.clock, 20)
			return nil
		}
		n.pass(later)
		second := n.latest()
		create := n.createBackup
		n.must(saveFormerFolder(n.data, n.dir))
		for _, flags := range []remembered.Settings{{"backups": first}, nil} {
			n.start(n.data.Path, flags)
			n.pass(2 * time.Hour)
			n.lookAtFormerFolders(false)
			n.has(second)
		}
		n.createBackup = create
		for range 4 {
			n.pass(day)
			n.lookAtFormerFolders(false)
		}
		if left := n.files(); len(left) > 0 {
			t.Errorf("left are %q", left)
		}
	}
}
