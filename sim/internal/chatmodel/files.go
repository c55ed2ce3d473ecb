package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
)

// This file models attachment rows and who may attach and read each file, as specified in docs/using/attachments.md.
// The "files" checker verifies the files' contents.

// File is an uploaded file, tracked from its reservation on.
type File struct {
	// Owner is nil for an operator's upload, until an imported message assigns the file to its author.
	Owner   *Account
	Message *Message // the message that it is attached to, or nil

	logRange
	// file describes the file, except for its State, which the field state tracks by log position.
	file          chat.File
	upload        chat.Upload
	scheduledItem *ScheduledItem // the scheduled message that it is attached to, or nil
	state         versioned[chat.FileState]
	// bucket identifies the last storage bucket that acknowledged the file, by the log index at which that bucket was
	// configured.
	bucket versioned[uint64]
	// attachedAt is the index of the entry that made the file an attachment, photo or emoji, or 0 while it is pending.
	attachedAt    uint64
	emoji         bool // used as a custom emoji
	expires       int64
	confirmedLost bool // an operator has confirmed that the file is lost
}

// Key identifies the file's contents.
func (f *File) Key() chat.FileKey { return chat.FileKey{ID: f.file.ID, Sum: f.file.Sum} }

// At describes the file at a position.
func (f *File) At(pos uint64) chat.File {
	shown := f.file
	shown.State = f.state.at(pos)
	return shown
}

// State returns the file's state at a log position, or 0 if it has no row. f may be nil.
func (f *File) State(pos uint64) chat.FileState {
	if f == nil || !f.has(pos) {
		return 0
	}
	return f.state.at(pos)
}

// RemovedAt returns the index of the entry that removed the file's row, or 0.
func (f *File) RemovedAt() uint64 { return f.until }

// ChangedAt returns the index of the last entry that changed the file's state or bucket.
func (f *File) ChangedAt() uint64 { return max(f.state.changed(), f.bucket.changed()) }

// IsPending reports whether the file is a pending upload at a log position: it has a database row, but is not yet attached
// to anything.
func (f *File) IsPending(pos uint64) bool {
	return f.State(pos) != 0 && (f.attachedAt == 0 || pos < f.attachedAt)
}

// ownerAt returns the account whose quota the file counts against, or nil.
func (f *File) ownerAt(pos uint64) *Account {
	return valueIf((f.upload.Owner != 0 || !f.IsPending(pos)) && !f.IsEmoji(pos), f.Owner)
}

// Files returns all files, including removed ones, sorted by ID.
func (m *Model) Files() []*File { return m.files }

// File returns the file with an ID, or nil.
func (m *Model) File(id chat.FileID) *File {
	if i, found := slices.BinarySearchFunc(m.files, id, func(f *File, id chat.FileID) int {
		return cmp.Compare(f.file.ID, id)
	}); found {
		return m.files[i]
	}
	return nil
}

// Buckets returns every bucket that was ever configured, oldest first.
func (m *Model) Buckets() []chat.Bucket { return m.buckets }

// Bucket returns the bucket that is configured at a log position.
func (m *Model) Bucket(pos uint64) chat.Bucket {
	for _, b := range slices.Backward(m.buckets) {
		if b.Since <= pos {
			return b
		}
	}
	return chat.Bucket{}
}

// BucketOf returns the last bucket that had acknowledged a file at a log position, or zero.
func (m *Model) BucketOf(f *File, pos uint64) chat.Bucket { return m.Bucket(f.bucket.at(pos)) }

// InBucket reports whether a file is in the current bucket, so that a cluster of that epoch needs no local copy.
func (m *Model) InBucket(f *File, pos, epoch uint64) bool {
	b := m.Bucket(pos)
	return f.State(pos) == chat.FileStored && b.URL != "" && b.Epoch == epoch && f.bucket.at(pos) == b.Since
}

func (m *Model) setBucket(c chat.SetBucket) {
	if old := m.Bucket(Now); c.URL != old.URL || (c.URL != "" && c.Epoch != old.Epoch) {
		m.buckets = append(m.buckets,
			chat.Bucket{Since: m.stamp.Index, URL: c.URL, Folder: cmp.Or(old.Folder, c.Folder), Epoch: c.Epoch})
	}
}

// pendingUpload returns an upload's file if it is not yet attached, and otherwise nil.
func (m *Model) pendingUpload(u chat.Upload, pos uint64) *File {
	return firstMatch(m.files, func(f *File) bool { return f.upload == u && f.IsPending(pos) })
}

