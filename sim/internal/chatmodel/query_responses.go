package chatmodel

import (
	"cmp"
	"slices"
	"sort"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// This file computes the expected response to each query: what an account may see at a log position. Responses must
// match exactly, which detects both leaks and omissions.

// response is the expected content of the reply to a query.
type response struct {
	code     chat.Code
	page     *replica.Page
	thread   *replica.Thread
	listing  *replica.Listing
	identity *identity
	people   *replica.People
	choices  *replica.ChoiceList
	hooks    *replica.HookList
	factors  *chat.FactorList
	emoji    *replica.EmojiList

	belongings *chat.Belongings
	userGroups *replica.UserGroupList
	scheduled  *replica.ScheduledList
	commands   *replica.SlashCommandList
	private    *replica.PrivateList
}

type identity struct {
	uid                   chat.UID
	name, label           string
	epoch, cursor, queued uint64
	admin, guest, bot     bool

	linked, mustLink, noPassword, mustEnrol bool
}

// expectedResponse returns the expected response to a query from a device that may read. It returns false for queries that are
// checked elsewhere.
func (m *Model) expectedResponse(d *Device, query replica.Query, pos uint64) (response, bool) {
	a := d.Account
	switch q := query.(type) {
	case replica.Whoami:
		login := d.login.at(pos)
		cursor := m.cursorOf(d, pos)
		return response{identity: &identity{a.UID, a.Name, login.label, login.epoch, cursor, a.Length(pos) - cursor,
				a.admin.at(pos), a.guest.at(pos), a.IsIntegration(),
				m.isLinked(a, pos), m.mustLink(a, pos), a.noPassword.at(pos),
				m.needsFactor(a, pos) && !a.hasFactors(pos)}},
			true
	case replica.ListFactors:
		return response{factors: a.listFactors(pos)}, true
	case replica.List:
		prefix := lowerASCII(q.Prefix)
		after := lowerASCII(q.After)
		names := m.sortedNames(func(o *Account) bool {
			return o.has(pos) && strings.HasPrefix(o.lowerName, prefix) && o.lowerName > after && m.canSee(a, o, pos)
		})
		names, more := pageOf(names, q.Limit, 100, m.settings.pageAccounts.at(pos))
		return response{page: &replica.Page{Names: names, More: more}}, true
	case replica.ListBlocked:
		return response{page: &replica.Page{Names: m.sortedNames(func(o *Account) bool { return a.Blocks(o, pos) })}}, true
	case replica.History:
		return m.historyPage(a, q, pos, nil), true
	case replica.ListPeople:
		return response{people: m.listPeople(a, q, pos)}, true
	case replica.ListUserGroups:
		return response{userGroups: m.listUserGroups(a, q, pos)}, true
	case replica.ListEmoji:
		return response{emoji: m.listEmoji(a, q, pos)}, true
	case replica.ListSlashCommands:
		return response{commands: m.listSlashCommands(a, pos)}, true
	case replica.ListPrivate:
		return response{private: m.listPrivate(a, pos)}, true
	case replica.ListChoices:
		return response{choices: &replica.ChoiceList{List: a.preferencesAt(pos), Sections: a.listedSections(pos)}}, true
	case replica.ListScheduled:
		return response{scheduled: m.listScheduled(a, q, pos)}, true
	case replica.ListRoomReminders:
		return m.listRoomReminders(a, q, pos), true
	case replica.ListMessages:
		return response{code: m.validateListMessages(a, q, pos)}, true
	case replica.Typing:
		// A typing request is never rejected.
		return response{}, true
	case replica.ListConversations:
		return m.listConversations(a, q, pos), true
	case replica.ListRooms:
		if q.Archived {
			return m.conversationListing(a, filter(m.rooms, func(v *Conversation) bool {
				return v.archived.at(pos) && !v.IsGroup() && v.readableBy(a, pos) && v.ID > parseWhere(q.After).ID
			}), q.Limit, pos), true
		}
		list := filter(m.rooms, func(v *Conversation) bool {
			return v.Active(pos) && !v.IsGroup() && v.readableBy(a, pos) && v.key.at(pos) > lowerASCII(q.After)
		})
		slices.SortFunc(list, func(x, y *Conversation) int { return strings.Compare(x.key.at(pos), y.key.at(pos)) })
		return m.conversationListing(a, list, q.Limit, pos), true
	case replica.ListHooks:
		return m.listHooks(a, q, pos), true
	case replica.ListBelongings:
		return m.expectedBelongings(a, q, pos), true
	case replica.ListMembers:
		return m.listMembers(a, q, pos), true
	}
	return response{}, false
}

// sortedNames returns the names of the matching accounts in alphabetical order.
func (m *Model) sortedNames(fits func(*Account) bool) (names []string) {
	list := filter(m.accounts, fits)
	slices.SortFunc(list, func(x, y *Account) int { return strings.Compare(x.lowerName, y.lowerName) })
	for _, a := range list {
		names = append(names, a.Name)
	}
	return names
}

func pageSize(asked, usual, most int) int { return min(cmp.Or(max(asked, 0), usual), most) }

func pageOf[T any](list []T, asked, usual, most int) (page []T, more bool) {
	n := min(len(list), pageSize(asked, usual, most))
	return list[:n], n < len(list)
}

// truncate shortens a list to at most the given length, and reports whether that removed anything.
func truncate[T any](list *[]T, most int) (more bool) {
	*list, more = pageOf(*list, most, most, most)
	return more
}

func (m *Model) summary(v *Conversation, a *Account, pos uint64) chat.Summary {
	s := chat.Summary{ID: v.ID, Name: v.name.at(pos), First: v.FirstReadableSeq(a, pos), Last: v.lastAt(pos),
		Topic: v.topic.at(pos), Private: v.privateAt(pos)}
	s.Erased = v.ErasedThrough(pos)
	s.RetentionSec = int64(m.Retention(v, pos) / time.Second)
	if s.First <= s.Last {
		s.LastIndex = v.Messages[s.Last-1].Index
	}
	if v.IsDirect() {
		s.Name = v.Partner(a).displayedName(pos)
		s.Partner = v.Partner(a).UID
	} else {
		s.Members = count(v.memberships, func(member *Membership) bool { return member.has(pos) })
		s.Archived = !v.Active(pos)
		s.Group = v.IsGroup()
		s.SharedHistory = v.sharedHistory.at(pos)
		s.OwnersOnly = v.ownersOnly.at(pos)
		s.AutoJoin = v.autoJoin.at(pos)
		s.RepliesOnly = v.allowsOnlyReplies(a, pos)
		s.Guests = v.countGuests(pos)
	}
	if member := v.Member(a, pos); member != nil {
		c := member.counts.at(pos)
		s.Member = true
		s.Owner = member.owner.at(pos)
		s.Read = c.read
		s.Unread = member.unread(pos)
		s.Mentions = c.mentions
		s.Added = member.isNew(pos)
		if s.UnreadReplies = m.unreadReplies(member, pos); s.UnreadReplies > 0 {
			m.observer.RecordMark(coverage.RepliesUnread)
		}
	}
	if s.Mentions > 0 {
		m.observer.RecordMark(coverage.MentionCounted)
	}
	return s
}

func (m *Model) conversationListing(a *Account, list []*Conversation, limit int, pos uint64) response {
	l := &replica.Listing{}
	list, l.More = pageOf(list, limit, m.sizes.ListedItems, m.sizes.ListedItems)
	for _, v := range list {
		l.Conversations = append(l.Conversations, m.summary(v, a, pos))
	}
	return response{listing: l}
}

func (m *Model) listConversations(a *Account, q replica.ListConversations, pos uint64) response {
	if q.Only == (chat.Where{}) {
		return m.conversationListing(a, filter(m.conversations, func(v *Conversation) bool {
			if v.ID <= q.After || v.Member(a, pos) == nil {
				return false
			}
			blocksPartner := v.IsDirect() && a.Blocks(v.Partner(a), pos)
			return !blocksPartner && (q.Groups || !v.IsGroup())
		}), q.Limit, pos)
	}
	v, code := m.Find(a, q.Only, pos)
	if code != chat.OK {
		return response{code: code}
	}
	return m.conversationListing(a, []*Conversation{v}, 1, pos)
}

func (m *Model) listMembers(a *Account, q replica.ListMembers, pos uint64) response {
	v := m.findRoom(q.Room, pos)
	if q.Room.ID == 0 && isGroupName(q.Room.Name) {
		_, v, _ = m.resolveGroupDM(a, q.Room.Name, pos)
	}
	if v == nil || (!v.readableBy(a, pos) && !v.ManagedBy(a, pos)) {
		return response{code: chat.NoSuchRoom}
	}
	if !v.showsMessagesTo(a, pos) && !v.ManagedBy(a, pos) {
		return response{code: chat.NotMember}
	}
	want := m.conversationListing(a, []*Conversation{v}, 1, pos)
	want.listing.OldNames = v.OldNames(pos)
	list := filter(v.memberships, func(member *Membership) bool { return member.has(pos) })
	slices.SortFunc(list, func(x, y *Membership) int { return strings.Compare(x.Account.lowerName, y.Account.lowerName) })
	for _, member := range list {
		want.listing.Members = append(want.listing.Members,
			chat.RoomMember{UID: member.Account.UID, Name: member.Account.Name, Owner: member.owner.at(pos),
				Suspended: member.Account.suspended.at(pos), Guest: member.Account.guest.at(pos),
				OwnGuest: member.isGuestOf(a, pos)})
	}
	return want
}

// historyPage returns the expected page of messages. It omits Authors, Namesake and activities, which may come from
// other log positions. Replies whose entries are in lost are omitted from a thread.
func (m *Model) historyPage(a *Account, q replica.History, pos uint64, lost []uint64) response {
	if q.Conversation == 0 && !isRoomName(q.With) && !isGroupName(q.With) {
		return m.directHistory(a, q, pos, lost)
	}
	v, code := m.findToRead(a, chat.Where{Name: q.With, ID: q.Conversation}, pos)
	switch {
	case code != chat.OK && code != chat.NoSuchMessage && q.Conversation == 0:
		return response{code: code}
	case code != chat.OK:
		// The page is empty if the account may not read the conversation with that ID, as when a catch-up comes after
		// it has left, or if the group DM has no messages yet.
		return m.fillHistoryPage(&replica.Thread{Conversation: q.Conversation}, nil, q, pos, nil)
	case v.IsDirect():
		q.Members = v.memberUIDs()
		return m.directHistory(a, q, pos, lost)
	}
	t := &replica.Thread{Conversation: v.ID, Room: v.name.at(pos), First: v.FirstReadableSeq(a, pos), Last: v.lastAt(pos)}
	if t.First > q.After+1 {
		m.observer.RecordMark(coverage.RoomPastHidden)
	}
	if t.First < v.firstReadableWithoutSharing(a, pos) && q.After == 0 {
		m.observer.RecordMark(coverage.SharedPastRead)
	}
	return m.fillHistoryPage(t, v.Messages[t.First-1:t.Last], q, pos, lost)
}

func (m *Model) directHistory(a *Account, q replica.History, pos uint64, lost []uint64) response {
	t := &replica.Thread{Members: q.Members}
	if t.Members == ([2]chat.UID{}) {
		partner := m.findVisible(a, q.With, pos)
		if partner == nil {
			return response{code: chat.NoSuchUser}
		}
		t.Members = [2]chat.UID{min(a.UID, partner.UID), max(a.UID, partner.UID)}
	}
	i := slices.Index(t.Members[:], a.UID)
	if i < 0 {
		return response{code: chat.NotMember}
	}
	partner := m.Account(t.Members[1-i])
	if !m.canSee(a, partner, pos) {
		return response{code: chat.NoSuchUser}
	}
	t.Names = m.shownNames(t.Members, pos)
	var readable []*Message
	if v := findDirectConversation(a, partner, pos); v != nil {
		t.Conversation = v.ID
		t.First = valueIf(v.ErasedThrough(pos) > 0, v.ErasedThrough(pos)+1)
		t.Last = v.lastAt(pos)
		readable = v.Messages[v.ErasedThrough(pos):t.Last]
	}
	return m.fillHistoryPage(t, readable, q, pos, lost)
}

func (m *Model) shownNames(pair [2]chat.UID, pos uint64) (names [2]string) {
	for i, uid := range pair {
		if a := m.Account(uid); a != nil && a.since <= pos {
			names[i] = a.displayedName(pos)
		}
	}
	return names
}

// authorName returns the author's name as shown next to a message.
func (m *Model) authorName(uid chat.UID, pos uint64) string {
	if a := m.Account(uid); a != nil {
		return a.displayedName(pos)
	}
	return "system"
}

// fillHistoryPage fills t with the page that q requests from the messages that the user may read.
func (m *Model) fillHistoryPage(t *replica.Thread, readable []*Message, q replica.History, pos uint64, lost []uint64) response {
	if q.Root > t.Last {
		return response{code: chat.NoSuchMessage}
	}
	root := firstMatch(valueIf(q.Root != 0, readable), func(msg *Message) bool { return msg.Seq == q.Root })
	list := readable
	if q.Root != 0 {
		list = filter(list, func(msg *Message) bool {
			return msg.Placement != chat.InConversation && msg.ReplyTo == q.Root && !slices.Contains(lost, msg.Index)
		})
	} else if q.WithoutReplies {
		list = filter(list, func(msg *Message) bool { return msg.Placement != chat.InThread })
	}
	upTo := func(seq uint64) int { return sort.Search(len(list), func(i int) bool { return list[i].Seq > seq }) }
	size := pageSize(q.Limit, 50, m.settings.pageMessages.at(pos))
	more := false
	if q.Latest || q.Before != 0 {
		list = list[:upTo(q.Before-1)] // wraps to the maximum if Before is 0
		more = len(list) > size
		list = list[max(0, len(list)-size):]
	} else {
		list, more = pageOf(list[upTo(q.After):], size, size, size)
	}
	t.More = more && (q.Root != 0 || q.WithoutReplies)
	switch {
	case q.Root == 0 && len(list) > 0 && list[len(list)-1].Seq-list[0].Seq >= uint64(len(list)):
		m.observer.RecordMark(coverage.RepliesLeftOut)
	case q.Root != 0 && root == nil && len(list) > 0:
		m.observer.RecordMark(coverage.RootHidden)
	case q.Root != 0 && more:
		m.observer.RecordMark(coverage.ThreadContinues)
	}
	if root != nil {
		list = append([]*Message{root}, list...)
	}
	t.Messages = make([]chat.Message, len(list))
	for i, msg := range list {
		t.Messages[i] = msg.At(pos)
	}
	return response{thread: t}
}

// isCorrectNameReuseWarning reports whether a response correctly warns the viewer that another account has reused a
// deleted account's name. The warning is the deletion date, or 0 for none. Every older account is warned until it
// writes to the new one. Servers don't know the authors of imported messages, so either response is accepted then.
func (m *Model) isCorrectNameReuseWarning(date int64, viewer, other *Account, pos uint64) bool {
	if other == nil || other.previousHolderDeletedOn == 0 || !other.has(pos) || viewer.UID >= other.UID {
		return date == 0
	}
	v := findDirectConversation(viewer, other, pos)
	switch {
	case v != nil && v.Source != "":
		return date == 0 || date == other.previousHolderDeletedOn
	case v != nil && firstMatch(v.Messages[:v.lastAt(pos)], func(msg *Message) bool {
		return msg.Author == viewer.UID
	}) != nil:
		return date == 0
	}
	m.observer.RecordMark(coverage.NameReuseWarned)
	return date == other.previousHolderDeletedOn
}

// openInvites returns the valid invites at a log position and cluster time, sorted by expiry.
func (m *Model) openInvites(pos uint64, time int64) (list []chat.OpenInvite) {
	for _, v := range filter(m.invites, func(v *invite) bool { return v.isValidAt(pos, time) }) {
		open := chat.OpenInvite{Hash: v.hash, Uses: v.uses.at(pos), Admins: m.adminUses(v, pos),
			LeftNs: v.expires - time, Guests: v.guest, Rooms: v.roomNamesAt(pos)}
		if v.creator != nil {
			open.By = v.creator.Name
		}
		if emailed := m.invitationAt(v.hash, "", pos); emailed != nil {
			open.Address = emailed.To
			open.Delivery = emailed.delivery.at(pos)
		}
		list = append(list, open)
	}
	slices.SortFunc(list, func(x, y chat.OpenInvite) int {
		return cmp.Or(cmp.Compare(x.LeftNs, y.LeftNs), slices.Compare(x.Hash[:], y.Hash[:]))
	})
	return list
}

// searchScope returns where the search index must look. everywhere means all public rooms and the account's direct
// conversations, and spans lists the conversations to search in addition.
func (m *Model) searchScope(
	a *Account, q replica.Search, pos uint64,
) (everywhere bool, spans []chat.Span, code chat.Code) {
	if q.From != "" && m.resolveAuthors(a, q.From, pos) == nil {
		return false, nil, replica.BadSearch
	}
	if _, _, known := m.searchExclusions(a, q, pos); !known {
		return false, nil, replica.BadSearch
	}
	// The index may have recorded imported direct conversations as rooms.
	list := append(filter(a.directConversations, func(v *Conversation) bool { return v.Source != "" && v.readableBy(a, pos) }),
		filter(m.rooms, func(v *Conversation) bool { return v.privateAt(pos) && v.readableBy(a, pos) })...)
	onlyOwn := a.guest.at(pos) || a.IsIntegration()
	if onlyOwn {
		readable := func(v *Conversation) bool { return v.showsMessagesTo(a, pos) }
		list = append(filter(a.directConversations, readable), filter(m.rooms, readable)...)
	}
	if q.In != "" {
		v, code := m.findToRead(a, parseWhere(q.In), pos)
		if code != chat.OK {
			// A direct conversation with no messages yet is not an error.
			return false, nil, valueIf(code != chat.NoSuchMessage, code)
		}
		list = []*Conversation{v}
	}
	for _, v := range list {
		from := v.FirstReadableSeq(a, pos)
		if v.IsDirect() && q.In == "" { // the index omits erased messages itself
			from = 1
		}
		spans = append(spans, chat.Span{Conversation: v.ID, First: from})
	}
	return q.In == "" && !onlyOwn, spans, chat.OK
}

// searchExclusions returns the authors and conversations that a search excludes, and whether all their names resolve.
func (m *Model) searchExclusions(
	a *Account, q replica.Search, pos uint64,
) (authors []chat.UID, places []chat.ConversationID, known bool) {
	known = true
	for _, name := range valueIf(q.NotFrom != "", strings.Split(q.NotFrom, "\n")) {
		meant := m.resolveAuthors(a, name, pos)
		authors = append(authors, meant...)
		known = known && meant != nil
	}
	for _, name := range valueIf(q.NotIn != "", strings.Split(q.NotIn, "\n")) {
		v, code := m.findToRead(a, parseWhere(name), pos)
		if code == chat.OK {
			places = append(places, v.ID)
		}
		known = known && (code == chat.OK || code == chat.NoSuchMessage)
	}
	return authors, places, known
}

// visibleSearchHits returns the messages from the index's results that an account may see. The index covers the log up
// to indexed.
func (m *Model) visibleSearchHits(
	a *Account, q replica.Search, authors []chat.UID, entries []uint64, indexed uint64, at readPositions,
) (hits []replica.Hit) {
	pos := at.pos
	for _, index := range entries {
		stored := m.MessageOf(index)
		if stored == nil {
			continue
		}
		v := m.Conversation(stored.Conversation)
		switch msg := at.text(v, stored); {
		case !v.readableBy(a, pos) && v.readableBy(nil, pos):
			m.observer.RecordMark(coverage.GuestSearched)
		case !v.showsMessagesTo(a, pos), msg.Seq < v.FirstReadableSeq(a, pos), msg.Body == "", msg.Edited > indexed:
		case q.From != "" && !slices.Contains(authors, msg.Author), q.Since != 0 && msg.Date < q.Since,
			q.Until != 0 && msg.Date >= q.Until:
		case q.In == "" && v.IsDirect() && a.Blocks(v.Partner(a), pos):
		default:
			hits = append(hits, m.newSearchHit(a, v, msg, at))
		}
	}
	return slices.DeleteFunc(hits, func(h replica.Hit) bool { return m.failsSearchFilter(q, &h.Message, pos) })
}

// failsSearchFilter reports whether a message fails the search's file or thread filter. Only the index filters by links.
func (m *Model) failsSearchFilter(q replica.Search, msg *chat.Message, pos uint64) bool {
	isWrong := func(trait replica.MessageTraits, has bool) bool {
		return (has && q.Without&trait != 0) || (!has && q.With&trait != 0)
	}
	isReply := msg.Placement == chat.InThread || msg.Placement == chat.InBoth
	isRoot := msg.Activity != nil && msg.Activity.LastReply != 0
	stored := m.MessageOf(msg.Index)
	hasFile := len(stored.filesAt(pos)) > valueIf(stored.previewImage(pos) != nil, 1)
	return isWrong(replica.HasFile, hasFile) || isWrong(replica.IsThread, isReply || isRoot)
}

func (m *Model) newSearchHit(a *Account, v *Conversation, msg chat.Message, at readPositions) replica.Hit {
	if v.firstActivity <= at.requestPos {
		msg = m.withActivity(a, msg, at.pos)
	}
	return replica.Hit{Message: msg, In: v.NameFor(a, at.pos), Author: m.authorName(msg.Author, at.pos)}
}

func sameHit(a, b replica.Hit) bool {
	return a.In == b.In && a.Author == b.Author && sameMessage(withoutMention(a.Message), withoutLayout(b.Message))
}

// MessageOf returns the message that an entry created, or nil.
func (m *Model) MessageOf(index uint64) *Message {
	if e := m.entry(index); e != nil {
		return e.message
	}
	return nil
}

func (m *Model) entry(index uint64) *appliedEntry {
	if index-1 < uint64(len(m.entries)) {
		return m.entries[index-1]
	}
	return nil
}
