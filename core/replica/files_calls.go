package replica

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/session"
)

// Uploads and downloads. Any replica takes them. Only its shell asks these queries, because it vouches for the bytes; the call has the
// device of the person that it asks for. Each may be repeated, and E_BUSY means that it is to be: bytes can take longer than a call.

// MayUpload asks whether a file would be taken, before its first byte is sent. Here and for OpenFile, Result.UID tells who asks.
type MayUpload struct {
	Key       uint64 // as in Upload
	Size      int64
	Receiving int64 // bytes that other uploads at this server have yet to write

	ByOperator bool // as in Upload
}

// Upload says that the shell has received and synced a file. The answer is Reply.File, once the file is stored.
type Upload struct {
	Key  uint64 // drawn by the client. With the same key, name and bytes, an upload at any server comes to the same file
	Temp uint64 // the shell's name for the bytes: see KeepFile

	Size          int64
	Sum           [32]byte
	Name          string // it is made fit here
	Type          string
	Width, Height uint32

	ByOperator bool // it is for an import, and needs no device
}

// OpenFile asks for a file that the person may read. The answer is Reply.File, once there is a copy on this disk.
type OpenFile struct {
	ID       chat.FileID
	Describe bool // the answer comes at once, because the bytes may not be needed

	ByOperator bool // it needs no device, and may be any file
}

// SurveyFiles asks for the files behind After that are lost, or that some member is not known to hold. It needs no device.
type SurveyFiles struct {
	After chat.FileID
	Limit int
}

// FileSurvey answers a SurveyFiles.
type FileSurvey struct {
	List []SurveyedFile
	More bool
}

// SurveyedFile is a file, and what the members have said of it lately. Those in neither list have not said.
type SurveyedFile struct {
	chat.File
	Holders, Lackers []raft.ID
}

func (MayUpload) fromShell()                           {}
func (MayUpload) level() uint8                         { return chat.FirstLevel }
func (MayUpload) price(*Machine) (messages, bytes int) { return 0, 0 }

func (Upload) fromShell()                           {}
func (Upload) level() uint8                         { return chat.FirstLevel }
func (Upload) price(*Machine) (messages, bytes int) { return 0, 0 }

func (OpenFile) fromShell()                           {}
func (OpenFile) level() uint8                         { return chat.FirstLevel }
func (OpenFile) price(*Machine) (messages, bytes int) { return 0, 0 }

func (SurveyFiles) fromShell()                           {}
func (SurveyFiles) level() uint8                         { return chat.FirstLevel }
func (SurveyFiles) price(*Machine) (messages, bytes int) { return 0, 0 }

// fileWaiter is an Upload or an OpenFile that waits.
type fileWaiter struct {
	call   *Call
	until  time.Duration
	file   chat.FileID      // 0: the upload has no row yet
	wants  chat.ReserveFile // of an upload
	sendAt time.Duration    // when the leader is asked for that
}

type proposedUpload struct {
	chat.Upload
	index raft.Index
}

const (
	fileCallWaits = 2 * time.Second
	maxReserving  = 256

	// An upload has this part of Config.FileWait, ten minutes, to reach a majority, and more for a large file.
	reservedPart   = 144
	slowestReplica = 256 << 10 // bytes a second
)

// takesFiles answers a query about files if they cannot be served now.
func (fs *files) takesFiles(m *Machine, a asking) bool {
	switch {
	case m.chat.Level() < chat.Teams:
		m.refuseBelow(chat.Teams, a.call, a.out)
	case !fs.scanned:
		m.refuseFor(a.call, Busy, busyAfter, a.out)
	default:
		if !fs.known(m) {
			fs.indexFiles(m)
		}
		return true
	}
	return false
}

func refuseFileCall(m *Machine, c *Call, code Code, why string, out *Output) {
	m.reply(c, Reply{Class: session.NotApplied, Code: string(code), Why: why, Pos: m.pos(m.applied)}, out)
}

func rejectFileCall(m *Machine, c *Call, result chat.Result, out *Output) {
	r := Reply{Pos: m.pos(m.applied)}
	r.setResult(result)
	m.reply(c, r, out)
}

const (
	noRoomHere     = "this server's disk has no room for the file"
	noRoomAnywhere = "too few servers have room for the file"
	diskIsAway     = "this server's disk for files is not mounted"
)

