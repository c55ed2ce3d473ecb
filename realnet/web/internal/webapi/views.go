package webapi

// This file implements modals, which Parley calls forms: the views methods, and the answers to a submission.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/realnet/slack"
)

// A restored cluster reuses log indexes, so the IDs of triggers and views contain the current cluster ID.
func (a *API) triggerID(interaction uint64) string { return a.exportIDs.ID('X', interaction) }
func (a *API) viewID(form uint64) string           { return a.exportIDs.ID('V', form) }

var errNoView = slackError("not_found", "the view was submitted or closed, or has expired")

// formErrors translates the rejections of a chat.ChangeForm, by label or else by code.
var formErrors = map[string]error{
	chat.TriggerUsedLabel: slackError("exchanged_trigger_id", "a trigger_id opens only one view"),
	chat.StackFullLabel:   slackError("push_limit_reached", "a modal can have at most 3 views"),

	string(chat.InteractionExpired): slackError("expired_trigger_id", "a trigger_id is valid for one minute"),
	string(chat.ItemGone):           errNoView,
	string(chat.MessageChanged):     slackError("hash_conflict", "the view has changed since that hash"),
	string(chat.NameTaken):          slackError("duplicate_external_id", "another open view has that external_id"),
}

// addView implements views.open and views.push.
func (c *apiCall) addView(op chat.FormOp) (object, error) {
	trigger := c.exportIDs.Number(cmp.Or(c.args["trigger_id"], c.args["interactivity_pointer"]))
	if trigger == 0 {
		return nil, slackError("invalid_trigger_id", "pass the trigger_id of a click, slash command or submission")
	}
	return c.submitView(chat.ChangeForm{Op: op, Trigger: trigger})
}

func (c *apiCall) updateView() (object, error) {
	if c.args["view_id"]+c.args["external_id"] == "" {
		return nil, slackError("invalid_arguments", "pass view_id or external_id")
	}
	cmd := chat.ChangeForm{Op: chat.UpdateForm, ID: c.exportIDs.Number(c.args["view_id"])}
	if hash := c.args["hash"]; hash != "" {
		version, _ := strconv.ParseUint(hash, 10, 63)
		cmd.Version = max(version, 1) // a malformed hash matches no form
	}
	err := c.withView(func(v botView) {
		cmd.ID = cmp.Or(cmd.ID, v.state.PrivateItems().FindExternal(v.bot, c.args["external_id"]))
	})
	if err != nil {
		return nil, err
	}
	return c.submitView(cmd)
}

// submitView completes a command with the argument view, submits it and returns the resulting view.
func (c *apiCall) submitView(cmd chat.ChangeForm) (object, error) {
	if !c.hasPrivateItems {
		return nil, slackError("access_denied",
			fmt.Sprintf("modals need feature level %d, so an operator must upgrade the cluster", chat.LevelPrivateItems))
	}
	c.awaitAcks()
	var err error
	if cmd.Form, err = c.convertView(c.args["view"], cmd); err != nil {
		return nil, err
	}
	index, err := c.changeForm(cmd)
	if err != nil {
		return nil, err
	}
	item := chat.PrivateItem{ID: cmp.Or(cmd.ID, index), Version: index, Form: cmd.Form}
	err = c.withView(func(v botView) {
		if stored, _ := v.state.PrivateItems().Of(v.bot, item.ID); stored.Form != "" { // the user may have closed it
			item = stored
		}
	})
	return object{"view": c.formatView(item, object{})}, err
}

// changeForm submits a command, and returns its log index.
func (c *apiCall) changeForm(cmd chat.ChangeForm) (uint64, error) {
	r, err := c.submit(c.idempotencyKey(), cmd, nil)
	return uint64(r.Pos.Index), cmp.Or(formErrors[r.Result.Label], formErrors[r.Code], err)
}

