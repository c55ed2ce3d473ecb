package overview

import (
	"strings"
	"testing"

	"parley/core/chat"
)

// A setting that is taken is within its range, and is printed in a form that is taken again.
func FuzzParseBotSetting(f *testing.F) {
	for value := range strings.FieldsSeq(
		"on off all 90s 2m 1h 61m 7d 31d 0s -1s 1.5s 5 d message app_mention,message.im",
	) {
		for setting := range strings.FieldsSeq(
			"repeat-window backlog edit-events legacy-api events retry-forever other",
		) {
			f.Add(setting, value)
		}
	}
	f.Fuzz(func(t *testing.T, setting, value string) {
		c, err := ParseBotSetting("echo", setting, value)
		if err != nil {
			return
		}
		name, shown := c.NameAndValue()
		if again, err := ParseBotSetting("echo", name, shown); err != nil || again != c || name != setting ||
			c.Value > c.Option.Max() {
			t.Errorf("%s %s is %+v, and then %+v, %v", setting, value, c, again, err)
		}
	})
}

func TestBotDetailsOfSockets(t *testing.T) {
	got := strings.Join(BotDetails(chat.Account{
		Options: chat.BotOptions{Events: chat.DirectMessages | chat.AppMentions, RetryForever: true},
		GivenUp: chat.GivenUp{Count: 3, Event: "app_mention", Channel: "#ops", Seq: 12, Date: 1e12},
	}), "\n")
	want := "  settings: events message.im,app_mention, retry-forever on\n" +
		"  unacknowledged events dropped: 3; latest: app_mention for message 12 in #ops, 2001-09-0"
	if !strings.HasPrefix(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestBotDetails(t *testing.T) {
	got := strings.Join(BotDetails(chat.Account{
		Options:     chat.BotOptions{RepeatSec: 120, EditEvents: true},
		LastRefusal: chat.BotRefusal{Error: "not_in_channel", Method: "chat.postMessage", Channel: "#ops", Date: 1e12},
	}), "\n")
	want := "  settings: repeat-window 2m, edit-events on\n  last refusal: not_in_channel, for chat.postMessage in #ops, 2001-09-0"
	if !strings.HasPrefix(got, want) || BotDetails(chat.Account{}) != nil {
		t.Errorf("got %q", got)
	}
}
