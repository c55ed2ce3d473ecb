package realnet

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/sys/disk"
	"parley/realnet/internal/socket"
	"parley/realnet/internal/transport"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// peer is another server, as seen from this one: two senders that dial it, and what is known of its
// links to us.
type peer struct {
	id     raft.ID
	server *Server
	main   *sender      // the protocol
	bulk   *sender      // chunks of snapshots, so that they never delay a heartbeat
	files  fileConn     // for fetching files
	linked atomic.Int32 // links it has to us, bulk ones apart
	heard  atomic.Int64 // when it was last heard, in the machine's time; 0: never

	timeout socket.Timeout // of its connections to us
	quality linkQuality

	tlsError atomic.Pointer[trust.TLSError] // of the last connection to it
	why      atomic.Pointer[string]         // there is no link to it

	detour   atomic.Pointer[detour] // the latest one: see activeDetour
	detoured atomic.Int32           // how many of its links to us take a detour

	lastDial atomic.Uint32 // the replica.DialResult that the replica was last told

	twinUntil atomic.Int64 // it has just refused this server as a twin, which counts until then

	quietUntil time.Duration // a server that has just joined still makes its directory

	member context.Context // ends when it is none any more, or this server ends
	drop   context.CancelFunc

	mu    sync.Mutex
	lives map[string]int // links that stand from it, by the life that has made them

	sighted sighting // the latest one
}

func newPeer(s *Server, id raft.ID) *peer {
	p := &peer{id: id, server: s, lives: map[string]int{}}
	p.member, p.drop = context.WithCancel(context.Background())
	p.main, p.bulk = newSender(p, false), newSender(p, true)
	return p
}

func (p *peer) address() string { return p.server.roster.address(p.id) }

// start begins to dial; it goes on until drop.
func (p *peer) start(done *sync.WaitGroup) {
	done.Go(func() { p.main.run(p.member) })
	done.Go(func() { p.bulk.run(p.member) })
	done.Go(p.watchRoute)
	done.Go(func() {
		<-p.member.Done()
		p.files.hangUp(nil)
		p.server.gatewayConn.hangUp(p)
		p.server.forwarderConn.hangUp(p)
	})
}

// redial gives up the connections to an old address, or by an old route.
func (p *peer) redial() {
	for _, s := range []*sender{p.main, p.bulk} {
		if hangUp := s.hangUp.Load(); hangUp != nil {
			(*hangUp)()
		}
	}
}

// noLink tells status why there is no link, and once a minute the log.
func (p *peer) noLink(why string) {
	p.why.Store(&why)
	if s := p.server; s.now() >= p.quietUntil && s.refusals.IsNews(serverdir.NodeName(p.id)+why, s.now()) {
		s.log.Warn("cannot connect to peer", "peer", serverdir.NodeName(p.id), "why", why, "address", p.address())
	}
}

// trouble is why there is no direct link; empty: there is one, or none was tried yet.
func (p *peer) trouble() string {
	if why := p.why.Load(); why != nil && p.main.linked.Load() == nil {
		return *why
	}
	if d := p.activeDetour(); d != nil {
		return d.String()
	}
	return ""
}

// offer sends a message, queues it, or drops it: the protocol repeats what matters. The loop calls it. The queue holds
// messages by value: what an Output holds is overwritten by the next Step.
func (p *peer) offer(m replica.PeerMessage) {
	to := p.main
	if m.Chunk != nil {
		to = p.bulk
	}
	link := to.linked.Load()
	if link == nil || to.queued.Load() == 0 && link.sendNow(&m) {
		return
	}
	to.queued.Add(1)
	select {
	case to.queue <- m:
	default:
		to.queued.Add(-1)
	}
}

// sender is the goroutine that keeps one link to a peer, and sends what is offered when the loop would have to wait.
type sender struct {
	peer      *peer
	bulk      bool
	twinSince time.Duration // see noteTwin
	queue     chan replica.PeerMessage
	queued    atomic.Int32                       // in the queue, or just taken from it: as long as there are any, the loop does not send
	linked    atomic.Pointer[peerLink]           // on which leaves what is offered now; nil: there is none
	soon      chan struct{}                      // cap 1: the peer was heard, so try again at once
	hangUp    atomic.Pointer[context.CancelFunc] // ends its connection, after which it dials the peer's present address
}

