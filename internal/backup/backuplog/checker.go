package backuplog

import (
	"cmp"
	"context"
	"slices"
	"time"

	"parley/internal/backup/objstore"
)

// Checker compares the objects in a backup location with the receipts that a Shipper kept when it uploaded them. It
// needs no key. A listing reveals missing, truncated, overwritten and archived objects, but bit rot shows only when an
// object is read. A Checker is not safe for concurrent use.
type Checker struct {
	shipper *Shipper
	store   objstore.Store

	damage map[Subfolder][]DamagedObject
}

// DamagedObject is an object that a restore could not use.
type DamagedObject struct {
	Path      string // relative to the backup location
	Why       string
	Index     uint64 // a full backup at this log index supersedes the object
	IsSegment bool
	// WasNeverCopied is true if the object only records that the server could not read an attachment.
	WasNeverCopied bool
	// Since is when the changes in a segment began, as far as that is known. It is zero for an attachment.
	Since time.Time
}

// RereadMode selects the objects that a check downloads, in addition to those whose listing has changed.
type RereadMode uint8

// The values of Reread.
const (
	RereadNothing RereadMode = iota
	RereadSample
	RereadSegments
	RereadAll
)

// A sample has one object in sampleRatio, within these limits.
const (
	sampleRatio    = 32
	minSample      = 4
	maxSample      = 256
	maxSampleBytes = 8 << 20
)

// CheckOptions describes one pass over a server's objects.
type CheckOptions struct {
	Head           Head
	Oldest, Latest uint64 // the log indexes of the server's full backups
	Reread         RereadMode
}

// NewChecker returns a Checker for the objects that s has uploaded to store.
func (s *Shipper) NewChecker(store objstore.Store) *Checker {
	return &Checker{shipper: s, store: store, damage: map[Subfolder][]DamagedObject{}}
}

// DamagedObjects returns the damaged objects that are needed for the points after a log index, in log order.
func (c *Checker) DamagedObjects(after uint64) (list []DamagedObject) {
	for _, found := range c.damage {
		for _, d := range found {
			if d.Index > after {
				list = append(list, d)
			}
		}
	}
	slices.SortFunc(list, func(a, b DamagedObject) int {
		return cmp.Or(cmp.Compare(a.Index, b.Index), cmp.Compare(a.Path, b.Path))
	})
	return list
}

// NeedsCheck reports whether any upload since the last check could not be verified.
func (c *Checker) NeedsCheck() bool {
	st := c.shipper.currentState()
	return st.suspectUploads != st.checkedSuspectUploads
}

// markUploadsChecked records that a check has covered the given number of suspect uploads.
func (c *Checker) markUploadsChecked(doubts int) {
	c.shipper.updateState(func(st *shipperState) {
		st.checkedSuspectUploads = doubts
		if st.suspectUploads == doubts {
			st.unverifiedSince = time.Time{}
		}
	})
}

// CheckRecent checks the objects that follow the latest full backup.
func (c *Checker) CheckRecent(ctx context.Context, check CheckOptions) error {
	doubts := c.shipper.currentState().suspectUploads
	p := &checkPass{Checker: c, CheckOptions: check, afterIndex: check.Latest}
	for _, in := range c.shipper.receipts.subfolders(c.store) {
		if c.shipper.receipts.highestIndex(c.store, in) <= check.Latest {
			continue
		}
		if _, err := p.checkSubfolder(ctx, in); err != nil {
			return err
		}
	}
	c.markUploadsChecked(doubts)
	return nil
}

// CheckAll is like SummarizeFolder, but also checks all objects, with the same listings. If hasSampleFailed is true, the
// caller should repeat it with RereadAll.
func (c *Checker) CheckAll(ctx context.Context, check CheckOptions) (s *FolderSummary, hasSampleFailed bool, err error) {
	doubts := c.shipper.currentState().suspectUploads
	p := &checkPass{Checker: c, CheckOptions: check, afterIndex: check.Oldest}
	unlisted := c.shipper.receipts.subfolders(c.store)
	s, err = summarizeWithLister(ctx, c.store, c.shipper.server, check.Head, func(in Subfolder) (subfolderListing, error) {
		unlisted = slices.DeleteFunc(unlisted, func(other Subfolder) bool { return other == in })
		return p.checkSubfolder(ctx, in)
	})
	if err != nil {
		return nil, false, err
	}
	for _, in := range unlisted {
		if c.shipper.receipts.removeUpTo(c.store, in, check.Oldest) {
			delete(c.damage, in)
		} else if _, err := p.checkSubfolder(ctx, in); err != nil {
			return nil, false, err
		}
	}
	if hasSampleFailed, err = p.readSample(ctx); err != nil {
		return nil, false, err
	}
	c.markUploadsChecked(doubts)
	return s, hasSampleFailed, nil
}

// ExpectPruning invalidates the receipts of the objects that a PrunePlan is about to delete, so that they aren't
// reported as lost.
func (c *Checker) ExpectPruning(p PrunePlan, s *FolderSummary) {
	for _, r := range s.Subfolders {
		if floor, has := p.deleteThrough[r.Subfolder]; has && r.Lowest <= floor {
			c.shipper.receipts.add(c.store, r.Subfolder, uploadReceipt{Pruned: floor})
		}
	}
}
