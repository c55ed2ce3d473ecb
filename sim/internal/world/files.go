package world

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/describe"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// This file simulates a server's attachment I/O. Every job takes time, and a crash can occur between a write, its sync
// and its completion report. Runs without uploads skip all of this, and never send their replicas a directory scan.

// Operations on attachments. Package workload implements them.
const (
	// Upload files, then send them, use one as a profile photo, drop them or leave them unused.
	DoUpload   plan.OpKind = "upload"
	DoFileRead plan.OpKind = "download" // download or list files
	DoUnshare  plan.OpKind = "unshare"  // delete a message with attachments, or try to attach files that aren't allowed
)

const (
	copyUnsynced     plan.Mark = "copy of a file written, and not synced yet"
	unsyncedCopyLost plan.Mark = "power cut undoes a change in a folder of files"
	badCopyFound     plan.Mark = "bad copy of a file found"
	badCopyReplaced  plan.Mark = "bad copy of a file fetched again"
	noRoomForCopy    plan.Mark = "copy of a file finds no room"
	bucketAsked      plan.Mark = "request to the bucket"
	bucketAnswerLost plan.Mark = "bucket does a request, and its answer is lost"
)

// fileGrace is how long a replica waits before deleting an attachment that no database row refers to
// (replica.Config.FileGrace). It is short enough to expire during a run.
const fileGrace = 400 * time.Millisecond

// fileWait returns how long an uploaded file may stay unused (replica.Config.FileWait). In half of the runs, it is so
// short that unused files expire and reservations expire during their upload. In the other half, a reservation lasts a
// second. Uploads that wait for a membership change get five seconds.
func (w *World) fileWait() time.Duration {
	if w.changeHolder != nil {
		return 5 * 144 * time.Second
	}
	return []time.Duration{5 * time.Second, 144 * time.Second}[w.Plan.Seed%2]
}

// fileCache returns the attachment cache size in bytes: enough for no files, for two or three, or for all.
func (w *World) fileCache() int64 { return []int64{1, 30, 1 << 20}[w.Plan.Seed%3] }

func hasFiles(p *plan.Plan) bool {
	return slices.ContainsFunc(p.Ops, func(op plan.Op) bool { return op.Kind == DoUpload })
}

// worldFiles is a run's attachment state, apart from the servers' directories.
type worldFiles struct {
	enabled            bool
	buckets            []*bucket
	outages            int             // the number of active faults that make all buckets unreachable
	lostResponseFaults int             // the number of active faults in which buckets perform requests but lose the responses
	backup             disk.FileCopies // the attachments that accompany World.backup
	draws              uint64
	settling           bool          // the final checks have begun, so operators no longer change the bucket
	rejectedByBucket   []chat.FileID // files that no bucket accepts

	uploaded map[[32]byte]string // the contents of every upload, by checksum; never iterated
}

// bucket is a simulated object store. Its acknowledged writes are durable.
type bucket struct {
	disk.Folder
	place   string
	deleted []chat.FileKey
}

func (f *worldFiles) bucket(place string) *bucket {
	i := slices.IndexFunc(f.buckets, func(b *bucket) bool { return b.place == place })
	if i < 0 {
		i = len(f.buckets)
		f.buckets = append(f.buckets, &bucket{place: place})
	}
	return f.buckets[i]
}

func (f *worldFiles) folderAt(place string) *disk.Folder { return &f.bucket(place).Folder }

// transfers is a server's in-memory state for uploads and downloads.
type transfers struct {
	temps   map[uint64]string                     // the synced temporary files of uploads; never iterated
	waiting map[replica.Conn]func(*replica.Reply) // reply callbacks by connection, one per call; never iterated

	runningJobs int  // file jobs that have not finished
	unmounted   bool // the replica has been told that its attachment volume is unmounted

	unreadableUntil time.Duration // reads of copies fail until then
}

func (w *World) fileRoll() *plan.Roll {
	w.files.draws++
	return w.Roll("files", w.files.draws)
}

// fileDelay returns the latency of a file operation. It is usually short, but in the fault phase some operations are
// slow, as if the file were large.
func (w *World) fileDelay(r *plan.Roll) time.Duration {
	if !w.healed && r.UpTo(8) == 0 {
		return r.Between(0, 600*time.Millisecond)
	}
	return r.Between(100*time.Microsecond, 3*time.Millisecond)
}

// onDisk calls do after a simulated disk delay, unless the server crashes first.
func (s *Server) onDisk(r *plan.Roll, name string, do func()) {
	d := s.w.fileDelay(r)
	if s.slowDiskFaults > 0 {
		d += r.Between(50*time.Millisecond, 700*time.Millisecond)
	}
	s.later(d, name, func() { s.whenDiskReady(do) })
}