// peerLink is a link that stands.
type peerLink struct {
	conn    *grpc.ClientConn
	direct  bool // conn takes no detour
	stream  peerStream
	waiting wire.Meter
	sending disk.Mutex // held during a write to stream, which can block; a sync.Mutex would stop virtual time
}

func (l *peerLink) send(f *wire.PeerFrame) error {
	l.sending.Lock()
	defer l.sending.Unlock()
	return l.stream.SendMsg(&wire.Metered{Frame: f, Meter: &l.waiting})
}

// sendNow sends a message if gRPC takes it at once. An error is for those who wait for the end of the link.
func (l *peerLink) sendNow(m *replica.PeerMessage) bool {
	if !l.sending.TryLock() {
		return false
	}
	defer l.sending.Unlock()
	if l.waiting.Unwritten() >= wire.AtOnce || sizeOf(m) > wire.AtOnce {
		return false
	}
	_ = l.stream.SendMsg(&wire.Metered{Frame: &wire.PeerFrame{Messages: []*wire.PeerMessage{wire.EncodePeer(m)}}, Meter: &l.waiting})
	return true
}

const (
	senderQueue    = 1024
	senderMessages = 64      // in a frame
	senderBytes    = 1 << 20 // in a frame, about
)

func newSender(p *peer, bulk bool) *sender {
	return &sender{peer: p, bulk: bulk, queue: make(chan replica.PeerMessage, senderQueue), soon: make(chan struct{}, 1)}
}

// run links again and again until ctx ends.
func (s *sender) run(ctx context.Context) {
	for ctx.Err() == nil {
		conn, hangUp := context.WithCancel(ctx)
		s.hangUp.Store(&hangUp)
		s.runConn(conn)
		hangUp()
	}
}

// runConn is run with one grpc.ClientConn. It also ends if that speaks clear text, and another is to speak TLS.
func (s *sender) runConn(ctx context.Context) {
	cc, err := transport.DialPeer(s.peer.address(), s.dialer())
	if err != nil {
		s.peer.noLink(err.Error()) // an address that cannot be one
		<-ctx.Done()
		return
	}
	defer cc.Close()
	pause := transport.MinBackoff
	for s.connect(ctx, cc) {
		linked, err := s.link(ctx, cc)
		if linked = linked && status.Code(err) != codes.FailedPrecondition && status.Code(err) != codes.AlreadyExists; linked { // a refusal may follow the welcome
			pause = transport.MinBackoff
		}
		if ctx.Err() != nil || errors.Is(err, errUseTLS) {
			return
		}
		if why := status.Convert(err).Message(); !s.bulk && !strings.Contains(why, "Error while dialing") { // which the dialer says better
			s.peer.noLink(why)
			s.noteTwin(err)
		}
		if s.wait(ctx, pause); !linked {
			pause = min(2*pause, transport.MaxBackoff)
		}
	}
}

func (s *sender) dialer() func(context.Context, string) (net.Conn, error) {
	return watchedDialer(s.peer, s.bulk, func() {
		if !s.bulk {
			s.peer.server.post(happening{input: replica.PeerDown{Peer: s.peer.id}})
		}
	})
}

// connect waits for a connection; gRPC does the dialling and the backing off.
func (s *sender) connect(ctx context.Context, cc *grpc.ClientConn) bool {
	for {
		state := cc.GetState()
		switch state {
		case connectivity.Ready:
			return true
		case connectivity.Idle:
			cc.Connect()
		case connectivity.TransientFailure:
			select {
			case <-s.soon:
				cc.ResetConnectBackoff()
			default:
			}
		}
		if !s.changed(ctx, cc, state) {
			return false
		}
	}
}

