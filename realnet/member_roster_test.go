package realnet

import (
	"context"
	"crypto/tls"
	"errors"
	"strings"
	"testing"
	"time"

	"parley/core/raft"
	"parley/internal/sys/disk"
	"parley/internal/testing/tier"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/testport"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// tells is a dialer that links as a server and says that these are the members.
func tells(as raft.ID, cert tls.Certificate, voucher []byte, ids ...raft.ID) dialer {
	c := raft.Founders(ids)
	c.Index = 100
	c.Servers[c.Place(as)] = raft.Server{ID: as, Address: "127.0.0.1:1", Key: raft.Key(fingerprint.Of(cert.Leaf))}
	d := showing(cert)
	d.as = as
	d.alter = func(h *wire.PeerHello) { h.Roster = &wire.Roster{Members: c.Encode(), Voucher: voucher} }
	return d
}

func (p *pair) voucher(by raft.ID, signer tls.Certificate, own []byte, id raft.ID, cert tls.Certificate) []byte {
	h := &serverdir.Home{Birth: p.birth, ID: by}
	h.SetJoined(serverdir.JoinToken{}, raft.Founders([]raft.ID{by}), own)
	k := must(serverdir.LoadKeys(disk.System{}, p.cfg.Dir, h))
	k.Cert = signer
	return k.SignVoucher(id, fingerprint.Of(cert.Leaf))
}

const noMember = "is not another member"

// A server that was away takes a newcomer for a member if a member has vouched for it, also through others that have
// come and gone.
func TestLinkOfNewcomer(t *testing.T) {
	p := newPair(t, false)
	p.link(showing(p.n2), accepted)
	n3 := certificate(p.birth, 3)
	n4 := certificate(p.birth, 4)
	ofN3 := p.voucher(2, p.n2, nil, 3, n3)
	p.link(tells(4, n4, nil, 1, 4), noMember)
	p.link(tells(4, n4, ofN3, 1, 4), noMember)
	p.link(tells(4, n4, p.voucher(2, n4, nil, 4, n4), 1, 4), noMember)
	p.link(tells(4, n4, p.voucher(3, n3, ofN3, 4, n4), 1, 4), accepted)
	p.link(showing(p.n2), "no longer a member")
}

// A removed server has its key, its voucher and the cluster's secret. None of them brings it back, under any name,
// after a restart either.
func TestLinkOfRemovedServer(t *testing.T) {
	tier.Slow(t)
	p := newPair(t, false)
	p.link(showing(p.n2), accepted)
	n3 := certificate(p.birth, 3)
	n4 := certificate(p.birth, 4)
	ofN3 := p.voucher(2, p.n2, nil, 3, n3)
	without := raft.Founders([]raft.ID{1, 2})
	without.Index = 9
	without.Next = 4
	p.n1.roster.adopt(without)
	p.stop()
	p.start()
	p.link(tells(3, n3, ofN3, 1, 2, 3), "no longer a member")
	p.link(tells(4, n3, ofN3, 1, 2, 4), noMember)
	p.link(tells(4, n4, p.voucher(3, n3, ofN3, 4, n4), 1, 2, 4), noMember)
	p.link(tells(2, n3, ofN3, 2), "its key has changed")
	if c := p.n1.roster.now(); c.Index != 9 {
		t.Errorf("n1 believes in %v", c)
	}
}

// Members that are told in clear text do not count.
func TestMembersInClearText(t *testing.T) {
	p := newPair(t, true)
	p.link(dialer{names: fingerprint.Of(p.n2.Leaf), alter: tells(2, p.n2, nil, 1, 2).alter}, "reconnecting with TLS")
	if c := p.n1.roster.now(); c.Index != 0 {
		t.Errorf("n1 believes in %v", c)
	}
}

// A newcomer shows its code only to a server with the token's key, and a member takes nobody who shows no key.
func TestJoinNeedsKeys(t *testing.T) {
	p := newPair(t, true)
	request := &wire.JoinRequest{Address: "127.0.0.1:1"}
	if _, err := sendJoinRequest(
		t.Context(), p.n1.Addr(), trust.Key{1}, p.n2, request,
	); !errors.As(err, new(*trust.TLSError)) {
		t.Errorf("with another key in the token: %v", err)
	}
	cc := must(dialClear(p.n1.Addr()))
	defer cc.Close()
	if _, err := wire.NewPeersClient(cc).Join(t.Context(), request); err == nil ||
		!strings.Contains(err.Error(), "present its key") {
		t.Errorf("in clear text: %v", err)
	}
}

// A server that one peer takes for a twin links with no other: that one would meet it, and bar the original.
func TestTwinLinksWithNobody(t *testing.T) {
	p := newPair(t, false)
	three := raft.Founders([]raft.ID{1, 2, 3})
	three.Servers[2].Address = testport.Listen(t).Addr().String()
	three.Index = 9
	p.n1.roster.adopt(three)
	p.n1.roster.peer(3).twinUntil.Store(int64(time.Hour))
	p.link(showing(p.n2), "n3 is connected to another n1")
}

// What is read as a token is written and read again as the same.
func FuzzJoinToken(f *testing.F) {
	f.Add("'" + serverdir.JoinToken{Servers: []string{"a:1", "[::1]:2"}, Keys: []trust.Key{{1}},
		Code: make([]byte, wire.InviteLen)}.String() + "'\r\n")
	f.Fuzz(func(t *testing.T, text string) {
		if token, err := serverdir.ParseJoinToken(text); err == nil &&
			must(serverdir.ParseJoinToken(token.String())).String() != token.String() {
			t.Errorf("%q changes when it is read again", token)
		}
	})
}

// A new address is saved even if the server is stopped right after its start.
func TestRosterIsSavedAtTheEnd(t *testing.T) {
	p := newPair(t, false)
	moved := testport.FreeAddress(t)
	p.stop()
	home := must(serverdir.LoadHome(p.cfg.Dir))
	p.cfg.Advertise = moved
	ended, end := context.WithCancel(t.Context())
	end()
	s := newServer(p.cfg, home)
	s.keys = p.n1.keys
	s.roster.run(ended)
	if got := must(serverdir.LoadHome(p.cfg.Dir)).Address(1); got != moved {
		t.Errorf("n1 is at %s, want %s", got, moved)
	}
}

// A listen address that is passed with a new advertised address still applies after a restart.
func TestListenAddressIsRemembered(t *testing.T) {
	p := newPair(t, false)
	there := testport.Listen(t)
	_ = there.Close()
	for _, cfg := range []ServerConfig{{Advertise: "127.0.0.1:1", Listen: there.Addr().String()}, {}} {
		p.stop()
		p.cfg.Advertise = cfg.Advertise
		p.cfg.Listen = cfg.Listen
		p.start()
		if p.n1.Addr() != there.Addr().String() {
			t.Errorf("n1 listens at %s, want %s", p.n1.Addr(), there.Addr())
		}
	}
}
