package schedule

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parley/internal/sys/bounded"
	"parley/internal/sys/durable"
)

// A listing shows neither how long a backup must stay nor that one is gone, so a server keeps a ledger of its backups
// in the data directory. Only the server writes it. losses.go compares it with the location.
//
// A backup's period is backup-keep × backup-every at the time it was taken. Periods are measured on the ledger's own
// clock, which advances only with a new backup, and by no more than one interval or the time for which the process has
// run since the previous backup. Neither an outage nor a jump of the machine's clock can therefore use up a period.

// backupLedger is the server's record of the backups that it has taken, as stored in ledgerFile.
type backupLedger struct {
	Backups map[string]*ledgerEntry `json:"backups"` // by name
	Clock   time.Duration           `json:"clock_ns"`
	ClockAt time.Time               `json:"clock_at,omitzero"` // the time in the name of the backup that last set Clock

	// Backups taken up to UpgradedAfter predate the ledger. They have the retention period that applied when the ledger
	// was created.
	UpgradedAfter time.Time     `json:"upgraded_after,omitzero"`
	UpgradePeriod time.Duration `json:"upgrade_period_ns,omitzero"`
	// UnencryptedBucket is the bucket that was meant to receive unencrypted backups when the ledger was created. It is
	// cleared once an operator has chosen a key or opted out.
	UnencryptedBucket string `json:"unencrypted_bucket,omitzero"`

	Location  string    `json:"location"` // Plan.Dir, to which the following fields refer
	CheckedAt time.Time `json:"checked_at,omitzero"`
	// These list the log indexes of the damaged segments and attachments that have been reported, in ascending order.
	DamagedSegments    []uint64 `json:"damaged_segments,omitempty"`
	DamagedAttachments []uint64 `json:"damaged_attachments,omitempty"`
	// OfRemovedServers names the backups of removed servers that this server watches.
	OfRemovedServers []string `json:"of_removed_servers,omitempty"`

	Losses []Loss `json:"losses,omitempty"` // oldest first, until an operator acknowledges them

	isEdited bool // it must be saved
}

// ledgerEntry describes one full backup.
type ledgerEntry struct {
	Period    time.Duration `json:"period_ns"`
	ExpiresAt time.Duration `json:"expires_at_ns"` // on the ledger's clock

	IsWatched bool   `json:"watched,omitzero"` // the backup should be in the current location
	Damage    string `json:"damage,omitzero"`  // what was reported about the file
	// MissingFiles is how many of its attachments were missing at the last check. It is nil before the first one.
	MissingFiles *int64 `json:"missing_files,omitzero"`
}

const ledgerFile = "backup-ledger.json"

// loadLedger returns an empty ledger if there is none or it is corrupt.
func loadLedger(data string) (l *backupLedger, exists bool) {
	l = new(backupLedger)
	if loadJSON(data, ledgerFile, l) != nil || l.Backups == nil {
		return &backupLedger{Backups: map[string]*ledgerEntry{}}, false
	}
	for name, e := range l.Backups {
		if e == nil {
			delete(l.Backups, name)
		}
	}
	return l, true
}

// openLedger loads or creates the ledger for a plan that has not been saved yet. A saved plan without a ledger is
// therefore from an earlier version.
func openLedger(data DataDir, plan Plan) *backupLedger {
	l, exists := loadLedger(data.Path)
	if before, err := LoadPlan(data, nil); !exists && err == nil && before.Dir != "" {
		l.UpgradedAfter = before.LastTaken()
		l.UpgradePeriod = before.retention()
		if before.needsEncryptionChoice() {
			l.UnencryptedBucket = before.Dir
		}
		l.isEdited = true
	}
	if plan.allowsUnencrypted && l.UnencryptedBucket != "" {
		l.UnencryptedBucket = ""
		l.isEdited = true
	}
	if l.Location != plan.Dir {
		l.Location = plan.Dir
		l.CheckedAt = time.Time{}
		l.DamagedSegments = nil
		l.DamagedAttachments = nil
		l.OfRemovedServers = nil
		for name, e := range l.Backups {
			l.Backups[name] = &ledgerEntry{Period: e.Period, ExpiresAt: e.ExpiresAt}
		}
		l.isEdited = true
	}
	_ = l.save(data.Path) // the scheduler tries again, and reports the error
	return l
}

func (l *backupLedger) save(data string) error {
	if !l.isEdited {
		return nil
	}
	err := saveJSON(data, ledgerFile, l)
	l.isEdited = err != nil
	return err
}

// addNewBackup records a backup that was just taken. running is how long the process has run since it took the previous
// one.
func (l *backupLedger) addNewBackup(b *backupFile, plan Plan, running time.Duration) {
	l.advanceClock(b.nameTime, max(time.Duration(plan.Every), running))
	l.add(b.name, plan.retention())
	l.Backups[b.name].IsWatched = true
	if b.recipients != "" {
		l.UnencryptedBucket = ""
	}
}

// addUnknownBackups records the backups that the ledger doesn't know, as after an upgrade, a crash or a rollback. files
// is sorted newest first.
func (l *backupLedger) addUnknownBackups(files []*backupFile, plan Plan) {
	for _, b := range slices.Backward(files) {
		if l.Backups[b.name] != nil || b.mayBelongToOtherServer {
			continue
		}
		if b.nameTime.After(l.ClockAt) {
			l.advanceClock(b.nameTime, time.Duration(plan.Every))
		}
		period := plan.retention()
		if !b.nameTime.After(l.UpgradedAfter) {
			period = max(period, l.UpgradePeriod)
		}
		l.add(b.name, period)
	}
}

func (l *backupLedger) advanceClock(to time.Time, limit time.Duration) {
	l.Clock += min(max(to.Sub(l.ClockAt), 0), limit)
	l.ClockAt = to
}

func (l *backupLedger) add(name string, period time.Duration) {
	l.Backups[name] = &ledgerEntry{Period: period, ExpiresAt: l.Clock + period}
	l.isEdited = true
}

// remainingPeriod returns how much of a backup's retention period was left at ClockAt. The result is positive until the
// period has passed.
func (l *backupLedger) remainingPeriod(name string) time.Duration {
	if e := l.Backups[name]; e != nil {
		return e.ExpiresAt - l.Clock
	} else if taken := TimeInName(name); !taken.After(l.UpgradedAfter) { // it is in a location from before the upgrade
		return l.UpgradePeriod - l.ClockAt.Sub(taken)
	}
	return 0
}

// longestPeriod returns the longest period of the backups that have not expired.
func (l *backupLedger) longestPeriod() (longest time.Duration) {
	for _, e := range l.Backups {
		if e.ExpiresAt > l.Clock {
			longest = max(longest, e.Period)
		}
	}
	return longest
}

func loadJSON(data, name string, into any) error {
	text, err := bounded.ReadFile(filepath.Join(data, name), bounded.Journal)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// saveJSON leaves the file readable by the server, even if a command calls it as root.
func saveJSON(data, name string, value any) error {
	return durable.Replace(filepath.Join(data, name), func(draft *os.File) error {
		return errors.Join(json.NewEncoder(draft).Encode(value), durable.ChownToDirOwner(data, draft))
	})
}
