package socket

import (
	"bytes"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/net/nettest"
)

func tcpPair() (dialed, accepted *net.TCPConn, err error) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, nil, err
	}
	defer l.Close()
	if dialed, err = net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr)); err != nil {
		return nil, nil, err
	}
	accepted, err = l.AcceptTCP()
	return dialed, accepted, err
}

// A raw connection keeps the contract of net.Conn: data, deadlines, closing, and calls from several goroutines.
func TestRawConnIsAConn(t *testing.T) {
	t.Parallel()
	nettest.TestConn(t, func() (net.Conn, net.Conn, func(), error) {
		a, b, err := tcpPair()
		if err != nil {
			return nil, nil, nil, err
		}
		return Raw(a), Raw(b), func() {
			_ = a.Close()
			_ = b.Close()
		}, nil
	})
}

// A write that the socket takes only in parts arrives whole, and the reader then sees the end.
func TestRawConnWritesAll(t *testing.T) {
	t.Parallel()
	a, b, err := tcpPair()
	if err != nil {
		t.Fatal(err)
	}
	var writer sync.WaitGroup
	defer writer.Wait()
	defer b.Close()
	want := bytes.Repeat([]byte("0123456789abcde"), 1<<20)
	writer.Go(func() {
		defer a.Close()
		if n, err := Raw(a).Write(want); n != len(want) || err != nil {
			t.Errorf("wrote %d of %d bytes: %v", n, len(want), err)
		}
	})
	if got, err := io.ReadAll(Raw(b)); err != nil || !bytes.Equal(got, want) {
		t.Errorf("read %d of %d bytes: %v", len(got), len(want), err)
	}
}

// A reset is the error by which a server learns at once that its peer is gone.
func TestRawConnReportsAReset(t *testing.T) {
	t.Parallel()
	a, b, err := tcpPair()
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	if err := errors.Join(a.SetLinger(0), a.Close()); err != nil {
		t.Fatal(err)
	}
	c := Raw(b)
	if n, err := c.Read(make([]byte, 1)); n != 0 || !errors.Is(err, syscall.ECONNRESET) || !HungUp(err) {
		t.Errorf("read %d bytes: %v", n, err)
	}
	if n, err := c.Write([]byte("x")); n != 0 || !errors.Is(err, syscall.EPIPE) {
		t.Errorf("wrote %d bytes: %v", n, err)
	}
}
