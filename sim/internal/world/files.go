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

// What the shell of a replica does with the bytes of files. Each job takes its time, and a crash may come between a
// write, its sync and the answer. A world without uploads has none of this: its replicas are never told what their
// folders hold.

// The operations with files. Package workload has what clients do for them.
const (
	DoUpload   plan.OpKind = "upload"   // and send the files, make one the photo, drop them, or leave them
	DoFileRead plan.OpKind = "download" // or list
	DoUnshare  plan.OpKind = "unshare"  // take back a message with files, or name files that cannot be named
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

// fileGrace is short, so that worlds see it end.
const fileGrace = 400 * time.Millisecond

// fileWait is so short that stored files expire, and reservations during their upload; or it gives a
// reservation a second.
func (w *World) fileWait() time.Duration {
	return []time.Duration{5 * time.Second, 144 * time.Second}[w.Plan.Seed%2]
}

// fileCache is room for no file, for two or three, or for all.
func (w *World) fileCache() int64 { return []int64{1, 30, 1 << 20}[w.Plan.Seed%3] }

func hasFiles(p *plan.Plan) bool {
	return slices.ContainsFunc(p.Ops, func(op plan.Op) bool { return op.Kind == DoUpload })
}

// worldFiles is what a world has of files beside the servers' folders.
type worldFiles struct {
	on       bool
	buckets  []*bucket
	outages  int         // of all buckets, that are on
	deaf     int         // likewise: requests are done, and their answers lost
	backup   disk.Copies // beside World.backup
	draws    uint64
	settling bool          // operators have stopped setting buckets
	refused  []chat.FileID // no bucket takes these

	uploaded map[[32]byte]string // the bytes of all uploads, by their sum; looked up only
}

// bucket is one place for objects. What it acknowledges is durable.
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

func (f *worldFiles) at(place string) *disk.Folder { return &f.bucket(place).Folder }

// transfers is what a shell remembers of uploads and downloads.
type transfers struct {
	temps   map[uint64]string                     // the bytes of uploads, synced; looked up only, as the next
	waiting map[replica.Conn]func(*replica.Reply) // each call has a connection of its own

	jobs int  // that are out
	away bool // the replica was told that the disk of its files is not mounted
}

func (w *World) fileRoll() *plan.Roll {
	w.files.draws++
	return w.Roll("files", w.files.draws)
}

// fileDelay is mostly short. While faults are on, some files are large.
func (w *World) fileDelay(r *plan.Roll) time.Duration {
	if !w.healed && r.UpTo(8) == 0 {
		return r.Between(0, 600*time.Millisecond)
	}
	return r.Between(100*time.Microsecond, 3*time.Millisecond)
}

// onDisk does something to the folder of this life, when the disk gets to it.
func (s *Server) onDisk(r *plan.Roll, name string, do func()) {
	d := s.w.fileDelay(r)
	if s.slow > 0 {
		d += r.Between(50*time.Millisecond, 700*time.Millisecond)
	}
	s.later(d, name, func() { s.unstalled(do) })
}

// scanFiles begins a life. The scan syncs the folder, because the last life may have left a change that is not durable.
func (s *Server) scanFiles() {
	if !s.w.files.on {
		return
	}
	s.transfers.temps = map[uint64]string{}
	s.transfers.jobs = 0
	s.transfers.away = false
	r := s.w.fileRoll()
	if s.Joined != nil && s.Life == 1 && !s.w.operators.timed { // it has much to fetch
		s.fetchesFrom = s.w.now + r.Between(0, 3*time.Second)
	}
	s.onDisk(r, "scan", s.listFiles)
}

func (s *Server) listFiles() {
	if t := &s.transfers; (s.w.now < s.mountedFrom && !s.w.healed) || (t.away && t.jobs > 0) {
		s.later(50*time.Millisecond, "scan", s.listFiles)
		if !t.away {
			t.away = true
			s.take(replica.FilesDisk{Away: true})
		}
		return
	}
	s.transfers.away = false
	var found replica.FilesFound
	s.Files.Durable = s.Files.Seen
	for _, c := range s.Files.Seen {
		found.List = append(found.List, replica.FoundFile{Key: c.Key, Size: int64(len(c.Bytes)), Damaged: c.Aside})
	}
	s.take(found)
}

// fileJobs begins the jobs of a step.
func (s *Server) fileJobs(out *replica.Output) {
	if !s.w.files.on {
		return
	}
	for _, j := range out.FileJobs {
		s.transfers.jobs++
		job := &fileJob{s: s, FileJob: j, r: s.w.fileRoll()}
		if j.Kind != replica.CheckFile && s.w.tape.Tape != nil {
			s.w.say(tape.Node(s.ID), "file job %d: %s", j.ID, describe.FileJob(&j))
		}
		s.onDisk(job.r, "file-job", func() { job.atStage("beginning", job.begin) })
	}
}

// answerTransfers gives them the replies of a step.
func (s *Server) answerTransfers(out *replica.Output) {
	for i := range out.Replies {
		if then := s.transfers.waiting[out.Replies[i].Conn]; then != nil {
			r := out.Replies[i]
			delete(s.transfers.waiting, r.Conn)
			s.later(0, "file-reply", func() { then(&r) })
		}
	}
}

// fileJob is a job that is being done.
type fileJob struct {
	replica.FileJob
	s *Server
	r *plan.Roll
}

func (j *fileJob) end(failure replica.FileFailure, why string) {
	j.answer(replica.FileDone{ID: j.ID, Failure: failure, Why: why})
}

func (j *fileJob) answer(done replica.FileDone) {
	j.s.later(j.r.Between(0, time.Millisecond), "file-done", func() {
		j.atStage("end", func() { j.s.transfers.jobs--; j.s.take(done) })
	})
}

func (j *fileJob) begin() {
	s := j.s
	switch j.Kind {
	case replica.KeepFile:
		if bytes, there := s.transfers.temps[j.Temp]; there {
			delete(s.transfers.temps, j.Temp)
			j.keep(bytes)
		} else {
			j.end(replica.FileMissing, "the upload was given up")
		}
	case replica.PullFile:
		if j.From == 0 {
			j.askBucket(func(b *bucket) func() { return j.fetched(b.Seen) })
		} else {
			j.askPeer(s.w.server(j.From))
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
			for _, c := range b.Seen {
				done.Listed = append(done.Listed, replica.FoundFile{Key: c.Key, Size: int64(len(c.Bytes))})
			}
			return func() { j.answer(done) }
		})
	}
}

