package linearizability

import (
	"fmt"
	"slices"
)

// The specification of threads, written from core/chat/rules/conversations.md. A reply is a message of its conversation
// that names a root. Of reactions, pins, following and the marks of threads it knows only who may give them for which
// message.

const (
	codeIsReply          = "E_IS_REPLY"
	codeBadEmoji         = "E_BAD_EMOJI"
	codeTooManyReactions = "E_TOO_MANY_REACTIONS"
)

// inThread ends a sentence about a send.
func (c roomCall) inThread() string {
	if c.root == 0 {
		return ""
	}
	return fmt.Sprintf(", in thread %d", c.root)
}

// A placement says where a message is shown. The zero placement is that of a message which is no reply.
type placement struct {
	root uint64 // the first message of its thread
	both bool   // it is shown in the conversation too
}

func (p placement) number() uint64 { return p.root<<1 | uint64(bit(p.both)) }

func (r *Row) placement() placement { return placement{r.Root, r.Both} }

func (c roomCall) hasGaps() bool { return c.verb == RoomThread || c.verb == RoomWithoutReplies }
func (c roomCall) reacts() bool  { return c.is(RoomReact, RoomUnreact) }
func (c roomCall) follows() bool { return c.is(RoomFollow, RoomUnfollow, RoomMarkThread) }

// attaches says that a command changes only what is attached to a message, which no recorded answer shows.
func (c roomCall) attaches() bool { return c.reacts() || c.follows() || c.is(RoomPin, RoomUnpin) }

// replies says that an OpSend or a RoomSend goes into a thread.
func (c roomCall) replies() bool { return c.root != 0 && c.is("", RoomSend) }

// has says that there is a message seq, and that the member may read it.
func (r *room) has(m member, seq uint64) bool { return r.hidden(m) < seq && seq <= r.last.count() }

// refuseRoot checks the message with which a call's thread begins.
func (r *room) refuseRoot(m member, st *step) string {
	if !r.has(m, st.root) {
		return codeNoSuchMessage
	}
	switch root := r.last.at(st.root).op.root; {
	case root == 0:
		return ""
	case st.code() == codeIsReply && st.ans.Seq != 0 && st.ans.Seq != root:
		return codeIsReply + " with another root"
	}
	return codeIsReply
}

// reply executes a member's RoomSend into a thread.
func (x *roomStep) reply() string {
	switch code := x.room.refuseRoot(x.me, x.st); {
	case code != "":
		return code
	case x.meansAnother():
		return codeNoSuchRoom
	case x.s.isTooLarge(x.st):
		return codeTooLarge
	case x.needsOwner() && !x.manager:
		return codeNotAllowed
	}
	x.say()
	return ""
}

// attach executes a command that attaches. Emoji and their limits are outside the specification, so both refusals fit.
func (x *roomStep) attach() string {
	st := x.st
	if st.follows() {
		x.seq = st.root
		if st.verb == RoomMarkThread {
			x.seq = st.ans.Seq
		}
		return x.room.refuseRoot(x.me, st)
	}
	x.seq = st.seq
	switch {
	case !x.room.has(x.me, st.seq):
		return codeNoSuchMessage
	case !x.room.isLive(x.s):
		return codeNoSuchRoom
	case x.blocksPartner():
		return codeBlocked
	case x.room.hasNoText(x.s, x.room.last.at(st.seq)):
		return codeUnsent
	case st.reacts() && (st.code() == codeBadEmoji || st.code() == codeTooManyReactions):
		return st.code()
	}
	return ""
}

// pageWithGaps gives up to most messages of a read that hasGaps, in order, and says whether there are more in its
// direction. The root of a thread is not among them.
func (x *roomStep) pageWithGaps(most int) (page []*message, more bool) {
	st := x.st
	last := x.room.last
	after := max(x.room.hidden(x.me), st.root)
	to := last.count()
	backwards := st.before != 0
	if backwards {
		to = min(to, st.before-1)
	} else {
		after = max(after, st.After)
	}
	for i := uint64(0); after+i < to && !more; i++ {
		m := last.at(after + 1 + i)
		if backwards {
			m = last.at(to - i)
		}
		switch {
		case m.op.root != st.root && !(st.verb == RoomWithoutReplies && m.op.both):
		case len(page) == most:
			more = true
		default:
			page = append(page, m)
		}
	}
	if backwards {
		slices.Reverse(page)
	}
	return page, more
}

// shownRoot is what stands before the replies of a page: the root, if the caller may read it.
func (x *roomStep) shownRoot() []*message {
	if !x.room.has(x.me, x.st.root) {
		return nil
	}
	return []*message{x.room.last.at(x.st.root)}
}

// gapsFit compares a page with gaps with the recorded one.
func (x *roomStep) gapsFit() bool {
	st := x.st
	root := x.shownRoot()
	n := max(len(st.ans.Rows)-len(root), 0)
	page, more := x.pageWithGaps(n)
	page = append(root, page...)
	switch {
	case st.ans.Last != x.room.last.count(), len(page) != len(st.ans.Rows), st.Limit > 0 && uint64(n) > st.Limit,
		more && (n == 0 || !fullPage(uint64(n), st.Limit, st.in.rowsPerPage())):
		return false
	case more != st.ans.More && (st.ans.More || !x.sp.mayBeOlder(st)):
		// a server without threads never says that a page goes on
		return false
	}
	for i, m := range page {
		if st.ans.Rows[i].placement() != m.op.placement || !x.sp.rowFits(x.s, st, &x.room, m, i) {
			return false
		}
	}
	return true
}

// gapsExpected is the beginning of the right page.
func (x *roomStep) gapsExpected() (rows []Row, more bool) {
	most := x.st.in.rowsPerPage()
	if x.st.Limit != 0 {
		most = min(most, x.st.Limit)
	}
	page, more := x.pageWithGaps(int(most))
	for _, m := range append(x.shownRoot(), page...) {
		rows = append(rows, rowExpected(x.s, &x.room, m))
	}
	return rows, more
}
