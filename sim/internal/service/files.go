package service

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/cluster"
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

// Coverage points of file jobs.
const (
	CopyUnsynced       plan.Mark = "copy of a file written, and not synced yet"
	BadCopyFound       plan.Mark = "bad copy of a file found"
	BadCopyReplaced    plan.Mark = "bad copy of a file fetched again"
	NoSpaceForCopy     plan.Mark = "copy of a file finds no room"
	BucketRequested    plan.Mark = "request to the bucket"
	BucketResponseLost plan.Mark = "bucket does a request, and its answer is lost"
)

// HasFilesIn reports whether a plan has uploads.
func HasFilesIn(p *plan.Plan) bool {
	return slices.ContainsFunc(p.Ops, func(op plan.Op) bool { return op.Kind == DoUpload })
}

// Files simulates the servers' attachment I/O and the buckets. The servers' directories are in view.Server.Files.
type Files struct {
	*cluster.Cluster
	partial            *PartialOutages
	enabled            bool
	buckets            []*bucket
	outages            int             // the number of active faults that make all buckets unreachable
	lostResponseFaults int             // the number of active faults in which buckets perform requests but lose the responses
	backup             disk.FileCopies // the attachments that accompany Cluster.Backup
	draws              uint64
	finalChecksBegun   bool          // the final checks have begun, so operators no longer change the bucket
	rejectedByBucket   []chat.FileID // files that no bucket accepts

	uploaded map[[32]byte]string          // the contents of every upload, by checksum; never iterated
	volumes  [plan.MaxMachines + 1]volume // by server ID

	// A scenario may set these functions to delay file jobs. BeginJob calls FileJob.Start, and BeginJobStep calls do, either now or
	// later. step is "beginning" or "end".
	BeginJob     func(j *FileJob)
	BeginJobStep func(j *FileJob, step string, do func())
}

// bucket is a simulated object store. Its acknowledged writes are durable.
type bucket struct {
	disk.Folder
	folderURL string
	deleted   []chat.FileKey
}

func (fs *Files) bucket(place string) *bucket {
	i := slices.IndexFunc(fs.buckets, func(b *bucket) bool { return b.folderURL == place })
	if i < 0 {
		i = len(fs.buckets)
		fs.buckets = append(fs.buckets, &bucket{folderURL: place})
	}
	return fs.buckets[i]
}

// FolderAt returns the objects of the bucket at a chat.Bucket.FolderURL.
func (fs *Files) FolderAt(place string) *disk.Folder { return &fs.bucket(place).Folder }

// transfers is a server's in-memory state for uploads and downloads.
type transfers struct {
	temps map[uint64]string // the synced temporary files of uploads; never iterated

	runningJobs int  // file jobs that have not finished
	unmounted   bool // the replica has been told that its attachment volume is unmounted

	unreadableUntil time.Duration // reads of copies fail until then
}

// FileRoll returns a new random stream for a file operation.
func (fs *Files) FileRoll() *plan.Roll {
	fs.draws++
	return fs.Roll("files", fs.draws)
}

// FileDelay returns the latency of a file operation. It is usually short, but in the fault phase some operations are
// slow, as if the file were large.
func (fs *Files) FileDelay(r *plan.Roll) time.Duration {
	if !fs.Healed() && r.UpTo(8) == 0 {
		return r.Between(0, 600*time.Millisecond)
	}
	return r.Between(100*time.Microsecond, 3*time.Millisecond)
}

// onDisk calls do after a simulated disk delay, unless the server crashes first.
func (fs *Files) onDisk(s *cluster.Server, r *plan.Roll, name string, do func()) {
	d := fs.FileDelay(r)
	if s.HasSlowDisk() {
		d += r.Between(50*time.Millisecond, 700*time.Millisecond)
	}
	s.Later(d, name, func() { s.WhenDiskReady(do) })
}

// scanFiles schedules the attachment scan at startup. The scan syncs the directory, because the previous incarnation
// may have left unsynced changes.
func (fs *Files) scanFiles(s *cluster.Server) {
	fs.volume(s).transfers = transfers{}
	if !fs.enabled {
		return
	}
	fs.volume(s).temps = map[uint64]string{}
	r := fs.FileRoll()
	// Delay a new member's fetches, as if it had many files to copy.
	if s.Joined != nil && s.Life == 1 && !fs.Operators.IsTimed() {
		fs.volume(s).fetchesBlockedUntil = fs.Now() + r.Between(0, 3*time.Second)
	}
	fs.onDisk(s, r, "scan", func() { fs.ListFiles(s) })
}

