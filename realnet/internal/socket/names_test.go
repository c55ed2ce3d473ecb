package socket

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/testing/tier"
)

func parseAll(list string) (ips []netip.Addr) {
	for text := range strings.FieldsSeq(list) {
		ips = append(ips, netip.MustParseAddr(text))
	}
	return ips
}

func resolvesTo(list string) lookupFunc {
	return func(_ context.Context, name string) ([]netip.Addr, error) {
		if list == "" {
			return nil, &net.DNSError{Name: name, IsNotFound: true}
		}
		return parseAll(list), nil
	}
}

// A name is reached if any of its addresses answers, and dead ones do not use up the time of the others.
func TestDialTriesEveryAddress(t *testing.T) {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		switch address {
		case "192.0.2.1:1", "[fe80::1%eth0]:1":
			conn, _ := net.Pipe()
			return conn, nil
		case "192.0.2.2:1":
			return nil, syscall.ECONNREFUSED
		}
		<-ctx.Done()
		return nil, ctx.Err()
	}
	for list, want := range map[string]error{
		"2001:db8::9 192.0.2.1":            nil,
		"192.0.2.8 192.0.2.9 192.0.2.1":    nil,
		"192.0.2.2 192.0.2.9 fe80::1%eth0": nil,
		"192.0.2.1 192.0.2.1":              nil,
		"192.0.2.9 192.0.2.2":              syscall.ECONNREFUSED,
		"192.0.2.9":                        context.DeadlineExceeded,
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, stop := context.WithTimeout(t.Context(), time.Second)
			defer stop()
			if conn, err := dialAny(ctx, "chat.test:1", resolvesTo(list), dial); !errors.Is(err, want) ||
				(conn == nil) == (err == nil) || (want == nil && ctx.Err() != nil) {
				t.Errorf("%s: %v, %v, want %v", list, conn, err, want)
			}
		})
	}
}

// What may come later is told from what will not.
func TestListenSaysWhatIsMissing(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	_, port, _ := net.SplitHostPort(taken.Addr().String())
	for _, c := range []struct {
		address, ips string
		missing      bool
	}{
		{"192.0.2.1:0", "", true},
		{"[fe80::1%nosuch0]:0", "", true},
		{"chat.test:0", "", true},
		{"chat.test:0", "192.0.2.1 2001:db8::1", true},
		{"chat.test:" + port, "192.0.2.1 ::1 127.0.0.1", false},
		{"chat.test:nosuchport", "127.0.0.1", false},
		{"127.0.0.1:nosuchport", "", false},
		{"chat.test", "127.0.0.1", false},
	} {
		if _, err := listen(t.Context(), c.address, resolvesTo(c.ips), nil); err == nil || IsAddressMissing(err) != c.missing {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// A server listens at those addresses of its name that the machine has, and at one that the name gets later.
func TestListenFollowsName(t *testing.T) {
	if second, err := net.Listen("tcp", "127.0.0.2:0"); err != nil || second.Close() != nil {
		tier.Lacks(t, "a second loopback address")
	}
	answers := make(chan string, 3)
	again := make(chan time.Time)
	for _, list := range []string{"192.0.2.1 127.0.0.1", "", "127.0.0.2"} {
		answers <- list
	}
	close(answers)
	l, err := listen(t.Context(), "chat.test:0", func(ctx context.Context, name string) ([]netip.Addr, error) {
		return resolvesTo(<-answers)(ctx, name)
	}, again)
	if err != nil {
		t.Fatal(err)
	}
	for range 3 { // the last is taken when the lookup before it has ended
		again <- time.Time{}
	}
	_, port, _ := net.SplitHostPort(l.Addr().String())
	for _, host := range []string{"127.0.0.1", "127.0.0.2"} {
		out, err := Dial(t.Context(), net.JoinHostPort(host, port))
		if err != nil {
			t.Fatal(err)
		}
		defer out.Close()
		if in, err := l.Accept(); err != nil || in.LocalAddr().String() != out.RemoteAddr().String() ||
			in.Close() != nil {
			t.Fatalf("at %s: %v, %v", host, in, err)
		}
	}
	_ = l.Close()
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}
