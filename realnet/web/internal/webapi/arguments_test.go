package webapi

import (
	"bytes"
	"io"
	"net/http/httptest"
	"testing"
	"time"
	"unicode/utf8"

	"parley/core/chat"
	"parley/realnet/slack"
)

var sameArguments = [][3]string{
	{"text=%C3%A9&limit=2", "", ""},
	{"", "application/x-www-form-urlencoded", "text=%C3%A9&limit=2"},
	{"", "", "\ufefftext=%C3%A9&limit=2"},
	{"", "application/x-www-form-urlencoded; charset=ISO-8859-1", "text=%E9&limit=2"},
	{"", "application/x-www-form-urlencoded", "\ufeff{\"text\": \"é\",\r\n\"limit\": 2}\r\n"},
	{"limit=2", "application/json", "\xff\xfe{\x00\"\x00t\x00e\x00x\x00t\x00\"\x00:\x00\"\x00\xe9\x00\"\x00}\x00"},
	{"limit=2", "multipart/form-data; boundary=B",
		"--B\r\nContent-Disposition: form-data; name=text\r\n\r\né\r\n--B--\r\n"},
}

// Each way to send arguments gives the same ones.
func TestAPIArguments(t *testing.T) {
	for _, c := range sameArguments {
		if args, err := readArguments(c[0], c[1], []byte(c[2])); err != nil || args["text"] != "é" ||
			args["limit"] != "2" {
			t.Errorf("%q: %q, %v", c, args, err)
		}
	}
}

// Any request is read, or gets a final refusal.
func FuzzAPIRequest(f *testing.F) {
	for _, c := range append(sameArguments, [3]string{
		"cursor=bDph", "", `{"blocks": [{"type": "divider"}], "files": [{"id": "F1"}], "markdown_text": null}`,
	}) {
		f.Add(c[0], c[1], []byte(c[2]))
	}
	f.Fuzz(func(t *testing.T, query, contentType string, body []byte) {
		args, badBody := readArguments(query, contentType, body)
		content, badContent := args.content()
		page, badPage := args.page("l", 100)
		_, badFiles := args.files()
		for _, err := range []error{badBody, badContent, badPage, badFiles} {
			if err != nil && !isPermanent(err) {
				t.Errorf("no word of Slack for %v", err)
			}
		}
		if !utf8.ValidString(content.Post(slack.Names{}).Text) ||
			(badPage == nil && (page.limit < 1 || page.limit > 1000)) {
			t.Errorf("read as %+v and %+v", content, page)
		}
		r := httptest.NewRequest("POST", uploadPath, bytes.NewReader(body))
		r.Header.Set("Content-Type", contentType)
		if file, err := uploadedBytes(r, int64(len(body))); err == nil {
			if data, _ := io.ReadAll(file); !bytes.Contains(body, data) {
				t.Errorf("the file is changed to %q", data)
			}
		}
	})
}

// A ts survives being read. No text is a ticket, or names a conversation in a cluster that has none, but that of the
// bot with itself.
func FuzzAPINames(f *testing.F) {
	v := botView{state: chat.New(chat.Settings{}), api: &API{ids: "A", exportIDs: "B"}, bot: 2}
	key := make([]byte, 32)
	for i, cmd := range []chat.Command{chat.Raise{Level: chat.NewestLevel},
		chat.ByOperator{Seq: 1, Command: chat.CreateBot{Name: "echo", Hash: chat.InviteHash{1}}}} {
		v.state.ApplyInternal(chat.Stamp{Index: uint64(i + 1), Level: chat.NewestLevel}, cmd, &chat.Outcome{})
	}
	for _, text := range []string{"1767225600.000012", "1.5", "UA2", "GA01213", "CB9", "echo,ada", "@", "#é"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		seconds, number, _ := parseTS(text)
		if s, n, ok := parseTS(tsOf(int64(seconds*1000), number+tsFractionRange)); !ok || s != seconds || n != number {
			t.Errorf("%d.%d comes back as %d.%d", seconds, number, s, n)
		}
		in, err := v.findChannel(text)
		namesOther := err == nil && in.Partner != v.bot && in.Name != chat.General
		if namesOther || (text == "UA2" && err != nil) {
			t.Errorf("it names %+v, %v", in, err)
		}
		if _, ok := openAPITicket(key, text, time.Time{}); ok {
			t.Error("it is taken for a ticket")
		}
	})
}

// A ticket ends at its time.
func TestAPITicketExpires(t *testing.T) {
	key := make([]byte, 32)
	text := apiTicket{Hash: key, Until: 100}.seal(key)
	for now, want := range map[int64]bool{100: true, 101: false} {
		if _, ok := openAPITicket(key, text, time.Unix(now, 0)); ok != want {
			t.Errorf("at %d it opens: %v", now, ok)
		}
	}
}
