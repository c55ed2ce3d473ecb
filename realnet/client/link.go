package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/watch"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// clientLink is a client's part of a trunk to one server: its calls, replies and feeds. It belongs to the client's owner.
type clientLink struct {
	client *Client
	server int // its place
	trunk  *trunk
	lane   uint64
	closed bool

	// Replies find their calls by place: calls are numbered from 1 on each link.
	sent []sentCall // calls from number base+1 on
	base uint64
}

// sentCall is a call on its way, or about to be: id is the machine's name for it.
type sentCall struct {
	id       uint64
	dseq     uint64
	answered bool
}

// VersionError says that a server speaks another protocol, or is of another cluster. (Exit code 76.)
type VersionError struct{ Server, Reason string }

func (e *VersionError) Error() string { return fmt.Sprintf("%s: %s", e.Server, e.Reason) }

// LimitError says that a server takes no more of what this client wanted: connections, most likely.
type LimitError struct{ Server, Reason string }

func (e *LimitError) Error() string { return fmt.Sprintf("%s: %s", e.Server, e.Reason) }

// linkGreeted happens to a link whose server has said hello before.
type linkGreeted struct{ link *clientLink }

func (e linkGreeted) happen(c *Client) {
	l := e.link
	if l.closed {
		return
	}
	if err := c.greet(l, l.trunk.hello); err != nil {
		c.dropLink(l, linkError(l.trunk.key.Address, err))
	}
}

// openLink gives the client a lane to a server.
func openLink(c *Client, server int) *clientLink {
	l := &clientLink{client: c, server: server}
	c.owner.trunk(c.pool, trunkKey{c.target(c.servers[server].address), c.cfg.Agent}, helloOrigin(c.hello)).join(l)
	return l
}

// name is what the wire calls number n of this link.
func (l *clientLink) name(n uint64) uint64 { return n<<laneBits | l.lane }

// close ends the link, and gives the machine's names of the calls that never left.
func (l *clientLink) close() (unsent []uint64) {
	if l.closed {
		return nil
	}
	l.closed = true
	for _, f := range l.client.feeds {
		if f.uses(l) {
			l.detach(l.name(f.subscription().Sub))
		}
	}
	for _, w := range l.trunk.leave(l) {
		unsent = append(unsent, l.attempt(w))
	}
	return unsent
}

// recall drops the overdue attempts that still wait in a trunk, and tells the machine.
func (c *Client) recall(now time.Duration) {
	attempts := c.machine.Overdue(now)
	if len(attempts) == 0 {
		return
	}
	var in session.Recalled
	for i := range c.servers {
		l := c.servers[i].link
		if l == nil {
			continue
		}
		l.trunk.calls = slices.DeleteFunc(l.trunk.calls, func(w *wire.Call) bool {
			if l.trunk.link(w.Id) != l || !slices.Contains(attempts, l.attempt(w)) {
				return false
			}
			in.Attempts = append(in.Attempts, l.attempt(w))
			_, _, _ = l.answered(w.Id) // no reply will come
			l.trunk.touch()            // calls behind it may go now
			return true
		})
	}
	c.machine.Step(now, in, &c.out)
}

// attempt is the machine's name for a call that has not left; 0: a faulty server has answered it already.
func (l *clientLink) attempt(w *wire.Call) uint64 {
	if n := w.Id >> laneBits; n > l.base {
		return l.sent[n-l.base-1].id
	}
	return 0
}

// call queues a call for the next flush.
func (l *clientLink) call(id uint64, call *replica.Call, secrets *wire.Secrets) error {
	w, err := wire.EncodeCall(call, secrets)
	if err != nil {
		return err
	}
	if call.DSeq != 0 {
		w.ForwardTo = uint64(l.client.forwardVia(l))
	}
	l.sent = append(l.sent, sentCall{id: id, dseq: call.DSeq})
	w.Id = l.name(l.base + uint64(len(l.sent)))
	l.trunk.calls = append(l.trunk.calls, w)
	l.trunk.touch()
	return nil
}

func (l *clientLink) attach(w *wire.Attach) {
	l.trunk.next.Attaches = append(l.trunk.next.Attaches, w)
	l.trunk.touch()
	l.trunk.watch()
}

