package replica

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
)

// Files lie beside the store, and their bytes never pass through the log (core/replica/file-safety.md). This file keeps the list of the
// copies on this disk, and of the jobs that the shell is doing.

// files is all that a replica remembers of files. None of it is stored: each life begins with FilesFound.
type files struct {
	scanned bool
	indexed bool        // the lists below agree with the rows. A snapshot, a quarantine and another bucket end that
	bucket  chat.Bucket // that they were made for
	copies  []fileCopy  // by key
	bytes   int64       // of the copies
	written int64       // bytes of new copies since the shell last told the free space

	away    bool  // see FilesDisk.Away. It then only leads: it reports nothing, and begins no job
	ownDisk bool  // the shell has told …
	ownRoom int64 // … this FilesDisk.Room

	// Sorted ids of files that have a row. Only indexFile changes them.
	lacking   idSet // stored, not in the bucket, and no good copy is here
	unsettled idSet // not stored, and a good copy is here
	movable   idSet // stored, not in the bucket although there is one, and a good copy is here
	leaving   idSet // stored, and in an earlier bucket although there is none now

	pullFrom  chat.FileID   // where the round through lacking goes on
	fetchedAt time.Duration // when it last lacked nothing, or got a file that it lacked

	jobs     []fileJob
	lastJob  uint64
	retries  []fileRetry    // by id
	suspects []chat.FileKey // to be checked next
	scrubbed chat.FileKey   // the copy that was checked last
	scrubAt  time.Duration

	unreadable []chat.FileKey // copies whose check has failed without a verdict …
	recheckAt  time.Duration  // … and when they become suspects again

	waiters []fileWaiter
	reports fileReports
	removal fileRemoval
	moving  bucketMove

	lookAt time.Duration // when tend has something to do
}

type fileCopy struct {
	key     chat.FileKey
	size    int64
	damaged bool
}

// fileJob is a job that is out.
type fileJob struct {
	FileJob
	urgent  bool       // somebody waits for it
	doubted bool       // CheckFile: a reader has found the copy damaged since the job began
	sources int        // PullFile: how many places there were to try
	since   uint64     // of the bucket in force when it began, and …
	applied raft.Index // … what was applied then
}

// fileRetry slows down the jobs for a file that fail.
type fileRetry struct {
	id       chat.FileID
	failures int
	at       time.Duration
}

type idSet []chat.FileID

func (s idSet) has(id chat.FileID) bool {
	_, found := slices.BinarySearch(s, id)
	return found
}

func (s *idSet) set(id chat.FileID, in bool) {
	switch i, found := slices.BinarySearch(*s, id); {
	case in && !found:
		*s = slices.Insert(*s, i, id)
	case !in && found && i == 0: // a long list is worked off from its beginning
		*s = (*s)[1:]
	case !in && found:
		*s = slices.Delete(*s, i, i+1)
	}
}

const (
	tendEvery    = time.Second
	recheckAfter = 5 * time.Second
	scrubRate    = 256 << 10 // bytes a second
)

func compareCopy(c fileCopy, key chat.FileKey) int { return c.key.Compare(key) }

// copyOf gives the entry of a key, or nil.
func (fs *files) copyOf(key chat.FileKey) *fileCopy {
	if i, found := slices.BinarySearchFunc(fs.copies, key, compareCopy); found {
		return &fs.copies[i]
	}
	return nil
}

// holds says that a good copy is here, and is not being deleted.
func (fs *files) holds(f *chat.FileRow) bool {
	c := fs.copyOf(f.Key())
	return c != nil && !c.damaged && c.size == f.Size
}

func (fs *files) dropCopy(key chat.FileKey) {
	if i, found := slices.BinarySearchFunc(fs.copies, key, compareCopy); found {
		fs.bytes -= fs.copies[i].size
		fs.copies = slices.Delete(fs.copies, i, i+1)
	}
}

func (fs *files) putCopy(c fileCopy) {
	i, found := slices.BinarySearchFunc(fs.copies, c.key, compareCopy)
	if !found {
		fs.copies = slices.Insert(fs.copies, i, fileCopy{})
	}
	fs.bytes += c.size - fs.copies[i].size
	fs.copies[i] = c
}

