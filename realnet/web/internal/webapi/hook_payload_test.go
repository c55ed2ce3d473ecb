package webapi

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"unicode/utf8"

	"parley/core/chat"
	"parley/internal/testing/encodingtest"
	"parley/realnet/slack"
)

const (
	asJSON = "application/json"
	asForm = "application/x-www-form-urlencoded"
)

var payloads = []struct{ sender, contentType, body, to, text string }{ // text "invalid": it is refused
	{"Slack's manual", asJSON, `{"text": "Hello"}`, "", "Hello"},
	{"curl -d", asForm, `{"text": "C++ & 100% a=b"}`, "", "C++ & 100% a=b"},
	{"curl -d payload=", asForm, `payload={"text": "C++ & 100%"}`, "", "C++ & 100%"},
	{"curl -F", "multipart/form-data; boundary=b",
		"--b\r\nContent-Disposition: form-data; name=payload\r\n\r\n{\"text\": \"a\"}\r\n--b--\r\n", "", "a"},
	{"GitLab", asForm, "payload=" + url.QueryEscape(
		`{"username": "", "fallback": "x", "text": "a+b; <https://g.example|c>", "attachments": []}`,
	), "", "a+b; [c](https://g.example)"},
	{"a form with more", "", "a=%zz&payload=%7B%22text%22:%22a;b%22%7D&b=1", "", "a;b"},
	{"curl -d text=", asForm, "text=93% full,%0A7%f or 7%", "", "93% full,\n7%f or 7%"},
	{"a form of fields", asForm, "text=a+b&channel=%23ops", "#ops", "a b"},
	{"Gitea", asJSON,
		`{"channel": "#dev", "text": "[<https://g.example/r|ada/r>] 1 new commit", "unfurl_links": 0, "link_names": 0, "attachments": null}`,
		"#dev", "[[ada/r](https://g.example/r)] 1 new commit"},
	{"Uptime Kuma", asJSON,
		`{"text": "Down", "attachments": [{"color": "#e01e5a", "blocks": [{"type": "header", "text": {"type": "plain_text", "text": "Alert"}}]}]}`,
		"", "Down\n🔴 *Alert*"},
	{"apprise", asJSON,
		`{"text": "Title\r\nbody", "icon_url": null, "username": "Apprise", "channel": "STO\u0308RUNG"}`,
		"#STöRUNG", "Title\nbody"},
	{"a bot", "", `{"text": "a", "channel": " @ada "}`, "ada", "a"},
	{"a byte-order mark", asJSON, "\ufeff{\r\n\"text\": \"ä\"\r\n}\r\n", "", "ä"},
	{"PowerShell", asJSON, "\xff\xfe" + strings.Join(strings.Split(`{"text":"a"}`, ""), "\x00") + "\x00", "", "a"},
	{"a shell script", asJSON, "{\n\"text\": \"a\\\\\\\"\r\n\tb\"}", "", "a\\\"\n\tb"},
	{"odd types", asJSON, `{"text": 5, "channel": {}, "username": [], "blocks": null}`, "", "5"},
	{"Latin-1", asJSON + "; charset=ISO-8859-1", "{\"text\": \"T\xfcr\"}", "", "Tür"},
	{"Latin-1 without a charset", asJSON, "{\"text\": \"T\xfcr\"}", "", "T\ufffdr"},
	{"a form in Latin-1 without a charset", asForm, "text=T%FCr", "", "T\ufffdr"},
	{"an unknown charset", asJSON + "; charset=none", `{"text": "Tür"}`, "", "Tür"},
	{"a byte-order mark over the charset", asJSON + "; charset=ISO-8859-1", "\ufeff{\"text\": \"Tür\"}", "", "Tür"},
	{"declared UTF-16", asJSON + "; charset=utf-16", strings.Join(strings.Split(`{"text":"a"}`, ""), "\x00") + "\x00", "", "a"},
	{"a form in UTF-16", asForm, "\xff\xfe" + strings.Join(strings.Split("text=a", ""), "\x00") + "\x00", "", "a"},
	{"Shift JIS", asJSON + "; charset=shift_jis", "{\"text\": \"\x95\x5c\"}", "", "表"},
	{"a form in Cyrillic", asForm + "; charset=windows-1251", "text=%E4%E0", "", "да"},
	{"imported ids", asJSON, `{"channel": "C1", "text": "<@U1> <@U1|old> <@U2> <#C1> <@C1>"}`, "#ops",
		"@ada @ada @U2 #ops @C1"},
	{"colours", asJSON,
		`{"attachments": [{"color": "#36a64f", "text": "a"}, {"color": "F00", "text": "b"}, {"color": "#ECB22E"}, {"color": "#439FE0", "text": "c"}]}`,
		"", "🟢 a\n🔴 b\n🟡\nc"},
	{"plain text", asJSON, `{"blocks": [{"type": "plain_text", "text": "@channel a@b.example https://x.example/@c"}]}`,
		"", "＠channel a@b.example https://x.example/@c"},
	{"verbatim text", asJSON, `{"blocks": [{"type": "mrkdwn", "verbatim": true, "text": "@here <@U1> <!here|@here>"}]}`,
		"", "＠here @ada @here"},
	{"rich text", asJSON,
		`{"blocks": [{"type": "rich_text", "elements": [{"elements": [{"type": "text", "text": "@here "}, {"type": "user", "user_id": "U1"}]}]}]}`,
		"", "＠here @ada"},
	{"link_names off", asJSON, `{"link_names": 0, "text": "@here <!here> <@U1> a@b.example"}`, "",
		"＠here @here @ada a@b.example"},
	{"link_names of Python", asForm, "text=@here&link_names=False", "", "＠here"},
	{"parse none", asForm, `payload={"parse": "none", "text": "@here"}`, "", "＠here"},
	{"parse none in a form", asForm, "text=@here&parse=none", "", "＠here"},
	{"link_names over parse", asJSON, `{"link_names": true, "parse": "none", "text": "@here"}`, "", "@here"},
	{"parse over link_names", asJSON, `{"link_names": false, "parse": "full", "text": "@here"}`, "", "@here"},
	{"link_names unset", asJSON, `{"link_names": null, "parse": "client", "text": "@here"}`, "", "@here"},
	{"link_names and attachments", asJSON, `{"link_names": false, "attachments": [{"pretext": "@a", "author_name": "@b", "title": "@c",
		"text": "@d <!here>", "fields": [{"title": "@e", "value": "@f"}, "@g"], "footer": "@h"}, {"fallback": "@i"}, "@j"]}`,
		"", "＠a\n＠b\n*＠c*\n＠d @here\n*＠e:* ＠f\n＠g\n＠h\n＠i\n＠j"},
	{"link_names and links", asJSON, `{"link_names": false, "text": "<mailto:a@b.example|a@b.example> <https://x.example/@c|@d>",
		"attachments": [{"title": "@e", "title_link": "https://x.example/@e"}]}`,
		"", "a@b.example [@d](https://x.example/@c)\n*[@e](https://x.example/@e)*"},
	{"link_names and blocks", asJSON, `{"link_names": false,
		"blocks": [{"type": "mrkdwn", "text": "@a"}, {"type": "markdown", "text": "@b"}],
		"attachments": [{"blocks": [{"type": "mrkdwn", "verbatim": true, "text": "@c"}, {"type": "markdown", "text": "@d"}]}]}`,
		"", "@a\n＠b\n＠c\n＠d"},
	{"mrkdwn off", asJSON, `{"mrkdwn": false, "text": "rm *a* <@U1> <https://x.example/_b_|c>"}`, "",
		"rm `*a*` @ada [c](https://x.example/_b_)"},
	{"slack-go's defaults", asJSON, `{"text": "a", "replace_original": false, "thread_ts": "", "blocks": "", "metadata": {"id": 1}}`,
		"", "a"},
	{"a thread", asJSON, `{"text": "a", "thread_ts": "1700000000.000100"}`, "", "a"},
	{"metadata", asJSON, `{"text": "a", "metadata": {"event_type": "b"}}`, "", "a"},
	{"cut blocks", asJSON, `{"text": "a", "blocks": "[{"}`, "", "a\n[left out: malformed blocks or attachments]"},
	{"only cut blocks", asJSON, `{"blocks": "[{"}`, "", "invalid"},
	{"cut attachments in a form", asForm, "text=a&attachments=[{", "", "a\n[left out: malformed blocks or attachments]"},
	{"no text", asJSON, `{"message": "a"}`, "", ""},
	{"nothing", asJSON, "", "", "invalid"},
	{"words", "text/plain", "Hello", "", "invalid"},
	{"a list", asJSON, `[{"text": "a"}]`, "", "invalid"},
	{"null", asForm, "payload=null", "", "invalid"},
	{"a cut object", asJSON, `{"text": "a&text=b`, "", "invalid"},
	{"two objects", asJSON, `{"text": "a"}{"text": "b"}`, "", "invalid"},
	{"nesting", asJSON, `{"blocks":` + strings.Repeat("[", 10_001) + strings.Repeat("]", 10_001) + "}", "", "invalid"},
}

