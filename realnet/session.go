package realnet

import (
	"bytes"
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/internal/passkey"
	"parley/realnet/internal/pushworker"
	"parley/realnet/internal/transport"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

const (
	helloWithin = 10 * time.Second // from the beginning of the stream
	comeAgain   = time.Second      // who is turned away may try again then, and has said by then what he wanted
)

// chatSession is the session of one client, or of several that share it. One goroutine hands it their frames, so the loop hears of
// everything in order. The loop fills its outbox, and its line empties that. The fields below the dashes are the loop's.
type chatSession struct {
	server *Server
	ctx    context.Context // ends when the client has gone
	conn   replica.Conn
	origin string // the client's network: see networkOf
	line   sessionLine
	out    outbox
	socket *guestConn // nil: the session did not come through one of the server's listeners

	forwarded bool       // the client is another server, which passes on the commands of its own clients
	forwarder *forwarder // nil for such a server, and for a gateway's session
	isRemote  bool       // the client is, or may be, on another machine; fixed before its first frame

	refused atomic.Int64 // calls of people who had too many open, since the reader looked last
	probed  atomic.Bool  // a probe waits for its answer
	known   atomic.Bool  // somebody has logged in
	screen  screen

	once sync.Once
	end  chan struct{} // closed by finish
	why  error

	guest sessionGuest

	// ----
	subs    map[uint64]feedStart
	open    int // calls not answered
	secrets map[uint64]wire.Secrets
	touched bool   // the outbox has something new
	group   uint64 // of gathered: the last one with a call of this session
	beats   sessionBeats

	membersTold *raft.Members // nil: the client wants one hello only
	levelTold   uint32        // the feature level in force at the last hello
	liveTold    liveSettings  // likewise
}

// sessionLine takes a session's frames to its client: a gRPC stream (session_stream.go), or a gateway (gateway_session.go).
type sessionLine interface {
	// sendNow has the outbox emptied without waiting; false: the session's own goroutine must do that.
	sendNow() bool
	// unwritten says whether frames have left the outbox that the connection has not taken.
	unwritten() bool
}

func (s *Server) newSession(ctx context.Context, line sessionLine, socket *guestConn, origin string) *chatSession {
	c := &chatSession{
		server: s, ctx: ctx, conn: replica.Conn(s.nextConn.Add(1)), origin: origin, line: line, socket: socket,
		end: make(chan struct{}), subs: map[uint64]feedStart{}, secrets: map[uint64]wire.Secrets{},
	}
	c.out.wake, c.out.roomy, c.out.all = make(chan struct{}, 1), make(chan struct{}, 1), &s.unsent
	c.out.mostInAll, c.guest.Of = s.guests.limits.Buffers, c
	c.out.deliveries.server = s
	c.isRemote = !isLoopbackOrigin(origin)
	return c
}

// begin counts the session in, or says why there is no room for it. Call leave when nothing more is sent.
func (c *chatSession) begin() (leave func(), err error) {
	s := c.server
	if err := s.guests.begin(c); err != nil {
		return nil, err
	}
	s.sessions.Add(1)
	noLogin := s.guests.showOut(c)
	noHello := time.AfterFunc(helloWithin, func() {
		if !c.out.greeted() {
			c.finish(status.Error(codes.DeadlineExceeded, "no hello came"))
		}
	})
	return func() {
		noLogin.Stop()
		noHello.Stop()
		c.out.end()
		s.sessions.Add(-1)
		s.guests.end(c)
	}, nil
}

func originOf(ctx context.Context) string {
	p, ok := grpcpeer.FromContext(ctx)
	if !ok {
		return ""
	}
	host, _, err := net.SplitHostPort(p.Addr.String())
	if err != nil {
		return p.Addr.String()
	}
	return host
}

// noRoom answers the first frame of a client for whom there is no room: nothing in it was applied, and it may come again.
func (s *Server) noRoom(first *wire.ClientFrame, why error) *wire.ServerFrame {
	answer := &wire.ServerFrame{Hello: s.publicHello()}
	for _, call := range first.GetCalls() {
		answer.Replies = append(answer.Replies, &wire.Reply{Id: call.GetId(), Class: wire.Class_CLASS_NOT_APPLIED,
			Code: string(replica.Busy), AfterMs: comeAgain.Milliseconds(), Why: status.Convert(why).Message()})
	}
	return answer
}

// stopping is what sessions end with when the server does.
func (s *Server) stopping() error {
	return status.Errorf(codes.Unavailable, "%s is stopping", serverdir.NodeName(s.home.ID))
}

// finish ends the session, from any goroutine. The first reason counts.
func (c *chatSession) finish(why error) {
	c.once.Do(func() {
		c.why = why
		close(c.end)
		c.out.signal()
		time.AfterFunc(stopGrace, c.dropUnwritten)
	})
}

func (c *chatSession) finished() bool {
	select {
	case <-c.end:
		return true
	default:
		return false
	}
}

// dropUnwritten closes the connection of a session that has ended, if its client does not read: until then its line keeps what is
// not written, and may wait for it.
func (c *chatSession) dropUnwritten() {
	if c.line.unwritten() && c.socket != nil && status.Code(c.why) != codes.Canceled {
		_ = c.socket.Close()
	}
}

// hangUp tells the loop that nothing more comes. That is harmless if the session never joined.
func (c *chatSession) hangUp() { c.server.said(happening{input: replica.Hangup{Conn: c.conn}}) }

// handled gives back the bytes that a frame has held. A large one counts while it waits for the loop, too.
func (c *chatSession) handled(held int) {
	if held < wire.AtOnce || !c.server.said(happening{reached: func() { c.socket.hold(-held) }}) {
		c.socket.hold(-held)
	}
}

// mostPause is how long nothing is read of a connection on which too much was asked: some clients ask again at once, and a
// refusal costs nearly as much as an answer.
const mostPause = 100 * time.Millisecond

// awaitRoom waits while the client does not take the answers that it has, and after refusals.
func (c *chatSession) awaitRoom() {
	if n := c.refused.Swap(0); n > 0 {
		timer := time.NewTimer(min(time.Duration(n)*time.Millisecond, mostPause))
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-c.end:
			return
		}
	}
	for !c.out.hasRoom() {
		select {
		case <-c.out.roomy:
		case <-c.end:
			return
		case <-c.ctx.Done():
			return
		}
	}
}

