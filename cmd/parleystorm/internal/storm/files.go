//go:build linux

package storm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// The linearizability checker sees an attachment only as a line of message text. The test therefore records every
// acknowledged file, and compares each download and message with that record. This file has the users' operations, and
// file_copies.go inspects the servers' disks.

// sharedFile is an acknowledged upload that has been attached to a message.
type sharedFile struct {
	chat.File
	seed    uint64 // generates the file's content
	sender  *person
	message message

	state           atomic.Int32
	downloadedAtEnd atomic.Bool // set during the final read
}

// These are the states of a sharedFile. Only its sender changes the state.
const (
	fileAttached = iota
	fileDeleting // the Unsend command is in flight
	fileDeleted
)

func contentOf(seed uint64, size int64) []byte {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], seed)
	content := make([]byte, size)
	_, _ = rand.NewChaCha8(key).Read(content) // never fails
	return content
}

// isInDM reports whether the file is in a DM, where read access never changes.
func (f *sharedFile) isInDM() bool { return !chat.IsRoom(f.message.to) }

// fileWorkload runs concurrently with each user's chat workload. It is separate because
// a transfer can take seconds to fail over from an unresponsive server, and messages must not wait for that.
var fileWorkload = []operation{
	{"share", 10, (*person).shareRandomFiles},
	{"download", 12, (*person).downloadRandomFile},
	{"edit-shared", 1, func(p *person) bool {
		m, ok := p.messageWithFiles()
		return ok && p.do(chat.Edit{In: m.in, Seq: m.seq, Body: p.uniqueText()})
	}},
	{"take-back", 3, (*person).deleteSharedMessage},
	{"drop-upload", 1, func(p *person) bool { f := p.upload(); return f != nil && p.do(chat.DropFile{File: f.ID}) }},
}

const (
	maxFileThinking = 400 * time.Millisecond
	// maxShared limits each user's undeleted messages with attachments. The directories of former servers are kept, and
	// everything must fit on the disk.
	maxShared = 30
)

// handleFiles runs a user's file workload, on the same device as the chat workload.
func (p *person) handleFiles() {
	defer p.writers.Add(-1)
	p.work(p.fileWorkload, maxFileThinking)
}

// upload uploads a new file, retrying for as long as necessary. Most files are small, and some span several parts. It
// returns nil if the test has ended.
func (p *person) upload() *sharedFile {
	size := 1 + p.random.Int64N(1<<p.random.IntN(19))
	if p.random.IntN(40) == 0 {
		size += 1<<20 + p.random.Int64N(2<<20)
	}
	return p.uploadOfSize(size)
}

func (p *person) uploadOfSize(size int64) *sharedFile {
	f := &sharedFile{seed: p.random.Uint64(), sender: p}
	u := client.Upload{Name: p.uniqueText() + ".bin", Size: size, Content: bytes.NewReader(contentOf(f.seed, size)),
		Key: f.seed | 1}
	err := p.retryTransfer(func() (err error) {
		f.File, err = p.transport().Upload(p.ctx, u)
		return err
	})
	if err != nil || f.Name != u.Name || f.Size != size || f.State != chat.FileStored {
		p.failf("the upload of %q, %d bytes, gives %+v and the error %v", u.Name, size, f.File, err)
		return nil
	}
	if p.checkStored != nil {
		p.checkStored(f)
	}
	p.uploaded.Add(1)
	return f
}

// retryTransfer retries a transfer until it succeeds or fails permanently.
func (p *person) retryTransfer(transfer func() error) error {
	for {
		if err := transfer(); !p.isTransient(err) || !p.think(pollEvery) {
			return err
		}
	}
}

// isTransient reports whether a transfer's error can be explained by an injected fault.
func (t *team) isTransient(err error) bool {
	refusal, isRefusal := errors.AsType[*client.FileError](err)
	if isRefusal && refusal.Code == string(replica.NoSpace) {
		return t.majorityDiskFull.Load()
	}
	failure, isTemporary := errors.AsType[*client.NotAppliedError](err)
	if isTemporary && failure.Code == string(replica.NoSpace) {
		return t.someDiskFull.Load()
	}
	return isTemporary
}

func (p *person) shareRandomFiles() bool {
	if len(p.sentMessages) >= maxShared {
		p.deleteSharedMessage()
		return false
	}
	to := p.randomUser()
	if p.random.IntN(4) == 0 {
		to = p.room().Name
	}
	return p.share(to, 1+p.random.IntN(4)/3*p.random.IntN(3))
}

