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

// receipt describes an object as it was uploaded, and what was last found in its place.
type receipt struct {
	Name string `json:"name,omitempty"`
	Size int64  `json:"size,omitempty"`
	MD5  string `json:"md5,omitempty"` // empty if the object has been neither uploaded nor read by this version
	// IsUnread makes the next check read the object: a segment that has not been read back yet, or an attachment that
	// may have been uploaded again during the last check.
	IsUnread bool `json:"unread,omitempty"`

	Version string `json:"version,omitempty"` // see objstore.Entry; empty if it is unknown or equals MD5
	Damage  string `json:"damage,omitempty"`  // what reading that version has shown

	// Pruned is the only field of a line that voids the receipts up to a log index.
	Pruned uint64 `json:"pruned,omitempty"`
}

// index returns the highest log index at which a restore needs the object.
func (r receipt) index() uint64 {
	if n, isSegment := parseSegmentName(r.Name); isSegment {
		return n.To.Index
	}
	n, _ := parseAttachmentName(r.Name)
	return n.Index
}

// receipts is the folder of receipts in the spool.
type receipts struct {
	mu            disk.Mutex
	folder        queue             // only its directory is used
	highestByPath map[string]uint64 // caches the results of highest
	unsaved       map[string][]byte // by path, the lines whose write or sync has failed
}

func newReceipts(d disk.Disk, dir string) *receipts {
	rs := &receipts{folder: queue{disk: d, dir: dir}, highestByPath: map[string]uint64{}, unsaved: map[string][]byte{}}
	names, _ := d.Names(dir) // it may not exist yet
	for _, name := range names {
		rs.unsaved[filepath.Join(dir, name)] = nil // the previous process may have died before its sync
	}
	return rs
}

func locationPrefix(location objstore.Store) string {
	return fmt.Sprintf("%08x_", crc32.Checksum([]byte(location.Path("")), castagnoli))
}

func (rs *receipts) path(location objstore.Store, in Subfolder) string {
	return filepath.Join(rs.folder.dir, locationPrefix(location)+in.String())
}

// add appends receipts. A disk error must not stop the uploads, so what can't be saved waits for a retry.
func (rs *receipts) add(location objstore.Store, in Subfolder, list ...receipt) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.appendReceipts(rs.path(location, in), list)
}

// receiptEdit replaces a receipt. from is zero if there was none.
type receiptEdit struct{ from, to receipt }

// edit is like add, but skips the receipts that an upload has replaced in the meantime.
func (rs *receipts) edit(location objstore.Store, in Subfolder, edits []receiptEdit) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	path := rs.path(location, in)
	byName, _ := rs.read(path)
	var list []receipt
	for _, e := range edits {
		if !isSuperseded(byName, e.to.Name, e.from) {
			list = append(list, e.to)
		}
	}
	rs.appendReceipts(path, list)
}

// isSuperseded reports whether an object has a receipt other than old. A missing receipt doesn't count, because its
// file may only be unreadable.
func isSuperseded(byName map[string]receipt, name string, old receipt) bool {
	current, exists := byName[name]
	return exists && current != old
}

func (rs *receipts) appendReceipts(path string, list []receipt) {
	isRetry := len(rs.unsaved) > 0
	for _, r := range list {
		line, _ := json.Marshal(r) // plain data can't fail to marshal
		// The newline comes first, because a crash may have torn the previous line.
		rs.unsaved[path] = append(append(rs.unsaved[path], '\n'), line...)
	}
	rs.save(isRetry)
}

// retry saves the receipts that a disk error or a crash has left unsynced.
func (rs *receipts) retry() {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.save(true)
}

func (rs *receipts) save(isRetry bool) {
	for _, path := range slices.Sorted(maps.Keys(rs.unsaved)) {
		delete(rs.highestByPath, path)
		if rs.appendLines(path, rs.unsaved[path], isRetry) == nil {
			delete(rs.unsaved, path)
		}
	}
}

// appendLines durably appends to a file. A retry also syncs the file's name, which the earlier attempt may have created.
func (rs *receipts) appendLines(path string, lines []byte, isRetry bool) error {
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
func (rs *receipts) load(location objstore.Store, in Subfolder) (byName map[string]receipt, pruned uint64) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.read(rs.path(location, in))
}

func (rs *receipts) read(path string) (byName map[string]receipt, pruned uint64) {
	text, _ := disk.ReadFile(rs.folder.disk, path, bounded.Journal)
	byName = map[string]receipt{}
	for line := range bytes.Lines(append(text, rs.unsaved[path]...)) {
		var r receipt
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
	rs.highestByPath[path] = highest
	return byName, pruned
}

// subfolders returns the subfolders of a location that have receipts. It deletes the receipts for other locations.
func (rs *receipts) subfolders(location objstore.Store) (found []Subfolder) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	names, _ := rs.folder.disk.Names(rs.folder.dir)
	for _, name := range names {
		rest, isHere := strings.CutPrefix(name, locationPrefix(location))
		if in, ok := parseSubfolder(rest); ok && isHere {
			found = append(found, in)
		} else {
			delete(rs.unsaved, filepath.Join(rs.folder.dir, name))
			_ = rs.folder.disk.Remove(filepath.Join(rs.folder.dir, name))
		}
	}
	slices.SortFunc(found, compareSubfolders)
	return found
}

// highest returns the highest log index of a subfolder's receipts, or 0 if it has none.
func (rs *receipts) highest(location objstore.Store, in Subfolder) uint64 {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	path := rs.path(location, in)
	if _, isCached := rs.highestByPath[path]; !isCached {
		rs.read(path)
	}
	return rs.highestByPath[path]
}

// removeUpTo deletes a subfolder's receipts if none is after a log index, and reports whether that is the case.
func (rs *receipts) removeUpTo(location objstore.Store, in Subfolder, index uint64) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	path := rs.path(location, in)
	rs.read(path)
	if rs.highestByPath[path] > index {
		return false
	}
	delete(rs.highestByPath, path)
	delete(rs.unsaved, path)
	_ = rs.folder.disk.Remove(path) // the next survey tries again
	return true
}
