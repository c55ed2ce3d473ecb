package webapi

// This file implements the methods for scheduled messages.

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"

	"parley/core/chat"
)

func (a *API) scheduledID(id chat.ScheduledID) string { return a.ids.ID('Q', uint64(id)) }

// dateArgument parses a Unix time in seconds, which may have a fraction, and returns it in milliseconds.
func dateArgument(text string) (dateMs int64, ok bool) {
	seconds, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	if err != nil || !(seconds >= 0 && seconds < 1e15) {
		return 0, false
	}
	return int64(math.Round(seconds * 1000)), true
}

func (c *apiCall) scheduleMessage() (object, error) {
	c.isScheduled = true
	d, err := c.draftOfCall(c.args["channel"], c.args["thread_ts"], "")
	due, wellFormed := dateArgument(c.args["post_at"])
	if err == nil && !wellFormed {
		err = slackError("invalid_time", "post_at must be a Unix timestamp in seconds")
	}
	send := d.send
	r, err := c.submit(c.idempotencyKey(),
		chat.Schedule{Kind: chat.ScheduledMessage, Due: due, To: send.To, ToUID: send.ToUID,
			Body: send.Body, ReplyTo: send.ReplyTo, Placement: send.Placement, Files: send.Files}, err)
	if r.Result.Label != "past" {
		err = remapError(err, "time_in_past", "time_too_far")
	}
	if err != nil {
		return nil, err
	}
	bot := c.userID(c.bot)
	message := object{"type": "delayed_message", "user": bot, "bot_id": bot, "team": c.teamID(),
		"text": chat.TruncateText(c.args["text"], c.maxBody)}
	return object{"channel": c.channelID(d.in), "scheduled_message_id": c.scheduledID(chat.ScheduledID(r.Result.Seq)),
		"post_at": due / 1000, "message": message}, nil
}

// deleteScheduledMessage uses only the message's ID, so that a bot can cancel a message for a room that it can no
// longer access.
func (c *apiCall) deleteScheduledMessage() (object, error) {
	var refusal error
	text := chat.TruncateText(c.args["scheduled_message_id"], maxNameBytes)
	id := chat.ScheduledID(c.ids.Number(text))
	if text != c.scheduledID(id) {
		refusal = slackError("invalid_scheduled_message_id", "")
	}
	_, err := c.submit(c.idempotencyKey(), chat.ManageScheduled{ID: id, Op: chat.CancelScheduled}, refusal)
	return object{}, err
}

// scheduledFilter selects the messages that a chat.scheduledMessages.list call requests.
type scheduledFilter struct {
	channel        string // conversation ID; empty matches all
	oldest, latest int64
}

func (c *apiCall) scheduledFilter() (scheduledFilter, error) {
	oldest, oldestOK := dateArgument(cmp.Or(c.args["oldest"], "0"))
	latest, latestOK := dateArgument(cmp.Or(c.args["latest"], "0"))
	if !oldestOK || !latestOK {
		return scheduledFilter{}, slackError("invalid_arguments", "oldest and latest must be Unix timestamps in seconds")
	}
	f := scheduledFilter{oldest: oldest, latest: cmp.Or(latest, math.MaxInt64)}
	if c.args["channel"] == "" {
		return f, nil
	}
	in, err := c.findChannel(c.args["channel"])
	f.channel = c.channelID(in)
	return f, remapError(err, "channel_not_found", "invalid_channel")
}

// listedMessage is a scheduled message with the Slack-style ID of its conversation.
type listedMessage struct {
	chat.Scheduled
	channel string
}

// date returns when the message is due, or was due if it couldn't be sent.
func (m listedMessage) date() int64 { return cmp.Or(m.Due, m.LastDue) }

func (f scheduledFilter) matches(m listedMessage) bool {
	inChannel := f.channel == "" || f.channel == m.channel
	return m.Kind == chat.ScheduledMessage && inChannel && f.oldest <= m.date() && m.date() <= f.latest
}

func (c *apiCall) listScheduledMessages() (object, error) {
	page, badPage := c.args.page(c.method, 100)
	filter, err := c.scheduledFilter()
	if err := cmp.Or(badPage, err); err != nil {
		return nil, err
	}
	after, err := strconv.ParseUint(cmp.Or(page.after, "0"), 10, 63)
	if err != nil {
		return nil, errBadCursor
	}
	list, err := c.findScheduled(filter, chat.ScheduledID(after), page.limit+1)
	if err != nil {
		return nil, err
	}
	next := ""
	if len(list) > page.limit {
		list = list[:page.limit]
		next = fmt.Sprint(uint64(list[page.limit-1].ID))
	}
	shown, err := c.formatScheduled(list)
	return page.response("scheduled_messages", shown, next), err
}

// findScheduled collects matching messages until it has enough. It reads in small batches, so that it never blocks the
// server's event loop for long.
func (c *apiCall) findScheduled(
	filter scheduledFilter, after chat.ScheduledID, enough int,
) (list []listedMessage, err error) {
	const step = 200
	for more := true; more && len(list) < enough && err == nil; {
		err = c.withView(func(v botView) {
			var items []chat.Scheduled
			items, more = v.state.Schedules().ScheduledOf(v.bot, after, step)
			for _, item := range items {
				after = item.ID
				if m := (listedMessage{item, v.channelOfScheduled(item)}); filter.matches(m) {
					c.heldBytes.Add(len(m.Body))
					list = append(list, m)
				}
			}
		})
	}
	return list, err
}

// channelOfScheduled returns the ID of a scheduled message's conversation, even if the bot can no longer access it.
func (v botView) channelOfScheduled(item chat.Scheduled) string {
	in, err := v.channelByNumber(uint64(item.ToUID))
	if item.ToUID == 0 {
		in, err = v.findChannel(item.To)
	}
	if err != nil {
		return v.api.ids.ID('C', uint64(item.ToUID))
	}
	return v.api.channelID(in)
}

func (c *apiCall) formatScheduled(list []listedMessage) ([]object, error) {
	drafts := make([]chat.Message, len(list))
	for i, m := range list {
		drafts[i] = chat.Message{Author: c.bot, Body: m.Body, Files: m.Files}
	}
	converted, err := c.formatMessages(apiChannel{}, drafts...)
	shown := make([]object, len(converted))
	for i, m := range list[:len(converted)] {
		shown[i] = object{"id": c.scheduledID(m.ID), "channel_id": m.channel, "post_at": m.date() / 1000,
			"date_created": m.Created / 1000, "text": converted[i].Text}
		switch m.State {
		case chat.Failed:
			shown[i]["error"] = slackCodeFor(m.Cause)
		case chat.Held:
			shown[i]["error"] = "held_after_restore"
			if m.Label == chat.ReviewLabel {
				shown[i]["error"] = "held_for_review"
			}
		}
	}
	return shown, err
}
