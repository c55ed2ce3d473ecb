package disk

import (
	"encoding/binary"
	"slices"

	"parley/core/chat"
	"parley/sim/plan"
)

// Copy is a file in a folder or in a bucket.
type Copy struct {
	Key   chat.FileKey
	Bytes string
	Aside bool // it was found to be wrong, and has another name now
}

// Good says that the copy can be read, and has the bytes that its key promises.
func (c Copy) Good() bool { return !c.Aside && c.Key.Sum == SumOf(c.Bytes) }

// SumOf stands for SHA-256. Replicas only compare sums.
func SumOf(bytes string) (sum [32]byte) {
	binary.BigEndian.PutUint64(sum[:], plan.HashText(bytes))
	return sum
}

// Copies has at most one copy for each key. No method writes to the list, so an assignment copies it.
type Copies []Copy

// Find returns the copy with a key.
func (list Copies) Find(key chat.FileKey) (Copy, bool) {
	for i := range list {
		if list[i].Key.ID == key.ID && list[i].Key == key {
			return list[i], true
		}
	}
	return Copy{}, false
}

// HasGood says that there is a good copy of a file.
func (list Copies) HasGood(key chat.FileKey) bool {
	c, there := list.Find(key)
	return there && c.Good()
}

// With returns the list with a copy in place of the one that has its key.
func (list Copies) With(c Copy) Copies { return append(list.Without(c.Key), c) }

// Without returns the list without the copy of a file.
func (list Copies) Without(key chat.FileKey) Copies {
	return slices.DeleteFunc(slices.Clone(list), func(c Copy) bool { return c.Key == key })
}

// Folder is a server's folder of files. A change shows at once, and survives a crash. It survives a power cut only
// after a sync. An assignment copies it.
type Folder struct {
	Seen    Copies // by the server
	Durable Copies
	Ruined  []chat.FileKey // files of which a fault has destroyed a good copy, and the server has not deleted one since
}

// Kept says that the folder has a good and durable copy, or would have without the faults that destroy one.
func (f *Folder) Kept(key chat.FileKey) bool {
	return f.Durable.HasGood(key) || slices.Contains(f.Ruined, key)
}

// Write puts a copy in place, and does not sync it.
func (f *Folder) Write(c Copy) { f.Seen = f.Seen.With(c) }

// Remove deletes a copy, and does not sync that.
func (f *Folder) Remove(key chat.FileKey) {
	f.Seen = f.Seen.Without(key)
	f.Ruined = slices.DeleteFunc(slices.Clone(f.Ruined), func(k chat.FileKey) bool { return k == key })
}

// Ruin changes a byte of a good copy, or has the copy vanish. It says false if there is none.
func (f *Folder) Ruin(key chat.FileKey, vanish bool) bool {
	c, _ := f.Seen.Find(key)
	if !f.Seen.HasGood(key) {
		return false
	}
	c.Bytes = "?" + c.Bytes[1:]
	if vanish {
		f.Seen = f.Seen.Without(key)
	} else {
		f.Write(c)
	}
	f.Sync(key)
	f.Ruined = append(slices.Clip(f.Ruined), key)
	return true
}

// PutBack is a fault that leaves the folder with these copies.
func (f *Folder) PutBack(old Copies) {
	for _, c := range f.Durable {
		f.Ruined = append(slices.Clip(f.Ruined), c.Key)
	}
	f.Seen = old
	f.Durable = old
}

// Sync makes durable what has become of one file.
func (f *Folder) Sync(key chat.FileKey) {
	if c, there := f.Seen.Find(key); there {
		f.Durable = f.Durable.With(c)
	} else {
		f.Durable = f.Durable.Without(key)
	}
}

// LosePower undoes what was not synced, and says whether there was any.
func (f *Folder) LosePower() bool {
	lost := len(f.Seen) != len(f.Durable) || slices.ContainsFunc(f.Seen, func(c Copy) bool {
		return !slices.Contains(f.Durable, c)
	})
	f.Seen = f.Durable
	return lost
}
