package attachments

import (
	"context"
	"time"

	"google.golang.org/grpc"

	"parley/realnet/wire"
)

// UploadForOperator serves an upload on the admin socket.
func (f *Service) UploadForOperator(stream grpc.BidiStreamingServer[wire.UploadPart, wire.UploadReply]) error {
	body := newUploadBody(f.host, stream)
	head, err := body.head()
	if err != nil {
		return err
	}
	_ = body.setDeadline(time.Time{}) // it cannot fail
	u := body.upload(head)
	u.SetDeadline = nil
	return f.answerUpload(stream, operatorClient(), u)
}

// DownloadForOperator serves a download on the admin socket.
func (f *Service) DownloadForOperator(
	r *wire.DownloadRequest, stream grpc.ServerStreamingServer[wire.DownloadPart],
) error {
	ctx, stop := f.untilStop(stream.Context())
	defer stop()
	return f.answerDownload(ctx, operatorClient(), r, stream.Send, nil)
}

func operatorClient() fileClient { return fileClient{conn: operatorConn{}, byOperator: true} }

// operatorConn is the Conn of an operator, to which no limits apply.
type operatorConn struct{}

func (operatorConn) Throttle(context.Context) {}
func (operatorConn) SignedIn()                {}
func (operatorConn) Consumed(int)             {}
func (operatorConn) Hold(int)                 {}
func (operatorConn) Close() error             { return nil }
