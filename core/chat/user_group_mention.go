package chat

import (
	"slices"
	"strings"
)

// The name of a user group reaches those members who are in the conversation when the name is written. The message's
// StoredMentions remember them. The leader gives that to an edit as evidence, so correcting a typo does not hand an old
// alarm to today's members.

const (
	// maxMentionedUserGroups is how many different user groups of one text count. It bounds the row of StoredMentions.
	maxMentionedUserGroups = 20
	// maxUnreached is how many names Result.Unreached has at most.
	maxUnreached = 20
)

// groupMention is the name of a user group in a text, folded, with the uids of those whom it reaches, rising.
type groupMention struct {
	name    string
	reached []uint64
}

// groupMentions are those of one text, in its order.
type groupMentions []groupMention

func (l groupMentions) index(name string) int {
	return slices.IndexFunc(l, func(g groupMention) bool { return g.name == name })
}

// reached returns the uids of all whom they reach, rising.
func (l groupMentions) reached() (uids []uint64) {
	for _, g := range l {
		uids = append(uids, g.reached...)
	}
	return sortedSet(uids)
}

// mentionedIn finds the user groups in a text that the viewer writes, and tells the result who is not reached. earlier
// are those of the text that it replaces.
func (u userGroups) mentionedIn(
	s *State, at Stamp, v view, body string, earlier groupMentions, result *Result,
) (list groupMentions) {
	if at.Level < Everyday || len(u)+len(earlier) == 0 {
		return nil
	}
	var unreached []uint64
	for word := range mentioned(body, at.Level) {
		name := fold(word)
		switch kept, g := earlier.index(name), u.named(name); {
		case len(list) == maxMentionedUserGroups || list.index(name) >= 0:
		case kept >= 0:
			list = append(list, earlier[kept])
		case g != nil:
			reached, missed := g.reach(s, v)
			list = append(list, groupMention{g.key, reached})
			unreached = append(unreached, missed...)
		}
	}
	noteUnreached(newUserGroupViewer(s, v.viewer.uid).people(sortedSet(unreached)), result)
	return list
}

// reach sorts the members, without the viewer, by whether a message in a conversation gets to them. A suspended member
// of the conversation is in both lists: the mention waits, as one by name does.
func (g *userGroup) reach(s *State, v view) (reached, missed []uint64) {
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

func noteUnreached(people []UserGroupMember, result *Result) {
	var names []string
	for _, p := range people[:min(len(people), maxUnreached)] {
		names = append(names, p.Name)
	}
	result.Unreached = strings.Join(names, ",")
	result.UnreachedCount = uint64(len(people))
}

// addTo adds those whom the groups reach to a list of a room's members, by uid.
func (l groupMentions) addTo(list []*membership, r *room) []*membership {
	for _, uid := range l.reached() {
		if m := lookup(r.members, UID(uid), compareMember); m != nil && lookup(list, UID(uid), compareMember) == nil {
			list = insert(list, m, UID(uid), compareMember)
		}
	}
	return list
}

// encode returns the bytes of Evidence.UserGroups, and of the column: each name, then its numberSet as a text.
func (l groupMentions) encode() string {
	var b []byte
	for _, g := range l {
		b = appendText(appendText(b, g.name), string(setOf(g.reached, len(g.reached))))
	}
	return string(b)
}

func decodeGroupMentions(bytes string) (list groupMentions, err error) {
	r := reader{rest: []byte(bytes)}
	for len(r.rest) > 0 {
		g := groupMention{r.text(), sortedSet(numberSet(r.text()).appendTo(nil))}
		if !validName(g.name) {
			r.fail(errCanonical)
		}
		list = append(list, g)
	}
	if err := r.end(); err != nil {
		return nil, err
	}
	return list, nil
}

// userGroups returns those that the message of the evidence mentions. Bytes that no leader would write count as none.
func (ev Evidence) userGroups() groupMentions {
	list, _ := decodeGroupMentions(ev.UserGroups)
	return list
}
