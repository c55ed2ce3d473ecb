package chat

import (
	"slices"

	"parley/core/chat/internal/codec"
)

// FinishLimitedImport is like FinishImport, for a private room that does not share its history. It preserves what each
// member could read in the cluster that the room was exported from.
type FinishLimitedImport struct {
	Finish FinishImport
	First  []uint64 // the first sequence number that each of Finish.Members may read
}

func (FinishLimitedImport) info() Info {
	return Info{Kind: 254, Name: "finishlimitedimport", Level: Level13, From: FromOperators, Rate: Unlimited}
}

func (c FinishLimitedImport) fields(v *codec.Visitor) Command {
	c.Finish = c.Finish.fields(v).(FinishImport)
	v.NumberList(&c.First)
	return c
}

func (c FinishLimitedImport) apply(s *State, x execution) {
	r := s.rooms.byID(c.Finish.Conversation)
	if r == nil || !r.importing { // the room is unknown or already finished
		c.Finish.apply(s, x)
		return
	}
	if c.Finish.Name == "" || !r.canLimitHistory(c.Finish.Members, c.First) {
		x.out.Result = Result{Code: BadImport, Conversation: r.thread.id}
		return
	}
	c.Finish.apply(s, x)
	if x.out.Result.Code == OK {
		s.imports.restrictHistory(r, c.Finish.Members, c.First)
	}
}

// canLimitHistory reports whether the room is private and first has a valid sequence number for each member.
func (r *room) canLimitHistory(members []UID, first []uint64) bool {
	outside := func(seq uint64) bool { return seq == 0 || seq > r.thread.last+1 }
	return r.private && len(first) == len(members) && !slices.ContainsFunc(first, outside)
}

// restrictHistory lets each member of a newly imported room read it only from the corresponding element of first on.
func (im *Imports) restrictHistory(r *room, members []UID, first []uint64) {
	r.sharesHistory = false
	im.s.touchRow(sharedHistoryTable, rowKey{uint64(r.thread.id)})
	for i, uid := range members {
		if m := r.member(im.s.byUID(uid)); m != nil {
			im.grantHistory(m, first[i])
		}
	}
}

// grantHistory lets a member of a private room read from sequence number first on, which may precede the join.
func (im *Imports) grantHistory(m *membership, first uint64) {
	m.restoredHistory = m.joined + 1 - first
	im.s.touchRow(restoredMemberTable, m.key())
}
