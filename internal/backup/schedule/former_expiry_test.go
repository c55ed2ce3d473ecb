package schedule

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/remembered"
)

// lookAtFormerFolders does what watchFormerFolders does once, and returns the notes.
func (n *nights) lookAtFormerFolders(isProvisional bool) string {
	s := New(Config{Data: n.data})
	s.isProvisional = func(context.Context) bool { return isProvisional }
	s.report.Store(n.state.report.Load())
	folders, notes := formerFolders(n.t.Context(), n.data, n.home, n.plan)
	for _, f := range folders {
		notes = append(notes, s.expireFormerFolder(n.t.Context(), f, n.plan, map[string]expiryAttempt{}, n.log)...)
		notes = append(notes, f.leftoverNotes()...)
	}
	return strings.Join(notes, "\n")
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
		!strings.Contains(notes, "parleyd backup verify "+n.plan.last) {
		t.Errorf("the notes are:\n%s", notes)
	}
	n.pass(day)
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
