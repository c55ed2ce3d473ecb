package attachments

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/internal/transfer"
	"parley/realnet/wire"
)

// FilesServer returns the gRPC service through which clients upload and download files.
func (f *Service) FilesServer() wire.FilesServer { return fileService{files: f} }

// fileService implements the wire's Files. Until the replica has accepted its login, a stream is a stranger's: what it
// sends is small, comes soon, and counts against Limits.Buffers. So do the bytes that a client has not read yet.
type fileService struct {
	wire.UnimplementedFilesServer
	files *Service
}

const (
	headWithin   = 10 * time.Second // from the start of an upload to its first message
	mostFileHead = 16 << 10         // bytes of the first message of an upload or a download
	mostFilePart = 1 << 20          // bytes of data in a later one
)

// Upload implements the wire's Files.
func (fs fileService) Upload(stream grpc.BidiStreamingServer[wire.UploadPart, wire.UploadReply]) error {
	body := newUploadBody(fs.files.host, stream)
	head, err := body.head()
	if err != nil {
		return err
	}
	c, err := fs.files.clientOf(stream.Context(), head.GetDevice(), head.GetSecret())
	if err != nil {
		return err
	}
	return fs.files.answerUpload(stream, c, body.upload(head))
}

func (f *Service) answerUpload(
	stream grpc.BidiStreamingServer[wire.UploadPart, wire.UploadReply], c fileClient, u transfer.Upload,
) error {
	file, err := f.upload(stream.Context(), c, u, func() error { return stream.Send(&wire.UploadReply{}) })
	if err != nil {
		return stream.Send(&wire.UploadReply{Refusal: encodeRefusal(err)})
	}
	return stream.Send(&wire.UploadReply{File: wire.EncodeFile(&file)})
}

func (f *Service) clientOf(ctx context.Context, device, secret []byte) (c fileClient, err error) {
	if c.Device, c.Token, err = wire.DecodeDevice(device, secret); err != nil {
		return c, status.Error(codes.InvalidArgument, err.Error())
	}
	c.conn = f.host.ConnOf(ctx)
	return c, nil
}

// encodeRefusal rejects what no other attempt would change. Another server may have room, and another
// connection may be faster.
func encodeRefusal(err error) *wire.Reply {
	refusal, ok := errors.AsType[*transfer.Refusal](err)
	if !ok {
		refusal = &transfer.Refusal{Code: string(replica.Unavailable), Why: err.Error(), Again: true}
	}
	r := replica.Reply{Class: session.NotApplied, Code: refusal.Code, Why: refusal.Why}
	if !refusal.Again && r.Code != transfer.Stalled && r.Code != string(replica.NoSpace) {
		r.Class = session.Rejected
		r.Result = chat.Result{Code: chat.Code(r.Code), Label: refusal.Label}
	}
	return wire.EncodeReply(&r, "")
}

// uploadBody reads the parts of an upload. RecvMsg has no deadline and ends only with the handler, so another goroutine
// calls it. That receives one part while the one before is written.
type uploadBody struct {
	stream   grpc.ServerStream
	conn     Conn
	free     chan *wire.Part // to receive into; has room for all
	received chan *wire.Part // has room for all; closed after failed is set
	failed   error

	deadline *time.Timer
	current  *wire.Part
	data     []byte // of current, not read yet
	sum      []byte // has come last
}

const uploadParts = 2

func newUploadBody(h Host, stream grpc.ServerStream) *uploadBody {
	b := &uploadBody{stream: stream, conn: h.ConnOf(stream.Context()),
		free:     make(chan *wire.Part, uploadParts),
		received: make(chan *wire.Part, uploadParts),
		deadline: time.NewTimer(headWithin)}
	b.free <- &wire.Part{Frame: &wire.UploadPart{}, Most: mostFileHead}
	h.Go(func() {
		defer close(b.received)
		b.failed = b.receive()
	})
	return b
}

