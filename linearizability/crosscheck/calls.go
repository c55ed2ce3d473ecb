package crosscheck

import (
	"slices"
	"strings"

	lin "parley/linearizability"
)

// A call is a line of a history with its answer.
type call struct {
	lin.Event
	answer   lin.Event // zero if the outcome is unknown
	from, to int64     // it has taken effect between these times, if at all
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

// A recording is the calls of a history that may have had an effect, or have an answer.
type recording struct {
	calls  []*call // in the order in which they began
	faults []lin.Event
	end    int64 // later than every answer
	ended  bool  // the history's last line is there, and counts all others
	whole  bool  // the history says that everybody has recorded
}

// readCalls pairs calls and answers. It drops the lines about feeds and about the log.
func readCalls(h *lin.History) recording {
	var r recording
	byID := map[uint64]*call{}
	for e := range h.All() {
		latest := int64(e.T + h.Meta.Skew) // events that are closer than the clocks' skew are concurrent
		r.end = max(r.end, latest+1)
		switch c := byID[e.ID]; {
		case e.E == lin.Inv && e.Op != lin.OpList && e.Op != lin.OpVoid:
			byID[e.ID] = &call{Event: e, from: int64(e.T)}
			r.calls = append(r.calls, byID[e.ID])
		case e.E == lin.Phase:
			r.whole = r.whole || e.Name == lin.PhaseWhole || e.Name == lin.PhaseDrained
		case e.E == lin.Fault:
			r.faults = append(r.faults, e)
		case e.E == lin.End:
			r.ended = e.Lines == uint64(h.Len())
		case c == nil:
		case e.E == lin.Fail, e.Never:
			delete(byID, e.ID)
		case e.E == lin.OK, e.E == lin.Err, e.E == lin.Resolved:
			c.answer = e
			c.to = latest
		}
	}
	r.calls = slices.DeleteFunc(r.calls, func(c *call) bool { return byID[c.ID] == nil || (c.unknown() && c.IsRead()) })
	r.calls = joinRepeatedPosts(r.calls)
	return r
}

// joinRepeatedPosts makes one call of a program's posts with the same key. It lasts until the first answer.
// A post that has got another number stays a call of its own, because servers forget old keys.
func joinRepeatedPosts(calls []*call) []*call {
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
