package client

import (
	"io"
	"net"
	"sync/atomic"
	"testing"

	"golang.org/x/net/http2"

	"parley/realnet/internal/transport"
	"parley/realnet/trust"
)

// gRPC must not reopen a stream that the owner has been given. It locks the stream while it reconnects, which would
// block all of the owner's clients.
func TestRefusedTrunkIsNotReopened(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	var streams atomic.Int32
	go refuseStreams(listener, &streams)

	pool := NewPool(1, 1)
	defer pool.Close()
	busy := new(owner) // never handles what is posted to it
	keys := transport.KeysOf(trust.NewKeyring(trust.ClusterKeys{}, nil))
	keys.UsePlaintextOnLoopback()
	target := transport.Target{Address: listener.Addr().String(), Keys: keys}
	tr := &trunk{owner: busy, key: trunkKey{Target: target}}
	err = tr.run(t.Context(), pool)
	if n := streams.Load(); err == nil || n != 1 {
		t.Errorf("the trunk ended with %v after %d streams, want an error after 1", err, n)
	}
}

// refuseStreams accepts one HTTP/2 connection, and counts and refuses its streams.
func refuseStreams(listener net.Listener, streams *atomic.Int32) {
	conn, err := listener.Accept()
	if err != nil {
		return
	}
	defer conn.Close()
	if _, err := io.CopyN(io.Discard, conn, int64(len(http2.ClientPreface))); err != nil {
		return
	}
	framer := http2.NewFramer(conn, conn)
	for err = framer.WriteSettings(); err == nil; {
		var frame http2.Frame
		frame, err = framer.ReadFrame()
		if headers, ok := frame.(*http2.HeadersFrame); ok {
			streams.Add(1)
			err = framer.WriteRSTStream(headers.StreamID, http2.ErrCodeRefusedStream)
		}
	}
}
