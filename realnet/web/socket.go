package web

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/coder/websocket"

	"parley/core/session"
	"parley/realnet"
	"parley/realnet/web/internal/httpbase"
	"parley/realnet/wire"
)

// keepaliveEvery is the longest time that a tab goes without a frame, after which it is sent an empty one. That stops
// proxies from closing the connection.
const keepaliveEvery = 20 * time.Second

// frameBuffers pools the buffers for reading and writing frames. Sockets don't own buffers, because most are idle.
var frameBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

func releaseBuffer(b *bytes.Buffer) {
	b.Reset()
	// Keep only buffers up to the size of one frame of backlogged events.
	if b.Cap() <= 256<<10 {
		frameBuffers.Put(b)
	}
}

// tabRelay connects one browser tab's WebSocket to its gateway session.
type tabRelay struct {
	ws   *websocket.Conn
	conn *realnet.GatewayConn
	// stream is what the WebSocket writes to: conn itself, or a TLS connection on top of it.
	stream  net.Conn
	session *realnet.GatewaySession
	device  *device
	traffic socketTraffic
}

// serveSocket serves a browser tab's WebSocket until it closes.
func (h *handler) serveSocket(w http.ResponseWriter, r *http.Request) {
	d := h.deviceOf(r)
	if !matchesDeviceParam(r, d) {
		writeJSON(w, http.StatusForbidden, object{"code": session.NoSession})
		return
	}
	conn := httpbase.ConnOf(r)
	ws, err := websocket.Accept(w, r, &websocket.AcceptOptions{
		// sameOriginOnly has already checked the origin.
		InsecureSkipVerify: true,
		// Flush before each pong, so that pongs can't pile up in the send buffer.
		OnPingReceived: func(context.Context, []byte) bool { return conn.Flush() == nil },
	})
	if err != nil {
		return // Accept has written the error response
	}
	h.sockets.Add(1)
	defer h.sockets.Add(-1)
	ws.SetReadLimit(maxFrame)
	ctx, end := context.WithCancelCause(r.Context())
	p := &tabRelay{ws: ws, conn: conn, stream: httpbase.StreamOf(r),
		session: h.openSession(ctx, r), device: d}
	defer p.session.Close()
	p.traffic.lastWrite.setNow()
	// Reads and writes end when the connection closes. That happens immediately if the server is stopping, and
	// otherwise after a final frame that gives the reason.
	context.AfterFunc(r.Context(), func() { _ = p.conn.Close() })
	context.AfterFunc(ctx, func() { _ = p.conn.SetWriteDeadline(time.Now().Add(httpbase.RequestTimeout)) })
	var running sync.WaitGroup
	running.Go(func() { end(p.readLoop()) })
	running.Go(func() { end(pingUntilSilent(ctx, ws.Ping, &p.traffic, h.sockets.Load, p.session.Pause)) })
	tellServers := sync.OnceFunc(func() { running.Go(func() { h.sendServerUpdates(ctx, r, p.write) }) })
	running.Go(func() {
		// A write error only ends this loop, because the reader also detects a closed connection.
		for p.traffic.lastWrite.awaitQuiet(ctx, keepaliveEvery) && p.write(object{}) == nil {
		}
	})
	end(p.session.Serve(func(f *wire.ServerFrame) error {
		if len(f.GetAttached()) > 0 {
			defer tellServers()
		}
		if slices.ContainsFunc(f.GetClosings(), (*wire.Closing).GetMoved) {
			// This server is about to stop and it is this tab's turn to move, so even a hidden tab should reconnect
			// without delay.
			return p.writeLastFrame(f, &wire.Beat{})
		}
		if slices.ContainsFunc(f.GetClosings(), isPlainResume) && h.sockets.Load() > maxSearchingTabs &&
			!p.traffic.mayBeBacklogged() {
			return p.writeLastFrame(f, f.Beat)
		}
		if err := p.writeFrame(f); err != nil || !slices.ContainsFunc(f.GetClosings(), isDeviceClosed) {
			return err
		}
		return errors.New("this device was signed out")
	}))
	if why := context.Cause(ctx); !errors.Is(why, errMoved) {
		_ = p.write(object{"error": why.Error()})
	}
	_ = ws.CloseNow()
	running.Wait()
}