// checkUploadLimits checks one more file against the limits. a is nil for an operator. Workloads set limits in plain bytes,
// and a limit in any other unit is too large for their files to reach.
func (m *Model) checkUploadLimits(a *Account, size int64, pos uint64) chat.Result {
	var own, all int64
	var files, waiting int
	for _, f := range filter(m.files, func(f *File) bool { return f.has(pos) }) {
		files++
		all += f.file.Size
		own += valueIf(sharesFileQuota(f.ownerAt(pos), a, pos), f.file.Size)
		waiting += valueIf(f.ownerAt(pos) == a && f.IsPending(pos), 1)
	}
	mayWait := cmp.Or(valueIf(a == nil, m.sizes.WaitingImports), m.sizes.WaitingFiles)
	exceeds := func(limit string, used int64, code chat.Code) chat.Result {
		text := m.settings.displayValues[limit].at(pos)
		most, err := strconv.ParseInt(strings.TrimSuffix(text, "B"), 10, 64)
		return valueIf(err == nil && used+size > most, chat.Result{Code: code, Label: limit + "=" + text})
	}
	r := cmp.Or(errorResult(cmp.Or(valueIf(a != nil && !a.has(pos), chat.NoSuchUser), valueIf(size == 0, chat.Empty))),
		exceeds("max-file", 0, chat.TooLarge), valueIf(a != nil, exceeds("file-quota", own, chat.Quota)),
		exceeds("file-quota-cluster", all, chat.Quota),
		valueIf(waiting >= mayWait, chat.Result{Code: chat.Quota, Label: "waiting-files=" + strconv.Itoa(mayWait)}),
		valueIf(files >= m.sizes.ClusterFiles,
			chat.Result{Code: chat.Quota, Label: "cluster-files=" + strconv.Itoa(m.sizes.ClusterFiles)}))
	if r.Code == chat.Quota {
		m.observer.RecordMark(coverage.FileOverQuota)
	}
	return r
}

// sharesFileQuota reports whether two accounts are the same, or are webhooks of the same user. Either may be nil.
func sharesFileQuota(a, b *Account, pos uint64) bool {
	isHook := func(a *Account) bool { return a != nil && a.integration != nil && a.integration.Room != nil }
	return a == b || (isHook(a) && isHook(b) && a.integration.owner.at(pos) == b.integration.owner.at(pos))
}

func (m *Model) reserveFile(c chat.ReserveFile) chat.Result {
	if m.pendingUpload(c.Upload, Now) != nil {
		return chat.Result{}
	}
	if r := m.checkUploadLimits(m.Account(c.Owner), c.Size, Now); r.Code != chat.OK {
		return r
	}
	if spent, r := m.dailyUploadUsage(m.Account(c.Owner), c.Size, Now, m.stamp.Time); r.Code != chat.OK {
		return r
	} else if spent.bytes > 0 {
		m.Account(c.Owner).uploads.set(m.stamp.Index, spent)
	}
	f := &File{Owner: m.Account(c.Owner), logRange: logRange{since: m.stamp.Index}, upload: c.Upload,
		expires: m.stamp.Time + c.LifeNs,
		file: chat.File{ID: chat.FileID(m.stamp.Index), Sum: c.Sum, Size: c.Size, Name: c.Name, Type: c.Type,
			Width: c.Width, Height: c.Height}}
	m.files = append(m.files, f)
	m.setFile(f, chat.FileReserved, 0)
	return chat.Result{}
}

func (m *Model) setFile(f *File, state chat.FileState, bucket uint64) {
	f.state.set(m.stamp.Index, state)
	f.bucket.set(m.stamp.Index, bucket)
	m.expectFileRowChange(f)
}

func (m *Model) expectFileRowChange(f *File) {
	m.expected.files = append(m.expected.files, chat.FileRow{File: f.At(Now), Bucket: f.bucket.now()})
}

func (m *Model) removeFiles(fits func(*File) bool) (n int) {
	for _, f := range filter(m.files, func(f *File) bool { return f.has(Now) && fits(f) }) {
		f.until = m.stamp.Index
		n++
		m.expectFileRowChange(f)
	}
	return n
}

