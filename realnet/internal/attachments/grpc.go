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
func (s *Service) FilesServer() wire.FilesServer { return filesServer{service: s} }

// filesServer implements wire.FilesServer. A stream is unauthenticated until the replica accepts its credentials, so
// its first message must be small and arrive promptly, and counts against realnet.Limits.Buffers. Data that the client
// has not read yet counts against that limit too.
type filesServer struct {
	wire.UnimplementedFilesServer
	service *Service
}

const (
	headTimeout  = 10 * time.Second // from the start of an upload to its first message
	maxHeadBytes = 16 << 10         // the first message of an upload or a download
	maxPartBytes = 1 << 20          // the data in each later message
)

// Upload implements wire.FilesServer.
func (s filesServer) Upload(stream grpc.BidiStreamingServer[wire.UploadPart, wire.UploadReply]) error {
	body := newUploadBody(s.service.host, stream)
	head, err := body.readHeader()
	if err != nil {
		return err
	}
	c, err := s.service.requesterOf(stream.Context(), head.GetDevice(), head.GetSecret())
	if err != nil {
		return err
	}
	return s.service.serveUpload(stream, c, body.upload(head))
}

// serveUpload performs an upload. It sends an empty response when the client may send the data, and then the stored
// file or an error.
func (s *Service) serveUpload(
	stream grpc.BidiStreamingServer[wire.UploadPart, wire.UploadReply], c requester, u transfer.Upload,
) error {
	file, err := s.upload(stream.Context(), c, u, func() error { return stream.Send(&wire.UploadReply{}) })
	if err != nil {
		return stream.Send(&wire.UploadReply{Refusal: encodeError(err)})
	}
	return stream.Send(&wire.UploadReply{File: wire.EncodeFile(&file)})
}

func (s *Service) requesterOf(ctx context.Context, device, secret []byte) (c requester, err error) {
	if c.Device, c.Token, err = wire.DecodeDevice(device, secret); err != nil {
		return c, status.Error(codes.InvalidArgument, err.Error())
	}
	c.conn = s.host.ConnOf(ctx)
	return c, nil
}

// encodeError converts a transfer's error to a response. The response is a final rejection only if no retry could
// succeed. A full disk or a stalled transfer is not final, because another server may have space and another connection
// may be faster.
func encodeError(err error) *wire.Reply {
	refusal, ok := errors.AsType[*transfer.Rejection](err)
	if !ok {
		refusal = &transfer.Rejection{Code: string(replica.Unavailable), Reason: err.Error(), Retryable: true}
	}
	r := replica.Reply{Class: session.NotApplied, Code: refusal.Code, Why: refusal.Reason}
	if !refusal.Retryable && r.Code != transfer.Stalled && r.Code != string(replica.NoSpace) {
		r.Class = session.Rejected
		r.Result = chat.Result{Code: chat.Code(r.Code), Label: refusal.ExceededLimit}
	}
	return wire.EncodeReply(&r, "")
}

// uploadBody is an io.Reader over the messages of an upload stream. RecvMsg has no deadline and blocks until the
// handler returns, so a separate goroutine calls it. With two buffers, that goroutine receives one part while the
// previous one is being written.
type uploadBody struct {
	stream      grpc.ServerStream
	conn        Conn
	freeBuffers chan *wire.Part // empty buffers; sending never blocks
	received    chan *wire.Part // filled buffers; sending never blocks; closed after recvErr is set
	recvErr     error

	deadline *time.Timer
	current  *wire.Part
	data     []byte // the unread data of current
	sum      []byte // the client's SHA-256, from the last message
}

const uploadBuffers = 2

func newUploadBody(h Host, stream grpc.ServerStream) *uploadBody {
	b := &uploadBody{stream: stream, conn: h.ConnOf(stream.Context()),
		freeBuffers: make(chan *wire.Part, uploadBuffers),
		received:    make(chan *wire.Part, uploadBuffers),
		deadline:    time.NewTimer(headTimeout)}
	b.freeBuffers <- &wire.Part{Frame: &wire.UploadPart{}, MaxBytes: maxHeadBytes}
	h.Go(func() {
		defer close(b.received)
		b.recvErr = b.receive()
	})
	return b
}

