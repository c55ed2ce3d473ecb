package crosscheck

import (
	"slices"
	"strings"

	lin "parley/linearizability"
)

// call is a call event from a history, paired with its response.
type call struct {
	lin.Event
	answer   lin.Event // zero if the outcome is unknown
	from, to int64     // the interval in which the call took effect, if it did
}

func (c *call) unknown() bool { return c.answer.E == "" }
func (c *call) refused() bool { return c.answer.Code != "" }
func (c *call) ok() bool      { return !c.unknown() && !c.refused() }

func (c *call) isAdmin(kinds ...string) bool {
	return c.Op == lin.OpAdmin && slices.Contains(kinds, c.Kind)
}

func (c *call) inRoom(kinds ...string) bool {
	return c.Op == lin.OpRoom && slices.Contains(kinds, c.Kind)
}

func (c *call) isSend() bool { return c.Op == lin.OpSend || c.inRoom(lin.RoomSend) }

func (c *call) isPage() bool {
	return c.Op == lin.OpHistory || c.inRoom(lin.RoomMessages, lin.RoomThread, lin.RoomWithoutReplies)
}

// recording holds the calls of a history that got a response or may have taken effect.
type recording struct {
	calls         []*call // in order of start time
	faults        []lin.Event
	end           int64 // a time after every response
	hasEndEvent   bool  // the end event is present and its line count is correct
	hasAllClients bool  // the history declares that every client was recorded
}

// readCalls pairs calls with their responses. It ignores feed events and log entries.
func readCalls(h *lin.History) recording {
	var r recording
	byID := map[uint64]*call{}
	for e := range h.All() {
		latest := int64(e.T + h.Meta.Skew) // events within the clock skew are concurrent
		r.end = max(r.end, latest+1)
		switch c := byID[e.ID]; {
		case e.E == lin.Inv && e.Op != lin.OpList && e.Op != lin.OpVoid:
			byID[e.ID] = &call{Event: e, from: int64(e.T)}
			r.calls = append(r.calls, byID[e.ID])
		case e.E == lin.Phase:
			r.hasAllClients = r.hasAllClients || e.Name == lin.PhaseWhole || e.Name == lin.PhaseDrained
		case e.E == lin.Fault:
			r.faults = append(r.faults, e)
		case e.E == lin.End:
			r.hasEndEvent = e.Lines == uint64(h.Len())
		case c == nil:
		case e.E == lin.Fail, e.Never:
			delete(byID, e.ID)
		case e.E == lin.OK, e.E == lin.Err, e.E == lin.Resolved:
			c.answer = e
			c.to = latest
		}
	}
	r.calls = slices.DeleteFunc(r.calls, func(c *call) bool { return byID[c.ID] == nil || (c.unknown() && c.IsRead()) })
	r.calls = mergeRetriedPosts(r.calls)
	return r
}

// mergeRetriedPosts merges the webhook or bot posts that share a token and idempotency key into one call, which lasts
// until the first response. A post that received a different sequence number remains a separate call, because servers
// forget old keys.
func mergeRetriedPosts(calls []*call) []*call {
	type key struct {
		token  string
		number uint64
	}
	firsts := map[key]*call{}
	return slices.DeleteFunc(calls, func(c *call) bool {
		if !strings.HasPrefix(c.Dev, lin.TokenPrefix) || c.refused() {
			return false
		}
		switch first := firsts[key{c.Dev, c.Dseq}]; {
		case first == nil, first.ok() && c.ok() && first.answer.Seq != c.answer.Seq:
			firsts[key{c.Dev, c.Dseq}] = c
			return false
		case c.ok() && (first.unknown() || c.to < first.to):
			first.answer = c.answer
			first.to = c.to
		}
		return true
	})
}
