package chat

import (
	"cmp"
	"slices"
)

// Preview describes what an erasure would remove, so that a client can ask for confirmation. It also contains the ID
// that the command needs.
type Preview struct {
	Room          ConversationID // 0 for the whole cluster or an account
	UID           UID
	Name          string // canonical name of the room or account
	Deleted       bool   // the account is already deleted
	Messages      uint64 // 0 for an account, because only the sweep finds its messages
	Conversations uint64 // number of conversations that would lose messages
	Files         FileCount
	Seconds       int64 // current retention of the room or cluster, as in SetRetention

	ByDate   bool   // for retention: imported messages age by their original dates
	Imported uint64 // unless ByDate: imported messages that are kept although their dates are too old

	Pins uint64 // for retention, if requested: how many of Messages are pinned
}

// PreviewRoom previews a DeleteRoom.
func (s *State) PreviewRoom(w Where) (Preview, Code) {
	r := s.room(w)
	if code := refuseDeletion(r); code != OK {
		return Preview{}, code
	}
	p := Preview{Room: r.thread.id, Name: r.name, Seconds: r.retention}
	s.CountExpiries(&p, []Expiry{{Conversation: r.thread.id, Through: r.thread.last}})
	return p, OK
}

// PreviewAccount previews an EraseUser by an administrator, or by an operator if by is 0. name means the most recent
// account with that name, so a script that runs twice does not hit another account. If deleted is set, it means the
// most recent deleted account that is not erased.
func (s *State) PreviewAccount(by UID, name string, deleted bool) (Preview, Code) {
	bearers := slices.DeleteFunc(s.authorsNamed(name), func(a *account) bool {
		return deleted && (a.ended == 0 || s.IsErased(a.uid))
	})
	if len(bearers) == 0 || s.IsErased(bearers[len(bearers)-1].uid) {
		return Preview{}, NoSuchUser
	}
	a := bearers[len(bearers)-1]
	if a.uid == by {
		return Preview{}, Yourself
	}
	p := Preview{UID: a.uid, Name: a.name, Deleted: a.ended != 0}
	for _, f := range s.files.all {
		if f.owner == a.uid && f.use != isEmoji && !s.isErasedFile(f) {
			p.Files.add(1, f.Size)
		}
	}
	return p, OK
}

// PreviewRetention previews a SetRetention at cluster time now. The zero Where means the cluster. The caller must find
// the expired messages in the returned conversations and pass them to CountExpiries.
func (s *State) PreviewRetention(w Where, seconds, now int64) (Preview, []Aging, Code) {
	c := SetRetention{Cluster: w == Where{}, Seconds: seconds}
	if named := s.room(w); named != nil {
		c.Room = named.thread.id
	} else if !c.Cluster {
		return Preview{}, nil, NoSuchRoom
	}
	r, code := s.retentionTarget(c)
	if code != OK {
		return Preview{}, nil, code
	}
	p := Preview{Room: c.Room, Name: s.RoomName(c.Room), Seconds: *s.ownRetention(r), ByDate: s.ImportsDateMs(now) != 0}
	return p, s.aging(now, func(in *room) int64 {
		switch {
		case in != nil && in.importing:
		case c.Cluster && (in == nil || in.retention == 0):
			return seconds
		case !c.Cluster && in == r:
			return cmp.Or(seconds, s.erasure.retention)
		}
		return 0
	}), OK
}

// CountExpiries adds the messages, conversations and files that the expiries would erase to p.
func (s *State) CountExpiries(p *Preview, list []Expiry) {
	through := map[ConversationID]uint64{}
	for _, e := range list {
		if erased := s.ErasedThrough(e.Conversation); e.Through > erased {
			through[e.Conversation] = e.Through
			p.Messages += e.Through - erased
			p.Conversations++
		}
	}
	for _, f := range s.files.all {
		if f.use == inMessage && f.seq <= through[f.conversation] && !s.isErasedFile(f) {
			p.Files.add(1, f.Size)
		}
	}
}

// isErasedFile reports whether a file's message is erased, so that its row is only waiting for the sweep.
func (s *State) isErasedFile(f *file) bool {
	return f.use == inMessage && (f.seq <= s.ErasedThrough(f.conversation) || s.IsErased(f.owner))
}
