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
func rowsAreProven(m *Machine) bool {
	return !m.unfit() && !m.comparing.copy && !m.comparing.split && !m.aside.kept
}

func (fs *files) noteOrphan(m *Machine, key chat.FileKey, bucket string) {
	list := &fs.removal.orphans
	if bucket != "" {
		list = &fs.removal.objects
	}
	*list = append(*list, orphan{key, bucket, uint64(key.ID) <= uint64(m.applied), m.now + m.cfg.FileGrace})
}

// rowRemoved notes what a file leaves behind. Every replica notes the bucket's object, because any of them may lead when it is due.
func (fs *files) rowRemoved(m *Machine, f *chat.FileRow) {
	fs.removal.uncache(f.Key())
	if fs.copyOf(f.Key()) != nil {
		fs.noteOrphan(m, f.Key(), "")
	}
	if usesBucket(m) { // even an upload that was never reported may be there
		fs.noteOrphan(m, f.Key(), fs.bucket.Place())
	}
	if b := m.chat.BucketSince(f.Bucket); b.URL != "" && b.Epoch == m.cfg.Epoch && b.URL != fs.bucket.URL {
		fs.noteOrphan(m, f.Key(), b.Place())
	}
}

func (fs *files) removeFiles(m *Machine, out *Output) {
	if rowsAreProven(m) {
		fs.removeOrphans(m, &fs.removal.orphans, RemoveFile, maxRemovals, out)
		fs.removeOrphans(m, &fs.removal.objects, RemoveFromBucket, maxBucketRemovals, out)
		fs.trimCache(m, out)
	}
}

// removeOrphans starts jobs for those of a list that are due, until most of that kind run.
func (fs *files) removeOrphans(m *Machine, list *[]orphan, kind FileJobKind, most int, out *Output) {
	for len(*list) > 0 && (*list)[0].at <= m.now && fs.running(kind, false) < most {
		o := (*list)[0]
		*list = (*list)[1:]
		switch {
		case rowOf(m, o.key) != nil, o.bucket == "" && fs.copyOf(o.key) == nil, o.bucket != "" && !m.leads():
		case !o.passed, o.bucket == "" && fs.busy(o.key):
			fs.noteOrphan(m, o.key, o.bucket)
		case o.bucket != "":
			fs.startJob(m, fileJob{FileJob: FileJob{Kind: RemoveFromBucket, Key: o.key, Bucket: o.bucket}}, out)
		default:
			fs.removeCopy(m, o.key, out)
		}
	}
}

// removeCopy forgets a copy before it is gone, so nobody counts on it meanwhile.
func (fs *files) removeCopy(m *Machine, key chat.FileKey, out *Output) {
	fs.startJob(m, fileJob{FileJob: FileJob{Kind: RemoveFile, Key: key, Size: fs.copyOf(key).size}}, out)
	fs.dropCopy(key)
}

func (fs *files) removed(m *Machine, j *fileJob, failure FileFailure) {
	switch {
	case failure == 0 || failure == FileMissing:
	case j.Kind == RemoveFromBucket:
		fs.moving.listAt = min(fs.moving.listAt, m.now+m.cfg.FileGrace)
	default: // it is tried again. A check can show that the copy is still good
		fs.putCopy(fileCopy{j.Key, j.Size, true})
		fs.copyChanged(m, j.Key)
	}
}

// noteCached makes the copy of a file that is in the bucket the last one to go.
func (fs *files) noteCached(m *Machine, f *chat.FileRow) {
	r := &fs.removal
	if fs.indexed { // else the list is being made, and has no file twice
		r.uncache(f.Key())
	}
	r.cache = append(r.cache, cachedCopy{f.Key(), f.Size, m.now})
	r.cacheBytes += f.Size
}

func (r *fileRemoval) uncache(key chat.FileKey) {
	if i := slices.IndexFunc(r.cache, func(c cachedCopy) bool { return c.key == key }); i >= 0 {
		r.cacheBytes -= r.cache[i].size
		r.cache = slices.Delete(r.cache, i, i+1)
	}
}

// trimCache keeps the cache within Config.FileCache, and within half of the room for files.
func (fs *files) trimCache(m *Machine, out *Output) {
	r := &fs.removal
	if m.applied < r.logged && m.applied < m.raft.Status().Last.Index {
		return
	}
	most := min(m.cfg.FileCache, (r.cacheBytes+fs.roomForFiles(m))/2)
	for len(r.cache) > 0 && r.cacheBytes > most && fs.running(RemoveFile, false) < maxRemovals {
		c := r.cache[0]
		if m.now < c.used+keepCached || fs.busy(c.key) {
			return
		}
		r.cache = r.cache[1:]
		r.cacheBytes -= c.size
		if f := rowOf(m, c.key); f != nil && inBucket(m, f) && fs.copyOf(c.key) != nil {
			fs.removeCopy(m, c.key, out)
		}
	}
}

// hasOrphans says that copies on this disk wait to be deleted.
func (fs *files) hasOrphans() bool { return len(fs.removal.orphans) > 0 }

// addOrphansTo completes the status of erasure, which is not done while the bytes of an erased file remain.
func (fs *files) addOrphansTo(m *Machine, s *ErasureStatus) {
	s.Files = len(fs.removal.orphans)
	if m.leads() {
		s.Files = max(s.Files, len(fs.removal.objects))
	}
	if o := fs.removal.orphans; len(o) > 0 && o[0].at < m.now && !rowsAreProven(m) {
		s.Purged = 0
		s.Waiting = max(s.Waiting, m.now-o[0].at+m.cfg.FileGrace)
		s.Why = "it deletes no files until a majority of the servers has confirmed its rows"
	}
}
