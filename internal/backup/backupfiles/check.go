package backupfiles

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sync"

	"parley/core/chat"
	"parley/internal/backup/objstore"
)

// MissingSummary summarises the attachments of one backup that are missing or corrupt in the folder. It excludes attachments
// that were already lost when the backup was taken.
type MissingSummary struct {
	Files, Bytes int64
	IDs          []chat.FileID
	Example      string // description of one of the problems
	Unverified   int64  // how many of Files may be intact, but can't be verified yet
}

// CheckAttachments returns a MissingSummary for each named backup with missing or corrupt attachments. It checks the size and storage
// class of every copy, but reads only those that have changed and those that Recheck selects.
func (d Folder) CheckAttachments(ctx context.Context, names ...string) (map[string]MissingSummary, error) {
	have, err := d.list(ctx)
	if err != nil {
		return nil, err
	}
	d.Versions.syncWithListing(d.Store, have)
	damaged, err := d.findCorruptCopies(ctx, names, have)
	if err != nil {
		return nil, err
	}
	found := map[string]MissingSummary{}
	return found, d.forEachReferenced(ctx, names, func(name string, c chat.File) {
		isCertain, isBad := damaged[c.Key()]
		if have.has(c) && !isBad {
			return
		}
		s := MissingSummary{found[name].Files + 1, found[name].Bytes + c.Size, append(found[name].IDs, c.ID),
			fmt.Sprintf("file %d is missing", c.ID), found[name].Unverified}
		if e, there := have.entries[c.Key()]; e.IsArchived {
			s.Example = have.name(c.Key()) + " is in an archive storage class"
		} else if there {
			s.Example = have.name(c.Key()) + " is corrupt or cannot be read"
		}
		if isBad && !isCertain {
			s.Example = have.name(c.Key()) + " cannot be verified while another server's backup is unfinished"
			s.Unverified++
		}
		found[name] = s
	})
}

// forEachReferenced calls visit for each copy that the named backups reference, except lost attachments. It skips a
// backup that has just been pruned.
func (d Folder) forEachReferenced(ctx context.Context, names []string, visit func(name string, c chat.File)) error {
	for _, name := range names {
		copies, err := d.referencedCopies(ctx, name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("find the files that %s needs: %w", name, err)
		}
		for _, c := range copies {
			if c.State != chat.FileLost {
				visit(name, c)
			}
		}
	}
	return nil
}

// findCorruptCopies reads a sample of the copies that the named backups reference, and returns those that are corrupt.
// If the sample from Recheck contains a corrupt copy, the corruption may be widespread, so it reads them all.
func (d Folder) findCorruptCopies(ctx context.Context, names []string, have folderListing) (keySet, error) {
	copies := map[chat.FileKey]chat.File{}
	if d.Recheck == nil && !d.Versions.hasSuspects(d.Store, have) {
		return nil, nil
	} else if err := d.forEachReferenced(ctx, names, func(_ string, c chat.File) { copies[c.Key()] = c }); err != nil {
		return nil, err
	}
	var suspects, others []chat.File
	for key, c := range copies {
		if have.has(c) && d.Versions.isSuspect(d.Store, have, key) {
			suspects = append(suspects, c)
		} else if have.has(c) {
			others = append(others, c)
		}
	}
	var sample []chat.File
	if d.Recheck != nil {
		sample = d.Recheck(slices.Clone(others))
	}
	if len(suspects)+len(sample) == 0 {
		return nil, nil
	}
	known, err := d.readCRCs(ctx, have)
	if err != nil {
		return nil, err
	}
	r := copyVerifier{Folder: d, listing: have, crcs: known, isBad: keySet{}}
	if err := r.verifyUnread(ctx, sample, false); err != nil {
		return nil, err
	}
	if len(r.badCopies()) > 0 && len(sample) < len(others) {
		if d.OnFullCheck != nil {
			d.OnFullCheck()
		}
		err = r.verifyUnread(ctx, others, false)
	}
	err = cmp.Or(err, r.verifyUnread(ctx, suspects, true))
	bad := r.badCopies()
	if err == nil && len(bad) > 0 {
		err = d.excuseRewrittenCopies(ctx, bad, have)
	}
	for key := range r.isBad {
		if isCertain, isBad := bad[key]; isCertain || !isBad {
			d.Versions.record(d.Store, have, key, !isBad)
		}
	}
	return bad, err
}

// copyVerifier verifies copies by reading them.
type copyVerifier struct {
	Folder
	listing folderListing
	crcs    *crcTable

	mu    sync.Mutex
	isBad keySet // the result for each copy that was read
}

// verifyUnread verifies the copies that have not been read yet. An encrypted copy without a checksum can't be verified,
// so it counts as bad only if its listed version has changed or it was already found corrupt.
func (r *copyVerifier) verifyUnread(ctx context.Context, copies []chat.File, areSuspect bool) error {
	copies = slices.DeleteFunc(slices.Clone(copies), func(c chat.File) bool {
		_, wasRead := r.isBad[c.Key()]
		return wasRead || (r.listing.encrypted[c.Key()] && r.crcs.byKey[c.Key()] == nil && !areSuspect)
	})
	m, end := startMeter(ctx, "checking earlier copies", copies)
	defer end()
	return objstore.ForEach(ctx, copies, func(c chat.File) error {
		err := r.verify(ctx, c, m)
		if err != nil && !objstore.IsMissingOrCorrupt(err) {
			return err
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.isBad[c.Key()] = err != nil
		return nil
	})
}

func (r *copyVerifier) verify(ctx context.Context, c chat.File, m *progressMeter) error {
	raw, err := r.Store.Get(ctx, r.listing.name(c.Key()))
	if err != nil {
		return err
	}
	defer raw.Close()
	if !r.listing.encrypted[c.Key()] {
		return Discard(ctx, c, newVerifyingReader(ctx, c, m.reader(raw)))
	}
	got, err := checksumOf(ctx, m.reader(raw))
	if err == nil && !slices.Contains(r.crcs.byKey[c.Key()], got.CRC) {
		return ErrCorrupt
	}
	return err
}

func (r *copyVerifier) badCopies() keySet {
	bad := maps.Clone(r.isBad)
	maps.DeleteFunc(bad, func(_ chat.FileKey, isBad bool) bool { return !isBad })
	return bad
}

// findUnusableCopies returns the listed copies of files that Add must replace: those that CheckAttachments has found to
// be corrupt, and some of those that can never be verified, because a server crashed before it had recorded their
// checksum.
func (d Folder) findUnusableCopies(files []chat.File, have folderListing, known *crcTable) keySet {
	unusable := keySet{}
	var unverifiable []chat.File
	for _, f := range files {
		c := d.storedForm(f)
		if key := c.Key(); d.Versions.isCorrupt(d.Store, have, key) {
			unusable[key] = true
		} else if have.encrypted[key] && known.byKey[key] == nil {
			unverifiable = append(unverifiable, c)
		}
	}
	if d.Recheck != nil {
		for _, c := range d.Recheck(unverifiable) {
			unusable[c.Key()] = true
		}
	}
	return unusable
}
