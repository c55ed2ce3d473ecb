package replica

import (
	"fmt"
)

// erasure is all that a replica remembers of erasing. None of it is stored, and no list in it is changed in place, so a
// copy is a clone.
type erasure struct {
	expirer // the leader erases the messages that are too old
	sweeper // the leader deletes the rows of what is erased
	purging // each replica removes what is left in its own files
}

// applied follows the entry just applied.
func (e *erasure) applied(m *Machine, out *Output) {
	if m.outcome.Swept { // in one batch with all others of half a second, steps would hold up the log for too long
		m.storeNow()
	}
	if m.outcome.RetentionChanged {
		e.expirer.lookAt = 0
	}
	pushErased(m, out)
}

// installed has the purge begin anew after a snapshot.
func (e *erasure) installed() { e.purging = purging{out: e.purging.out} }

func (e *erasure) readers() (sweeper, expirer reader) { return &e.sweeper, &e.expirer }

// summary is for Machine.Hash. It is empty as long as there is neither an erasure nor a retention.
func (e *erasure) summary(m *Machine) string {
	x := &e.expirer
	w := &e.sweeper
	if m.chat.LastErasure() == 0 && (x.lookAt == 0 || x.lookAt == never) {
		return ""
	}
	return fmt.Sprint(e.purging, m.store.compacted, x.survey, x.read.id, x.entry, x.lookAt, w.piece, w.read.id,
		w.entry, w.nextAt, w.walked)
}