// changed waits until the connection's state does, or the peer was heard; false: ctx has ended.
func (s *sender) changed(ctx context.Context, cc *grpc.ClientConn, state connectivity.State) bool {
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	var nudge sync.WaitGroup
	nudge.Go(func() {
		select {
		case <-s.soon:
			cc.ResetConnectBackoff()
		case <-waiting.Done():
		}
	})
	cc.WaitForStateChange(waiting, state)
	stop()
	nudge.Wait()
	return ctx.Err() == nil
}

func (s *sender) wait(ctx context.Context, pause time.Duration) {
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-s.soon:
	case <-ctx.Done():
	}
}

// link opens a link and sends on it until it breaks; linked says whether it ever stood.
func (s *sender) link(ctx context.Context, cc *grpc.ClientConn) (linked bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	direct := s.peer.activeDetour() == nil // the start and the end of a detour both end the link
	if !direct && !s.bulk {
		ctx = metadata.AppendToOutgoingContext(ctx, detourHeader, "1")
	}
	stream, err := wire.NewPeersClient(cc).Link(ctx)
	if err != nil {
		return false, err
	}
	if err := s.shakeHands(stream); err != nil {
		return false, err
	}
	s.drop()
	link := &peerLink{conn: cc, direct: direct, stream: stream}
	s.linked.Store(link)
	defer s.linked.Store(nil)
	s.peer.dialed(replica.DialLinked, s.bulk)
	broken := make(chan error, 1)
	var reader sync.WaitGroup
	reader.Go(func() {
		_, err := stream.Recv() // nothing comes, so this is the end
		if err == nil || errors.Is(err, io.EOF) {
			err = errEnded
		}
		broken <- err
	})
	if s.bulk {
		reader.Go(func() { s.peer.server.tellPage(ctx, link) })
	} else {
		reader.Go(func() { s.peer.quality.measure(ctx, cc, s.peer.server.now) })
	}
	err = s.send(ctx, link, broken)
	cancel()
	reader.Wait()
	return true, err
}

var errEnded = errors.New("the peer closed the connection")

// drop empties the queue: what waited while there was no link is of yesterday.
func (s *sender) drop() {
	for {
		select {
		case <-s.queue:
			s.queued.Add(-1)
		default:
			return
		}
	}
}

func (s *sender) send(ctx context.Context, link *peerLink, broken <-chan error) error {
	var buffer []byte // free again when link.send returns: the codec has copied it
	for {
		select {
		case m := <-s.queue:
			first := wire.EncodePeerIn(buffer, &m)
			if entries := first.GetRaft().GetEntries(); entries != nil {
				buffer = entries
			}
			f := &wire.PeerFrame{Messages: []*wire.PeerMessage{first}}
			s.pack(f, sizeOf(&m))
			err := link.send(f)
			s.queued.Add(-int32(len(f.Messages)))
			if err != nil {
				return <-broken // says more than Send does
			}
		case err := <-broken:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// pack adds what else is waiting, up to the size of a frame.
func (s *sender) pack(f *wire.PeerFrame, size int) {
	for len(f.Messages) < senderMessages && size < senderBytes {
		select {
		case m := <-s.queue:
			size += sizeOf(&m)
			f.Messages = append(f.Messages, wire.EncodePeer(&m))
		default:
			return
		}
	}
}

func sizeOf(m *replica.PeerMessage) int {
	n := 64
	switch {
	case m.Chunk != nil:
		n += len(m.Chunk.Data)
	case m.Raft != nil:
		n += sizeOfEntries(m.Raft.Entries)
	case m.Entries != nil:
		n += sizeOfEntries(m.Entries.List)
	case m.Relay != nil && m.Relay.Post != nil:
		n += len(m.Relay.Post.To) + len(m.Relay.Post.Body) + len(m.Relay.Post.Command)
	case m.Relay != nil:
		for i := range m.Relay.Messages {
			n += m.Relay.Messages[i].Size()
		}
	}
	return n
}

func sizeOfEntries(list []raft.Entry) (n int) {
	for i := range list {
		n += 64 + len(list[i].Data)
	}
	return n
}
