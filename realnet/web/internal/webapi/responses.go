package webapi

// This file handles a bot's responses to a click or slash command. They arrive at the interaction's response_url or in
// its acknowledgement, and are translated into the corresponding chat methods.

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
)

const (
	// ResponsePath is the URL path of every response_url.
	ResponsePath = "/api/bot/respond"

	responseLifetime = 30 * time.Minute
	// responseMethod names responses in idempotency keys and in a bot's last error.
	responseMethod = "response_url"
	responseArgs   = "response_type replace_original delete_original thread_ts reply_broadcast" + contentArgs + parsingArgs
)

// responseOrigin identifies where an interaction happened, which limits what a response can affect.
type responseOrigin struct {
	Interaction   uint64
	Channel, User string // Slack-style IDs
	Name          string `json:",omitempty"` // the conversation's name, unless it is the bot's DM with the user
	Message       string `json:",omitempty"` // the ts of the message that was clicked

	// Place identifies the conversation even if the bot can't see it. It becomes invalid in a restored cluster, where the
	// following numbers may mean something else.
	Place    string `json:",omitempty"`
	Thread   uint64 `json:",omitempty"`
	Item     uint64 `json:",omitempty"` // the private reply that was clicked
	IsHidden bool   `json:",omitempty"` // Channel is the bot's DM with the user, instead of a DM that the bot can't see
}

var errOnlyPrivate = slackError("not_in_channel",
	"only the user got this response. Outside its own conversations, a bot can post only text, in a room where the user can post")

func (c *apiCall) responseURL(origin responseOrigin) string {
	return c.ticketURL(ResponsePath, apiTicket{Origin: &origin}, responseLifetime)
}

// ServeResponse handles a post to a response_url, whose ticket is its only credential. The response is plain text,
// like that of a webhook.
func (a *API) ServeResponse(w http.ResponseWriter, r *http.Request) {
	t, ok := a.ticketOf(w, r)
	if !ok || t.Origin == nil {
		return
	}
	c, end := a.newCall(r, t.hash())
	defer end()
	body, err := readCallBody(r, &c.heldBytes)
	if err == nil {
		c.awaitAcks()
		err = (&response{apiCall: c, origin: *t.Origin}).handleBody(r.Header.Get("Content-Type"), body)
	}
	answer := hookResponse{status: http.StatusOK, text: "ok", warning: strings.Join(c.warningCodes(), ",")}
	if e, failed := errors.AsType[*apiError](err); failed {
		answer = hookResponse{status: http.StatusBadRequest, text: strings.TrimSuffix(e.code+": "+e.detail, ": ")}
		if !isPermanent(e) {
			answer = tryAgain(e.detail, time.Duration(e.afterMs)*time.Millisecond)
		}
	}
	answer.write(w, r, body != nil)
}

// response is a call that responds to an interaction.
type response struct {
	*apiCall
	origin responseOrigin
	isAck  bool   // the arguments are the payload of an acknowledgement, which need not contain a message
	typed  string // the slash command that the acknowledgement is for, with its text
}

// respondWithAck handles the payload of an acknowledgement. Libraries omit it or send {} if there is no response.
func (c *apiCall) respondWithAck(sent sentInteraction, payload json.RawMessage) error {
	var text string
	if json.Unmarshal(payload, &text) == nil {
		payload, _ = json.Marshal(object{"text": text}) // strings can't fail to marshal
	}
	if len(payload) == 0 || sent.origin.Interaction == 0 { // as in Slack, only a form's submission has a response
		return nil
	}
	return (&response{c, sent.origin, true, sent.typed}).handleBody("application/json", payload)
}

func (c *response) handleBody(contentType string, body []byte) error {
	c.method = responseMethod
	// The token only derives idempotency keys here. Identical responses to different interactions are not duplicates.
	c.token = fmt.Sprint(c.tokenHash, c.origin.Interaction)
	err := c.serializeIfLarge(c.parseSlot, len(body), func() (err error) {
		c.args, err = readArguments("", contentType, body)
		return err
	})
	if err == nil {
		if c.isAck && !c.hasContent() && !c.args.flag("delete_original") && !c.echoesCommand() {
			return nil
		}
		err = c.catchUp()
	}
	if err == nil {
		err = c.respond()
	}
	if isPermanent(err) {
		c.cfg.Gateway.RecordBotError(c.tokenHash, err.Error(), responseMethod, c.origin.Name)
	}
	return err
}