func (q MayUpload) answer(m *Machine, a asking) {
	if !m.files.takesFiles(m, a) {
		return
	}
	switch refusal := m.chat.RefuseUploadAt(m.clusterNow(m.now), a.uid, q.Key, q.Size); {
	case refusal.Code != chat.OK:
		rejectFileCall(m, a.call, refusal, a.out)
	case m.files.away:
		refuseFileCall(m, a.call, Unavailable, diskIsAway, a.out)
	case !m.files.hasRoomFor(m, q.Size+q.Receiving):
		refuseFileCall(m, a.call, NoSpace, noRoomHere, a.out)
	case !usesBucket(m) && !m.raft.Members().Quorum(func(id raft.ID) bool { return m.files.hasRoom(m, id, q.Size) }):
		refuseFileCall(m, a.call, NoSpace, noRoomAnywhere, a.out)
	default:
		m.answerNow(a, Reply{Result: chat.Result{UID: a.uid}})
	}
}

func (q Upload) answer(m *Machine, a asking) {
	if !m.files.takesFiles(m, a) {
		return
	}
	wants := chat.ReserveFile{
		Upload: chat.Upload{Owner: a.uid, Key: q.Key, Size: q.Size, Sum: q.Sum, Name: chat.FileName(q.Name)},
		Type:   q.Type, Width: q.Width, Height: q.Height,
		LifeNs: int64(m.cfg.FileWait/reservedPart + time.Duration(q.Size/slowestReplica)*time.Second),
	}
	if f := m.chat.Uploaded(wants.Upload); f != nil && usesBucket(m) { // its client is to hear how the bucket is now
		m.files.forgetFailures(f.ID)
	}
	m.files.waitForFile(m, fileWaiter{call: a.call, wants: wants})
}

func (q OpenFile) answer(m *Machine, a asking) {
	if !m.files.takesFiles(m, a) {
		return
	}
	switch f := m.chat.File(q.ID); {
	case f == nil || f.State == chat.FileReserved || (!q.ByOperator && !m.chat.MayReadFile(a.uid, q.ID)):
		m.rejectQuery(a.call, chat.NoSuchFile, a.out)
	case m.files.holds(f) || q.Describe:
		if inBucket(m, f) && m.files.holds(f) {
			m.files.noteCached(m, f)
		}
		m.answerNow(a, Reply{File: new(f.File), Result: chat.Result{UID: a.uid}})
	default:
		m.files.waitForFile(m, fileWaiter{call: a.call, file: q.ID})
	}
}

func (q SurveyFiles) answer(m *Machine, a asking) {
	if !m.files.takesFiles(m, a) {
		return
	}
	survey := &FileSurvey{}
	ids := m.raft.Members().IDs()
	for f := range m.chat.FilesAfter(q.After) {
		s := SurveyedFile{File: f.File}
		s.Holders = slices.DeleteFunc(slices.Clone(ids), func(id raft.ID) bool { return m.files.holding(m, id, f) != holdsIt })
		if f.State == chat.FileReserved || inBucket(m, f) || (f.State == chat.FileStored && len(s.Holders) == len(ids)) {
			continue
		}
		if survey.More = len(survey.List) == clampPage(q.Limit, 100, 1000); survey.More {
			break
		}
		s.Lackers = slices.DeleteFunc(slices.Clone(ids), func(id raft.ID) bool { return m.files.holding(m, id, f) != lacksIt })
		survey.List = append(survey.List, s)
	}
	m.answerNow(a, Reply{Survey: survey})
}

func (fs *files) waitForFile(m *Machine, w fileWaiter) {
	w.call = new(*w.call)
	w.until = m.now + fileCallWaits
	fs.waiters = append(fs.waiters, w)
	fs.lookAt = 0
}

// serveWaiters takes each call that waits a step further.
func (fs *files) serveWaiters(m *Machine, out *Output) {
	waiters := fs.waiters
	fs.waiters = nil
	var reserve []chat.ReserveFile
	for _, w := range waiters {
		upload, isUpload := w.call.Query.(Upload)
		switch {
		case m.unfit() || m.resigning:
			refuseFileCall(m, w.call, Unavailable, "", out)
		case fs.away:
			refuseFileCall(m, w.call, Unavailable, diskIsAway, out)
		case isUpload && fs.uploadEnds(m, &w, upload.Temp, out), !isUpload && fs.downloadEnds(m, &w, out):
		case m.now >= w.until:
			m.refuseFor(w.call, Busy, 0, out)
		default:
			if w.file == 0 && m.now >= w.sendAt {
				reserve = append(reserve, w.wants)
				w.sendAt = m.now + forwardEvery
			}
			fs.soon(w.until)
			if w.file == 0 {
				fs.soon(w.sendAt)
			}
			fs.waiters = append(fs.waiters, w)
		}
	}
	for i := range reserve {
		if m.leads() {
			fs.proposeReservation(m, &reserve[i], out)
		} else if m.role.Leader != 0 {
			out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: m.role.Leader, Reserve: &reserve[i]})
		}
	}
}

