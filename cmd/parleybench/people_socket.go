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

// pageSocket is a minimal RFC 6455 WebSocket client that only needs to work with Parley's server. A library would add a
// quarter to the load generator's CPU time, at the servers' expense. The clients for other systems in compare are
// equally minimal.
type pageSocket struct {
	net.Conn
	in *bufio.Reader
}

// dialSemaphore starts handshakes one at a time, yielding to goroutines with frames to read. Real browsers each have
// their own CPU, so one's handshake wouldn't delay another's reads.
var dialSemaphore = make(chan struct{}, 1)

// awaitTurnToDial waits for dialSemaphore, or until ctx is done. Under overload the wait is long, and abandoned
// attempts would otherwise pile up ahead of the others.
func awaitTurnToDial(ctx context.Context) error {
	select {
	case dialSemaphore <- struct{}{}:
		runtime.Gosched()
		<-dialSemaphore
	case <-ctx.Done():
	}
	return ctx.Err()
}

// dialSocket opens a WebSocket. It adds the handshake fields to header.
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
	_ = request.Write(conn) // if this fails, so does ReadResponse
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

// The first byte of an unfragmented frame of each type.
const (
	textFrame = 0x81
	pingFrame = 0x89
	pongFrame = 0x8a
)

var frameBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// read reads the next frame. It responds to a ping, and passes a text frame to take.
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
	_, _ = s.in.Discard(2 + more) // can't fail after Peek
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

// write sends a frame. It ignores errors, because the reader also notices a closed connection. The masking key is zero,
// which leaves the payload unchanged.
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
