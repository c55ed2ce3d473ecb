package linearizability

import (
	"cmp"
	"math"
)

// Read marks have two rules, and no history says which feature level was in force. They differ for a mark that was put
// before own messages whose numbers the servers do not keep. Below level 7 those count as unread, and the next own
// message moves the mark. From level 7 on they do not count, and the mark stays.

const (
	keptOwn    = 32     // the servers keep the numbers of so many own messages since the join
	maxCounted = 10_000 // a mark that is put before more own messages may stop so far from the end
)

func (x *roomStep) keptOwn() int {
	return int(min(cmp.Or(x.st.in.meta.KeptOwn, keptOwn), math.MaxInt32))
}

func (x *roomStep) mark() {
	ans := x.st.ans.Seq
	last := x.room.last.count()
	to := min(max(x.st.seq, x.room.leastMark(x.me)), last)
	if x.st.ok() && to < ans && ans+cmp.Or(x.st.in.meta.Counted, maxCounted) <= last {
		to = ans
	}
	from := func(was uint64) uint64 {
		if x.st.verb == RoomMarkUnread {
			return min(was, to)
		}
		return max(was, to)
	}
	kept, _ := x.keptMark()
	counted, _ := x.countedMark()
	x.seq = from(kept)
	if from(counted) != x.seq && (x.st.unknown() || ans != x.seq) {
		x.seq = from(counted)
		x.sp.imprecise = x.sp.imprecise || x.st.unknown()
	}
	x.me.setMark(x.seq)
	own := x.own()
	if len(own) > x.keptOwn() {
		x.me.marked = own[0]
	}
	x.me.counted = x.allOwn() > uint64(min(len(own), x.keptOwn()))
	x.room.put(x.me)
}

// setMark puts the mark to one place by both rules.
func (m *member) setMark(seq uint64) {
	m.mark = seq
	m.marked = 0
	m.passedKept = 0
	m.passedCounted = 0
	m.counted = false
}

// passNext moves a member's mark past the message that comes next, by each rule that finds nothing unread.
func (r *room) passNext(st *step, m member) {
	x := roomStep{st: st, room: *r, me: m}
	next := r.last.count() + 1
	_, unreadKept := x.keptMark()
	_, unreadCounted := x.countedMark()
	switch {
	case unreadKept == 0 && unreadCounted == 0:
		m.setMark(next)
	case unreadKept == 0:
		m.passedKept = next
	case unreadCounted == 0:
		m.passedCounted = next
	default:
		return
	}
	r.put(m)
}

// readMark returns the caller's mark and counts the unread, by the rule that explains the answer.
func (x *roomStep) readMark() (mark, unread uint64) {
	mark, unread = x.keptMark()
	if x.me.counted && (mark != x.st.ans.Seq || unread != x.st.ans.Unread) {
		return x.countedMark()
	}
	return mark, unread
}

// countedMark is readMark by the rule of level 7.
func (x *roomStep) countedMark() (mark, unread uint64) {
	if !x.me.counted {
		return x.keptMark()
	}
	if x.me.passedCounted == 0 {
		return x.me.mark, x.room.last.count() - x.me.mark - x.allOwn()
	}
	passed := *x // no own message was left to count
	passed.me.setMark(x.me.passedCounted)
	return passed.keptMark()
}

// keptMark is readMark by the kept numbers alone. Each own message moves the mark to the own one keptOwn before it.
func (x *roomStep) keptMark() (mark, unread uint64) {
	mark = max(x.me.mark, x.me.passedKept)
	own := x.own()
	if len(own) > x.keptOwn() && own[0] > x.me.marked {
		mark = own[x.keptOwn()]
	}
	return mark, x.room.last.count() - mark - uint64(min(len(own), x.keptOwn()))
}

// own lists the caller's messages behind the mark and the join, newest first, up to one more than keptOwn.
func (x *roomStep) own() (list []uint64) {
	for m := x.room.last; m.count() > max(x.me.mark, x.me.passedKept, x.me.joined) &&
		len(list) <= x.keptOwn(); m = m.prev {
		if m.signer() == x.me.account {
			list = append(list, m.count())
		}
	}
	return list
}

// allOwn counts the caller's messages behind the mark.
func (x *roomStep) allOwn() (n uint64) {
	for m := x.room.last; m.count() > x.me.mark; m = m.prev {
		if m.signer() == x.me.account {
			n++
		}
	}
	return n
}
