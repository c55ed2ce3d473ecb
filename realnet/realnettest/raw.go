package realnettest

import (
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"slices"

	"parley/core/replica"
	"parley/realnet/wire"
)

// RawConn is a connection that writes HTTP/2 frames directly, to do things that no gRPC client does. It can stop in the
// middle of a message, and it never extends the flow-control window, so it accepts only the first 64 KiB of responses.
// Write errors are ignored, so use Ended to detect a closed connection.
type RawConn struct {
	net.Conn
	Ended  <-chan struct{} // closed when the connection closes
	stream uint32          // ID of the most recently opened stream
}

// The HTTP/2 frame types and flags, from RFC 9113.
const (
	dataFrame     = 0
	headersFrame  = 1
	settingsFrame = 4
	endStream     = 1
	endHeaders    = 4
)

// DialRaw connects to a server with TLS, without verifying its key.
func DialRaw(address string) (*RawConn, error) {
	conn, err := tls.Dial("tcp", address,
		&tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}})
	if err != nil {
		return nil, err
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = io.Copy(io.Discard, conn)
	}()
	r := &RawConn{Conn: conn, Ended: ended}
	_, _ = io.WriteString(conn, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
	r.KeepAlive()
	return r, nil
}

func (r *RawConn) frame(kind, flags byte, stream uint32, payload []byte) {
	b := binary.BigEndian.AppendUint32(nil, uint32(len(payload))<<8|uint32(kind))
	_, _ = r.Write(append(binary.BigEndian.AppendUint32(append(b, flags), stream), payload...))
}

// KeepAlive sends an empty SETTINGS frame, so that the server sees activity on the connection.
func (r *RawConn) KeepAlive() { r.frame(settingsFrame, 0, 0, nil) }

// Open starts a new stream for a gRPC method. Subsequent messages are sent on that stream.
func (r *RawConn) Open(method string) {
	var b []byte
	for _, h := range [][2]string{{":method", "POST"}, {":scheme", "http"}, {":path", method}, {":authority", "test"},
		{"content-type", "application/grpc"}} {
		b = append(append(b, 0, byte(len(h[0]))), h[0]...)
		b = append(append(b, byte(len(h[1]))), h[1]...)
	}
	r.stream = r.stream + 1 | 1
	r.frame(headersFrame, endHeaders, r.stream, b)
}

// Message sends a gRPC message header that announces size bytes, followed by b, which may be shorter.
func (r *RawConn) Message(size int, b []byte) {
	for piece := range slices.Chunk(append(binary.BigEndian.AppendUint32([]byte{0}, uint32(size)), b...), 16<<10) {
		r.frame(dataFrame, 0, r.stream, piece)
	}
}

// CloseSend half-closes the current stream.
func (r *RawConn) CloseSend() { r.frame(dataFrame, endStream, r.stream, nil) }

// Session opens a session stream and sends f, with a hello added, as its first frame.
func (r *RawConn) Session(f *wire.ClientFrame) {
	f.Hello = &wire.ClientHello{Protocol: wire.Protocol}
	b, _ := wire.Codec{}.Marshal(f) // can't fail for a protobuf message
	r.Open(wire.Chat_Session_FullMethodName)
	r.Message(b.Len(), b.Materialize())
}

// QueryFrame returns a frame that contains n calls of the query q from this user.
func (p *Person) QueryFrame(n int, q replica.Query) *wire.ClientFrame {
	f := &wire.ClientFrame{}
	for id := range uint64(n) {
		w, err := wire.EncodeCall(&replica.Call{ID: id + 1, Device: p.Device, Query: q},
			&wire.Secrets{Device: p.Secrets.Device})
		if err != nil {
			panic(err) // the test used a query that has no wire encoding
		}
		f.Calls = append(f.Calls, w)
	}
	return f
}
