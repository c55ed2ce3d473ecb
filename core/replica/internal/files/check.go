package files

import (
	"slices"
	"time"

	"parley/core/chat"
)

const (
	recheckAfter        = 5 * time.Second
	maxRecheckDoublings = 3
	scrubRate           = 256 << 10 // bytes per second
)

// Damaged notes that a reader has found a copy corrupt or missing. The copy does not count until it passes a check.
// Like Found, Damaged may be called while the log is being repaired.
func (fs *State) Damaged(h Host, key chat.FileKey) {
	fs.queueCheck(key)
	for i := range fs.jobs {
		fs.jobs[i].reportedCorrupt = fs.jobs[i].reportedCorrupt || fs.jobs[i].Key == key
	}
	if c := fs.copyOf(key); c != nil && !c.damaged {
		c.damaged = true
		fs.copyChanged(h, key)
	}
}

// queueCheck schedules an urgent checksum verification of this server's copy of a file.
func (fs *State) queueCheck(key chat.FileKey) {
	fs.tendAt = 0
	if !slices.Contains(fs.suspects, key) {
		fs.suspects = append(fs.suspects, key)
	}
}

// awaitsCheck reports whether a copy may still prove to be intact, for example after a read error.
func (fs *State) awaitsCheck(key chat.FileKey) bool {
	return slices.Contains(fs.suspects, key) || slices.Contains(fs.unreadable, key)
}

// checkCopies verifies the checksums of suspect copies promptly, and scrubs all other copies slowly in the background.
func (fs *State) checkCopies(h Host) {
	if len(fs.suspects) == 0 && len(fs.unreadable) > 0 && h.Now() >= fs.recheckAt {
		fs.suspects = fs.unreadable
		fs.unreadable = nil
		fs.rechecks = min(fs.rechecks+1, maxRecheckDoublings)
	}
	for len(fs.suspects) > 0 && fs.countJobs(CheckFile, true) == 0 && !fs.hasJobFor(fs.suspects[0]) {
		fs.checkCopy(h, fs.suspects[0], true)
		fs.suspects = fs.suspects[1:]
	}
	if len(fs.copies) == 0 || h.Now() < fs.scrubAt || fs.countJobs(CheckFile, false) > 0 {
		return
	}
	i, found := slices.BinarySearchFunc(fs.copies, fs.lastScrubbed, compareCopy)
	if found {
		i++
	}
	c := fs.copies[i%len(fs.copies)]
	fs.lastScrubbed = c.key
	fs.scrubAt = h.Now() + max(fs.cfg.ScrubEvery/10, time.Duration(c.size/scrubRate)*time.Second)
	if !fs.hasJobFor(c.key) {
		fs.checkCopy(h, c.key, false)
	}
}

func (fs *State) checkCopy(h Host, key chat.FileKey, urgent bool) {
	if f := rowOf(h, key); f != nil && fs.copyOf(key) != nil {
		fs.startJob(h, fileJob{FileJob: FileJob{Kind: CheckFile, Key: key, Size: f.Size}, urgent: urgent})
	}
}

// handleCheckResult marks this server's copy of a file as intact, corrupt or missing, from the result of a job that has
// read it.
func (fs *State) copyChecked(h Host, j *fileJob, failure FileFailure) {
	c := fs.copyOf(j.Key)
	// A read error may be transient, and the scrubber would take days to return to this copy, so schedule another
	// check.
	if c != nil && failure == FileFailed && !slices.Contains(fs.unreadable, j.Key) {
		fs.unreadable = append(fs.unreadable, j.Key)
		fs.recheckAt = h.Now() + recheckAfter<<fs.rechecks
	}
	if failure != FileFailed && j.urgent {
		fs.rechecks = 0
	}
	switch {
	case c == nil:
		return
	case c.damaged && (j.reportedCorrupt || (failure != 0 && slices.Contains(fs.suspects, j.Key))):
		// A newer report about this copy has made the job's result obsolete, and another check will follow.
		return
	case failure == 0 && !c.damaged && c.size == j.Size, failure != 0 && failure != FileMissing && c.damaged:
		return
	case failure == 0:
		fs.putCopy(fileCopy{j.Key, j.Size, false})
	case failure == FileMissing:
		fs.dropCopy(j.Key)
	default: // an unreadable copy is treated as corrupt
		c.damaged = true
	}
	fs.copyChanged(h, j.Key)
}
