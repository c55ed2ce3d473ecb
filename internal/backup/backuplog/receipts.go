package backuplog

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/internal/backup/objstore"
	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
)

// A listing shows neither that an attachment is gone nor that an object has changed, so a server keeps a receipt for
// each object that it uploads. The receipts of one subfolder of one location are the lines of a file in the spool. A
// later line replaces an earlier one with the same name. A lost receipt is harmless, because a Checker writes one for
// any object that has none.

const retryReceiptsEvery = 4 * time.Second

// uploadReceipt describes an object as it was uploaded, and what was last found in its place.
type uploadReceipt struct {
	Name string `json:"name,omitempty"`
	Size int64  `json:"size,omitempty"`
	MD5  string `json:"md5,omitempty"` // empty if the object has been neither uploaded nor read by this version
	// IsUnread makes the next check download the object. It is set for a segment that has not been read back yet, and
	// for an attachment that may have been uploaded again during the last check.
	IsUnread bool `json:"unread,omitempty"`

	Version string `json:"version,omitempty"` // see objstore.Entry; empty if it is unknown or equals MD5
	Damage  string `json:"damage,omitempty"`  // the corruption found by reading that version

	// Pruned invalidates all receipts up to this log index. A line that sets it has no other fields.
	Pruned uint64 `json:"pruned,omitempty"`
}

// index returns the highest log index at which a restore needs the object.
func (r uploadReceipt) index() uint64 {
	if n, isSegment := parseSegmentName(r.Name); isSegment {
		return n.To.Index
	}
	n, _ := parseAttachmentName(r.Name)
	return n.Index
}

// receiptStore stores the upload receipts in a folder of the spool.
type receiptStore struct {
	mu                 disk.Mutex
	folder             spoolQueue        // only its directory is used
	highestIndexByPath map[string]uint64 // caches the results of highest
	unsavedLines       map[string][]byte // by path, the lines whose write or sync has failed
}

func newReceiptStore(d disk.Disk, dir string) *receiptStore {
	rs := &receiptStore{folder: spoolQueue{disk: d, dir: dir}, highestIndexByPath: map[string]uint64{},
		unsavedLines: map[string][]byte{}}
	names, _ := d.Names(dir) // it may not exist yet
	for _, name := range names {
		rs.unsavedLines[filepath.Join(dir, name)] = nil // the previous process may have died before its sync
	}
	return rs
}

func locationPrefix(location objstore.Store) string {
	return fmt.Sprintf("%08x_", crc32.Checksum([]byte(location.Path("")), castagnoli))
}

func (rs *receiptStore) path(location objstore.Store, in Subfolder) string {
	return filepath.Join(rs.folder.dir, locationPrefix(location)+in.String())
}

// add appends receipts. A disk error must not stop the uploads, so receipts that can't be saved are kept in memory and
// retried.
func (rs *receiptStore) add(location objstore.Store, in Subfolder, list ...uploadReceipt) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.appendReceipts(rs.path(location, in), list)
}

// receiptEdit replaces a receipt. from is zero if there was none.
type receiptEdit struct{ from, to uploadReceipt }

// edit is like add, but skips the receipts that an upload has replaced in the meantime.
func (rs *receiptStore) edit(location objstore.Store, in Subfolder, edits []receiptEdit) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	path := rs.path(location, in)
	byName, _ := rs.read(path)
	var list []uploadReceipt
	for _, e := range edits {
		if !isSuperseded(byName, e.to.Name, e.from) {
			list = append(list, e.to)
		}
	}
	rs.appendReceipts(path, list)
}

// isSuperseded reports whether an object has a receipt other than old. A missing receipt doesn't count, because its
// file may only be unreadable.
func isSuperseded(byName map[string]uploadReceipt, name string, old uploadReceipt) bool {
	current, exists := byName[name]
	return exists && current != old
}

