package webapi

import (
	"cmp"
	"slices"
	"time"

	"parley/core/chat"
	"parley/realnet/slack"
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
		return apiChannel{ID: id, Private: true}
	}
	return in
}

// backlogCutoff records when a bot's socket started following its event feed. Earlier events are its backlog.
type backlogCutoff struct {
	dateMs   int64
	position uint64
}

// excludes reports whether an event at a log position is too old for a bot: either it precedes the bot's first
// connection, at log position start, or it exceeds the backlog setting.
func (o backlogCutoff) excludes(options chat.BotOptions, start, position uint64, dateMs int64) bool {
	tooOld := options.BacklogSec != 0 && o.dateMs-dateMs > int64(options.BacklogSec)*1000
	return position <= start || (tooOld && position <= o.position)
}

// eventRules is what decides which events a bot gets from a conversation.
type eventRules struct {
	in    apiChannel
	start uint64 // see chat.Bots.SocketStartIndex
}

func (c *apiCall) eventRules(id chat.ConversationID) (rules eventRules, err error) {
	err = c.withView(func(v botView) { rules = eventRules{v.findForEvent(id), v.state.Bots().SocketStartIndex(v.bot)} })
	return rules, err
}

// messageChange is the change to a message that an event reports. The zero value means that the message is new.
type messageChange struct {
	edit        uint64 // log position of the edit or reaction
	addsMention bool   // the edit made the message mention the bot
	dateMs      int64  // date of the edit, or 0 if it is unknown
	reaction    chat.ReportedReaction
}

// eventsForMessage returns the events that the bot subscribes to for a new message or an edit, unless they are skipped
// for being too old. The bot's own messages produce no events, and a mention can produce two.
func (c *apiCall) eventsForMessage(
	m chat.Message, change messageChange, opened backlogCutoff,
) (chosen []apiEvent, skipped bool, _ error) {
	rules, err := c.eventRules(m.Conversation)
	in := rules.in
	edit := change.edit
	// As in Slack, @channel doesn't trigger app_mention.
	namesBot := chat.Mentions(m.Body, c.botName) || m.MentionedAs != ""
	chosen = chooseEvents(c.options.Events, in, namesBot && (edit == 0 || change.addsMention))
	if edit != 0 && !c.options.EditEvents {
		chosen = slices.DeleteFunc(chosen, func(e apiEvent) bool { return !e.isMention() })
	}
	wasUnsentLater := m.Unsent() && (edit == 0 || edit != m.Edited)
	textIsGone := wasUnsentLater || (edit != 0 && m.Body == chat.ReplacedBody)
	isForBot := m.Author != c.bot && !m.Notice && len(chosen) > 0
	if err != nil || !isForBot || textIsGone {
		return nil, false, err
	}
	// An edit from below feature level 13 has no date, and counts as being as old as its message.
	if opened.excludes(c.options, rules.start, cmp.Or(edit, m.Index), cmp.Or(change.dateMs, m.Date)) {
		return nil, true, nil
	}
	// Drop reactions and replies, so that an event is identical whether it comes from the feed or from history.
	m.Activity = nil
	shown, err := c.formatMessages(in, m)
	if err != nil {
		return nil, false, err
	}
	e := shown[0]
	e.Channel = c.channelID(in)
	e.EventTS = e.TS
	_, e.ChannelType = in.kind()
	for i := range chosen {
		e.Type = chosen[i].kind
		chosen[i].body = e
		chosen[i].dateMs = m.Date
		if edit != 0 && !chosen[i].isMention() {
			chosen[i] = c.editEvent(in, shown[0], m.Unsent(), edit)
		}
	}
	return chosen, false, nil
}

func subscriptionForReaction(r chat.ReportedReaction) chat.EventSet {
	if r.Removed {
		return chat.ReactionsRemoved
	}
	return chat.ReactionsAdded
}

// eventsForReaction is like eventsForMessage, for a change to the reactions of m.
func (c *apiCall) eventsForReaction(
	m chat.Message, change messageChange, opened backlogCutoff,
) (_ []apiEvent, skipped bool, _ error) {
	r := change.reaction
	var isErased bool
	rules, err := c.eventRules(m.Conversation)
	if err == nil {
		err = c.withView(func(v botView) { isErased = v.state.Erasure().IsErased(r.Actor) })
	}
	if err != nil || isErased || m.Unsent() || !c.options.Events.Has(subscriptionForReaction(r)) {
		return nil, false, err
	}
	if opened.excludes(c.options, rules.start, change.edit, r.Date) {
		return nil, true, nil
	}
	kind := subscriptionForReaction(r).String()
	return []apiEvent{{kind: kind, dateMs: r.Date, body: object{
		"type": kind, "user": c.userID(r.Actor), "reaction": slack.EmojiName(r.Emoji), "item_user": c.userID(m.Author),
		"item":     object{"type": "message", "channel": c.channelID(rules.in), "ts": tsOf(m.Date, m.Seq)},
		"event_ts": tsOf(r.Date, change.edit),
	}}}, false, nil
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
