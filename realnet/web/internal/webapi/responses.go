package webapi

// This file handles a bot's responses to a click or slash command. They arrive at the interaction's response_url or in
// its acknowledgement, and are translated into the corresponding chat methods.

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

const (
	// ResponsePath is the URL path of every response_url.
	ResponsePath = "/api/bot/respond"

	responseLifetime = 30 * time.Minute
	// responseMethod names responses in idempotency keys and in a bot's last error.
	responseMethod = "response_url"
)

// responseOrigin identifies where an interaction happened, which limits what a response can affect.
type responseOrigin struct {
	Interaction   uint64
	Channel, User string // Slack-style IDs
	Name          string `json:",omitempty"` // the conversation's name, unless it is the bot's DM with the user
	Message       string `json:",omitempty"` // the ts of the message that was clicked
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
		err = c.respondWithBody(*t.Origin, r.Header.Get("Content-Type"), body)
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

// respondWithAck handles the payload of an acknowledgement. Libraries omit it or send {} if there is no response.
func (c *apiCall) respondWithAck(origin responseOrigin, payload json.RawMessage) error {
	var text string
	if json.Unmarshal(payload, &text) == nil {
		payload, _ = json.Marshal(object{"text": text}) // strings can't fail to marshal
	}
	if len(payload) == 0 {
		return nil
	}
	c.isAck = true
	return c.respondWithBody(origin, "application/json", payload)
}

func (c *apiCall) respondWithBody(origin responseOrigin, contentType string, body []byte) error {
	c.method = responseMethod
	// The token only derives idempotency keys here. Identical responses to different interactions are not duplicates.
	c.token = fmt.Sprint(c.tokenHash, origin.Interaction)
	err := c.serializeIfLarge(c.parseSlot, len(body), func() (err error) {
		c.args, err = readArguments("", contentType, body)
		return err
	})
	hasContent := slices.ContainsFunc(strings.Fields(contentArgs), func(name string) bool {
		return !slices.Contains([]string{"", "[]"}, c.args[name])
	})
	if err == nil && c.isAck && !hasContent && !c.args.flag("delete_original") {
		return nil
	}
	if err == nil {
		err = c.catchUp()
	}
	if err == nil {
		err = c.respond(origin)
	}
	if isPermanent(err) {
		c.cfg.Gateway.RecordBotError(c.tokenHash, err.Error(), responseMethod, origin.Name)
	}
	return err
}

func (c *apiCall) respond(origin responseOrigin) (err error) {
	c.args["channel"] = origin.Channel
	c.args["ts"] = origin.Message
	switch {
	case c.args.flag("delete_original"):
		if origin.Message != "" {
			_, err = c.deleteMessage()
		}
		return err
	case c.args.flag("replace_original") && origin.Message != "":
		// Unlike chat.update, a replacement keeps nothing of the original.
		if !c.args.hasList("attachments") {
			c.args["attachments"] = "[]"
		}
		if _, hasText := c.args["text"]; !hasText {
			c.args["text"] = ""
		}
		_, err = c.updateMessage()
		return err
	case keyword(c.args["response_type"]) == "in_channel":
		// A slash command also works where the bot can't post. The user then gets the response privately.
		if _, err = c.writableChannel(origin.Channel); err == nil {
			_, err = c.postMessage()
		}
		if err != errNotMember && err != errNoChannel {
			return err
		}
		c.warn("not_in_channel", "the response was sent privately")
	}
	_, err = c.postPrivately(origin.User, origin.Name, nil)
	return err
}
