package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"slices"

	"google.golang.org/grpc"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/wire"
)

// Upload describes a file to upload.
type Upload struct {
	Name    string // servers normalise it with chat.SanitizeFileName
	Size    int64
	Content io.ReaderAt // read again for each server that is tried

	// Key is an idempotency key. If it is 0, a random key is generated. Uploads with the same key, name and content
	// return the same file until that file is attached to a message.
	Key uint64

	// Progress, if set, is called on the caller's goroutine with the number of bytes sent. The count restarts at 0 when
	// the upload moves to another server.
	Progress func(sent int64)

	// ForEmoji marks the file as an image for chat.AddEmoji, in which case Name is the emoji's name. The server rejects
	// a name that is invalid or belongs to a standard emoji. The content must be a complete PNG, GIF, JPEG or WebP
	// image within chat.MaxEmojiBytes and chat.MaxEmojiSide.
	ForEmoji bool
}

// Download describes a file to download.
type Download struct {
	File chat.FileKey
	To   io.Writer // receives each byte once, in order
	// Size is optional. It extends the timeout, because a server may first have to fetch a large file from a peer.
	Size int64

	// Progress, if set, is called on the caller's goroutine with the number of bytes written.
	Progress func(written int64)
}

// FileError reports that a server rejected an upload or a download.
type FileError struct {
	// Code is an error code such as E_EMPTY, E_TOO_LARGE, E_QUOTA, E_NO_SPACE, E_BUCKET, E_NO_SUCH_FILE, E_FILE_LOST,
	// E_OLDER_SERVER or E_NO_SESSION.
	Code  string
	Label string // the limit that was reached, such as "max-file=100MiB"
	Why   string // the server's reason, if it gave one

	scope errorScope
}

// errorScope says whether a FileError applies to the whole cluster, to one server, or only temporarily.
type errorScope uint8

const (
	scopeCluster   errorScope = iota
	scopeServer               // another server may accept the transfer
	scopeTemporary            // the same server may accept a retry
)

func (e *FileError) Error() string {
	if more := cmp.Or(e.Why, e.Label); more != "" {
		return fmt.Sprintf("file refused: %s (%s)", e.Code, more)
	}
	return "file refused: " + e.Code
}

func fileErrorOf(r *wire.Reply) *FileError {
	e := &FileError{Code: r.GetCode(), Label: r.GetResult().GetLabel(), Why: r.GetWhy()}
	switch {
	case r.GetClass() == wire.Class_CLASS_REJECTED,
		slices.Contains([]string{string(replica.OlderServer), string(session.NoSession), string(chat.Fenced)}, e.Code):
	case e.Code == string(replica.NoSpace), e.Code == string(replica.BucketFailed):
		e.scope = scopeServer
	default:
		e.scope = scopeTemporary
	}
	return e
}

var (
	// ErrFileChanged means that the content of an upload was shorter than its size, or differed when it was read again.
	// If the content has a Stat method, as *os.File does, a change of size or modification time also causes this error.
	ErrFileChanged = errors.New("the file changed while it was uploaded")
	// ErrChecksumMismatch means that the downloaded data doesn't match the requested SHA-256. The caller must discard
	// it.
	ErrChecksumMismatch = errors.New("the download does not match the file's SHA-256")
)

// Upload stores a file and returns once it is as durable as a message. Use the file within a day, by passing it to
// Attach or in a chat.SetPhoto. If the server fails, the upload restarts on another one.
//
// If the cluster rejects the upload, the error is a *FileError. Size and quota are checked before any content is read.
// A *NotAppliedError means that the upload made no progress on any server for Config.Timeout. Only ctx limits the total
// time.
func (c *Client) Upload(ctx context.Context, u Upload) (chat.File, error) {
	for u.Key == 0 {
		var b [8]byte
		_, _ = rand.Read(b[:]) // rand.Read never fails
		u.Key = binary.LittleEndian.Uint64(b[:])
	}
	up := &uploadState{Upload: u, version: versionOf(u.Content)}
	err := (&transfer{client: c, size: u.Size, progress: u.Progress}).run(ctx, up.runAttempt)
	return up.stored, err
}

// uploadState is the state of an upload in progress.
type uploadState struct {
	Upload
	sum     []byte // SHA-256 of the content; nil until an attempt has read all of it
	stored  chat.File
	version contentVersion // version of the content when the upload began
}

// contentVersion detects that a file was modified. It is zero for content that has no Stat method.
type contentVersion struct{ size, modifiedNs int64 }

func versionOf(content io.ReaderAt) contentVersion {
	if f, ok := content.(interface{ Stat() (fs.FileInfo, error) }); ok {
		if info, err := f.Stat(); err == nil {
			return contentVersion{info.Size(), info.ModTime().UnixNano()}
		}
	}
	return contentVersion{}
}

type uploadStream = grpc.BidiStreamingClient[wire.UploadPart, wire.UploadReply]

func (u *uploadState) runAttempt(ctx context.Context, a *transferAttempt) error {
	stream, err := wire.NewFilesClient(a.conn).Upload(ctx)
	if err != nil {
		return err
	}
	a.countReceivedBytes(stream)
	cfg := &a.client.cfg
	head := &wire.UploadHead{Device: cfg.Device[:], Secret: cfg.Secret[:], Key: u.Key,
		Name: chat.SanitizeFileName(u.Name), Size: u.Size,
		ForEmoji: u.ForEmoji}
	// After io.EOF from Send, the next Recv returns the real error.
	if err := stream.Send(&wire.UploadPart{Head: head}); err != nil && err != io.EOF {
		return err
	}
	if _, err := uploadReply(stream); err != nil {
		return err
	}
	if err := u.send(a, stream); err != nil && err != io.EOF {
		return err
	}
	w, err := uploadReply(stream)
	if err != nil {
		return err
	}
	file, err := wire.DecodeFile(w)
	switch {
	case err != nil:
		return err
	case !bytes.Equal(file.Sum[:], u.sum):
		return fmt.Errorf("it has stored file %v, which has other bytes", file.Key())
	}
	u.stored = file
	return nil
}