// soon has tend look at that time, at the latest.
func (fs *files) soon(at time.Duration) { fs.lookAt = min(fs.lookAt, at) }

// started takes the number of this life, which orders its reports after those of earlier ones.
func (fs *files) started(boot uint64) { fs.reports.boot = boot }

// installed follows a snapshot, which has replaced all rows.
func (fs *files) installed() { fs.indexed = false }

// spaceMeasured notes that the free space which the shell has just told accounts for all copies.
func (fs *files) spaceMeasured() {
	if !fs.ownDisk {
		fs.written = 0
	}
}

// hear takes what the shell says of files. It needs no rows, so it also serves while the log is mended.
func (fs *files) hear(m *Machine, in Input) {
	switch in := in.(type) {
	case FilesDisk:
		if !in.Away {
			fs.ownDisk = true
			fs.ownRoom = in.Room
			fs.written = 0
			return
		}
		fs.copies = nil
		fs.bytes = 0
		fs.scanned = true
		fs.away = true
		fs.indexed = false
		fs.lookAt = 0
	case FilesFound:
		if fs.scanned && !fs.away {
			fs.foundMore(m, in.List)
			return
		}
		fs.copies = make([]fileCopy, len(in.List))
		fs.bytes = 0
		for i, f := range in.List {
			fs.copies[i] = fileCopy{f.Key, f.Size, f.Damaged}
			fs.bytes += f.Size
		}
		slices.SortFunc(fs.copies, func(a, b fileCopy) int { return a.key.Compare(b.key) })
		if n := len(fs.copies); n > 0 { // so that short lives do not all check the same files
			fs.scrubbed = fs.copies[m.cfg.Raft.Seed%uint64(n)].key
		}
		fs.scanned = true
		fs.away = false
		fs.indexed = false
		fs.lookAt = 0
	case FileDamaged:
		fs.suspect(in.Key)
		for i := range fs.jobs {
			fs.jobs[i].doubted = fs.jobs[i].doubted || fs.jobs[i].Key == in.Key
		}
		if c := fs.copyOf(in.Key); c != nil && !c.damaged {
			c.damaged = true
			fs.copyChanged(m, in.Key)
		}
	}
}

// suspect has a copy checked soon.
func (fs *files) suspect(key chat.FileKey) {
	fs.lookAt = 0
	if !slices.Contains(fs.suspects, key) {
		fs.suspects = append(fs.suspects, key)
	}
}

func (fs *files) foundMore(m *Machine, list []FoundFile) {
	for _, f := range list {
		if c := fs.copyOf(f.Key); !f.Damaged && (c == nil || c.damaged || c.size != f.Size) {
			fs.putCopy(fileCopy{f.Key, f.Size, true})
			fs.suspect(f.Key)
			fs.copyChanged(m, f.Key)
		}
	}
}

// rowOf gives the row that names a key, or nil.
func rowOf(m *Machine, key chat.FileKey) *chat.FileRow {
	if f := m.chat.File(key.ID); f != nil && f.Sum == key.Sum {
		return f
	}
	return nil
}

// known says that the lists of files can be used.
func (fs *files) known(m *Machine) bool {
	return fs.indexed && !m.unfit() && fs.bucket == m.chat.Bucket()
}

// indexFiles compares all copies with all rows.
func (fs *files) indexFiles(m *Machine) {
	fs.indexed = false
	fs.bucket = m.chat.Bucket()
	fs.lacking = nil
	fs.unsettled = nil
	fs.movable = nil
	fs.leaving = nil
	fs.retries = nil
	fs.removal = fileRemoval{logged: m.raft.Status().Last.Index}
	fs.moving = bucketMove{}
	for f := range m.chat.FilesAfter(0) {
		fs.indexFile(m, f.ID)
	}
	for _, c := range fs.copies {
		if rowOf(m, c.key) == nil {
			fs.noteOrphan(m, c.key, "")
		}
	}
	fs.indexed = true
	fs.reports.sendAt = 0
	fs.lookAt = 0
}

