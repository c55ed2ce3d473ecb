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

// MarkCorrupt records that a reader has found a copy corrupt or missing. The copy does not count until it passes a
// check. Like HandleListing, MarkCorrupt may be called while the log is being repaired.
func (fs *State) MarkCorrupt(h Host, key chat.FileKey) {
	fs.queueCheck(key)
	for i := range fs.jobs {
		fs.jobs[i].reportedCorrupt = fs.jobs[i].reportedCorrupt || fs.jobs[i].Key == key
	}
	if c := fs.copyOf(key); c != nil && !c.damaged {
		c.damaged = true
		fs.handleCopyChange(h, key)
	}
}

// queueCheck schedules an urgent checksum verification of this server's copy of a file.
func (fs *State) queueCheck(key chat.FileKey) {
	fs.nextWorkAt = 0
	if !slices.Contains(fs.suspectCopies, key) {
		fs.suspectCopies = append(fs.suspectCopies, key)
	}
}

// awaitsCheck reports whether a copy may still prove to be intact, for example after a read error.
func (fs *State) awaitsCheck(key chat.FileKey) bool {
	return slices.Contains(fs.suspectCopies, key) || slices.Contains(fs.unreadableCopies, key)
}

// checkCopies verifies the checksums of suspect copies promptly, and scrubs all other copies slowly in the background.
func (fs *State) checkCopies(h Host) {
	if len(fs.suspectCopies) == 0 && len(fs.unreadableCopies) > 0 && h.Now() >= fs.recheckAt {
		fs.suspectCopies = fs.unreadableCopies
		fs.unreadableCopies = nil
		fs.recheckRounds = min(fs.recheckRounds+1, maxRecheckDoublings)
	}
	for len(fs.suspectCopies) > 0 && fs.countJobs(CheckFile, true) == 0 && !fs.hasJobFor(fs.suspectCopies[0]) {
		fs.checkCopy(h, fs.suspectCopies[0], true)
		fs.suspectCopies = fs.suspectCopies[1:]
	}
	if len(fs.copies) == 0 || h.Now() < fs.nextScrubAt || fs.countJobs(CheckFile, false) > 0 {
		return
	}
	i, found := slices.BinarySearchFunc(fs.copies, fs.lastScrubbed, compareCopy)
	if found {
		i++
	}
	c := fs.copies[i%len(fs.copies)]
	fs.lastScrubbed = c.key
	fs.nextScrubAt = h.Now() + max(fs.cfg.ScrubEvery/10, time.Duration(c.size/scrubRate)*time.Second)
	if !fs.hasJobFor(c.key) {
		fs.checkCopy(h, c.key, false)
	}
}

func (fs *State) checkCopy(h Host, key chat.FileKey, urgent bool) {
	if f := fileRowOf(h, key); f != nil && fs.copyOf(key) != nil {
		fs.startJob(h, fileJob{Kind: CheckFile, Key: key, Size: f.Size, urgent: urgent})
	}
}

// handleCheckResult marks this server's copy of a file as intact, corrupt or missing, from the result of a job that has
// read it.
func (fs *State) handleCheckResult(h Host, j *fileJob, failure FileFailure) {
	c := fs.copyOf(j.Key)
	// A read error may be transient, and the scrubber would take days to return to this copy, so schedule another
	// check.
	if c != nil && failure == FileFailed && !slices.Contains(fs.unreadableCopies, j.Key) {
		fs.unreadableCopies = append(fs.unreadableCopies, j.Key)
		fs.recheckAt = h.Now() + recheckAfter<<fs.recheckRounds
	}
	if failure != FileFailed && j.urgent {
		fs.recheckRounds = 0
	}
	switch {
	case c == nil:
		return
	case c.damaged && (j.reportedCorrupt || (failure != 0 && slices.Contains(fs.suspectCopies, j.Key))):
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
	fs.handleCopyChange(h, j.Key)
}