// greet answers the first frame with our hello.
func (c *chatSession) greet(f *wire.ClientFrame) error {
	hello, s := f.GetHello(), c.server
	if hello == nil {
		return status.Error(codes.InvalidArgument, "the first frame must hold a hello")
	}
	if hello.GetFollowMembers() {
		c.membersTold, c.levelTold, c.liveTold = s.roster.now(), uint32(s.levelInForce()), s.liveSettings()
	}
	c.out.hello(c.publicHello())
	if hello.GetProtocol() != wire.Protocol {
		return status.Errorf(codes.FailedPrecondition,
			"%s uses protocol version %d, but the client uses %d: upgrade the older one",
			serverdir.NodeName(s.home.ID), wire.Protocol, hello.GetProtocol())
	}
	if want := hello.GetCluster(); len(want) > 0 && !bytes.Equal(want, s.home.Cluster[:]) && !bytes.Equal(want, s.home.Origin()) {
		return status.Errorf(codes.FailedPrecondition, "%s belongs to cluster %s (%x), but the client expects %.32x",
			serverdir.NodeName(s.home.ID), s.home.Name, s.home.Cluster[:2], want)
	}
	f.Hello = nil
	if !c.server.said(happening{join: c}) {
		return s.stopping()
	}
	return c.frame(f)
}

func (s *Server) hello() *wire.ServerHello {
	h := &wire.ServerHello{
		Protocol: wire.Protocol, Version: wire.Hidden, Cluster: s.home.Cluster[:], ClusterName: s.home.Name,
		Id: uint64(s.home.ID), Epoch: s.home.Epoch, Policy: s.policy(), Level: uint32(chat.NewestLevel), LevelInForce: uint32(s.levelInForce()),
	}
	h.MaxFile = s.Settings().LargestFile()
	h.Members, h.MembersIndex = s.roster.forClients()
	s.home.TellAncestors(h)
	return h
}

