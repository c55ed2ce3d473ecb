package backupfiles

import (
	"context"

	"parley/core/chat"
)

// Listing the attachment folder of a bucket costs requests in proportion to its size, but most backups reference the
// same attachments as the one before. Comparing the two lists takes a constant number of requests.

// References is the set of attachment copies that a backup refers to. The value is false for a lost attachment, which
// the folder need not contain.
type References map[chat.FileKey]bool

func referencesTo(copies []chat.File) References {
	r := References{}
	for _, c := range copies {
		r[c.Key()] = c.State != chat.FileLost
	}
	return r
}

// ReferencesOf returns the references of the named backup, or nil if they can't be read.
func (d Folder) ReferencesOf(ctx context.Context, name string) References {
	copies, err := d.referencedCopies(ctx, name)
	if err != nil {
		return nil
	}
	return referencesTo(copies)
}

// Covers reports whether r refers to every copy that other refers to, and requires every copy that other requires. It
// returns false if either is nil.
func (r References) Covers(other References) bool {
	for key, isNeeded := range other {
		if isStored, has := r[key]; !has || (isNeeded && !isStored) {
			return false
		}
	}
	return r != nil && other != nil
}

// baseBackupHasAll reports whether d.Base has all of the files, and returns the checksums of its encrypted copies.
//
// It must be called after step 2 of Add. If the base still exists then, no Sweep of any release has deleted its
// attachments, and from then on the claim protects them.
func (d Folder) baseBackupHasAll(ctx context.Context, files []chat.File) (*crcTable, bool) {
	if d.Base == "" {
		return nil, false
	}
	known := &crcTable{byKey: map[chat.FileKey][]uint32{}}
	copies, err := d.readReferences(ctx, d.Base, known)
	needed := make([]chat.File, len(files))
	for i, f := range files {
		needed[i] = d.storedForm(f)
	}
	return known, err == nil && referencesTo(copies).Covers(referencesTo(needed))
}
