package realnet

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/raft"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/transport"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// This file is the dialling side of the peer link handshake, and accept.go is the accepting side. The acceptor sends a
// challenge, the dialler responds with a hello, and the acceptor with a welcome. The hello and the welcome each carry
// an HMAC that proves knowledge of the cluster secret.

type peerStream = grpc.BidiStreamingClient[wire.PeerFrame, wire.PeerFrame]

// shakeHands performs mutual authentication on a new link. It then checks and records what the peer has reported: its
// key, incarnation, feature level and member list.
func (s *sender) shakeHands(stream peerStream) error {
	srv := s.peer.server
	if err := cmp.Or(srv.lineage.await(stream.Context()), srv.mayMeet(s.peer)); err != nil {
		return err
	}
	w, shown, err := srv.exchangeHello(stream, s.peer.id, s.bulk)
	if err != nil {
		return err
	}
	if err := s.peer.verifyAndPinKey(w.GetKey(), w.GetProof(), fingerprint.IsSet(shown), shown); err != nil {
		return err
	}
	if err := srv.recall(s.peer.id, w.GetSeen()); err != nil {
		return err
	}
	if err := s.peer.checkTwin(w.GetLife()); err != nil {
		return err
	}
	srv.hearLevel(s.peer.id, w.GetLevel())
	if err := srv.witness.meet(s.peer.id, w.GetBoot(), w.GetLife()); err != nil {
		return err
	}
	if err := srv.roster.hear(s.peer.id, w.GetRoster()); err != nil {
		return err
	}
	return srv.mayJoin(s.peer.id, w.GetLevel())
}

// exchangeHello responds to the acceptor's challenge and verifies its welcome. It returns the welcome and the key that
// the acceptor presented in TLS.
func (s *Server) exchangeHello(stream peerStream, to raft.ID, bulk bool) (*wire.PeerWelcome, trust.Key, error) {
	f, err := stream.Recv()
	if err != nil {
		return nil, trust.Key{}, err
	}
	if f.GetChallenge() == nil {
		return nil, trust.Key{}, errors.New("the peer sent no challenge; check that the address belongs to a Parley server")
	}
	if err := requireLevel(to, f.GetChallenge().GetLevel(), chat.FloorLevel); err != nil {
		return nil, trust.Key{}, err
	}
	seen := s.witness.of(to)
	hello := &wire.PeerHello{
		Protocol: wire.Protocol, Cluster: s.home.Cluster[:], From: uint64(s.home.ID), To: uint64(to),
		Boot: s.boot, Life: s.lives.life[:], Nonce: nonce(), Bulk: bulk, Seen: wire.EncodeSeen(&seen),
		Roster: s.roster.tell(), Level: uint32(s.knows()),
	}
	hello.Proof = wire.Prove(s.home.Secret, f.GetChallenge().GetNonce(), hello, nil)
	hello.Key = s.ownKey(hello.Proof)
	if err := stream.Send(&wire.PeerFrame{Hello: hello}); err != nil {
		return nil, trust.Key{}, err
	}
	if f, err = stream.Recv(); err != nil {
		return nil, trust.Key{}, err
	}
	w := f.GetWelcome()
	if w == nil || !hmac.Equal(w.GetProof(), wire.Prove(s.home.Secret, hello.Nonce, hello, w)) {
		return nil, trust.Key{}, fmt.Errorf("%s does not know the cluster's secret", serverdir.NodeName(to))
	}
	acceptor, _ := grpcpeer.FromContext(stream.Context())
	return w, transport.PresentedKey(acceptor), nil
}

func nonce() []byte {
	b := make([]byte, 32)
	rand.Read(b) // never fails
	return b
}

// askForMembers fetches the member list from the server in ServerConfig.Peer, if that is set. It retries until it
// succeeds or ctx is done.
func (s *Server) askForMembers(ctx context.Context) {
	for s.cfg.Peer != "" && ctx.Err() == nil {
		err := s.fetchMembersFromPeer(ctx)
		if err == nil {
			return
		}
		if s.refusals.IsNews("--peer", s.now()) {
			s.log.Warn("cannot get the list of members from --peer",
				"address", s.cfg.Peer, "why", status.Convert(err).Message())
		}
		select {
		case <-time.After(transport.MaxBackoff):
		case <-ctx.Done():
		}
	}
}

// fetchMembersFromPeer performs one handshake with ServerConfig.Peer and adopts the member list in its welcome.
func (s *Server) fetchMembersFromPeer(ctx context.Context) error {
	ctx, stop := context.WithTimeout(ctx, helloWithin)
	defer stop()
	var id raft.ID
	cc, hangUp, err := dialOnce(ctx, s.cfg.Peer, s.keys.Cert, func(certs []*x509.Certificate) (err error) {
		id, err = serverdir.ParseNode(certs[0].Subject.CommonName)
		return err
	})
	if err != nil {
		return err
	}
	defer hangUp()
	stream, err := wire.NewPeersClient(cc).Link(ctx)
	if err != nil {
		return err
	}
	w, shown, err := s.exchangeHello(stream, id, true)
	if err != nil {
		return err
	}
	p := s.roster.peer(id)
	if p == nil {
		return s.roster.hearNewcomer(id, shown, w.GetRoster())
	}
	if err := p.verifyAndPinKey(w.GetKey(), w.GetProof(), true, shown); err != nil {
		return err
	}
	return s.roster.hear(id, w.GetRoster())
}
