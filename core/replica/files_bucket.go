package replica

import (
	"slices"
	"time"

	"parley/core/chat"
)

// With a bucket, a file is stored when the bucket has acknowledged it. The server that took an upload puts it there. The leader puts
// the older files there, which stay on a majority of the disks until then.
//
// A restored cluster has another epoch than the one that set the bucket. It behaves as if there were none, except that it fetches
// from there the files that somebody asks for. So it changes nothing that its ancestor may still use, and keeps the copies that its backup
// has brought.

// bucketMove is what a replica does with the bucket in force.
type bucketMove struct {
	put        idSet         // acknowledged by the bucket, and not committed yet
	listAt     time.Duration // when a leader compares the bucket with the rows
	pauseUntil time.Duration // of all transfers that nobody waits for, after one has failed
	failure    string
	leaveFrom  chat.FileID // where the round through files.leaving goes on
}

const (
	maxUrgentPuts = 8
	maxOtherPuts  = 2
	// listEvery is how many times Config.FileGrace lies between two listings: 6 hours. A new leader begins with one.
	listEvery = 72
)

// usesBucket says that there is a bucket which this cluster may write to.
func usesBucket(m *Machine) bool {
	b := m.chat.Bucket()
	return b.URL != "" && b.Epoch == m.cfg.Epoch
}

// bucketIsAncestors says that the bucket was set by a cluster that this one was restored from.
func bucketIsAncestors(m *Machine) bool { return m.chat.Bucket().URL != "" && !usesBucket(m) }

// inBucket says that a file needs no copy on any disk.
func inBucket(m *Machine, f *chat.FileRow) bool {
	return f.State == chat.FileStored && f.Bucket != 0 && f.Bucket == m.chat.Bucket().Since && usesBucket(m)
}

func (fs *files) moveToBucket(m *Machine, out *Output) {
	if !usesBucket(m) {
		return
	}
	fs.putSome(m, fs.unsettled, true, maxUrgentPuts, out)
	if !m.decides() {
		fs.moving.listAt = 0
		return
	}
	if m.now >= fs.moving.listAt && fs.running(ListBucket, false) == 0 {
		fs.moving.listAt = m.now + listEvery*m.cfg.FileGrace
		fs.startJob(m, fileJob{FileJob: FileJob{Kind: ListBucket, Bucket: fs.bucket.Place()}}, out)
	}
	if m.now >= fs.moving.pauseUntil {
		fs.putSome(m, fs.movable, false, maxOtherPuts, out)
	}
}

func (fs *files) putSome(m *Machine, ids idSet, urgent bool, most int, out *Output) {
	for i := 0; i < len(ids) && fs.running(PutInBucket, urgent) < most && len(fs.moving.put) < maxReported; i++ {
		if f := m.chat.File(ids[i]); !fs.moving.put.has(f.ID) && fs.due(m, f) {
			fs.startJob(m, fileJob{FileJob: FileJob{Kind: PutInBucket, Key: f.Key(), Size: f.Size, Bucket: fs.bucket.Place()}, urgent: urgent}, out)
		}
	}
}

func (fs *files) putDone(m *Machine, j *fileJob, in *FileDone, out *Output) {
	switch {
	case in.Failure == FileMissing || in.Failure == FileWrong:
		fs.copyChecked(m, j, in.Failure)
	case !fs.known(m) || j.since != fs.bucket.Since:
	case in.Failure != 0:
		fs.noteFailure(j.Key.ID, m.now)
		fs.moving.pauseUntil = m.now + pauseAfterFailure
		fs.failWaiters(m, j, BucketFailed, in.Why, out)
	case rowOf(m, j.Key) == nil:
		fs.noteOrphan(m, j.Key, j.Bucket)
	case !inBucket(m, rowOf(m, j.Key)):
		fs.forgetFailures(j.Key.ID)
		fs.moving.put.set(j.Key.ID, true)
		if !m.leads() {
			fs.reports.sendAt = 0
		}
	}
}

// acknowledgedByBucket lists the files that some replica has put there.
func (fs *files) acknowledgedByBucket(m *Machine) idSet {
	ids := slices.Clone(fs.moving.put)
	for _, h := range fs.reports.heard {
		for _, id := range h.Put {
			if f := m.chat.File(id); f != nil && !inBucket(m, f) && uint64(h.Applied) >= max(f.Changed, fs.bucket.Since) {
				ids.set(id, true)
			}
		}
	}
	return ids
}

// movedOut lists files that need their earlier bucket no longer, because a quorum holds them. It looks at a few in each step.
func (fs *files) movedOut(m *Machine) (ids idSet) {
	next, _ := slices.BinarySearch(fs.leaving, fs.moving.leaveFrom)
	fs.moving.leaveFrom = 0
	for n, id := range fs.leaving[next:] {
		if n == filesInStep {
			fs.moving.leaveFrom = id
			fs.soon(m.now + pauseAfterFailure)
			break
		}
		if fs.heldBy(m, m.raft.Members(), m.chat.File(id)) {
			ids = append(ids, id)
		}
	}
	return ids
}

// bucketListed compares the bucket with the rows. It finds the orphans that an earlier leader has left, the files that the bucket
// has lost, and those that it has without the rows knowing, such as an ancestor's.
func (fs *files) bucketListed(m *Machine, j *fileJob, in *FileDone, out *Output) {
	if in.Failure != 0 || !m.decides() || !fs.known(m) || j.since != fs.bucket.Since {
		fs.moving.listAt = min(fs.moving.listAt, m.now+m.cfg.FileGrace/10)
		return
	}
	var there, found, gone idSet
	for _, object := range slices.SortedFunc(slices.Values(in.Listed), func(a, b FoundFile) int { return a.Key.Compare(b.Key) }) {
		f := rowOf(m, object.Key)
		if f == nil {
			fs.noteOrphan(m, object.Key, j.Bucket)
		}
		if f == nil || f.Size != object.Size {
			continue
		}
		there = append(there, f.ID)
		if f.State != chat.FileReserved && !inBucket(m, f) {
			found = append(found, f.ID)
		}
	}
	for f := range m.chat.FilesAfter(0) {
		if inBucket(m, f) && f.Changed <= uint64(j.applied) && !there.has(f.ID) {
			gone = append(gone, f.ID)
		}
	}
	fs.proposeFiles(m, found, storeIn(m, fs.bucket.Since), out)
	fs.proposeFiles(m, gone, loseFiles, out)
}
