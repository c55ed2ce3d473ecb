package web

import (
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"parley/core/replica"
	"parley/core/store"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
)

func (s *testSocket) write(frame string) {
	s.t.Helper()
	check(s.t, s.Write(s.ctx, websocket.MessageText, []byte(frame)))
}

// smallSockets keeps the kernel from taking megabytes for a page that does not read.
type smallSockets struct{ net.Listener }

func (l smallSockets) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return conn, conn.(*net.TCPConn).SetWriteBuffer(32 << 10)
}

// A page that does not read delays no other page. The server keeps only a part of its messages, and then
// closes its feed.
func TestPageThatDoesNotRead(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	o := realnettest.Options{Size: 1, NoSearch: true, Limits: realnet.Limits{Buffers: 256 << 10}}
	o.Web = func(ctx context.Context, g *realnet.Gateway) {
		h := newHandler(&Site{}, g, "http://"+l.Addr().String())
		g.Announce(h.pageURL)
		h.serve(ctx, g.LimitListener(smallSockets{l}, h.isProxy))
	}
	ada := visit(t, realnettest.Start(t, o), 0).signUp("ada")
	sender := ada.socket()
	reader := ada.socket()
	stuck := ada.socket()
	for _, s := range []*testSocket{stuck, reader} {
		s.write(`{"attaches":[{"sub":1,"live":true}]}`)
		s.readUntil(`"attached":[{`)
	}
	var last string
	for n := range 60 { // each is short enough for the writers that all pages share
		last = fmt.Sprintf("message %d.", n)
		sender.call(fmt.Sprintf(`"dseq":%d,"send":{"to":"ada","body":%q}`,
			n+2, base64.StdEncoding.EncodeToString([]byte(last+strings.Repeat("x", 12000)))))
		reader.readUntil(last)
	}
	if strings.Contains(stuck.readUntil("WHY_RESUME"), last) {
		t.Error("the server has kept all messages")
	}
}

// freezer is an input log that can stop its server's loop. The server's connections stay open.
type freezer struct{ sync.Mutex }

func (*freezer) Begin(replica.Config, store.Recovered, time.Duration) error { return nil }
func (*freezer) Did(*replica.Output) error                                  { return nil }

func (f *freezer) Told(time.Duration, replica.Input) {
	f.Lock()
	defer f.Unlock()
}

// The pages of a follower share one stream to the leader. When that freezes, each command in the stream is answered,
// and its repeat goes to the next leader.
func TestPagesLeaveAFrozenLeader(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	var freezers [3]freezer
	c := start(t, Config{},
		realnettest.Options{Size: 3, NoSearch: true, Diary: func(i int) realnet.Diary { return &freezers[i] }})
	leader := c.Leader()
	pages := map[string]*testSocket{}
	send := func(name string, dseq int) string {
		return fmt.Sprintf(`"dseq":%d,"send":{"to":%q,"body":"aGk="}`, dseq, name)
	}
	for _, name := range []string{"ada", "bob"} {
		pages[name] = visit(t, c, (leader+1)%3).signUp(name).socket()
		// only a session that the follower knows uses the shared stream
		contains(t, pages[name].call(`"whoami":{}`), name)
		contains(t, pages[name].call(send(name, 2)), `"seq":1`)
	}
	freezers[leader].Lock()
	defer freezers[leader].Unlock()
	for name, s := range pages {
		s.write(`{"calls":[{"id":2,` + send(name, 3) + `}]}`)
	}
	for name, s := range pages {
		s.readUntil(`"replies":[{"id":2,`)
		contains(t, s.call(send(name, 3)), `"CLASS_APPLIED"`, `"seq":2`)
	}
}