// convertView converts the view of a command. Like convertContent, it converts twice if the view contains IDs.
func (c *apiCall) convertView(view string, cmd chat.ChangeForm) (chat.EncodedForm, error) {
	var room string
	err := c.withView(func(v botView) {
		item, _ := v.state.PrivateItems().Of(v.bot, cmd.ID)
		room = v.state.RoomName(cmp.Or(item.Conversation, v.state.Interactions().PlaceOf(v.bot, cmd.Trigger)))
	})
	if !chat.IsRoom(room) {
		room = ""
	}
	var form chat.Form
	var leftOut []string
	ids := newSlackIDs()
	convert := func() (err error) {
		if nestsTooDeeply([]byte(view)) {
			return slackError("invalid_arguments", fmt.Sprintf("the view is nested more than %d levels deep", maxNesting))
		} else if form, leftOut, err = slack.ConvertView(view, ids.names(), room); err != nil {
			return slackError("invalid_arguments", err.Error())
		}
		return nil
	}
	if err == nil {
		err = c.serializeIfLarge(c.convertSlot, len(view), convert)
	}
	if err == nil && !ids.isEmpty() {
		if err = c.lookUpIDs(&ids); err == nil && ids.foundAny() {
			err = c.serializeIfLarge(c.convertSlot, len(view), convert)
		}
	}
	encoded := form.Encode()
	switch invalid := form.Check(); {
	case err != nil:
	case len(encoded) > chat.MaxFormBytes:
		err = slackError("view_too_large", invalid.Error())
	case invalid != nil:
		err = slackError("invalid_arguments", invalid.Error())
	case len(leftOut) > 0:
		c.warn(partsLeftOut, "Parley cannot show: "+strings.Join(leftOut, ", "))
	}
	return encoded, err
}

// formatView returns a form as a view with the given state.values.
func (c *apiCall) formatView(item chat.PrivateItem, values object) object {
	form := item.Form.Decode()
	view := slack.ViewOf(form)
	maps.Copy(view, object{"id": c.viewID(item.ID), "hash": strconv.FormatUint(item.Version, 10),
		"root_view_id": c.viewID(cmp.Or(form.Root, item.ID)), "previous_view_id": nil, "state": object{"values": values},
		"team_id": c.teamID(), "app_installed_team_id": c.teamID(), "app_id": c.appID(), "bot_id": c.userID(c.bot)})
	if form.Below != 0 {
		view["previous_view_id"] = c.viewID(form.Below)
	}
	return view
}

// viewPayload returns the payload for a click in a form, its submission or its closing.
func (c *apiCall) viewPayload(in *chat.Interaction) (object, error) {
	form := in.Item.Form.Decode()
	values, err := c.formatValues(in, form.Fields)
	payload := object{"view": c.formatView(in.Item, values)}
	switch in.Action {
	case chat.FormSubmission:
		payload["type"] = "view_submission"
		if err == nil {
			payload["response_urls"], err = c.responseURLs(in, form)
		}
	case chat.FormClosed, chat.FormsCleared:
		payload["type"] = "view_closed"
		payload["is_cleared"] = in.Action == chat.FormsCleared
	default:
		maps.Copy(payload, actionPayload(in, values, object{"type": "view", "view_id": c.viewID(in.Item.ID)}))
	}
	return payload, err
}

// responseURLs returns a response_url for each chosen room whose field has response_url_enabled.
func (c *apiCall) responseURLs(in *chat.Interaction, form chat.Form) ([]object, error) {
	urls := []object{}
	values := in.Values.Decode()
	for i, field := range form.Fields {
		if len(values.At(i)) != 1 || !slack.WantsResponseURL(form, field) {
			continue
		}
		var origin responseOrigin
		err := c.withView(func(v botView) {
			room := chosenRoom(v, in.User, values[i][0])
			origin, _ = v.originOf(&chat.Interaction{ID: in.ID, User: in.User, Conversation: room.ID, Room: room.Name})
		})
		if err != nil {
			return nil, err
		}
		urls = append(urls, object{"block_id": field.Button.BlockID, "action_id": field.Button.ActionID,
			"channel_id": origin.Channel, "response_url": c.responseURL(origin)})
	}
	return urls, nil
}