func (s *Server) policy() *wire.Policy {
	set := s.settings.Load()
	return &wire.Policy{
		OpenAuth: set.OpenAuth, MultiLogin: set.MultiLogin,
		ClosedRegistration: set.ClosedRegistration, MaxBody: uint64(set.MaxBody), MaxQueue: uint64(set.MaxQueue),
		MinPassword: uint32(s.minPassword()), InviteOnly: set.InviteOnly, Contact: s.texts.Load().contact,
		TeamName: s.texts.Load().teamName, EditAlways: set.EditAlways,
		FactorRequired: set.RequireFactor, Passkeys: s.hasPasskeys.Load(),
		ProviderPage: s.provider.Page(), ProviderName: s.provider.Provider().Name, ProviderRequired: set.RequireProvider,
		EmojiVersion: s.emojiVersion.bytes(), CallUrl: s.texts.Load().callURL,
		Mail: s.mailer.Settings().Relay.IsOn(), MailResets: s.mailer.Settings().OffersResets,
	}
}

// frame hands the parts of a frame to the loop. A frame that no honest client sends ends the session.
func (c *chatSession) frame(f *wire.ClientFrame) error {
	if f.GetHello() != nil {
		return status.Error(codes.InvalidArgument, "a second hello")
	}
	if err := wire.CheckClientFrame(f); err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	c.socket.keepPace(c.ctx, len(f.GetCalls())+len(f.GetAttaches())+len(f.GetAcks())+len(f.GetDetaches()))
	if c.socket != nil && c.socket.dismissed.Load() {
		return status.Error(codes.ResourceExhausted, "the server is closing this connection")
	}
	if err := c.calls(slices.DeleteFunc(f.GetCalls(), c.takeProbe)); err != nil {
		return err
	}
	for _, w := range f.GetAttaches() {
		in, err := wire.DecodeAttach(w)
		if err != nil {
			return status.Error(codes.InvalidArgument, err.Error())
		}
		in.Conn = c.conn
		c.server.said(happening{input: in})
	}
	for _, w := range f.GetAcks() {
		in, err := wire.DecodeAck(w)
		if err != nil {
			return status.Error(codes.InvalidArgument, err.Error())
		}
		in.Conn = c.conn
		c.server.said(happening{input: in})
	}
	if f.GetScreen() != nil {
		c.screen.shows.Store(f.GetScreen())
	}
	if w := f.GetBeats(); w != nil {
		c.socket.keepPace(c.ctx, 1)
		c.server.said(happening{beats: &beatsAsked{c.conn, time.Duration(w.GetEveryMs()) * time.Millisecond}})
	}
	for _, w := range f.GetDetaches() {
		c.server.said(happening{input: replica.Detach{Conn: c.conn, Sub: w.GetSub()}})
	}
	return nil
}

// takeProbe has a probe answered outside all limits on calls, and reports whether the call was one. A client has one probe open;
// more are ordinary calls.
func (c *chatSession) takeProbe(w *wire.Call) bool {
	if !transport.IsProbe(w) || c.probed.Swap(true) {
		return false
	}
	s, id := c.server, w.GetId()
	answer := func(current bool) {
		r := replica.Reply{ID: id, Class: session.NotApplied, Code: string(replica.Unavailable)}
		if current {
			r.Code = string(session.NoSession)
		}
		c.probed.Store(false)
		c.out.reply(&r, "")
		c.send()
	}
	s.probe(answer)
	return true
}

// probe has answer told whether this server has applied all that was acknowledged before. That takes a second at most.
func (s *Server) probe(answer func(current bool)) {
	if s.guests.freshness.Probe(s.now(), answer) {
		s.streams.Go(func() {
			r, err := s.askSelf(context.Background(), replica.Barrier{}) // ends with the server
			s.guests.freshness.Answered(s.now(), err == nil && r.Class == session.Applied)
		})
	}
}