// detach ends a feed. If nobody was asked for it yet, nobody will be: on a stream that hangs these do not add up.
func (l *clientLink) detach(sub uint64) {
	f := &l.trunk.next
	if i := slices.IndexFunc(f.Attaches, func(w *wire.Attach) bool { return w.GetSub() == sub }); i >= 0 {
		f.Attaches = slices.Delete(f.Attaches, i, i+1)
		return
	}
	f.Detaches = append(f.Detaches, &wire.Detach{Sub: sub})
	l.trunk.touch()
}

// waitingAck is where an acknowledgement stands in a frame that may not have left yet.
type waitingAck struct {
	trunk *trunk
	frame uint64
	place int
}

// ack queues an acknowledgement, in place of the one before it if that has not left.
func (l *clientLink) ack(w *wire.Ack, before waitingAck) waitingAck {
	t := l.trunk
	t.touch()
	if before.trunk == t && before.frame == t.frames && t.next.Acks[before.place].GetSub() == w.GetSub() {
		t.next.Acks[before.place] = w
		return before
	}
	t.next.Acks = append(t.next.Acks, w)
	return waitingAck{t, t.frames, len(t.next.Acks) - 1}
}

// answered finds the call that a reply answers; fresh says that it is the first answer.
func (l *clientLink) answered(name uint64) (call sentCall, fresh bool, err error) {
	n := name >> laneBits
	if n <= l.base {
		return sentCall{}, false, nil
	}
	if n > l.base+uint64(len(l.sent)) {
		return sentCall{}, false, fmt.Errorf("reply %d answers nothing that was asked", name)
	}
	s := &l.sent[n-l.base-1]
	call, fresh = *s, !s.answered
	s.answered = true
	drop := 0
	for drop < len(l.sent) && l.sent[drop].answered {
		drop++
	}
	if drop == len(l.sent) || drop > 256 {
		l.base += uint64(drop)
		l.sent = l.sent[:copy(l.sent, l.sent[drop:])]
	}
	return call, fresh, nil
}

// linkError turns the end of a stream into what a person can use.
func linkError(server string, err error) error {
	switch s, _ := status.FromError(err); s.Code() {
	case codes.FailedPrecondition:
		return &VersionError{server, s.Message()}
	case codes.ResourceExhausted:
		return &LimitError{server, s.Message()}
	}
	if errors.Is(err, context.Canceled) || errors.As(err, new(*trust.TLSError)) {
		return err
	}
	return fmt.Errorf("%s: %w", server, err)
}

// useLink gives the link to a server, and makes one if there is none.
func (c *Client) useLink(server int) *clientLink {
	s := &c.servers[server]
	if s.link == nil {
		s.link = openLink(c, server)
	}
	return s.link
}

// dropLink ends a link and tells all who used it.
func (c *Client) dropLink(l *clientLink, err error) {
	c.closeLink(l, err)
	c.stepFeeds(watch.ServerDown{Server: l.server})
}

// closeLink is dropLink, but the caller tells the feeds. A place whose server is gone is for the next that the cluster told of.
func (c *Client) closeLink(l *clientLink, err error) {
	down := session.ServerDown{Server: l.server, Unsent: l.close()}
	c.trouble = err
	if !errors.Is(err, errRedirected) {
		c.reach.lost(l.trunk.key.Address, err)
	}
	if l.trunk.hello == nil {
		c.undialable = l.trunk.key.Address
	}
	s := &c.servers[l.server]
	s.link, s.lost, s.failing = nil, true, true
	c.replace(l.server)
	c.redialLater()
	c.spareFailed()
	if s.address != l.trunk.key.Address {
		c.left = l.trunk.key.Address
	}
	c.step(down)
	c.left = ""
}

// greet learns who answers.
func (c *Client) greet(l *clientLink, h *wire.ServerHello) error {
	if h.GetProtocol() != wire.Protocol {
		return fmt.Errorf("it uses protocol %d, but this client uses %d", h.GetProtocol(), wire.Protocol)
	}
	if c.hello != nil && helloOrigin(h) != helloOrigin(c.hello) {
		c.dropLink(l, &VersionError{l.trunk.key.Address, fmt.Sprintf("that address belongs to another cluster, %q", h.GetClusterName())})
		return nil
	}
	c.servers[l.server].failing = false
	delete(c.reach.failed, l.trunk.key.Address)
	c.learnMembers(l, h)
	if !c.watcher.Outdated(h.GetEpoch()) {
		c.redials = 0
		c.step(session.ServerUp{Server: l.server})
	}
	return nil
}

