package webapi

// This file sends clicks, slash commands and the submissions of forms over Socket Mode.
//
// Their envelopes bypass package redelivery, because they must never be repeated and Bolt doesn't acknowledge those for
// which it has no listener. Instead, the socket claims the interaction in the cluster before it sends the envelope. The
// cluster tells the user about an interaction that isn't claimed or acknowledged in time.

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"maps"
	"strings"
	"time"

	"parley/core/chat"
	"parley/realnet/slack"
	"parley/realnet/web/internal/httpbase"
)

// ackLifetime is how long a socket waits for the acknowledgement of an interaction. The user has been told by then that
// the bot didn't answer.
const ackLifetime = 2 * time.Minute

// claimPongTimeout is how quickly a bot must answer the ping that precedes a claim.
const claimPongTimeout = 2 * time.Second

// sentInteraction is an interaction whose envelope the bot hasn't acknowledged.
type sentInteraction struct {
	id     uint64
	origin responseOrigin // zero for an interaction with a form
	action chat.FormAction
	typed  string // a slash command with its text
	sent   time.Time
}

// errMessageChanged means that the message has changed since the click, typically in response to another user's click.
var errMessageChanged = slackError("message_changed", "")

// awaitPong waits until the bot has just answered a ping, because a claim can't be undone if the connection turns out to
// be dead. A busy bot keeps its turn, and otherwise a standby notices the stall and takes the feed.
func (s *socketFeed) awaitPong(in *chat.Interaction) error {
	for !in.IsExpired(time.Now().UnixMilli()) {
		// The context of the turn would close the connection if it ended while the ping is being written.
		answered := httpbase.PingAnswered(s.r.Context(), s.ws.Ping, claimPongTimeout)
		if err := cmp.Or(context.Cause(s.ctx), s.checkTurn()); err != nil || answered {
			return err
		}
	}
	return nil
}

// sendInteraction sends an interaction unless it has expired, its message has changed or another socket has claimed it.
func (s *socketFeed) sendInteraction(in *chat.Interaction) error {
	if err := s.awaitPong(in); err != nil || in.IsExpired(time.Now().UnixMilli()) {
		return err
	}
	var envelope object
	var origin responseOrigin
	err := s.withCall(func(c *apiCall) (err error) {
		if envelope, origin, err = c.interactionEnvelope(in); err != nil {
			return err
		}
		return c.handleInteraction(in.ID, chat.ClaimInteraction)
	})
	if isPermanent(err) || in.IsExpired(time.Now().UnixMilli()) {
		return nil // if the token was revoked, the feed closes too
	} else if err != nil {
		return err
	}
	id := rand.Text()
	envelope["envelope_id"] = id
	s.interactionsMu.Lock()
	maps.DeleteFunc(s.interactions, func(_ string, old sentInteraction) bool { return time.Since(old.sent) > ackLifetime })
	s.interactions[id] = sentInteraction{in.ID, origin, in.Action, strings.TrimSpace(in.Command + " " + in.Text), time.Now()}
	s.interactionsMu.Unlock()
	return s.write(s.r.Context(), envelope)
}

// handleInteraction commits a step of an interaction.
func (c *apiCall) handleInteraction(id uint64, step chat.InteractionStep) error {
	_, err := c.submit("", chat.HandleInteraction{ID: id, Step: step}, nil)
	return err
}

// acknowledgeInteraction handles the acknowledgement of an envelope, and reports whether it was an interaction's. The
// payload may be the bot's response.
func (s *botSocket) acknowledgeInteraction(envelope string, payload json.RawMessage) bool {
	s.interactionsMu.Lock()
	sent, found := s.interactions[envelope]
	delete(s.interactions, envelope)
	s.interactionsMu.Unlock()
	if !found {
		return false
	}
	done := make(chan struct{})
	if len(payload) > len("null") {
		s.api.pendingAcks.Store(done, s.hash)
	}
	// The commits must not delay reading pongs, and must complete even if the bot disconnects right away.
	s.running.Go(func() {
		c, end := s.api.newCall(s.r.WithContext(context.WithoutCancel(s.r.Context())), s.hash)
		defer end()
		defer close(done)
		defer s.api.pendingAcks.Delete(done)
		c.heldBytes.Add(len(payload))
		if sent.action == chat.FormSubmission {
			c.answerSubmission(sent.id, payload)
			return
		}
		// If the response is lost, withhold the acknowledgement so that the user is told.
		if err := c.respondWithAck(sent, payload); err == nil || err == errOnlyPrivate {
			_ = c.handleInteraction(sent.id, chat.AcknowledgeInteraction) // after a failure, the user is told too
		}
	})
	return true
}

// awaitAcks waits until this server has stored the responses in the bot's acknowledgements. A bot typically acknowledges
// with "Working…" and then replaces that, but it can't know when its acknowledgement has taken effect.
func (c *apiCall) awaitAcks() {
	for done, hash := range c.pendingAcks.Range {
		if hash == c.tokenHash {
			select {
			case <-done.(chan struct{}):
			case <-c.ctx.Done():
			}
		}
	}
}

