package attention

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/event"
)

// The servers store an account's preferences ("choices") as opaque key-value pairs. These keys are shared with the web
// app's chat/choices.js:
//
//	star:ID       the conversation is starred
//	closed:ID     its last sequence number when it was closed; a newer message reopens it
//	opened:ID     its read mark when the user first opened it after being added
//	unread:ID     the read mark to which the user moved a muted conversation back, so that it shows as unread
//	saved:ID:SEQ  a saved message
//	only-unread   the sidebar hides conversations that are read

// Preferences holds an account's sidebar preferences and saved messages. The zero value is empty.
type Preferences struct {
	OnlyUnread bool
	Saved      []event.MessageID // most recently saved first

	byConversation map[preferenceKey]string
	sections       []chat.Section
}

// preferenceKey is the key of a per-conversation preference.
type preferenceKey struct {
	kind string
	id   chat.ConversationID
}

func (k preferenceKey) String() string { return fmt.Sprintf("%s:%d", k.kind, k.id) }

// PreferencesOf parses the preferences returned by a server. It ignores unknown keys.
func PreferencesOf(list []chat.Choice) Preferences {
	c := Preferences{byConversation: map[preferenceKey]string{}}
	for _, choice := range slices.Backward(list) {
		kind, rest, _ := strings.Cut(choice.Key, ":")
		first, second, _ := strings.Cut(rest, ":")
		id := chat.ConversationID(parseNumber(first))
		switch {
		case choice.Key == "only-unread":
			c.OnlyUnread = true
		case id == 0:
		case kind == "saved" && parseNumber(second) != 0:
			c.Saved = append(c.Saved, event.MessageID{Conversation: id, Seq: parseNumber(second)})
		case rest == first:
			c.byConversation[preferenceKey{kind, id}] = choice.Value
		}
	}
	return c
}

// parseNumber parses a decimal number without leading zeros, as the web app writes it. It returns 0 for any other text.
func parseNumber(text string) uint64 {
	n, err := strconv.ParseUint(text, 10, 63)
	if err != nil || text[0] == '0' {
		return 0
	}
	return n
}

// Starred reports whether a conversation is starred.
func (c Preferences) Starred(id chat.ConversationID) bool {
	return c.byConversation[preferenceKey{"star", id}] != ""
}

// Closed reports whether a conversation was closed, and has had no message since.
func (c Preferences) Closed(s *chat.Summary) bool {
	value := c.byConversation[preferenceKey{"closed", s.ID}]
	return value != "" && parseNumber(value) == s.Last
}

// wasOpened reports whether the user has opened a room since being added to it. The read marker may be one message
// further than it was then, to allow for the notice that follows a join. In a private room, any number of notices can
// follow, but the history starts at the join.
func (c Preferences) wasOpened(s *chat.Summary) bool {
	value := c.byConversation[preferenceKey{"opened", s.ID}]
	next := parseNumber(value) + 1
	return value != "" && (s.Read <= next || (s.Private && s.First <= next))
}

// isMarkedUnread reports whether the user has marked a muted conversation as unread, and has not read in it since.
func (c Preferences) isMarkedUnread(s *chat.Summary) bool {
	return c.byConversation[preferenceKey{"unread", s.ID}] == strconv.FormatUint(s.Read, 10)
}

// IsSaved reports whether a message is saved.
func (c Preferences) IsSaved(m event.MessageID) bool { return slices.Contains(c.Saved, m) }

func setOrClear(key string, on bool, value uint64) chat.SetChoice {
	if !on {
		return chat.SetChoice{Key: key}
	}
	return chat.SetChoice{Key: key, Value: strconv.FormatUint(value, 10)}
}

// Star returns the command that stars or unstars a conversation.
func Star(s *chat.Summary, on bool) chat.SetChoice {
	return setOrClear(preferenceKey{"star", s.ID}.String(), on, 1)
}

// Close returns the command that hides a conversation from the sidebar until its next message, or shows it again.
func Close(s *chat.Summary, on bool) chat.SetChoice {
	return setOrClear(preferenceKey{"closed", s.ID}.String(), on, s.Last)
}

// Accept returns the command that records that the user has opened a room that they were added to, which clears the
// room's "added" indicator.
func Accept(s *chat.Summary) chat.SetChoice {
	return setOrClear(preferenceKey{"opened", s.ID}.String(), true, s.Read)
}

// ShowAsUnread returns the commands that give a conversation an indicator after its read marker was moved back to read.
// There are none if its notification level shows every unread message anyway.
func ShowAsUnread(id chat.ConversationID, level chat.NotifyLevel, read uint64) []chat.SetChoice {
	if countsEveryMessage(level) {
		return nil
	}
	return []chat.SetChoice{setOrClear(preferenceKey{"unread", id}.String(), true, read)}
}

// AcceptAll returns an Accept command for each room that the user was added to and has not opened.
func (c Preferences) AcceptAll(list []chat.Summary) (accepts []chat.SetChoice) {
	for i := range list {
		if s := &list[i]; s.Added && !c.wasOpened(s) {
			accepts = append(accepts, Accept(s))
		}
	}
	return accepts
}

// Save returns the command that adds a message to the saved messages or removes it.
func Save(m event.MessageID, on bool) chat.SetChoice {
	return setOrClear(fmt.Sprintf("saved:%d:%d", m.Conversation, m.Seq), on, 1)
}

// OnlyUnread returns the command that sets whether the sidebar hides conversations that are read.
func OnlyUnread(on bool) chat.SetChoice { return setOrClear("only-unread", on, 1) }

// PruneCommands returns the commands that delete preferences that no longer have any effect. joined must list all of the
// account's conversations.
func (c Preferences) PruneCommands(joined []chat.Summary) (list []chat.SetChoice) {
	useful := map[preferenceKey]bool{}
	for i := range joined {
		s := &joined[i]
		useful[preferenceKey{"star", s.ID}] = true
		useful[preferenceKey{"closed", s.ID}] = c.Closed(s)
		useful[preferenceKey{"opened", s.ID}] = s.Added
		useful[preferenceKey{"unread", s.ID}] = c.isMarkedUnread(s)
	}
	for key := range c.byConversation {
		if slices.Contains([]string{"star", "closed", "opened", "unread"}, key.kind) && !useful[key] {
			list = append(list, chat.SetChoice{Key: key.String()})
		}
	}
	slices.SortFunc(list, func(a, b chat.SetChoice) int { return strings.Compare(a.Key, b.Key) })
	return list
}
