package realnet

import (
	"sync"
	"sync/atomic"
	"time"

	"parley/core/replica"
	"parley/realnet/wire"
)

// outbox is what waits to be sent to one client: frames in order, the last of which still grows.
// The loop puts in, whoever sends takes all out at once. It never waits.
//
// Within a frame attached go before pushes, pushes before replies, replies before closings. What
// would stand before something that came earlier begins a new frame, so a client that reads frames
// part by part sees everything in the order in which it happened.
type outbox struct {
	wake chan struct{} // cap 1: the session's line is to send

	roomy     chan struct{} // cap 1: there may be room again
	all       *atomic.Int64 // bytes of pushes and short replies that wait in all outboxes …
	mostInAll int           // … and how many may. Nobody gets more than what is left for the others

	mu      sync.Mutex
	frames  []outFrame
	rank    int  // of the latest part in the last frame
	parts   int  // in the last frame
	pushed  int  // bytes of pushes waiting, about
	owed    int  // bytes of short replies waiting, about
	long    int  // long replies waiting
	urgent  bool // something waits that is to leave at once
	hailed  bool
	sending int64 // bytes of pushes and short replies that were taken, and have not left
	over    bool  // the session has ended: nothing is kept any more

	deliveries openDeliveries
}

// outFrame is a frame, or a long reply that becomes one when its turn comes: the loop has no time for that, and there are
// never two copies of what waits.
type outFrame struct {
	*wire.ServerFrame
	long   *replica.Reply
	leader string
	pushed int // approximate size of the frame's pushes, in bytes
}

func (f outFrame) encoded() *wire.ServerFrame {
	if f.long == nil {
		return f.ServerFrame
	}
	return &wire.ServerFrame{Replies: []*wire.Reply{wire.EncodeReply(f.long, f.leader)}}
}

const (
	maxPushed    = 4 << 20 // beyond, feeds are closed
	maxOwed      = 1 << 20 // beyond, nothing more is read of what the client asks
	frameParts   = 512
	longPart     = 8 << 10 // so many bytes more count as another part
	partOverhead = 128
)

// The order of parts within a frame.
const (
	helloRank = iota
	attachedRank
	pushRank
	replyRank
	closingRank
)

// frame gives the frame that a part of this rank and length may go into. The caller holds the lock.
func (o *outbox) frame(rank, size int) *wire.ServerFrame {
	if len(o.frames) == 0 || rank < o.rank || o.parts >= frameParts {
		o.frames = append(o.frames, outFrame{ServerFrame: &wire.ServerFrame{}})
		o.parts = 0
	}
	o.rank, o.urgent = rank, true
	o.parts += 1 + size/longPart
	return o.frames[len(o.frames)-1].ServerFrame
}

// mayHold says whether an outbox that holds so much of a kind may get more.
func (o *outbox) mayHold(bytes, most int) bool {
	return bytes <= min(most, o.mostInAll-int(o.all.Load()))
}

func (o *outbox) signal() {
	select {
	case o.wake <- struct{}{}:
	default: // it is awake already
	}
}

// takeUrgent says whether something has come since the last call that is to leave at once.
func (o *outbox) takeUrgent() (urgent bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	urgent, o.urgent = o.urgent, false
	return urgent
}

// takeShort gives what is waiting to who must not wait: at most one frame, as gRPC may have a second one wait, and no long
// one. Not ok: there is more.
func (o *outbox) takeShort(mostBytes int) (frames []outFrame, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.frames) > 1 || o.long > 0 || o.pushed+o.owed > mostBytes {
		return nil, false
	}
	return o.takeAll(), true
}

// take gives all that is waiting to who sends.
func (o *outbox) take() []outFrame {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.takeAll()
}

func (o *outbox) takeAll() []outFrame {
	frames := o.frames
	if o.pushed+o.owed > 0 {
		o.sending += int64(o.pushed + o.owed)
		select {
		case o.roomy <- struct{}{}:
		default:
		}
	}
	o.deliveries.taken = len(o.deliveries.begins)
	o.frames, o.pushed, o.owed, o.long = nil, 0, 0, 0
	return frames
}

// sent says that what was taken has left: until then it counts, as gRPC takes a long frame and has the sender wait.
func (o *outbox) sent() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.deliveries.sent()
	o.all.Add(-o.sending)
	o.sending = 0
}

// end drops what nobody will send.
func (o *outbox) end() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.over = true
	o.deliveries.begins = nil
	o.takeAll()
	o.all.Add(-o.sending)
	o.sending = 0
}

