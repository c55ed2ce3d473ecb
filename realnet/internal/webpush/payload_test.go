package webpush

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"parley/core/replica"
)

func read(t *testing.T, n replica.Notification) (d declarativeMessage, size int) {
	t.Helper()
	plain, err := buildPayload(n)
	if err == nil {
		err = json.Unmarshal(plain, &d)
	}
	if err != nil || len(plain) > 3993 || !utf8.Valid(plain) || d.Notification.Title == "" {
		t.Fatalf("the payload has %d bytes: %s, %v", len(plain), plain, err)
	}
	return d, len(plain)
}

// Each kind of notification has its title, text, link and tag.
func TestWording(t *testing.T) {
	type content = replica.Content
	for _, c := range []struct {
		change func(*content)
		want   string
	}{
		{func(c *content) { c.Room = "" }, "Ada|@bob look|#/c/7/42|c7"},
		{func(c *content) { c.Room = "ada,bob,cy" }, "Ada in ada, bob, cy|@bob look|#/c/7/42|c7"},
		{func(c *content) { c.Root = 40 }, "Ada replied in #ops|@bob look|#/c/7/t/40/42|c7"},
		{func(c *content) { c.Messages = 3 }, "Ada in #ops (3 new)|@bob look|#/c/7/42|c7"},
		{func(c *content) { c.Text = "*out* ~now~ :tada:\n1. [a](https://a.example)" },
			"Ada in #ops|out ~now~ 🎉\n1. a|#/c/7/42|c7"},
		{func(c *content) { c.Text = "" }, "Ada in #ops|New message|#/c/7/42|c7"},
		{func(c *content) {
			c.Text = ""
			c.Messages = 3
		}, "Ada in #ops|3 new messages|#/c/7/42|c7"},
		{func(c *content) {
			c.Author = ""
			c.Room = ""
		}, "Somebody|@bob look|#/c/7/42|c7"},
		{func(c *content) { c.Author = "עדה (@ada)" }, "\u2068עדה\u2069 (@ada) in #ops|@bob look|#/c/7/42|c7"},
		{func(c *content) { c.Author = strings.Repeat("😀", 64) + " (@ada)" },
			strings.Repeat("😀", 39) + "… (@ada) in #ops|@bob look|#/c/7/42|c7"},
		{func(c *content) {
			c.Author = "A\nda"
			c.Text = " <b>\x1b\r\n\xff"
		}, "A da in #ops|<b>\n\ufffd|#/c/7/42|c7"},
		{func(c *content) {
			c.Kind = replica.SummaryContent
			c.Messages = 9
			c.Conversations = 4
		}, "Unread messages|9 new messages in 4 conversations||summary"},
		{func(c *content) { c.Kind = replica.TrialContent },
			"Test notification|Notifications from Parley reach this device.||test"},
	} {
		n := mentionAt("")
		c.change(&n.Content)
		d, _ := read(t, n)
		shown := d.Notification
		if got := strings.Join(
			[]string{shown.Title, shown.Body, strings.TrimPrefix(shown.Navigate, n.Page+"/?account=3"), shown.Tag}, "|",
		); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
		if (d.Badge == nil) != (n.Content.Kind == replica.TrialContent) {
			t.Errorf("%s: only a test leaves the badge alone", c.want)
		}
	}
}

// A text is cut between whole characters, at whatever byte the limit falls.
func TestRemindersAndNoticesHaveNoIDs(t *testing.T) {
	for text, want := range map[string]string{
		"Reminder about message 24 in #ops: sign": "Reminder about a message in #ops: sign",
		"Reminder: fix (E_GONE)":                  "Reminder: fix (E_GONE)",
		"Scheduled message 7 to #ops, due 2027-01-06 23:30 UTC, was not sent: you have left (E_NOT_MEMBER).": "" +
			"The scheduled message to #ops was not sent: you have left.",
	} {
		if _, got := titleAndBody(replica.Content{Kind: replica.MessageContent, Author: systemAuthor, Text: text}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if _, got := titleAndBody(replica.Content{Kind: replica.MessageContent, Author: "Ada", Text: text}); got != text {
			t.Errorf("a user's text became %q", got)
		}
	}
}

func TestShortenKeepsCharactersWhole(t *testing.T) {
	for _, character := range []string{"a", `"`, "\u2028", "é", "e\u0301", "😀", "👍🏽", "❤️", "👩‍👩‍👧", "🇩🇪"} {
		size := len(marshal(character)) - 2
		for limit := len(ellipsis); limit < 60; limit++ {
			if got, want := truncateForJSON(strings.Repeat(character, 60), limit),
				strings.Repeat(character, (limit-len(ellipsis))/size)+ellipsis; got != want {
				t.Errorf("%d bytes: got %q, want %q", limit, got, want)
			}
		}
	}
}

// Any content gives valid JSON that fits. The body is the text, or a beginning that uses the room; with Short it is
// much shorter.
func FuzzPayload(f *testing.F) {
	for _, s := range []string{"a", `"\`, "\u2028a", "<&>", "\x00\xff", "😀", "\u0301", "\u200d", "🇩", "ع"} {
		f.Add(s, s, s, uint16(4000), false)
		f.Add(s, "a,"+s, s, uint16(4000), true)
	}
	f.Add("Ada", "ops", "hello", uint16(1), false)
	f.Fuzz(func(t *testing.T, author, room, text string, times uint16, short bool) {
		long := func(s string) string { return strings.Repeat(s, min(int(times), 1+5000/(len(s)+1))) }
		n := mentionAt("")
		n.Content.Author = long(author)
		n.Content.Room = "#" + long(room)
		n.Content.Text = long(text)
		n.Short = short
		d, size := read(t, n)
		whole := stripControls(stripMarkup(n.Content.Text))
		body := d.Notification.Body
		if short && size > 1200 {
			t.Errorf("the short payload has %d bytes", size)
		}
		if whole == "" || body == whole {
			return
		}
		if start, ok := strings.CutSuffix(body, ellipsis); !ok || !strings.HasPrefix(whole, start) ||
			(!short && size < maxPayload-150) {
			t.Errorf("in %d bytes, %q became %q", size, whole, body)
		}
	})
}
