package disk

import (
	"encoding/binary"
	"slices"

	"parley/core/chat"
	"parley/sim/plan"
)

// FileCopy is an attachment's contents in a server's folder or in a bucket.
type FileCopy struct {
	Key           chat.FileKey
	Bytes         string
	IsQuarantined bool // it was found to be corrupt, and has been renamed
}

// IsIntact reports whether the copy has not been set aside and matches the checksum in its key.
func (c FileCopy) IsIntact() bool { return !c.IsQuarantined && c.Key.Sum == FakeChecksum(c.Bytes) }

// FakeChecksum is a cheap substitute for SHA-256. Replicas only compare checksums.
func FakeChecksum(bytes string) (sum [32]byte) {
	binary.BigEndian.PutUint64(sum[:], plan.HashText(bytes))
	return sum
}

// FileCopies is a list with at most one copy per key. No method modifies it in place, so it can be copied by assignment.
type FileCopies []FileCopy

// Find returns the copy with the given key.
func (list FileCopies) Find(key chat.FileKey) (FileCopy, bool) {
	for i := range list {
		if list[i].Key.ID == key.ID && list[i].Key == key {
			return list[i], true
		}
	}
	return FileCopy{}, false
}

// HasIntact reports whether the list has an intact copy of a file.
func (list FileCopies) HasIntact(key chat.FileKey) bool {
	c, there := list.Find(key)
	return there && c.IsIntact()
}

// With returns a new list in which c replaces any copy with the same key.
func (list FileCopies) With(c FileCopy) FileCopies { return append(list.Without(c.Key), c) }

// Without returns a new list without the copy of a file.
func (list FileCopies) Without(key chat.FileKey) FileCopies {
	return slices.DeleteFunc(slices.Clone(list), func(c FileCopy) bool { return c.Key == key })
}

// Folder is a server's directory of attachments. A change is visible immediately and survives a crash, but survives a
// power cut only after a sync. A Folder can be copied by assignment.
type Folder struct {
	Visible FileCopies // the copies that are visible to the server
	Durable FileCopies
	// Corrupted lists the files whose good copy a fault has destroyed, and that the server has not deleted since.
	Corrupted []chat.FileKey
}

// HadDurableCopy reports whether the folder has an intact and durable copy, or would have one if no fault had destroyed
// it.
func (f *Folder) HadDurableCopy(key chat.FileKey) bool {
	return f.Durable.HasIntact(key) || slices.Contains(f.Corrupted, key)
}

// Write stores a copy without syncing it.
func (f *Folder) Write(c FileCopy) { f.Visible = f.Visible.With(c) }

// Remove deletes a copy without syncing the deletion.
func (f *Folder) Remove(key chat.FileKey) {
	f.Visible = f.Visible.Without(key)
	f.Corrupted = slices.DeleteFunc(slices.Clone(f.Corrupted), func(k chat.FileKey) bool { return k == key })
}

// Corrupt corrupts a byte of an intact copy, or deletes the copy if vanish is true. It returns false if there is no intact
// copy.
func (f *Folder) Corrupt(key chat.FileKey, vanish bool) bool {
	c, _ := f.Visible.Find(key)
	if !f.Visible.HasIntact(key) {
		return false
	}
	c.Bytes = "?" + c.Bytes[1:]
	if vanish {
		f.Visible = f.Visible.Without(key)
	} else {
		f.Write(c)
	}
	f.Sync(key)
	f.Corrupted = append(slices.Clip(f.Corrupted), key)
	return true
}

// RollBack is a fault that rolls the folder back to the given copies.
func (f *Folder) RollBack(old FileCopies) {
	for _, c := range f.Durable {
		f.Corrupted = append(slices.Clip(f.Corrupted), c.Key)
	}
	f.Visible = old
	f.Durable = old
}

// Sync makes the changes to one file durable.
func (f *Folder) Sync(key chat.FileKey) {
	if c, there := f.Visible.Find(key); there {
		f.Durable = f.Durable.With(c)
	} else {
		f.Durable = f.Durable.Without(key)
	}
}

// LosePower undoes the unsynced changes, and reports whether there were any.
func (f *Folder) LosePower() bool {
	lost := len(f.Visible) != len(f.Durable) || slices.ContainsFunc(f.Visible, func(c FileCopy) bool {
		return !slices.Contains(f.Durable, c)
	})
	f.Visible = f.Durable
	return lost
}