func (m *Model) storeFiles(c chat.StoreFiles) {
	if b := m.Bucket(Now); c.Bucket != 0 && (c.Bucket != b.Since || b.URL == "") {
		return
	}
	for _, id := range c.Files.List() {
		switch f := m.File(id); {
		case f.State(Now) == chat.FileReserved:
			f.expires = m.stamp.Time + c.LifeNs
			m.setFile(f, chat.FileStored, c.Bucket)
		case f.State(Now) == chat.FileLost:
			m.observer.RecordMark(coverage.FileRevived)
			f.confirmedLost = false
			m.setFile(f, chat.FileStored, c.Bucket)
		case f.State(Now) == chat.FileStored && c.Bucket > f.bucket.now():
			m.observer.RecordMark(coverage.FileMovedIn)
			m.setFile(f, chat.FileStored, c.Bucket)
		case f.State(Now) == chat.FileStored && f.bucket.now() != 0 && m.Bucket(Now).URL == "":
			m.observer.RecordMark(coverage.FileMovedOut)
			m.setFile(f, chat.FileStored, 0)
		}
	}
}

func (m *Model) loseFiles(c chat.LoseFiles) (r chat.Result) {
	for _, id := range c.Files.List() {
		switch f := m.File(id); f.State(Now) {
		case 0:
			r.Code = chat.NoSuchFile
		case chat.FileStored:
			f.confirmedLost = c.GiveUp
			m.setFile(f, chat.FileLost, f.bucket.now())
		case chat.FileLost:
			if c.GiveUp && !f.confirmedLost {
				f.confirmedLost = true
				m.expectFileRowChange(f)
			}
		}
	}
	return r
}

func (m *Model) expireFiles() {
	if m.removeFiles(func(f *File) bool { return f.IsPending(Now) && f.expires <= m.stamp.Time }) > 0 {
		m.observer.RecordMark(coverage.FileExpired)
	}
}

func (m *Model) dropFile(by *Account, c chat.DropFile) chat.Result {
	if m.removeFiles(func(f *File) bool { return f.file.ID == c.File && f.Owner == by && f.IsPending(Now) }) == 0 {
		return errorResult(chat.NoSuchFile)
	}
	m.observer.RecordMark(coverage.FileDropped)
	return chat.Result{}
}

// UsableBy reports whether an account can attach the file to a message or use it as a photo. f may be nil.
func (f *File) UsableBy(a *Account) bool {
	return f.State(Now) == chat.FileStored && f.Owner == a && f.IsPending(Now)
}

func (f *File) isPhoto(pos uint64) bool {
	hasOtherUse := f.Message != nil || f.emoji || f.scheduledItem != nil
	return f.has(pos) && !f.IsPending(pos) && !hasOtherUse
}

func (m *Model) setPhoto(by *Account, c chat.SetPhoto) chat.Result {
	f := m.File(c.File)
	switch {
	case c.File != 0 && !f.UsableBy(by):
		return errorResult(chat.NoSuchFile)
	case f != nil && (!strings.HasPrefix(f.file.Type, "image/") || f.file.Width == 0):
		return errorResult(chat.BadFile)
	}
	m.removeFiles(func(old *File) bool { return old.Owner == by && old.isPhoto(Now) })
	if f != nil {
		f.attachedAt = m.stamp.Index
		m.expectFileRowChange(f)
	}
	return chat.Result{}
}

// photoOf returns the key of an account's photo, or zero if it has none or the file is lost.
func (m *Model) photoOf(a *Account, pos uint64) chat.FileKey {
	if f := firstMatch(
		m.files, func(f *File) bool { return f.Owner == a && f.isPhoto(pos) },
	); f.State(pos) == chat.FileStored {
		m.observer.RecordMark(coverage.PhotoShown)
		return f.Key()
	}
	return chat.FileKey{}
}

// filesToAttach returns the files that a Send attaches. If the Send delivers a scheduled message, they may already
// belong to that scheduled message.
func (m *Model) filesToAttach(by *Account, c chat.Send, it *ScheduledItem) ([]*File, chat.Code) {
	ids := c.Files.List()
	list := []*File{}
	lines := ""
	if len(ids) > 10 {
		return nil, chat.BadFile
	}
	for _, id := range ids {
		f := m.File(id)
		isHeld := it != nil && f.State(Now) != 0 && f.scheduledItem == it
		if (!isHeld && !f.UsableBy(by)) || slices.Contains(list, f) {
			return nil, chat.NoSuchFile
		}
		list = append(list, f)
		lines += "\n[file: " + strings.ReplaceAll(strings.ReplaceAll(f.file.Name, "@", "＠"), "`", "'") + "]"
	}
	return list, valueIf(!strings.HasSuffix("\n"+c.Body, lines), chat.BadFile)
}