// uploadEnds answers an upload if it can, and else sees to it that its bytes become this server's copy.
func (fs *files) uploadEnds(m *Machine, w *fileWaiter, temp uint64, out *Output) bool {
	f := m.chat.Uploaded(w.wants.Upload)
	w.file = 0
	if f == nil {
		return false
	}
	canHold := func(id raft.ID) bool {
		return id == m.cfg.Raft.ID || fs.holding(m, id, f) == holdsIt || fs.hasRoom(m, id, f.Size)
	}
	w.file = f.ID
	switch {
	case f.State == chat.FileStored:
		m.reply(w.call, Reply{Class: session.Applied, Pos: m.pos(m.applied), File: new(f.File)}, out)
		return true
	case !usesBucket(m) && !m.raft.Members().Quorum(canHold):
		refuseFileCall(m, w.call, NoSpace, noRoomAnywhere, out)
		return true
	case !fs.holds(f) && !fs.busy(f.Key()):
		fs.startJob(m, fileJob{FileJob: FileJob{Kind: KeepFile, Key: f.Key(), Size: f.Size, Temp: temp}, urgent: true}, out)
	}
	return false
}

// downloadEnds answers a download if it can, and else sees to it that the file is fetched.
func (fs *files) downloadEnds(m *Machine, w *fileWaiter, out *Output) bool {
	f := m.chat.File(w.file)
	switch {
	case f == nil || fs.holds(f):
		m.await(w.call) // the right to read it must still hold
		fs.soon(m.now)
	case fs.busy(f.Key()):
		return false
	case len(fs.sources(m, f, true)) == 0:
		fs.failDownload(m, w.call, f, "no other server has it", out)
	case f.Size > fs.roomForFiles(m):
		refuseFileCall(m, w.call, NoSpace, noRoomHere, out)
	default:
		fs.pull(m, f, true, true, out)
		return false
	}
	return true
}

func (fs *files) failDownload(m *Machine, c *Call, f *chat.FileRow, why string, out *Output) {
	switch {
	case f != nil && f.State == chat.FileLost:
		m.rejectQuery(c, chat.LostFile, out)
	case f != nil && inBucket(m, f):
		refuseFileCall(m, c, BucketFailed, cmp.Or(fs.moving.failure, "the bucket has no good copy of the file"), out)
	default:
		refuseFileCall(m, c, Unavailable, "the file cannot be fetched now: "+why, out)
	}
}

// failWaiters answers the calls that have waited for a job.
func (fs *files) failWaiters(m *Machine, j *fileJob, code Code, why string, out *Output) {
	fs.waiters = slices.DeleteFunc(fs.waiters, func(w fileWaiter) bool {
		_, isUpload := w.call.Query.(Upload)
		if w.file != j.Key.ID || isUpload == (j.Kind == PullFile) {
			return false
		}
		if !isUpload && code == Unavailable {
			fs.failDownload(m, w.call, m.chat.File(w.file), why, out)
		} else {
			refuseFileCall(m, w.call, code, why, out)
		}
		return true
	})
}

// proposeReservation is the leader's part. What it cannot take now is sent again.
func (fs *files) proposeReservation(m *Machine, c *chat.ReserveFile, out *Output) {
	rs := &fs.reports
	rs.reserving = slices.DeleteFunc(rs.reserving, func(p proposedUpload) bool { return p.index <= m.applied })
	underWay := slices.ContainsFunc(rs.reserving, func(p proposedUpload) bool { return p.Upload == c.Upload })
	hasRoom := !m.room.short && len(rs.reserving) < maxReserving
	if !m.decides() || !hasRoom || underWay || m.chat.Uploaded(c.Upload) != nil {
		return
	}
	m.proposeOwn(m.now, *c, out)
	if m.rout.Proposed.Refused == raft.NotRefused {
		rs.reserving = append(rs.reserving, proposedUpload{c.Upload, m.rout.Proposed.First})
	}
}

// reservationApplied answers the uploads that the entry just applied has refused.
func (fs *files) reservationApplied(m *Machine, c *chat.ReserveFile, out *Output) {
	fs.waiters = slices.DeleteFunc(fs.waiters, func(w fileWaiter) bool {
		refused := m.outcome.Result.Code != chat.OK && w.wants.Upload == c.Upload
		if refused {
			rejectFileCall(m, w.call, m.outcome.Result, out)
		}
		return refused
	})
}
