package linearizability

import (
	"cmp"
	"math"
	"sort"
	"time"
)

// This file models retention, as specified in docs/internals/rules/erasure.md. The leader erases old messages automatically,
// so no call represents their expiry. The model learns that a message expired from the first response that shows it,
// and then requires a cause: a retention period that applied at a time when the message could have been that old. After
// that, the message must never reappear. The model does not check how soon a message expires.

// Kinds of OpAdmin for retention.
const (
	AdminRetention     = "retention"      // sets the cluster's retention to Seconds; 0 keeps everything
	AdminRoomRetention = "room-retention" // sets Room's retention to Seconds; 0 uses the cluster's
	AdminKeepForever   = "keep-forever"   // exempts Room from retention
	// AdminAgeByDate makes imported messages age from their original dates. Histories don't record those dates, so the
	// model then assumes that such a message may be of any age.
	AdminAgeByDate     = "age-by-date"
	AdminAgeFromImport = "age-from-import"
)

const (
	maxRetentionSec = 36_500 * 24 * 60 * 60
	keepForever     = math.MaxUint64 // value of room.retention for a room that is exempt
)

func (o *operation) setsRetention() bool {
	return o.isKind(AdminRetention, AdminRoomRetention, AdminKeepForever, AdminAgeByDate, AdminAgeFromImport)
}

func (sp *spec) setRetention(s *state, st *step) outcome {
	if st.seconds > maxRetentionSec {
		return outcome{code: "E_BAD_RETENTION"}
	}
	if st.isKind(AdminRetention, AdminAgeByDate, AdminAgeFromImport) {
		sp.setClusterRetention(s, st)
		return outcome{}
	}
	r, found := sp.byID(s, st)
	switch {
	case !found && !r.deleted && sp.rooms.began[st.roomID] == nil: // the room may be #parley, which is not modelled
		return outcome{code: st.code()}
	case !found || r.isDirect() || r.isGroup():
		return outcome{code: codeNoSuchRoom}
	}
	r.recordPossiblyExpired(s, st)
	r.id = st.roomID
	r.retention = st.seconds
	if st.adminKind() == AdminKeepForever {
		r.retention = keepForever
	}
	s.setRoom(r)
	return outcome{}
}

func (sp *spec) setClusterRetention(s *state, st *step) {
	next := s.settings
	if next.retention != 0 || next.importsByDate {
		for r := range s.eachRoom {
			r.recordPossiblyExpired(s, st)
			s.setRoom(r)
		}
		for _, last := range s.convs {
			if last != nil {
				r := sp.direct(s, last.author, last.other)
				r.recordPossiblyExpired(s, st)
				s.setRoom(r)
			}
		}
	}
	if st.isKind(AdminRetention) {
		next.retention = st.seconds
	} else {
		next.importsByDate = st.isKind(AdminAgeByDate)
	}
	s.setSettings(next)
}

// recordPossiblyExpired updates r.maybeExpired with the messages that the current retention period may have erased
// without any response showing it. Call it before a step changes the retention.
func (r *room) recordPossiblyExpired(s *state, st *step) {
	for m := r.last; r.effectiveRetention(s) != 0 && m.count() > r.maybeExpired; m = m.prev {
		if r.mayExceedRetention(s, m, st.latest()) {
			r.maybeExpired = m.count()
		}
	}
}

// effectiveRetention returns the retention period that applies to the room in seconds, or 0 if there is none.
func (r *room) effectiveRetention(s *state) uint64 {
	if r.retention == keepForever {
		return 0
	}
	return cmp.Or(r.retention, s.settings.retention)
}

// mayExceedRetention reports whether the room has a retention period and message m may have reached that age by the
// given instant.
func (r *room) mayExceedRetention(s *state, m *message, by instant) bool {
	seconds := r.effectiveRetention(s)
	return seconds != 0 &&
		((s.settings.importsByDate && m.op.importsMessage()) ||
			m.op.in.mayHavePassed(seconds, instant{m.op.call, m.pos}, by))
}

// mayBeExpired reports whether retention may have erased the messages up to seq by the given instant.
func (r *room) mayBeExpired(s *state, seq uint64, by instant) bool {
	return 0 < seq && seq <= r.last.count() &&
		(seq <= max(r.erased, r.maybeExpired) || r.mayExceedRetention(s, r.last.at(seq), by))
}

// expireThrough marks the messages up to seq as expired before the step, if they can have expired by then. It reports
// whether they can.
func (sp *spec) expireThrough(s *state, st *step, r *room, seq uint64) bool {
	if !sp.rooms.expires || !r.mayBeExpired(s, seq, st.latest()) {
		return false
	}
	r.erased = max(r.erased, seq)
	s.setRoom(*r)
	return true
}

// noteExpired expires the messages that the response to a member's step shows to be gone, provided that they can have
// expired.
func (sp *spec) noteExpired(s *state, st *step, r *room, m member) {
	gone := uint64(0)
	switch {
	case st.ok():
		gone = max(st.ans.First, 1) - 1
	case st.code() == codeNoSuchMessage:
		gone = cmp.Or(st.root, st.seq)
	}
	if gone > r.hidden(m) {
		sp.expireThrough(s, st, r, gone)
	}
}

// firstFits reports whether first, a response's first readable sequence number, is correct for member m. Older clients
// record 0, and their servers never erase messages.
func (r *room) firstFits(m member, first uint64) bool {
	return first == r.hidden(m)+1 || (first == 0 && r.erased <= r.lastSeqBeforeJoin(m))
}

// instant is a time on the recorder's clock, with a log position if one is known.
type instant struct{ t, pos uint64 }

// latest returns the last instant at which the step can have taken effect.
func (st *step) latest() instant { return instant{st.ret, st.at} }

// mayHavePassed reports whether the given number of seconds of cluster time may have elapsed between two instants. It
// can rule this out by the recorder's clock, if that measures real time, or by the timestamps of recorded log entries.
func (r *record) mayHavePassed(seconds uint64, from, to instant) bool {
	least := seconds * uint64(time.Second) / 100 * (100 - clockErrorPercent)
	if r.meta.Clock == ClockMono && to.t < from.t+least {
		return false
	}
	next := sort.Search(len(r.times), func(i int) bool { return r.times[i].pos >= to.pos })
	return to.pos == 0 || next == len(r.times) || r.times[next].ms >= r.timeAt(from.pos)+1000*seconds
}
