package linearizability

import (
	"cmp"
	"math"
)

// Read marks have two rules, and no history says which feature level was in force. They differ for a mark that was put before own
// messages whose numbers the servers do not keep. Below level 7 those count as unread, and the next own message moves the mark.
// From level 7 on they do not count, and the mark stays.

const (
	keptOwn    = 32     // the servers keep the numbers of so many own messages since the join
	maxCounted = 10_000 // a mark that is put before more own messages may stop so far from the end
)

func (x *roomStep) keptOwn() int {
	return int(min(cmp.Or(x.st.in.meta.KeptOwn, keptOwn), math.MaxInt32))
}

func (x *roomStep) mark() {
	ans, last := x.st.ans.Seq, x.room.last.count()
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
	was, _ := x.keptMark()
	if x.seq = from(was); x.me.counted && from(x.me.mark) != x.seq && (x.st.unknown() || ans != x.seq) {
		x.seq, x.sp.imprecise = from(x.me.mark), x.sp.imprecise || x.st.unknown()
	}
	x.me.mark, x.me.marked, x.me.passed = x.seq, 0, 0
	own := x.own()
	if len(own) > x.keptOwn() {
		x.me.marked = own[0]
	}
	x.me.counted = x.allOwn() > uint64(min(len(own), x.keptOwn()))
	x.room.put(x.me)
}

// passNext moves a member's mark past the message that comes next, if nothing is unread. Where only the kept numbers say so,
// the mark stays by the other rule.
func (r *room) passNext(st *step, m member) {
	x, last := roomStep{st: st, room: *r, me: m}, r.last.count()
	_, unread := x.keptMark()
	switch {
	case !m.counted && unread == 0, m.counted && m.mark+x.allOwn() == last:
		m.mark, m.marked, m.passed, m.counted = last+1, 0, 0, false
	case unread == 0:
		m.passed = last + 1
	default:
		return
	}
	r.put(m)
}

// readMark returns the caller's mark and counts the unread, by the rule that explains the answer.
func (x *roomStep) readMark() (mark, unread uint64) {
	mark, unread = x.keptMark()
	if x.me.counted && (mark != x.st.ans.Seq || unread != x.st.ans.Unread) {
		return x.me.mark, x.room.last.count() - x.me.mark - x.allOwn()
	}
	return mark, unread
}

// keptMark is readMark by the kept numbers alone. Each own message moves the mark to the own one keptOwn before it.
func (x *roomStep) keptMark() (mark, unread uint64) {
	mark, own := max(x.me.mark, x.me.passed), x.own()
	if len(own) > x.keptOwn() && own[0] > x.me.marked {
		mark = own[x.keptOwn()]
	}
	return mark, x.room.last.count() - mark - uint64(min(len(own), x.keptOwn()))
}

// own lists the caller's messages behind the mark and the join, newest first, up to one more than keptOwn.
func (x *roomStep) own() (list []uint64) {
	for m := x.room.last; m.count() > max(x.me.mark, x.me.passed, x.me.joined) && len(list) <= x.keptOwn(); m = m.prev {
		if m.author == x.me.account {
			list = append(list, m.count())
		}
	}
	return list
}

// allOwn counts the caller's messages behind the mark.
func (x *roomStep) allOwn() (n uint64) {
	for m := x.room.last; m.count() > x.me.mark; m = m.prev {
		if m.author == x.me.account {
			n++
		}
	}
	return n
}
