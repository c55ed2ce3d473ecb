package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"sync"
)

// pageSocket is the least that a client of RFC 6455 must do with our server. A library would add a quarter to the
// load's processor time, which the servers then lack. The clients of other systems in compare are as plain.
type pageSocket struct {
	net.Conn
	in *bufio.Reader
}

// dialing lets one handshake begin at a time, after the frames that have arrived. Browsers have a processor each, so
// they would not keep each other from reading.
var dialing = make(chan struct{}, 1)

// awaitTurnToDial lets a page that gives up leave the queue. Under overload a turn takes long, and attempts that nobody
// waits for would pile up in front of the others.
func awaitTurnToDial(ctx context.Context) error {
	select {
	case dialing <- struct{}{}:
		runtime.Gosched()
		<-dialing
	case <-ctx.Done():
	}
	return ctx.Err()
}

// dialSocket opens a WebSocket. It adds the fields of the handshake to header.
func dialSocket(ctx context.Context, url string, header http.Header) (*pageSocket, error) {
	request, err := http.NewRequest("GET", url, nil)
	if err != nil {
		return nil, err
	}
	if err := awaitTurnToDial(ctx); err != nil {
		return nil, err
	}
	conn, err := (&tls.Dialer{Config: anyKey}).DialContext(ctx, "tcp", request.URL.Host)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	s := &pageSocket{conn, bufio.NewReaderSize(conn, 2<<10)}
	header.Set("Connection", "Upgrade")
	header.Set("Upgrade", "websocket")
	header.Set("Sec-WebSocket-Version", "13")
	header.Set("Sec-WebSocket-Key", "cGFybGV5YmVuY2ggcGFnZQ==")
	request.Header = header
	_ = request.Write(conn) // reading fails, too
	answer, err := http.ReadResponse(s.in, request)
	if err == nil && answer.StatusCode != http.StatusSwitchingProtocols {
		err = fmt.Errorf("get %s: %s", url, answer.Status)
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return s, nil
}

// The first byte of a frame that is not split.
const (
	textFrame = 0x81
	pingFrame = 0x89
	pongFrame = 0x8a
)

var frameBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// read waits for the next frame. It answers a ping, and hands a text to take.
func (s *pageSocket) read(take func(text []byte)) error {
	head, err := s.in.Peek(2)
	if err != nil {
		return err
	}
	kind := head[0]
	length := int64(head[1])
	more := 0
	switch length {
	case 126:
		length = 0
		more = 2
	case 127:
		length = 0
		more = 8
	}
	if head, err = s.in.Peek(2 + more); err != nil {
		return err
	}
	for _, c := range head[2:] {
		length = length<<8 | int64(c)
	}
	_, _ = s.in.Discard(2 + more) // they are there
	b := frameBuffers.Get().(*bytes.Buffer)
	defer frameBuffers.Put(b)
	b.Grow(int(length))
	payload := b.AvailableBuffer()[:length]
	switch _, err := io.ReadFull(s.in, payload); {
	case err != nil:
		return err
	case kind == textFrame:
		take(payload)
	case kind == pingFrame:
		s.write(pongFrame, payload)
	default:
		return fmt.Errorf("a frame of kind %#x", kind)
	}
	return nil
}

// write has no error: the reader notices an end, too. Its mask is zero, which leaves the payload as it is.
func (s *pageSocket) write(kind byte, payload []byte) {
	const masked = 0x80
	b := append(make([]byte, 0, 14+len(payload)), kind)
	switch n := len(payload); {
	case n < 126:
		b = append(b, masked|byte(n))
	case n < 1<<16:
		b = binary.BigEndian.AppendUint16(append(b, masked|126), uint16(n))
	default:
		b = binary.BigEndian.AppendUint64(append(b, masked|127), uint64(n))
	}
	_, _ = s.Write(append(append(b, 0, 0, 0, 0), payload...))
}
