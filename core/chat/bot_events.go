package chat

import (
	"fmt"
	"slices"
	"strings"
)

// EventSet is the set of Socket Mode event types that a bot subscribes to. Zero means all types.
type EventSet uint8

// The event types. The first four are messages in public rooms, private rooms, direct conversations and group DMs.
const (
	ChannelMessages EventSet = 1 << iota
	PrivateMessages
	DirectMessages
	GroupMessages
	AppMentions

	allMessages = AppMentions - 1
	allEvents   = allMessages | AppMentions
)

// eventNames returns Slack's names for the event types, in bit order.
func eventNames() []string {
	return []string{"message.channels", "message.groups", "message.im", "message.mpim", "app_mention"}
}

// Has reports whether the set includes an event type.
func (s EventSet) Has(event EventSet) bool { return s == 0 || s&event != 0 }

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
			chosen = allEvents
		default:
			return fmt.Errorf("sockets bring no event %.40q: give all, or some of %s", name, known)
		}
	}
	if chosen == allEvents {
		chosen = 0
	}
	*s = chosen
	return nil
}
