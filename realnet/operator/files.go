package operator

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"google.golang.org/grpc"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/internal/attachments"
	"parley/realnet/wire"
)

// SurveyFiles asks the server running in dir for a page of the attachments that are lost, or that some member isn't
// known to hold. The page starts after the given ID.
func SurveyFiles(ctx context.Context, dir string, after chat.FileID) (*replica.FileSurvey, error) {
	page, err := callOnce(ctx, dir, wire.AdminClient.SurveyFiles, &wire.SurveyFilesRequest{After: uint64(after)})
	if err != nil {
		return nil, err
	}
	return wire.DecodeFileSurvey(page)
}

// CheckFiles asks the server running in dir to verify the hashes of all its attachments now, and passes every result to
// the callback. A missing attachment is reported as damaged. The server fetches damaged attachments again, and adopts
// any that were placed in its directory since it started. No majority is needed.
func CheckFiles(ctx context.Context, dir string, each func(key chat.FileKey, size int64, damaged bool)) error {
	return checkFiles(ctx, dir, &wire.CheckFilesRequest{}, each)
}

// RescanFiles is like CheckFiles, but only makes the server rescan its directory. The server verifies newly found
// attachments after the call returns.
func RescanFiles(ctx context.Context, dir string) error {
	return checkFiles(ctx, dir, &wire.CheckFilesRequest{ListOnly: true}, func(chat.FileKey, int64, bool) {})
}

func checkFiles(
	ctx context.Context, dir string, request *wire.CheckFilesRequest, each func(chat.FileKey, int64, bool),
) error {
	cc, err := dialChecked(ctx, dir)
	if err != nil {
		return err
	}
	defer cc.Close()
	stream, err := wire.NewAdminClient(cc).CheckFiles(ctx, request)
	for err == nil {
		var checked *wire.CheckedFile
		if checked, err = stream.Recv(); err == nil {
			key, _ := chat.ParseFileKey(checked.GetKey()) // the server only sends valid keys
			each(key, checked.GetSize(), checked.GetDamaged())
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return convertError(err, errors.New("the server exited before it had checked all files"))
}

// Upload stores an attachment for an import, reading body once.
func (c *Conn) Upload(ctx context.Context, head *wire.UploadHead, body io.Reader) (chat.File, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := c.Admin.UploadFile(ctx)
	if err != nil {
		return chat.File{}, c.ConvertError(ctx, err, ErrOutcomeUnknown)
	}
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
		return chat.File{}, c.ConvertError(stream.Context(), err, ErrOutcomeUnknown)
	case answer.GetRefusal() != nil:
		return chat.File{}, transferError(stream.Context(), c.dir, answer.GetRefusal())
	}
	return wire.DecodeFile(answer.GetFile())
}

// DownloadFile reads any attachment through the server running in dir, which fetches it first if it has no intact copy.
// It returns a *RejectedError if the attachment is erased or lost. The reader returns io.EOF only after the last byte,
// so truncation is always reported as an error.
func DownloadFile(ctx context.Context, dir string, f chat.File) (io.ReadCloser, error) {
	cc, err := dialChecked(ctx, dir)
	if err != nil {
		return nil, err
	}
	d := &download{dir: dir, conn: cc}
	if d.stream, err = wire.NewAdminClient(cc).DownloadFile(
		ctx, &wire.DownloadRequest{Key: f.Key().String()},
	); err != nil {
		err = convertConnError(ctx, dir, err, ErrNoMajority)
	} else {
		err = d.next() // the first part starts the file or is a rejection
	}
	if err != nil {
		_ = cc.Close()
		return nil, err
	}
	return d, nil
}

type download struct {
	dir    string
	conn   *grpc.ClientConn
	stream grpc.ServerStreamingClient[wire.DownloadPart]
	unread []byte
	err    error // returned once unread is empty
}

func (d *download) next() error {
	part, err := d.stream.Recv()
	switch {
	case err == io.EOF:
		return err
	case err != nil:
		return convertConnError(d.stream.Context(), d.dir, err, ErrNoMajority)
	case part.GetRefusal() != nil:
		return transferError(d.stream.Context(), d.dir, part.GetRefusal())
	}
	d.unread = part.GetData()
	return nil
}

func (d *download) Read(b []byte) (int, error) {
	for len(d.unread) == 0 {
		if d.err != nil {
			return 0, d.err
		}
		d.err = d.next()
	}
	n := copy(b, d.unread)
	d.unread = d.unread[n:]
	return n, nil
}

func (d *download) Close() error { return d.conn.Close() }
