package webpush

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"sort"
	"strings"
	"sync/atomic"
	"unicode"
	"unicode/utf8"

	"parley/core/chat"
	"parley/core/replica"
)

const (
	// These limits count the bytes of a JSON-encoded string, excluding its quotes.
	maxNameBytes   = 160 // an author's or conversation's name in the title
	shortBodyBytes = 200 // the body, after a service has rejected a notification as too long
	ellipsis       = "…"
)

// declarativeMessage is a Push API declarative push message. Safari displays it directly, and other browsers pass it to
// worker.js.
type declarativeMessage struct {
	WebPush      int          `json:"web_push"`
	Badge        *uint64      `json:"app_badge,omitempty"`
	Notification notification `json:"notification"`
}

type notification struct {
	Title     string          `json:"title"`
	Body      string          `json:"body"`
	Navigate  string          `json:"navigate"`
	Tag       string          `json:"tag"`
	Renotify  bool            `json:"renotify"` // otherwise, replacing an older notification is silent
	Timestamp int64           `json:"timestamp,omitempty"`
	Badge     *uint64         `json:"app_badge,omitempty"` // early Safari versions read the badge from here
	Data      messageLocation `json:"data"`
}

type messageLocation struct {
	Account      uint64 `json:"account"`
	Conversation uint64 `json:"conversation"`
	Seq          uint64 `json:"seq"`
	Root         uint64 `json:"root"`
}

// buildPayload returns the JSON that the browser receives, which is at most maxPayload bytes long.
func buildPayload(n replica.Notification) ([]byte, error) {
	c := n.Content
	title, body := titleAndBody(c)
	d := declarativeMessage{WebPush: 8030, Notification: notification{
		Title: title, Navigate: targetURL(n), Tag: replacementTag(c), Renotify: true, Timestamp: max(c.Date, 0),
		Data: messageLocation{uint64(n.Account), uint64(c.Conversation), c.Seq, c.Root},
	}}
	if c.Kind != replica.TrialContent {
		d.Badge = &c.Badge
		d.Notification.Badge = d.Badge
	}
	room := maxPayload - len(marshal(d))
	if room < len(ellipsis) {
		return nil, fmt.Errorf("the page's address is too long for a notification of %d bytes", maxPayload)
	}
	if n.Short {
		room = min(room, shortBodyBytes)
	}
	d.Notification.Body = truncateForJSON(body, room)
	return marshal(d), nil
}

// replacementTag returns the notification's tag. A notification replaces an earlier one with the same tag.
func replacementTag(c replica.Content) string {
	switch c.Kind {
	case replica.SummaryContent:
		return "summary"
	case replica.TrialContent:
		return "test"
	}
	return fmt.Sprintf("c%d", c.Conversation)
}

// targetURL returns the URL that a notification opens. It includes the account, because Safari opens it without
// consulting the service worker, and another user may have signed in since.
func targetURL(n replica.Notification) string {
	page := fmt.Sprintf("%s/?account=%d", n.Page, n.Account)
	switch c := n.Content; {
	case c.Kind != replica.MessageContent:
		return page
	case c.Root != 0:
		return fmt.Sprintf("%s#/c/%d/t/%d/%d", page, c.Conversation, c.Root, c.Seq)
	default:
		return fmt.Sprintf("%s#/c/%d/%d", page, c.Conversation, c.Seq)
	}
}

// titleAndBody returns a notification's text, matching the notifications that the web app displays itself. The title is
// never empty, because Safari would reject that.
func titleAndBody(c replica.Content) (title, body string) {
	switch c.Kind {
	case replica.TrialContent:
		return "Test notification", "Notifications from Parley reach this device."
	case replica.SummaryContent:
		return "Unread messages", pluralise(c.Messages, "new message") + " in " + pluralise(c.Conversations, "conversation")
	}
	title = cmp.Or(formatAuthor(c.Author), "Somebody")
	if c.Root != 0 {
		title += " replied"
	}
	if room, ok := strings.CutPrefix(c.Room, "#"); ok {
		title += " in #" + formatName(room)
	} else if chat.IsGroup(c.Room) {
		title += " in " + formatName(strings.ReplaceAll(c.Room, ",", ", "))
	}
	if c.Author == systemAuthor && c.Room == "" {
		c.Text = withoutIDs(c.Text)
	}
	body = plainText(c.Text)
	switch {
	case body == "" && c.Messages > 1:
		body = pluralise(c.Messages, "new message")
	case body == "":
		body = "New message"
	case c.Messages > 1:
		title += fmt.Sprintf(" (%d new)", c.Messages)
	}
	return title, body
}