// interactionEnvelope returns the envelope of an interaction, without its ID. Bolt recognises payloads by their keys,
// so only that of a slash command may have a top-level event, command or name.
func (c *apiCall) interactionEnvelope(in *chat.Interaction) (envelope object, origin responseOrigin, _ error) {
	var channel apiChannel
	err := c.withView(func(v botView) { origin, channel = v.originOf(in) })
	if err != nil {
		return nil, origin, err
	}
	kind := "interactive"
	var payload object
	switch {
	case in.Command != "":
		kind = "slash_commands"
		payload = c.commandPayload(in, channel)
	case in.Item.Kind == chat.PrivateForm:
		origin = responseOrigin{}
		payload, err = c.viewPayload(in)
	default:
		payload, err = c.clickPayload(in, channel, &origin)
	}
	if err != nil {
		return nil, origin, err
	}
	if in.Command == "" {
		payload["team"] = object{"id": c.teamID(), "domain": c.teamDomain()}
		payload["user"] = object{"id": c.userID(in.User), "username": in.UserName, "name": in.UserName, "team_id": c.teamID()}
	}
	if origin.Interaction != 0 {
		payload["response_url"] = c.responseURL(origin)
	}
	if in.Action <= chat.FormSubmission {
		payload["trigger_id"] = c.triggerID(in.ID)
	}
	payload["api_app_id"] = c.appID()
	payload["is_enterprise_install"] = false
	return object{"type": kind, "accepts_response_payload": true, "payload": payload}, origin, nil
}

// originOf returns where an interaction happened, apart from the message that was clicked.
func (v botView) originOf(in *chat.Interaction) (responseOrigin, apiChannel) {
	channel := v.channelOfInteraction(in)
	origin := responseOrigin{Interaction: in.ID, Channel: v.api.channelID(channel), User: v.api.userID(in.User),
		Thread: in.Thread, IsHidden: channel.ID != in.Conversation}
	if channel.Partner == 0 {
		origin.Name = channel.Name
	}
	if in.Conversation != 0 {
		origin.Place = v.api.exportIDs.ID('C', uint64(in.Conversation))
	}
	return origin, channel
}

// channelOfInteraction returns the conversation in which an interaction happened. A slash command may come from one
// that the bot can't see. Unless that is a room, the bot gets its DM with the user instead, where it can respond.
func (v botView) channelOfInteraction(in *chat.Interaction) apiChannel {
	if channel, err := v.findConversation(chat.Where{ID: in.Conversation}); err == nil {
		return channel
	}
	if in.Room != "" {
		return apiChannel{ID: in.Conversation, Name: in.Room, Private: true}
	}
	return apiChannel{Name: in.UserName, Partner: in.User}
}

// slackName returns the name by which Slack's interaction payloads refer to a conversation.
func (in apiChannel) slackName() string {
	if in.Partner != 0 {
		return "directmessage"
	}
	return strings.TrimPrefix(in.Name, "#")
}

func (c *apiCall) commandPayload(in *chat.Interaction, channel apiChannel) object {
	return object{
		"command": in.Command, "text": slack.Escape(in.Text), "team_id": c.teamID(), "team_domain": c.teamDomain(),
		"channel_id": c.channelID(channel), "channel_name": channel.slackName(),
		"user_id": c.userID(in.User), "user_name": in.UserName,
	}
}

// clickPayload returns the payload for a click on a message or private reply, and adds that to the origin. As in Slack,
// the payload doesn't contain a private reply.
func (c *apiCall) clickPayload(in *chat.Interaction, channel apiChannel, origin *responseOrigin) (object, error) {
	container := object{"type": "message", "channel_id": c.channelID(channel), "is_ephemeral": in.Seq == 0,
		"message_ts": tsOf(in.Item.Date, in.Item.ID)}
	payload := object{"channel": object{"id": c.channelID(channel), "name": channel.slackName()}}
	controls := in.Item.Buttons()
	if in.Seq == 0 {
		origin.Item = in.Item.ID
		if root, err := c.threadOfReply(in, channel); err == nil {
			container["thread_ts"] = tsOf(root.Date, root.Seq)
		}
	} else {
		m, shown, err := c.clickedMessage(in, channel)
		if err != nil {
			return nil, err
		}
		controls = m.Buttons()
		origin.Message = shown.TS
		payload["message"] = shown
		container["message_ts"] = shown.TS
		if shown.ThreadTS != "" {
			container["thread_ts"] = shown.ThreadTS
		}
	}
	values, err := c.formatValues(in, chat.FieldsOf(controls))
	maps.Copy(payload, actionPayload(in, values, container))
	payload["state"] = object{"values": values}
	return payload, err
}

// threadOfReply returns the first message of the thread that a private reply is in, if the bot can read it.
func (c *apiCall) threadOfReply(in *chat.Interaction, channel apiChannel) (chat.Message, error) {
	if in.Thread == 0 || channel.ID != in.Conversation {
		return chat.Message{}, errNoMessage
	}
	return c.messageAt(channel, in.Thread)
}

func (c *apiCall) clickedMessage(in *chat.Interaction, channel apiChannel) (m chat.Message, _ apiMessage, err error) {
	if m, err = c.messageAt(channel, in.Seq); err != nil || m.Version() != in.Version {
		return m, apiMessage{}, cmp.Or(err, errMessageChanged)
	}
	shown, err := c.formatMessages(channel, m)
	if err != nil {
		return m, apiMessage{}, err
	}
	return m, shown[0], nil
}

// actionPayload returns the fields that every block_actions payload has. values is the result of formatValues.
func actionPayload(in *chat.Interaction, values, container object) object {
	b := in.Button
	action := object{"type": "button", "text": object{"type": "plain_text", "text": b.Label}}
	if block, _ := values[b.BlockID].(object); b.Input != "" {
		action = maps.Clone(block[b.ActionID].(object))
	} else if b.Value != "" {
		action["value"] = b.Value
	}
	action["action_ts"] = tsOf(in.Date, in.ID)
	action["block_id"] = cmp.Or(b.BlockID, "buttons")
	action["action_id"] = cmp.Or(b.ActionID, b.Label)
	return object{"type": "block_actions", "actions": []object{action}, "container": container}
}