func uploadReply(stream uploadStream) (*wire.File, error) {
	r, err := stream.Recv()
	if r.GetRefusal() != nil {
		return nil, fileErrorOf(r.GetRefusal())
	}
	return r.GetFile(), err
}

// send streams the content, followed by its SHA-256.
func (u *uploadState) send(a *transferAttempt, stream uploadStream) error {
	h := sha256.New()
	buffer := make([]byte, min(wire.PartSize, max(u.Size, 0)))
	for at := int64(0); at < u.Size; {
		a.recordProgress(at)
		part := buffer[:min(wire.PartSize, u.Size-at)]
		if err := a.runLocalIO(func() error { return u.read(part, at) }); err != nil {
			return err
		}
		h.Write(part)
		// Send encodes the part before it returns, so the buffer can be reused.
		if err := stream.Send(&wire.UploadPart{Data: part}); err != nil {
			return err
		}
		at += int64(len(part))
	}
	a.recordProgress(u.Size)
	sum := h.Sum(nil)
	// If the content has changed, withhold the checksum so that the server discards the upload.
	if (u.sum != nil && !bytes.Equal(sum, u.sum)) || versionOf(u.Content) != u.version {
		return finalError{ErrFileChanged}
	}
	u.sum = sum
	if err := stream.Send(&wire.UploadPart{Sum: sum}); err != nil {
		return err
	}
	return stream.CloseSend()
}

func (u *uploadState) read(part []byte, at int64) error {
	switch n, err := u.Content.ReadAt(part, at); {
	case n == len(part):
		return nil
	case err == io.EOF:
		return ErrFileChanged
	default:
		return fmt.Errorf("read the upload: %w", err)
	}
}

// Attach returns message with the uploaded files attached, up to chat.MaxFiles. It appends one line per file to the
// body, which may be empty.
func Attach(message chat.Send, files ...chat.File) chat.Send {
	ids := message.Files.List()
	for _, f := range files {
		ids = append(ids, f.ID)
		message.Body = chat.WithFiles(message.Body, f.Name)
	}
	message.Files = chat.FileIDsOf(ids...)
	return message
}

// Download writes a file's content to d.To and verifies its SHA-256 at the end. If the server fails, the download
// resumes on another one at the same offset. It returns the same errors as Upload, or ErrChecksumMismatch. After any
// error, part of the file may have been written.
func (c *Client) Download(ctx context.Context, d Download) (chat.File, error) {
	down := &downloadState{Download: d, hash: sha256.New()}
	if err := (&transfer{client: c, size: d.Size, progress: d.Progress}).run(ctx, down.runAttempt); err != nil {
		return chat.File{}, err
	}
	if [sha256.Size]byte(down.hash.Sum(nil)) != d.File.Sum {
		return chat.File{}, ErrChecksumMismatch
	}
	return down.file, nil
}

// downloadState is the state of a download in progress.
type downloadState struct {
	Download
	file    chat.File
	hash    hash.Hash // running SHA-256 of the bytes written
	written int64
}

func (d *downloadState) runAttempt(ctx context.Context, a *transferAttempt) error {
	cfg := &a.client.cfg
	stream, err := wire.NewFilesClient(a.conn).Download(ctx,
		&wire.DownloadRequest{Device: cfg.Device[:], Secret: cfg.Secret[:], Key: d.File.String(), Offset: d.written})
	if err != nil {
		return err
	}
	a.countReceivedBytes(stream)
	part := &wire.DownloadPart{}
	in := &wire.Part{Frame: part, MaxBytes: wire.MaxServerFrame}
	for described := false; !described || d.written < d.file.Size; described = true {
		err := stream.RecvMsg(in)
		switch {
		case err != nil || in.Err != nil:
			return cmp.Or(err, in.Err)
		case part.GetRefusal() != nil:
			return fileErrorOf(part.GetRefusal())
		case !described:
			if d.file, err = wire.DecodeFile(part.GetFile()); err != nil {
				return err
			}
		}
		if err := d.write(a, part.GetData()); err != nil {
			return err
		}
	}
	return nil
}

func (d *downloadState) write(a *transferAttempt, data []byte) error {
	switch {
	case d.file.Key() != d.File || d.written+int64(len(data)) > d.file.Size:
		return fmt.Errorf("it sends something other than file %v", d.File)
	case len(data) == 0:
		return nil
	}
	err := a.runLocalIO(func() error {
		if _, err := d.To.Write(data); err != nil {
			return fmt.Errorf("write the download: %w", err)
		}
		return nil
	})
	if err == nil {
		d.hash.Write(data)
		d.written += int64(len(data))
		a.recordProgress(d.written)
	}
	return err
}

// LargestFile returns the maximum file size in bytes, as last announced by a server. If that server doesn't support
// files, the error is a *FileError.
func (c *Client) LargestFile(ctx context.Context) (int64, error) {
	if err := c.awaitHello(ctx); err != nil {
		return 0, err
	}
	h := inspect(c, func(c *Client) *wire.ServerHello { return c.hello })
	return h.GetMaxFile(), nil
}
