package replica

import (
	"parley/core/chat"
	"parley/core/replica/internal/files"
)

// This file has the queries for file uploads and downloads, which any replica accepts. Clients can't send them. Only
// the server's own I/O code does, because the replica trusts it to have received and verified the bytes. Each call
// names the device of the user who is transferring the file. A transfer can outlast a call, so each query may be
// retried, and E_BUSY asks for a retry.

// MayUpload asks whether an upload would be accepted, before any data is sent. In the responses to MayUpload and
// OpenFile, Result.UID identifies the caller.
type MayUpload struct {
	// Key is the idempotency key that the client has chosen for the upload.
	Key       uint64
	Size      int64
	Receiving int64 // bytes that other uploads at this server have yet to write

	// ByOperator is true if the upload is part of an operator's import and so needs no device.
	ByOperator bool
}

// Upload reports that the shell has received and synced a file. The response, Reply.File, is sent once the cluster has
// stored the file.
type Upload struct {
	// Key is a random idempotency key chosen by the client. Uploads with the same key, name and contents yield the same
	// file on any server.
	Key uint64
	// Temp identifies the temporary file that holds the upload. A StoreUpload job turns it into this server's copy.
	Temp uint64

	Size          int64
	Sum           [32]byte
	Name          string // as given by the client; the replica sanitises it
	Type          string
	Width, Height uint32

	ByOperator bool // the upload is part of an import and needs no device
}

// OpenFile asks for a file that the user may read. The response, Reply.File, is sent once this server has a local copy.
type OpenFile struct {
	ID chat.FileID
	// Describe asks for the file's metadata immediately, without waiting for a local copy of its contents.
	Describe bool

	// ByOperator is true for an operator's request, which needs no device and may open any file.
	ByOperator bool
}

// SurveyFiles asks for the files with IDs above After that are lost, or that some member is not known to hold. It needs
// no device.
type SurveyFiles struct {
	After chat.FileID
	Limit int
}

// FileSurvey is the response to SurveyFiles. List is one page of files, and More is true if others follow.
type FileSurvey = files.FileSurvey

// SurveyedFile is a chat.File with the members that have recently reported having it (Holders) or not having it
// (Lackers). The other members have not reported.
type SurveyedFile = files.SurveyedFile

// BucketFailed means that an upload or download failed because of a problem with the S3 bucket.
// `Reply.Why` contains the reason.
// Not applied: try again later. Operators can see the error in `parleyd status`.
const BucketFailed Code = "E_BUCKET"

func (MayUpload) fromShell()                           {}
func (MayUpload) price(*Machine) (messages, bytes int) { return 0, 0 }

func (Upload) fromShell()                           {}
func (Upload) price(*Machine) (messages, bytes int) { return 0, 0 }

func (OpenFile) fromShell()                           {}
func (OpenFile) price(*Machine) (messages, bytes int) { return 0, 0 }

func (SurveyFiles) fromShell()                           {}
func (SurveyFiles) price(*Machine) (messages, bytes int) { return 0, 0 }

// canServeFiles reports whether a query about attachments can be served now. If not, it responds with an error.
func (m *Machine) canServeFiles(a asking) bool {
	isReady := m.files.Prepare(m.filesHost())
	if !isReady {
		m.refuseFor(a.call, Busy, busyAfter, a.out)
	}
	return isReady
}

func (q MayUpload) answer(m *Machine, a asking) {
	if m.canServeFiles(a) {
		h := m.filesHost()
		h.Respond(a.call, m.files.MayUpload(h, a.uid, q.Key, q.Size, q.Receiving))
	}
}

func (q Upload) answer(m *Machine, a asking) {
	if !m.canServeFiles(a) {
		return
	}
	wants := chat.ReserveFile{
		Owner: a.uid, Key: q.Key, Size: q.Size, Sum: q.Sum, Name: chat.SanitizeFileName(q.Name),
		Type: q.Type, Width: q.Width, Height: q.Height,
	}
	m.files.Upload(m.filesHost(), new(*a.call), wants, q.Temp)
}

func (q OpenFile) answer(m *Machine, a asking) {
	if !m.canServeFiles(a) {
		return
	}
	switch f := m.chat.Files().ByID(q.ID); {
	case f == nil || f.State == chat.FileReserved || (!q.ByOperator && !m.chat.Files().MayRead(a.uid, q.ID)):
		m.rejectQuery(a.call, chat.NoSuchFile, a.out)
	case m.files.Open(m.filesHost(), f) || q.Describe:
		m.respondNow(a, Reply{File: new(f.File), Result: chat.Result{UID: a.uid}})
	default:
		m.files.Download(m.filesHost(), new(*a.call), q.ID)
	}
}

func (q SurveyFiles) answer(m *Machine, a asking) {
	if m.canServeFiles(a) {
		m.respondNow(a, Reply{Survey: m.files.Survey(m.filesHost(), q.After, clampPage(q.Limit, 100, 1000))})
	}
}