// indexFile puts a file into the lists that it belongs in now.
func (fs *files) indexFile(m *Machine, id chat.FileID) {
	f := m.chat.File(id)
	stored := f != nil && f.State == chat.FileStored
	held := f != nil && fs.holds(f)
	inBucket := f != nil && inBucket(m, f)
	if len(fs.lacking) == 0 || (held && fs.lacking.has(id)) {
		fs.fetchedAt = m.now
	}
	fs.lacking.set(id, stored && !inBucket && !held)
	fs.unsettled.set(id, !stored && held)
	fs.movable.set(id, stored && !inBucket && held && usesBucket(m))
	fs.leaving.set(id, stored && f.Bucket != 0 && fs.bucket.URL == "")
	if f == nil || inBucket {
		fs.moving.put.set(id, false)
	}
	if f == nil {
		fs.forgetFailures(id)
	} else if inBucket && fs.copyOf(f.Key()) != nil {
		fs.noteCached(m, f)
	}
}

// applied follows the rows that the entry just applied has changed.
func (fs *files) applied(m *Machine) {
	if len(m.outcome.Files) == 0 {
		return
	}
	fs.lookAt = 0
	if !fs.known(m) {
		fs.indexed = false
		return
	}
	for i := range m.outcome.Files {
		f := &m.outcome.Files[i]
		fs.indexFile(m, f.ID)
		if m.chat.File(f.ID) == nil {
			fs.rowRemoved(m, f)
		}
	}
}

// copyChanged follows a copy that has come, gone or gone bad.
func (fs *files) copyChanged(m *Machine, key chat.FileKey) {
	if !fs.known(m) {
		fs.indexed = false
		return
	}
	f := rowOf(m, key)
	if f == nil {
		if fs.copyOf(key) != nil {
			fs.noteOrphan(m, key, "")
		}
		return
	}
	fs.indexFile(m, f.ID)
	if !inBucket(m, f) && (f.State != chat.FileStored || !fs.holds(f) || len(fs.lacking) == 0) { // other news can wait for the next report
		fs.reports.sendAt = 0
	}
}

// tend does what is due. It runs when something has happened to files, and once a second.
func (fs *files) tend(m *Machine, now time.Duration, out *Output) {
	if m.unfit() {
		fs.indexed = false
	}
	if now >= fs.deadline(m) {
		fs.lookAtFiles(m, now, out)
	}
}

func (fs *files) lookAtFiles(m *Machine, now time.Duration, out *Output) {
	if !m.unfit() && !fs.known(m) {
		fs.indexFiles(m)
	}
	fs.lookAt = now + tendEvery
	fs.serveWaiters(m, out)
	if m.unfit() || m.resigning {
		return
	}
	if fs.away { // the uploads at other servers go on
		fs.leadFiles(m, out)
		return
	}
	for _, chore := range [...]func(*Machine, *Output){fs.checkCopies, fs.pullFiles, fs.moveToBucket, fs.removeFiles, fs.reportFiles, fs.leadFiles} {
		if fs.known(m) {
			chore(m, out)
		}
	}
}

func (fs *files) deadline(m *Machine) time.Duration {
	isIdle := len(fs.waiters)+len(fs.copies)+len(fs.removal.orphans)+len(fs.removal.objects) == 0 && !m.reportsShortage()
	switch {
	case !fs.scanned, isIdle && m.chat.FileTotals().All.Files == 0 && !usesBucket(m):
		return never
	case len(fs.waiters) > 0 && (m.unfit() || m.resigning), !m.unfit() && !fs.known(m):
		return m.now
	}
	return max(fs.lookAt, m.now)
}

func (fs *files) startJob(m *Machine, j fileJob, out *Output) {
	fs.lastJob++
	j.ID = fs.lastJob
	j.since = fs.bucket.Since
	j.applied = m.applied
	fs.jobs = append(fs.jobs, j)
	out.FileJobs = append(out.FileJobs, j.FileJob)
}

// busy says that a job for this copy is out.
func (fs *files) busy(key chat.FileKey) bool {
	return slices.ContainsFunc(fs.jobs, func(j fileJob) bool { return j.Key == key })
}

func (fs *files) running(kind FileJobKind, urgent bool) (n int) {
	for i := range fs.jobs {
		if fs.jobs[i].Kind == kind && fs.jobs[i].urgent == urgent {
			n++
		}
	}
	return n
}