// maxSearchingTabs limits how many tabs may search for a new server at once. If a server with more tabs loses its
// majority, they switch to their standby servers instead, as they do after a crash.
const maxSearchingTabs = 32

func isPlainResume(c *wire.Closing) bool { return c.GetWhy() == wire.Why_WHY_RESUME && c.GetBy() == "" }

var errMoved = errors.New("the page is to go to another server")

// writeLastFrame writes the final frame to a tab that should move to another server, and returns errMoved. The frame
// gives no reason, because that would make any version of the web app search for a server, which costs more than
// switching to its standby.
func (p *tabRelay) writeLastFrame(f *wire.ServerFrame, beat *wire.Beat) error {
	last := &wire.ServerFrame{Hello: f.Hello, Attached: f.Attached, Pushes: f.Pushes, Replies: f.Replies, Beat: beat}
	return cmp.Or(p.writeFrame(last), errMoved)
}

func isDeviceClosed(c *wire.Closing) bool { return c.GetWhy() == wire.Why_WHY_DEVICE_CLOSED }

func (p *tabRelay) write(frame object) error {
	text, err := json.Marshal(frame)
	if err != nil {
		return err
	}
	return p.writeText(func(b []byte) []byte { return append(b, text...) })
}

func (p *tabRelay) writeFrame(f *wire.ServerFrame) error {
	return p.writeText(func(b []byte) []byte { return appendServerFrameJSON(b, f) })
}

// writeText writes a text frame (RFC 6455, section 5.2) directly to the connection. It bypasses the WebSocket library,
// whose locks and buffer add a sixth to the cost of a delivery. This is safe because every frame, including the
// library's pings and pongs, is a single write.
func (p *tabRelay) writeText(appendText func([]byte) []byte) error {
	const (
		finalText   = 0x81
		longestHead = 10
	)
	b := frameBuffers.Get().(*bytes.Buffer)
	defer releaseBuffer(b)
	b.Write(appendText(append(b.AvailableBuffer(), make([]byte, longestHead)...)))
	head := append(make([]byte, 0, longestHead), finalText)
	switch n := b.Len() - longestHead; {
	case n < 126:
		head = append(head, byte(n))
	case n < 1<<16:
		head = binary.BigEndian.AppendUint16(append(head, 126), uint16(n))
	default:
		head = binary.BigEndian.AppendUint64(append(head, 127), uint64(n))
	}
	frame := b.Bytes()[longestHead-len(head):]
	copy(frame, head)
	p.traffic.recordWrite(len(frame))
	_, err := p.stream.Write(frame)
	return err
}

// readLoop reads frames until an error occurs. After each frame it waits for pending output to drain, so that error
// replies can't pile up and a tab that writes without reading counts as silent.
func (p *tabRelay) readLoop() (err error) {
	for err == nil {
		if err = p.read(); err == nil {
			err = p.conn.Flush()
		}
	}
	return err
}

// read forwards one frame to the session. It rejects invalid calls itself, because the server would close the session
// and the web app would retry them forever.
func (p *tabRelay) read() error {
	_, r, err := p.ws.Reader(context.Background())
	if err != nil {
		return err
	}
	held := &httpbase.HeldBytes{Conn: p.conn}
	defer held.Release()
	b := frameBuffers.Get().(*bytes.Buffer)
	if _, err := b.ReadFrom(io.TeeReader(r, held)); err != nil {
		return err
	}
	p.traffic.lastRead.setNow()
	f, refused, err := decodeFrame(b.Bytes(), p.device)
	releaseBuffer(b)
	if err == nil && len(refused) > 0 {
		err = p.writeFrame(&wire.ServerFrame{Replies: refused})
	}
	if err != nil {
		return err
	}
	return p.session.Send(f)
}
