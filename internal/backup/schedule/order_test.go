package schedule

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/raft"
)

// backUpAfter restarts the server with its clock moved, and returns the backup that it makes.
func (n *nights) backUpAfter(moved time.Duration, index raft.Index) string {
	n.start(n.data.Path, nil)
	n.createBackup = func(_ context.Context, o BackupSpec) error {
		n.write(o.Path, n.home, n.clock, index)
		return nil
	}
	n.pass(moved)
	return n.latest()
}

// However the clock jumps, the three backups that were made last stay, and none is taken for a rollback. A jump
// backwards delays the pruning of the others by one backup.
func TestWrongClockPrunesByTheLog(t *testing.T) {
	t.Parallel()
	for name, moves := range map[string][]time.Duration{
		"a year ahead":      {365 * day, -364 * day, day, day, day},
		"two days ahead":    {3*day + time.Hour, -2*day - time.Hour, day, 2 * day, day},
		"five hours behind": {day, -5 * time.Hour, day, day, day},
		"years behind":      {day, day, -9000 * day, 9001 * day, day, day},
		"behind for good":   {day, day, -9000 * day, day, day, day},
	} {
		n := newNights(t)
		made := []string{n.latest()}
		for i, moved := range moves {
			made = append(made, n.backUpAfter(moved, raft.Index(11+i)))
			last := func(count int) []string { return slices.Sorted(slices.Values(made[max(0, len(made)-count):])) }
			if !slices.Equal(n.files(), last(3)) && !slices.Equal(n.files(), last(4)) {
				t.Fatalf("%s, move %d: left are %q, want %q", name, i, n.files(), last(3))
			}
		}
	}
}

// A machine that is put back with its clock keeps the only copy of what it has lost.
func TestRollbackWithItsClockKeepsTheBackup(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	only := n.backUpAfter(30*day, 300)
	n.backUpAfter(-29*day, 20)
	for i := range raft.Index(4) {
		n.backUpAfter(day, 400+i)
	}
	n.has(strings.TrimSuffix(only, ".backup") + PreRollbackSuffix)
}

// Of two backups of one second, that from after a recover is the newer, whichever name comes first.
func TestBackupsOfOneSecond(t *testing.T) {
	a := &backupFile{name: "a-1", prefix: "a-"}
	b := &backupFile{name: "b-1", prefix: "b-"}
	for present, earlier := range map[*backupFile]*backupFile{a: b, b: a} {
		f := &Folder{prefix: present.prefix}
		if f.newestFirst(present, earlier) >= 0 || f.newestFirst(earlier, present) <= 0 {
			t.Errorf("%s counts as older than %s", present.name, earlier.name)
		}
	}
}
