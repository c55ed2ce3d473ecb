package event

import (
	"math"

	"parley/core/chat"
)

// Erased is the set of messages that the cluster has erased in bulk: prefixes of conversations, whole rooms, and all
// messages of an account. The zero value is empty.
type Erased struct {
	through  map[chat.ConversationID]uint64
	accounts map[chat.UID]bool

	// InHistory reports whether a log entry is part of the cluster's current history. After a restore, new messages
	// reuse the sequence numbers of lost ones, and erasing the new ones must not affect the lost ones. If it is nil,
	// all entries count.
	InHistory func(epoch, pos uint64) bool
}

// Add adds the erasures returned by a server.
func (x *Erased) Add(list chat.Erasures) {
	if x.through == nil {
		x.through = map[chat.ConversationID]uint64{}
		x.accounts = map[chat.UID]bool{}
	}
	for _, c := range list.Conversations {
		x.through[c.Conversation] = max(x.through[c.Conversation], c.Through)
	}
	for _, id := range list.Rooms {
		x.through[id] = math.MaxUint64
	}
	for _, uid := range list.Accounts {
		x.accounts[uid] = true
	}
}

// IsEmpty reports whether x contains no erasures.
func (x *Erased) IsEmpty() bool { return len(x.through)+len(x.accounts) == 0 }

func (x *Erased) survivedRestores(e *Event) bool {
	return x.InHistory == nil || x.InHistory(e.Epoch, e.Pos)
}

// Has reports whether the text of an event's message is erased.
func (x *Erased) Has(e *Event) bool {
	return (e.Seq <= x.through[e.Conversation] || x.accounts[chat.UID(e.From)]) && x.survivedRestores(e)
}

// Blank removes erased text and quotes from an event, so that it looks as it would if the feed delivered it now. It
// reports whether it changed the event.
func (x *Erased) Blank(e *Event) (changed bool) {
	if !e.HasText() {
		return false
	}
	switch has := x.Has(e); {
	case has && e.Seq <= x.through[e.Conversation]:
		*e = e.AsErased(e.Seq, e.Seq)
		return true
	case has && !e.AuthorErased:
		e.Body = ""
		e.Files = nil
		e.Buttons = nil
		e.Edited = true
		e.AuthorErased = true
		changed = true
	}
	switch {
	case e.Quote == nil, !x.survivedRestores(e):
		return changed
	case e.ReplyTo <= x.through[e.Conversation], e.QuotedUID == 0 && len(x.accounts) > 0:
		// Older versions didn't record the quoted author, so such a quote is dropped if any account was erased.
		e.Quote = nil
	case x.accounts[chat.UID(e.QuotedUID)] && !e.Quote.AuthorErased:
		e.Quote = &Quote{From: e.Quote.From, AuthorErased: true}
	default:
		return changed
	}
	return true
}

// AsErased returns a placeholder event that marks a range of messages in this event's conversation as erased.
func (e *Event) AsErased(from, to uint64) Event {
	return Event{N: e.N, Epoch: e.Epoch, Pos: e.Pos, Kind: KindSkipped, Me: e.Me, Members: e.Members,
		Names: e.Names, Seq: from, To: to,
		More: e.More, Conversation: e.Conversation, Former: e.Former, Erased: true}
}

// JoinErased merges placeholders for adjacent erased messages. The result is only for display: each original inbox
// event must still be marked as shown.
func JoinErased(events []Event) (list []Event) {
	open := map[[2]uint64]int{} // per conversation, the index of the placeholder to extend
	for _, e := range events {
		if e.Kind != KindSkipped || !e.Erased {
			delete(open, e.Members)
		} else if i, ok := open[e.Members]; ok && list[i].Seq <= e.Seq && e.Seq <= list[i].To+1 {
			list[i].To = max(list[i].To, e.To)
			continue
		} else {
			open[e.Members] = len(list)
		}
		list = append(list, e)
	}
	return list
}