func (rs *receiptStore) appendReceipts(path string, list []uploadReceipt) {
	isRetry := len(rs.unsavedLines) > 0
	for _, r := range list {
		line, _ := json.Marshal(r) // plain data can't fail to marshal
		// The newline comes first, because a crash may have torn the previous line.
		rs.unsavedLines[path] = append(append(rs.unsavedLines[path], '\n'), line...)
	}
	rs.save(isRetry)
}

// retryUnsaved saves the receipts that a disk error or a crash has left unsynced.
func (rs *receiptStore) retryUnsaved() {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.save(true)
}

func (rs *receiptStore) save(isRetry bool) {
	for _, path := range slices.Sorted(maps.Keys(rs.unsavedLines)) {
		delete(rs.highestIndexByPath, path)
		if rs.appendLines(path, rs.unsavedLines[path], isRetry) == nil {
			delete(rs.unsavedLines, path)
		}
	}
}

// appendLines durably appends to a file. A retry also syncs the file's name, which the earlier attempt may have created.
func (rs *receiptStore) appendLines(path string, lines []byte, isRetry bool) error {
	if err := rs.folder.create(); err != nil {
		return err
	}
	f, err := rs.folder.disk.Open(path, os.O_CREATE|os.O_WRONLY)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if _, err := f.WriteAt(lines, info.Size()); err != nil {
		return err
	}
	if err := f.Sync(); err != nil || (info.Size() > 0 && !isRetry) {
		return err
	}
	return rs.folder.disk.Sync(rs.folder.dir)
}

// load returns the receipts of a subfolder by name, and the log index up to which it was pruned.
func (rs *receiptStore) load(location objstore.Store, in Subfolder) (byName map[string]uploadReceipt, pruned uint64) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.read(rs.path(location, in))
}

func (rs *receiptStore) read(path string) (byName map[string]uploadReceipt, pruned uint64) {
	text, _ := disk.ReadFile(rs.folder.disk, path, bounded.Journal)
	byName = map[string]uploadReceipt{}
	for line := range bytes.Lines(append(text, rs.unsavedLines[path]...)) {
		var r uploadReceipt
		if json.Unmarshal(line, &r) == nil {
			byName[r.Name] = r
			pruned = max(pruned, r.Pruned)
		}
	}
	var highest uint64
	for name, r := range byName {
		if index := r.index(); index <= pruned {
			delete(byName, name)
		} else {
			highest = max(highest, index)
		}
	}
	rs.highestIndexByPath[path] = highest
	return byName, pruned
}

// subfolders returns the subfolders of a location that have receipts. It deletes the receipts for other locations.
func (rs *receiptStore) subfolders(location objstore.Store) (found []Subfolder) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	names, _ := rs.folder.disk.Names(rs.folder.dir)
	for _, name := range names {
		rest, isHere := strings.CutPrefix(name, locationPrefix(location))
		if in, ok := parseSubfolder(rest); ok && isHere {
			found = append(found, in)
		} else {
			delete(rs.unsavedLines, filepath.Join(rs.folder.dir, name))
			_ = rs.folder.disk.Remove(filepath.Join(rs.folder.dir, name))
		}
	}
	slices.SortFunc(found, compareSubfolders)
	return found
}

// highestIndex returns the highest log index of a subfolder's receipts, or 0 if it has none.
func (rs *receiptStore) highestIndex(location objstore.Store, in Subfolder) uint64 {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	path := rs.path(location, in)
	if _, isCached := rs.highestIndexByPath[path]; !isCached {
		rs.read(path)
	}
	return rs.highestIndexByPath[path]
}

// removeUpTo deletes a subfolder's receipts if all of them are at or before a log index, and reports whether they were.
func (rs *receiptStore) removeUpTo(location objstore.Store, in Subfolder, index uint64) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	path := rs.path(location, in)
	rs.read(path)
	if rs.highestIndexByPath[path] > index {
		return false
	}
	delete(rs.highestIndexByPath, path)
	delete(rs.unsavedLines, path)
	_ = rs.folder.disk.Remove(path) // the next survey tries again
	return true
}
