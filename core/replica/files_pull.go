package replica

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
)

// Every replica fetches the files that its rows name and it lacks. New files have jobs of their own, so an upload does not wait until a
// server has caught up.

const (
	maxUrgentPulls = 8
	maxOtherPulls  = 4
	filesInStep    = 256

	// maxToMove bounds how far the leader fetches ahead when files move from one bucket to another.
	maxToMove = 16
)

// source is a peer, or a bucket's place.
type source struct {
	peer   raft.ID
	bucket string
}

func (fs *files) pullFiles(m *Machine, out *Output) {
	for i := 0; i < len(fs.reports.heard) && !usesBucket(m); i++ {
		for _, id := range fs.reports.heard[i].Holds {
			if f := m.chat.File(id); f != nil && f.State != chat.FileStored && !fs.holds(f) && fs.due(m, f) {
				fs.pull(m, f, f.State == chat.FileReserved, false, out)
			}
		}
	}
	if m.now < fs.moving.pauseUntil {
		fs.soon(fs.moving.pauseUntil)
	} else {
		fs.pullLacking(m, out)
	}
}

// pullLacking goes round the stored files that are lacking, a few in each step. So those that cannot be had cost little, and keep no
// others waiting.
func (fs *files) pullLacking(m *Machine, out *Output) {
	next, _ := slices.BinarySearch(fs.lacking, fs.pullFrom)
	for n, id := range fs.lacking[next:] {
		fs.pullFrom = id
		if fs.running(PullFile, false) >= maxOtherPulls {
			return
		}
		if n == filesInStep {
			fs.soon(m.now + pauseAfterFailure)
			return
		}
		if f := m.chat.File(id); fs.due(m, f) {
			fs.pull(m, f, false, false, out)
		}
	}
	fs.pullFrom = 0
	if next > 0 {
		fs.soon(m.now + pauseAfterFailure)
	}
}

// pull begins to fetch a file from the next of its sources, if there is one, and room.
func (fs *files) pull(m *Machine, f *chat.FileRow, urgent, asked bool, out *Output) {
	most := maxOtherPulls
	if urgent {
		most = maxUrgentPulls
	}
	if fs.running(PullFile, urgent) >= most || !fs.hasRoomFor(m, f.Size) {
		return
	}
	if list := fs.sources(m, f, asked); len(list) > 0 {
		from := list[fs.retryOf(f.ID).failures%len(list)]
		job := FileJob{Kind: PullFile, Key: f.Key(), Size: f.Size, From: from.peer, Bucket: from.bucket}
		fs.startJob(m, fileJob{FileJob: job, urgent: urgent, sources: len(list)}, out)
	}
}

// sources lists where a file may be, the best place first. For somebody who has asked, silent peers are worth a try too.
func (fs *files) sources(m *Machine, f *chat.FileRow, asked bool) []source {
	var sure, others []source
	ids := m.raft.Members().IDs()
	first := int(uint64(f.ID) % uint64(len(ids))) // so that the peers share the work
	for _, id := range slices.Concat(ids[first:], ids[:first]) {
		switch holding := fs.holding(m, id, f); {
		case id == m.cfg.Raft.ID:
		case holding == holdsIt:
			sure = append(sure, source{peer: id})
		case holding == mayHoldIt && f.State == chat.FileStored && (asked || fs.reportOf(m, id) != nil):
			others = append(others, source{peer: id})
		}
	}
	// An ancestor's bucket may have more than the disks take, so nothing moves out of it by itself.
	moves := fs.bucket.URL == "" || (usesBucket(m) && m.leads() && len(fs.movable) < maxToMove)
	if place := m.chat.BucketSince(f.Bucket).Place(); place != "" && (asked || (f.State == chat.FileStored && moves)) {
		sure = append(sure, source{bucket: place})
	}
	return append(sure, others...)
}

// copyArrived ends a KeepFile or a PullFile.
func (fs *files) copyArrived(m *Machine, j *fileJob, in *FileDone, out *Output) {
	if in.Failure == 0 {
		fs.putCopy(fileCopy{j.Key, j.Size, false})
		fs.forgetFailures(j.Key.ID)
		if j.Kind == PullFile { // an upload was on the disk before
			fs.written += j.Size
		}
		fs.copyChanged(m, j.Key)
		return
	}
	failures := fs.noteFailure(j.Key.ID, m.now)
	if !j.urgent { // else a dead peer would be asked for all files as fast as that fails
		fs.moving.pauseUntil = m.now + pauseAfterFailure
	}
	switch {
	case in.Failure == FileNoSpace:
		fs.failWaiters(m, j, NoSpace, in.Why, out)
	case j.Kind == KeepFile || failures%j.sources == 0: // each source has had its turn
		fs.failWaiters(m, j, Unavailable, in.Why, out)
	}
}