// scanFiles schedules the attachment scan at startup. The scan syncs the directory, because the previous incarnation
// may have left unsynced changes.
func (s *Server) scanFiles() {
	if !s.w.files.enabled {
		return
	}
	s.transfers.temps = map[uint64]string{}
	s.transfers.runningJobs = 0
	s.transfers.unmounted = false
	r := s.w.fileRoll()
	// Delay a new member's fetches, as if it had many files to copy.
	if s.Joined != nil && s.Life == 1 && !s.w.operators.timed {
		s.fetchesBlockedUntil = s.w.now + r.Between(0, 3*time.Second)
	}
	s.onDisk(r, "scan", s.listFiles)
}

func (s *Server) listFiles() {
	if t := &s.transfers; (s.w.now < s.unmountedUntil && !s.w.healed) || (t.unmounted && t.runningJobs > 0) {
		s.later(50*time.Millisecond, "scan", s.listFiles)
		if !t.unmounted {
			t.unmounted = true
			s.take(replica.FilesDisk{Away: true})
		}
		return
	}
	s.transfers.unmounted = false
	var found replica.FilesFound
	s.Files.Durable = s.Files.Visible
	for _, c := range s.Files.Visible {
		found.List = append(found.List, replica.FoundFile{Key: c.Key, Size: int64(len(c.Bytes)), Damaged: c.IsQuarantined})
	}
	s.take(found)
}

// startFileJobs starts the file jobs that a step requested.
func (s *Server) startFileJobs(out *replica.Output) {
	if !s.w.files.enabled {
		return
	}
	for _, j := range out.FileJobs {
		s.transfers.runningJobs++
		job := &fileJob{s: s, FileJob: j, r: s.w.fileRoll()}
		if j.Kind != replica.CheckFile && s.w.tape.Tape != nil {
			s.w.say(tape.Node(s.ID), "file job %d: %s", j.ID, describe.FileJob(&j))
		}
		s.w.changeHolder.startOrHold(job)
	}
}

// answerTransfers passes a step's replies to the uploads and downloads that are waiting for them.
func (s *Server) answerTransfers(out *replica.Output) {
	for i := range out.Replies {
		if then := s.transfers.waiting[out.Replies[i].Conn]; then != nil {
			r := out.Replies[i]
			delete(s.transfers.waiting, r.Conn)
			s.later(0, "file-reply", func() { then(&r) })
		}
	}
}

// fileJob is a file job in progress.
type fileJob struct {
	replica.FileJob
	s *Server
	r *plan.Roll
}

func (j *fileJob) start() {
	j.s.onDisk(j.r, "file-job", func() { j.atStage("beginning", j.begin) })
}

func (j *fileJob) end(failure replica.FileFailure, why string) {
	j.answer(replica.FileDone{ID: j.ID, Failure: failure, Why: why})
}

func (j *fileJob) answer(done replica.FileDone) {
	j.s.later(j.r.Between(0, time.Millisecond), "file-done", func() {
		j.atStage("end", func() { j.s.transfers.runningJobs--; j.s.take(done) })
	})
}

func (j *fileJob) begin() {
	s := j.s
	switch j.Kind {
	case replica.StoreUpload:
		if bytes, there := s.transfers.temps[j.Temp]; there {
			delete(s.transfers.temps, j.Temp)
			j.storeCopy(bytes)
		} else {
			j.end(replica.FileMissing, "the upload was given up")
		}
	case replica.PullFile:
		if j.From == 0 {
			j.askBucket(func(b *bucket) func() { return j.fetched(b.Visible) })
		} else {
			j.fetchFromPeer(s.w.server(j.From))
		}
	case replica.CheckFile:
		if _, good := j.read(); good {
			j.sync()
		}
	case replica.RemoveFile:
		if s.Disk.Trouble.NoFiles > 0 {
			j.end(replica.FileFailed, "too many open files")
			return
		}
		s.Files.Remove(j.Key)
		j.sync()
	case replica.PutInBucket:
		if c, good := j.read(); good {
			j.askBucket(func(b *bucket) func() { b.Write(c); b.Sync(c.Key); return j.succeed })
		}
	case replica.RemoveFromBucket:
		j.askBucket(func(b *bucket) func() {
			b.Remove(j.Key)
			b.Sync(j.Key)
			b.deleted = append(b.deleted, j.Key)
			return j.succeed
		})
	case replica.ListBucket:
		j.askBucket(func(b *bucket) func() {
			done := replica.FileDone{ID: j.ID}
			for _, c := range b.Visible {
				done.Listed = append(done.Listed, replica.FoundFile{Key: c.Key, Size: int64(len(c.Bytes))})
			}
			return func() { j.answer(done) }
		})
	}
}

func (j *fileJob) succeed() { j.end(0, "") }

// read verifies the checksum of the local copy, and fails the job unless the copy is good. A corrupt copy is set aside.
func (j *fileJob) read() (c disk.FileCopy, good bool) {
	s := j.s
	c, there := s.Files.Visible.Find(j.Key)
	switch {
	case s.Disk.Trouble.Read() != nil, s.w.now < s.transfers.unreadableUntil:
		j.end(replica.FileFailed, "input/output error")
	case !there:
		j.end(replica.FileMissing, "no such file")
	case !c.IsIntact():
		s.w.MarkIf(!c.IsQuarantined, badCopyFound, s.Name)
		c.IsQuarantined = true
		s.Files.Write(c)
		s.Files.Sync(c.Key)
		j.end(replica.FileMismatch, "wrong sum")
	default:
		return c, true
	}
	return c, false
}