func (fs *files) jobDone(m *Machine, in *FileDone, out *Output) {
	i := slices.IndexFunc(fs.jobs, func(j fileJob) bool { return j.ID == in.ID })
	invariant(i >= 0, "file job %d is not out", in.ID)
	j := fs.jobs[i]
	fs.jobs = slices.Delete(fs.jobs, i, i+1)
	fs.lookAt = 0
	if j.Bucket != "" && (in.Failure == 0 || in.Failure == FileFailed) {
		fs.moving.failure = in.Why
	}
	switch j.Kind {
	case KeepFile, PullFile:
		fs.copyArrived(m, &j, in, out)
	case CheckFile:
		fs.copyChecked(m, &j, in.Failure)
	case RemoveFile, RemoveFromBucket:
		fs.removed(m, &j, in.Failure)
	case PutInBucket:
		fs.putDone(m, &j, in, out)
	case ListBucket:
		fs.bucketListed(m, &j, in, out)
	}
}

// checkCopies hashes those that readers have complained of, and slowly all others.
func (fs *files) checkCopies(m *Machine, out *Output) {
	if len(fs.suspects) == 0 && m.now >= fs.recheckAt {
		fs.suspects = fs.unreadable
		fs.unreadable = nil
	}
	for len(fs.suspects) > 0 && fs.running(CheckFile, true) == 0 && !fs.busy(fs.suspects[0]) {
		fs.checkCopy(m, fs.suspects[0], true, out)
		fs.suspects = fs.suspects[1:]
	}
	if len(fs.copies) == 0 || m.now < fs.scrubAt || fs.running(CheckFile, false) > 0 {
		return
	}
	i, found := slices.BinarySearchFunc(fs.copies, fs.scrubbed, compareCopy)
	c := fs.copies[(i+int(flag(found)))%len(fs.copies)]
	fs.scrubbed = c.key
	fs.scrubAt = m.now + max(m.cfg.ScrubEvery/10, time.Duration(c.size/scrubRate)*time.Second)
	if !fs.busy(c.key) {
		fs.checkCopy(m, c.key, false, out)
	}
}

func (fs *files) checkCopy(m *Machine, key chat.FileKey, urgent bool, out *Output) {
	if f := rowOf(m, key); f != nil && fs.copyOf(key) != nil {
		fs.startJob(m, fileJob{FileJob: FileJob{Kind: CheckFile, Key: key, Size: f.Size}, urgent: urgent}, out)
	}
}

// copyChecked takes what a job has found out about the copy that it read.
func (fs *files) copyChecked(m *Machine, j *fileJob, failure FileFailure) {
	c := fs.copyOf(j.Key)
	if c != nil && failure == FileFailed && !slices.Contains(fs.unreadable, j.Key) { // the error may pass, and the scrubber takes days
		fs.unreadable = append(fs.unreadable, j.Key)
		fs.recheckAt = m.now + recheckAfter
	}
	switch {
	case c == nil:
		return
	case c.damaged && (j.doubted || (failure != 0 && slices.Contains(fs.suspects, j.Key))):
		// News has overtaken this job, and another check follows.
		return
	case failure == 0 && !c.damaged && c.size == j.Size, failure != 0 && failure != FileMissing && c.damaged:
		return
	case failure == 0:
		fs.putCopy(fileCopy{j.Key, j.Size, false})
	case failure == FileMissing:
		fs.dropCopy(j.Key)
	default: // a copy that cannot be read is of as little use as a wrong one
		c.damaged = true
	}
	fs.copyChanged(m, j.Key)
}

func compareRetry(r fileRetry, id chat.FileID) int { return cmp.Compare(r.id, id) }

func (fs *files) retryOf(id chat.FileID) fileRetry {
	if i, found := slices.BinarySearchFunc(fs.retries, id, compareRetry); found {
		return fs.retries[i]
	}
	return fileRetry{}
}

