package realnet

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/testport"
	"parley/realnet/internal/transport"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// pair is a cluster of two of which n1 runs. The test plays n2.
type pair struct {
	*testing.T
	n1    *Server
	cfg   ServerConfig
	stop  func()
	birth serverdir.Birth
	n2    tls.Certificate
	port  net.Listener // of n2
}

// farListener makes its connections look as if they came from another machine.
type farListener struct{ net.Listener }

type farConn struct{ net.Conn }

func (l farListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return farConn{c}, err
}

func (farConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 7), Port: 1} }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// dialClear connects as a client does that knows no keys: on loopback, in clear text.
func dialClear(address string) (*grpc.ClientConn, error) {
	return transport.Target{Address: address, Keys: transport.KeysOf(trust.NewKeyring(trust.ClusterKeys{}, nil))}.Dial()
}

func newPair(t *testing.T, insecure bool) *pair {
	p := &pair{T: t, port: testport.Listen(t)}
	own := testport.Listen(t)
	p.birth = must(serverdir.NewBirth("test", []serverdir.Member{
		{ID: 1, Address: testport.AsRemote(own.Addr().String())},
		{ID: 2, Address: testport.AsRemote(p.port.Addr().String())}}, chat.DefaultSettings()))
	p.n2 = certificate(p.birth, 2)
	p.cfg = ServerConfig{Dir: filepath.Join(t.TempDir(), "n1"), Insecure: insecure,
		Logger: slog.New(slog.DiscardHandler)}
	if err := errors.Join(
		serverdir.CreateHome(p.cfg.Dir, serverdir.Home{Birth: p.birth, ID: 1, Listen: own.Addr().String()}, nil), own.Close(),
	); err != nil {
		t.Fatal(err)
	}
	p.start()
	return p
}

func (p *pair) start() {
	n1 := must(OpenServer(p.cfg))
	n1.listener = farListener{n1.listener}
	var running sync.WaitGroup
	running.Go(func() { _ = n1.Serve(context.Background()) })
	p.n1 = n1
	p.stop = func() { n1.Abort(); running.Wait() }
	p.Cleanup(p.stop)
}

// certificate has a new key.
func certificate(b serverdir.Birth, id raft.ID) tls.Certificate {
	_, private, _ := ed25519.GenerateKey(nil)
	return must(serverdir.SelfSignedCert(private, &serverdir.Home{Birth: b, ID: id}))
}

// dialer is how somebody links with n1 as n2.
type dialer struct {
	shows []tls.Certificate // nil: clear text
	names trust.Key
	alter func(*wire.PeerHello)
	as    raft.ID // instead of n2
	page  *wire.PageNote
}

func showing(c tls.Certificate) dialer {
	return dialer{shows: []tls.Certificate{c}, names: fingerprint.Of(c.Leaf)}
}

// link wants a link to be refused for a reason, or to be accepted.
func (p *pair) link(d dialer, reason string) {
	p.Helper()
	cc := must(transport.DialPeer(p.n1.Addr(), func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := net.Dial("tcp", address)
		if err != nil || d.shows == nil {
			return &transport.Conn{Conn: conn}, err
		}
		return startTLS(ctx, conn, address, trust.Key{}, func([]*x509.Certificate) error { return nil }, d.shows...)
	}))
	defer cc.Close()
	stream := must(wire.NewPeersClient(cc).Link(p.Context()))
	h := &wire.PeerHello{Protocol: wire.Protocol, Cluster: p.birth.Cluster[:], From: uint64(cmp.Or(d.as, 2)), To: 1,
		Boot: 1, Life: make([]byte, 16), Level: uint32(chat.NewestLevel),
		Nonce: nonce(), Seen: wire.EncodeSeen(&replica.Seen{})}
	h.Proof = wire.Prove(p.birth.Secret, must(stream.Recv()).GetChallenge().GetNonce(), h, nil)
	if fingerprint.IsSet(d.names) {
		h.Key = &wire.PeerKey{Key: d.names[:], Proof: wire.ProveKey(p.birth.Secret, h.Proof, d.names[:])}
	}
	if d.alter != nil {
		d.alter(h)
	}
	_ = stream.Send(&wire.PeerFrame{Hello: h})
	_ = stream.Send(&wire.PeerFrame{Messages: []*wire.PeerMessage{{}}, Page: d.page})
	var err error
	for err == nil {
		_, err = stream.Recv()
	}
	if !strings.Contains(err.Error(), reason) {
		p.Errorf("the link ends with %q, want %q", err, reason)
	}
}