// placeOf finds the place of an address, -1: it has none.
func (c *Client) placeOf(address string) int {
	return slices.IndexFunc(c.servers, func(s place) bool { return s.address == address })
}

// unlearn forgets who was in a place.
func (c *Client) unlearn(place int) {
	maps.DeleteFunc(c.nodes, func(_ raft.ID, i int) bool { return i == place })
}

// answer hands a reply to the machine.
func (c *Client) answer(l *clientLink, w *wire.Reply) error {
	r, address, err := wire.DecodeReply(w)
	if err != nil {
		return err
	}
	call, fresh, err := l.answered(r.ID)
	if err != nil || !fresh {
		return err
	}
	r.ID = call.id
	c.stepFeeds(watch.Saw{Pos: r.Pos, Code: r.Code})
	c.reach.leader = address
	c.reach.answered(&r)
	if call.dseq != 0 {
		c.commandAnswered(&r, w.GetForwarded())
	}
	in := session.Reply{
		ID: call.id, DSeq: call.dseq, Class: r.Class, Code: r.Code, Leader: c.redirectTarget(l, r.Leader, address),
		Expected: r.Expected, AfterMs: r.AfterMs, Replayed: r.Replayed, Check: r.Check,
		Pos: session.Pos{Epoch: r.Pos.Epoch, Index: uint64(r.Pos.Index)},
	}
	if c.cfg.Store != nil && call.dseq != 0 {
		in.Body = chat.AppendResult(nil, r.Result) // people may be told later: when the outbox knows
	}
	if date := r.Result.Date; r.Replayed && date != 0 { // clocks may differ by so much
		in.Earlier = time.UnixMilli(date).Before(c.born.Add(-time.Minute))
	}
	if r.Why != "" && r.Code == string(session.NoSession) {
		c.trouble = &FeedEndedError{Why: replica.NoSession, By: r.Why, Pos: r.Pos}
	} else if r.Why != "" {
		c.trouble = errors.New(r.Why)
	}
	c.current = &r
	c.step(session.Answered{Server: l.server, Reply: in})
	c.current = nil
	switch {
	case l.closed || len(l.sent) > 0: // an attempt without an answer would stay in doubt
	case c.cfg.FollowRestore && r.Code == string(replica.WrongEpoch) && c.watcher.Outdated(r.Pos.Epoch):
		c.passOver(l)
	case r.Code == string(replica.Unavailable) && len(c.spare) > 0: // it may be cut off, and the others well
		c.dropLink(l, errRedirected)
		c.servers[l.server].failing = false
	}
	return nil
}

// leader says in which place a node is, -1: nobody knows. If it is certainly in none, it gets that
// of the server that named it: whoever was given one address can reach the whole cluster.
func (c *Client) leader(l *clientLink, node raft.ID, address string) int {
	if i := c.placeOf(address); i >= 0 {
		return i
	}
	if i, ok := c.nodes[node]; ok && (address == "" || address == addressIn(c.hello, node)) { // else it has moved
		return i
	}
	if node == 0 || address == "" || c.strangers() > 0 {
		return -1
	}
	c.spare = append(slices.DeleteFunc(c.spare, func(a string) bool { return a == address }), c.servers[l.server].address)
	c.servers[l.server].address = address
	c.unlearn(l.server)
	c.nodes[node] = l.server
	spare := c.spare
	c.spare = nil
	c.dropLink(l, errRedirected)
	c.spare = spare
	return l.server
}

// strangers counts the places of which nobody has said who is there, nor found nobody.
func (c *Client) strangers() (n int) {
	for i := range c.servers {
		known := slices.Contains(slices.Collect(maps.Values(c.nodes)), i)
		if !known && !c.servers[i].lost {
			n++
		}
	}
	return n
}

var errRedirected = errors.New("the leader is elsewhere")

// feed finds who holds a subscription on a link; nobody does if it was just ended.
func (c *Client) feed(l *clientLink, sub uint64) *Feed {
	for _, f := range c.feeds {
		if s := f.subscription(); s.Server == l.server && s.Sub != 0 && l.name(s.Sub) == sub {
			return f
		}
	}
	return nil
}

// helloOrigin names the cluster of the server that says hello. It is the id of its first ancestor, so the name outlasts a restore.
func helloOrigin(h *wire.ServerHello) string {
	return cmp.Or(string(h.GetOrigin()), string(h.GetCluster()))
}
