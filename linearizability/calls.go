package linearizability

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// endOfTime is later than every event of a history.
const endOfTime = math.MaxInt64

// call is a call event from a history, paired with its response. It has only the fields of Event that the checks read,
// because a history may have millions of calls.
type call struct {
	*sharedCallFields
	ID, P, Dseq, Seq, After uint64
	Body                    string

	answer   response
	from, to int64 // the interval in which the call took effect, if it did; to is endOfTime without a response
}

// sharedCallFields holds the fields that many calls have in common, so that those calls can share one copy.
type sharedCallFields struct {
	Op                     Op
	Kind, Dev, Name, To    string
	Room, UID, Limit       uint64
	Conv                   object
	Erase, Repeats, Edited bool
	isRead                 bool
	setsRetention          bool // the call sets a retention period
}

type response struct {
	Pos, UID, Room, Seq, First, Last uint64
	Code                             string
	Conv                             *object    // the DM that a send went to
	Rows                             []*message // shared between the pages that show the same message
}

// serverCall returns a synthetic call for something that the servers did between two times.
func serverCall(id uint64, from, to int64) *call {
	return &call{sharedCallFields: &sharedCallFields{Dev: Operator}, ID: id, from: from, to: to}
}

func (c *call) hasNoResponse() bool { return c.to == endOfTime }
func (c *call) isRejected() bool    { return c.answer.Code != "" }
func (c *call) succeeded() bool     { return !c.hasNoResponse() && !c.isRejected() }

func (c *call) isAdminOp(kinds ...string) bool {
	return c.Op == OpAdmin && slices.Contains(kinds, c.Kind)
}

func (c *call) isRoomOp(kinds ...string) bool {
	return c.Op == OpRoom && slices.Contains(kinds, c.Kind)
}

func (c *call) isSend() bool            { return c.Op == OpSend || c.isRoomOp(RoomSend) }
func (c *call) isIntegrationPost() bool { return strings.HasPrefix(c.Dev, TokenPrefix) }

func (c *call) isPageRead() bool {
	return c.Op == OpHistory || c.isRoomOp(RoomMessages, RoomThread, RoomWithoutReplies)
}

// recording is a history in the form that the checks read.
type recording struct {
	history *History
	calls   []*call // those that got a response or may have taken effect, in order of start time
	failed  []*call // those that certainly had no effect
	feeds   map[uint64]*feed
	faults  []Event
	stats   Stats

	drainedAt     int64 // when every message had arrived, or 0 if the history does not say
	hasEndEvent   bool  // the end event is present and its line count is correct
	hasAllClients bool  // the history declares that every client was recorded
}

// readRecording pairs calls with their responses, and notes when each feed was open.
func readRecording(h *History) *recording {
	r := &recording{history: h, feeds: map[uint64]*feed{}, stats: Stats{Events: h.Len()}}
	open := map[uint64]*call{}
	shared := sharedValues{targets: map[sharedCallFields]*sharedCallFields{}, directs: map[object]*object{}, rows: map[[2]uint64]*message{}}
	for e := range h.All() {
		switch c := open[e.ID]; e.E {
		case Inv:
			open[e.ID] = shared.call(&e)
			r.calls = append(r.calls, open[e.ID])
		case OK, Err, Resolved, Fail:
			delete(open, e.ID)
			if c == nil {
				continue
			}
			c.answer = shared.response(&e)
			c.to = int64(e.T + h.Meta.Skew) // events within the clock skew are concurrent
			if e.E == Fail || e.Never {
				r.failed = append(r.failed, new(*c))
				c.sharedCallFields = nil
			}
		default:
			r.addEvent(&e)
		}
	}
	r.stats.Operations = len(r.calls)
	r.stats.Unknown = len(open)
	r.calls = slices.DeleteFunc(r.calls,
		func(c *call) bool { return c.sharedCallFields == nil || (c.hasNoResponse() && c.isRead) })
	r.calls = mergeRetriedPosts(r.calls)
	return r
}

// addEvent records an event that is not part of a call.
func (r *recording) addEvent(e *Event) {
	switch e.E {
	case Sub:
		r.feeds[e.Sub] = &feed{id: e.Sub, device: e.Dev, after: e.After, storedThrough: e.N, from: int64(e.T), to: endOfTime}
	case Close:
		if f := r.feeds[e.Sub]; f != nil {
			f.to = int64(e.T)
		}
	case Push:
		r.stats.Pushes++
	case Phase:
		r.hasAllClients = r.hasAllClients || e.Name == PhaseWhole || e.Name == PhaseDrained
		if e.Name == PhaseDrained {
			r.drainedAt = int64(e.T)
		}
	case Fault:
		r.faults = append(r.faults, *e)
	case End:
		r.hasEndEvent = e.Lines == uint64(r.stats.Events)
	}
}

// sharedValues converts events to calls and responses, and interns equal values to save memory.
type sharedValues struct {
	targets map[sharedCallFields]*sharedCallFields
	directs map[object]*object
	rows    map[[2]uint64]*message // the latest row with each sequence number and log position
}

func shareValue[T comparable](values map[T]*T, v T) *T {
	if values[v] == nil {
		values[v] = new(v)
	}
	return values[v]
}

func (s sharedValues) call(e *Event) *call {
	t := sharedCallFields{Op: e.Op, Kind: e.Kind, Dev: e.Dev, Name: e.Name, To: e.To, Room: e.Room, UID: e.UID, Limit: e.Limit,
		Conv: dmObject(e.Conv...), Erase: e.Erase, Repeats: e.Repeats, Edited: e.Edited,
		isRead: e.IsRead(), setsRetention: e.Seconds != 0}
	return &call{sharedCallFields: shareValue(s.targets, t), ID: e.ID, P: e.P, Dseq: e.Dseq, Seq: e.Seq, After: e.After,
		Body: e.Body, from: int64(e.T), to: endOfTime}
}

func (s sharedValues) response(e *Event) response {
	a := response{Pos: e.Pos, UID: e.UID, Room: e.Room, Seq: e.Seq, First: e.First, Last: e.Last, Code: e.Code,
		Rows: make([]*message, len(e.Rows))}
	if len(e.Conv) > 0 {
		a.Conv = shareValue(s.directs, dmObject(e.Conv...))
	}
	for i, row := range e.Rows {
		key := [2]uint64{row.Seq, row.Pos}
		m := message{seq: row.Seq, author: row.From, text: row.Body, edited: row.Edited}
		if known := s.rows[key]; known == nil || *known != m {
			s.rows[key] = new(m)
		}
		a.Rows[i] = s.rows[key]
	}
	return a
}

// dmOfSend returns the DM that a send's response names, or the zero object.
func (a *response) dmOfSend() object { return *cmp.Or(a.Conv, &object{}) }

// commandID identifies a command across its retries.
type commandID struct {
	device string
	number uint64
}

// mergeRetriedPosts merges the webhook or bot posts that share a token and idempotency key into one call, which lasts
// until the first response. A post that received a different sequence number remains a separate call, because servers
// forget old keys.
func mergeRetriedPosts(calls []*call) []*call {
	firsts := map[commandID]*call{}
	return slices.DeleteFunc(calls, func(c *call) bool {
		if !c.isIntegrationPost() || c.isRejected() {
			return false
		}
		switch first := firsts[commandID{c.Dev, c.Dseq}]; {
		case first == nil, first.succeeded() && c.succeeded() && first.answer.Seq != c.answer.Seq:
			firsts[commandID{c.Dev, c.Dseq}] = c
			return false
		case c.to < first.to:
			first.answer = c.answer
			first.to = c.to
		}
		return true
	})
}
