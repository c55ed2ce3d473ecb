package chat

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// FinishImport makes an imported conversation visible to its members. It is marked as read and produces no feed events.
// The command is idempotent.
//
// If Name is set, the conversation becomes a room. Otherwise it becomes the direct conversation of its pair, or the
// group DM of Members. If the name or conversation already exists, the result is E_NAME_TAKEN. There are two
// exceptions: an archived room or group DM needs no unique name, and a public #general replaces an empty one.
type FinishImport struct {
	Conversation ConversationID
	Name         string
	Topic        string
	Archived     bool
	Members      []UID // deleted accounts are skipped
	Owners       []UID // a subset of Members
}

func (FinishImport) info() Info {
	return Info{Kind: 131, Name: "finishimport", Level: Teams, From: FromOperators, Rate: Unlimited}
}

func (c FinishImport) fields(v *codec.Visitor) Command {
	v.Number(&c.Conversation)
	v.Text(&c.Name, &c.Topic)
	v.Flag(&c.Archived)
	v.NumberList(&c.Members)
	v.NumberList(&c.Owners)
	return c
}

func (c FinishImport) apply(s *State, x execution) {
	from := s.imports.find(c.Conversation)
	r := s.rooms.byID(c.Conversation)
	out := x.out
	switch {
	case from == nil:
		out.Result.Code = NoSuchRoom
	case from.done:
	case !s.canBeMembers(c.Members...):
		out.Result.Code = NoSuchUser
	case c.Name != "":
		out.Result = s.imports.finishRoom(x.at, r, c, out)
	case r.thread.last == 0:
		out.Result.Code = Empty
	case from.directMembers != [2]UID{}:
		out.Result.Code = s.imports.finishDM(r, from.directMembers, out)
	default:
		out.Result = s.imports.finishGroupDM(r, c, out)
	}
	if out.Result.Code == OK && !from.done {
		s.imports.finishImport(r, from)
		// The retention policy did not apply during the import, so the leader must check it again.
		out.RetentionChanged = true
	}
	out.Result.Conversation = c.Conversation
}

func (im *Imports) finishRoom(at Stamp, r *room, c FinishImport, out *Outcome) Result {
	s := im.s
	if !validRoomName(c.Name, levelLongRoomNames) {
		return Result{Code: BadName}
	}
	if code := refuseTopic(c.Topic); code != OK {
		return Result{Code: code}
	}
	old := s.rooms.find(Where{Name: c.Name})
	isEmptyGeneral := old != nil && old.key == General && old.thread.last == 0
	replaces := isEmptyGeneral && !r.private && !c.Archived
	c.Members = slices.Clip(c.Members)
	for i := 0; replaces && i < len(old.members); i++ {
		c.Members = append(c.Members, old.members[i].account.uid)
	}
	members := s.liveAccounts(c.Members)
	c.Archived = c.Archived || (r.private && len(members) == 0) // nobody could ever join a private room without members
	if old != nil && !c.Archived && !replaces {
		return Result{Code: NameTaken}
	}
	if refusal := im.checkLimits(members); refusal.Code != OK {
		return refusal
	}
	if replaces {
		s.erasure.putRetention(r, cmp.Or(r.retention, old.retention))
		for len(old.members) > 0 {
			s.rooms.leave(at, old.members[0], out)
		}
		s.erasure.deleteRoom(at, 0, old, out)
	}
	r.topic = strings.Clone(c.Topic)
	im.publishRoom(r, strings.Clone(c.Name), c.Archived, members, out)
	for _, m := range r.members {
		m.owner = slices.Contains(c.Owners, m.account.uid)
	}
	return Result{}
}

func (im *Imports) finishGroupDM(r *room, c FinishImport, out *Outcome) Result {
	s := im.s
	var people []*account
	for _, uid := range c.Members {
		a := s.byUID(uid)
		if len(c.Members) > MaxGroupDMMembers || lookup(people, a.key, compareKey) != nil {
			return Result{Code: BadGroup}
		}
		people = insert(people, a, a.key, compareKey)
	}
	members := s.liveAccounts(c.Members)
	archived := c.Archived || len(members) < len(people)
	switch {
	case len(people) < MinGroupDMMembers || !r.private:
		return Result{Code: BadGroup}
	case !archived && s.rooms.find(Where{Name: groupDMName(people)}) != nil:
		return Result{Code: NameTaken}
	}
	refusal := im.checkLimits(members)
	if refusal.Code == OK {
		s.erasure.putRetention(r, 0)
		im.publishRoom(r, groupDMName(people), archived, members, out)
	}
	return refusal
}

// liveAccounts returns the live accounts among uids, without duplicates.
func (s *State) liveAccounts(uids []UID) (list []*account) {
	for _, uid := range slices.Compact(slices.Sorted(slices.Values(uids))) {
		if a := s.byUID(uid); a.ended == 0 {
			list = append(list, a)
		}
	}
	return list
}

// checkLimits returns an error result if an imported room with these members would exceed a cluster-wide limit.
// Per-account limits do not apply.
func (im *Imports) checkLimits(members []*account) Result {
	s := im.s
	switch {
	case s.isAtLimit(limitMembers, len(members)-1):
		return s.limitError(limitMembers, RoomFull)
	case s.isAtLimit(limitClusterRooms, s.rooms.activeCount()):
		return s.limitError(limitClusterRooms, TooManyRooms)
	case s.isAtLimit(limitClusterMemberships, s.rooms.membershipCount()+len(members)-1):
		return s.limitError(limitClusterMemberships, TooManyRooms)
	}
	return Result{}
}

func (im *Imports) publishRoom(r *room, name string, archived bool, members []*account, out *Outcome) {
	s := im.s
	r.name = name
	r.key = chars.Fold(name)
	r.archived = archived
	r.sharesHistory = r.private
	if !archived {
		s.rooms.addActive(r)
	}
	s.rooms.touch(r)
	if r.sharesHistory {
		s.touchRow(sharedHistoryTable, rowKey{uint64(r.thread.id)})
	}
	// An empty room needs a creator row, or its first member would count as its creator.
	if r.hasCreatorRow = r.thread.last == 0; r.hasCreatorRow {
		s.touchRow(roomCreatorTable, rowKey{uint64(r.thread.id)})
	}
	for _, a := range members {
		s.rooms.join(r, a)
		out.Joined = append(out.Joined, a.uid)
	}
}

// finishDM converts the hidden room that an import filled into a direct conversation. Message rows refer only
// to the conversation ID, so they need no change.
func (im *Imports) finishDM(r *room, pair [2]UID, out *Outcome) Code {
	s := im.s
	if s.pairs[pair] != nil {
		return NameTaken
	}
	s.erasure.putRetention(r, 0)
	s.rooms.removeHidden(r)
	c := &r.thread
	c.members = [2]*account{s.byUID(pair[0]), s.byUID(pair[1])}
	for _, a := range c.members {
		c.side(a).delivered = c.last
	}
	s.addConversation(c)
	s.touchConversation(c)
	for _, a := range s.liveAccounts(pair[:]) {
		out.Joined = append(out.Joined, a.uid)
	}
	return OK
}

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

// restrictHistory limits what the members of a newly imported room may read: members[i] may read from sequence number
// first[i] on.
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
	m.restoredHistory = m.joinedAtSeq + 1 - first
	im.s.touchRow(restoredMemberTable, m.key())
}
