// Package recording writes what clients see as a history that package linearizability can judge.
//
// The rules of the room: an event is stamped and written before what it tells of is sent, so a
// recorder that is killed leaves the truth behind; times are taken under the lock, so they do not
// fall; what nobody knows is recorded as unknown. Calls that a history has no word for (whoami, a
// page by name or backwards) are left out: they change nothing.
//
// A history begins with an empty cluster and holds what all its clients did. A Recorder takes the
// observations of one process; those of a process that was not alone, or came later, lack calls
// that the others made, and can be judged only once they are joined with theirs.
// (linearizability/README.md, "What a history must contain".)
package recording

import (
	"encoding/hex"
	"errors"
	"io"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
	"parley/realnet/client"
)

// Recorder writes one history. It is safe for concurrent use.
type Recorder struct {
	mu    sync.Mutex
	out   io.Closer
	enc   *lin.Encoder
	err   error
	start time.Time

	calls   map[uint64]call  // by operation: under way
	unknown map[request]call // commands given up without an answer
	voided  map[request]bool // numbers that a Void was asked for
	feeds   map[uint64]bool  // attached
	procs   uint64           // processes so far
	idle    []uint64         // those that have no operation
	posts   uint64           // so far
}

// call is an operation of the history.
type call struct {
	id, p uint64
	op    lin.Op
	read  bool
}

// request is what makes a command one operation, however often it is asked.
type request struct {
	device session.DeviceID
	dseq   uint64
}

// New begins a history of a cluster whose login policy is login (one of the words of package
// linearizability) and whose leases may lapse unseen. cluster names it, with the epoch of its positions, or
// is empty. Every event is one Write to w, which Close closes.
func New(w io.WriteCloser, login, cluster string) *Recorder {
	start := time.Now()
	meta := lin.Meta{Clock: lin.ClockMono, Positions: lin.PositionsEvery,
		Rules: lin.Rules{Login: login, Expiry: lin.ExpiryAny}, Began: uint64(start.UnixMicro()), Cluster: cluster}
	return &Recorder{
		out: w, enc: lin.NewEncoder(w, meta), start: start, calls: map[uint64]call{}, unknown: map[request]call{},
		voided: map[request]bool{}, feeds: map[uint64]bool{},
	}
}

// now is the time in the history. It is called under the lock.
func (r *Recorder) now() uint64 { return uint64(time.Since(r.start)) }

// Close ends the history. Its error is the first of all that went wrong in writing.
func (r *Recorder) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return errors.Join(r.err, r.enc.End(r.now()), r.out.Close())
}

// Phase marks a time at which something is known of all operations.
func (r *Recorder) Phase(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.write(lin.Event{E: lin.Phase, Name: name})
}

func (r *Recorder) write(e lin.Event) {
	e.T = r.now()
	if err := r.enc.Encode(e); err != nil && r.err == nil {
		r.err = err
	}
}

// Observe is client.Config.Record.
func (r *Recorder) Observe(o client.Observation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch o.Kind {
	case client.Called:
		r.called(&o)
	case client.Answered:
		r.answered(&o)
	case client.Failed:
		r.failed(&o)
	case client.Unsettled:
		r.unsettled(&o)
	case client.LateAnswer:
		r.resolve(request{o.Device, o.DSeq}, &o.Reply)
	case client.FeedOpened:
		r.feeds[o.Feed] = true
		r.write(lin.Event{E: lin.Sub, Sub: o.Feed, Dev: deviceName(o.Device), After: o.After})
	case client.Pushed, client.Acked, client.FeedClosed:
		if r.feeds[o.Feed] { // a feed that was never granted has nothing to say
			r.feed(&o)
		}
	}
}

// Post records that somebody begins to post to a webhook, and returns what records the message once it is known to be stored. All
// attempts under one key are one operation.
func (r *Recorder) Post(hash chat.InviteHash, key chat.PostKey, body string) (stored func(chat.Message)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.posts++
	e := transcribe.Post(replica.Post{Hash: hash, Key: key, Body: body})
	e.E, e.ID, e.P = lin.Inv, firstPost+r.posts, r.process()
	r.write(e)
	return func(m chat.Message) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.idle = append(r.idle, e.P)
		r.write(lin.Event{E: lin.OK, ID: e.ID, Pos: m.Index, Room: uint64(m.Conversation), Seq: m.Seq})
	}
}

// firstPost is beyond the ids that clients give their operations.
const firstPost = 1 << 50

func deviceName(d session.DeviceID) string { return hex.EncodeToString(d[:]) }

