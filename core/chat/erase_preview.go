package chat

import (
	"cmp"
	"slices"
)

// Preview describes what an erasure would remove, so that a client can ask for confirmation. It also contains the ID
// that the command needs.
type Preview struct {
	Room    ConversationID // 0 for the whole cluster or an account
	UID     UID
	Name    string // canonical name of the room or account
	Deleted bool   // the account is already deleted
	// Messages is the number of messages that would be erased. It is 0 when erasing an account, whose messages can be
	// found only by scanning the store.
	Messages      uint64
	Conversations uint64 // number of conversations that would lose messages
	Files         FileCount
	Seconds       int64 // current retention of the room or cluster, as in SetRetention

	// ByDate is true if retention measures the age of imported messages from their original dates.
	ByDate bool
	// Imported counts the imported messages that retention keeps although their original dates are too old. It applies
	// only if ByDate is false.
	Imported uint64

	// Pins is the number of pinned messages that a retention change would erase. It is filled in only on request.
	Pins uint64
}

// PreviewRoom reports what deleting a room would erase, without changing anything.
func (er *Erasure) PreviewRoom(w Where) (Preview, Code) {
	r := er.s.rooms.find(w)
	if code := refuseDeletion(r); code != OK {
		return Preview{}, code
	}
	p := Preview{Room: r.thread.id, Name: r.name, Seconds: r.retention}
	er.AddExpiriesToPreview(&p, []Expiry{{Conversation: r.thread.id, Through: r.thread.last}})
	return p, OK
}

// PreviewAccount reports what erasing an account would remove. by is the requesting administrator, or 0 for an
// operator. name means the most recent account with that name, so a script that runs twice does not hit another
// account. If deleted is set, it means the most recent deleted account that is not erased.
func (er *Erasure) PreviewAccount(by UID, name string, deleted bool) (Preview, Code) {
	bearers := slices.DeleteFunc(er.s.authorsNamed(name), func(a *account) bool {
		return deleted && (a.ended == 0 || er.IsErased(a.uid))
	})
	if len(bearers) == 0 || er.IsErased(bearers[len(bearers)-1].uid) {
		return Preview{}, NoSuchUser
	}
	a := bearers[len(bearers)-1]
	if a.uid == by {
		return Preview{}, Yourself
	}
	p := Preview{UID: a.uid, Name: a.name, Deleted: a.ended != 0}
	for f := range er.s.files.each {
		if f.owner == a.uid && f.attachedTo != isEmoji && !er.isErasedFile(f) {
			p.Files.add(1, f.Size)
		}
	}
	return p, OK
}

// PreviewRetention reports what a new retention period would erase at cluster time now. The zero Where means the whole
// cluster. The caller must find the expired messages in the returned conversations and pass them to AddExpiriesToPreview.
func (er *Erasure) PreviewRetention(w Where, seconds, now int64) (Preview, []RetentionCandidate, Code) {
	c := SetRetention{Cluster: w == Where{}, Seconds: seconds}
	if named := er.s.rooms.find(w); named != nil {
		c.Room = named.thread.id
	} else if !c.Cluster {
		return Preview{}, nil, NoSuchRoom
	}
	r, code := er.retentionTarget(c)
	if code != OK {
		return Preview{}, nil, code
	}
	p := Preview{Room: c.Room, Name: er.s.RoomName(c.Room), Seconds: *er.ownRetention(r),
		ByDate: er.ImportsDateMs(now) != 0}
	return p, er.candidatesWith(now, func(in *room) int64 {
		switch {
		case in != nil && in.importing:
		case c.Cluster && (in == nil || in.retention == 0):
			return seconds
		case !c.Cluster && in == r:
			return cmp.Or(seconds, er.retentionSec)
		}
		return 0
	}), OK
}

// AddExpiriesToPreview adds to a preview the numbers of messages, conversations and files that would be erased if the
// listed messages expired.
func (er *Erasure) AddExpiriesToPreview(p *Preview, list []Expiry) {
	through := map[ConversationID]uint64{}
	for _, e := range list {
		if erased := er.ErasedThrough(e.Conversation); e.Through > erased {
			through[e.Conversation] = e.Through
			p.Messages += e.Through - erased
			p.Conversations++
		}
	}
	for f := range er.s.files.each {
		if f.attachedTo == inMessage && f.seq <= through[f.conversation] && !er.isErasedFile(f) {
			p.Files.add(1, f.Size)
		}
	}
}

// isErasedFile reports whether a file belongs to an erased message, so that it only remains until the background
// deletion reaches it.
func (er *Erasure) isErasedFile(f *file) bool {
	return f.attachedTo == inMessage && (f.seq <= er.ErasedThrough(f.conversation) || er.IsErased(f.owner))
}
