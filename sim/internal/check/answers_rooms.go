package check

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/coverage"
	"parley/sim/internal/view"
)

// More of the checker "answers": pages, lists, unread counts and search results are those of the position that they name.

// hiddenFrom is the last number that an account may not read at a position. It demands that it may read the conversation at all.
func (k *Checks) hiddenFrom(uid chat.UID, id chat.ConversationID, at raft.Index) uint64 {
	v := k.Rooms.conversation(id)
	if v == nil || !v.private {
		return 0
	}
	m := v.memberAt(uid, at)
	if m == nil {
		k.fail(ofAnswers, "account %d is shown the private conversation %d, and is no member at entry %d", uid, id, at)
		return 0
	}
	return m.Hidden
}

// listed looks at the answer to a query for conversations or rooms.
func (k *Checks) listed(uid chat.UID, q replica.Query, r *replica.Reply) {
	if _, members := q.(replica.ListMembers); members { // the judge's
		return
	}
	list := r.Listing.Conversations
	for i := range list {
		k.CountsShown(uid, &list[i], r.Pos.Index)
	}
	if q != (replica.ListConversations{}) {
		return
	}
	for _, v := range k.Rooms.Conversations {
		if !v.IsDirect() && v.memberAt(uid, r.Pos.Index) != nil && !slices.ContainsFunc(list, func(s chat.Summary) bool { return s.ID == v.ID }) {
			k.fail(ofAnswers, "the conversations of account %d lack room %d at entry %d", uid, v.ID, r.Pos.Index)
		}
	}
}

// CountsShown looks at the read mark and the unread counts that an account is told, by a list or on its feed.
func (k *Checks) CountsShown(uid chat.UID, s *chat.Summary, at raft.Index) {
	k.Looked(ofAnswers)
	if *s != (chat.Summary{ID: s.ID}) {
		k.hiddenFrom(uid, s.ID, at)
	}
	var want unreadCount
	if v := k.Rooms.conversation(s.ID); v != nil && v.memberAt(uid, at) != nil {
		want = v.memberAt(uid, at).countAt(at)
	}
	k.markIf(want.mentions > 0, coverage.MentionCounted)
	if want != (unreadCount{want.since, s.Read, s.Unread, s.Mentions}) {
		k.fail(ofAnswers, "account %d is told mark %d, %d unread and %d mentions of conversation %d; at entry %d they are %d, %d and %d",
			uid, s.Read, s.Unread, s.Mentions, s.ID, at, want.mark, want.unread, want.mentions)
	}
}

// toldToRetry demands that an edit gets E_RETRY only if its message was not committed when the call came.
func (k *Checks) toldToRetry(s *view.Server, c *OpenCall, r *replica.Reply, by chat.UID) {
	edit, ok := c.Command.(chat.Edit)
	if !ok || r.Code != string(chat.Retry) || r.Replayed || k.attempts[c.command].calls() > 1 {
		return
	}
	found, _ := k.Ledger.Chat.Find(by, edit.In)
	if all := k.Ledger.threads[found.ID]; edit.Seq-1 < uint64(len(all)) && all[edit.Seq-1] <= uint64(c.told) {
		k.fail(ofAnswers, "n%d refuses to edit message %d with %s, though clients had been told of it when the call came", s.ID, edit.Seq, r.Code)
	}
}

// hits looks at the answer to a search of a device.
func (k *Checks) hits(s *view.Server, d *Device, found *replica.Found) {
	for _, h := range found.Hits {
		k.found.Mark(coverage.SearchHit, s.Name)
		pair, direct := k.Ledger.Chat.Members(h.Message.Conversation)
		in, code := s.Machine.Chat().Find(d.UID, chat.Where{ID: h.Message.Conversation})
		if direct && !slices.Contains(pair[:], d.UID) || code != chat.OK || h.Message.Seq < in.First {
			k.fail(ofAnswers, "n%d shows the message of entry %d to a search of account %d, which may not read it", s.ID, h.Message.Index, d.UID)
		}
	}
}
