// Package slack converts message content between Slack's format and Parley's text, for webhooks, the Web API, imports
// and exports. docs/reference/slack-markup.md lists how each element is converted, and docs/reference/message-syntax.md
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

// Content is the content of a Slack message. Embed it in the struct into which a message or webhook payload is decoded.
type Content struct {
	Body        String          `json:"text"` // in mrkdwn, which is Slack's markup
	Attachments json.RawMessage `json:"attachments,omitempty"`
	Blocks      json.RawMessage `json:"blocks,omitempty"`

	// KeepsControls makes Post and VerbatimPost return the controls in blocks, instead of listing them as left out.
	KeepsControls bool `json:"-"`
	// KeepsMenus makes the supported menus among those controls usable, instead of unavailable.
	KeepsMenus bool `json:"-"`
	// IsUnformatted makes Post and VerbatimPost show the styles in Body literally, as Slack does for mrkdwn=false.
	IsUnformatted bool `json:"-"`
}

// String is a JSON string that may also be a number or a boolean. Any other value is decoded as "".
type String string

// UnmarshalJSON implements json.Unmarshaler. It accepts any JSON value.
func (s *String) UnmarshalJSON(data []byte) error {
	// Use a fast path for strings without escapes, which are the common case.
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

// Names maps Slack IDs to Parley names, without the @ or #. If a function is nil or returns "", the reference's label
// or ID is used instead.
type Names struct {
	User, Channel, Group func(id string) string
	// IsGroup reports whether name belongs to a user group. If so, an unknown user with that name, as in <@U1|oncall>,
	// is written with a full-width ＠, so that the text doesn't mention the group.
	IsGroup func(name string) bool

	budget       *int // how many more bytes of markup may be converted; nil means no limit
	isNewMessage bool // the message is being posted, as opposed to imported
}

// ShownMarkup is more markup than a message can show. It is twice the highest max-body setting, because references
// become shorter when they are converted.
const ShownMarkup = 128 << 10

// WithLimit returns names for a single conversion, which converts only the first bytes of the message's markup and
// copies the rest. Converting is much slower than copying, and only the beginning of a long message is shown.
func (n Names) WithLimit(bytes int) Names {
	n.budget = &bytes
	return n
}

// spend splits text into the part that the limit allows converting and the rest. It returns names without a limit, so
// that nested conversions don't count the first part again.
func (n Names) spend(text string) (unlimited Names, head, rest string) {
	budget := n.budget
	n.budget = nil
	if budget == nil {
		return n, text, ""
	}
	end := len(text)
	if end > *budget {
		// Split between words if possible, and never inside a character or between a literal @ and its marker.
		end = max(strings.LastIndexAny(text[:*budget], "< \n"), 0)
		if end < *budget/2 {
			end = *budget
			for end > 0 && (!utf8.RuneStart(text[end]) || text[end] == 0) {
				end--
			}
		}
	}
	*budget -= min(len(text), *budget)
	return n, text[:end], text[end:]
}

// Text converts the message to Parley's text, and returns "" if it has no visible content. The result is valid UTF-8 of
// any length, without NUL characters or Slack tokens. Link previews are kept only if the message is from a bot or
// webhook, or has no text of its own.
//
// Where Slack treats @here, @channel or @everyone literally, they get a full-width ＠. Other literal names keep their @,
// because Text doesn't know who will read the message. See TextAndLiterals.
func (c Content) Text(names Names, fromProgram bool) string {
	text, literals := c.TextAndLiterals(names, fromProgram)
	reachesMany := func(name string) bool { return chat.MentionScopeOf("@"+name) != chat.ScopeNamed }
	return chat.EscapeMentions(text, literals, math.MaxInt, reachesMany)
}

// TextAndLiterals is like Text, but leaves every @ unchanged. It also returns the offsets of the @ signs that Slack
// treats literally, such as those in plain_text, for use with chat.EscapeMentions.
func (c Content) TextAndLiterals(names Names, fromProgram bool) (text string, literals []int) {
	if fromProgram || strings.TrimSpace(string(c.Body)) == "" || !onlyRichText(c.Blocks) {
		text = names.convertBlocks(decodeList(c.Blocks), 0)
	}
	if text == "" { // if there are blocks, Slack shows the text only in notifications
		text = names.mrkdwn(string(c.Body))
	}
	parts := []string{text}
	for _, a := range decodeList(c.Attachments) {
		if fromProgram || text == "" || !isLinkPreview(a, string(c.Body)) {
			parts = append(parts, names.convertAttachment(a))
		}
	}
	return finishText(parts)
}

func finishText(parts []string) (text string, literals []int) {
	return extractLiterals(strings.TrimSpace(Redact(sanitise(joinLines(parts...)))))
}

// onlyRichText reports whether all blocks are rich text, as Slack's own editor produces. The editor puts the same
// content in the text field, which is faster to convert.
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

// withoutNUL removes all NUL characters except the markers of literal @ signs.
var withoutNUL = strings.NewReplacer(literalAt, literalAt, "\x00", "").Replace

func sanitise(text string) string {
	return strings.ReplaceAll(withoutNUL(strings.ToValidUTF8(text, "\ufffd")), "\r\n", "\n")
}

// joinLines joins the parts that aren't blank with newlines.
func joinLines(parts ...string) string { return joinNonBlank("\n", parts...) }

func joinNonBlank(separator string, parts ...string) string {
	var kept []string
	for _, part := range parts {
		if strings.TrimSpace(part) != "" {
			kept = append(kept, strings.Trim(part, "\r\n"))
		}
	}
	return strings.Join(kept, separator)
}
