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

// Upload is a file that is to be stored.
type Upload struct {
	Name    string // the servers apply chat.FileName
	Size    int64
	Content io.ReaderAt // it is read again for each server that is tried

	// Key names the upload; 0: one is drawn. Uploads with the same key, name and bytes give the same file, until a
	// message names it.
	Key uint64

	// Progress, if set, is told how many bytes have left, on the caller's goroutine. It begins at 0 again
	// with another server.
	Progress func(sent int64)

	// ForEmoji says that the file is for a chat.AddEmoji, and Name is the emoji's. The server then refuses a name that
	// is not valid or belongs to a standard emoji, and anything but a whole PNG, GIF, JPEG or WebP within
	// chat.MaxEmojiBytes and chat.MaxEmojiSide.
	ForEmoji bool
}

// Download is a file that is to be read.
type Download struct {
	File chat.FileKey
	To   io.Writer // gets each byte once, in order
	Size int64     // optional: a server gets more time to fetch a large file that it lacks

	// Progress, if set, is told how many bytes were written, on the caller's goroutine.
	Progress func(written int64)
}

// FileError is the refusal of an upload or a download.
type FileError struct {
	// E_EMPTY, E_TOO_LARGE, E_QUOTA, E_NO_SPACE, E_BUCKET, E_NO_SUCH_FILE, E_FILE_LOST, E_OLDER_SERVER, E_NO_SESSION …
	Code  string
	Label string // the limit that was reached, such as "max-file=100MiB"
	Why   string // the server's reason, if it gave one

	scope refusalScope
}

// refusalScope says for whom a refusal speaks.
type refusalScope uint8

const (
	ofCluster refusalScope = iota
	ofServer               // the others may take the file
	ofMoment               // the same server may take it soon
)

func (e *FileError) Error() string {
	if more := cmp.Or(e.Why, e.Label); more != "" {
		return fmt.Sprintf("file refused: %s (%s)", e.Code, more)
	}
	return "file refused: " + e.Code
}

func refusalOf(r *wire.Reply) *FileError {
	e := &FileError{Code: r.GetCode(), Label: r.GetResult().GetLabel(), Why: r.GetWhy()}
	switch {
	case r.GetClass() == wire.Class_CLASS_REJECTED,
		slices.Contains([]string{string(replica.OlderServer), string(session.NoSession), string(chat.Fenced)}, e.Code):
	case e.Code == string(replica.NoSpace), e.Code == string(replica.BucketFailed):
		e.scope = ofServer
	default:
		e.scope = ofMoment
	}
	return e
}

var (
	// ErrFileChanged says that the content of an upload ended before its size, or had other bytes when it was read
	// again. If the content has a Stat method, as an *os.File has, a new size or time of modification also counts.
	ErrFileChanged = errors.New("the file changed while it was uploaded")
	// ErrWrongBytes says that a download does not have the SHA-256 that was asked for. Discard what was written.
	ErrWrongBytes = errors.New("the downloaded bytes have another SHA-256 than the file")
)

// Upload stores a file, and returns when it is as safe as a message. Name it in a message with Attach, or in a
// chat.SetPhoto, within a day. If the server fails, the upload starts again at another.
//
// A refusal is a *FileError; size and quota are refused before a byte is read. A *NotAppliedError says that no server
// has brought the upload further for Config.Timeout. Only ctx limits the whole time.
func (c *Client) Upload(ctx context.Context, u Upload) (chat.File, error) {
	for u.Key == 0 {
		var b [8]byte
		_, _ = rand.Read(b[:]) // never fails
		u.Key = binary.LittleEndian.Uint64(b[:])
	}
	up := &uploading{Upload: u, version: versionOf(u.Content)}
	err := (&transfer{client: c, size: u.Size, progress: u.Progress}).run(ctx, up.try)
	return up.stored, err
}

// uploading is an upload under way.
type uploading struct {
	Upload
	sum     []byte // nil until an attempt has read all
	stored  chat.File
	version contentVersion // when the upload began
}

// contentVersion changes when a file is written to. It is zero for content that cannot tell.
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

func (u *uploading) try(ctx context.Context, a *attempt) error {
	stream, err := wire.NewFilesClient(a.conn).Upload(ctx)
	if err != nil {
		return err
	}
	a.opened(stream)
	cfg := &a.client.cfg
	head := &wire.UploadHead{Device: cfg.Device[:], Secret: cfg.Secret[:], Key: u.Key,
		Name: chat.FileName(u.Name), Size: u.Size,
		ForEmoji: u.ForEmoji}
	if err := stream.Send(&wire.UploadPart{Head: head}); err != nil && err != io.EOF { // after EOF, Recv tells why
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
		return nil, refusalOf(r.GetRefusal())
	}
	return r.GetFile(), err
}

