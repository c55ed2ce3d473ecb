package chat

import (
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// Mentioning a user group reaches the group's members who are in the conversation at that time. The message's
// StoredMentions records them, and the leader attaches that record to an edit. Correcting a typo in an old message
// therefore does not mention the group's current members.

const (
	// maxMentionedUserGroups is the maximum number of different user groups that one text can mention. Further groups
	// are ignored, which bounds the size of a StoredMentions row.
	maxMentionedUserGroups = 20
	// maxUnreached is the maximum number of names that Result.Unreached lists for group members whom a mention did not
	// reach.
	maxUnreached = 20
)

// groupMention is a user group's case-folded name in a text, with the ascending UIDs of the members that it reaches.
type groupMention struct {
	name         string
	notifiedUIDs []uint64
}

// groupMentions lists the user groups in one text, in order of appearance.
type groupMentions []groupMention

func (l groupMentions) index(name string) int {
	return slices.IndexFunc(l, func(g groupMention) bool { return g.name == name })
}

// notifiedUIDs returns the ascending UIDs of all members that the groups reach.
func (l groupMentions) notifiedUIDs() (uids []uint64) {
	for _, g := range l {
		uids = append(uids, g.notifiedUIDs...)
	}
	return sortedSet(uids)
}

// mentionedIn finds the user groups that are mentioned in a text that the viewer writes, and records in result the
// group members whom the message does not reach. For an edit, earlier contains the groups of the previous text.
func (u *UserGroups) mentionedIn(
	at Stamp, v view, body string, earlier groupMentions, result *Result,
) (list groupMentions) {
	if at.Level < LevelUserGroups || len(u.all)+len(earlier) == 0 {
		return nil
	}
	var unreached []uint64
	for word := range mentionedNames(body, at.Level) {
		name := chars.Fold(word)
		switch kept, g := earlier.index(name), u.findByKey(name); {
		case len(list) == u.s.sizes.MentionedUserGroups || list.index(name) >= 0:
		case kept >= 0:
			list = append(list, earlier[kept])
		case g != nil:
			reached, missed := g.splitByReach(u.s, v)
			list = append(list, groupMention{g.key, reached})
			unreached = append(unreached, missed...)
		}
	}
	u.recordUnreachedMembers(newUserGroupViewer(u.s, v.viewer.uid).visibleMembers(sortedSet(unreached)), result)
	return list
}

// splitByReach returns the group's members, other than the viewer, whom a message in the conversation reaches, and
// those whom it misses. A suspended member of the conversation is in both lists, because the mention is stored for
// later, like a mention by name.
func (g *userGroup) splitByReach(s *State, v view) (reached, missed []uint64) {
	for _, uid := range g.members.list() {
		a := s.byUID(UID(uid))
		isIn := v.thread.has(a) || (v.room != nil && v.room.member(a) != nil)
		if a != v.viewer && isIn {
			reached = append(reached, uid)
		}
		if a != v.viewer && (!isIn || a.suspended) {
			missed = append(missed, uid)
		}
	}
	return reached, missed
}

func (u *UserGroups) recordUnreachedMembers(people []UserGroupMember, result *Result) {
	var names []string
	for _, p := range people[:min(len(people), u.s.sizes.NamedUnreached)] {
		names = append(names, p.Name)
	}
	result.Unreached = strings.Join(names, ",")
	result.UnreachedCount = uint64(len(people))
}

// addReachedMembers adds to a list the members of the room whom these user group mentions reach. The list is sorted by
// UID.
func (l groupMentions) addReachedMembers(list []*membership, r *room) []*membership {
	for _, uid := range l.notifiedUIDs() {
		if m := lookup(r.members, UID(uid), compareMember); m != nil && lookup(list, UID(uid), compareMember) == nil {
			list = insert(list, m, UID(uid), compareMember)
		}
	}
	return list
}

// encode returns the encoding for Evidence.UserGroups and the stored column: each name, followed by its numberSet as a
// string.
func (l groupMentions) encode() string {
	var b []byte
	for _, g := range l {
		b = codec.AppendText(codec.AppendText(b, g.name), string(encodeNumberSet(g.notifiedUIDs, len(g.notifiedUIDs))))
	}
	return string(b)
}

func decodeGroupMentions(bytes string) (list groupMentions, err error) {
	r := codec.Reader{Rest: []byte(bytes)}
	for len(r.Rest) > 0 {
		g := groupMention{r.Text(), sortedSet(numberSet(r.Text()).appendTo(nil))}
		if !validName(g.name) {
			r.Fail(codec.ErrNotCanonical)
		}
		list = append(list, g)
	}
	if err := r.End(); err != nil {
		return nil, err
	}
	return list, nil
}

// userGroups returns the user groups mentioned by the message that the leader attached to the log entry. An invalid
// encoding counts as none.
func (ev Evidence) userGroups() groupMentions {
	list, _ := decodeGroupMentions(ev.UserGroups)
	return list
}
