package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"parley/core/replica"
	"parley/core/watch"
	"parley/internal/sys/onpanic"
	"parley/realnet/internal/transport"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// trunk is one stream to one server, on a TCP connection of its own. The clients of an owner share it, each on a lane: what
// all of them have to say after a batch leaves in one frame, and comes back in few. It belongs to the owner; only run is a
// goroutine of its own, and it touches nothing but the stream.
type trunk struct {
	owner   *owner
	key     trunkKey
	cancel  context.CancelFunc
	cluster string // the one that its clients mean: see helloOrigin. Empty: any

	stream  grpc.BidiStreamingClient[wire.ClientFrame, wire.ServerFrame] // nil until it is open
	greeted bool                                                         // our hello is sent
	hello   *wire.ServerHello                                            // the server's, once it is here
	closed  bool
	dirty   bool // among the owner's

	links map[uint64]*clientLink // by lane
	lanes uint64                 // ever given

	next      wire.ClientFrame // what goes out with the next flush
	calls     []*wire.Call     // calls that wait, in order
	open      int              // calls sent and not answered
	unwritten wire.Meter
	frames    uint64 // sent

	received *transport.Received // by the stream's connection
	probing  probing
}

// trunkKey tells trunks apart that must not be shared.
type trunkKey struct {
	transport.Target
	agent string
}

// The wire's names for calls and feeds count from 1 on each lane; the lane stands in their lowest bits.
const laneBits = 16

// maxCallBytes is about how much of calls one frame may carry.
const maxCallBytes = 256 << 10

// The things that happen to a trunk.
type (
	trunkOpened struct {
		trunk    *trunk
		stream   grpc.BidiStreamingClient[wire.ClientFrame, wire.ServerFrame]
		received *transport.Received
	}
	trunkFrame struct {
		trunk *trunk
		frame *wire.ServerFrame
	}
	trunkLost struct {
		trunk *trunk
		err   error
	}
	trunkDrained struct{ trunk *trunk } // gRPC takes more
)

