package attention

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/cmd/parley/internal/event"
	"parley/core/chat"
)

// Servers keep an account's choices without reading them. These keys are shared with the page's chat/choices.js:
//
//	star:ID        the conversation has a star
//	closed:ID      the number of its last message when it was closed. A later one brings it back
//	opened:ID      its read mark when the person first opened it, after somebody had added them
//	saved:ID:SEQ   a saved message
//	only-unread    the list leaves out what is read

// Choices are what an account has chosen for its list of conversations. The zero value has none.
type Choices struct {
	OnlyUnread bool
	Saved      []event.MessageID // the one that was saved last comes first

	about    map[choiceKey]string
	sections []chat.Section
}

// choiceKey is a key that names a conversation.
type choiceKey struct {
	kind string
	id   chat.ConversationID
}

func (k choiceKey) String() string { return fmt.Sprintf("%s:%d", k.kind, k.id) }

// ChoicesOf reads a server's list. It ignores keys that it does not know.
func ChoicesOf(list []chat.Choice) Choices {
	c := Choices{about: map[choiceKey]string{}}
	for _, choice := range slices.Backward(list) {
		kind, rest, _ := strings.Cut(choice.Key, ":")
		first, second, _ := strings.Cut(rest, ":")
		id := chat.ConversationID(number(first))
		switch {
		case choice.Key == "only-unread":
			c.OnlyUnread = true
		case id == 0:
		case kind == "saved" && number(second) != 0:
			c.Saved = append(c.Saved, event.MessageID{Conversation: id, Seq: number(second)})
		case rest == first:
			c.about[choiceKey{kind, id}] = choice.Value
		}
	}
	return c
}

// number is 0 unless the text is a number as the page writes one.
func number(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 63)
	if err != nil || text[0] == '0' {
		return 0
	}
	return n
}

// Starred reports whether a conversation has a star.
func (c Choices) Starred(id chat.ConversationID) bool { return c.about[choiceKey{"star", id}] != "" }

// Closed reports whether a conversation was closed, and has had no message since.
func (c Choices) Closed(s *chat.Summary) bool {
	value := c.about[choiceKey{"closed", s.ID}]
	return value != "" && number(value) == s.Last
}

// opened allows for the notice that follows a join, as chat.Summary.Added does.
func (c Choices) opened(s *chat.Summary) bool {
	value := c.about[choiceKey{"opened", s.ID}]
	return value != "" && s.Read <= number(value)+1
}

// IsSaved reports whether a message is saved.
func (c Choices) IsSaved(m event.MessageID) bool { return slices.Contains(c.Saved, m) }

func choose(key string, on bool, value uint64) chat.SetChoice {
	if !on {
		return chat.SetChoice{Key: key}
	}
	return chat.SetChoice{Key: key, Value: strconv.FormatUint(value, 10)}
}

// Star gives a conversation a star, or takes it away.
func Star(s *chat.Summary, on bool) chat.SetChoice {
	return choose(choiceKey{"star", s.ID}.String(), on, 1)
}

// Close takes a conversation off the list until its next message, or brings it back.
func Close(s *chat.Summary, on bool) chat.SetChoice {
	return choose(choiceKey{"closed", s.ID}.String(), on, s.Last)
}

// Accept ends Sign.Added.
func Accept(s *chat.Summary) chat.SetChoice {
	return choose(choiceKey{"opened", s.ID}.String(), true, s.Read)
}

// AcceptAll is Accept for those conversations that need it.
func (c Choices) AcceptAll(list []chat.Summary) (accepts []chat.SetChoice) {
	for i := range list {
		if s := &list[i]; s.Added && !c.opened(s) {
			accepts = append(accepts, Accept(s))
		}
	}
	return accepts
}

// Save puts a message on the list of saved ones, or takes it off.
func Save(m event.MessageID, on bool) chat.SetChoice {
	return choose(fmt.Sprintf("saved:%d:%d", m.Conversation, m.Seq), on, 1)
}

// OnlyUnread has the list leave out what is read, or show it again.
func OnlyUnread(on bool) chat.SetChoice { return choose("only-unread", on, 1) }

// Useless gives the commands that delete the choices which have no effect any more. joined is all
// conversations of the account.
func (c Choices) Useless(joined []chat.Summary) (list []chat.SetChoice) {
	useful := map[choiceKey]bool{}
	for i := range joined {
		s := &joined[i]
		useful[choiceKey{"star", s.ID}] = true
		useful[choiceKey{"closed", s.ID}] = c.Closed(s)
		useful[choiceKey{"opened", s.ID}] = s.Added
	}
	for key := range c.about {
		if slices.Contains([]string{"star", "closed", "opened"}, key.kind) && !useful[key] {
			list = append(list, chat.SetChoice{Key: key.String()})
		}
	}
	slices.SortFunc(list, func(a, b chat.SetChoice) int { return strings.Compare(a.Key, b.Key) })
	return list
}