// noteFailure doubles the pause before the next job for a file, up to 13 s, and counts its failures.
func (fs *files) noteFailure(id chat.FileID, now time.Duration) int {
	i, found := slices.BinarySearchFunc(fs.retries, id, compareRetry)
	if !found {
		fs.retries = slices.Insert(fs.retries, i, fileRetry{id: id})
	}
	r := &fs.retries[i]
	r.at = now + pauseAfterFailure<<min(r.failures, 7)
	r.failures++
	return r.failures
}

const pauseAfterFailure = 100 * time.Millisecond

func (fs *files) forgetFailures(id chat.FileID) {
	if i, found := slices.BinarySearchFunc(fs.retries, id, compareRetry); found {
		fs.retries = slices.Delete(fs.retries, i, i+1)
	}
}

// due says whether a job for a file can begin now.
func (fs *files) due(m *Machine, f *chat.FileRow) bool {
	if at := fs.retryOf(f.ID).at; at > m.now {
		fs.soon(at)
		return false
	}
	return !fs.busy(f.Key())
}

// roomForFiles is how many more bytes of files this disk takes. Files stop well before the chat would.
func (fs *files) roomForFiles(m *Machine) int64 {
	switch {
	case fs.away:
		return 0
	case fs.ownDisk:
		return fs.ownRoom - fs.written
	case m.room.free == 0 && !m.room.short: // the shell has never told
		return 1 << 60
	}
	return m.room.free - 2*m.cfg.SoftSpace - fs.written
}

// hasRoomFor also counts the copies that are on their way.
func (fs *files) hasRoomFor(m *Machine, size int64) bool {
	for _, j := range fs.jobs {
		if j.Kind == PullFile {
			size += j.Size
		}
	}
	return size <= fs.roomForFiles(m)
}

func (fs *files) status(m *Machine) FileStatus {
	s := FileStatus{FileTotals: m.chat.FileTotals(), Scanned: fs.scanned, Bucket: m.chat.Bucket(), BucketError: fs.moving.failure}
	s.Unconfirmed = bucketIsAncestors(m)
	if fs.away {
		s.Scanned = false
		return s
	}
	s.Held = chat.FileCount{Files: int64(len(fs.copies)), Bytes: fs.bytes}
	s.NoRoom = fs.roomForFiles(m) <= 0
	if !fs.known(m) {
		return s
	}
	for _, id := range fs.lacking {
		f := m.chat.File(id)
		s.Lacking.Files++
		s.Lacking.Bytes += f.Size
		s.LackingFor = m.now - fs.fetchedAt
		s.Damaged += int64(flag(fs.copyOf(f.Key()) != nil))
		s.NoRoom = s.NoRoom || f.Size > fs.roomForFiles(m)
	}
	if m.now < fs.reports.change.until {
		s.ChangeWaits = fs.reports.change.why
	}
	return s
}

func (fs *files) clone() files {
	c := *fs
	c.copies = slices.Clone(fs.copies)
	c.jobs = slices.Clone(fs.jobs)
	c.retries = slices.Clone(fs.retries)
	c.lacking = slices.Clone(fs.lacking)
	c.unsettled = slices.Clone(fs.unsettled)
	c.movable = slices.Clone(fs.movable)
	c.suspects = slices.Clone(fs.suspects)
	c.waiters = slices.Clone(fs.waiters)
	c.moving.put = slices.Clone(fs.moving.put)
	c.reports.heard = slices.Clone(fs.reports.heard)
	c.reports.proposed = slices.Clone(fs.reports.proposed)
	c.reports.reserving = slices.Clone(fs.reports.reserving)
	c.unreadable = slices.Clone(fs.unreadable)
	c.leaving = slices.Clone(fs.leaving)
	c.removal.objects = slices.Clone(fs.removal.objects)
	c.removal.orphans = slices.Clone(fs.removal.orphans)
	c.removal.cache = slices.Clone(fs.removal.cache)
	return c
}

// summary is for Machine.Hash. It is empty as long as nothing has happened to files.
func (fs *files) summary() string {
	if fs.lastJob == 0 && fs.reports.seq == 0 && len(fs.waiters) == 0 {
		return ""
	}
	return fmt.Sprint(fs.lastJob, fs.reports.seq, fs.lookAt, fs.copies, len(fs.jobs), len(fs.waiters), len(fs.removal.orphans)+len(fs.removal.objects), len(fs.reports.proposed))
}
