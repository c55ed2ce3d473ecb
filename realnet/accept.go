package realnet

import (
	"cmp"
	"context"
	"crypto/hmac"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/internal/pages"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// Link takes a peer's messages. The handler only waits: it must be able to return when the server
// ends, and a stream's reader cannot.
func (s *Server) Link(stream grpc.BidiStreamingServer[wire.PeerFrame, wire.PeerFrame]) error {
	ended := make(chan error, 4) // by its reader, by the time, by others who knock, and by a removal
	knock := &linkGuest{Of: ended}
	s.guests.knock(knock)
	late := time.AfterFunc(helloWithin, func() { ended <- status.Error(codes.DeadlineExceeded, "no hello came") })
	admit := func() {
		late.Stop()
		s.guests.admit(knock, connOf(stream.Context()))
	}
	defer late.Stop()
	defer s.guests.admit(knock, nil)
	s.streams.Go(func() { ended <- s.readLink(stream, admit, ended) })
	select {
	case err := <-ended:
		return err
	case <-s.ending:
		return status.Errorf(codes.Unavailable, "%s is stopping", serverdir.NodeName(s.home.ID))
	}
}

// readLink calls admit once it is known that a peer is there.
func (s *Server) readLink(stream grpc.BidiStreamingServer[wire.PeerFrame, wire.PeerFrame], admit func(), end chan<- error) error {
	p, hello, err := s.acceptLink(stream)
	if err != nil {
		return err
	}
	admit()
	if conn := connOf(stream.Context()); conn != nil {
		conn.watchdog.Adapt(&p.timeout)
	}
	defer context.AfterFunc(p.member, func() {
		end <- status.Errorf(codes.Unavailable, "%s closed the connection", serverdir.NodeName(s.home.ID))
	})()
	p.countLife(hello.GetLife(), 1)
	defer p.countLife(hello.GetLife(), -1)
	if !hello.GetBulk() {
		s.log.Info("peer connected", "peer", serverdir.NodeName(p.id), "boot", hello.GetBoot())
		p.linked.Add(1)
		p.quality.noteAccept(s.now(), hello.GetBoot(), isDetour(stream.Context()))
		defer s.linkEnded(p)
	}
	s.hearLevel(p.id, hello.GetLevel())
	p.wasHeard()
	for met := false; ; met = true {
		f, err := stream.Recv()
		if err != nil {
			return err
		}
		if !met { // whoever speaks has heard what was seen of it, and has forgotten nothing
			if err := s.witness.meet(p.id, hello.GetBoot(), hello.GetLife()); err != nil {
				return status.Error(codes.FailedPrecondition, err.Error())
			}
		}
		p.heard.Store(int64(s.now()))
		if f.GetPage() != nil {
			s.hearPage(stream.Context(), p.id, f.GetPage())
		}
		if err := s.takeFrame(p, hello.GetLife(), f); err != nil {
			s.log.Warn("peer disconnected", "peer", serverdir.NodeName(p.id), "why", err)
			return status.Error(codes.InvalidArgument, err.Error())
		}
	}
}

// hearPage takes what a peer says of its page.
func (s *Server) hearPage(stream context.Context, id raft.ID, note *wire.PageNote) {
	c := connOf(stream)
	if !isLocalLink(stream, c.LocalAddr(), c.RemoteAddr()) {
		note = pages.FromAfar(note)
	}
	s.pages.Hear(uint64(id), note)
}

// linkEnded tells the machine that a peer may be gone, unless it has linked again since. Our own link to it may have
// said so before, but the last that it sent came after that, and sounded alive.
func (s *Server) linkEnded(p *peer) {
	if p.linked.Add(-1) == 0 {
		s.post(happening{input: replica.PeerDown{Peer: p.id}})
	}
}

// takeFrame gives the loop what a peer says in one of its lives.
func (s *Server) takeFrame(p *peer, life []byte, f *wire.PeerFrame) error {
	messages := make([]*replica.PeerMessage, 0, len(f.GetMessages()))
	for _, w := range f.GetMessages() {
		m, err := wire.DecodePeer(w)
		if err == nil && (m.From != p.id || m.To != s.home.ID) {
			err = fmt.Errorf("a message from n%d to n%d", m.From, m.To)
		}
		if err != nil {
			return fmt.Errorf("it sent a message that cannot be decoded: %w", err)
		}
		messages = append(messages, m)
	}
	if !s.witness.hear(p.id, life, messages) {
		return errors.New("it restarted and reconnected")
	}
	for _, m := range messages {
		s.post(happening{input: replica.Peer{Message: m}})
	}
	return nil
}

// wasHeard tells the senders that trying is worth while now.
func (p *peer) wasHeard() {
	p.heard.Store(int64(p.server.now()))
	for _, s := range []*sender{p.main, p.bulk} {
		select {
		case s.soon <- struct{}{}:
		default:
		}
	}
}

// refused says whom the server did not link with. They try again each second: the same is said once a minute.
func (s *Server) refused(from string, why error) {
	if s.refusals.IsNews(from+" "+why.Error(), s.now()) {
		s.log.Warn("rejected a peer connection", "from", from, "why", why)
	}
}

// mostHello is how many bytes the first frame of a link may have.
const mostHello = 16 << 10

// acceptLink finds out who dials, and whether it is one of us.
func (s *Server) acceptLink(stream grpc.BidiStreamingServer[wire.PeerFrame, wire.PeerFrame]) (*peer, *wire.PeerHello, error) {
	challenge := nonce()
	if err := stream.Send(&wire.PeerFrame{Challenge: &wire.PeerChallenge{Nonce: challenge, Level: uint32(s.knows())}}); err != nil {
		return nil, nil, err
	}
	f := &wire.PeerFrame{} // stays empty if it is too large for a hello
	if err := stream.RecvMsg(&wire.Untrusted{Frame: f, Most: mostHello}); err != nil {
		return nil, nil, err
	}
	h, shown := f.GetHello(), connOf(stream.Context()).shown()
	p, err := s.checkHello(h, challenge, shown)
	if errors.Is(err, errWasRemoved) {
		_ = stream.Send(s.welcome(h)) // from which it learns that
	}
	if err != nil {
		s.refused(originOf(stream.Context()), err)
		return nil, nil, status.Error(codes.FailedPrecondition, err.Error())
	}
	if err := cmp.Or(s.lineage.await(stream.Context()), s.mayJoin(p.id, h.GetLevel()), s.mayMeet(p)); err != nil {
		s.refused(originOf(stream.Context()), err)
		return nil, nil, status.Error(codes.FailedPrecondition, err.Error())
	}
	keyErr := p.acceptKey(connOf(stream.Context()), h)
	if keyErr == nil {
		p.noteLife(h.GetLife(), originOf(stream.Context()), s.now())
		if err := s.recall(p.id, h.GetSeen()); err != nil {
			return nil, nil, status.Error(codes.FailedPrecondition, err.Error())
		}
	}
	if err := stream.Send(s.welcome(h)); err != nil { // a peer that is refused must hear what was seen of it
		return nil, nil, err
	}
	if errors.Is(keyErr, errUseTLS) {
		return nil, nil, status.Error(codes.Aborted, keyErr.Error())
	}
	if err := cmp.Or(s.witness.admits(p.id, h.GetBoot(), h.GetLife()), keyErr); err != nil {
		s.refused(originOf(stream.Context()), err)
		return nil, nil, status.Error(codes.FailedPrecondition, err.Error())
	}
	if err := p.checkTwin(h.GetLife()); err != nil {
		s.refused(originOf(stream.Context()), err)
		return nil, nil, status.Error(codes.AlreadyExists, err.Error())
	}
	return p, h, s.roster.hear(p.id, h.GetRoster())
}

func (s *Server) welcome(h *wire.PeerHello) *wire.PeerFrame {
	seen := s.witness.of(raft.ID(h.GetFrom()))
	w := &wire.PeerWelcome{Boot: s.boot, Life: s.lives.life[:], Seen: wire.EncodeSeen(&seen), Roster: s.roster.tell()}
	w.Level = uint32(s.knows())
	w.Proof = wire.Prove(s.home.Secret, h.GetNonce(), h, w)
	w.Key = s.ownKey(w.Proof)
	return &wire.PeerFrame{Welcome: w}
}

var errWasRemoved = errors.New("is no longer a member. To add this machine again, run parleyd join --data NEW_DIR with an empty directory")

func (s *Server) checkHello(h *wire.PeerHello, challenge []byte, shown trust.Key) (*peer, error) {
	self := serverdir.NodeName(s.home.ID)
	if h == nil {
		return nil, errors.New("the first frame must hold a hello")
	}
	if s.home.FindAncestor(hex.EncodeToString(h.GetCluster())) != nil {
		return nil, fmt.Errorf("%s belongs to cluster %s (%x), which was recovered or restored from this one: stop n%d and disable its service",
			self, s.home.Name, s.home.Cluster[:2], h.GetFrom())
	}
	if h.GetProtocol() != wire.Protocol {
		return nil, fmt.Errorf("%s uses protocol version %d, but this server uses %d: upgrade the older one",
			self, wire.Protocol, h.GetProtocol())
	}
	if string(h.GetCluster()) != string(s.home.Cluster[:]) {
		return nil, fmt.Errorf("%s belongs to cluster %s (%x), but this server belongs to %.16x. Check the address and the data directory",
			self, s.home.Name, s.home.Cluster[:2], h.GetCluster())
	}
	if raft.ID(h.GetTo()) != s.home.ID {
		return nil, fmt.Errorf("the server at this address is %s, not n%d: check the members' addresses", self, h.GetTo())
	}
	if err := requireLevel(raft.ID(h.GetFrom()), h.GetLevel(), chat.FloorLevel); err != nil {
		return nil, err
	}
	if !hmac.Equal(h.GetProof(), wire.Prove(s.home.Secret, challenge, h, nil)) {
		return nil, fmt.Errorf("n%d doesn't have the secret of cluster %s: create its data directory with this cluster's token",
			h.GetFrom(), s.home.Name)
	}
	from := raft.ID(h.GetFrom())
	if !s.roster.now().Removed(from) && s.roster.peer(from) == nil {
		if err := s.roster.hearNewcomer(from, shown, h.GetRoster()); err != nil {
			return nil, err
		}
	}
	if p := s.roster.peer(from); p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("%v %w", from, errWasRemoved)
}
