package virtual

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

const (
	delay     = time.Millisecond
	ackWithin = 3 * time.Second
)

// scene is a client on the machine a.test, and a server that listens at b.test:80. Its clock is a bubble's.
type scene struct {
	*testing.T
	net            *Network
	a, b           *Machine
	client, server *Process
	listener       net.Listener
	processes      []*Process
}

// play runs a test in a bubble. Then all processes exit, and the network must forget all connections and come to rest.
func play(t *testing.T, test func(s *scene)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, delay)
		defer func() {
			for _, p := range s.processes {
				p.Exit()
			}
			s.net.Shape(nil)
			s.wantAtRest(0)
		}()
		test(s)
	})
}

func newScene(t *testing.T, delay time.Duration) *scene {
	s := &scene{T: t, net: NewNetwork(delay)}
	s.a = s.net.Add("a.test")
	s.b = s.net.Add("b.test")
	s.client = s.start(s.a)
	s.server = s.start(s.b)
	s.listener = s.listen(s.server, "tcp", "b.test:80")
	return s
}

func (s *scene) start(m *Machine) *Process {
	p := m.NewProcess()
	s.processes = append(s.processes, p)
	return p
}

func (s *scene) listen(p *Process, network, address string) net.Listener {
	s.Helper()
	l, err := p.Listen(s.Context(), network, address)
	s.want(err, nil)
	return l
}

func (s *scene) dial(p *Process, address string) net.Conn {
	s.Helper()
	c, err := p.DialContext(s.Context(), "tcp", address)
	s.want(err, nil)
	return c
}

func (s *scene) dialError(p *Process, address string) error {
	_, err := p.DialContext(s.Context(), "tcp", address)
	return err
}

func (s *scene) accept(l net.Listener) net.Conn {
	s.Helper()
	c, err := l.Accept()
	s.want(err, nil)
	return c
}

// connect returns the client's end and the server's.
func (s *scene) connect(ackWithin time.Duration) (near, far net.Conn) {
	s.Helper()
	near, err := s.client.Dial(s.Context(), "tcp", s.listener.Addr().String(), ackWithin)
	s.want(err, nil)
	return near, s.accept(s.listener)
}

// shape makes the link from a to b so, and all others well.
func (s *scene) shape(link Link) (hindered bool) {
	return s.net.Shape(func(from, to *Machine) Link {
		if from == s.a && to == s.b {
			return link
		}
		return Link{}
	})
}

// pass moves the clock, and lets all that is due happen.
func pass(d time.Duration) {
	synctest.Sleep(d)
}

func (s *scene) write(c net.Conn, text string) {
	s.Helper()
	s.want(writeError(c, len(text), text), nil)
}

// writeError writes size bytes that begin with text.
func writeError(c net.Conn, size int, text string) error {
	b := make([]byte, size)
	copy(b, text)
	_, err := c.Write(b)
	return err
}

func (s *scene) want(got, want error) {
	s.Helper()
	if !errors.Is(got, want) {
		s.Fatalf("got the error %v, want %v", got, want)
	}
}

func equal[T comparable](s *scene, what string, got, want T) {
	s.Helper()
	if got != want {
		s.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// wantAfter demands that a call returns this error after exactly this much virtual time.
func (s *scene) wantAfter(d time.Duration, want error, call func() error) {
	s.Helper()
	began := time.Now()
	s.want(call(), want)
	equal(s, "time taken", time.Since(began), d)
}

// wantText demands that text has arrived after exactly d.
func (s *scene) wantText(c net.Conn, d time.Duration, text string) {
	s.Helper()
	got := make([]byte, len(text))
	s.wantAfter(d, nil, func() error { return readFull(c, got) })
	equal(s, "text", string(got), text)
}

// wantEnd demands that a read fails after exactly d.
func (s *scene) wantEnd(c net.Conn, d time.Duration, want error) {
	s.Helper()
	s.wantAfter(d, want, func() error { return readFull(c, make([]byte, 1)) })
}

// wantSilence demands that a read gets neither bytes nor an error for d.
func (s *scene) wantSilence(c net.Conn, d time.Duration) {
	s.Helper()
	s.want(c.SetReadDeadline(time.Now().Add(d)), nil)
	s.wantEnd(c, d, os.ErrDeadlineExceeded)
	s.want(c.SetReadDeadline(time.Time{}), nil)
}

func readFull(c net.Conn, b []byte) error {
	_, err := io.ReadFull(c, b)
	return err
}

// wantAtRest waits until TCP has given up on everything. Then so many ends must be left, and none may
// have set its timer.
func (s *scene) wantAtRest(ends int) {
	s.Helper()
	pass(time.Hour)
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	if len(s.net.conns) != ends {
		s.Errorf("the network knows %d ends of connections, want %d", len(s.net.conns), ends)
	}
	for c := range s.net.conns {
		if !c.timerAt.IsZero() {
			s.Errorf("the timer of %v is still set, to %v", c.local, c.timerAt)
		}
	}
}
