package webapi

import (
	"slices"
	"testing"

	"parley/core/chat"
	"parley/realnet/wire"
)

// The event message of a mention is for the bot, whether app_mention follows it or not.
func TestEachEventOfAMentionIsToTheBot(t *testing.T) {
	message := apiEvent{kind: "message", toBot: true}
	for _, row := range []struct {
		set      chat.EventSet
		namesBot bool
		want     []apiEvent
	}{
		{chat.ChannelMessages, true, []apiEvent{message}},
		{chat.ChannelMessages | chat.AppMentions, true, []apiEvent{message, {kind: mentionEvent, toBot: true}}},
		{chat.ChannelMessages | chat.AppMentions, false, []apiEvent{{kind: "message"}}},
	} {
		if got := chooseEvents(row.set, apiChannel{}, row.namesBot); !slices.Equal(got, row.want) {
			t.Errorf("%+v gives %+v", row, got)
		}
	}
}

// A socket that subscribes again passes no event that it has not seen: another socket may have noted its
// envelope as open.
func TestOvertakenSocketEnds(t *testing.T) {
	for after, want := range map[uint64]error{4: nil, 5: nil, 6: errFellBehind} {
		s := &socketFeed{attached: true, lastProcessed: 5}
		if err := s.handleAttached(&wire.Attached{After: after}); err != want || s.lastProcessed != 5 {
			t.Errorf("a subscription after %d gives %v, and the socket is at %d", after, err, s.lastProcessed)
		}
	}
}
