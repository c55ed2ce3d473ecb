package replica

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/raft"
)

// erasure is a replica's in-memory state for erasing data. None of it is persisted. Its slices are never modified in
// place, so a shallow copy is a valid clone.
type erasure struct {
	expirer // on the leader, erases messages that are past their retention
	sweeper // on the leader, deletes the rows of erased messages
	purging // on every replica, removes leftover bytes from the log and files

	invitationExpirer // on the leader, erases the addresses of expired invitations
}

// applied updates the erasure state after an entry is applied.
func (e *erasure) applied(m *Machine, out *Output) {
	// Save each sweep step immediately. A single batch with half a second's steps would block the log for too long.
	if m.outcome.Swept {
		m.storeNow()
	}
	if m.outcome.RetentionChanged {
		e.expirer.nextSurveyAt = 0
	}
	notifyFeedsOfErasure(m, out)
}

// installed restarts the purge after a snapshot is installed.
func (e *erasure) installed() { e.purging = purging{inFlight: e.purging.inFlight} }

func (e *erasure) addUsage(u *Usages, l *Limits) {
	u.Add("conversations in a search for expired messages", len(e.survey.searches), l.ExpiryProbes)
}

func (e *erasure) readers() (sweeper, expirer reader) { return &e.sweeper, &e.expirer }

// summary describes the state for Machine.Hash. It is empty if nothing was ever erased and no retention period is set.
func (e *erasure) summary(m *Machine) string {
	x := &e.expirer
	w := &e.sweeper
	if m.chat.Erasure().LastIndex() == 0 && (x.nextSurveyAt == 0 || x.nextSurveyAt == never) {
		return ""
	}
	return fmt.Sprint(e.purging, m.store.compacted, x.survey, x.read.id, x.proposedIndex, x.nextSurveyAt, w.batch, w.read.id,
		w.proposedIndex, w.nextAt, w.lastSkipped)
}

// ListErased asks what was erased in bulk after a log position, so that a device can delete its cached copies. The
// position of the response is the After of the next query. Bulk erasures are not delivered as events, so a device that
// was offline for months needs only one short response.
type ListErased struct{ After raft.Index }

// ErasedList is the response to ListErased.
type ErasedList struct {
	chat.Erasures
	RetentionSec int64 // the cluster's retention period, or 0 if there is none
	// UnsendAlways is true if the cluster's settings let authors delete their messages at any age.
	UnsendAlways bool
}

func (ListErased) price(*Machine) (messages, bytes int) { return 0, maxListingBytes }

func (q ListErased) answer(m *Machine, a asking) {
	// Charge the caller's read quota in proportion to the number of erasures, because the query scans them all.
	m.shares.chargeRead(m, a.fetch.place, time.Duration(m.chat.Erasure().ErasedConversationCount()/8)*costOfName)
	m.respondWithList(a, Reply{Erased: &ErasedList{m.chat.Erasure().Erasures(a.uid, uint64(q.After)),
		m.chat.Erasure().RetentionSec(),
		m.chat.Settings().UnsendAlways}})
}

// notifyFeedsOfErasure notifies live event feeds if the last applied entry may have changed the result of ListErased or
// a retention period.
func notifyFeedsOfErasure(m *Machine, out *Output) {
	for i := 0; m.outcome.ErasedChanged && i < len(m.feeds.subs); i++ {
		if s := &m.feeds.subs[i]; s.live {
			out.Pushes = append(out.Pushes, Push{Conn: s.conn, Sub: s.client, Pos: m.pos(m.applied), Erased: true})
		}
	}
}

// invitationExpirer is the leader's background task to erase the addresses of expired invitations. Any entry erases
// them, so it has work only in an idle cluster.
type invitationExpirer struct {
	retryAt time.Duration // the earliest time for another proposal
}

func (e *invitationExpirer) expireInvitations(m *Machine, out *Output) {
	if m.now >= e.invitationsDeadline(m) {
		e.retryAt = m.now + proposalRetryDelay
		proposeBackgroundStep(m, chat.Mailed{}, out)
	}
}

func (e *invitationExpirer) invitationsDeadline(m *Machine) time.Duration {
	expires, ok := m.chat.Mail().NextInvitationExpiry()
	if !ok || !m.decides() {
		return never
	}
	return max(m.now+time.Duration(expires-m.clusterNow(m.now)), m.now, e.retryAt)
}
