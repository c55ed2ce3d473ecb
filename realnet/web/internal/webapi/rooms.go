package webapi

// This file implements the methods that change rooms. Apply checks the bot's permissions, as it does for any device.
// The checks here only choose the right Slack error code.

import (
	"cmp"
	"fmt"
	"strings"
	"unicode/utf8"

	"parley/core/chat"
	"parley/realnet/wire"
)

// These limits match Slack's.
const (
	maxRoomName = 80 // characters
	maxInvited  = 100
)

// targetRoom finds the room that the "channel" argument names.
func (c *apiCall) targetRoom() (apiChannel, error) {
	in, err := c.findChannel(c.args["channel"])
	if err == nil && !chat.IsRoom(in.Name) {
		err = slackError("method_not_supported_for_channel_type", "")
	}
	return in, err
}

// changeRoom submits a room change and returns the updated room as the response.
func (c *apiCall) changeRoom(change chat.ChangeRoom, refusal error) (object, error) {
	r, err := c.submit(c.idempotencyKey(), change, refusal)
	if err != nil {
		return nil, err
	}
	in, err := c.channelByID(r.Result.Conversation)
	return object{"channel": c.formatChannel(in)}, err
}

func (c *apiCall) joinRoom() (object, error) {
	in, err := c.targetRoom()
	if err == nil && in.Member && !in.Archived {
		c.warn("already_in_channel", "the bot is already a member")
		return object{"channel": c.formatChannel(in)}, nil
	}
	return c.changeRoom(chat.ChangeRoom{Op: chat.JoinRoom, Room: in.where()}, rejectIfArchived(in, err))
}

func (c *apiCall) createRoom() (object, error) {
	name := strings.TrimPrefix(strings.TrimSpace(c.args["name"]), "#")
	switch {
	case name == "":
		return nil, slackError("invalid_name_required", "")
	case utf8.RuneCountInString(name) > maxRoomName:
		return nil, slackError("invalid_name_maxlength", "")
	case !c.args.flag("is_private") && !isHarmless("is_private", c.args["is_private"]):
		// Reject an unrecognised value, because guessing could make the room public.
		return nil, slackError("invalid_arguments", "is_private must be true or false")
	}
	room := chat.Where{Name: wire.NormalizeRoomName("#" + name)}
	return c.changeRoom(chat.ChangeRoom{Op: chat.CreateRoom, Room: room, Private: c.args.flag("is_private")}, nil)
}

func (c *apiCall) setTopic() (object, error) {
	in, err := c.targetRoom()
	given, ok := c.args["topic"]
	topic, badTopic := c.convertContent(apiArguments{"text": given})
	if !ok {
		badTopic = slackError("invalid_arguments", "expected a topic, which may be empty")
	} else if len(topic.Text) > chat.MaxTopic {
		badTopic = slackError("too_long", fmt.Sprintf("a topic can be at most %d bytes", chat.MaxTopic))
	}
	change := chat.ChangeRoom{Op: chat.SetTopic, Room: in.where(), Topic: topic.Text}
	return c.changeRoom(change, cmp.Or(rejectIfArchived(in, err), badTopic))
}

func (c *apiCall) leaveRoom() (object, error) {
	in, err := c.targetRoom()
	_, err = c.submit(c.idempotencyKey(), chat.ChangeRoom{Op: chat.LeaveRoom, Room: in.where()}, err)
	if hasErrorCode(err, "not_in_channel") {
		return object{"not_in_channel": true}, nil
	}
	return object{}, err
}

func (c *apiCall) archiveRoom() (object, error) {
	in, err := c.targetRoom()
	_, err = c.submit(c.idempotencyKey(), chat.ChangeRoom{Op: chat.ArchiveRoom, Room: in.where()}, rejectIfArchived(in, err))
	return object{}, remapError(err, "is_archived", "already_archived")
}

// invitee is one element of the "users" argument.
type invitee struct {
	id, name string
	refusal  error
}

var errInChannel = slackError("already_in_channel", "")

// inviteUsers submits one command per user. It skips existing members, so retrying a call that failed halfway invites the
// remaining users.
func (c *apiCall) inviteUsers() (object, error) {
	in, people, err := c.resolveInvitees()
	if err != nil {
		return nil, err
	}
	var refusals []error
	for _, p := range people {
		key := c.idempotencyKey()
		if key != "" {
			key += "\x00" + p.id
		}
		_, err := c.submit(key, chat.ChangeRoom{Op: chat.InviteMember, Room: in.where(), User: p.name}, p.refusal)
		if err != nil && err != p.refusal {
			return nil, err
		} else if err != nil {
			refusals = append(refusals, err)
			c.warn(err.Error(), p.id+" is not invited")
		}
	}
	if len(refusals) == len(people) {
		return nil, refusals[0]
	}
	return c.conversationInfo()
}

// resolveInvitees resolves the users to invite. It fails if an ID is invalid, unless the "force" argument is set.
func (c *apiCall) resolveInvitees() (in apiChannel, people []invitee, err error) {
	in, err = c.targetRoom()
	ids := listArgument(c.args["users"])
	switch {
	case err != nil || in.Archived:
		return in, nil, cmp.Or(err, errArchived)
	case len(ids) == 0:
		return in, nil, slackError("no_user", "")
	case len(ids) > maxInvited:
		return in, nil, slackError("too_many_users", fmt.Sprintf("a call can invite at most %d users", maxInvited))
	}
	err = c.withView(func(v botView) {
		for i, number := range v.resolveIDs(ids...) {
			people = append(people, v.invitee(ids[i], number, in))
		}
	})
	for _, p := range people {
		if p.refusal != errInChannel && !c.args.flag("force") {
			err = cmp.Or(err, p.refusal)
		}
	}
	return in, people, err
}

func (v botView) invitee(id string, number uint64, in apiChannel) invitee {
	p, found := v.findAccount(number)
	who := invitee{id: id, name: p.Name}
	switch {
	case !found:
		who.refusal = slackError("user_not_found", fmt.Sprintf("no user has the ID %.40q", id))
	case p.UID == v.bot:
		who.refusal = slackError("cant_invite_self", "")
	case v.isMember(p.UID, in):
		who.refusal = errInChannel
	}
	return who
}
