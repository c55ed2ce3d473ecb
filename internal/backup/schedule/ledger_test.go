package schedule

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/server/remembered"
	"parley/internal/testing/tier"
)

// hours lets time pass, with a step every hour.
func (n *nights) hours(count int) { n.pass(slices.Repeat([]time.Duration{time.Hour}, count)...) }

func (n *nights) lacks(file string) {
	n.t.Helper()
	if slices.Contains(n.files(), file) {
		n.t.Errorf("%s has not been pruned", file)
	}
}

// A backup stays for the period that applied when it was taken, or at the upgrade, and no longer.
func TestBackupStaysForItsPeriod(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for name, change := range map[string]remembered.Settings{
		"more often": {"backup-every": "6h"},
		"fewer":      {"backup-keep": "1"},
		"both":       {"backup-every": "6h", "backup-keep": "1"},
	} {
		for _, isUpgrade := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				n := newNights(t)
				first := n.latest()
				if isUpgrade {
					n.must(os.Remove(filepath.Join(n.data.Path, ledgerFile)))
				}
				n.start(n.data.Path, change)
				n.hours(3*24 - 1)
				n.has(first)
				n.hours(1)
				n.lacks(first)
				n.shows(0, "", "")
			})
		}
	}
}

// An upgrade doesn't restart the periods of the existing backups.
func TestUpgradeKeepsTheUsualNumberOfBackups(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	n.pass(day, day)
	n.must(os.Remove(filepath.Join(n.data.Path, ledgerFile)))
	n.start(n.data.Path, nil)
	for range 4 {
		n.pass(day)
		if len(n.files()) != 3 {
			t.Fatalf("left are %q", n.files())
		}
	}
}

// Neither an outage nor a clock that jumps ahead uses up a period.
func TestLostTimeEndsNoPeriod(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	first := n.latest()
	n.start(n.data.Path, remembered.Settings{"backup-every": "1h"})
	n.pass(365 * day)
	n.hours(10)
	n.has(first)
}

// A backup in a former location also stays for its period.
func TestFormerLocationKeepsItsPeriod(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	old := n.latest()
	n.must(saveFormerFolder(n.data, n.dir))
	n.start(n.data.Path, remembered.Settings{"backups": t.TempDir(), "backup-keep": "1", "backup-every": "12h"})
	end := n.clock.Add(3 * day).Format(time.RFC3339)
	for range 5 {
		n.pass(12 * time.Hour)
		if notes := n.lookAtFormerFolders(false); !strings.Contains(notes, "not before "+end) {
			t.Errorf("the notes are:\n%s", notes)
		}
	}
	n.has(old)
	n.pass(12 * time.Hour)
	n.lookAtFormerFolders(false)
	n.lacks(old)
}

// An operator can delete the backups that only their period keeps, which is no loss.
func TestOperatorDeletesBackupsBeyondKeep(t *testing.T) {
	t.Parallel()
	n := &nights{t: t, home: homeOf(1, 1), dir: t.TempDir(), clock: time.Now().Truncate(day).Add(-3 * day)} // for the command
	n.start(t.TempDir(), remembered.Settings{"backups": n.dir})
	n.pass(0, day, day)
	n.start(n.data.Path, remembered.Settings{"backup-keep": "1"})
	n.pass(time.Second)
	found, err := TakeInventory(t.Context(), n.data, n.home, n.plan, true)
	n.must(err)
	n.must(found.Folders[len(found.Folders)-1].DeleteLeftovers(t.Context(), func(string) {}))
	n.pass(time.Second)
	n.shows(2*time.Second, "", "")
	if !slices.Equal(n.files(), []string{n.latest()}) {
		t.Errorf("left are %q", n.files())
	}
}

// A server that sent unencrypted backups to a bucket before the upgrade continues, and fails until an operator chooses.
func TestUnencryptedBucketNeedsAChoice(t *testing.T) {
	t.Parallel()
	n := newBucketNights(t)
	n.shows(0, "", "not encrypted")
	location := n.plan.Dir
	if l := openLedger(n.data, n.plan); l.UnencryptedBucket != "" {
		t.Errorf("a new server may use %s without a key", l.UnencryptedBucket)
	}
	n.must(remembered.Update(n.data.Path, remembered.Settings{"backups": location}))
	n.must(os.Remove(filepath.Join(n.data.Path, ledgerFile)))
	create := n.createBackup
	n.start(n.data.Path, nil)
	n.createBackup = create
	n.pass(day)
	n.shows(0, "unencrypted=yes", "")
	if n.ledger.UnencryptedBucket != location {
		t.Errorf("the server may use %q without a key, want %s", n.ledger.UnencryptedBucket, location)
	}
	latest := n.plan.lastBackup
	n.startIn(n.data.Path)
	n.pass(time.Hour)
	n.shows(time.Hour, "", "not encrypted")
	if n.plan.lastBackup != latest || n.plan.isLastBackupAdopted {
		t.Error("the opt-out counts as a change of location")
	}
}

// Only a bucket that an earlier version has remembered may be used without a key, even if no backup was recorded yet.
func TestNewServerInheritsNoUnencryptedBucket(t *testing.T) {
	t.Parallel()
	for _, isUpgrade := range []bool{false, true} {
		data := DataDir{Path: t.TempDir()}
		plan, err := LoadPlan(data, remembered.Settings{"backups": "https://s3.invalid/chat"})
		if isUpgrade {
			err = errors.Join(err, plan.Save(data.Path))
		}
		if err := errors.Join(err, plan.SaveInitial(data)); err != nil {
			t.Fatal(err)
		}
		if got := openLedger(data, plan).UnencryptedBucket; (got != "") != isUpgrade {
			t.Errorf("upgrade %t: the server may use %q without a key", isUpgrade, got)
		}
	}
}

// Once a server has encrypted a backup, it no longer has the exemption for a bucket from before the upgrade.
func TestEncryptionEndsTheExemptionForABucket(t *testing.T) {
	t.Parallel()
	n := newBucketNights(t)
	n.must(remembered.Update(n.data.Path, remembered.Settings{"backups": n.plan.Dir}))
	n.must(os.Remove(filepath.Join(n.data.Path, ledgerFile)))
	n.encrypt(20)
	if l, _ := loadLedger(n.data.Path); l.UnencryptedBucket != "" {
		t.Errorf("the server may still use %s without a key", l.UnencryptedBucket)
	}
}
