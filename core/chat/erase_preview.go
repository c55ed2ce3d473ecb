package chat

import (
	"cmp"
	"slices"
)

// Preview says what an erasure would take, so that a program can ask first. It also has the id that the command needs.
type Preview struct {
	Room          ConversationID // 0: it is about the cluster, or an account
	UID           UID
	Name          string // of the room or the account, as it is spelt
	Deleted       bool   // the account is deleted already
	Messages      uint64 // not counted for an account: only the sweep finds them
	Conversations uint64 // that lose messages
	Files         FileCount
	Seconds       int64 // the retention that the room or the cluster has now, as in SetRetention

	ByDate   bool   // of a retention: imported messages age by their dates. If not, …
	Imported uint64 // … so many stay that are too old by their dates

	Pins uint64 // of a retention, if they were asked for: so many of the Messages are pinned
}

// PreviewRoom is for a DeleteRoom.
func (s *State) PreviewRoom(w Where) (Preview, Code) {
	r := s.room(w)
	if code := refuseDeletion(r); code != OK {
		return Preview{}, code
	}
	p := Preview{Room: r.thread.id, Name: r.name, Seconds: r.retention}
	s.CountExpiries(&p, []Expiry{{Conversation: r.thread.id, Through: r.thread.last}})
	return p, OK
}

// PreviewAccount is for an EraseUser by an administrator, or with 0 by an operator. A name means the last account that
// has or had it, so a script that runs twice meets nobody else. With deleted it means the last deleted one that is not
// erased.
func (s *State) PreviewAccount(by UID, name string, deleted bool) (Preview, Code) {
	bearers := slices.DeleteFunc(s.authorsCalled(name), func(a *account) bool {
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

// PreviewRetention is for a SetRetention at a cluster time; the zero Where means the cluster. The caller finds the
// messages that are too old in the conversations that it gets, and gives them to CountExpiries.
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

// CountExpiries adds to p what these would erase now.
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

// isErasedFile says that the row of a file only waits for the sweep.
func (s *State) isErasedFile(f *file) bool {
	return f.use == inMessage && (f.seq <= s.ErasedThrough(f.conversation) || s.IsErased(f.owner))
}
