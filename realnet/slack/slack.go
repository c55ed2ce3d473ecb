// Package slack converts message content between Slack's format and Parley's text, for webhooks, the Web API, imports
// and exports. docs/reference/webhooks.md lists how each element is converted, and docs/reference/message-syntax.md
// describes Parley's syntax.
//
// Senders are inconsistent about field types, so conversion never fails: an element that cannot be parsed is omitted.
// The package never fetches URLs.
package slack

import (
	"bytes"
	"encoding/json"
	"math"
	"strings"
	"unicode/utf8"

	"parley/core/chat"
)

// Content is what a message says. Embed it in the struct into which a message or a webhook's payload is decoded.
type Content struct {
	Body        String          `json:"text"` // in mrkdwn, which is Slack's markup
	Attachments json.RawMessage `json:"attachments,omitempty"`
	Blocks      json.RawMessage `json:"blocks,omitempty"`
}

// String is a JSON string that may also be a number or a boolean. Any other value is decoded as "".
type String string

// UnmarshalJSON takes every JSON value.
func (s *String) UnmarshalJSON(data []byte) error {
	// most texts, and much faster
	if n := len(data); n >= 2 && data[0] == '"' && bytes.IndexByte(data, '\\') < 0 && utf8.Valid(data) {
		*s = String(data[1 : n-1])
		return nil
	}
	*s = ""
	if len(data) > 0 && data[0] == '"' {
		return json.Unmarshal(data, (*string)(s))
	}
	if len(data) > 0 && !strings.ContainsRune("[{n", rune(data[0])) {
		*s = String(data)
	}
	return nil
}

// Names gives Parley's names for Slack's ids, without @ or #. If a function is nil or returns "", the text keeps its
// label or the id.
type Names struct {
	User, Channel, Group func(id string) string
	// IsGroup reports whether name is that of a user group. If it is, an unknown person of that name, as in
	// <@U1|oncall>, is written with a wide ＠, so that the text does not mention the group.
	IsGroup func(name string) bool
}

// Text gives the message as Parley's text, or "" if it shows nothing. The text is valid UTF-8 without NUL and without
// Slack's tokens, and may have any length. The previews of links are kept only if the message is from a program.
//
// Where Slack takes @here, @channel or @everyone literally, they get a wide ＠. Text does not know who will read the
// message, so other names keep their @: see TextAndLiterals.
func (c Content) Text(names Names, fromProgram bool) string {
	text, literals := c.TextAndLiterals(names, fromProgram)
	reachesMany := func(name string) bool { return chat.ReachOf("@"+name) != chat.ReachesNamed }
	return chat.Disarm(text, literals, math.MaxInt, reachesMany)
}

// TextAndLiterals is Text with every @ as it was sent. It also returns the offsets of those that Slack takes literally,
// as in plain_text, for chat.Disarm.
func (c Content) TextAndLiterals(names Names, fromProgram bool) (text string, literals []int) {
	if fromProgram || strings.TrimSpace(string(c.Body)) == "" || !onlyRichText(c.Blocks) {
		text = names.blocks(decodeList(c.Blocks), 0)
	}
	if text == "" { // beside blocks, Slack shows the text only in notifications
		text = names.mrkdwn(string(c.Body))
	}
	parts := []string{text}
	for _, a := range decodeList(c.Attachments) {
		if fromProgram || text == "" || !isPreview(a, string(c.Body)) {
			parts = append(parts, names.attachment(a))
		}
	}
	return finish(parts)
}

func finish(parts []string) (text string, literals []int) {
	return takeLiterals(strings.TrimSpace(Redact(clean(lines(parts...)))))
}

// onlyRichText says whether blocks are such as Slack's own editor makes. It writes the same into the text, which is
// faster to read.
func onlyRichText(blocks json.RawMessage) bool {
	var list []struct{ Type String }
	if len(blocks) > 0 && json.Unmarshal(blocks, &list) != nil {
		return false
	}
	for _, block := range list {
		if block.Type != "rich_text" {
			return false
		}
	}
	return true
}

// withoutNUL keeps only the marks of literals.
var withoutNUL = strings.NewReplacer(literalAt, literalAt, "\x00", "").Replace

func clean(text string) string {
	return strings.ReplaceAll(withoutNUL(strings.ToValidUTF8(text, "\ufffd")), "\r\n", "\n")
}

// lines puts each part that is not blank on lines of its own.
func lines(parts ...string) string { return join("\n", parts...) }

func join(separator string, parts ...string) string {
	var kept []string
	for _, part := range parts {
		if strings.TrimSpace(part) != "" {
			kept = append(kept, strings.Trim(part, "\r\n"))
		}
	}
	return strings.Join(kept, separator)
}
