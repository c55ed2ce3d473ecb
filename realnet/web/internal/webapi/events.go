package webapi

import (
	"cmp"
	"time"

	"parley/core/chat"
)

// apiEvent is the event that one Socket Mode envelope carries.
type apiEvent struct {
	body   any
	kind   string // distinguishes events from the same log entry
	dateMs int64
	// toBot is set if the message is addressed to the bot, as a direct message or a mention.
	toBot bool
}

const mentionEvent = "app_mention"

func (e apiEvent) isMention() bool { return e.kind == mentionEvent }

// subscriptionFor returns the event type that a bot must subscribe to in order to receive a mention or, if mention is
// false, a message or edit in the conversation.
func subscriptionFor(in apiChannel, mention bool) chat.EventSet {
	switch {
	case mention:
		return chat.AppMentions
	case in.Partner != 0:
		return chat.DirectMessages
	case in.Group:
		return chat.GroupMessages
	case in.Private:
		return chat.PrivateMessages
	}
	return chat.ChannelMessages
}

// findForEvent looks up a conversation for an event. If the bot has since lost access, it returns an unnamed private
// room.
func (v botView) findForEvent(id chat.ConversationID) apiChannel {
	in, lost := v.findConversation(chat.Where{ID: id})
	if lost != nil {
		return apiChannel{Summary: chat.Summary{ID: id, Private: true}}
	}
	return in
}

// backlogCutoff records when a bot's socket started following its event feed. Earlier events are its backlog.
type backlogCutoff struct {
	dateMs   int64
	position uint64
}

// excludes reports whether the bot's settings filter out an event. An edit has no date, so it counts as being as old as
// its message.
func (o backlogCutoff) excludes(options chat.BotOptions, m *chat.Message, edit uint64) bool {
	tooOld := options.BacklogSec != 0 && o.dateMs-m.Date > int64(options.BacklogSec)*1000
	return (tooOld && cmp.Or(edit, m.Index) <= o.position) || (edit != 0 && !options.EditEvents)
}

// eventsForMessage returns the events that the bot subscribes to for a new message or, if edit is not 0, for the edit at that log
// position. The bot's own messages produce no events, and a mention can produce two.
func (c *apiCall) eventsForMessage(m chat.Message, edit uint64, opened backlogCutoff) ([]apiEvent, error) {
	var options chat.BotOptions
	var in apiChannel
	err := c.withView(func(v botView) {
		options = v.options
		in = v.findForEvent(m.Conversation)
	})
	// As in Slack, @channel doesn't trigger app_mention.
	namesBot := chat.Mentions(m.Body, c.botName) || m.MentionedAs != ""
	chosen := chooseEvents(options.Events, in, edit == 0 && namesBot)
	wasUnsentLater := m.Unsent() && (edit == 0 || edit != m.Edited)
	textIsGone := wasUnsentLater || (edit != 0 && m.Body == chat.ReplacedBody)
	isForBot := m.Author != c.bot && !m.Notice && chosen != nil
	if err != nil || !isForBot || textIsGone || opened.excludes(options, &m, edit) {
		return nil, err
	}
	// Drop reactions and replies, so that an event is identical whether it comes from the feed or from history.
	m.Activity = nil
	shown, err := c.formatMessages(in, m)
	if err != nil {
		return nil, err
	}
	e := shown[0]
	if edit != 0 {
		return []apiEvent{c.editEvent(in, e, m.Unsent(), edit)}, nil
	}
	e.Channel = c.channelID(in)
	e.EventTS = e.TS
	_, e.ChannelType = in.kind()
	for i := range chosen {
		e.Type = chosen[i].kind
		chosen[i].body = e
		chosen[i].dateMs = m.Date
	}
	return chosen, nil
}

// chooseEvents returns the events for a message that the bot subscribes to, without bodies or dates.
func chooseEvents(set chat.EventSet, in apiChannel, namesBot bool) (chosen []apiEvent) {
	isDirect := in.Partner != 0
	if set.Has(subscriptionFor(in, false)) {
		chosen = append(chosen, apiEvent{kind: "message", toBot: isDirect || namesBot})
	}
	if set.Has(chat.AppMentions) && namesBot && !isDirect {
		chosen = append(chosen, apiEvent{kind: mentionEvent, toBot: true})
	}
	return chosen
}

// editEvent builds a message_changed or message_deleted event. Its previous_message has no text, because Parley erases
// replaced text.
func (c *apiCall) editEvent(in apiChannel, m apiMessage, deleted bool, position uint64) apiEvent {
	now := time.Now().UnixMilli()
	_, channelType := in.kind()
	e := object{"type": "message", "hidden": true, "channel": c.channelID(in), "channel_type": channelType,
		"ts": tsOf(now, position), "event_ts": tsOf(now, position),
		"previous_message": apiMessage{Type: m.Type, TS: m.TS, User: m.User, BotID: m.BotID, Team: m.Team,
			ThreadTS: m.ThreadTS}}
	if deleted {
		e["subtype"] = "message_deleted"
		e["deleted_ts"] = m.TS
	} else {
		e["subtype"] = "message_changed"
		e["message"] = m
	}
	return apiEvent{body: e, kind: "edit", dateMs: now}
}