func (b *uploadBody) receive() error {
	ctx := b.stream.Context()
	for {
		select {
		case part := <-b.free:
			if err := b.stream.RecvMsg(part); err != nil {
				return err
			}
			b.conn.Consumed(part.Bytes)
			b.received <- part
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (b *uploadBody) next() (*wire.UploadPart, error) {
	select {
	case b.current = <-b.received:
	case <-b.deadline.C:
		return nil, os.ErrDeadlineExceeded
	case <-b.stream.Context().Done():
		return nil, b.stream.Context().Err()
	}
	switch {
	case b.current == nil && b.failed == io.EOF:
		return nil, badUpload("the upload ends without its SHA-256")
	case b.current == nil:
		return nil, b.failed
	case b.current.Err != nil:
		return nil, badUpload(b.current.Err.Error())
	}
	return b.current.Frame.(*wire.UploadPart), nil
}

func badUpload(why string) error { return &transfer.Refusal{Code: string(chat.BadFile), Why: why} }

// head takes the first part. No other is received before the first Read.
func (b *uploadBody) head() (*wire.UploadHead, error) {
	part, err := b.next()
	b.current = nil
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, status.Error(codes.DeadlineExceeded, "the head of the upload did not come")
	case err != nil:
		return nil, status.Error(codes.InvalidArgument, err.Error())
	case part.GetHead() == nil || len(part.GetData())+len(part.GetSum()) > 0:
		return nil, status.Error(codes.InvalidArgument,
			"the first part of an upload must hold its head, and nothing else")
	}
	return part.GetHead(), nil
}

func (b *uploadBody) upload(head *wire.UploadHead) transfer.Upload {
	return transfer.Upload{Key: head.GetKey(), Size: head.GetSize(), Name: head.GetName(), Body: b,
		SetDeadline: b.setDeadline,
		Sum:         func() []byte { return b.sum }, ForEmoji: head.GetForEmoji()}
}

func (b *uploadBody) setDeadline(at time.Time) error {
	b.deadline.Stop()
	if !at.IsZero() {
		b.deadline.Reset(time.Until(at))
	}
	return nil
}

func (b *uploadBody) Read(to []byte) (int, error) {
	for len(b.data) == 0 {
		if b.sum != nil {
			return 0, io.EOF
		}
		if b.current != nil {
			b.free <- b.current
		} else { // the first Read; none follows an error
			for range uploadParts {
				b.free <- &wire.Part{Frame: &wire.UploadPart{}, Most: mostFilePart + 64}
			}
		}
		part, err := b.next()
		if err != nil {
			return 0, err
		}
		b.data = part.GetData()
		if len(part.GetSum()) > 0 {
			b.sum = part.GetSum()
		} else if len(b.data) == 0 {
			return 0, badUpload("a part of the upload has neither data nor the SHA-256")
		}
	}
	n := copy(to, b.data)
	b.data = b.data[n:]
	return n, nil
}

// Download implements the wire's Files.
func (fs fileService) Download(r *wire.DownloadRequest, stream grpc.ServerStreamingServer[wire.DownloadPart]) error {
	if r.Size() > mostFileHead {
		return status.Errorf(codes.InvalidArgument, "a request of %d bytes, at most %d", r.Size(), mostFileHead)
	}
	ctx, stop := fs.files.untilStop(stream.Context())
	defer stop()
	c, err := fs.files.clientOf(ctx, r.GetDevice(), r.GetSecret())
	if err != nil {
		return err
	}
	c.conn.Consumed(r.Size())
	unwritten := &wire.Meter{Holds: c.conn.Hold}
	send := func(part *wire.DownloadPart) error {
		return stream.SendMsg(&wire.Metered{Frame: part, Meter: unwritten})
	}
	cut := newCutter(c.conn)
	defer cut.stop()
	return fs.files.answerDownload(ctx, c, r, send, cut.at)
}

// answerDownload sends the file and its bytes, or a refusal. setDeadline is that of a transfer.Download.
func (f *Service) answerDownload(
	ctx context.Context, c fileClient, r *wire.DownloadRequest, send func(*wire.DownloadPart) error,
	setDeadline func(time.Time) error,
) error {
	d, err := f.openAt(ctx, c, r)
	if err != nil {
		return send(&wire.DownloadPart{Refusal: encodeRefusal(err)})
	}
	defer d.Close()
	if err := send(&wire.DownloadPart{File: wire.EncodeFile(&d.File)}); err != nil {
		return err
	}
	d.SetDeadline = setDeadline
	err = SendParts(d, func(data []byte) error { return send(&wire.DownloadPart{Data: data}) })
	if errors.As(err, new(*transfer.Refusal)) {
		return send(&wire.DownloadPart{Refusal: encodeRefusal(err)})
	}
	return err
}

// openAt gives a download that is ready at the offset.
func (f *Service) openAt(ctx context.Context, c fileClient, r *wire.DownloadRequest) (*transfer.Download, error) {
	key, _ := chat.ParseFileKey(r.GetKey()) // no file has the id 0
	d, err := f.open(ctx, c, key.ID)
	if err != nil {
		return nil, err
	}
	switch offset := r.GetOffset(); {
	case d.File.Key() != key:
		err = &transfer.Refusal{Code: string(chat.NoSuchFile)}
	case offset < 0 || offset > d.File.Size:
		err = &transfer.Refusal{Code: string(chat.BadFile), Why: fmt.Sprintf("the file has %d bytes, and no offset %d",
			d.File.Size, offset)}
	default:
		_, _ = d.Seek(offset, io.SeekStart) // it is not negative
		err = d.Open()
	}
	if err != nil {
		_ = d.Close()
		return nil, err
	}
	return d, nil
}
