package realnet

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/wire"
)

// pair is a cluster of two of which n1 runs. The test plays n2.
type pair struct {
	*testing.T
	n1    *Server
	cfg   ServerConfig
	stop  func()
	birth Birth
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

// far spells an address on loopback so that clients take it for another machine's.
func far(address string) string { return strings.Replace(address, "127.0.0.1", "LOCALHOST", 1) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func listen(t *testing.T) net.Listener {
	l := must(net.Listen("tcp", freeAddress(t)))
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func newPair(t *testing.T, insecure bool) *pair {
	p, own := &pair{T: t, port: listen(t)}, listen(t)
	p.birth = must(NewBirth("test", []Member{{1, far(own.Addr().String())}, {2, far(p.port.Addr().String())}}, chat.DefaultSettings()))
	p.n2 = certificate(p.birth, 2)
	p.cfg = ServerConfig{Dir: filepath.Join(t.TempDir(), "n1"), Insecure: insecure, Logger: slog.New(slog.DiscardHandler)}
	if err := errors.Join(CreateHome(p.cfg.Dir, Home{Birth: p.birth, ID: 1, Listen: own.Addr().String()}, nil), own.Close()); err != nil {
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
	p.n1, p.stop = n1, func() { n1.Abort(); running.Wait() }
	p.Cleanup(p.stop)
}

// certificate has a new key.
func certificate(b Birth, id raft.ID) tls.Certificate {
	_, private, _ := ed25519.GenerateKey(nil)
	return must(certify(private, &Home{Birth: b, ID: id}))
}

// dialer is how somebody links with n1 as n2.
type dialer struct {
	shows []tls.Certificate // nil: clear text
	names Key
	alter func(*wire.PeerHello)
	as    raft.ID // instead of n2
}

func showing(c tls.Certificate) dialer {
	return dialer{shows: []tls.Certificate{c}, names: keyOf(c.Leaf)}
}

// link wants a link to be refused for a reason, or to be accepted.
func (p *pair) link(d dialer, reason string) {
	p.Helper()
	cc := must(dialPeer(p.n1.Addr(), func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := net.Dial("tcp", address)
		if err != nil || d.shows == nil {
			return &dialedConn{Conn: conn}, err
		}
		return startTLS(ctx, conn, address, Key{}, func([]*x509.Certificate) error { return nil }, d.shows...)
	}))
	defer cc.Close()
	stream := must(wire.NewPeersClient(cc).Link(p.Context()))
	h := &wire.PeerHello{Protocol: wire.Protocol, Cluster: p.birth.Cluster[:], From: uint64(cmp.Or(d.as, 2)), To: 1, Boot: 1, Life: make([]byte, 16),
		Nonce: nonce(), Seen: wire.EncodeSeen(&replica.Seen{})}
	h.Proof = wire.Prove(p.birth.Secret, must(stream.Recv()).GetChallenge().GetNonce(), h, nil)
	if d.names.known() {
		h.Key = &wire.PeerKey{Key: d.names[:], Proof: wire.ProveKey(p.birth.Secret, h.Proof, d.names[:])}
	}
	if d.alter != nil {
		d.alter(h)
	}
	_ = stream.Send(&wire.PeerFrame{Hello: h})
	_ = stream.Send(&wire.PeerFrame{Messages: []*wire.PeerMessage{{}}})
	var err error
	for err == nil {
		_, err = stream.Recv()
	}
	if !strings.Contains(err.Error(), reason) {
		p.Errorf("the link ends with %q, want %q", err, reason)
	}
}

// accepted is how a link ends whose messages are read: the test sends an empty one.
const accepted = "it sent what cannot be read"

// A member is known by its first key, also after a restart. Another key is refused, though it comes with the secret.
func TestLinkWithAnotherKey(t *testing.T) {
	p := newPair(t, false)
	p.link(showing(p.n2), accepted)
	p.stop()
	p.start()
	p.link(showing(certificate(p.birth, 2)), "its key has changed from "+keyOf(p.n2.Leaf).String())
	p.link(showing(p.n2), accepted)
}

// Who passes on a member's handshake does not have its key; nor can the key in it be exchanged.
func TestLinkThroughSomebodyElse(t *testing.T) {
	p := newPair(t, true)
	key, other := keyOf(p.n2.Leaf), certificate(p.birth, 2)
	p.link(dialer{shows: []tls.Certificate{other}, names: key}, "does not show the key")
	p.link(dialer{shows: []tls.Certificate{}, names: key}, "does not show the key")
	p.link(dialer{shows: []tls.Certificate{}}, "does not show the key")
	p.link(dialer{names: key, alter: func(h *wire.PeerHello) { h.Key.Key = keyOf(other.Leaf).bytes() }}, "was changed on its way")
	if p.n1.keys.of(2).known() {
		t.Error("n1 has taken a key for n2")
	}
}

// A server of another cluster is refused, and so is a handshake that was recorded and is played again.
func TestLinkOfAnotherClusterOrReplayed(t *testing.T) {
	p := newPair(t, false)
	d, recorded := showing(p.n2), &wire.PeerHello{}
	d.alter = func(h *wire.PeerHello) { h.Cluster = make([]byte, 16) }
	p.link(d, "another cluster's address")
	d.alter = func(h *wire.PeerHello) { recorded = h }
	p.link(d, accepted)
	d.alter = func(h *wire.PeerHello) { h.Nonce, h.Proof, h.Key = recorded.Nonce, recorded.Proof, recorded.Key }
	p.link(d, "does not know the secret")
}

// In clear text a version without keys may link until all members have keys. One with a key only exchanges it.
func TestLinkInClearText(t *testing.T) {
	newPair(t, false).link(dialer{}, "wants TLS from other machines")
	p := newPair(t, true)
	p.link(dialer{}, accepted)
	p.link(dialer{names: keyOf(p.n2.Leaf)}, "made again with TLS")
	p.link(dialer{}, "without TLS, though it has had a key")
	p.link(showing(p.n2), accepted)
}

// answer has a port answer each connection with a TLS handshake, or like an older version if there is no certificate.
func answer(t *testing.T, port net.Listener, certs ...tls.Certificate) string {
	var running sync.WaitGroup
	t.Cleanup(func() { _ = port.Close(); running.Wait() })
	running.Go(func() {
		for conn, err := port.Accept(); err == nil; conn, err = port.Accept() {
			running.Go(func() {
				defer conn.Close()
				if certs != nil {
					_ = tls.Server(conn, tlsConfig(certs...)).Handshake()
					return
				}
				_, _ = conn.Write([]byte{0, 0, 0, 4, 0, 0, 0, 0, 0}) // empty SETTINGS
				_, _ = io.Copy(io.Discard, conn)
			})
		}
	})
	return port.Addr().String()
}

// A server does not speak to whoever answers at a member's address with another key.
func TestPeerWithAnotherKey(t *testing.T) {
	p := newPair(t, false)
	p.link(showing(p.n2), accepted)
	conn := must(net.Dial("tcp", answer(t, p.port, certificate(p.birth, 2))))
	defer conn.Close()
	var wrong *TLSError
	if _, err := p.n1.roster.peer(2).secure(t.Context(), conn); !errors.As(err, &wrong) || wrong.Problem != ChangedKey {
		t.Errorf("n1 dials n2: %v", err)
	}
}

// Founders dial each other with TLS from the first byte on.
func TestFoundersBeginWithTLS(t *testing.T) {
	conn, first := must(newPair(t, true).port.Accept()), make([]byte, 1)
	defer conn.Close()
	if must(conn.Read(first)); first[0] != handshakeRecord {
		t.Errorf("n1 begins with %q", first)
	}
}

// Clear text from another machine is refused unless the operator allows it, and then the status names that machine.
func TestClearTextFromAnotherMachine(t *testing.T) {
	for _, insecure := range []bool{false, true} {
		p := newPair(t, insecure)
		cc := must(dialServer(connKey{address: p.n1.Addr(), keys: NewKeyring(ClusterKeys{}, nil)}))
		defer cc.Close()
		stream := must(wire.NewChatClient(cc).Session(t.Context()))
		_ = stream.Send(&wire.ClientFrame{Hello: &wire.ClientHello{Protocol: wire.Protocol}})
		_, session := stream.Recv()
		_, status := wire.NewChatClient(cc).Status(t.Context(), &wire.StatusRequest{})
		for _, err := range []error{session, status} {
			if insecure != (err == nil) || err != nil && !strings.Contains(err.Error(), "wants TLS") {
				t.Errorf("insecure %t: %v", insecure, err)
			}
		}
		if named := must(AskStatus(t.Context(), far(p.n1.Addr()))).GetClearClients(); insecure != slices.Equal(named, []string{"192.0.2.7"}) {
			t.Errorf("insecure %t: the status names %v", insecure, named)
		}
	}
}

// Nothing older than TLS 1.3 is spoken.
func TestOldTLSIsRefused(t *testing.T) {
	conn, err := tls.Dial("tcp", newPair(t, false).n1.Addr(), &tls.Config{MaxVersion: tls.VersionTLS12, InsecureSkipVerify: true})
	if err == nil {
		_ = conn.Close()
		t.Error("TLS 1.2 is accepted")
	}
}

// Which servers a client speaks to, and how, follows from what it knows.
func TestClientChecksKeys(t *testing.T) {
	ours := Birth{Cluster: [16]byte{1}}
	cert := certificate(ours, 1)
	right, changed := answer(t, listen(t), cert), answer(t, listen(t), certificate(ours, 1))
	foreign, old := answer(t, listen(t), certificate(Birth{}, 1)), answer(t, listen(t))
	knows := func(address string, chosen bool) ClusterKeys {
		return ClusterKeys{cert.Leaf.Subject.SerialNumber, map[string]Key{address: keyOf(cert.Leaf)}, true, chosen, 0, 0}
	}
	for _, c := range []struct {
		address  string
		known    ClusterKeys
		insecure bool
		want     string
	}{
		{right, ClusterKeys{}, false, "clear text"},
		{right, knows(right, false), false, "encrypted"},
		{far(right), knows(right, true), false, "encrypted"},
		{far(right), ClusterKeys{}, false, "is not known here"},
		{far(right), ClusterKeys{}, true, "encrypted"},
		{far(changed), knows(right, false), true, "is not known here"},
		{changed, knows(changed, false), true, "its key has changed"},
		{far(foreign), knows(far(foreign), false), true, "another cluster"},
		{foreign, knows(foreign, true), false, "another cluster"},
		{foreign, knows(foreign, false), false, "encrypted"},
		{far(old), ClusterKeys{}, false, "without TLS"},
		{far(old), ClusterKeys{}, true, "clear text"},
		{far(old), knows(right, false), true, "without TLS"},
		{far(old), ClusterKeys{Servers: map[string]Key{far(old): {1}}}, true, "clear text"},
		{old, knows(old, false), true, "though it has had a key"},
	} {
		got := "clear text"
		if conn, err := NewKeyring(c.known, nil).dial(t.Context(), c.address, c.insecure); err != nil {
			got = err.Error()
		} else if _ = conn.Close(); conn.key.known() {
			got = "encrypted"
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// A client learns the other servers' keys from one that it knows. Once all have keys, clear text teaches it nothing.
func TestClientLearnsKeys(t *testing.T) {
	p := newPair(t, false)
	n1, n2 := p.birth.Address(1), p.birth.Address(2)
	var saved ClusterKeys
	ring := NewKeyring(must(ReadKeys(p.cfg.Dir)), func(k ClusterKeys) { saved = k })
	p.link(showing(p.n2), accepted)
	pool := NewClientPool(1, 0)
	defer pool.Close()
	pool.askForKeys(connKey{address: n2, keys: ring})
	pool.running.Wait()
	ring.learn(n1, Key{}, ClusterKeys{Cluster: saved.Cluster, Servers: map[string]Key{n1: {1}, "elsewhere": {2}}})
	if !saved.Required || len(saved.Servers) != 2 || saved.Servers[n2] != keyOf(p.n2.Leaf) {
		t.Errorf("it has saved %+v", saved)
	}
}

// A key that is taken without asking is saved. Its server cannot change the keys that were known before.
func TestFirstKeyIsSaved(t *testing.T) {
	cert := certificate(Birth{}, 2).Leaf
	var saved ClusterKeys
	ring := NewKeyring(ClusterKeys{Servers: map[string]Key{"n1": {1}, "n2": {}}}, func(k ClusterKeys) { saved = k })
	err := ring.accept("n2", []*x509.Certificate{cert}, true)
	ring.learn("n2", keyOf(cert), ClusterKeys{Servers: map[string]Key{"n1": {9}, "n2": keyOf(cert)}})
	if err != nil || saved.Servers["n1"] != (Key{1}) || saved.Servers["n2"] != keyOf(cert) {
		t.Errorf("it has saved %+v, %v", saved, err)
	}
}

// A server whose key is gone or exchanged does not start, and makes no new one. One that others can read is closed.
func TestServerNeedsItsKey(t *testing.T) {
	p := newPair(t, false)
	p.stop()
	path := filepath.Join(p.cfg.Dir, keyName)
	refused := func(done error, want string) {
		t.Helper()
		if _, err := openKeys(p.cfg.Dir, p.n1.home); done != nil || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, %v; want %q", done, err, want)
		}
	}
	_ = os.Chmod(path, 0o644)
	if must(openKeys(p.cfg.Dir, p.n1.home)); must(os.Stat(path)).Mode() != 0o600 {
		t.Error("the key stays open to others")
	}
	refused(os.Remove(path), "no such file")
	_, err := makePrivateKey(path)
	refused(err, "know this one by")
}

// What is read as an invitation is written and read again as the same.
func FuzzInvitation(f *testing.F) {
	in := ClusterKeys{Servers: map[string]Key{"a:1": {}, "[::1]:2": {2}, "c:3": {3}}}.Invitation(bytes.Repeat([]byte{7}, wire.InviteLen))
	text := in.String()
	for _, dressed := range []string{text, "'" + text + "'\r\n", "<" + text[:40] + "\n  " + text[40:] + ">."} {
		if got, err := ParseInvitation(dressed); err != nil || got.String() != text || got.ClusterKeys().Servers["c:3"] != (Key{3}) {
			f.Errorf("%q is read as %v, %v", dressed, got, err)
		}
		f.Add(dressed)
	}
	for _, cut := range []string{text[1:], text[:len(text)-2], text[:40], text[:20]} {
		if _, err := ParseInvitation(cut); err == nil {
			f.Errorf("%q is taken for an invitation", cut)
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		if in, err := ParseInvitation(text); err == nil {
			if again, err := ParseInvitation(in.String()); err != nil || again.String() != in.String() {
				t.Errorf("%v is read as %v, %v", in, again, err)
			}
		}
	})
}