// hasRoom says whether the client may ask for more.
func (o *outbox) hasRoom() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.owed == 0 || o.mayHold(o.owed, maxOwed)
}

func (o *outbox) hello(h *wire.ServerHello) {
	defer o.signal()
	o.mu.Lock()
	defer o.mu.Unlock()
	o.hailed = true
	o.frame(helloRank, 0).Hello = h
}

// whole puts in the only frame of a session.
func (o *outbox) whole(f *wire.ServerFrame) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.frames = []outFrame{{ServerFrame: f}}
}

func (o *outbox) greeted() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.hailed
}

func (o *outbox) attached(w *wire.Attached) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f := o.frame(attachedRank, 0)
	f.Attached = append(f.Attached, w)
}

// push says whether there was room. A push that is not urgent may wait for others, until they come to a short frame.
// begin is when its delivery began, or untimed.
func (o *outbox) push(w *wire.Push, urgent bool, begin time.Duration) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.over {
		return true
	}
	if o.pushed > 0 && !o.mayHold(o.pushed, maxPushed) {
		return false
	}
	size := partOverhead + len(w.GetMessage().GetBody()) + activitySize(w.GetActivity().GetActivity())
	if begin != untimed {
		o.deliveries.begins = append(o.deliveries.begins, begin)
	}
	o.pushed += size
	o.all.Add(int64(size))
	urgent = urgent || o.urgent || o.pushed > wire.AtOnce/2
	f := o.frame(pushRank, size)
	f.Pushes, o.urgent = append(f.Pushes, w), urgent
	last := &o.frames[len(o.frames)-1]
	last.pushed += size
	if last.pushed > writerBytes { // a backlog leaves in pieces, and other goroutines run in between
		o.parts = frameParts
	}
	return true
}

// reply is never refused: whoever asks for too much is not heard any more, see hasRoom.
func (o *outbox) reply(r *replica.Reply, leader string) {
	if !r.Long {
		o.shortReply(wire.EncodeReply(r, leader))
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.over { // the machine counts its bytes
		o.frames = append(o.frames, outFrame{long: new(*r), leader: leader})
		o.long, o.rank, o.parts, o.urgent = o.long+1, replyRank, frameParts, true
	}
}

func (o *outbox) shortReply(w *wire.Reply) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.over {
		return
	}
	size := replySize(w)
	o.owed += size
	o.all.Add(int64(size))
	f := o.frame(replyRank, size)
	f.Replies = append(f.Replies, w)
}

func replySize(w *wire.Reply) int {
	n := partOverhead + 64*len(w.GetPage().GetNames())
	n += 64 * len(w.GetListing().GetMembers())
	for _, c := range w.GetListing().GetConversations() {
		n += partOverhead + len(c.GetTopic())
	}
	for _, m := range w.GetThread().GetMessages() {
		n += partOverhead + len(m.GetBody()) + activitySize(m.GetActivity())
	}
	for _, hit := range w.GetFound().GetHits() {
		n += partOverhead + len(hit.GetMessage().GetBody()) + activitySize(hit.GetMessage().GetActivity())
	}
	for _, p := range w.GetPeople().GetList() {
		n += partOverhead + len(p.GetDisplayName()) + len(p.GetTitle()) + len(p.GetStatus())
	}
	for _, r := range w.GetReports().GetReports() {
		n += partOverhead + len(r.GetHit().GetMessage().GetBody()) + len(r.GetReason())
	}
	for _, a := range w.GetActions().GetActions() {
		n += partOverhead + len(a.GetText())
	}
	for _, s := range w.GetScheduled().GetList() {
		n += partOverhead + len(s.GetBody())
	}
	for _, g := range w.GetUserGroups().GetList() {
		n += partOverhead + len(g.GetDescription()) + 64*(len(g.GetMembers())+len(g.GetManagers()))
	}
	n += partOverhead * len(w.GetHooks().GetHooks())
	erased := w.GetErased()
	n += 64*len(erased.GetConversations()) + 8*(len(erased.GetRooms())+len(erased.GetAccounts()))
	return n
}

func activitySize(a *wire.Activity) (n int) {
	for _, r := range a.GetReactions() {
		n += partOverhead + 32*len(r.GetNames())
	}
	return n
}

func (o *outbox) closing(w *wire.Closing) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f := o.frame(closingRank, 0)
	f.Closings = append(f.Closings, w)
}