func (c *chatSession) calls(list []*wire.Call) error {
	if len(list) == 0 {
		return nil
	}
	h := happening{calls: make([]replica.Call, 0, len(list)), arrived: c.server.now()}
	for _, w := range list {
		call, secrets, err := wire.DecodeCall(w)
		if err != nil && !errors.Is(err, wire.ErrUnknown) { // the replica refuses that one alone
			return status.Error(codes.InvalidArgument, err.Error())
		}
		if c.rejectUninvited(&call) {
			continue
		}
		call.Conn, call.Origin, call.Command = c.conn, c.origin, pushworker.WithValidKey(call.Command)
		c.server.mailer.AddClientLink(&call)
		call.Short = tooShort(call.Command, &secrets, c.server.minPassword())
		call.UnknownZone = c.server.zones.IsUnknown(chat.ZoneOf(call.Command))
		if call.Way == chat.ByPasskey {
			call.Passkey = passkey.Credential([]byte(secrets.Proof))
		}
		if call.Secret {
			h.keep = append(h.keep, keptSecret{call.ID, secrets})
		}
		h.calls = append(h.calls, call)
		c.forwarder.keep(w)
	}
	if len(h.calls) > 0 {
		c.server.said(h)
	}
	return nil
}

// send has the outbox emptied. It does not wait.
func (c *chatSession) send() {
	if !c.line.sendNow() {
		c.out.signal()
	}
}

// ---- What follows is called by the loop.

// flush sends what the loop has put into the outbox in this round.
func (c *chatSession) flush() {
	if c.touched = false; c.out.takeUrgent() {
		c.screen.stopWaiting()
		c.beats.quiet = 0
		c.send()
	}
}

// admit counts a call; false: there are too many unanswered ones, and the session ends.
func (c *chatSession) admit(n int) bool {
	c.open += n
	if c.open > transport.MaxOpenCalls {
		c.finish(status.Errorf(codes.ResourceExhausted, "more than %d calls wait for answers", transport.MaxOpenCalls))
		return false
	}
	return true
}

// addSub counts a feed in; false: it is not to be granted, and the session ends.
func (c *chatSession) addSub(sub uint64) bool {
	if _, used := c.subs[sub]; used {
		c.finish(status.Errorf(codes.InvalidArgument, "feed %d is open already", sub))
		return false
	}
	if len(c.subs) >= transport.MaxFeeds {
		c.finish(status.Errorf(codes.ResourceExhausted, "more than %d feeds", transport.MaxFeeds))
		return false
	}
	c.subs[sub] = feedStart{}
	return true
}

// loggedIn is called when something was done that only a device with a login can do.
func (c *chatSession) loggedIn() {
	if !c.known.Load() {
		c.known.Store(true)
		c.server.guests.loggedIn(c)
	}
}

func (c *chatSession) attached(a *replica.Attached, now time.Duration) {
	if _, open := c.subs[a.Sub]; open {
		c.subs[a.Sub] = feedStart{a.Pos.Index, now}
	}
	c.loggedIn()
	c.out.attached(wire.EncodeAttached(a))
}

// push queues an event; false: the client does not keep up, and its feed is closed.
func (c *chatSession) push(p *replica.Push, arrivals *logArrivals) bool {
	feed, open := c.subs[p.Sub]
	if !open {
		return true // closed a moment ago: the machine does not know yet
	}
	need := c.screen.needs(p)
	if need == needsNever {
		return true
	}
	if c.out.push(c.server.pushes.Encode(p), need == needsNow, arrivals.deliveryBegin(p, feed)) {
		if need == needsLater {
			c.screen.wait(&c.out)
		}
		return true
	}
	c.closing(&replica.Closing{Conn: c.conn, Sub: p.Sub, Why: replica.Resume, Pos: p.Pos})
	return false
}

func (c *chatSession) closing(w *replica.Closing) {
	delete(c.subs, w.Sub)
	c.out.closing(wire.EncodeClosing(w))
}

func (c *chatSession) reply(r *replica.Reply, leader string) {
	c.open--
	delete(c.secrets, r.ID)
	if r.Class == session.Applied && r.Code == "" {
		c.loggedIn()
	}
	if r.Code == string(replica.Busy) && r.Why != "" && c.origin != sharedOrigin { // there a pause would meet everybody
		c.refused.Add(1)
	}
	if !c.forwarder.intercept(r, leader) {
		c.out.reply(r, leader)
	}
}

// cut ends the session: its client takes no answers, and others wait for the memory.
func (c *chatSession) cut() {
	c.finish(status.Error(codes.ResourceExhausted,
		"the client is not reading its responses, and the server needs the memory (--answers)"))
}