// accepted is how a link ends whose messages are read: the test sends an empty one.
const accepted = "it sent a message that cannot be decoded"

// A member is known by its first key, also after a restart. Another key is refused, though it comes with the secret.
func TestLinkWithAnotherKey(t *testing.T) {
	tier.Slow(t)
	p := newPair(t, false)
	p.link(showing(p.n2), accepted)
	p.stop()
	p.start()
	p.link(showing(certificate(p.birth, 2)), "its key has changed from "+trust.Key(fingerprint.Of(p.n2.Leaf)).String())
	p.link(showing(p.n2), accepted)
}

// Who passes on a member's handshake does not have its key; nor can the key in it be exchanged.
func TestLinkThroughSomebodyElse(t *testing.T) {
	p := newPair(t, true)
	key := fingerprint.Of(p.n2.Leaf)
	other := certificate(p.birth, 2)
	p.link(dialer{shows: []tls.Certificate{other}, names: key}, "did not present its own key")
	p.link(dialer{shows: []tls.Certificate{}, names: key}, "did not present its own key")
	p.link(dialer{shows: []tls.Certificate{}}, "did not declare its key")
	p.link(dialer{names: key, alter: func(h *wire.PeerHello) {
		h.Key.Key = fingerprint.Bytes(fingerprint.Of(other.Leaf))
	}}, "was modified in transit")
	if fingerprint.IsSet(p.n1.keys.Of(2)) {
		t.Error("n1 has taken a key for n2")
	}
}

// A server of another cluster is refused, and so is a handshake that was recorded and is played again.
func TestLinkOfAnotherClusterOrReplayed(t *testing.T) {
	p := newPair(t, false)
	d := showing(p.n2)
	recorded := &wire.PeerHello{}
	d.alter = func(h *wire.PeerHello) { h.Cluster = make([]byte, 16) }
	p.link(d, "Check the address")
	d.alter = func(h *wire.PeerHello) { recorded = h }
	p.link(d, accepted)
	d.alter = func(h *wire.PeerHello) {
		h.Nonce = recorded.Nonce
		h.Proof = recorded.Proof
		h.Key = recorded.Key
	}
	p.link(d, "doesn't have the secret")
}

// A plaintext link only exchanges keys, even with --insecure.
func TestLinkInClearText(t *testing.T) {
	p := newPair(t, true)
	p.link(dialer{}, "did not declare its key")
	p.link(dialer{names: fingerprint.Of(p.n2.Leaf)}, "reconnecting with TLS")
	p.link(showing(p.n2), accepted)
}

// A peer that is older than 0.9 is told to upgrade, even if the handshake of its version has no level.
func TestLinkBelowTheFloor(t *testing.T) {
	p := newPair(t, false)
	d := showing(p.n2)
	for announced, knows := range map[uint32]string{0: "1", uint32(chat.FloorLevel) - 1: "12"} {
		d.alter = func(h *wire.PeerHello) { h.Level = announced }
		p.link(d, "level "+knows+": ")
	}
}