// ListFiles reports a server's attachments to its replica, once the volume is mounted.
func (fs *Files) ListFiles(s *cluster.Server) {
	if t := fs.volume(s); (fs.Now() < fs.volume(s).unmountedUntil && !fs.Healed()) || (t.unmounted && t.runningJobs > 0) {
		s.Later(50*time.Millisecond, "scan", func() { fs.ListFiles(s) })
		if !t.unmounted {
			t.unmounted = true
			s.Take(replica.FilesDisk{Away: true})
		}
		return
	}
	fs.volume(s).unmounted = false
	var found replica.FilesFound
	s.Files.Durable = s.Files.Visible
	for _, c := range s.Files.Visible {
		found.List = append(found.List, replica.FoundFile{Key: c.Key, Size: int64(len(c.Bytes)), Damaged: c.IsQuarantined})
	}
	s.Take(found)
}

// startFileJobs starts the file jobs that a step requested.
func (fs *Files) startFileJobs(s *cluster.Server, out *replica.Output) {
	if !fs.enabled {
		return
	}
	for _, j := range out.FileJobs {
		fs.volume(s).runningJobs++
		job := &FileJob{files: fs, s: s, FileJob: j, r: fs.FileRoll()}
		if j.Kind != replica.CheckFile && fs.Tape != nil {
			fs.Say(tape.Node(s.ID), "file job %d: %s", j.ID, describe.FileJob(&j))
		}
		if fs.BeginJob != nil {
			fs.BeginJob(job)
		} else {
			job.Start()
		}
	}
}

// FileJob is a file job in progress.
type FileJob struct {
	replica.FileJob
	files *Files
	s     *cluster.Server
	r     *plan.Roll
}

// Start begins the job after a disk delay.
func (j *FileJob) Start() {
	j.files.onDisk(j.s, j.r, "file-job", func() { j.atStage("beginning", j.begin) })
}

// End reports the job's result to the replica. A failure of 0 means success.
func (j *FileJob) End(failure replica.FileFailure, why string) {
	j.reportResult(replica.FileDone{ID: j.ID, Failure: failure, Why: why})
}

func (j *FileJob) reportResult(done replica.FileDone) {
	j.s.Later(j.r.Between(0, time.Millisecond), "file-done", func() {
		j.atStage("end", func() { j.files.volume(j.s).runningJobs--; j.s.Take(done) })
	})
}

func (j *FileJob) begin() {
	s := j.s
	switch j.Kind {
	case replica.StoreUpload:
		if bytes, there := j.files.volume(j.s).temps[j.Temp]; there {
			delete(j.files.volume(j.s).temps, j.Temp)
			j.storeCopy(bytes)
		} else {
			j.End(replica.FileMissing, "the upload was given up")
		}
	case replica.PullFile:
		if j.From == 0 {
			j.requestFromBucket(func(b *bucket) func() { return j.finishFetchFrom(b.Visible) })
		} else {
			j.fetchFromPeer(j.files.Server(j.From))
		}
	case replica.CheckFile:
		if _, good := j.read(); good {
			j.sync()
		}
	case replica.RemoveFile:
		if s.Disk.Trouble.NoFiles > 0 {
			j.End(replica.FileFailed, "too many open files")
			return
		}
		s.Files.Remove(j.Key)
		j.sync()
	case replica.PutInBucket:
		if c, good := j.read(); good {
			j.requestFromBucket(func(b *bucket) func() { b.Write(c); b.Sync(c.Key); return j.succeed })
		}
	case replica.RemoveFromBucket:
		j.requestFromBucket(func(b *bucket) func() {
			b.Remove(j.Key)
			b.Sync(j.Key)
			b.deleted = append(b.deleted, j.Key)
			return j.succeed
		})
	case replica.ListBucket:
		j.requestFromBucket(func(b *bucket) func() {
			done := replica.FileDone{ID: j.ID}
			for _, c := range b.Visible {
				done.Listed = append(done.Listed, replica.FoundFile{Key: c.Key, Size: int64(len(c.Bytes))})
			}
			return func() { j.reportResult(done) }
		})
	}
}

func (j *FileJob) succeed() { j.End(0, "") }