// plainTextCache holds the most recent message and its plain text. An @channel mention produces many consecutive
// notifications for one message, and parsing costs more than encrypting.
var plainTextCache atomic.Pointer[[2]string]

func plainText(message string) string {
	last := plainTextCache.Load()
	if last == nil || last[0] != message {
		last = &[2]string{message, stripControls(stripMarkup(message))}
		plainTextCache.Store(last)
	}
	return last[1]
}

func pluralise(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// formatAuthor formats an author label such as "Ada (@ada2)" for the title. It truncates the two parts separately,
// because only the account name distinguishes users with the same display name.
func formatAuthor(label string) string {
	if i := strings.LastIndex(label, " (@"); i >= 0 {
		return formatName(label[:i]) + " " + formatName(label[i+1:])
	}
	return formatName(label)
}

// formatName sanitises and truncates a name for the title. It wraps right-to-left text in Unicode isolates, so that it
// doesn't reorder the surrounding words.
func formatName(s string) string {
	s = truncateForJSON(strings.Join(strings.Fields(stripControls(s)), " "), maxNameBytes)
	if strings.ContainsFunc(s, isRightToLeft) {
		return "\u2068" + s + "\u2069"
	}
	return s
}

// isRightToLeft reports whether r is in a Unicode block that is reserved for right-to-left scripts.
func isRightToLeft(r rune) bool {
	isPresentationForm := (0xfb1d <= r && r <= 0xfdff) || (0xfe70 <= r && r <= 0xfefc)
	isSupplementary := (0x10800 <= r && r <= 0x10fff) || (0x1e800 <= r && r <= 0x1efff)
	return (0x590 <= r && r <= 0x8ff) || isPresentationForm || isSupplementary
}

// stripControls returns s as valid UTF-8, without control characters other than newlines and tabs.
func stripControls(s string) string {
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return -1
		}
		return r
	}, s))
}

// truncateForJSON shortens s with an ellipsis, if necessary, so that its JSON encoding takes at most limit bytes. It
// measures with the encoder, because an escaped character takes up to six bytes. s must be valid UTF-8, and limit must
// have room for the ellipsis.
func truncateForJSON(s string, limit int) string {
	size := func(s string) int { return len(marshal(s)) - len(`""`) }
	escapes := size(s) - len(s)
	if len(s)+escapes <= limit {
		return s
	}
	fits := func(part string) bool { return len(part)+escapes <= limit || size(part) <= limit }
	tooLong := sort.Search(min(len(s), limit), func(i int) bool { return !fits(s[:runeStart(s, i)] + ellipsis) })
	return s[:graphemeStart(s, runeStart(s, tooLong-1))] + ellipsis
}

func runeStart(s string, i int) int {
	for i > 0 && !utf8.RuneStart(s[i]) {
		i--
	}
	return i
}

// graphemeStart moves the offset cut back to a grapheme boundary, so that truncation doesn't separate an accent from
// its letter or split an emoji or flag. It returns cut unchanged if the grapheme is longer than any real one.
func graphemeStart(s string, cut int) int {
	const (
		joiner  = '\u200d'
		longest = 64
	)
	isFlagHalf := func(r rune) bool { return 0x1f1e6 <= r && r <= 0x1f1ff }
	for i := cut; i > cut-longest; {
		before, size := utf8.DecodeLastRuneInString(s[:i])
		after, _ := utf8.DecodeRuneInString(s[i:])
		isSkinTone := 0x1f3fb <= after && after <= 0x1f3ff
		isTag := 0xe0020 <= after && after <= 0xe007f
		modifies := unicode.IsMark(after) || isSkinTone || isTag
		endsFlag := isFlagHalf(after) &&
			utf8.RuneCountInString(s[len(strings.TrimRightFunc(s[:i], isFlagHalf)):i])%2 == 1
		isJoined := before == joiner || after == joiner
		if i == 0 || (!modifies && !endsFlag && !isJoined) {
			return i
		}
		i -= size
	}
	return cut
}

func marshal(v any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false) // HTML escaping would take six bytes for each < and &
	if err := e.Encode(v); err != nil {
		panic("webpush: " + err.Error())
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}
