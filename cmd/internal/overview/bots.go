package overview

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"parley/core/chat"
)

// BotSettingsHelp is the help text of "bot set" in parley and parleyd.
const BotSettingsHelp = `Change a setting for a bot that uses the Web API. This requires feature level 9.

  repeat-window TIME|off  Drop identical messages sent to the same place within
                          TIME (up to 1h), unless they have an idempotency key.
                          This also drops intentional duplicates. Default: off.
  backlog TIME|all        Skip events older than TIME (up to 30d) when a socket
                          connects. Default: all.
  edit-events on|off      Send events for edits and deletions. Default: off.
  legacy-api on|off       Behave like Parley 0.4: conversations.history always
                          starts with the newest message, and chat.update
                          replaces the whole text. Default for new bots: off.
  events NAMES|all        Send only these comma-separated events:
                          message.channels, message.groups, message.im,
                          message.mpim, app_mention. Default: all.
  retry-forever on|off    Retry an envelope until it is acknowledged, instead of
                          only 3 times. Default: off.
  legacy-mentions on|off  Behave like Parley 0.5: @name mentions a user even
                          with parse=none or link_names=false. Default for new
                          bots: off.
  legacy-retries on|off   Keep retrying unacknowledged envelopes, like Parley
                          0.5, unless more than 512 pile up. Default for new
                          bots: off.

legacy-api, events and retry-forever require feature level 10, and the other
legacy settings require level 11. Below level 10, use parleyd serve --no-legacy.
Write TIME as 90s, 2m, 1h or 7d. See docs/programming/bots.md.`

// ParseBotSetting parses the arguments of "bot set".
func ParseBotSetting(bot, setting, value string) (chat.SetBotOption, error) {
	for c := (chat.SetBotOption{Name: bot, Option: 1}); c.Option.Max() > 0; c.Option++ {
		name, zero := c.Words()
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
			return c, fmt.Errorf("%s is on or off, not %.40q", name, value)
		default:
			if c.Value = wholeSeconds(value); c.Value == 0 || c.Value > c.Option.Max() {
				_, most := chat.SetBotOption{Option: c.Option, Value: c.Option.Max()}.Words()
				return c, fmt.Errorf("%s is %s, or a time from 1s to %s such as 2m, not %.40q", name, zero, most, value)
			}
		}
		return c, nil
	}
	return chat.SetBotOption{}, fmt.Errorf("a bot has the settings repeat-window, backlog, edit-events, legacy-api, "+
		"legacy-mentions, legacy-retries, events and retry-forever, not %.40q", setting)
}

// wholeSeconds parses a positive whole number of seconds, written like 90s or 7d. It returns 0 for anything else.
func wholeSeconds(text string) uint64 {
	number, inDays := strings.CutSuffix(text, "d")
	if days, err := strconv.ParseUint(number, 10, 16); inDays && err == nil {
		return days * 24 * 3600
	}
	if d, err := time.ParseDuration(text); err == nil && d > 0 && d%time.Second == 0 {
		return uint64(d / time.Second)
	}
	return 0
}

// BotSettingIs returns the confirmation for a changed bot setting.
func BotSettingIs(c chat.SetBotOption) string {
	name, value := c.Words()
	return fmt.Sprintf("%s: %s is %s", c.Name, name, value)
}

// BotDetails returns the lines shown under a bot in a terminal listing: its non-default settings, its last rejected
// call and the events that were dropped without being acknowledged.
func BotDetails(a chat.Account) (lines []string) {
	var changed []string
	add := func(option chat.BotOption, value uint64) {
		if name, text := (chat.SetBotOption{Option: option, Value: value}).Words(); value != 0 {
			changed = append(changed, name+" "+text)
		}
	}
	add(chat.BotRepeatWindow, a.Options.RepeatSec)
	add(chat.BotBacklog, a.Options.BacklogSec)
	if a.Options.EditEvents {
		add(chat.BotEditEvents, 1)
	}
	if a.Options.LegacyAPI {
		add(chat.BotLegacyAPI, 1)
	}
	add(chat.BotEvents, uint64(a.Options.Events))
	if a.Options.RetryForever {
		add(chat.BotRetryForever, 1)
	}
	if a.Options.LegacyMentions {
		add(chat.BotLegacyMentions, 1)
	}
	if a.Options.LegacyRetries {
		add(chat.BotLegacyRetries, 1)
	}
	if a.Paused != 0 {
		lines = append(lines, "  paused, because "+a.Paused.Reason()+". bot token replaces its token, and bot resume keeps it")
	}
	if changed != nil {
		lines = append(lines, "  settings: "+strings.Join(changed, ", "))
	}
	if r := a.LastRefusal; r.Error != "" {
		call := strings.TrimSuffix(r.Method+" in "+r.Channel, " in ")
		date := time.UnixMilli(r.Date).Format("2006-01-02 15:04")
		lines = append(lines, fmt.Sprintf("  last refusal: %s, for %s, %s", r.Error, call, date))
	}
	if a.GivenUp.Count > 0 {
		lines = append(lines, describeGivenUp(a.GivenUp))
	}
	return lines
}

func describeGivenUp(g chat.GivenUp) string {
	message := strings.TrimSuffix(fmt.Sprintf("message %d in %s", g.Seq, g.Channel), " in ")
	date := time.UnixMilli(g.Date).Format("2006-01-02 15:04")
	return fmt.Sprintf("  unanswered events given up: %d; the last: %s, for %s, %s", g.Count, g.Event, message, date)
}
