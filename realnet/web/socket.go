package web

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"parley/core/session"
	"parley/realnet"
	"parley/realnet/wire"
)

// beatEvery is how often a page gets an empty frame. It keeps proxies from closing the connection,
// and a page of version 0.2 notices silence.
const beatEvery = 20 * time.Second

// relay joins the WebSocket of one page to its session.
type relay struct {
	ws      *websocket.Conn
	conn    *realnet.GatewayConn
	session *realnet.GatewaySession
	device  *device
	written atomic.Int64 // bytes of frames since the last ping
}

// socket serves an open page.
func (h *handler) socket(w http.ResponseWriter, r *http.Request) {
	d := h.deviceOf(r)
	if !meansDevice(r, d) {
		writeJSON(w, http.StatusForbidden, object{"code": session.NoSession})
		return
	}
	ws, err := websocket.Accept(w, r, &websocket.AcceptOptions{InsecureSkipVerify: true}) // ownPageOnly has checked the origin
	if err != nil {
		return // Accept has answered
	}
	ws.SetReadLimit(maxFrame)
	ctx, end := context.WithCancelCause(r.Context())
	p := &relay{ws: ws, conn: connOf(r), session: h.gateway.Open(ctx, connOf(r), h.clientAddr(r)), device: d}
	defer p.session.Close()
	// Reads and writes end with the connection: at once if the server stops, else after the frame that says why.
	context.AfterFunc(r.Context(), func() { _ = p.conn.Close() })
	context.AfterFunc(ctx, func() { _ = p.conn.SetWriteDeadline(time.Now().Add(requestWithin)) })
	var running sync.WaitGroup
	running.Go(func() { end(p.readAll()) })
	running.Go(func() { end(pingUntilSilent(ctx, ws.Ping, &p.written)) })
	tellServers := sync.OnceFunc(func() { running.Go(func() { h.tellServers(ctx, r, p.write) }) })
	running.Go(func() {
		for pause(ctx, beatEvery) {
			_ = p.write(object{}) // the reader notices an end, too
		}
	})
	for err == nil {
		err = p.session.Receive(func(f *wire.ServerFrame) error {
			if len(f.GetAttached()) > 0 {
				defer tellServers()
			}
			if err := p.write(jsonOf(f)); err != nil || !slices.ContainsFunc(f.GetClosings(), isEndedByOthers) {
				return err
			}
			return errors.New("this device was signed out")
		})
	}
	end(err)
	_ = p.write(object{"error": context.Cause(ctx).Error()})
	_ = ws.CloseNow()
	running.Wait()
}

func isEndedByOthers(c *wire.Closing) bool { return c.GetWhy() == wire.Why_WHY_DEVICE_CLOSED }

func (p *relay) write(frame object) error {
	text, err := json.Marshal(frame)
	if err != nil {
		return err
	}
	p.written.Add(int64(len(text)))
	p.conn.Hold(len(text))
	defer p.conn.Hold(-len(text))
	return p.ws.Write(context.Background(), websocket.MessageText, text)
}

func (p *relay) readAll() (err error) {
	for err == nil {
		err = p.read()
	}
	return err
}

// read passes one frame on. A call that the server would end the session for is refused here: the page would repeat it for ever.
func (p *relay) read() error {
	_, r, err := p.ws.Reader(context.Background())
	if err != nil {
		return err
	}
	held := &heldBytes{conn: p.conn}
	defer held.release()
	text, err := io.ReadAll(io.TeeReader(r, held))
	if err != nil {
		return err
	}
	f, refused, err := decodeFrame(text, p.device)
	if err == nil && len(refused) > 0 {
		err = p.write(jsonOf(&wire.ServerFrame{Replies: refused}))
	}
	if err != nil {
		return err
	}
	return p.session.Send(f)
}

// heldBytes counts a frame against the server's buffers while it arrives.
type heldBytes struct {
	conn  *realnet.GatewayConn
	count int
}

func (h *heldBytes) Write(b []byte) (int, error) {
	h.count += len(b)
	h.conn.Hold(len(b))
	return len(b), nil
}

func (h *heldBytes) release() { h.conn.Hold(-h.count) }
