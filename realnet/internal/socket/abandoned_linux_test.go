package socket

import (
	"io"
	"net"
	"runtime"
	"testing"
	"time"
)

// Only a TLS client that has hung up counts, and looking takes no bytes away.
func TestAbandoned(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	defer l.Close()
	for sent, want := range map[string]bool{"\x16\x03\x01": true, "GET /": false} {
		client, err := net.Dial("tcp", l.Addr().String())
		must(err)
		conn, err := l.Accept()
		must(err)
		_, err = io.WriteString(client, sent)
		must(err)
		before := IsAbandoned(conn)
		must(client.Close())
		for begin := time.Now(); want && !IsAbandoned(conn) && time.Since(begin) < time.Minute; {
			runtime.Gosched()
		}
		after := IsAbandoned(conn)
		if got, _ := io.ReadAll(conn); before || after != want || string(got) != sent {
			t.Errorf("%q: abandoned %t, then %t; read %q", sent, before, after, got)
		}
		must(conn.Close())
	}
}