// trunk finds one with room for another client, or starts one. That does not wait: a server that cannot be reached is lost a
// little later.
func (o *owner) trunk(pool *Pool, key trunkKey, cluster string) *trunk {
	for _, t := range o.trunks[key] {
		if len(t.links) < pool.perConn && t.lanes < 1<<laneBits && (cluster == "" || cluster == cmp.Or(t.cluster, helloOrigin(t.hello))) {
			return t
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	t := &trunk{owner: o, key: key, cancel: cancel, cluster: cluster, links: map[uint64]*clientLink{}}
	t.unwritten.Drained = func() { o.post(nil, trunkDrained{t}) }
	o.trunks[key] = append(o.trunks[key], t)
	pool.running.Go(func() {
		defer cancel()
		defer onpanic.CleanUp()
		o.post(nil, trunkLost{t, t.run(ctx, pool)})
	})
	return t
}

// run opens the stream and hands on what arrives, until it ends.
func (t *trunk) run(ctx context.Context, pool *Pool) error {
	cc, free, err := pool.trunkConn(t.key.Target)
	if err != nil {
		return err
	}
	defer free()
	stream, err := wire.NewChatClient(cc).Session(ctx)
	if err != nil {
		if err = t.key.Explain(err); errors.As(err, new(*trust.TLSError)) {
			pool.askForKeys(t.key.Target)
		}
		return err
	}
	// Calling Context ties the stream to its connection. Otherwise gRPC could reconnect inside Recv, and hold the stream's
	// lock while the owner needs it.
	t.owner.post(nil, trunkOpened{t, stream, transport.ReceivedOn(stream.Context())})
	for {
		frame, err := stream.Recv()
		if err != nil {
			return err
		}
		if h := frame.GetHello(); h != nil {
			t.key.Learn(stream, h)
		}
		t.owner.post(nil, trunkFrame{t, frame})
	}
}

// A closed trunk is left alone: its owner may have ended, and then these run anywhere.

func (e trunkOpened) happen(*Client) {
	if t := e.trunk; !t.closed {
		t.stream, t.received = e.stream, e.received
		t.touch()
	}
}

func (e trunkDrained) happen(*Client) {
	if t := e.trunk; !t.closed {
		t.touch()
	}
}

func (e trunkFrame) happen(*Client) {
	if t := e.trunk; !t.closed {
		if err := t.receive(e.frame); err != nil {
			t.end(fmt.Errorf("%s: answer not understood: %w", t.key.Address, err))
		}
	}
}

func (e trunkLost) happen(*Client) {
	if t := e.trunk; !t.closed {
		t.end(linkError(t.key.Address, e.err))
	}
}

// join gives a link its lane.
func (t *trunk) join(l *clientLink) {
	l.trunk, l.lane = t, t.lanes
	t.lanes++
	t.links[l.lane] = l
	if t.hello != nil {
		t.owner.post(l.client, linkGreeted{l}) // not now: its machine is in the middle of a step
	}
}

// leave takes a link off the trunk, with its calls that have not left; these it gives back. The last one ends the stream.
func (t *trunk) leave(l *clientLink) (unsent []*wire.Call) {
	delete(t.links, l.lane)
	t.calls = slices.DeleteFunc(t.calls, func(w *wire.Call) bool {
		if w.Id&(1<<laneBits-1) != l.lane {
			return false
		}
		unsent = append(unsent, w)
		return true
	})
	if len(t.links) == 0 && !t.closed {
		t.close()
	}
	return unsent
}

// close ends the stream; its trunkLost still comes, and is ignored.
func (t *trunk) close() {
	t.closed = true
	t.cancel()
	if timer := t.probing.timer; timer != nil {
		timer.Stop()
	}
	list := without(t.owner.trunks[t.key], t)
	if t.owner.trunks[t.key] = list; len(list) == 0 {
		delete(t.owner.trunks, t.key)
	}
}

// closeTrunks closes those that no client has joined, and that would outlive their owner.
func (o *owner) closeTrunks() {
	for _, list := range o.trunks {
		for _, t := range list {
			t.close()
		}
	}
}

// end tells all who used the trunk that it is gone.
func (t *trunk) end(err error) {
	t.close()
	now := t.owner.clock()
	t.owner.shunnedUntil[t.key.Address] = now + probeEvery
	for _, l := range t.links {
		l.client.dropLink(l, err)
		if t.probing.beating(now) {
			l.client.expectRush(now)
		}
	}
}

// touch has the trunk flushed after this batch.
func (t *trunk) touch() {
	if !t.dirty {
		t.dirty = true
		t.owner.dirtyTrunks = append(t.owner.dirtyTrunks, t)
	}
}

// flush sends what waits, as far as gRPC takes it at once and the server allows: an owner never waits for a server that
// hangs.
func (t *trunk) flush() error {
	if t.stream == nil || t.closed {
		return nil
	}
	t.dropWithdrawnCalls()
	if t.closed { // its last client could not read the outbox
		return nil
	}
	if !t.greeted {
		t.greeted = true
		t.next.Hello = &wire.ClientHello{Protocol: wire.Protocol, Agent: t.key.agent, Cluster: []byte(t.cluster), FollowMembers: true}
	}
	t.refuseUnknownCalls()
	for t.unwritten.Unwritten() < wire.AtOnce { // if not, it tells us when
		n := t.ready()
		f := &t.next
		if n == 0 && !t.probing.due && f.Hello == nil && f.Beats == nil && len(f.Attaches)+len(f.Acks)+len(f.Detaches) == 0 {
			return nil
		}
		f.Calls = t.calls[:n]
		if t.probing.due {
			f.Calls, t.probing.due = append([]*wire.Call{transport.NewProbe(probeID)}, f.Calls...), false
		}
		if err := t.stream.SendMsg(&wire.Metered{Frame: f, Meter: &t.unwritten}); err != nil {
			return err
		}
		t.open += n
		t.sent(n)
	}
	return nil
}

// ready counts the calls that may go in the next frame. There is always room for a probe beside them.
func (t *trunk) ready() (n int) {
	most := min(len(t.calls), wire.MaxItems-1, transport.MaxOpenCalls-1-t.open)
	for size := 0; n < most && size < maxCallBytes && !t.awaitsHello(t.calls[n]); n++ {
		size += 128 + roughSize(t.calls[n])
	}
	return n
}

// roughSize is about how many bytes a call has. Most are plain sends, and measuring one costs as much as encoding it.
func roughSize(c *wire.Call) int {
	if s := c.GetSend(); s != nil && len(s.GetFiles()) == 0 {
		return len(s.GetTo()) + len(s.GetBody())
	}
	return proto.Size(c)
}

// sent makes ready for the next frame: gRPC has encoded the last one.
func (t *trunk) sent(calls int) {
	t.frames++
	rest := copy(t.calls, t.calls[calls:])
	clear(t.calls[rest:])
	t.calls = t.calls[:rest]
	f := &t.next
	clear(f.Attaches)
	clear(f.Acks)
	clear(f.Detaches)
	f.Hello, f.Calls, f.Beats = nil, nil, nil
	f.Attaches, f.Acks, f.Detaches = f.Attaches[:0], f.Acks[:0], f.Detaches[:0]
}

// receive hands on what a server sent. Its parts happened in the order of the fields. What is for a client that has gone is
// nobody's.
func (t *trunk) receive(f *wire.ServerFrame) error {
	if f.Hello != nil {
		t.hello = f.Hello
		t.touch() // calls may have waited for it
		for _, l := range t.links {
			if err := l.client.greet(l, f.Hello); err != nil {
				return err
			}
		}
	}
	for _, w := range f.Attached {
		if feed := t.feed(w.GetSub()); feed != nil {
			t.probing.granted(t.owner.clock())
			a := wire.DecodeAttached(w)
			a.Sub >>= laneBits
			feed.client.stepFeeds(watch.Attached(a))
		}
	}
	for _, w := range f.Pushes {
		feed := t.feed(w.GetSub())
		if feed == nil {
			continue
		}
		p, err := wire.DecodePush(w)
		if err != nil && !errors.Is(err, wire.ErrUnknown) {
			return err
		}
		p.Sub = w.GetSub() >> laneBits
		feed.client.stepFeeds(watch.Push(p))
	}
	if len(f.Replies) > 0 {
		t.touch() // calls may have waited for these
	}
	for _, w := range f.Replies {
		if w.GetId() == probeID {
			t.probeAnswered(w)
			continue
		}
		t.open--
		if l := t.link(w.GetId()); l != nil {
			if err := l.client.answer(l, w); err != nil {
				return err
			}
		}
	}
	for _, w := range f.Closings {
		cl, err := wire.DecodeClosing(w)
		if err != nil && !errors.Is(err, wire.ErrUnknown) { // that ends its feed alone
			return err
		}
		if l, f := t.link(cl.Sub), t.feed(cl.Sub); f != nil {
			declined := cl.Why == replica.Resume && cl.By == "" && !f.subscription().Granted
			if cl.Sub >>= laneBits; l.client.stepFeeds(watch.Closing(cl)).PassOver {
				l.client.passOver(l)
			} else if declined {
				l.client.trySpare(l)
			} else if w.GetMoved() {
				l.client.expectRush(t.owner.clock())
			}
		}
	}
	if f.Beat != nil && !t.closed {
		t.beatHeard(f.Beat)
	}
	return nil
}

// link finds whose call or feed that is, nil: nobody's any more.
func (t *trunk) link(name uint64) *clientLink { return t.links[name&(1<<laneBits-1)] }

func (t *trunk) feed(sub uint64) *Feed {
	if l := t.link(sub); l != nil {
		return l.client.feed(l, sub)
	}
	return nil
}
