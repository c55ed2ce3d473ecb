package webapi

// This file parses webhook payloads. The format is detected from the body, because the content type is often wrong: for
// example, curl -d labels JSON as a form.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"parley/core/chat"
	"parley/realnet/slack"
	"parley/realnet/web/internal/hookformat"
	"parley/realnet/wire"
)

var errInvalidPayload = errors.New("the payload is neither a JSON object nor a form with one")

// payloadError is a reason for rejecting a payload that the response includes.
type payloadError string

func (e payloadError) Error() string { return string(e) }

const (
	errUnmarkedUTF16 payloadError = "it contains NUL bytes. Send UTF-8, or declare the charset of UTF-16"
	errMalformedList payloadError = "blocks or attachments is not valid JSON"
)

const malformedList = "malformed blocks or attachments"

// payload is the JSON body of a webhook post. It omits username and icons, because a message always shows the name of
// the bot or webhook.
type payload struct {
	slack.Content
	Channel   slack.String    `json:"channel"`
	LinkNames slack.String    `json:"link_names"`
	Parse     slack.String    `json:"parse"`
	Mrkdwn    slack.String    `json:"mrkdwn"`
	Thread    slack.String    `json:"thread_ts"`
	Metadata  json.RawMessage `json:"metadata"`

	source []byte // the whole JSON object, unless the fields came from a form
}

// hookMessage is a payload after conversion to Parley's text format.
type hookMessage struct {
	to   string // the conversation that the payload names, if any; used only for bots
	text slack.Post
	// hasIgnoredField is set if the payload has a thread or metadata, which a webhook's message can't have.
	hasIgnoredField bool

	// These are set only for a service's event. See hookformat.Message.
	details string
	change  hookformat.Change
}

// readPayload converts a Slack message or, if the body has no such content, an event in a service's own format. The
// order matters, because Gitea sends its Slack messages with GitHub's headers.
func readPayload(header http.Header, body []byte, names slack.Names) (hookMessage, error) {
	contentType := header.Get("Content-Type")
	p, ok := decodeJSON(toUTF8(contentType, body))
	if !ok {
		p, ok = decodeForm(contentType, body)
	}
	if !ok && bytes.Contains(toUTF8(contentType, body), []byte{0}) {
		return hookMessage{}, errUnmarkedUTF16
	}
	if !ok {
		return hookMessage{}, errInvalidPayload
	}
	channel := string(p.Channel)
	if names.Channel != nil && names.Channel(channel) != "" {
		channel = names.Channel(channel)
	} else if names.User != nil && names.User(channel) != "" {
		channel = "@" + names.User(channel)
	}
	mentionsOff := turnsMentionsOff(string(p.LinkNames), string(p.Parse))
	p.IsUnformatted = isOff(string(p.Mrkdwn))
	m := hookMessage{to: conversationOf(channel), text: postOf(p.Content, mentionsOff, names)}
	m.hasIgnoredField = isSet(string(p.Thread)) || hasMetadata(string(p.Metadata))
	isMalformed := slack.IsMalformed(p.Blocks) || slack.IsMalformed(p.Attachments)
	if isMalformed && m.text.Text != "" { // few senders read warnings, so tell the readers too
		m.text.LeftOut = append(m.text.LeftOut, malformedList)
		m.text.Text += "\n[left out: " + malformedList + "]"
	}
	if m.text.Text != "" {
		return m, nil
	}
	event := hookformat.Message{}
	err := hookformat.ErrUnknownFormat
	if p.source != nil {
		event, err = hookformat.Convert(header, p.source)
	}
	switch isUnknown := errors.Is(err, hookformat.ErrUnknownFormat); {
	case isUnknown && isMalformed:
		return hookMessage{}, errMalformedList
	case isUnknown:
		return m, nil
	case err != nil:
		return hookMessage{}, err
	}
	return hookMessage{to: m.to, text: event.Post, details: event.Details, change: event.Change}, nil
}

// toUTF8 decodes data from the charset that its byte-order mark or else contentType declares. Without either, data is
// UTF-8. Invalid bytes are replaced, because losing a character of an alert is better than losing the alert.
func toUTF8(contentType string, data []byte) []byte {
	_, parameters, _ := mime.ParseMediaType(contentType)
	charset, err := htmlindex.Get(parameters["charset"])
	if err != nil {
		charset = encoding.Nop
	}
	return bytes.ToValidUTF8(decodeText(charset, data), []byte("\ufffd"))
}

// withoutByteOrderMark prepares a form for parsing. It doesn't apply the declared charset, which describes the values
// after they are unescaped.
func withoutByteOrderMark(data []byte) []byte { return decodeText(encoding.Nop, data) }

