package schedule

import (
	"cmp"
	"context"
	"slices"
	"time"

	"parley/internal/backup/backuplog"
	"parley/internal/text/textformat"
)

// Findings is what a server's checks have found in its backup location, for parleyd backup list. Reading it needs
// neither a running server nor a key.
type Findings struct {
	Location  string
	CheckedAt time.Time // zero if the server has not checked that location
	Losses    []Loss    // those that no operator has acknowledged

	ledger *backupLedger
}

// LoadFindings returns the findings of the server in a data directory, or none if data is empty.
func LoadFindings(data string) Findings {
	if data == "" {
		return Findings{ledger: new(backupLedger)}
	}
	l, _ := loadLedger(data)
	l.dropAcknowledgedLosses(data)
	return Findings{l.Location, l.CheckedAt, l.Losses, l}
}

// entryOf returns the server's ledger entry for a backup, or nil if the server doesn't check that backup.
func (f Findings) entryOf(b ListedBackup) *ledgerEntry {
	if e := f.ledger.Backups[b.Name]; e != nil && e.IsWatched && b.Store.Path("") == f.Location {
		return e
	}
	return nil
}

// Problem returns why a backup can't be restored completely, or "" if no problem is known.
func (f Findings) Problem(b ListedBackup) string {
	switch e := f.entryOf(b); {
	case e == nil:
		return ""
	case e.Damage == "" && e.MissingFiles != nil && *e.MissingFiles > 0:
		return "it is missing " + textformat.Files(*e.MissingFiles)
	default:
		return e.Damage
	}
}

// Range is a run of points of one cluster that continuous backup can restore.
type Range struct {
	backuplog.Range
	Cluster, Location string
}

// Ranges returns the points that can be reached from the backups in a list, leaving out what is known to be damaged.
// The ranges of one cluster and location are in log order, and don't overlap.
func (f Findings) Ranges(ctx context.Context, list []ListedBackup) (ranges []Range, err error) {
	type writer struct{ location, prefix string }
	byWriter := map[writer][]ListedBackup{}
	for _, b := range list {
		if b.Index != 0 && f.Problem(b) == "" {
			w := writer{b.Store.Path(""), backupName.FindStringSubmatch(b.Name)[1]}
			byWriter[w] = append(byWriter[w], b)
		}
	}
	for w, backups := range byWriter {
		var bases []backuplog.RestorePoint
		var damaged []uint64
		for _, b := range backups {
			bases = append(bases, b.point)
			if f.entryOf(b) != nil {
				damaged = f.ledger.DamagedSegments
			}
		}
		found, failed := backuplog.ListRanges(ctx, backups[0].Store, backuplog.ServerOf(w.prefix), bases, damaged)
		err = cmp.Or(err, failed)
		for _, r := range found {
			ranges = append(ranges, Range{r, backups[0].Cluster, w.location})
		}
	}
	return mergeRanges(ranges), err
}

func mergeRanges(ranges []Range) (merged []Range) {
	slices.SortFunc(ranges, func(a, b Range) int {
		return cmp.Or(cmp.Compare(a.Location, b.Location), cmp.Compare(a.Cluster, b.Cluster),
			cmp.Compare(a.From.Index, b.From.Index))
	})
	for _, r := range ranges {
		last := len(merged) - 1
		isSameHistory := last >= 0 && merged[last].Location == r.Location && merged[last].Cluster == r.Cluster
		if !isSameHistory || r.From.Index > merged[last].To.Index {
			merged = append(merged, r)
		} else if r.To.Index > merged[last].To.Index {
			merged[last].To = r.To
		}
	}
	return merged
}
