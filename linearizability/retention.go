package linearizability

import (
	"cmp"
	"math"
	"sort"
	"time"
)

// The specification of retention, written from core/chat/rules/erasure.md. The leader erases old messages unasked, so
// no call stands for that. The specification learns of it from the first answer that shows it, and then demands a
// cause: a retention that was in force when the message may have been as old as that. From then on the message must
// stay away. How soon it goes is not judged.

// More kinds of OpAdmin.
const (
	AdminRetention     = "retention"      // Seconds, for the cluster; 0: it keeps everything
	AdminRoomRetention = "room-retention" // Room Seconds; 0: as the cluster
	AdminKeepForever   = "keep-forever"   // Room
	AdminAgeByDate     = "age-by-date"    // imported messages may be of any age, because a history lacks their dates
	AdminAgeFromImport = "age-from-import"
)

const (
	maxRetentionSec = 36_500 * 24 * 60 * 60
	keepForever     = math.MaxUint64 // as the retention of a room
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
	case !found && !r.deleted && sp.rooms.began[st.roomID] == nil: // it may be the warningRoom
		return outcome{code: st.code()}
	case !found || r.isDirect() || r.isGroup():
		return outcome{code: codeNoSuchRoom}
	}
	r.endRetention(s, st)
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
			r.endRetention(s, st)
			s.setRoom(r)
		}
		for _, last := range s.convs {
			if last != nil {
				r := sp.direct(s, last.author, last.other)
				r.endRetention(s, st)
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

// endRetention notes which messages the retention may have erased unseen, before a step changes it.
func (r *room) endRetention(s *state, st *step) {
	for m := r.last; r.retentionIn(s) != 0 && m.count() > r.overdue; m = m.prev {
		if r.isOld(s, m, st.latest()) {
			r.overdue = m.count()
		}
	}
}

// retentionIn is the retention in force, in seconds. 0: none is.
func (r *room) retentionIn(s *state) uint64 {
	if r.retention == keepForever {
		return 0
	}
	return cmp.Or(r.retention, s.settings.retention)
}

// isOld says that a retention is in force, and that a message may have reached that age.
func (r *room) isOld(s *state, m *message, by instant) bool {
	seconds := r.retentionIn(s)
	return seconds != 0 &&
		((s.settings.importsByDate && m.op.importsMessage()) ||
			m.op.in.mayHavePassed(seconds, instant{m.op.call, m.pos}, by))
}

// mayBeExpired says whether retention may have erased the messages up to seq.
func (r *room) mayBeExpired(s *state, seq uint64, by instant) bool {
	return 0 < seq && seq <= r.last.count() && (seq <= max(r.erased, r.overdue) || r.isOld(s, r.last.at(seq), by))
}

// expireThrough lets the messages up to seq expire before a step, and says whether they can have.
func (sp *spec) expireThrough(s *state, st *step, r *room, seq uint64) bool {
	if !sp.rooms.expires || !r.mayBeExpired(s, seq, st.latest()) {
		return false
	}
	r.erased = max(r.erased, seq)
	s.setRoom(*r)
	return true
}

// noteExpired lets those messages expire that the answer to a member's step shows to be gone, if they can have.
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

// firstFits compares the first number in an answer. Older clients record none, and their servers erase nothing.
func (r *room) firstFits(m member, first uint64) bool {
	return first == r.hidden(m)+1 || (first == 0 && r.erased <= r.beforeJoin(m))
}

// An instant is a time on the recorder's clock, and a position if one is known.
type instant struct{ t, pos uint64 }

// latest is the last instant at which a step can have taken effect.
func (st *step) latest() instant { return instant{st.ret, st.at} }

// mayHavePassed says whether so many seconds of cluster time may lie between two instants. The recorder's clock can
// tell if it counts time, and the log's dump if it has times.
func (r *record) mayHavePassed(seconds uint64, from, to instant) bool {
	least := seconds * uint64(time.Second) / 100 * (100 - clockErrorPercent)
	if r.meta.Clock == ClockMono && to.t < from.t+least {
		return false
	}
	next := sort.Search(len(r.times), func(i int) bool { return r.times[i].pos >= to.pos })
	return to.pos == 0 || next == len(r.times) || r.times[next].ms >= r.timeAt(from.pos)+1000*seconds
}
