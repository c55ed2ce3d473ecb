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

// Raw is a connection that writes HTTP/2 by hand, for what no gRPC client does: it can stop in the middle of a message,
// and it takes no answers after the first 64 KiB. A write that fails shows in Ended.
type Raw struct {
	net.Conn
	Ended  <-chan struct{} // closed when the connection is
	stream uint32          // the latest
}

// Types and flags of frames, from RFC 9113.
const (
	dataFrame     = 0
	headersFrame  = 1
	settingsFrame = 4
	endStream     = 1
	endHeaders    = 4
)

// DialRaw connects to a server with TLS, whatever its key.
func DialRaw(address string) (*Raw, error) {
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
	r := &Raw{Conn: conn, Ended: ended}
	_, _ = io.WriteString(conn, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
	r.KeepAlive()
	return r, nil
}

func (r *Raw) frame(kind, flags byte, stream uint32, payload []byte) {
	b := binary.BigEndian.AppendUint32(nil, uint32(len(payload))<<8|uint32(kind))
	_, _ = r.Write(append(binary.BigEndian.AppendUint32(append(b, flags), stream), payload...))
}

// KeepAlive shows the server that somebody is there.
func (r *Raw) KeepAlive() { r.frame(settingsFrame, 0, 0, nil) }

// Open begins a stream, on which all goes that follows.
func (r *Raw) Open(method string) {
	var b []byte
	for _, h := range [][2]string{{":method", "POST"}, {":scheme", "http"}, {":path", method}, {":authority", "test"},
		{"content-type", "application/grpc"}} {
		b = append(append(b, 0, byte(len(h[0]))), h[0]...)
		b = append(append(b, byte(len(h[1]))), h[1]...)
	}
	r.stream = r.stream + 1 | 1
	r.frame(headersFrame, endHeaders, r.stream, b)
}

// Message announces a message of so many bytes, and sends those that it is given.
func (r *Raw) Message(size int, b []byte) {
	for piece := range slices.Chunk(append(binary.BigEndian.AppendUint32([]byte{0}, uint32(size)), b...), 16<<10) {
		r.frame(dataFrame, 0, r.stream, piece)
	}
}

// CloseSend says that no more messages come on the stream.
func (r *Raw) CloseSend() { r.frame(dataFrame, endStream, r.stream, nil) }

// Session begins a session with a hello, and with what else is in the frame.
func (r *Raw) Session(f *wire.ClientFrame) {
	f.Hello = &wire.ClientHello{Protocol: wire.Protocol}
	b, _ := wire.Codec{}.Marshal(f) // a frame is a message
	r.Open(wire.Chat_Session_FullMethodName)
	r.Message(b.Len(), b.Materialize())
}

// Asking is a frame in which the person asks the same question n times.
func (p *Person) Asking(n int, q replica.Query) *wire.ClientFrame {
	f := &wire.ClientFrame{}
	for id := range uint64(n) {
		w, err := wire.EncodeCall(&replica.Call{ID: id + 1, Device: p.Device, Query: q},
			&wire.Secrets{Device: p.Secrets.Device})
		if err != nil {
			panic(err) // the test asks what the wire does not know
		}
		f.Calls = append(f.Calls, w)
	}
	return f
}