// read verifies the checksum of the local copy, and fails the job unless the copy is good. A corrupt copy is set aside.
func (j *FileJob) read() (c disk.FileCopy, good bool) {
	s := j.s
	c, there := s.Files.Visible.Find(j.Key)
	switch {
	case s.Disk.Trouble.Read() != nil, j.files.Now() < j.files.volume(j.s).unreadableUntil:
		j.End(replica.FileFailed, "input/output error")
	case !there:
		j.End(replica.FileMissing, "no such file")
	case !c.IsIntact():
		j.files.MarkIf(!c.IsQuarantined, BadCopyFound, s.Name)
		c.IsQuarantined = true
		s.Files.Write(c)
		s.Files.Sync(c.Key)
		j.End(replica.FileMismatch, "wrong sum")
	default:
		return c, true
	}
	return c, false
}

// storeCopy writes bytes as the file's local copy. A real server doesn't rehash an upload, so the run fails if the
// replica chose the wrong one.
func (j *FileJob) storeCopy(bytes string) {
	s := j.s
	if disk.FakeChecksum(bytes) != j.Key.Sum {
		j.files.Fail("files", "n%d stored the bytes of one upload under the key of another\nit is file %d", s.ID, j.Key.ID)
	}
	j.files.MarkIf(slices.Contains(s.Files.Corrupted, j.Key), BadCopyReplaced, s.Name)
	s.Files.Write(disk.FileCopy{Key: j.Key, Bytes: bytes})
	j.files.Mark(CopyUnsynced, s.Name)
	j.sync()
}

func (j *FileJob) sync() {
	j.files.onDisk(j.s, j.r, "file-sync", func() {
		j.s.Files.Sync(j.Key)
		j.succeed()
	})
}

// finishFetchFrom returns the function that finishes a fetch of the file once its source, a peer or a bucket that holds the
// given copies, has responded.
func (j *FileJob) finishFetchFrom(source disk.FileCopies) func() {
	c, there := source.Find(j.Key)
	return func() {
		switch s := j.s; {
		case !there:
			j.End(replica.FileMissing, "the source has no such file")
		case !c.IsIntact():
			j.End(replica.FileMismatch, "the source has a bad copy")
		case s.Disk.Trouble.Full > 0 && j.r.UpTo(2) == 0:
			j.files.Mark(NoSpaceForCopy, s.Name)
			j.End(replica.FileNoSpace, "no space left on device")
		default:
			s.WhenDiskReady(func() { j.storeCopy(c.Bytes) })
		}
	}
}

// timeOut fails a job whose request gets no response, after a delay.
func (j *FileJob) timeOut(why string) {
	j.s.Later(j.r.Between(time.Millisecond, 2*timing.ElectionBase), "file-timeout", func() {
		j.End(replica.FileFailed, why)
	})
}

// fetchFromPeer fetches a copy over a separate connection, which is subject to link faults in both directions.
func (j *FileJob) fetchFromPeer(peer *cluster.Server) {
	s := j.s
	fs := j.files
	there := fs.Link(s.ID, peer.ID)
	back := fs.Link(peer.ID, s.ID)
	s.Later(max(j.files.volume(j.s).fetchesBlockedUntil-fs.Now(), 0)+fs.Delay(there, j.r), "file-request", func() {
		lost := !fs.Healed() && j.r.Ppm(fs.Plan.Network.LossPpm+there.ExtraLossPpm())
		removed := fs.Operators.Active() && peer.Up && peer.KnownMembers().Removed(s.ID)
		silent := !peer.Up || peer.Paused || peer.Stalled > 0
		cutOff := !fs.Open(s.ID, peer.ID) || !fs.Open(peer.ID, s.ID)
		if lost || silent || cutOff || removed {
			j.timeOut(string(peer.Name) + " does not answer")
			return
		}
		if c, there := peer.Files.Visible.Find(j.Key); there && !c.IsQuarantined && !c.IsIntact() {
			fs.ReportCorruptFile(peer, j.Key)
		}
		s.Later(fs.Delay(back, j.r), "file-bytes", j.finishFetchFrom(peer.Files.Visible))
	})
}

// ReportCorruptFile tells the replica that a reader found its copy of a file corrupt or missing.
func (fs *Files) ReportCorruptFile(s *cluster.Server, key chat.FileKey) {
	s.Later(0, "file-damaged", func() { s.Take(replica.FileDamaged{Key: key}) })
}

// requestFromBucket sends a request to the bucket, which performs it even if the server has crashed since. do performs the
// request and returns the response handler.
func (j *FileJob) requestFromBucket(do func(*bucket) func()) {
	s := j.s
	fs := j.files
	life := j.s.Life
	fs.Mark(BucketRequested, s.Name)
	fs.After(fs.FileDelay(j.r), "bucket", uint64(s.ID), func() {
		then := func() { j.timeOut("the bucket does not answer") }
		if done, answered := j.reachesBucket(); done {
			answer := do(fs.bucket(j.Bucket))
			fs.MarkIf(!answered, BucketResponseLost, s.Name)
			if answered {
				then = answer
			}
		}
		if s.Life == life {
			s.Later(fs.FileDelay(j.r), "bucket-answer", then)
		}
	})
}