// called begins an operation. A command that was given up and is taken up again goes on as the
// operation it was; a Void of its number is an operation of its own.
func (r *Recorder) called(o *client.Observation) {
	e := transcribe.Command(o.Command)
	if o.Query != nil {
		e = transcribe.Query(o.Query)
	}
	if e.Op == "" {
		return
	}
	e.E, e.ID, e.Dev, e.Dseq = lin.Inv, o.Op, deviceName(o.Device), o.DSeq
	again := request{o.Device, o.DSeq}
	if e.Op == lin.OpVoid {
		r.voided[again] = true
	} else if was, ok := r.unknown[again]; ok && o.Command != nil {
		r.calls[o.Op] = was
		return
	}
	e.P = r.process()
	r.calls[o.Op] = call{o.Op, e.P, e.Op, e.IsRead()}
	r.write(e)
}

// process finds one without an operation.
func (r *Recorder) process() uint64 {
	if n := len(r.idle); n > 0 {
		p := r.idle[n-1]
		r.idle = r.idle[:n-1]
		return p
	}
	r.procs++
	return r.procs
}

// over takes an operation off the list of those under way. late: it has been given up before, and
// its process is gone.
func (r *Recorder) over(o *client.Observation) (c call, late, ok bool) {
	if c, ok = r.calls[o.Op]; !ok {
		return c, false, false
	}
	delete(r.calls, o.Op)
	was, given := r.unknown[request{o.Device, o.DSeq}]
	return c, given && was.id == c.id, true
}

func (r *Recorder) answered(o *client.Observation) {
	c, late, ok := r.over(o)
	again := request{o.Device, o.DSeq}
	switch {
	case !ok:
	case late:
		r.resolve(again, &o.Reply)
	default:
		r.idle = append(r.idle, c.p)
		reply := &o.Reply
		if c.op != lin.OpVoid && r.voided[again] {
			reply = decided(reply)
		}
		r.result(lin.OK, c, reply)
		if c.op == lin.OpVoid {
			r.burnt(again, &o.Reply)
		}
	}
}

// decided is what the log made of a command: the answer to a Void that came too late for it brings
// the command's own.
func decided(reply *replica.Reply) *replica.Reply {
	if reply.Code != string(session.SeqReused) {
		return reply
	}
	d := reply.Decided()
	return &d
}

// resolve settles a command that had been given up.
func (r *Recorder) resolve(again request, reply *replica.Reply) {
	if c, ok := r.unknown[again]; ok {
		delete(r.unknown, again)
		r.result(lin.Resolved, c, decided(reply))
	}
}

// burnt settles the command in whose place a Void stands, or that came before it.
func (r *Recorder) burnt(again request, reply *replica.Reply) {
	switch reply.Code {
	case "":
		r.never(again)
	case string(session.SeqReused):
		r.resolve(again, reply)
	}
}

func (r *Recorder) never(again request) {
	if c, ok := r.unknown[again]; ok {
		delete(r.unknown, again)
		r.write(lin.Event{E: lin.Resolved, ID: c.id, Never: true})
	}
}

// failed ends an operation that certainly left no trace.
func (r *Recorder) failed(o *client.Observation) {
	c, late, ok := r.over(o)
	switch {
	case !ok:
	case late:
		r.never(request{o.Device, o.DSeq})
	default:
		r.idle = append(r.idle, c.p)
		r.write(lin.Event{E: lin.Fail, ID: c.id, Why: o.Why})
	}
}

// unsettled ends an operation of which nobody knows what became. A read changed nothing, so it is
// as if it had never been; a command retires its process.
func (r *Recorder) unsettled(o *client.Observation) {
	c, late, ok := r.over(o)
	switch {
	case !ok || late:
	case c.read:
		r.idle = append(r.idle, c.p)
		r.write(lin.Event{E: lin.Fail, ID: c.id, Why: o.Why})
	default:
		if c.op != lin.OpVoid { // a Void is never taken up again as itself
			r.unknown[request{o.Device, o.DSeq}] = c
		}
		r.write(lin.Event{E: lin.Info, ID: c.id, Why: o.Why})
	}
}

// result writes an answer with the fields of its operation.
func (r *Recorder) result(kind lin.Kind, c call, reply *replica.Reply) {
	e := transcribe.Answer(c.op, reply)
	if e.ID = c.id; kind == lin.Resolved {
		e.E = kind
	}
	r.write(e)
}

// feed is what happens on a feed that was granted.
func (r *Recorder) feed(o *client.Observation) {
	switch o.Kind {
	case client.Pushed:
		e := transcribe.Push(o.Feed, o.Push)
		if o.Push.Event.Kind == 0 { // of a later version: the client knows only its number
			e.Kind = lin.PushUpgrade
		}
		r.write(e)
	case client.Acked:
		r.write(lin.Event{E: lin.Ack, Sub: o.Feed, N: o.N})
	case client.FeedClosed:
		delete(r.feeds, o.Feed)
		r.write(lin.Event{E: lin.Close, Sub: o.Feed, Why: o.Why})
	}
}