// chosenRoom returns the room that an item of a value identifies. The bot may not be able to see it.
func chosenRoom(v botView, user chat.UID, item string) apiChannel {
	id, _ := strconv.ParseUint(item, 10, 64) // Apply wrote it
	room, _ := v.state.Describe(user, chat.Where{ID: chat.ConversationID(id)})
	return apiChannel{ID: chat.ConversationID(id), Name: room.Name, Private: room.Private}
}

// formatValues returns an interaction's values by block and action ID, as in state.values.
func (c *apiCall) formatValues(in *chat.Interaction, fields []chat.FormField) (object, error) {
	values := in.Values.Decode()
	inputs := make([]chat.Input, len(fields))
	for i, field := range fields {
		inputs[i] = field.Button.Input.Decode()
	}
	err := c.withView(func(v botView) {
		for i, input := range inputs {
			for j, item := range values.At(i) {
				switch input.Kind {
				case chat.UserInput:
					uid, _ := strconv.ParseUint(item, 10, 64) // Apply wrote it
					values[i][j] = c.userID(chat.UID(uid))
				case chat.RoomInput, chat.PublicRoomInput:
					values[i][j] = c.channelID(chosenRoom(v, in.User, item))
				}
			}
		}
	})
	blocks := object{}
	for i, field := range fields {
		if b := field.Button; b.Input != "" && (inputs[i].Kind != chat.OverflowInput || len(values.At(i)) > 0) {
			if blocks[b.BlockID] == nil {
				blocks[b.BlockID] = object{}
			}
			blocks[b.BlockID].(object)[b.ActionID] = slack.ValueOf(inputs[i], values.At(i))
		}
	}
	return blocks, err
}

var responseActions = map[string]chat.FormOp{"errors": chat.AnswerWithErrors, "update": chat.AnswerWithUpdate,
	"push": chat.AnswerWithPush, "clear": chat.AnswerWithClear}

// answerSubmission handles the acknowledgement of a submission, which accepts it unless it has a response_action. If that
// is invalid, the form reopens immediately, so that the user doesn't wait for an answer that won't come.
func (c *apiCall) answerSubmission(id uint64, payload json.RawMessage) {
	var answer struct {
		Action slack.String    `json:"response_action"`
		Errors json.RawMessage `json:"errors"`
		View   json.RawMessage `json:"view"`
	}
	if json.Unmarshal(payload, &answer) != nil || answer.Action == "" {
		_ = c.handleInteraction(id, chat.AcknowledgeInteraction) // after a failure, the user is told
		return
	}
	cmd := chat.ChangeForm{Op: responseActions[string(answer.Action)], Trigger: id}
	var err error
	switch cmd.Op {
	case chat.AnswerWithErrors:
		cmd.Errors, err = convertErrors(answer.Errors)
	case chat.AnswerWithUpdate, chat.AnswerWithPush:
		cmd.Form, err = c.convertView(string(answer.View), cmd)
	case 0:
		err = slackError("invalid_arguments", "response_action must be errors, update, push or clear")
	}
	if err == nil {
		_, err = c.changeForm(cmd)
	}
	if isPermanent(err) {
		c.cfg.Gateway.RecordBotError(c.tokenHash, err.Error(), "response_action", "")
		text := "The bot's answer was invalid (" + err.Error() + "). It may have acted, so check before you try again."
		// After another failure, the user is told that the bot didn't answer.
		_, _ = c.changeForm(chat.ChangeForm{Op: chat.AnswerWithErrors, Trigger: id, Errors: chat.Values{{"", text}}.Encode()})
	}
}

func convertErrors(raw json.RawMessage) (chat.EncodedValues, error) {
	var byBlock map[string]slack.String
	if json.Unmarshal(raw, &byBlock) != nil || len(byBlock) == 0 || len(byBlock) > chat.MaxFormFields {
		return "", slackError("invalid_arguments", "errors must map the block IDs of inputs to messages")
	}
	var pairs chat.Values
	for _, id := range slices.Sorted(maps.Keys(byBlock)) {
		message := cmp.Or(chat.SanitizeLine(string(byBlock[id]), chat.MaxFormErrorLength), "The bot rejected this value.")
		pairs = append(pairs, []string{chat.TruncateText(id, chat.MaxLabelBytes), message})
	}
	return pairs.Encode(), nil
}
