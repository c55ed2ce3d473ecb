package backuplog

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"parley/internal/sys/disk"
	"parley/internal/sys/durable"
)

// SpoolName is the folder in a data directory where ciphertext waits for its upload.
const SpoolName = "backup-spool"

// spoolQueue is one of the spool's two folders, for segments or for attachments. Its file names are its whole state, so
// a crash can't leave it inconsistent, and an outage uses no memory.
type spoolQueue struct {
	disk disk.Disk
	dir  string

	isCreated atomic.Bool // this process has synced the folder's name
}

// queuesOf returns a server's queues in the spool at root.
func queuesOf(d disk.Disk, root string, server ServerID) (segments, attachments *spoolQueue) {
	dir := filepath.Join(root, string(server))
	return &spoolQueue{disk: d, dir: filepath.Join(dir, "segments")},
		&spoolQueue{disk: d, dir: filepath.Join(dir, "attachments")}
}

// spoolItem is a file in a queue.
type spoolItem struct {
	Seq       uint64 // the order of uploads
	Since     int64  // when its oldest change was captured, in Unix milliseconds; 0 if it has only lease renewals
	Size      int64
	Subfolder Subfolder
	Object    string // the name under which it is uploaded
	State     spoolItemState
}

type spoolItemState string

const (
	// ready is an item that contains the object to upload.
	ready spoolItemState = "ready"
	// shipped is the last segment that was uploaded. It is kept because capturing resumes at its end.
	shipped spoolItemState = "shipped"
	// wanted is an empty file that queues an attachment which is still on the server's disk. Its Object is the
	// attachment's key.
	wanted spoolItemState = "wanted"
	// origin is an empty marker file that accompanies an encrypted attachment in the spool. It lets the shipper detect
	// corruption and read the attachment from the server's disk again. Its Object is the attachment's key, a dot and
	// the MD5 of the ciphertext.
	origin spoolItemState = "origin"
)

var itemPattern = regexp.MustCompile(`^(\d{1,19})_(\d{1,18})_(\d{1,18})_([^_]+)_([^_]+)\.(ready|shipped|wanted|origin)$`)

func (it spoolItem) fileName() string {
	return fmt.Sprintf("%d_%d_%d_%v_%s.%s", it.Seq, it.Since, it.Size, it.Subfolder, it.Object, it.State)
}

func parseSpoolItem(name string) (it spoolItem, ok bool) {
	parts := itemPattern.FindStringSubmatch(name)
	if parts == nil {
		return it, false
	}
	subfolder, ok := parseSubfolder(parts[4])
	return spoolItem{parseNumber(parts[1]), int64(parseNumber(parts[2])), int64(parseNumber(parts[3])), subfolder, parts[5],
		spoolItemState(parts[6])}, ok
}

func (q *spoolQueue) path(it spoolItem) string { return filepath.Join(q.dir, it.fileName()) }

// list returns the items in upload order, without their origins.
func (q *spoolQueue) list() ([]spoolItem, error) {
	items, err := q.listAll()
	return slices.DeleteFunc(items, func(it spoolItem) bool { return it.State == origin }), err
}