func withType(contentType string) http.Header { return http.Header{"Content-Type": {contentType}} }

// Each sender's way to post gives its text.
func TestPayloadsOfSenders(t *testing.T) {
	imported := newSlackIDs()
	imported.namesByID = map[string]string{"U1": "ada", "C1": "#ops"}
	for _, p := range payloads {
		m, err := readPayload(withType(p.contentType), []byte(p.body), imported.names())
		text := chat.EscapeMentions(m.text.Text, m.text.Literals, MaxPayload, func(string) bool { return true })
		if err != nil {
			text = "invalid"
		}
		if m.to != p.to || text != p.text {
			t.Errorf("%s: %q to %q, want %q to %q", p.sender, text, m.to, p.text, p.to)
		}
	}
}

// A JSON body may have a byte order mark, CRLF or UTF-16.
func TestPayloadEncodings(t *testing.T) {
	encodingtest.Check(t, "{\n\"text\": \"Tür 🎉\"\n}\n", func(body string) (hookMessage, error) {
		return readPayload(withType(asJSON), []byte(body), slack.Names{})
	})
}

// Whatever is posted, what passes is text that the chat accepts. A byte-order mark changes only the charset.
func FuzzHookPayload(f *testing.F) {
	for _, p := range payloads[:len(payloads)-1] {
		f.Add(p.contentType, []byte(p.body))
	}
	f.Fuzz(func(t *testing.T, contentType string, body []byte) {
		m, err := readPayload(withType(contentType), body, slack.Names{})
		to := m.to
		text := m.text.Text
		isAcceptable := utf8.ValidString(to) && utf8.ValidString(text) && !strings.Contains(to+text, "\x00")
		if !isAcceptable || (err != nil && to+text != "") {
			t.Errorf("%q to %q: %v", text, to, err)
		}
		if len(body) > 0 && body[0] == '{' && !strings.Contains(strings.ToLower(contentType), "charset") {
			marked, _ := readPayload(withType(contentType), append([]byte("\ufeff"), body...), slack.Names{})
			if marked.text.Text != text {
				t.Errorf("%q, but %q after a byte-order mark", text, marked.text.Text)
			}
		}
	})
}

// A request's key is that of its id, whichever header has it. Without an id it has none.
func TestPostKeys(t *testing.T) {
	key := func(name, id, text string) chat.PostKey {
		header := http.Header{}
		header.Set(name, id)
		return postKey(header, text)
	}
	for _, name := range append([]string{"X-Gitlab-Event-UUID"}, deliveryHeaders...) {
		if first := key(name, "1", "a"); first == (chat.PostKey{}) || first != key(name, "1", "a") ||
			first == key(name, "2", "a") {
			t.Errorf("%s does not tell requests apart", name)
		}
	}
	if key("X-Gitlab-Event-UUID", "1", "a") == key("X-Gitlab-Event-UUID", "1", "b") ||
		key("X-Request-Id", "1", "a") != (chat.PostKey{}) {
		t.Error("different posts have one key")
	}
}
