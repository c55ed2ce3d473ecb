package linearizability

import (
	"fmt"
	"slices"
)

// This file models threads, as specified in docs/internals/rules/conversations.md. A reply is a message in its conversation
// that refers to a root message. For reactions, pins, follows and thread read marks, the model checks only who may send
// the command for which message.

const (
	codeIsReply          = "E_IS_REPLY"
	codeBadEmoji         = "E_BAD_EMOJI"
	codeTooManyReactions = "E_TOO_MANY_REACTIONS"
)

// inThread returns the suffix that names the thread in the description of a send, or "".
func (c roomCall) inThread() string {
	if c.root == 0 {
		return ""
	}
	return fmt.Sprintf(", in thread %d", c.root)
}

// placement describes where a message is shown. The zero value is a message that is not a reply.
type placement struct {
	root uint64 // sequence number of the thread's first message
	both bool   // the reply is also shown in the main conversation
}

func (p placement) number() uint64 { return p.root<<1 | uint64(bit(p.both)) }

func (r *Row) placement() placement { return placement{r.Root, r.Both} }

func (c roomCall) readsFilteredPage() bool {
	return c.verb == RoomThread || c.verb == RoomWithoutReplies
}
func (c roomCall) reacts() bool  { return c.is(RoomReact, RoomUnreact) }
func (c roomCall) follows() bool { return c.is(RoomFollow, RoomUnfollow, RoomMarkThread) }

// changesMetadata reports whether the command changes only a message's reactions, pin, followers or thread read mark,
// none of which appear in recorded responses.
func (c roomCall) changesMetadata() bool {
	return c.reacts() || c.follows() || c.is(RoomPin, RoomUnpin)
}

// replies reports whether an OpSend or RoomSend is a reply in a thread.
func (c roomCall) replies() bool { return c.root != 0 && c.is("", RoomSend) }

// has reports whether message seq exists and the member may read it.
func (r *room) has(m member, seq uint64) bool { return r.hidden(m) < seq && seq <= r.last.count() }

// refuseRoot validates the root message of the call's thread, and returns an error code or "".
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

// reply applies a member's RoomSend to a thread.
func (x *roomStep) reply() string {
	switch code := x.room.refuseRoot(x.me, x.st); {
	case code != "":
		return code
	case x.nameAndIDDiffer():
		return codeNoSuchRoom
	case x.s.isTooLarge(x.st):
		return codeTooLarge
	case x.needsOwner() && !x.isManager:
		return codeNotAllowed
	}
	x.postMessage()
	return ""
}

// changeMetadata applies a command that changes a message's reactions, pin, followers or thread read marker. The model
// does not check emoji or reaction limits, so it accepts both of those rejections.
func (x *roomStep) changeMetadata() string {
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
	case !x.room.isActive(x.s):
		return codeNoSuchRoom
	case x.hasBlockedPartner():
		return codeBlocked
	case x.room.hasNoText(x.s, x.room.last.at(st.seq)):
		return codeUnsent
	case st.reacts() && (st.code() == codeBadEmoji || st.code() == codeTooManyReactions):
		return st.code()
	}
	return ""
}

// filteredPage returns up to most messages for a RoomThread or RoomWithoutReplies read, in ascending order, and reports
// whether there are more in the read's direction. The result excludes the thread's root.
func (x *roomStep) filteredPage(most int) (page []*message, more bool) {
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

// visibleRoot returns the message that precedes the replies in a thread page: the root, if the caller may read it.
func (x *roomStep) visibleRoot() []*message {
	if !x.room.has(x.me, x.st.root) {
		return nil
	}
	return []*message{x.room.last.at(x.st.root)}
}

// filteredPageFits reports whether the recorded response to a RoomThread or RoomWithoutReplies read matches the model.
func (x *roomStep) filteredPageFits() bool {
	st := x.st
	root := x.visibleRoot()
	n := max(len(st.ans.Rows)-len(root), 0)
	page, more := x.filteredPage(n)
	page = append(root, page...)
	switch {
	case st.ans.Last != x.room.last.count(), len(page) != len(st.ans.Rows), st.Limit > 0 && uint64(n) > st.Limit,
		more && (n == 0 || !fullPage(uint64(n), st.Limit, st.in.rowsPerPage())):
		return false
	case more != st.ans.More && (st.ans.More || !x.sp.mayBeBelowLevel7(st)):
		// A server without thread support never sets More.
		return false
	}
	for i, m := range page {
		if st.ans.Rows[i].placement() != m.op.placement || !x.sp.rowFits(x.s, st, &x.room, m, i) {
			return false
		}
	}
	return true
}

// expectedFilteredPage returns the rows that a correct response to a RoomThread or RoomWithoutReplies read starts with.
func (x *roomStep) expectedFilteredPage() (rows []Row, more bool) {
	most := x.st.in.rowsPerPage()
	if x.st.Limit != 0 {
		most = min(most, x.st.Limit)
	}
	page, more := x.filteredPage(int(most))
	for _, m := range append(x.visibleRoot(), page...) {
		rows = append(rows, rowExpected(x.s, &x.room, m))
	}
	return rows, more
}