// reachesBucket reports whether the bucket performs the request now, and whether its response arrives.
func (j *FileJob) reachesBucket() (done, answered bool) {
	fs := j.files
	refused := j.Kind == replica.PutInBucket && slices.Contains(fs.rejectedByBucket, j.Key.ID)
	if refused || (!fs.Healed() && fs.outages > 0) {
		return false, false
	}
	if way, fails := fs.partial.partialOutageFor(PartialBucketOutage, BucketPartlyAvailable, 2, fmt.Sprint(j.Key.ID), string(j.s.Name)); fails {
		return way == 0, false
	}
	return true, fs.Healed() || fs.lostResponseFaults == 0
}

// ServeCopy reads a local copy for a download, and reports whether it was good. A real server verifies every byte
// before sending it.
func (fs *Files) ServeCopy(s *cluster.Server, key chat.FileKey) bool {
	good := s.Files.Visible.HasIntact(key)
	if !good {
		fs.ReportCorruptFile(s, key)
	}
	return good
}

// UploadAsOperator sends the server a small file with random contents, and passes the response to then.
func (fs *Files) UploadAsOperator(s *cluster.Server, r *plan.Roll, then func(*replica.Reply)) {
	bytes := fmt.Sprintf("%016x", r.Next())
	q := replica.Upload{Key: r.Next(), Temp: r.Next(), Size: int64(len(bytes)), Sum: disk.FakeChecksum(bytes),
		Name: bytes, ByOperator: true}
	fs.uploaded[q.Sum] = bytes
	fs.volume(s).temps[q.Temp] = bytes
	s.CallOnNewConn(replica.Call{Query: q}, then)
}

// MixInFileOp replaces half of an epilogue's operations with attachment operations, if the run has attachments.
func (fs *Files) MixInFileOp(op plan.Op) plan.Op {
	if fs.enabled {
		op.Kind = []plan.OpKind{DoUpload, DoFileRead, DoUnshare, op.Kind, op.Kind, op.Kind}[fs.FileRoll().UpTo(6)]
	}
	return op
}

// Enabled reports whether users upload files in this run.
func (fs *Files) Enabled() bool { return fs.enabled }

// atStage calls do now, unless a scenario delays it.
func (j *FileJob) atStage(step string, do func()) {
	if begin := j.files.BeginJobStep; begin != nil {
		begin(j, step, do)
	} else {
		do()
	}
}

// Server returns the server that runs the job.
func (j *FileJob) Server() *cluster.Server { return j.s }

// volume is the state of one server's attachment volume.
type volume struct {
	transfers                         // reset when the server starts
	fetchesBlockedUntil time.Duration // fetches from peers are delayed until this time
	unmountedUntil      time.Duration
}

func (fs *Files) volume(s *cluster.Server) *volume { return &fs.volumes[s.ID] }

// Reset forgets all buckets and uploads, and enables attachments if the plan has any.
func (fs *Files) Reset() {
	*fs = Files{Cluster: fs.Cluster, partial: fs.partial, enabled: HasFilesIn(&fs.Plan), uploaded: map[[32]byte]string{},
		BeginJob: fs.BeginJob, BeginJobStep: fs.BeginJobStep}
}

// ForgetVolumes resets the state of all servers' volumes.
func (fs *Files) ForgetVolumes() { clear(fs.volumes[:]) }

// RememberUpload remembers the contents of an upload, so that an operator can restore them.
func (fs *Files) RememberUpload(sum [32]byte, bytes string) { fs.uploaded[sum] = bytes }

// StoreTemp writes the temporary file of an upload, and returns the function that deletes it.
func (fs *Files) StoreTemp(s *cluster.Server, id uint64, bytes string) (remove func()) {
	temps := fs.volume(s).temps
	temps[id] = bytes
	return func() { delete(temps, id) }
}

// RunningJobs returns the number of a server's file jobs that have not finished.
func (fs *Files) RunningJobs(s *cluster.Server) int { return fs.volume(s).runningJobs }

// RejectInBuckets makes all buckets reject exactly these files.
func (fs *Files) RejectInBuckets(ids []chat.FileID) { fs.rejectedByBucket = ids }
