package realnet

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"google.golang.org/grpc"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/sys/adminsocket"
	"parley/realnet/internal/attachments"
	"parley/realnet/wire"
)

// This file lets an operator upload and download attachments through the admin socket, for imports and exports. These
// transfers need no device, and have no minimum rate because an import may have to wait for its source.

// UploadFile implements wire.AdminServer.
func (a *admin) UploadFile(stream grpc.BidiStreamingServer[wire.UploadPart, wire.UploadReply]) error {
	if !a.transfers.TryRLock() {
		return a.server.files.Interrupted()
	}
	defer a.transfers.RUnlock()
	return a.server.files.UploadForOperator(stream)
}

// sendUpload is the client side of UploadFile.
func sendUpload(
	dir string, stream grpc.BidiStreamingClient[wire.UploadPart, wire.UploadReply],
	head *wire.UploadHead, body io.Reader,
) (chat.File, error) {
	_ = stream.Send(&wire.UploadPart{Head: head}) // here and below, Recv reports a failure
	answer, err := stream.Recv()
	if err == nil && answer.GetRefusal() == nil {
		sum := sha256.New()
		ended := errors.New("the server aborted the upload")
		err = attachments.SendParts(io.TeeReader(body, sum), func(data []byte) error {
			if stream.Send(&wire.UploadPart{Data: data}) != nil {
				return ended
			}
			return nil
		})
		if err != nil && err != ended {
			return chat.File{}, fmt.Errorf("read the file: %w", err)
		}
		_ = stream.Send(&wire.UploadPart{Sum: sum.Sum(nil)})
		answer, err = stream.Recv()
	}
	switch {
	case err != nil:
		return chat.File{}, socketError(stream.Context(), dir, err, ErrOutcomeUnknown)
	case answer.GetRefusal() != nil:
		return chat.File{}, transferError(stream.Context(), dir, answer.GetRefusal())
	}
	return wire.DecodeFile(answer.GetFile())
}

// transferError converts a transfer's error reply to an error, which is a *RefusedError unless the failure is
// transient.
func transferError(ctx context.Context, dir string, r *wire.Reply) error {
	var err error = &RefusedError{chat.Code(r.GetCode())}
	if r.GetClass() != wire.Class_CLASS_REJECTED && r.GetCode() != string(replica.NoSpace) {
		err = errors.New(r.GetCode())
		if !adminsocket.IsOpen(ctx, dir) {
			err = ErrNotRunning
		}
	}
	if more := cmp.Or(r.GetWhy(), r.GetResult().GetLabel()); more != "" {
		return fmt.Errorf("%w (%s)", err, more)
	}
	return err
}

// DownloadFile reads any attachment through the server running in dir, which fetches it first if it has no intact copy.
// It returns a *RefusedError if the attachment is erased or lost. The reader returns io.EOF only after the last byte,
// so truncation is always reported as an error.
func DownloadFile(ctx context.Context, dir string, f chat.File) (io.ReadCloser, error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return nil, err
	}
	d := &operatorDownload{dir: dir, conn: cc}
	if d.stream, err = wire.NewAdminClient(cc).DownloadFile(
		ctx, &wire.DownloadRequest{Key: f.Key().String()},
	); err != nil {
		err = socketError(ctx, dir, err, ErrNoMajority)
	} else {
		err = d.next() // the first part starts the file or is a rejection
	}
	if err != nil {
		_ = cc.Close()
		return nil, err
	}
	return d, nil
}

type operatorDownload struct {
	dir    string
	conn   *grpc.ClientConn
	stream grpc.ServerStreamingClient[wire.DownloadPart]
	rest   []byte
	err    error // returned once rest has been read
}

func (d *operatorDownload) next() error {
	part, err := d.stream.Recv()
	switch {
	case err == io.EOF:
		return err
	case err != nil:
		return socketError(d.stream.Context(), d.dir, err, ErrNoMajority)
	case part.GetRefusal() != nil:
		return transferError(d.stream.Context(), d.dir, part.GetRefusal())
	}
	d.rest = part.GetData()
	return nil
}

func (d *operatorDownload) Read(b []byte) (int, error) {
	for len(d.rest) == 0 {
		if d.err != nil {
			return 0, d.err
		}
		d.err = d.next()
	}
	n := copy(b, d.rest)
	d.rest = d.rest[n:]
	return n, nil
}

func (d *operatorDownload) Close() error { return d.conn.Close() }

// DownloadFile implements wire.AdminServer.
func (a *admin) DownloadFile(r *wire.DownloadRequest, stream grpc.ServerStreamingServer[wire.DownloadPart]) error {
	if !a.transfers.TryRLock() {
		return a.server.files.Interrupted()
	}
	defer a.transfers.RUnlock()
	return a.server.files.DownloadForOperator(r, stream)
}