func (q *spoolQueue) listAll() ([]spoolItem, error) {
	names, err := q.disk.Names(q.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	items := make([]spoolItem, 0, len(names))
	for _, name := range names {
		if it, ok := parseSpoolItem(name); ok {
			items = append(items, it)
		}
	}
	slices.SortStableFunc(items, func(a, b spoolItem) int { return cmp.Compare(a.Seq, b.Seq) })
	return items, err
}

// create durably creates the queue's folder and the two above it, if necessary.
func (q *spoolQueue) create() error {
	if _, err := q.disk.Stat(q.dir); err == nil && q.isCreated.Load() {
		return nil
	}
	parent := filepath.Dir(q.dir)
	for _, dir := range []string{filepath.Dir(parent), parent, q.dir} {
		if err := q.disk.Mkdir(dir); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		if err := q.disk.Sync(filepath.Dir(dir)); err != nil {
			return err
		}
	}
	q.isCreated.Store(true)
	return nil
}

// put durably adds an item with the contents of r.
func (q *spoolQueue) put(it spoolItem, r io.Reader) error {
	return q.putWithCallback(it, r, func() error { return nil })
}

// putWithCallback is like put, but calls written before the item appears.
func (q *spoolQueue) putWithCallback(it spoolItem, r io.Reader, written func() error) error {
	if err := q.create(); err != nil {
		return err
	}
	return durable.ReplaceOn(q.disk, q.path(it), func(draft disk.File, _ string) error {
		if _, err := io.Copy(io.NewOffsetWriter(draft, 0), r); err != nil {
			return err
		}
		return written()
	})
}

// putEmpty durably adds empty items, with a single sync. After an error, it still syncs the items that it has added.
func (q *spoolQueue) putEmpty(items ...spoolItem) error {
	if err := q.create(); err != nil {
		return err
	}
	for _, it := range items {
		f, err := q.disk.Open(q.path(it), os.O_CREATE|os.O_WRONLY)
		if err == nil {
			err = f.Close()
		}
		if err != nil {
			_ = q.disk.Sync(q.dir) // the caller retries all items
			return err
		}
	}
	return q.disk.Sync(q.dir)
}

func (q *spoolQueue) remove(it spoolItem) error {
	if err := q.disk.Remove(q.path(it)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// removeTempFiles deletes the temporary files that a crash has left. It must not run concurrently with put.
func (q *spoolQueue) removeTempFiles() {
	names, _ := q.disk.Names(q.dir) // the next start tries again
	for _, name := range names {
		if strings.HasSuffix(name, ".new") {
			_ = q.disk.Remove(filepath.Join(q.dir, name))
		}
	}
}

// backlog summarises the items that wait for their upload.
type backlog struct {
	Count  int
	Bytes  int64     // the disk space that they use
	Oldest time.Time // when the oldest change was captured; zero if there is none
	First  Subfolder // the subfolder of the next item to upload
}

func backlogOf(items []spoolItem) (b backlog) {
	const block = 4096
	for _, it := range items {
		if it.State == shipped {
			continue
		}
		b.Count++
		b.First = cmp.Or(b.First, it.Subfolder)
		if it.State == ready {
			b.Bytes += max(it.Size, block)
		}
		if it.Since != 0 {
			b.Oldest = earliest(b.Oldest, time.UnixMilli(it.Since))
		}
	}
	return b
}

// earliest returns the earliest of the times that are not zero.
func earliest(times ...time.Time) (first time.Time) {
	for _, t := range times {
		if first.IsZero() || (!t.IsZero() && t.Before(first)) {
			first = t
		}
	}
	return first
}

const (
	// maxQueueBytes limits each of the two queues.
	maxQueueBytes = 256 << 20
	// reservedBytes is the free disk space that the spool leaves for the server, which rejects uploads below 128 MiB.
	reservedBytes = 256 << 20
	// minQueueBytes may be used even on a disk with less free space, so that shipping continues there.
	minQueueBytes = 4 << 20
)

// fitsSpool reports whether a queue that uses some bytes may grow by size, on a disk with the given free space.
func fitsSpool(used, size, free int64) bool {
	return used+size <= minQueueBytes || (used+size <= maxQueueBytes && free-size >= reservedBytes)
}

func (q *spoolQueue) fits(used, size int64) bool {
	free, _, err := q.disk.Space(q.dir)
	if err != nil {
		free = size + reservedBytes // the free space is unknown
	}
	return fitsSpool(used, size, free)
}

// LastShipped returns the last log index that the server in a data directory has uploaded, or 0 if that is unknown.
func LastShipped(dataDir string, server ServerID) (index uint64) {
	segments, _ := queuesOf(disk.System{}, filepath.Join(dataDir, SpoolName), server)
	items, _ := segments.list()
	for _, it := range items {
		if n, ok := parseSegmentName(it.Object); ok && it.State == shipped {
			index = n.To.Index
		}
	}
	return index
}