func (b *uploadBody) receive() error {
	ctx := b.stream.Context()
	for {
		select {
		case part := <-b.freeBuffers:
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

// next waits for the next message, until the deadline.
func (b *uploadBody) next() (*wire.UploadPart, error) {
	select {
	case b.current = <-b.received:
	case <-b.deadline.C:
		return nil, os.ErrDeadlineExceeded
	case <-b.stream.Context().Done():
		return nil, b.stream.Context().Err()
	}
	switch {
	case b.current == nil && b.recvErr == io.EOF:
		return nil, badUpload("the upload ends without its SHA-256")
	case b.current == nil:
		return nil, b.recvErr
	case b.current.Err != nil:
		return nil, badUpload(b.current.Err.Error())
	}
	return b.current.Frame.(*wire.UploadPart), nil
}

func badUpload(why string) error { return &transfer.Rejection{Code: string(chat.BadFile), Reason: why} }

// readHeader returns the first message. No further message is received before the first Read.
func (b *uploadBody) readHeader() (*wire.UploadHead, error) {
	part, err := b.next()
	b.current = nil
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, status.Error(codes.DeadlineExceeded, "the upload's header did not arrive")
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
			b.freeBuffers <- b.current
		} else { // this is the first Read, because none follows an error
			for range uploadBuffers {
				b.freeBuffers <- &wire.Part{Frame: &wire.UploadPart{}, MaxBytes: maxPartBytes + 64}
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

// Download implements wire.FilesServer.
func (s filesServer) Download(r *wire.DownloadRequest, stream grpc.ServerStreamingServer[wire.DownloadPart]) error {
	if r.Size() > maxHeadBytes {
		return status.Errorf(codes.InvalidArgument, "a request of %d bytes, at most %d", r.Size(), maxHeadBytes)
	}
	ctx, stop := s.service.cancelOnClose(stream.Context())
	defer stop()
	c, err := s.service.requesterOf(ctx, r.GetDevice(), r.GetSecret())
	if err != nil {
		return err
	}
	c.conn.Consumed(r.Size())
	unwritten := &wire.Meter{Holds: c.conn.ChargeMemory}
	send := func(part *wire.DownloadPart) error {
		return stream.SendMsg(&wire.Metered{Frame: part, Meter: unwritten})
	}
	slowReader := newSlowReaderTimer(c.conn)
	defer slowReader.stop()
	return s.service.serveDownload(ctx, c, r, send, slowReader.setDeadline)
}

// serveDownload sends a file's metadata and then its data, or an error. setDeadline becomes
// transfer.Download.SetDeadline and may be nil.
func (s *Service) serveDownload(
	ctx context.Context, c requester, r *wire.DownloadRequest, send func(*wire.DownloadPart) error,
	setDeadline func(time.Time) error,
) error {
	d, err := s.openAtOffset(ctx, c, r)
	if err != nil {
		return send(&wire.DownloadPart{Refusal: encodeError(err)})
	}
	defer d.Close()
	if err := send(&wire.DownloadPart{File: wire.EncodeFile(&d.File)}); err != nil {
		return err
	}
	d.SetDeadline = setDeadline
	err = SendParts(d, func(data []byte) error { return send(&wire.DownloadPart{Data: data}) })
	if errors.As(err, new(*transfer.Rejection)) {
		return send(&wire.DownloadPart{Refusal: encodeError(err)})
	}
	return err
}

// openAtOffset opens the requested file and seeks to the requested offset.
func (s *Service) openAtOffset(ctx context.Context, c requester, r *wire.DownloadRequest) (*transfer.Download, error) {
	key, _ := chat.ParseFileKey(r.GetKey()) // an invalid key yields ID 0, which no file has
	d, err := s.open(ctx, c, key.ID)
	if err != nil {
		return nil, err
	}
	switch offset := r.GetOffset(); {
	case d.File.Key() != key:
		err = &transfer.Rejection{Code: string(chat.NoSuchFile)}
	case offset < 0 || offset > d.File.Size:
		err = &transfer.Rejection{Code: string(chat.BadFile), Reason: fmt.Sprintf("the file has only %d bytes, so offset %d is out of range",
			d.File.Size, offset)}
	default:
		_, _ = d.Seek(offset, io.SeekStart) // can't fail: the offset is not negative
		err = d.Open()
	}
	if err != nil {
		_ = d.Close()
		return nil, err
	}
	return d, nil
}
