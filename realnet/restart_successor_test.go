package realnet

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/internal/sys/disk"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/succession"
	"parley/realnet/internal/testport"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// survivor makes the directory of n1, whose peers n2 and n3 never run. It knows n2 by the key that is returned.
func survivor(t *testing.T) (cfg ServerConfig, h *serverdir.Home, n2 ed25519.PrivateKey) {
	var members []serverdir.Member
	for id := range raft.ID(3) {
		members = append(members, serverdir.Member{ID: id + 1, Address: testport.FreeAddress(t)})
	}
	birth, err := serverdir.NewBirth("test", members, chat.DefaultSettings())
	if err != nil {
		t.Fatal(err)
	}
	cfg = ServerConfig{Dir: filepath.Join(t.TempDir(), "n1"), Logger: slog.New(slog.DiscardHandler), NoSearch: true}
	h = &serverdir.Home{Birth: birth, ID: 1, Listen: members[0].Address}
	if err := serverdir.CreateHome(cfg.Dir, *h, nil); err != nil {
		t.Fatal(err)
	}
	public, n2, _ := ed25519.GenerateKey(nil)
	keys, err := serverdir.OpenKeys(disk.System{}, cfg.Dir, h)
	if err != nil || keys.Pin(2, fingerprint.OfPublic(public)) != nil {
		t.Fatal("cannot save the keys", err)
	}
	return cfg, h, n2
}

// serveUntil runs a server. end stops it, and gives what Serve has returned.
func serveUntil(t *testing.T, cfg ServerConfig) (s *Server, end func() error) {
	s, err := OpenServer(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(context.Background()) }()
	return s, func() error {
		s.Abort()
		return <-ended
	}
}

// A server stops only for a proof that a member has signed, from the server that the proof names.
func TestOnlyASuccessorStopsAServer(t *testing.T) {
	t.Parallel()
	cfg, h, n2 := survivor(t)
	_, stranger, _ := ed25519.GenerateKey(nil)
	heirCert, _ := serverdir.SelfSignedCert(n2, &serverdir.Home{})
	strangerCert, _ := serverdir.SelfSignedCert(stranger, h)
	proof := func(signer raft.ID, key ed25519.PrivateKey, at *succession.Position, shown tls.Certificate) []byte {
		var c succession.Claim
		c.Sign(succession.Grant{Cluster: h.ClusterID(), Signer: signer, RecoveredAt: at}, key)
		return c.Prove(succession.Successor{Cluster: "new", Key: fingerprint.Of(shown.Leaf)})
	}
	stops := func(shown tls.Certificate, r *wire.MeetRequest) bool {
		_, end := serveUntil(t, cfg)
		m := probeAddress(t.Context(), h.Listen, shown, trust.Key{}, r)
		_ = end()
		if m.cluster != h.ClusterID() {
			t.Fatal(m.err)
		}
		return errors.Is(MayServe(cfg.Dir), ErrSuperseded)
	}
	at := &succession.Position{}
	for _, c := range []struct {
		name  string
		shown tls.Certificate
		proof []byte
	}{
		{"a stranger in a member's name", strangerCert, proof(2, stranger, at, strangerCert)},
		{"a server that is no member", strangerCert, proof(4, stranger, at, strangerCert)},
		{"a proof that is replayed", strangerCert, proof(2, n2, at, heirCert)},
		{"a client without a key", tls.Certificate{}, proof(2, n2, at, heirCert)},
		{"the holder of a backup", strangerCert, proof(2, n2, nil, strangerCert)},
	} {
		// as a member would call
		if stops(c.shown, &wire.MeetRequest{Cluster: h.Cluster[:], Proof: c.proof, AtMember: true}) {
			t.Fatalf("%s has stopped the server", c.name)
		}
	}
	if !stops(heirCert, &wire.MeetRequest{Proof: proof(2, n2, at, heirCert)}) {
		t.Error("the successor has not stopped the server")
	}
}

// A restart does not begin the limit on stale reads anew. Status says when it is reached.
func TestStaleLimitOutlastsARestart(t *testing.T) {
	t.Parallel()
	cfg, _, _ := survivor(t)
	for _, c := range []struct {
		day     int64
		refuses bool
	}{{100, false}, {106, false}, {112, true}, {50, true}} {
		cfg.WallDate = func() int64 { return c.day * (24 * time.Hour).Milliseconds() }
		s, end := serveUntil(t, cfg)
		if err := end(); err != nil {
			t.Fatal(err)
		}
		_, texts := s.warnings.list()
		warns := slices.ContainsFunc(texts, func(w string) bool {
			return strings.Contains(w, "stale reads are refused")
		})
		if warns != c.refuses {
			t.Errorf("on day %d it warns of %q", c.day, texts)
		}
	}
}
