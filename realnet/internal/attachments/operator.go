package attachments

import (
	"context"
	"time"

	"google.golang.org/grpc"

	"parley/realnet/wire"
)

// UploadForOperator serves an upload on the admin socket.
func (s *Service) UploadForOperator(stream grpc.BidiStreamingServer[wire.UploadPart, wire.UploadReply]) error {
	body := newUploadBody(s.host, stream)
	head, err := body.readHeader()
	if err != nil {
		return err
	}
	_ = body.setDeadline(time.Time{}) // it cannot fail
	u := body.upload(head)
	u.SetDeadline = nil
	return s.serveUpload(stream, operatorRequester(), u)
}

// DownloadForOperator serves a download on the admin socket.
func (s *Service) DownloadForOperator(
	r *wire.DownloadRequest, stream grpc.ServerStreamingServer[wire.DownloadPart],
) error {
	ctx, stop := s.cancelOnClose(stream.Context())
	defer stop()
	return s.serveDownload(ctx, operatorRequester(), r, stream.Send, nil)
}

func operatorRequester() requester { return requester{conn: operatorConn{}, byOperator: true} }

// operatorConn is the Conn of an operator, to which no limits apply.
type operatorConn struct{}

func (operatorConn) Throttle(context.Context) {}
func (operatorConn) SignedIn()                {}
func (operatorConn) Consumed(int)             {}
func (operatorConn) ChargeMemory(int)         {}
func (operatorConn) Close() error             { return nil }