// storeCopy writes bytes as the file's local copy. A real server doesn't rehash an upload, so the run fails if the
// replica chose the wrong one.
func (j *fileJob) storeCopy(bytes string) {
	s := j.s
	if disk.FakeChecksum(bytes) != j.Key.Sum {
		s.w.fail("files", "n%d stored the bytes of one upload under the key of another\nit is file %d", s.ID, j.Key.ID)
	}
	s.w.MarkIf(slices.Contains(s.Files.Corrupted, j.Key), badCopyReplaced, s.Name)
	s.Files.Write(disk.FileCopy{Key: j.Key, Bytes: bytes})
	s.w.Mark(copyUnsynced, s.Name)
	j.sync()
}

func (j *fileJob) sync() {
	j.s.onDisk(j.r, "file-sync", func() {
		j.s.Files.Sync(j.Key)
		j.succeed()
	})
}

// fetched returns the function that finishes a fetch of the file once its source, a peer or a bucket that holds the
// given copies, has responded.
func (j *fileJob) fetched(source disk.FileCopies) func() {
	c, there := source.Find(j.Key)
	return func() {
		switch s := j.s; {
		case !there:
			j.end(replica.FileMissing, "the source has no such file")
		case !c.IsIntact():
			j.end(replica.FileMismatch, "the source has a bad copy")
		case s.Disk.Trouble.Full > 0 && j.r.UpTo(2) == 0:
			s.w.Mark(noRoomForCopy, s.Name)
			j.end(replica.FileNoSpace, "no space left on device")
		default:
			s.whenDiskReady(func() { j.storeCopy(c.Bytes) })
		}
	}
}

// timeOut fails a job whose request gets no response, after a delay.
func (j *fileJob) timeOut(why string) {
	j.s.later(j.r.Between(time.Millisecond, 2*timing.ElectionBase), "file-timeout", func() {
		j.end(replica.FileFailed, why)
	})
}

// fetchFromPeer fetches a copy over a separate connection, which is subject to link faults in both directions.
func (j *fileJob) fetchFromPeer(peer *Server) {
	s := j.s
	w := j.s.w
	there := w.link(s.ID, peer.ID)
	back := w.link(peer.ID, s.ID)
	s.later(max(s.fetchesBlockedUntil-w.now, 0)+w.delay(there, j.r), "file-request", func() {
		lost := !w.healed && j.r.Ppm(w.Plan.Network.LossPpm+there.weather.loss)
		removed := w.operators.active && peer.Up && peer.knownMembers.Removed(s.ID)
		silent := !peer.Up || peer.Paused || peer.Stalled > 0
		cutOff := !w.open(s.ID, peer.ID) || !w.open(peer.ID, s.ID)
		if lost || silent || cutOff || removed {
			j.timeOut(string(peer.Name) + " does not answer")
			return
		}
		if c, there := peer.Files.Visible.Find(j.Key); there && !c.IsQuarantined && !c.IsIntact() {
			peer.reportCorruptFile(j.Key)
		}
		s.later(w.delay(back, j.r), "file-bytes", j.fetched(peer.Files.Visible))
	})
}

// reportCorruptFile tells the replica that a reader found its copy of a file corrupt or missing.
func (s *Server) reportCorruptFile(key chat.FileKey) {
	s.later(0, "file-damaged", func() { s.take(replica.FileDamaged{Key: key}) })
}

// askBucket sends a request to the bucket, which performs it even if the server has crashed since. do performs the
// request and returns the response handler.
func (j *fileJob) askBucket(do func(*bucket) func()) {
	s := j.s
	w := j.s.w
	life := j.s.Life
	w.Mark(bucketAsked, s.Name)
	w.After(w.fileDelay(j.r), "bucket", uint64(s.ID), func() {
		then := func() { j.timeOut("the bucket does not answer") }
		if done, answered := j.reachesBucket(); done {
			answer := do(w.files.bucket(j.Bucket))
			w.MarkIf(!answered, bucketAnswerLost, s.Name)
			if answered {
				then = answer
			}
		}
		if s.Life == life {
			s.later(w.fileDelay(j.r), "bucket-answer", then)
		}
	})
}

// reachesBucket reports whether the bucket performs the request now, and whether its response arrives.
func (j *fileJob) reachesBucket() (done, answered bool) {
	w := j.s.w
	refused := j.Kind == replica.PutInBucket && slices.Contains(w.files.rejectedByBucket, j.Key.ID)
	if refused || (!w.healed && w.files.outages > 0) {
		return false, false
	}
	if way, fails := w.partialOutageFor(bucketUneven, bucketServesSome, 2, fmt.Sprint(j.Key.ID), string(j.s.Name)); fails {
		return way == 0, false
	}
	return true, w.healed || w.files.lostResponseFaults == 0
}