// sendFiles runs a Send with attachments.
func (m *Model) sendFiles(e *Entry, d *Device, c chat.Send, got *chat.Outcome) chat.Result {
	list, code := m.filesToAttach(d.Account, c, m.expected.deliveredItem)
	if code != chat.OK {
		return errorResult(code)
	}
	c.Files = ""
	r := m.execute(e, d, c, got)
	if r.Code != chat.OK {
		return r
	}
	m.attachFiles(list)
	return r
}

// attachFiles attaches files to the message that the entry has created.
func (m *Model) attachFiles(list []*File) {
	msg := m.expected.message
	msg.files = list
	for _, f := range list {
		f.Message = msg
		f.attachedAt = cmp.Or(f.attachedAt, m.stamp.Index)
		m.expectFileRowChange(f)
	}
	m.observer.RecordMark(coverage.FileSent)
	if msg.Placement != chat.InConversation {
		m.observer.RecordMark(coverage.FileInThread)
	}
	if m.Conversation(msg.Conversation).IsGroup() {
		m.observer.RecordMark(coverage.FileInGroup)
	}
}

// filesAt returns a message's attachments at a log position. msg may be nil.
func (msg *Message) filesAt(pos uint64) (list []chat.File) {
	if msg == nil || msg.At(pos).Body == "" {
		return nil
	}
	for _, f := range filter(msg.files, func(f *File) bool { return f.has(pos) }) {
		list = append(list, f.At(pos))
	}
	return list
}

func fileText(f *chat.File) string {
	state := [...]string{"without a state", chat.FileReserved: "reserved", chat.FileStored: "stored",
		chat.FileLost: "lost"}[f.State]
	return fmt.Sprintf("file %d (%q, %d bytes, sum %s, %s, %d×%d), %s", f.ID, f.Name, f.Size, describe.Hex(f.Sum[:2]),
		f.Type, f.Width, f.Height, state)
}

// compareFiles checks that core changed the same file rows in the same way as the model.
func (m *Model) compareFiles(got *chat.Outcome) {
	rows := slices.Clone(got.Files)
	byID := func(a, b chat.FileRow) int { return cmp.Compare(a.ID, b.ID) }
	for i := range rows {
		rows[i].Changed = 0
	}
	slices.SortFunc(rows, byID)
	slices.SortFunc(m.expected.files, byID)
	text := func(f *chat.FileRow) string {
		return fileText(&f.File) + unlessZero(", in the bucket of entry %d", f.Bucket)
	}
	if diff := listsDiffer(rows, m.expected.files, text); diff != nil {
		m.mismatch(ofAccounts, "an entry's changes to files differ from the chat model", diff,
			"entry", m.entryText(m.stamp.Index))
	}
}

// MayReadFile reports whether an account may read a file. An attachment has the access rules of its message, and a
// photo those of its user. Only the uploader may read a file that is not yet attached. Everybody may read an emoji.
func (m *Model) MayReadFile(a *Account, f *File, pos uint64) bool {
	switch {
	case f.IsPending(pos), f.scheduledItem != nil && (f.Message == nil || pos < f.Message.Index):
		return f.ownerAt(pos) == a
	case f.emoji:
		return true
	case f.Message == nil:
		return m.canSee(a, f.Owner, pos)
	case m.IsErased(f.Message, pos):
		return false
	case a.admin.at(pos) && f.Message.Author != a.UID &&
		m.reportedMessage(f.Message.Conversation, f.Message.Seq, pos) != nil:
		return true
	}
	v := m.Conversation(f.Message.Conversation)
	return v.showsMessagesTo(a, pos) && f.Message.Seq >= v.FirstReadableSeq(a, pos)
}

// checkFiles checks that a message that a server sends lists the attachments that it has at that moment.
func (s *Server) checkFiles(got *chat.Message, of *Message) {
	var list []chat.File
	if got.Files != nil {
		list = got.Files.List
	} else if of == nil || of.files == nil {
		return
	}
	if diff := s.differenceInStep(0, func(pos uint64) *difference {
		return listsDiffer(list, of.filesAt(pos), fileText)
	}); diff != nil {
		s.model.mismatch(ofAnswers, s.name+" returned a message with the wrong attachments", diff,
			"entry", s.model.entryText(got.Index))
	}
	if slices.ContainsFunc(list, func(f chat.File) bool { return f.State == chat.FileLost }) {
		s.model.observer.RecordMark(coverage.LostFileShown)
	}
}