func decodeText(charset encoding.Encoding, data []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(charset.NewDecoder()), data) // decoders replace invalid input
	return text
}

// conversationOf interprets a channel name as Slack and Mattermost do: @ada is a user, and both #ops and ops are a
// room.
func conversationOf(channel string) string {
	channel = strings.TrimSpace(strings.ReplaceAll(strings.ToValidUTF8(channel, "\ufffd"), "\x00", ""))
	if person, ok := strings.CutPrefix(channel, "@"); ok || channel == "" || chat.IsGroup(channel) {
		return person
	}
	return wire.NormalizeRoomName("#" + strings.TrimPrefix(channel, "#"))
}

func decodeJSON(data []byte) (p payload, ok bool) {
	if data = bytes.TrimSpace(data); !bytes.HasPrefix(data, []byte("{")) {
		return p, false
	}
	if !json.Valid(data) {
		data = escapeControls(data)
	}
	ok = json.Unmarshal(data, &p) == nil
	p.source = data
	return p, ok
}

// escapeControls escapes control characters inside JSON strings, to repair JSON into which a shell script has pasted
// newlines or tabs.
func escapeControls(data []byte) (repaired []byte) {
	inString := false
	escaped := false
	for _, c := range data {
		if inString && c < ' ' {
			repaired = fmt.Appendf(repaired, `\u%04x`, c)
		} else {
			repaired = append(repaired, c)
		}
		inString = inString != (c == '"' && !escaped)
		escaped = c == '\\' && !escaped
	}
	return repaired
}

// decodeForm parses a form that contains either payload=JSON or the payload's individual fields.
func decodeForm(contentType string, body []byte) (payload, bool) {
	// A body that starts with a brace is invalid JSON, even if it would parse as a form.
	if body = bytes.TrimSpace(withoutByteOrderMark(body)); bytes.HasPrefix(body, []byte("{")) {
		return payload{}, false
	}
	// curl -d doesn't URL-encode its data, so first try the payload as is, with + and & taken literally.
	if typed, ok := bytes.CutPrefix(body, []byte("payload=")); ok {
		if p, ok := decodeJSON(toUTF8(contentType, typed)); ok && bytes.Contains(typed, []byte(`"`)) {
			return p, true
		}
	}
	form := formValues(contentType, body)
	if form.Has("payload") {
		return decodeJSON([]byte(form.Get("payload")))
	}
	content := slack.Content{Body: slack.String(form.Get("text")), Attachments: []byte(form.Get("attachments")),
		Blocks: []byte(form.Get("blocks"))}
	p := payload{Content: content, Channel: slack.String(form.Get("channel")),
		LinkNames: slack.String(form.Get("link_names")), Parse: slack.String(form.Get("parse")),
		Mrkdwn: slack.String(form.Get("mrkdwn")), Thread: slack.String(form.Get("thread_ts")),
		Metadata: []byte(form.Get("metadata"))}
	return p, form.Has("text") || form.Has("attachments") || form.Has("blocks")
}

// escapeStrayChars escapes the characters that curl -d leaves unencoded and package url rejects: semicolons, and any %
// that doesn't start an escape.
func escapeStrayChars(form []byte) string {
	isHex := func(i int) bool { return i < len(form) && strings.IndexByte("0123456789abcdefABCDEF", form[i]) >= 0 }
	var repaired strings.Builder
	repaired.Grow(len(form))
	for i, c := range form {
		switch {
		case c == ';':
			repaired.WriteString("%3B")
		case c == '%' && !(isHex(i+1) && isHex(i+2)):
			repaired.WriteString("%25")
		default:
			repaired.WriteByte(c)
		}
	}
	return repaired.String()
}

// formValues parses a URL-encoded or multipart form. It skips unreadable fields, and file parts other than "payload".
func formValues(contentType string, body []byte) url.Values {
	kind, parameters, _ := mime.ParseMediaType(contentType)
	if kind != "multipart/form-data" {
		values, _ := url.ParseQuery(escapeStrayChars(body))
		for _, list := range values {
			list[0] = string(toUTF8(contentType, []byte(list[0])))
		}
		return values
	}
	values := url.Values{}
	parts := multipart.NewReader(bytes.NewReader(body), parameters["boundary"])
	for {
		part, err := parts.NextPart()
		if err != nil {
			return values
		}
		var value bytes.Buffer
		if _, err := value.ReadFrom(part); err == nil && (part.FileName() == "" || part.FormName() == "payload") {
			values.Add(part.FormName(),
				string(toUTF8(cmp.Or(part.Header.Get("Content-Type"), contentType), value.Bytes())))
		}
	}
}
