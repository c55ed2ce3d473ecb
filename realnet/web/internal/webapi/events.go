package webapi

import (
	"cmp"
	"time"

	"parley/core/chat"
)

// apiEvent is what one envelope brings.
type apiEvent struct {
	body   any
	kind   string // tells the events of one entry apart
	dateMs int64
	toBot  bool // as in redelivery.Offer
}

const mentionEvent = "app_mention"

func (e apiEvent) isMention() bool { return e.kind == mentionEvent }

// subscriptionFor returns the event that a bot must have chosen, in order to hear of a mention, or else
// of a message or its edit.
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

// findForEvent takes a room that the bot has lost since for a private one without a name.
func (v botView) findForEvent(id chat.ConversationID) apiChannel {
	in, lost := v.find(chat.Where{ID: id})
	if lost != nil {
		return apiChannel{Summary: chat.Summary{ID: id, Private: true}}
	}
	return in
}

// opening is when a socket has begun to follow its feed. What happened until then is its backlog.
type opening struct {
	dateMs   int64
	position uint64
}

// skips says whether a bot's setting leaves out an event. An edit has no date, so it is as old as its message.
func (o opening) skips(options chat.BotOptions, m *chat.Message, edit uint64) bool {
	tooOld := options.BacklogSec != 0 && o.dateMs-m.Date > int64(options.BacklogSec)*1000
	return (tooOld && cmp.Or(edit, m.Index) <= o.position) || (edit != 0 && !options.EditEvents)
}

// events returns what a bot hears of a new message, or of its edit at a position: nothing of its own, and two events
// of a mention, as far as it has chosen them.
func (c *apiCall) events(m chat.Message, edit uint64, opened opening) ([]apiEvent, error) {
	var options chat.BotOptions
	var in apiChannel
	err := c.look(func(v botView) {
		options = v.options
		in = v.findForEvent(m.Conversation)
	})
	namesBot := chat.Mentions(m.Body, c.botName) || m.MentionedAs != "" // as in Slack, @channel is no app_mention
	chosen := chooseEvents(options.Events, in, edit == 0 && namesBot)
	wasUnsentLater := m.Unsent() && (edit == 0 || edit != m.Edited)
	textIsGone := wasUnsentLater || (edit != 0 && m.Body == chat.ReplacedBody)
	isForBot := m.Author != c.bot && !m.Notice && chosen != nil
	if err != nil || !isForBot || textIsGone || opened.skips(options, &m, edit) {
		return nil, err
	}
	m.Activity = nil // so that an event is the same from the feed and from the history
	shown, err := c.show(in, m)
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

// chooseEvents returns the events of a message that a bot has chosen, without their bodies and dates.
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

// editEvent has a previous_message without a text, because Parley erases that.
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
