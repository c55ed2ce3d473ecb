package linearizability

import (
	"cmp"
	"math"
)

// Servers compute read marks by one of two rules, depending on the feature level. Histories don't record the level, so
// the model tracks both rules and accepts either.
//
// The rules differ when a member moves the mark back before their own messages whose sequence numbers the servers no
// longer keep. Below level 7 (the "kept" rule), those messages count as unread, and the member's next message advances
// the mark. From level 7 on (the "counted" rule), they don't count as unread, and the mark stays in place.

const (
	// keptOwn is how many sequence numbers of a member's own messages the servers keep, counting only messages sent
	// since the member joined.
	keptOwn = 32
	// maxCounted limits how far back servers count. A mark that is moved back before more of the member's own messages
	// than keptOwn may stop this many messages from the end.
	maxCounted = 10_000
)

func (x *roomStep) keptOwn() int {
	return int(min(cmp.Or(x.st.in.meta.KeptOwn, keptOwn), math.MaxInt32))
}

func (x *roomStep) mark() {
	ans := x.st.ans.Seq
	last := x.room.last.count()
	to := min(max(x.st.seq, x.room.minReadMark(x.me)), last)
	if x.st.ok() && to < ans && ans+cmp.Or(x.st.in.meta.Counted, maxCounted) <= last {
		to = ans
	}
	from := func(was uint64) uint64 {
		if x.st.verb == RoomMarkUnread {
			return min(was, to)
		}
		return max(was, to)
	}
	kept, _ := x.readMarkBelowLevel7()
	counted, _ := x.readMarkFromLevel7()
	x.seq = from(kept)
	if from(counted) != x.seq && (x.st.unknown() || ans != x.seq) {
		x.seq = from(counted)
		x.sp.imprecise = x.sp.imprecise || x.st.unknown()
	}
	x.me.setMark(x.seq)
	own := x.recentOwnMessages()
	if len(own) > x.keptOwn() {
		x.me.ownSeqAtMark = own[0]
	}
	x.me.hasUnkeptOwn = x.countOwnMessages() > uint64(min(len(own), x.keptOwn()))
	x.room.put(x.me)
}

// setMark moves the member's read marker to seq, under both the old rule (below feature level 7) and the new one.
func (m *member) setMark(seq uint64) {
	m.mark = seq
	m.ownSeqAtMark = 0
	m.advancedKept = 0
	m.advancedCounted = 0
	m.hasUnkeptOwn = false
}

// advanceMarkIfRead moves a member's read marker past the room's next message if the member has no unread messages. It
// does so separately for the old rule (below feature level 7) and the new one.
func (r *room) advanceMarkIfRead(st *step, m member) {
	x := roomStep{st: st, room: *r, me: m}
	next := r.last.count() + 1
	_, unreadKept := x.readMarkBelowLevel7()
	_, unreadCounted := x.readMarkFromLevel7()
	switch {
	case unreadKept == 0 && unreadCounted == 0:
		m.setMark(next)
	case unreadKept == 0:
		m.advancedKept = next
	case unreadCounted == 0:
		m.advancedCounted = next
	default:
		return
	}
	r.put(m)
}

// readMark returns the caller's read mark and unread count, using the rule that explains the recorded response.
func (x *roomStep) readMark() (mark, unread uint64) {
	mark, unread = x.readMarkBelowLevel7()
	if x.me.hasUnkeptOwn && (mark != x.st.ans.Seq || unread != x.st.ans.Unread) {
		return x.readMarkFromLevel7()
	}
	return mark, unread
}

// readMarkFromLevel7 returns the caller's read marker and unread count as servers compute them from feature level 7 on.
func (x *roomStep) readMarkFromLevel7() (mark, unread uint64) {
	if !x.me.hasUnkeptOwn {
		return x.readMarkBelowLevel7()
	}
	if x.me.advancedCounted == 0 {
		return x.me.mark, x.room.last.count() - x.me.mark - x.countOwnMessages()
	}
	passed := *x // none of the member's own messages remained to be counted
	passed.me.setMark(x.me.advancedCounted)
	return passed.readMarkBelowLevel7()
}

// readMarkBelowLevel7 returns the caller's read marker and unread count as servers compute them below feature level 7,
// where they remember only the member's last keptOwn messages. Each of the member's messages advances the marker to the
// message that the member sent keptOwn messages earlier.
func (x *roomStep) readMarkBelowLevel7() (mark, unread uint64) {
	mark = max(x.me.mark, x.me.advancedKept)
	own := x.recentOwnMessages()
	if len(own) > x.keptOwn() && own[0] > x.me.ownSeqAtMark {
		mark = own[x.keptOwn()]
	}
	return mark, x.room.last.count() - mark - uint64(min(len(own), x.keptOwn()))
}

// recentOwnMessages returns the sequence numbers of the caller's messages after both the read mark and the join, newest
// first. It returns at most keptOwn+1.
func (x *roomStep) recentOwnMessages() (list []uint64) {
	for m := x.room.last; m.count() > max(x.me.mark, x.me.advancedKept, x.me.joined) &&
		len(list) <= x.keptOwn(); m = m.prev {
		if m.signer() == x.me.account {
			list = append(list, m.count())
		}
	}
	return list
}

// countOwnMessages counts the caller's messages after the read mark.
func (x *roomStep) countOwnMessages() (n uint64) {
	for m := x.room.last; m.count() > x.me.mark; m = m.prev {
		if m.signer() == x.me.account {
			n++
		}
	}
	return n
}
