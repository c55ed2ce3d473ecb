package realnettest

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"slices"

	"google.golang.org/grpc"

	"parley/core/chat"
	"parley/realnet/wire"
)

// TransferError is the error for an upload or download that a server has rejected.
type TransferError struct{ *wire.Reply }

func (r TransferError) Error() string {
	return r.GetCode() + " " + r.GetResult().GetLabel() + ": " + r.GetWhy()
}

// UploadStream is an upload in progress to one server, which gives a test full control over what is sent. It is aborted
// when its context is cancelled.
type UploadStream struct {
	Stream grpc.BidiStreamingClient[wire.UploadPart, wire.UploadReply]
}

// dialFiles returns a client for a server's file service. The connection is closed when ctx is cancelled.
func dialFiles(ctx context.Context, address string) (wire.FilesClient, error) {
	cc, err := dial(address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = cc.Close() })
	return wire.NewFilesClient(cc), nil
}

// BeginUpload sends an upload's header and waits for the server to accept it. Like the other upload and download calls,
// it may return a TransferError error.
func (p *Person) BeginUpload(
	ctx context.Context, address string, key uint64, name string, size int,
) (*UploadStream, error) {
	files, err := dialFiles(ctx, address)
	if err != nil {
		return nil, err
	}
	stream, err := files.Upload(ctx)
	if err != nil {
		return nil, err
	}
	u := &UploadStream{stream}
	_ = stream.Send(&wire.UploadPart{Head: &wire.UploadHead{Device: p.Device[:], Secret: p.Secrets.Device[:], Key: key,
		Name: name, Size: int64(size)}})
	_, err = u.NextResponse()
	return u, err
}

// Write sends data. If that fails, NextResponse returns the error.
func (u *UploadStream) Write(data []byte) {
	for part := range slices.Chunk(data, wire.PartSize) {
		_ = u.Stream.Send(&wire.UploadPart{Data: part})
	}
}

// Finish sends the file's SHA-256 and waits for the server's response.
func (u *UploadStream) Finish(sum [sha256.Size]byte) (chat.File, error) {
	_ = u.Stream.Send(&wire.UploadPart{Sum: sum[:]})
	return u.NextResponse()
}

// NextResponse waits for the server's next response.
func (u *UploadStream) NextResponse() (chat.File, error) {
	r, err := u.Stream.Recv()
	switch {
	case r.GetRefusal() != nil:
		return chat.File{}, TransferError{r.GetRefusal()}
	case r.GetFile() != nil:
		return wire.DecodeFile(r.GetFile())
	}
	return chat.File{}, err
}

// Upload makes a single attempt to upload a file to the server at address.
func (p *Person) Upload(ctx context.Context, address string, key uint64, name string, data []byte) (chat.File, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	u, err := p.BeginUpload(ctx, address, key, name, len(data))
	if err != nil {
		return chat.File{}, err
	}
	u.Write(data)
	return u.Finish(sha256.Sum256(data))
}

// Download makes a single attempt to download a file from the server at address. On an error, it also returns the data
// received so far.
func (p *Person) Download(
	ctx context.Context, address string, key chat.FileKey, offset int64,
) (data []byte, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	files, err := dialFiles(ctx, address)
	if err != nil {
		return nil, err
	}
	stream, err := files.Download(ctx,
		&wire.DownloadRequest{Device: p.Device[:], Secret: p.Secrets.Device[:], Key: key.String(), Offset: offset})
	for err == nil {
		var part *wire.DownloadPart
		if part, err = stream.Recv(); part.GetRefusal() != nil {
			return data, TransferError{part.GetRefusal()}
		}
		data = append(data, part.GetData()...)
	}
	if errors.Is(err, io.EOF) {
		return data, nil
	}
	return data, err
}