func (c *response) hasContent() bool {
	return slices.ContainsFunc(strings.Fields(contentArgs), func(name string) bool {
		return !slices.Contains([]string{"", "[]"}, c.args[name])
	})
}

func (c *response) hasType(responseType string) bool {
	return keyword(c.args["response_type"]) == responseType
}

// echoesCommand reports whether the conversation sees the user's command. As in Slack, a response_url never reveals it,
// which is how a bot keeps a command anonymous.
func (c *response) echoesCommand() bool { return c.typed != "" && c.hasType("in_channel") }

// place returns the conversation in which the user acted, or 0 if a response can't use it.
func (c *response) place() chat.ConversationID {
	if !c.hasPrivateItems {
		return 0
	}
	return chat.ConversationID(c.exportIDs.Number(c.origin.Place))
}

func (c *response) user() chat.UID { return chat.UID(c.ids.Number(c.origin.User)) }

func (c *response) respond() error {
	c.warnOfIgnoredArguments(responseArgs)
	c.args["channel"] = c.origin.Channel
	c.args["ts"] = c.origin.Message
	item, err := c.originalReply()
	deletes := c.args.flag("delete_original")
	switch replaces := !deletes && c.replacesOriginal(); {
	case err != nil:
	case replaces && c.origin.Message != "":
		err = c.replaceMessage()
	case replaces && item != 0:
		err = c.replaceReply(item)
	case deletes && !(c.hasContent() && c.hasPrivateItems):
	case c.hasType("in_channel") && !(replaces && c.origin.Item != 0):
		err = c.postInChannel()
	default:
		err = c.postReply()
	}
	switch {
	case err != nil || !deletes:
	case c.origin.Message != "":
		c.method += " delete" // the idempotency key may have been used for the new message
		_, err = c.deleteMessage()
	case item != 0:
		if r, failed := c.submit("", chat.Respond{Item: item}, nil); chat.Code(r.Code) != chat.ItemGone {
			err = failed
		}
	}
	return err
}

// replacesOriginal reports whether the response replaces what was clicked, which Slack does by default.
func (c *response) replacesOriginal() bool {
	if c.args["replace_original"] != "" || !c.hasPrivateItems {
		isCommand := c.origin.Message == "" && c.origin.Item == 0
		return c.args.flag("replace_original") && !(isCommand && c.hasType("in_channel"))
	}
	return c.origin.Item != 0 || (c.origin.Message != "" && !c.hasType("ephemeral"))
}

// originalReply returns the private reply that was clicked or, for a slash command, the last private response to it.
func (c *response) originalReply() (id uint64, err error) {
	if c.place() == 0 || c.origin.Message != "" {
		return 0, nil
	}
	err = c.withView(func(v botView) { id = v.state.PrivateItems().LastReplyTo(v.bot, c.origin.Interaction) })
	return cmp.Or(c.origin.Item, id), err
}

// replaceMessage differs from chat.update in that it keeps nothing of the original.
func (c *response) replaceMessage() error {
	if !c.args.hasList("attachments") {
		c.args["attachments"] = "[]"
	}
	if _, hasText := c.args["text"]; !hasText {
		c.args["text"] = ""
	}
	_, err := c.updateMessage()
	return err
}

// replaceReply replaces a private reply, or shows a new one if the user has dismissed it.
func (c *response) replaceReply(item uint64) error {
	body, blocks, err := c.truncatedContent()
	if err != nil {
		return err
	}
	r, err := c.submit(c.idempotencyKey(), chat.Respond{Item: item, Body: body, Blocks: c.encodeBlocks(blocks)}, nil)
	if chat.Code(r.Code) == chat.ItemGone {
		return c.postReply()
	}
	return err
}