// A server believes the address of a page only over TLS.
func TestPageNotesNeedTLS(t *testing.T) {
	p := newPair(t, true)
	note := &wire.PageNote{Address: "https://n2.chat.test"}
	p.link(dialer{names: fingerprint.Of(p.n2.Leaf), page: note}, "reconnecting with TLS")
	if p.n1.pages.View().Announcements[2] != nil {
		t.Error("n1 believes clear text")
	}
	d := showing(p.n2)
	d.page = note
	p.link(d, accepted)
	if p.n1.pages.View().Announcements[2].GetAddress() != note.Address {
		t.Error("n1 does not believe n2")
	}
}

// A server does not speak to whoever answers at a member's address with another key.
func TestPeerWithAnotherKey(t *testing.T) {
	p := newPair(t, false)
	p.link(showing(p.n2), accepted)
	conn := must(net.Dial("tcp", testport.Accept(t, p.port, certificate(p.birth, 2))))
	defer conn.Close()
	var wrong *trust.TLSError
	if _, err := p.n1.roster.peer(2).secure(t.Context(), conn); !errors.As(err, &wrong) ||
		wrong.Problem != trust.ChangedKey {
		t.Errorf("n1 dials n2: %v", err)
	}
}

// Founders dial each other with TLS from the first byte on.
func TestFoundersBeginWithTLS(t *testing.T) {
	conn := must(newPair(t, true).port.Accept())
	first := make([]byte, 1)
	defer conn.Close()
	must(conn.Read(first))
	if first[0] != handshakeRecord {
		t.Errorf("n1 begins with %q", first)
	}
}

// Clear text from another machine is refused unless the operator allows it, and then the status names that machine.
func TestClearTextFromAnotherMachine(t *testing.T) {
	for _, insecure := range []bool{false, true} {
		p := newPair(t, insecure)
		cc := must(dialClear(p.n1.Addr()))
		defer cc.Close()
		stream := must(wire.NewChatClient(cc).Session(t.Context()))
		_ = stream.Send(&wire.ClientFrame{Hello: &wire.ClientHello{Protocol: wire.Protocol}})
		_, session := stream.Recv()
		_, status := wire.NewChatClient(cc).Status(t.Context(), &wire.StatusRequest{})
		for _, err := range []error{session, status} {
			if insecure != (err == nil) || (err != nil && !strings.Contains(err.Error(), "requires TLS")) {
				t.Errorf("insecure %t: %v", insecure, err)
			}
		}
		if named := must(p.n1.Status(t.Context(), nil)).GetClearClients(); insecure != slices.Equal(named, []string{
			"192.0.2.7",
		}) {
			t.Errorf("insecure %t: the status names %v", insecure, named)
		}
	}
}

// Nothing older than TLS 1.3 is spoken.
func TestOldTLSIsRefused(t *testing.T) {
	conn, err := tls.Dial("tcp", newPair(t, false).n1.Addr(),
		&tls.Config{MaxVersion: tls.VersionTLS12, InsecureSkipVerify: true})
	if err == nil {
		_ = conn.Close()
		t.Error("TLS 1.2 is accepted")
	}
}

// A client that is shown a key which it does not know learns it from a server that it knows.
func TestClientLearnsKeys(t *testing.T) {
	p := newPair(t, false)
	n2 := p.birth.Address(2)
	saves := make(chan trust.ClusterKeys, 1)
	ring := trust.NewKeyring(must(ReadKeys(p.cfg.Dir)), func(k trust.ClusterKeys) { saves <- k })
	p.link(showing(p.n2), accepted)
	testport.Accept(t, p.port, p.n2)
	c := must(client.New(client.Config{Servers: []string{n2}, Keys: ring}))
	defer c.Close()
	c.Submit(chat.Logout{})
	select {
	case saved := <-saves:
		if !saved.Required || len(saved.Servers) != 2 || saved.Servers[n2] != fingerprint.Of(p.n2.Leaf) {
			t.Errorf("it has saved %+v", saved)
		}
	case <-time.After(time.Minute):
		t.Error("it has saved nothing")
	}
}