func (j *fileJob) succeed() { j.end(0, "") }

// read hashes the copy, and ends the job unless that is good. A wrong one is set aside.
func (j *fileJob) read() (c disk.Copy, good bool) {
	s := j.s
	c, there := s.Files.Seen.Find(j.Key)
	switch {
	case s.Disk.Trouble.Read() != nil:
		j.end(replica.FileFailed, "input/output error")
	case !there:
		j.end(replica.FileMissing, "no such file")
	case !c.Good():
		s.w.MarkIf(!c.Aside, badCopyFound, s.Name)
		c.Aside = true
		s.Files.Write(c)
		s.Files.Sync(c.Key)
		j.end(replica.FileWrong, "wrong sum")
	default:
		return c, true
	}
	return c, false
}

// keep makes bytes the copy. It does not hash an upload again, so it trusts the replica to have chosen the right one.
func (j *fileJob) keep(bytes string) {
	s := j.s
	if disk.SumOf(bytes) != j.Key.Sum {
		s.w.fail("files", "n%d keeps the bytes of one upload under the key of another\nit is file %d", s.ID, j.Key.ID)
	}
	s.w.MarkIf(slices.Contains(s.Files.Ruined, j.Key), badCopyReplaced, s.Name)
	s.Files.Write(disk.Copy{Key: j.Key, Bytes: bytes})
	s.w.Mark(copyUnsynced, s.Name)
	j.sync()
}

func (j *fileJob) sync() {
	j.s.onDisk(j.r, "file-sync", func() {
		j.s.Files.Sync(j.Key)
		j.succeed()
	})
}

// fetched returns what the job does when the answer of a source with these copies has come.
func (j *fileJob) fetched(source disk.Copies) func() {
	c, there := source.Find(j.Key)
	return func() {
		switch s := j.s; {
		case !there:
			j.end(replica.FileMissing, "the source has no such file")
		case !c.Good():
			j.end(replica.FileWrong, "the source has a bad copy")
		case s.Disk.Trouble.Full > 0 && j.r.UpTo(2) == 0:
			s.w.Mark(noRoomForCopy, s.Name)
			j.end(replica.FileNoSpace, "no space left on device")
		default:
			s.unstalled(func() { j.keep(c.Bytes) })
		}
	}
}

// timeOut ends a job whose request gets no answer.
func (j *fileJob) timeOut(why string) {
	j.s.later(j.r.Between(time.Millisecond, 2*timing.ElectionBase), "file-timeout", func() {
		j.end(replica.FileFailed, why)
	})
}

// askPeer fetches a copy on a connection of its own, which meets the faults of the links both ways.
func (j *fileJob) askPeer(peer *Server) {
	s := j.s
	w := j.s.w
	there := w.link(s.ID, peer.ID)
	back := w.link(peer.ID, s.ID)
	s.later(max(s.fetchesFrom-w.now, 0)+w.delay(there, j.r), "file-request", func() {
		lost := !w.healed && j.r.Ppm(w.Plan.Network.LossPpm+there.weather.loss)
		removed := w.operators.active && peer.Up && peer.view.Removed(s.ID)
		silent := !peer.Up || peer.Paused || peer.Stalled > 0
		cutOff := !w.open(s.ID, peer.ID) || !w.open(peer.ID, s.ID)
		if lost || silent || cutOff || removed {
			j.timeOut(string(peer.Name) + " does not answer")
			return
		}
		if c, there := peer.Files.Seen.Find(j.Key); there && !c.Aside && !c.Good() {
			peer.complain(j.Key)
		}
		s.later(w.delay(back, j.r), "file-bytes", j.fetched(peer.Files.Seen))
	})
}

// complain is what a reader does that has found a copy wrong or gone.
func (s *Server) complain(key chat.FileKey) {
	s.later(0, "file-damaged", func() { s.take(replica.FileDamaged{Key: key}) })
}

// askBucket sends a request, which the bucket does even if the server has died meanwhile. do returns what
// follows from the answer.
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

// reachesBucket says whether the bucket does the request now, and whether its answer arrives.
func (j *fileJob) reachesBucket() (done, answered bool) {
	w := j.s.w
	refused := j.Kind == replica.PutInBucket && slices.Contains(w.files.refused, j.Key.ID)
	if refused || (!w.healed && w.files.outages > 0) {
		return false, false
	}
	if way, fails := w.failsFor(bucketUneven, bucketServesSome, 2, fmt.Sprint(j.Key.ID), string(j.s.Name)); fails {
		return way == 0, false
	}
	return true, w.healed || w.files.deaf == 0
}
