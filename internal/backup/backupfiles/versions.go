package backupfiles

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"

	"parley/core/chat"
	"parley/internal/backup/objstore"
)

// Versions remembers the listed version of each copy in a folder, so that a listing shows which copies have been
// overwritten. A copy is trusted when it is first listed, because its upload was verified. It also remembers which
// copies are corrupt, for the process that writes the next backup.
//
// It stores only hashes, because the name of a copy identifies the attachment's contents. The zero value is empty, and
// a nil pointer remembers nothing.
type Versions struct {
	byPath map[uint64]uint64
	// IsEdited is set by every change. Findings counts the copies that were found to be corrupt.
	IsEdited bool
	Findings int
}

// corruptVersion is stored instead of the version of a corrupt copy.
const corruptVersion = 0

func shortHash(text string) uint64 {
	sum := sha256.Sum256([]byte(text))
	return binary.BigEndian.Uint64(sum[:])
}

// Encode returns the stored form of v.
func (v *Versions) Encode() []byte {
	data := make([]byte, 0, 16*len(v.byPath))
	for path, version := range v.byPath {
		data = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(data, path), version)
	}
	return data
}

// DecodeVersions is the inverse of Encode. It accepts any input, because a wrong entry only causes a copy to be read.
func DecodeVersions(data []byte) *Versions {
	v := &Versions{byPath: map[uint64]uint64{}}
	for ; len(data) >= 16; data = data[16:] {
		v.byPath[binary.BigEndian.Uint64(data)] = binary.BigEndian.Uint64(data[8:])
	}
	return v
}

// syncWithListing adds the copies that are new in a listing, and forgets those that are gone or archived.
func (v *Versions) syncWithListing(store objstore.Store, have folderListing) {
	if v == nil {
		return
	}
	next := make(map[uint64]uint64, len(have.entries))
	for key, e := range have.entries {
		path := shortHash(store.Path(have.name(key)))
		version, isKnown := v.byPath[path]
		if !isKnown {
			version = shortHash(e.Version)
		}
		if !e.IsArchived {
			next[path] = version
		}
	}
	v.IsEdited = v.IsEdited || !maps.Equal(next, v.byPath)
	v.byPath = next
}

func (v *Versions) lookUp(store objstore.Store, have folderListing, key chat.FileKey) (version uint64, isKnown bool) {
	if v != nil {
		version, isKnown = v.byPath[shortHash(store.Path(have.name(key)))]
	}
	return version, isKnown
}

// isSuspect reports whether a copy has changed or is corrupt.
func (v *Versions) isSuspect(store objstore.Store, have folderListing, key chat.FileKey) bool {
	version, isKnown := v.lookUp(store, have, key)
	return isKnown && version != shortHash(have.entries[key].Version)
}

func (v *Versions) hasSuspects(store objstore.Store, have folderListing) bool {
	for key := range have.entries {
		if v.isSuspect(store, have, key) {
			return true
		}
	}
	return false
}

func (v *Versions) isCorrupt(store objstore.Store, have folderListing, key chat.FileKey) bool {
	version, isKnown := v.lookUp(store, have, key)
	return isKnown && version == corruptVersion
}

// record stores the result of reading a listed copy.
func (v *Versions) record(store objstore.Store, have folderListing, key chat.FileKey, isIntact bool) {
	before, isKnown := v.lookUp(store, have, key)
	version := uint64(corruptVersion)
	if isIntact {
		version = shortHash(have.entries[key].Version)
	}
	if !isKnown || version == before {
		return
	}
	v.byPath[shortHash(store.Path(have.name(key)))] = version
	v.IsEdited = true
	if !isIntact {
		v.Findings++
	}
}

// Len returns the number of copies in the last listing.
func (v *Versions) Len() int { return len(v.byPath) }