// truncatedContent converts the content for a response that can't have attachments.
func (c *response) truncatedContent() (body string, _ chat.Blocks, _ error) {
	text, err := c.convertContent(c.args)
	if err != nil || text.Text == "" {
		return "", text.Blocks, cmp.Or(err, slackError("no_text", ""))
	}
	_, err = c.linkedFiles(apiChannel{}, 0) // only for its warnings
	// The bot may not be able to see who is in the conversation, so any literal @ could be a mention.
	outgoing := outgoingText{Post: text, maxBody: c.maxBody, mentions: func(string) bool { return true }}
	body, fits := outgoing.whole(nil)
	if !fits {
		c.warnOfTruncation()
		body = outgoing.truncated(nil)
	}
	return body, text.Blocks, err
}

func (c *response) postReply() error {
	reply := chat.Respond{User: c.user(), In: c.place(), Thread: c.origin.Thread, Trigger: c.origin.Interaction}
	var in apiChannel
	if c.args["thread_ts"] != "" && !c.origin.IsHidden {
		in, _ = c.findChannel(c.origin.Channel) // if that fails, the reply appears where the user acted
	}
	thread, err := c.threadOfPrivateReply(in)
	reply.Thread = cmp.Or(thread, reply.Thread)
	_, err = c.postPrivately(reply, c.origin.Name, err)
	return err
}

// postInChannel posts a public response. If that isn't allowed, the user gets the response privately.
func (c *response) postInChannel() error {
	_, err := c.writableChannel(c.origin.Channel)
	switch isOutside := err == errNotMember || err == errNoChannel; {
	case err != nil && !isOutside:
		return err
	case !isOutside && (!c.origin.IsHidden || !c.hasPrivateItems):
		return c.postAsMember()
	case c.hasPrivateItems:
		if err = c.postAsOutsider(); err == errOnlyPrivate && c.hasContent() {
			return cmp.Or(c.postReply(), err)
		}
		return err
	case !c.hasContent() && c.isAck:
		return nil
	}
	c.warn("not_in_channel", "the response was sent privately")
	return c.postReply()
}

func (c *response) postAsMember() error {
	if c.isAck && !c.hasContent() {
		return c.echoCommand()
	}
	d, err := c.draftOfCall(c.origin.Channel, c.args["thread_ts"], "")
	if err == nil {
		err = c.echoCommand()
	}
	followsUser := d.send.ReplyTo == 0 && c.origin.Message == "" && c.origin.Thread != 0 && c.place() != 0
	if followsUser {
		d.send.ReplyTo = c.origin.Thread
		d.send.Placement = chat.InThread
	}
	_, err = c.submitPost(c.idempotencyKey(), d.post(), err)
	if followsUser && hasErrorCode(err, "message_not_found") { // the thread began before the bot joined
		c.typed = ""
		return c.postAsOutsider()
	}
	return err
}

// postAsOutsider posts a response where the bot isn't a member, or returns errOnlyPrivate. Such a message can't have
// controls, because the bot could neither read nor update it. A bot that was removed since a click has no such right.
func (c *response) postAsOutsider() error {
	var isRoom bool
	if err := c.withView(func(v botView) { isRoom = v.state.RoomName(c.place()) != "" }); err != nil {
		return err
	} else if !isRoom || c.origin.Message != "" || c.args["thread_ts"] != "" {
		return errOnlyPrivate
	} else if c.isAck && !c.hasContent() {
		return c.echoCommand()
	}
	body, blocks, err := c.truncatedContent()
	if err == nil && len(blocks.Buttons) > 0 {
		return errOnlyPrivate
	} else if err == nil {
		err = c.echoCommand()
	}
	r, err := c.submit(c.idempotencyKey(),
		chat.RespondPublicly{User: c.user(), In: c.place(), Thread: c.origin.Thread, Body: body}, err)
	if code := chat.Code(r.Code); code == chat.NotMember || code == chat.NotAllowed {
		return errOnlyPrivate
	}
	return err
}

// echoCommand posts the user's slash command as their own message, unless they may not post there.
func (c *response) echoCommand() error {
	if !c.echoesCommand() || c.place() == 0 {
		return nil
	}
	_, err := c.submit("", chat.RespondPublicly{User: c.user(), In: c.place(), Thread: c.origin.Thread, Body: c.typed,
		EchoOf: c.origin.Interaction}, nil)
	if isPermanent(err) {
		return nil
	}
	return err
}
