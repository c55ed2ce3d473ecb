package realnet

import (
	"context"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"testing"

	"google.golang.org/grpc"
	grpcpeer "google.golang.org/grpc/peer"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/internal/socket"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// knocking is a peer's stream as the acceptor sees it: the peer says hello, and one thing more, and dies.
type knocking struct {
	grpc.ServerStream
	server   *Server
	watchdog *socket.Watchdog
	said     []*wire.PeerFrame
}

var knockingKey = trust.Key{2}

func (k *knocking) Context() context.Context {
	conn := &guestConn{encrypted: true, key: knockingKey, watchdog: k.watchdog}
	return grpcpeer.NewContext(context.Background(), &grpcpeer.Peer{Addr: &net.TCPAddr{}, AuthInfo: conn})
}

func (k *knocking) Send(f *wire.PeerFrame) error {
	if f.GetChallenge() == nil {
		return nil
	}
	home := k.server.home
	hello := &wire.PeerHello{Protocol: wire.Protocol, Cluster: home.Cluster[:], From: 2, To: 1, Boot: 1,
		Life: make([]byte, 16), Nonce: nonce(), Level: uint32(chat.NewestLevel), Seen: wire.EncodeSeen(&replica.Seen{})}
	hello.Proof = wire.Prove(home.Secret, f.GetChallenge().GetNonce(), hello, nil)
	hello.Key = &wire.PeerKey{Key: knockingKey[:], Proof: wire.ProveKey(home.Secret, hello.Proof, knockingKey[:])}
	last := replica.PeerMessage{From: 2, To: 1, Raft: &raft.Message{Kind: raft.Append, From: 2, To: 1, Term: 1}}
	k.said = []*wire.PeerFrame{{Hello: hello}, {Messages: []*wire.PeerMessage{wire.EncodePeer(&last)}}}
	return nil
}

func (k *knocking) Recv() (*wire.PeerFrame, error) {
	if len(k.said) == 0 {
		return nil, io.EOF
	}
	f := k.said[0]
	k.said = k.said[1:]
	return f, nil
}

func (k *knocking) RecvMsg(m any) error {
	f, _ := k.Recv()
	b, _ := wire.Codec{}.Marshal(f)
	return wire.Codec{}.Unmarshal(b, m)
}

// That a peer is gone is said after the last that it said, or it would count as heard once more.
func TestTheEndOfAPeerIsToldLast(t *testing.T) {
	birth, err := serverdir.NewBirth("test", []serverdir.Member{{ID: 1, Address: "127.0.0.1:1"}, {ID: 2, Address: "127.0.0.1:2"}}, chat.DefaultSettings())
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "n1")
	if err := serverdir.CreateHome(dir, serverdir.Home{Birth: birth, ID: 1, Listen: "127.0.0.1:0"}, nil); err != nil {
		t.Fatal(err)
	}
	server, err := OpenServer(ServerConfig{Dir: dir, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer server.store.Close()
	close(server.lineage.checked)
	p := server.roster.peer(2)
	conn, _ := net.Pipe()
	watchdog := socket.NewWatchdog(conn, func() {})
	defer watchdog.Stop()
	link := func() (told []replica.Input) {
		if err := server.readLink(&knocking{server: server, watchdog: watchdog}, func() {}, nil); err != io.EOF {
			t.Fatalf("the link ended with %v", err)
		}
		for len(server.inbox) > 0 {
			if in := (<-server.inbox).input; in != (replica.Knows{Member: 2, Level: chat.NewestLevel}) { // which version it is
				told = append(told, in)
			}
		}
		return told
	}
	if told := link(); len(told) != 2 || told[1] != (replica.PeerDown{Peer: 2}) {
		t.Errorf("the machine was told %v, want a message and then that n2 is gone", told)
	}
	p.linked.Add(1) // it has linked again before its old link was found broken
	if told := link(); len(told) != 1 {
		t.Errorf("while n2 has another link the machine was told %v, want a message", told)
	}
}