// share uploads count files and sends them in one message.
func (p *person) share(to string, count int) bool {
	var files []*sharedFile
	send := chat.Send{To: to, Body: p.uniqueText()}
	for range count {
		f := p.upload()
		if f == nil {
			return false
		}
		files = append(files, f)
		send = client.Attach(send, f.File)
	}
	r := p.request(client.Request{Command: send})
	if code := chat.Code(r.Code); code == chat.NoSuchFile || code == chat.BadFile {
		p.failf("a message with the acknowledged files %v is refused with %s", send.Files.List(), code)
	}
	if r.Code != "" { // the checker decides whether the rejection is valid
		for _, f := range files {
			p.do(chat.DropFile{File: f.ID})
		}
		return false
	}
	m := message{chat.Where{ID: r.Result.Conversation}, r.Result.Seq, to}
	for _, f := range files {
		f.message = m
	}
	p.sentMessages = append(p.sentMessages, m)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sharedFiles = append(p.sharedFiles, files...)
	p.filesAt[messageKey{m.in.ID, m.seq}] = files
	return true
}

func (p *person) messageWithFiles() (m message, ok bool) { return p.message(), len(p.sentMessages) > 0 }

func (t *team) filesOf(at messageKey) []*sharedFile {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.filesAt[at]
}

// filesInState returns the shared files that are in the given state, oldest first.
func (t *team) filesInState(fate int32) []*sharedFile {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(t.sharedFiles), func(f *sharedFile) bool { return f.state.Load() != fate })
}

func (p *person) deleteSharedMessage() bool {
	m, ok := p.messageWithFiles()
	if !ok {
		return false
	}
	decide := func(fate int32) {
		for _, f := range p.filesOf(messageKey{m.in.ID, m.seq}) {
			f.state.Store(fate)
		}
	}
	// If the Unsend is rejected, the message is kept permanently.
	p.sentMessages = slices.DeleteFunc(p.sentMessages, func(other message) bool { return other == m })
	decide(fileDeleting)
	if !p.do(chat.Unsend{In: m.in, Seq: m.seq}) {
		decide(fileAttached)
		return false
	}
	decide(fileDeleted)
	return true
}

// downloadRandomFile downloads a random file, which may be deleted or inaccessible to this user.
func (p *person) downloadRandomFile() bool {
	p.mu.Lock()
	list := p.sharedFiles // append-only, so safe to read without the lock
	p.mu.Unlock()
	if p.random.IntN(2) == 0 {
		list = list[max(0, len(list)-10):]
	}
	return len(list) > 0 && p.download(list[p.random.IntN(len(list))])
}

// download downloads a file and verifies its content or, if the download is rejected, that the rejection is correct. It
// reports whether the user got the file. It is safe to call from any goroutine.
func (p *person) download(f *sharedFile) bool {
	wasTakenBack := f.state.Load() == fileDeleted
	var got bytes.Buffer
	err := p.retryTransfer(func() error {
		got.Reset()
		_, err := p.transport().Download(p.ctx, client.Download{File: f.Key(), To: &got, Size: f.Size})
		return err
	})
	if wrong := f.checkDownload(p.name, wasTakenBack, got.Bytes(), err); wrong != nil {
		p.failf("the download of file %d, which %s has sent to %s, %w", f.ID, f.sender.name, f.message.to, wrong)
		return false
	}
	return err == nil
}

func (f *sharedFile) checkDownload(reader string, wasTakenBack bool, got []byte, err error) error {
	party := reader == f.sender.name || reader == f.message.to
	if refusal, ok := errors.AsType[*client.FileError](err); ok && refusal.Code == string(chat.NoSuchFile) {
		if f.isInDM() && party && f.state.Load() == fileAttached {
			return fmt.Errorf("is refused with %s", refusal.Code)
		}
		return nil
	}
	switch {
	case errors.Is(err, client.ErrChecksumMismatch), err == nil && !bytes.Equal(got, contentOf(f.seed, f.Size)):
		return errors.New("has other bytes than were uploaded")
	case err != nil:
		return fmt.Errorf("fails: %w", err)
	case wasTakenBack:
		return errors.New("works after its message was taken back")
	case f.isInDM() && !party:
		return errors.New("works for somebody else")
	}
	return nil
}

// checkFiles verifies that a message has the attachments that it was sent with, and downloads those that no user has
// downloaded in the final read yet. All writes must have finished.
func (p *person) checkFiles(in chat.ConversationID, m *chat.Message) {
	var got, want []chat.File
	if m.Files != nil {
		got = m.Files.List
	}
	files := slices.DeleteFunc(slices.Clone(p.filesOf(messageKey{in, m.Seq})), func(f *sharedFile) bool {
		return f.state.Load() != fileAttached
	})
	for _, f := range files {
		want = append(want, f.File)
	}
	if !slices.Equal(got, want) {
		p.failf("message %d of conversation %d has the files\n  %+v\nand acknowledged were\n  %+v",
			m.Seq, in, got, want)
		return
	}
	for _, f := range files {
		if !f.downloadedAtEnd.Swap(true) && !p.download(f) {
			p.failf("file %d is refused, although its message can be read", f.ID)
		}
		p.finalReadProgress.Add(1)
	}
}
