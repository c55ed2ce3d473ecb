package files

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
)

// Every replica fetches the files that have a row but no local copy. New uploads have a separate limit of urgent jobs,
// so that an upload does not wait until a server has caught up on older files.

// fetchSource is a peer or a bucket from which a file can be fetched.
type fetchSource struct {
	peer   raft.ID
	bucket string
}

func (fs *State) fetchFiles(h Host) {
	for i := 0; i < len(fs.reports.received) && !usesBucket(h); i++ {
		for _, id := range fs.reports.received[i].Holds {
			if f := h.Chat().Files().ByID(id); f != nil && f.State != chat.FileStored && !fs.hasGoodCopy(f) &&
				fs.canStartJob(h, f) {
				fs.startFetch(h, f, f.State == chat.FileReserved, false)
			}
		}
	}
	if h.Now() < fs.bucketSync.pauseUntil {
		fs.scheduleWorkBy(fs.bucketSync.pauseUntil)
	} else {
		fs.fetchMissing(h)
	}
}

// fetchMissing fetches missing stored files round-robin, examining a limited number per step. Files that are
// unavailable therefore cost little and don't delay the others.
func (fs *State) fetchMissing(h Host) {
	next, _ := slices.BinarySearch(fs.missingFiles, fs.fetchCursor)
	for n, id := range fs.missingFiles[next:] {
		fs.fetchCursor = id
		if fs.countJobs(PullFile, false) >= h.Limits().BackgroundPulls {
			return
		}
		if n == h.Limits().FilesPerStep {
			fs.scheduleWorkBy(h.Now() + firstRetryDelay)
			return
		}
		if f := h.Chat().Files().ByID(id); fs.canStartJob(h, f) {
			fs.startFetch(h, f, false, false)
		}
	}
	fs.fetchCursor = 0
	if next > 0 {
		fs.scheduleWorkBy(h.Now() + firstRetryDelay)
	}
}

// startFetch starts to fetch a file, if there is a source, a free job slot and enough disk space. Each failure moves on
// to the next source.
func (fs *State) startFetch(h Host, f *chat.FileRow, urgent, asked bool) {
	most := h.Limits().BackgroundPulls
	if urgent {
		most = h.Limits().UrgentPulls
	}
	if fs.countJobs(PullFile, urgent) >= most || !fs.hasSpaceFor(h, f.Size) {
		return
	}
	if list := fs.fetchSources(h, f, asked); len(list) > 0 {
		from := list[fs.retryOf(f.ID).failures%len(list)]
		job := FileJob{Kind: PullFile, Key: f.Key(), Size: f.Size, From: from.peer, Bucket: from.bucket}
		fs.startJob(h, fileJob{FileJob: job, urgent: urgent, numSources: len(list)})
	}
}

// fetchSources returns the peers and buckets that may have a file, best first. If a client is waiting for the file
// (asked), it includes peers that have not reported recently.
func (fs *State) fetchSources(h Host, f *chat.FileRow, asked bool) []fetchSource {
	var sure, others []fetchSource
	ids := h.Raft().Members().IDs()
	first := int(uint64(f.ID) % uint64(len(ids))) // spread the load across the peers
	for _, id := range slices.Concat(ids[first:], ids[:first]) {
		switch holding := fs.copyStateOf(h, id, f); {
		case id == fs.cfg.ID:
		case holding == copyPresent:
			sure = append(sure, fetchSource{peer: id})
		case holding == copyUnknown && f.State == chat.FileStored && (asked || fs.reportOf(h, id) != nil):
			others = append(others, fetchSource{peer: id})
		}
	}
	// A bucket that was inherited through a restore may hold more than fits on the disks, so its files are fetched only
	// on demand.
	moves := fs.bucket.URL == "" || (usesBucket(h) && h.IsLeader() && len(fs.awaitingBucketUpload) < h.Limits().MigrationBacklog)
	if place := h.Chat().Files().BucketSetAt(f.Bucket).FolderURL(); place != "" &&
		(asked || (f.State == chat.FileStored && moves)) {
		sure = append(sure, fetchSource{bucket: place})
	}
	return append(sure, others...)
}

// handleCopyResult handles the result of a job that creates a local copy, either from an upload (StoreUpload) or from a
// peer or bucket (PullFile).
func (fs *State) handleCopyResult(h Host, j *fileJob, in *FileDone) {
	if in.Failure == 0 {
		fs.putCopy(fileCopy{j.Key, j.Size, false})
		fs.forgetFailures(j.Key.ID)
		if j.Kind == PullFile { // an upload already occupied its disk space
			fs.bytesSinceMeasured += j.Size
		}
		fs.handleCopyChange(h, j.Key)
		return
	}
	failures := fs.recordFailure(j.Key.ID, h.Now())
	// Pause background fetches, which would otherwise request every file from a dead peer in a tight loop.
	if !j.urgent {
		fs.bucketSync.pauseUntil = h.Now() + firstRetryDelay
	}
	switch {
	case in.Failure == FileNoSpace:
		fs.failWaiters(h, j, NoSpace, in.Why)
	case j.Kind == StoreUpload || failures%j.numSources == 0: // every source has been tried
		fs.failWaiters(h, j, Unavailable, in.Why)
	}
}
