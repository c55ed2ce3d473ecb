package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// EventSet is the set of Socket Mode event types that a bot subscribes to. Zero is shown as "all", and means messages
// and mentions. Reactions must be requested explicitly, because they take space in the bot's event feed.
type EventSet uint8

// The event types. The first four are messages in public rooms, private rooms, direct conversations and group DMs.
const (
	ChannelMessages EventSet = 1 << iota
	PrivateMessages
	DirectMessages
	GroupMessages
	AppMentions
	ReactionsAdded
	ReactionsRemoved
	// NoEvents matches no event type. It is for a bot that only handles buttons and slash commands.
	NoEvents

	allMessages = AppMentions - 1
	allEvents   = allMessages | AppMentions
	knownEvents = allEvents | ReactionsAdded | ReactionsRemoved | NoEvents
)

// eventNames returns Slack's names for the event types, in bit order.
func eventNames() []string {
	return []string{"message.channels", "message.groups", "message.im", "message.mpim", "app_mention",
		"reaction_added", "reaction_removed", "none"}
}

// Has reports whether the set includes an event type.
func (s EventSet) Has(event EventSet) bool { return cmp.Or(s, allEvents)&event != 0 }

// String returns "all", or Slack's names separated by commas.
func (s EventSet) String() string {
	if s == 0 {
		return "all"
	}
	var names []string
	for i, name := range eventNames() {
		if s.Has(1 << i) {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}

// MarshalText returns the same text as String.
func (s EventSet) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText parses the output of String. It also accepts spaces between the names, and "message" for all messages.
func (s *EventSet) UnmarshalText(text []byte) error {
	known := strings.Join(eventNames(), ", ")
	names := strings.Fields(strings.ReplaceAll(string(text), ",", " "))
	if len(names) == 0 {
		return fmt.Errorf("no event is named: give all, or some of %s", known)
	}
	var chosen EventSet
	for _, name := range names {
		switch i := slices.Index(eventNames(), name); {
		case i >= 0:
			chosen |= 1 << i
		case name == "message":
			chosen |= allMessages
		case name == "all":
			chosen |= allEvents
		default:
			return fmt.Errorf("sockets bring no event %.40q: give all, or some of %s", name, known)
		}
	}
	if chosen != NoEvents {
		chosen &^= NoEvents
	}
	if chosen == allEvents {
		chosen = 0
	}
	*s = chosen
	return nil
}

// The feed events that only bots receive.
const (
	// InteractionEvent announces the click or slash command whose ID is Index. It has no conversation.
	InteractionEvent EventKind = iota + ErasedEvent + 1
	// ReactionAddedEvent means that Actor has reacted to message From with Emoji.
	ReactionAddedEvent
	// ReactionRemovedEvent means that Actor has removed that reaction.
	ReactionRemovedEvent
)

func (k EventKind) isReaction() bool { return k == ReactionAddedEvent || k == ReactionRemovedEvent }

// emitReactionEvents reports a changed reaction to the subscribed bots that can read its message. Like an edit event, the
// event is omitted from a full feed.
func emitReactionEvents(s *State, x execution, v view, c React) {
	e := Event{Kind: ReactionAddedEvent, Index: x.at.Index, Conversation: v.thread.id, From: c.Seq, To: c.Seq,
		Actor: v.viewer.uid, Emoji: c.Emoji, Date: x.at.Date}
	subscription := ReactionsAdded
	if c.Remove {
		e.Kind = ReactionRemovedEvent
		subscription = ReactionsRemoved
	}
	for _, o := range s.bots.extraOptions.rows {
		if o.option != BotEvents || !EventSet(o.value).Has(subscription) || o.bot == e.Actor {
			continue
		}
		bot := s.byUID(o.bot)
		if !s.canReadMessage(bot, v.thread.id, c.Seq) || bot.blocks(v.viewer) {
			continue
		}
		if s.feedHasSpace(bot) && (v.room == nil || s.receivesLiveEvents(v.room.member(bot))) {
			s.tell(bot, e, x.out)
		}
	}
}
