package overview

import (
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/text/period"
)

// BotSettingsHelp is the help text of "bot set" in parley and parleyd.
const BotSettingsHelp = `Change a setting for a bot that uses the Web API.

  repeat-window TIME|off  Drop identical messages sent to the same place within
                          TIME (up to 1h), unless they have an idempotency key.
                          This also drops intentional duplicates. Default: off.
  backlog TIME|all        Skip events older than TIME (up to 30d) when a socket
                          connects. Default for a new bot: 15m.
  edit-events on|off      Send events for edits and deletions. Default: off.
  events NAMES|all|none   Send only these comma-separated events:
                          message.channels, message.groups, message.im,
                          message.mpim, app_mention, reaction_added,
                          reaction_removed. The default, all, means all but
                          the reactions.
  retry-forever on|off    Retry an envelope until it is acknowledged, instead of
                          only 3 times. Default: off.

Write TIME as 90s, 2m, 1h or 7d. See docs/programming/bots.md.`

var botOptions = []chat.BotOption{
	chat.BotRepeatWindow, chat.BotBacklog, chat.BotEditEvents, chat.BotEvents, chat.BotRetryForever,
}

// ParseBotSetting parses the arguments of "bot set".
func ParseBotSetting(bot, setting, value string) (chat.SetBotOption, error) {
	for _, option := range botOptions {
		c := chat.SetBotOption{Name: bot, Option: option}
		name, zero := c.NameAndValue()
		switch {
		case name != setting:
			continue
		case value == zero:
		case c.Option == chat.BotEvents:
			var events chat.EventSet
			err := events.UnmarshalText([]byte(value))
			c.Value = uint64(events)
			return c, err
		case c.Option.Max() == 1 && value == "on":
			c.Value = 1
		case c.Option.Max() == 1:
			return c, fmt.Errorf("%s must be on or off, not %.40q", name, value)
		default:
			if c.Value = wholeSeconds(value); c.Value == 0 || c.Value > c.Option.Max() {
				_, most := chat.SetBotOption{Option: c.Option, Value: c.Option.Max()}.NameAndValue()
				return c, fmt.Errorf("%s must be %s or a duration from 1s to %s, not %.40q", name, zero, most, value)
			}
		}
		return c, nil
	}
	return chat.SetBotOption{}, fmt.Errorf(
		"unknown bot setting %.40q: use repeat-window, backlog, edit-events, events or retry-forever", setting)
}

// wholeSeconds parses a positive whole number of seconds, written like 90s or 7d. It returns 0 for anything else.
func wholeSeconds(text string) uint64 {
	if d, _ := period.Parse(text); d > 0 && d%time.Second == 0 {
		return uint64(d / time.Second)
	}
	return 0
}

// BotSettingMessage returns the confirmation for a changed bot setting.
func BotSettingMessage(c chat.SetBotOption) string {
	name, value := c.NameAndValue()
	return fmt.Sprintf("%s: %s is %s", c.Name, name, value)
}

// BotDetails returns the lines shown under a bot in a terminal listing: its non-default settings, its last rejected
// call and the events that were skipped or never acknowledged.
func BotDetails(a chat.Account) (lines []string) {
	var changed []string
	add := func(option chat.BotOption, value uint64) {
		if name, text := (chat.SetBotOption{Option: option, Value: value}).NameAndValue(); value != 0 {
			changed = append(changed, name+" "+text)
		}
	}
	add(chat.BotRepeatWindow, a.Options.RepeatSec)
	add(chat.BotBacklog, a.Options.BacklogSec)
	if a.Options.EditEvents {
		add(chat.BotEditEvents, 1)
	}
	add(chat.BotEvents, uint64(a.Options.Events))
	if a.Options.RetryForever {
		add(chat.BotRetryForever, 1)
	}
	if a.Paused != 0 {
		lines = append(lines, "  paused, because "+a.Paused.Explanation()+". bot token replaces its token, and bot resume keeps it")
	}
	if changed != nil {
		lines = append(lines, "  settings: "+strings.Join(changed, ", "))
	}
	if r := a.LastRefusal; r.Error != "" {
		call := strings.TrimSuffix(r.Method+" in "+r.Channel, " in ")
		date := time.UnixMilli(r.Date).Format("2006-01-02 15:04")
		lines = append(lines, fmt.Sprintf("  last refusal: %s, for %s, %s", r.Error, call, date))
	}
	if a.Skipped > 0 {
		lines = append(lines, fmt.Sprintf("  old events skipped: %d", a.Skipped))
	}
	if a.GivenUp.Count > 0 {
		lines = append(lines, describeGivenUp(a.GivenUp))
	}
	return lines
}

func describeGivenUp(g chat.GivenUp) string {
	message := strings.TrimSuffix(fmt.Sprintf("message %d in %s", g.Seq, g.Channel), " in ")
	date := time.UnixMilli(g.Date).Format("2006-01-02 15:04")
	return fmt.Sprintf("  unacknowledged events dropped: %d; latest: %s for %s, %s", g.Count, g.Event, message, date)
}