// checkFilesIn calls checkFiles for every message in a reply.
func (s *Server) checkFilesIn(r *replica.Reply) {
	for i := 0; r.Thread != nil && i < len(r.Thread.Messages); i++ {
		s.checkFiles(&r.Thread.Messages[i], s.model.MessageOf(r.Thread.Messages[i].Index))
	}
	for i := 0; r.Found != nil && i < len(r.Found.Hits); i++ {
		s.checkFiles(&r.Found.Hits[i].Message, s.model.MessageOf(r.Found.Hits[i].Message.Index))
	}
}

// fileResponse is the content of a reply about one file.
type fileResponse struct {
	result chat.Result
	file   chat.File
}

// checkFileQuery checks the response to a query about one file. It returns false, leaving the check to the caller, for
// any other query or if the device itself must be rejected. Upload responses and reports of a lost file are sent after
// a wait, during which the device may have been closed.
func (s *Server) checkFileQuery(c Call, r *replica.Reply) bool {
	m := s.model
	d := s.model.devices[chat.DeviceID(c.Device)]
	pos := uint64(r.Pos.Index)
	got, want := fileResponse{r.Result, *cmp.Or(r.File, &chat.File{})}, fileResponse{}
	got.result.Code = chat.Code(r.Code)
	got.result.UID = 0
	uploader := cmp.Or(d, &Device{}).Account
	switch q := c.Query.(type) {
	case replica.MayUpload:
		if !q.ByOperator && !d.MayRead(pos) {
			return false
		}
		isAttempt := func(f *File) bool {
			return f.ownerAt(pos) == uploader && f.upload.Key == q.Key && f.file.Size == q.Size && f.IsPending(pos)
		}
		if firstMatch(m.files, isAttempt) == nil {
			_, daily := m.dailyUploadUsage(uploader, q.Size, pos, c.TimeAt(pos))
			// Cluster time advances between entries, so the daily limit may have been reset.
			if daily != got.result {
				_, daily = m.dailyUploadUsage(uploader, q.Size, pos, c.TimeAt(pos)+int64(c.Elapsed))
			}
			want.result = cmp.Or(m.checkUploadLimits(uploader, q.Size, pos), daily)
		}
	case replica.Upload:
		if !q.ByOperator && !d.MayRead(pos) && (d == nil || r.Code == d.errorCodeAt(pos)) {
			return false
		}
		u := chat.Upload{Owner: uploader.uid(), Key: q.Key, Size: q.Size, Sum: q.Sum,
			Name: q.Name[strings.LastIndex(q.Name, "/")+1:]}
		if f := m.pendingUpload(u, pos); f.State(pos) == chat.FileStored {
			want.file = f.At(pos)
		} else if want.result = m.reservationResult(u, pos); want.result.Code == chat.OK {
			want.result.Code = "no answer yet"
		}
	case replica.OpenFile:
		f := m.File(q.ID)
		switch state := f.State(pos); {
		case state == chat.FileLost && r.Code == string(chat.LostFile):
			want.result.Code = chat.LostFile
		case !d.MayRead(pos):
			return false
		case state == 0 || state == chat.FileReserved:
			want.result.Code = chat.NoSuchFile
		case !m.MayReadFile(d.Account, f, pos):
			m.observer.RecordMark(coverage.FileHidden)
			want.result.Code = chat.NoSuchFile
		default:
			want.file = f.At(pos)
		}
	default:
		return false
	}
	text := func(a *fileResponse) string {
		return join(m.resultText(a.result), valueIf(a.file.ID != 0, fileText(&a.file)))
	}
	if got != want || (r.Class == session.Applied) != (r.Code == "") {
		m.mismatch(ofAnswers, s.name+" responded to a file request differently from the chat model",
			knownDifference(got, want, text(&got), text(&want)),
			"query", m.queryText(d, c.Query, pos))
	}
	return true
}

// reservationResult returns the result of the entry at index if it tried to reserve this upload, and otherwise zero.
func (m *Model) reservationResult(u chat.Upload, index uint64) chat.Result {
	e := cmp.Or(m.entry(index), &appliedEntry{})
	c, reserves := e.command.(chat.ReserveFile)
	return valueIf(reserves && c.Upload == u, e.result)
}

// sendPostWithFiles sends a post, which may have attachments.
func (m *Model) sendPostWithFiles(e *Entry, p *Integration, c chat.Post) chat.Result {
	if c.Files == "" {
		return m.sendPost(e, p, c)
	}
	list, code := m.filesToAttach(p.Account, chat.Send{Body: c.Body, Files: c.Files}, nil)
	if code != chat.OK {
		return errorResult(code)
	}
	r := m.sendPost(e, p, c)
	if r.Code == chat.OK {
		m.attachFiles(list)
	}
	return r
}