// send sends the bytes and their sum.
func (u *uploading) send(a *attempt, stream uploadStream) error {
	h := sha256.New()
	buffer := make([]byte, min(wire.PartSize, max(u.Size, 0)))
	for at := int64(0); at < u.Size; {
		a.reached(at)
		part := buffer[:min(wire.PartSize, u.Size-at)]
		if err := a.whileLocal(func() error { return u.read(part, at) }); err != nil {
			return err
		}
		h.Write(part)
		if err := stream.Send(&wire.UploadPart{Data: part}); err != nil { // it has been encoded when this returns
			return err
		}
		at += int64(len(part))
	}
	a.reached(u.Size)
	sum := h.Sum(nil)
	// without the sum, the server keeps nothing
	if (u.sum != nil && !bytes.Equal(sum, u.sum)) || versionOf(u.Content) != u.version {
		return finalError{ErrFileChanged}
	}
	u.sum = sum
	if err := stream.Send(&wire.UploadPart{Sum: sum}); err != nil {
		return err
	}
	return stream.CloseSend()
}

func (u *uploading) read(part []byte, at int64) error {
	switch n, err := u.Content.ReadAt(part, at); {
	case n == len(part):
		return nil
	case err == io.EOF:
		return ErrFileChanged
	default:
		return fmt.Errorf("read the upload: %w", err)
	}
}

// Attach makes a message name uploaded files, at most chat.MaxFiles. The body, which may be empty, gets a
// line for each.
func Attach(message chat.Send, files ...chat.File) chat.Send {
	ids := message.Files.List()
	for _, f := range files {
		ids = append(ids, f.ID)
		message.Body = chat.WithFiles(message.Body, f.Name)
	}
	message.Files = chat.FileIDsOf(ids...)
	return message
}

// Download writes a file's bytes, and checks their SHA-256 at the end. If the server fails, it goes on at another from
// where it was. Errors are those of Upload, and ErrWrongBytes. After any of them, a part of the file may have been
// written.
func (c *Client) Download(ctx context.Context, d Download) (chat.File, error) {
	down := &downloading{Download: d, hash: sha256.New()}
	if err := (&transfer{client: c, size: d.Size, progress: d.Progress}).run(ctx, down.try); err != nil {
		return chat.File{}, err
	}
	if [sha256.Size]byte(down.hash.Sum(nil)) != d.File.Sum {
		return chat.File{}, ErrWrongBytes
	}
	return down.file, nil
}

// downloading is a download under way.
type downloading struct {
	Download
	file    chat.File
	hash    hash.Hash // of what was written
	written int64
}

func (d *downloading) try(ctx context.Context, a *attempt) error {
	cfg := &a.client.cfg
	stream, err := wire.NewFilesClient(a.conn).Download(ctx,
		&wire.DownloadRequest{Device: cfg.Device[:], Secret: cfg.Secret[:], Key: d.File.String(), Offset: d.written})
	if err != nil {
		return err
	}
	a.opened(stream)
	part := &wire.DownloadPart{}
	in := &wire.Part{Frame: part, Most: wire.MaxServerFrame}
	for described := false; !described || d.written < d.file.Size; described = true {
		err := stream.RecvMsg(in)
		switch {
		case err != nil || in.Err != nil:
			return cmp.Or(err, in.Err)
		case part.GetRefusal() != nil:
			return refusalOf(part.GetRefusal())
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

func (d *downloading) write(a *attempt, data []byte) error {
	switch {
	case d.file.Key() != d.File || d.written+int64(len(data)) > d.file.Size:
		return fmt.Errorf("it sends something other than file %v", d.File)
	case len(data) == 0:
		return nil
	}
	err := a.whileLocal(func() error {
		if _, err := d.To.Write(data); err != nil {
			return fmt.Errorf("write the download: %w", err)
		}
		return nil
	})
	if err == nil {
		d.hash.Write(data)
		d.written += int64(len(data))
		a.reached(d.written)
	}
	return err
}

// LargestFile is how many bytes a file may have, as a server has said last. If it takes no files, the
// error is a *FileError.
func (c *Client) LargestFile(ctx context.Context) (int64, error) {
	if err := c.awaitHello(ctx); err != nil {
		return 0, err
	}
	h := inspect(c, func(c *Client) *wire.ServerHello { return c.hello })
	if h.GetMaxFile() <= 0 {
		return 0, noFilesAt(h)
	}
	return h.GetMaxFile(), nil
}

// noFilesAt says why a server that has said this hello takes no files.
func noFilesAt(h *wire.ServerHello) *FileError {
	why := "files need feature level 7, which waits for parleyd upgrade on one of the servers"
	if h.GetLevel() < uint32(chat.Teams) {
		why = fmt.Sprintf(
			"n%d runs an older version, without files: upgrade it first; new features then wait for parleyd upgrade",
			h.GetId(),
		)
	}
	return &FileError{Code: string(replica.OlderServer), Why: why}
}
