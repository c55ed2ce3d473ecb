package webapi

// This file sends button clicks and slash commands over Socket Mode.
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
	origin responseOrigin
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
	s.interactions[id] = sentInteraction{in.ID, origin, time.Now()}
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
	// The commits must not delay reading pongs, and must complete even if the bot disconnects right away.
	s.running.Go(func() {
		c, end := s.api.newCall(s.r.WithContext(context.WithoutCancel(s.r.Context())), s.hash)
		defer end()
		c.heldBytes.Add(len(payload))
		// If the response is lost, withhold the acknowledgement so that the user is told.
		if c.respondWithAck(sent.origin, payload) == nil {
			_ = c.handleInteraction(sent.id, chat.AcknowledgeInteraction) // after a failure, the user is told too
		}
	})
	return true
}

// interactionEnvelope returns the envelope of an interaction, without its ID. Bolt recognises payloads by their keys,
// so that of a click must have no top-level event, command or name.
func (c *apiCall) interactionEnvelope(in *chat.Interaction) (envelope object, origin responseOrigin, _ error) {
	var channel apiChannel
	err := c.withView(func(v botView) { channel = v.channelOfInteraction(in) })
	if err != nil {
		return nil, origin, err
	}
	origin = responseOrigin{Interaction: in.ID, Channel: c.channelID(channel), User: c.userID(in.User)}
	if channel.Partner == 0 {
		origin.Name = channel.Name
	}
	kind := "slash_commands"
	payload := c.commandPayload(in, channel)
	if in.Seq != 0 {
		m, err := c.messageAt(channel, in.Seq)
		if err == nil && m.Version() != in.Version {
			err = errMessageChanged
		}
		if err == nil {
			payload, err = c.clickPayload(in, channel, m)
		}
		if err != nil {
			return nil, origin, err
		}
		kind = "interactive"
		origin.Message = tsOf(m.Date, m.Seq)
	}
	payload["api_app_id"] = c.appID()
	payload["is_enterprise_install"] = false
	payload["trigger_id"] = tsOf(in.Date, in.ID)
	payload["response_url"] = c.ticketURL(ResponsePath, apiTicket{Origin: &origin}, responseLifetime)
	return object{"type": kind, "accepts_response_payload": true, "payload": payload}, origin, nil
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

func (c *apiCall) clickPayload(in *chat.Interaction, channel apiChannel, m chat.Message) (object, error) {
	shown, err := c.formatMessages(channel, m)
	if err != nil {
		return nil, err
	}
	action := object{"type": "button", "action_ts": tsOf(in.Date, in.ID),
		"block_id":  cmp.Or(in.Button.BlockID, "buttons"),
		"action_id": cmp.Or(in.Button.ActionID, in.Button.Label),
		"text":      object{"type": "plain_text", "text": in.Button.Label}}
	if in.Button.Value != "" {
		action["value"] = in.Button.Value
	}
	container := object{"type": "message", "channel_id": c.channelID(channel), "message_ts": shown[0].TS,
		"is_ephemeral": false}
	if shown[0].ThreadTS != "" {
		container["thread_ts"] = shown[0].ThreadTS
	}
	return object{
		"type": "block_actions", "actions": []object{action}, "container": container, "message": shown[0],
		"team":    object{"id": c.teamID(), "domain": c.teamDomain()},
		"user":    object{"id": c.userID(in.User), "username": in.UserName, "name": in.UserName, "team_id": c.teamID()},
		"channel": object{"id": c.channelID(channel), "name": channel.slackName()},
		"state":   object{"values": object{}},
	}, nil
}
