package linearizability

import "slices"

// The rules for erasure in feeds. A push shows its message as it is when the server sends it, so two pushes of one
// event may differ.

// The kinds of pushes that stand for a message or an edit, once the message is erased with all before it.
const (
	PushErased     = "erased"      // Conv Seq
	PushRoomErased = "room-erased" // Room Seq
)

// ReplacedBody is the Body of a push whose message is edited, if its reader may not get the present text.
const ReplacedBody = "[This message was edited. Its earlier text is erased.]"

func (e *push) isErased() bool { return e.Kind == PushErased || e.Kind == PushRoomErased }
func (e *push) isEdit() bool   { return e.Kind == PushEdit || e.Kind == PushRoomEdit }

// anyErasure says whether a command that erases in bulk, and may have succeeded, was called by a time and is like that.
func (c *feedCheck) anyErasure(t uint64, like func(*operation) bool) bool {
	return slices.ContainsFunc(c.commands.erasures, func(o *operation) bool { return o.call <= t && like(o) })
}

// mayBeDeleted says whether the room with that id may have been deleted by a time.
func (c *feedCheck) mayBeDeleted(id, t uint64) bool {
	return c.anyErasure(t, func(o *operation) bool { return o.adminKind() == AdminDeleteRoom && o.roomID == id })
}

// mayBeErased says whether the account with that uid may have been erased by a time.
func (c *feedCheck) mayBeErased(uid, t uint64) bool {
	return c.anyErasure(t, func(o *operation) bool {
		mayEraseItself := o.erase && (c.deviceUID[o.device] == uid || c.deviceUID[o.device] == 0)
		return mayEraseItself || (o.adminKind() == AdminErase && o.uid == uid)
	})
}

// withholds says that a push has no text of the author's, for a reason other than the edit that it may tell of.
func (w *follower) withholds(f *feed, e *push) bool {
	return e.Edited && (f.body(e) == ReplacedBody || (e.body == 0 && w.mayBeErased(e.From, w.later(e.T))))
}

// erasedShown demands that the room of an erased message was deleted, or that the message may have expired.
func (w *follower) erasedShown(f *feed, e *push) {
	var sent *operation
	if e.Kind == PushRoomErased {
		w.roomMessage(f, e, e.Seq)
		sent = w.commands.messages[roomPlace{e.Room, e.Seq}]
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
	if !w.mayBeDeleted(e.Room, now.t) && (!w.anyErasure(now.t, expires) || w.logKeeps(e, now)) {
		w.wrong(RuleFeedErased, f, e, sent,
			"event %d says that message %d is erased, and no deletion or retention explains that", e.N, e.Seq)
	}
}

// logKeeps says that by the certified log no retention can have erased the message of a push. That takes a place for
// every command.
func (w *follower) logKeeps(e *push, by instant) bool {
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

// passErased is roomOrder for a push that stands for the next message, or for an edit of one that has come.
func (w *follower) passErased(f *feed, e *push) {
	switch at, known := w.progressIn(e.Room); {
	case !known || at.vague:
		w.progress[e.Room] = roomProgress{round: w.round, member: true, seq: max(at.seq, e.Seq), vague: true}
	case !at.member:
		w.wrong(RuleFeedOutsider, f, e, nil, "event %d is of %s, and by its own feed the account is no member",
			e.N, w.roomName(e.Room))
	default:
		if e.Seq > w.rooms.late.past(e.Room, at.seq)+1 {
			w.roomGap(f, e, at.seq+1)
		}
		w.progress[e.Room] = roomProgress{round: w.round, member: true, seq: max(at.seq, e.Seq)}
	}
}

// mayBeLeftOut says that a direct message may have expired, and may thus be missing from the feed of a client below
// feature level 7. Such a client gets words in place of an erased message, and a catch-up without the erased ones.
func (w *follower) mayBeLeftOut(o *operation) bool {
	mayBeOlder := w.upgraded || (len(w.deferred) > 0 && w.deviceUID[o.device] == w.uid)
	return mayBeOlder && w.anyErasure(forever, func(set *operation) bool {
		return set.adminKind() == AdminRetention && set.seconds != 0
	})
}

// seenErased is what one stream has shown to be erased. It has one server, whose state only moves on.
type seenErased struct {
	texts   map[streamPlace]bool   // messages without text
	through map[streamPlace]uint64 // by conversation, with a seq of 0
	authors map[uint64]bool
}

// A streamPlace names a message by the id of its conversation, or by the number of a direct one's members.
type streamPlace struct {
	roomPlace
	conv uint32
}

// staysErased demands that a stream shows no text after it has shown that the text is erased.
func (w *follower) staysErased(f *feed, e *push, seen *seenErased) {
	if e.From == 0 && e.variant != pushMessage && !e.isErased() {
		return
	}
	at := streamPlace{roomPlace{e.Room, e.Seq}, e.conv}
	if first := w.rooms.began[e.Room]; first != nil && first.op == opSend {
		at.room = 0
		at.conv = first.ans.conv
	}
	in := streamPlace{roomPlace{room: at.room}, at.conv}
	switch {
	case e.isErased():
		seen.through[in] = max(seen.through[in], e.Seq)
	case e.Edited && e.body == 0:
		seen.texts[at] = true
		seen.authors[e.From] = seen.authors[e.From] || len(w.commands.edits[e.Seq]) == 0
	case seen.texts[at] || seen.authors[e.From] || e.Seq <= seen.through[in]:
		w.wrong(RuleFeedErased, f, e, nil,
			"event %d shows %s as message %d, after this feed has shown that it is erased",
			e.N, quoted(f.body(e)), e.Seq)
	}
}
