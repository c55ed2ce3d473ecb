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

// beatEvery is how long a page waits for a frame at most: then it gets an empty one. That keeps proxies from closing
// the connection, and a page of version 0.2 notices silence.
const beatEvery = 20 * time.Second

// frameBuffers hold a frame while it is read or written. A socket has none of its own, because most are idle.
var frameBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

func recycle(b *bytes.Buffer) {
	b.Reset()
	if b.Cap() <= 256<<10 { // room for one frame of a backlog
		frameBuffers.Put(b)
	}
}

// relay joins the WebSocket of one page to its session.
type relay struct {
	ws      *websocket.Conn
	conn    *realnet.GatewayConn
	stream  net.Conn // that ws writes to: conn, or TLS on it
	session *realnet.GatewaySession
	device  *device
	traffic traffic
}

// socket serves an open page.
func (h *handler) socket(w http.ResponseWriter, r *http.Request) {
	d := h.deviceOf(r)
	if !meansDevice(r, d) {
		writeJSON(w, http.StatusForbidden, object{"code": session.NoSession})
		return
	}
	conn := httpbase.ConnOf(r)
	ws, err := websocket.Accept(w, r, &websocket.AcceptOptions{
		// ownPageOnly has checked the origin
		InsecureSkipVerify: true,
		OnPingReceived:     func(context.Context, []byte) bool { return conn.Flush() == nil }, // pongs must not pile up
	})
	if err != nil {
		return // Accept has answered
	}
	h.sockets.Add(1)
	defer h.sockets.Add(-1)
	ws.SetReadLimit(maxFrame)
	ctx, end := context.WithCancelCause(r.Context())
	p := &relay{ws: ws, conn: conn, stream: httpbase.StreamOf(r),
		session: h.gateway.Open(ctx, conn, h.clientAddr(r)), device: d}
	defer p.session.Close()
	p.traffic.wrote.set()
	// Reads and writes end with the connection: at once if the server stops, else after the frame that says why.
	context.AfterFunc(r.Context(), func() { _ = p.conn.Close() })
	context.AfterFunc(ctx, func() { _ = p.conn.SetWriteDeadline(time.Now().Add(httpbase.RequestWithin)) })
	var running sync.WaitGroup
	running.Go(func() { end(p.readAll()) })
	running.Go(func() { end(pingUntilSilent(ctx, ws.Ping, &p.traffic, h.sockets.Load, p.session.Pause)) })
	tellServers := sync.OnceFunc(func() { running.Go(func() { h.tellServers(ctx, r, p.write) }) })
	running.Go(func() {
		for p.traffic.wrote.awaitQuiet(ctx, beatEvery) && p.write(object{}) == nil { // the reader notices an end, too
		}
	})
	end(p.session.Serve(func(f *wire.ServerFrame) error {
		if len(f.GetAttached()) > 0 {
			defer tellServers()
		}
		if slices.ContainsFunc(f.GetClosings(), (*wire.Closing).GetMoved) {
			return p.sendAway(f, &wire.Beat{}) // its turn has come, so a hidden page need not wait
		}
		if slices.ContainsFunc(f.GetClosings(), isPlainResume) && h.sockets.Load() > searchingPages &&
			!p.traffic.lags() {
			return p.sendAway(f, f.Beat)
		}
		if err := p.writeFrame(f); err != nil || !slices.ContainsFunc(f.GetClosings(), isEndedByOthers) {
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

// searchingPages is how many pages may search for a server at once. If a server with more pages loses its majority,
// they go to their standbys, as after a crash.
const searchingPages = 32

func isPlainResume(c *wire.Closing) bool { return c.GetWhy() == wire.Why_WHY_RESUME && c.GetBy() == "" }

var errMoved = errors.New("the page is to go to another server")

// sendAway writes a page's last frame. It gives no reason: a page of any version would then search, which costs more
// than its standby.
func (p *relay) sendAway(f *wire.ServerFrame, beat *wire.Beat) error {
	last := &wire.ServerFrame{Hello: f.Hello, Attached: f.Attached, Pushes: f.Pushes, Replies: f.Replies, Beat: beat}
	return cmp.Or(p.writeFrame(last), errMoved)
}

func isEndedByOthers(c *wire.Closing) bool { return c.GetWhy() == wire.Why_WHY_DEVICE_CLOSED }

func (p *relay) write(frame object) error {
	text, err := json.Marshal(frame)
	if err != nil {
		return err
	}
	return p.writeText(func(b []byte) []byte { return append(b, text...) })
}

func (p *relay) writeFrame(f *wire.ServerFrame) error {
	return p.writeText(func(b []byte) []byte { return appendServerFrameJSON(b, f) })
}

// writeText writes a text frame (RFC 6455, section 5.2) past the library, whose locks and buffer add a sixth to the
// cost of a delivery. That is safe, because each frame is one write to the connection: ours, and the library's pings
// and pongs.
func (p *relay) writeText(appendText func([]byte) []byte) error {
	const (
		finalText   = 0x81
		longestHead = 10
	)
	b := frameBuffers.Get().(*bytes.Buffer)
	defer recycle(b)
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
	p.traffic.writes(len(frame))
	_, err := p.stream.Write(frame)
	return err
}

// readAll waits after each frame while the page does not read. So refusals do not pile up, and a page that only writes
// counts as silent.
func (p *relay) readAll() (err error) {
	for err == nil {
		if err = p.read(); err == nil {
			err = p.conn.Flush()
		}
	}
	return err
}

// read passes one frame on. A call that the server would end the session for is refused here: the page
// would repeat it for ever.
func (p *relay) read() error {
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
	p.traffic.heard.set()
	f, refused, err := decodeFrame(b.Bytes(), p.device)
	recycle(b)
	if err == nil && len(refused) > 0 {
		err = p.writeFrame(&wire.ServerFrame{Replies: refused})
	}
	if err != nil {
		return err
	}
	return p.session.Send(f)
}
