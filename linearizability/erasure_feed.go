package linearizability

import "slices"

// This file checks erasure in feeds. A push shows its message as it is when the server sends the push, so two pushes of
// the same event may differ.

// Kinds of push that replace a message or an edit after the message and all earlier ones have been erased.
const (
	PushErased     = "erased"      // has Conv and Seq
	PushRoomErased = "room-erased" // has Room and Seq
)

// ReplacedBody is the Body of a push for a message that was edited later, if the recipient may not read the current
// text.
const ReplacedBody = "[This message was edited. Its earlier text is erased.]"

func (e *push) isErased() bool { return e.Kind == PushErased || e.Kind == PushRoomErased }
func (e *push) isEdit() bool   { return e.Kind == PushEdit || e.Kind == PushRoomEdit }

// hasMatchingErasure reports whether a bulk erasure for which like returns true was called by time t and may have
// succeeded.
func (c *feedCheck) hasMatchingErasure(t uint64, like func(*operation) bool) bool {
	return slices.ContainsFunc(c.commands.erasures, func(o *operation) bool { return o.call <= t && like(o) })
}

// mayBeDeleted reports whether the room with the given ID may have been deleted by time t.
func (c *feedCheck) mayBeDeleted(id, t uint64) bool {
	return c.hasMatchingErasure(t, func(o *operation) bool { return o.adminKind() == AdminDeleteRoom && o.roomID == id })
}

// mayBeErased reports whether the account with the given uid may have been erased by time t.
func (c *feedCheck) mayBeErased(uid, t uint64) bool {
	return c.hasMatchingErasure(t, func(o *operation) bool {
		mayEraseItself := o.erase && (c.deviceUID[o.device] == uid || c.deviceUID[o.device] == 0)
		return mayEraseItself || (o.adminKind() == AdminErase && o.uid == uid)
	})
}

// isTextWithheld reports whether a push omits the author's text because the recipient may not read it or the author may
// have been erased, rather than because of the edit that the push may announce.
func (w *follower) isTextWithheld(f *feed, e *push) bool {
	return e.Edited && (f.body(e) == ReplacedBody || (e.body == 0 && w.mayBeErased(e.From, w.later(e.T))))
}

// checkErasedPush checks a push that shows a message as erased. The message's room must have been deleted, or it must
// be possible that the message expired.
func (w *follower) checkErasedPush(f *feed, e *push) {
	var sent *operation
	if e.Kind == PushRoomErased {
		w.checkRoomMessage(f, e, e.Seq)
		sent = w.commands.messages[roomSeq{e.Room, e.Seq}]
	} else {
		sent = w.sent(e.conv, e.Seq)
		if w.uid != 0 && !f.conv(e).has(w.uid) {
			w.wrong(RuleFeedOutsider, f, e, sent, "event %d is of a conversation that %d is not in", e.N, w.uid)
		}
	}
	now := instant{t: w.later(e.T)}
	expires := func(o *operation) bool {
		covers := o.adminKind() == AdminRetention ||
			(o.adminKind() == AdminRoomRetention && w.rooms.mayHaveRetentionOf(e.Room, o.roomID))
		return covers && o.seconds != 0 && (sent == nil || w.mayHavePassed(o.seconds, instant{t: sent.call}, now))
	}
	if !w.mayBeDeleted(e.Room, now.t) && (!w.hasMatchingErasure(now.t, expires) || w.logRulesOutExpiry(e, now)) {
		w.wrong(RuleFeedErased, f, e, sent,
			"event %d says that message %d is erased, and no deletion or retention explains that", e.N, e.Seq)
	}
}

// logRulesOutExpiry reports whether the certified log proves that retention can't have erased the message in a push. It
// returns false unless every command has a log position.
func (w *follower) logRulesOutExpiry(e *push, by instant) bool {
	if w.l == nil || !w.l.complete {
		return false
	}
	s := w.l.s
	if e.Kind == PushErased {
		m := w.l.find(e.conv, e.Seq)
		return m == nil || !new(w.l.sp.direct(s, m.author, m.other)).mayBeExpired(s, e.Seq, by)
	}
	for r := range s.eachRoom {
		if r.id == e.Room {
			return !r.mayBeExpired(s, e.Seq, by)
		}
	}
	return false
}

// advancePastErased checks and advances a feed's position in a room for an event whose message was erased. Such an
// event may replace either the room's next message or an edit of an earlier one.
func (w *follower) advancePastErased(f *feed, e *push) {
	switch at, known := w.progressIn(e.Room); {
	case !known || at.isLowerBound:
		w.progress[e.Room] = roomProgress{round: w.round, member: true, seq: max(at.seq, e.Seq), isLowerBound: true}
	case !at.member:
		w.wrong(RuleFeedOutsider, f, e, nil, "event %d is of %s, and by its own feed the account is no member",
			e.N, w.roomName(e.Room))
	default:
		if e.Seq > w.rooms.late.skip(e.Room, at.seq)+1 {
			w.reportRoomGap(f, e, at.seq+1)
		}
		w.progress[e.Room] = roomProgress{round: w.round, member: true, seq: max(at.seq, e.Seq)}
	}
}

// mayBeLeftOut reports whether a direct message may have expired and may therefore be missing from the feed of a client
// below feature level 7. Such a client receives placeholder text for an erased message, and its catch-up omits erased
// messages.
func (w *follower) mayBeLeftOut(o *operation) bool {
	mayBeOlder := w.upgraded || (len(w.deferred) > 0 && w.deviceUID[o.device] == w.uid)
	return mayBeOlder && w.hasMatchingErasure(forever, func(set *operation) bool {
		return set.adminKind() == AdminRetention && set.seconds != 0
	})
}

// seenErased records the messages that one event stream has shown as erased. A stream comes from a single server, whose
// state never goes backwards.
type seenErased struct {
	messagesWithoutText map[streamPlace]bool // messages without text
	// erasedThrough holds the highest erased sequence number of each conversation. The seq field of its keys is 0.
	erasedThrough map[streamPlace]uint64
	erasedAuthors map[uint64]bool
}

// streamPlace identifies a message by its sequence number and either its conversation's ID or, for a DM, the
// conversation number.
type streamPlace struct {
	roomSeq
	conv uint32
}

// staysErased checks that a stream never shows a message's text after showing it as erased.
func (w *follower) staysErased(f *feed, e *push, seen *seenErased) {
	if e.From == 0 && e.variant != pushMessage && !e.isErased() {
		return
	}
	at := streamPlace{roomSeq{e.Room, e.Seq}, e.conv}
	if first := w.rooms.began[e.Room]; first != nil && first.op == opSend {
		at.room = 0
		at.conv = first.ans.conv
	}
	in := streamPlace{roomSeq{room: at.room}, at.conv}
	switch {
	case e.isErased():
		seen.erasedThrough[in] = max(seen.erasedThrough[in], e.Seq)
	case e.Edited && e.body == 0:
		seen.messagesWithoutText[at] = true
		seen.erasedAuthors[e.From] = seen.erasedAuthors[e.From] || len(w.commands.edits[e.Seq]) == 0
	case seen.messagesWithoutText[at] || seen.erasedAuthors[e.From] || e.Seq <= seen.erasedThrough[in]:
		w.wrong(RuleFeedErased, f, e, nil,
			"event %d shows %s as message %d, after this feed has shown that it is erased",
			e.N, quoted(f.body(e)), e.Seq)
	}
}
