package event

import (
	"math"

	"parley/core/chat"
)

// Erased is what the cluster has erased in bulk: the beginnings of conversations, rooms, and the messages of accounts.
// The zero value has nothing.
type Erased struct {
	through  map[chat.ConversationID]uint64
	accounts map[chat.UID]bool

	// InHistory says whether the cluster's history has an entry. A restore gives the numbers of lost messages to
	// others, whose erasure says nothing about the lost ones. Nil: it has all.
	InHistory func(epoch, pos uint64) bool
}

// Add takes in what a server has listed.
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

// IsEmpty reports whether x has nothing.
func (x *Erased) IsEmpty() bool { return len(x.through)+len(x.accounts) == 0 }

func (x *Erased) covers(e *Event) bool { return x.InHistory == nil || x.InHistory(e.Epoch, e.Pos) }

// Has reports whether the text of an event's message is erased.
func (x *Erased) Has(e *Event) bool {
	return (e.Seq <= x.through[e.Conversation] || x.accounts[chat.UID(e.From)]) && x.covers(e)
}

// Blank takes all that is erased out of an event, and says whether there was any. It then shows as it would if the feed
// brought it now.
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
		e.Edited = true
		e.AuthorErased = true
		changed = true
	}
	switch {
	case e.Quote == nil, !x.covers(e):
		return changed
	case e.ReplyTo <= x.through[e.Conversation], e.QuotedUID == 0 && len(x.accounts) > 0:
		// an older version has not noted whom it quotes
		e.Quote = nil
	case x.accounts[chat.UID(e.QuotedUID)] && !e.Quote.AuthorErased:
		e.Quote = &Quote{From: e.Quote.From, AuthorErased: true}
	default:
		return changed
	}
	return true
}

// AsErased is the event that stands in the place of e, and says that messages from…to of its conversation are erased.
func (e *Event) AsErased(from, to uint64) Event {
	return Event{N: e.N, Epoch: e.Epoch, Pos: e.Pos, Kind: KindSkipped, Me: e.Me, Members: e.Members,
		Names: e.Names, Seq: from, To: to,
		More: e.More, Conversation: e.Conversation, Former: e.Former, Erased: true}
}

// JoinErased makes one event of those that tell of neighbouring erased messages. It is for the screen: each event of
// the inbox must still be marked as shown.
func JoinErased(events []Event) (list []Event) {
	open := map[[2]uint64]int{} // by conversation: the place in list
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
