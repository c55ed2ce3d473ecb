package replica

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
)

// Two kinds of bytes are deleted: an orphan, which no row names, and a cached copy of a file that is in the bucket. Both rest on
// the rows being right, so nothing goes while that is in doubt.
//
// An orphan goes once the replica has applied past its id, and Config.FileGrace has passed since. Within one history an id is never used
// again, so no row can come to name it any more.

type fileRemoval struct {
	orphans    []orphan     // on this disk, in the order of their times …
	objects    []orphan     // … and in buckets. They wait apart, so a bucket that hangs holds up nothing else
	cache      []cachedCopy // the least recently used first
	cacheBytes int64

	// logged is where the log ended when the lists were made. An earlier life may have applied that far, and have reported copies that
	// the rows here still take for cached ones.
	logged raft.Index
}

type orphan struct {
	key    chat.FileKey
	bucket string // empty: it is on this disk
	passed bool   // its id was applied when the grace began
	at     time.Duration
}

type cachedCopy struct {
	key  chat.FileKey
	size int64
	used time.Duration
}

const (
	maxRemovals       = 4
	maxBucketRemovals = 16
	// keepCached is time enough for whoever has asked for a copy to open it.
	keepCached = 2 * time.Second
)

// rowsAreProven says that there is no doubt about the rows here.
func (m *Machine) rowsAreProven() bool {
	return !m.unfit() && !m.comparing.copy && !m.comparing.split && !m.aside.kept
}

func (m *Machine) noteOrphan(key chat.FileKey, bucket string) {
	list := &m.files.removal.orphans
	if bucket != "" {
		list = &m.files.removal.objects
	}
	*list = append(*list, orphan{key, bucket, uint64(key.ID) <= uint64(m.applied), m.now + m.cfg.FileGrace})
}

// rowRemoved notes what a file leaves behind. Every replica notes the bucket's object, because any of them may lead when it is due.
func (m *Machine) rowRemoved(f *chat.FileRow) {
	fs := &m.files
	fs.removal.uncache(f.Key())
	if fs.copyOf(f.Key()) != nil {
		m.noteOrphan(f.Key(), "")
	}
	if m.usesBucket() { // even an upload that was never reported may be there
		m.noteOrphan(f.Key(), fs.bucket.Place())
	}
	if b := m.chat.BucketSince(f.Bucket); b.URL != "" && b.Epoch == m.cfg.Epoch && b.URL != fs.bucket.URL {
		m.noteOrphan(f.Key(), b.Place())
	}
}

func (m *Machine) removeFiles(out *Output) {
	if m.rowsAreProven() {
		m.removeOrphans(&m.files.removal.orphans, RemoveFile, maxRemovals, out)
		m.removeOrphans(&m.files.removal.objects, RemoveFromBucket, maxBucketRemovals, out)
		m.trimCache(out)
	}
}

// removeOrphans starts jobs for those of a list that are due, until most of that kind run.
func (m *Machine) removeOrphans(list *[]orphan, kind FileJobKind, most int, out *Output) {
	fs := &m.files
	for len(*list) > 0 && (*list)[0].at <= m.now && fs.running(kind, false) < most {
		o := (*list)[0]
		switch *list = (*list)[1:]; {
		case m.rowOf(o.key) != nil, o.bucket == "" && fs.copyOf(o.key) == nil, o.bucket != "" && !m.leads():
		case !o.passed, o.bucket == "" && fs.busy(o.key):
			m.noteOrphan(o.key, o.bucket)
		case o.bucket != "":
			m.startFileJob(fileJob{FileJob: FileJob{Kind: RemoveFromBucket, Key: o.key, Bucket: o.bucket}}, out)
		default:
			m.removeCopy(o.key, out)
		}
	}
}

// removeCopy forgets a copy before it is gone, so nobody counts on it meanwhile.
func (m *Machine) removeCopy(key chat.FileKey, out *Output) {
	fs := &m.files
	m.startFileJob(fileJob{FileJob: FileJob{Kind: RemoveFile, Key: key, Size: fs.copyOf(key).size}}, out)
	fs.dropCopy(key)
}

func (m *Machine) removed(j *fileJob, failure FileFailure) {
	switch fs := &m.files; {
	case failure == 0 || failure == FileMissing:
	case j.Kind == RemoveFromBucket:
		fs.moving.listAt = min(fs.moving.listAt, m.now+m.cfg.FileGrace)
	default: // it is tried again. A check can show that the copy is still good
		fs.putCopy(fileCopy{j.Key, j.Size, true})
		m.copyChanged(j.Key)
	}
}

// noteCached makes the copy of a file that is in the bucket the last one to go.
func (m *Machine) noteCached(f *chat.FileRow) {
	r := &m.files.removal
	if m.files.indexed { // else the list is being made, and has no file twice
		r.uncache(f.Key())
	}
	r.cache, r.cacheBytes = append(r.cache, cachedCopy{f.Key(), f.Size, m.now}), r.cacheBytes+f.Size
}

func (r *fileRemoval) uncache(key chat.FileKey) {
	if i := slices.IndexFunc(r.cache, func(c cachedCopy) bool { return c.key == key }); i >= 0 {
		r.cacheBytes -= r.cache[i].size
		r.cache = slices.Delete(r.cache, i, i+1)
	}
}

// trimCache keeps the cache within Config.FileCache, and within half of the room for files.
func (m *Machine) trimCache(out *Output) {
	fs, r := &m.files, &m.files.removal
	if m.applied < r.logged && m.applied < m.raft.Status().Last.Index {
		return
	}
	most := min(m.cfg.FileCache, (r.cacheBytes+m.roomForFiles())/2)
	for len(r.cache) > 0 && r.cacheBytes > most && fs.running(RemoveFile, false) < maxRemovals {
		c := r.cache[0]
		if m.now < c.used+keepCached || fs.busy(c.key) {
			return
		}
		r.cache, r.cacheBytes = r.cache[1:], r.cacheBytes-c.size
		if f := m.rowOf(c.key); f != nil && m.inBucket(f) && fs.copyOf(c.key) != nil {
			m.removeCopy(c.key, out)
		}
	}
}
