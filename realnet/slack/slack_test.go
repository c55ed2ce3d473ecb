package slack

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"parley/core/chat"
)

func lookup(pairs ...string) func(string) string {
	return func(key string) string {
		for i := 0; i < len(pairs); i += 2 {
			if strings.EqualFold(pairs[i], key) {
				return pairs[i+1]
			}
		}
		return ""
	}
}

var (
	names = Names{User: lookup("U1", "ada", "U2", "bob", "U3", "eve"),
		Channel: lookup("C1", "ops", "C2", "störungen"), Group: lookup("S1", "oncall")}
	userID    = lookup("ada", "U1", "bob", "U2", "eve", "U3")
	channelID = lookup("ops", "C1", "störungen", "C2")
)

func fromMrkdwn(text string) string { return Content{Body: String(text)}.Text(names, false) }

var texts = [][2]string{
	// Names.
	{"<@U1> and <@U2|robert>, in <#C1|old-name> and <#C2|>.", "@ada and @bob, in #ops and #störungen."},
	{"<@U9|carl> <@U9> <@carl> <#C9|gone> <#C9>", "@carl @U9 @carl #gone #C9"},
	{"<!here> <!here|@here> <!channel> <!everyone> <!group>", "@here @here @channel @everyone @channel"},
	{"<!subteam^S1|@ops> <!subteam^S9|@ops> <!subteam^S9>", "@oncall @ops @S9"},
	{"cc<@U1><@U2>please <@U1>'s _<@U1>_ <@U1>-san <@U1>さん <#C1>で",
		"cc @ada @bob please @ada's _@ada_ @ada -san @adaさん #ops で"},
	// Links.
	{"<https://a.example/x?a=1&amp;b=2>, <https://a.example|the *plan*>",
		"https://a.example/x?a=1&b=2, [the *plan*](https://a.example)"},
	{"<https://a.example|https://a.example> <http://www.a.example|www.a.example> <http://a.example|a.example>",
		"https://a.example www.a.example [a.example](http://a.example)"},
	{"<mailto:ada@a.example|ada@a.example> <mailto:ada@a.example> <mailto:ada@a.example|write>",
		"ada@a.example ada@a.example [write](mailto:ada@a.example)"},
	{"<tel:5551234|5551234> <slack://open|open it> <|no url>", "5551234 open it (slack://open) no url"},
	{"<https://a.example|[x] y> <https://a.example|a|b\nc &lt;d&gt;>",
		"[x] y (https://a.example) [a|b c <d>](https://a.example)"},
	{`<https://a.example/a b"(c|x> <https://a.example/A_(b)|y>`,
		"[x](https://a.example/a%20b%22%28c) [y](https://a.example/A_(b))"},
	{"see<https://a.example>now (<https://a.example>). *<https://a.example>*",
		"see https://a.example now (https://a.example). *https://a.example*"},
	{"<!date^1392734382^{date_short}|Feb 18> <!date^1392734382^{date}> <!date^1^{time}^https://a.example|then>",
		"Feb 18 2014-02-18 14:39 UTC [then](https://a.example)"},
	// Brackets come first, and entities are decoded once.
	{"&lt;@U1&gt; &amp;lt; &amp;amp; &quot; a &amp; b", "<@U1> &lt; &amp; &quot; a & b"},
	{"List<String> a < b > c <std::vector> <!DOCTYPE html> <> <@> <<@U1>> <",
		"List<String> a < b > c <std::vector> <!DOCTYPE html> <> <@> <@ada> <"},
	// Code.
	{"`<http://main.py|main.py> &lt;x&gt;` ```curl <https://a.example>\n<@U1>x thanks:pray:```",
		"`main.py <x>` ```curl https://a.example\n@adax thanks:pray:```"},
	{"` <@U1>\n<https://a.example|a`b`>", "` @ada\n[a`b`](https://a.example)"},
	// Lines.
	{"&gt; quoted\r\n*b* _i_ ~s~\n• a\n    ◦ b\n        ▪︎ c", "> quoted\n*b* _i_ ~s~\n• a\n    • b\n        • c"},
	{"said:\n&gt;&gt;&gt; one\n```\ncode\n```\ntwo", "said:\n> one\n```\ncode\n```\n> two"},
	{"a &gt;&gt;&gt; b\n```\n&gt;&gt;&gt; 1\n```", "a >>> b\n```\n>>> 1\n```"},
	{" \x00a\xffb\n", "a\ufffdb"},
	// Emoji.
	{":tada::wave::skin-tone-3: :party-parrot: :handshake::skin-tone-2-5:",
		":tada::wave::skin-tone-3: :party-parrot: 🤝🏻"},
	{"thanks:pray::skin-tone-6: :warning:disk ok:party-parrot:", "thanks🙏🏿 ⚠️disk ok:party-parrot:"},
	{"12:100:45 main.go:100: job:warning:rate5m std::thread::spawn",
		"12:100:45 main.go:100: job:warning:rate5m std::thread::spawn"},
	// Tokens.
	{"<https://files.slack.com/files-pri/T1-F1/a.png?t=xoxe-123-abc|a.png>",
		"[a.png](https://files.slack.com/files-pri/T1-F1/a.png)"},
	{"<https://a.example/f?t=xoxe-1&amp;a=b> https://a.example/f?a=b&amp;token=xoxp-1_x.",
		"https://a.example/f?a=b https://a.example/f?a=b."},
	{"https://files.slack.com/a?t=abc `xoxb-12-ab` ?u=%3Ft%3Dxoxe-1 xo\x00xe.xoxp-1-a",
		"https://files.slack.com/a `REDACTED` ?u=%3Ft%3DREDACTED REDACTED"},
	{"xoxo-love xoxb-your-token https://a.example/?t=30", "xoxo-love xoxb-your-token https://a.example/?t=30"},
}

// Slack's markup becomes Parley's.
func TestMrkdwnBecomesText(t *testing.T) {
	for _, c := range texts {
		if got := fromMrkdwn(c[0]); got != c[1] {
			t.Errorf("%q\n got %q\nwant %q", c[0], got, c[1])
		}
	}
	if got := (Content{Body: "<@U1> <#C1|ops>"}).Text(Names{}, true); got != "@U1 #ops" {
		t.Errorf("without names: %q", got)
	}
}

// Whoever Slack has mentioned, Parley mentions, whatever stands around the name.
func TestMentionsStayMentions(t *testing.T) {
	around := []string{"", "a", "1", ".", "-x", "_", "*", "é", "<https://a.example>", "<https://a.example>, ", "<@U2>",
		"<#C1>", "`a`", ":x:"}
	for _, before := range around {
		for _, after := range around {
			if text := fromMrkdwn(before + "<@U1>" + after); !chat.Mentions(text, "ada") {
				t.Errorf("%s<@U1>%s became %q", before, after, text)
			}
		}
	}
}

func rich(elements string) string {
	return `{"blocks": [{"type": "rich_text", "elements": [` + elements + `]}]}`
}

func section(runs string) string { return `{"type": "rich_text_section", "elements": [` + runs + `]}` }

var messages = []struct{ name, json, program, person string }{ // person: "" is the same as program
	{name: "nothing", json: `{"text": null, "attachments": [], "blocks": [{"type": "divider"}, null]}`},
	{name: "Alertmanager", json: `{"attachments": [{"title": "[FIRING:1] Down (a)", "title_link": "http://am:9093/#/alerts?receiver=x", "text": "",
		"fallback": "[FIRING:1] Down (a) | http://am:9093", "color": "danger"}]}`,
		program: "🔴 *[FIRING:1] Down (a)*\nhttp://am:9093/#/alerts?receiver=x"},
	{name: "a whole attachment", json: `{"text": "a", "attachments": [{"pretext": "b", "author_name": "CI", "author_link": "https://ci.example", "title": "Build &amp; test",
		"title_link": "https://ci.example/1", "text": "by <@U1>", "color": "#36a64f", "image_url": "https://ci.example/1.png", "footer": "ci", "fallback": "unused",
		"fields": [{"title": "Took", "value": 12345678, "short": 1}, {"title": "Steps", "value": "x\ny"}, {"value": false}],
		"actions": [{"type": "button", "text": "Log", "url": "https://ci.example/log"}, {"type": "button", "text": "Retry"}]}, {"fallback": "only this"}]}`,
		program: "a\nb\n[CI](https://ci.example)\n🟢 *[Build & test](https://ci.example/1)*\nby @ada\n*Took:* 12345678\n*Steps:*\nx\ny\nfalse\n" +
			"https://ci.example/1.png\n[Log](https://ci.example/log)\nci\nonly this"},
	{name: "blocks in an attachment", json: `{"text": "Kuma", "attachments": [{"color": "good", "fallback": "unused", "blocks": [
		{"type": "header", "text": {"type": "plain_text", "text": "Up"}}, {"type": "section", "fields": [{"type": "mrkdwn", "text": "*Time*\nnow"}]}]}]}`,
		program: "Kuma\n🟢 *Up*\n*Time*\nnow"},
	{name: "blocks replace the text", json: `{"text": "fallback", "blocks": [
		{"type": "section", "text": {"type": "plain_text", "text": "<@U1> &amp;"}, "accessory": {"type": "overflow", "options": [{"text": {"text": "o"}, "url": "https://o.example"}]}},
		{"type": "context", "elements": [{"type": "image", "image_url": "https://icon.example"}, {"type": "mrkdwn", "text": "<@U1>"}, {"type": "plain_text", "text": "now"}]},
		{"type": "actions", "elements": [{"type": "button", "text": {"text": "A"}, "url": "https://a.example"}, {"type": "datepicker"}]},
		{"type": "image", "alt_text": "a cat", "slack_file": {"url": "https://files.slack.com/cat.png?t=xoxe-1"}},
		{"type": "video", "title": {"text": "film"}, "video_url": "https://v.example"}, {"type": "markdown", "text": "**m** &amp;"},
		{"type": "of_next_year", "title": {"type": "plain_text", "text": "T"}, "body": {"type": "mrkdwn", "text": "B"}}]}`,
		program: "<@U1> &\n[o](https://o.example)\n@ada · now\n[A](https://a.example)\n[a cat](https://files.slack.com/cat.png)\n" +
			"[film](https://v.example)\n**m** &amp;\n*T*\nB"},
	{name: "blocks that show nothing", json: `{"text": "fallback", "blocks": [{"type": "call"}]}`, program: "fallback"},
	{name: "a pasted table", json: `{"text": "see", "attachments": [{"fallback": "[no preview available]", "blocks": [{"type": "table", "rows": [
		[{"type": "raw_text", "text": "who"}, null, {"type": "raw_number", "value": 2}],
		[{"type": "rich_text", "elements": [` + section(`{"type": "user", "user_id": "U1"}, {"type": "text", "text": "\n!"}`) + `]}]]}]}]}`,
		program: "see\nwho |  | 2\n@ada !"},
	{name: "a link's preview", json: `{"text": "<https://a.example>", "attachments": [{"from_url": "https://a.example", "title": "A"},
		{"title": "B", "title_link": "https://a.example"}]}`, program: "https://a.example\n*A*\n*[B](https://a.example)*", person: "https://a.example"},
	{name: "a forwarded message", json: `{"text": "look", "attachments": [{"is_share": true, "from_url": "https://t.slack.com/archives/C1/p1",
		"author_name": "Bob", "text": "one\ntwo", "footer": "Posted in #ops"}]}`, program: "look\n> *Bob*\n> one\n> two"},
	{name: "a person's rich text is in the text too",
		json:    `{"text": "text", ` + rich(section(`{"type": "text", "text": "rich"}`))[1:],
		program: "rich", person: "text"},
	{name: "styles", json: rich(section(`{"type": "text", "text": "a "}, {"type": "text", "text": "b ", "style": {"bold": true}},
		{"type": "text", "text": "c\nd", "style": {"bold": true, "italic": 1}}, {"type": "text", "text": " un"}, {"type": "text", "text": "seen", "style": {"strike": true}},
		{"type": "text", "text": " <@U1> "}, {"type": "text", "text": "x < y", "style": {"code": true}}`)),
		program: "a *b _c_*\n*_d_* unseen <@U1> `x < y`"},
	{name: "runs", json: rich(section(`{"type": "broadcast", "range": "here"}, {"type": "usergroup", "usergroup_id": "S1"}, {"type": "text", "text": " "},
		{"type": "channel", "channel_id": "C1"}, {"type": "emoji", "name": "wave", "skin_tone": 4}, {"type": "emoji", "name": "ours"},
		{"type": "link", "url": "https://a.example/?a|b", "text": "<a>"}, {"type": "date", "timestamp": 0}, {"type": "color", "value": "#fff"}`)),
		program: "@here @oncall #ops👋🏽:ours:[<a>](https://a.example/?a%7Cb)1970-01-01 00:00 UTC#fff"},
	{name: "lists, quotes and code", json: rich(`{"type": "rich_text_list", "style": "ordered", "offset": 2, "elements": [` + section(`"a"`) + `]},
		{"type": "rich_text_list", "style": "bullet", "indent": 1, "elements": [` + section(`"b"`) + `]}, {"type": "rich_text_quote", "elements": ["q\nr"]},
		{"type": "rich_text_preformatted", "elements": [{"type": "text", "text": "go\n<b> "}, {"type": "link", "url": "https://a.example"}]}`),
		program: "3. a\n    • b\n> q\n> r\n```\ngo\n<b> https://a.example\n```"},
	{name: "odd types",
		json:    `{"text": 42, "attachments": {"title": {"text": "t"}, "text": ["x"], "fields": "f", "blocks": 7}}`,
		program: "42\n*t*\nf\n7"},
	{name: "false for none", json: `{"text": "a", "blocks": false, "attachments": 0}`, program: "a"},
	{name: "JSON in a string",
		json:    `{"text": {}, "blocks": "[{\"type\": \"section\", \"text\": \"s\"}]", "attachments": "broken"}`,
		program: "s"},
	{name: "nesting", json: `{"blocks": ` + strings.Repeat(`{"text": "a", "elements": `,
		1000) + "null" + strings.Repeat("}", 1001),
		program: strings.TrimSpace(strings.Repeat("a\n", maxDepth-1))},
}

// Attachments and blocks become text, whatever types their sender has chosen.
func TestMessageBecomesText(t *testing.T) {
	for _, m := range messages {
		var c Content
		if err := json.Unmarshal([]byte(m.json), &c); err != nil {
			t.Fatalf("%s: %v", m.name, err)
		}
		if m.person == "" {
			m.person = m.program
		}
		for fromProgram, want := range map[bool]string{true: m.program, false: m.person} {
			if got := c.Text(names, fromProgram); got != want {
				t.Errorf("%s, from a program %v:\n got %q\nwant %q", m.name, fromProgram, got, want)
			}
		}
	}
}

func checkText(t *testing.T, text string) {
	if !utf8.ValidString(text) || strings.Contains(text, "\x00") || text != strings.TrimSpace(text) ||
		bareToken.MatchString(text) {
		t.Errorf("the text is %q", text)
	}
}

// Any JSON object gives a text that the chat accepts, and that has no token.
func FuzzContent(f *testing.F) {
	for _, m := range messages {
		f.Add([]byte(m.json), true)
	}
	for _, p := range posts {
		f.Add([]byte(p.json), true)
	}
	f.Fuzz(func(t *testing.T, data []byte, fromProgram bool) {
		var c Content
		var object map[string]json.RawMessage
		if err := json.Unmarshal(data, &c); err != nil && json.Unmarshal(data, &object) == nil {
			t.Errorf("an object is refused: %v", err)
		}
		checkText(t, c.Text(names, fromProgram))
		checkText(t, c.Post(names).Text)
	})
}

// Reactions keep their skin tone and their name, there and back.
func TestEmojiNames(t *testing.T) {
	for _, c := range []struct {
		name, emoji, back string
		known             bool
	}{
		{"+1", "👍", "+1", true}, {"thumbsup", "👍", "+1", true}, {"clap::skin-tone-2", "👏🏻", "clap::skin-tone-2", true},
		{"handshake::skin-tone-3-6", "🤝🏼", "handshake::skin-tone-3", true}, {"clap::skin-tone-9", "👏", "clap", true},
		{"face_with_open_mouth_vomiting", "🤮", "face_vomiting", true},
		{"parrot-hd::skin-tone-2", ":parrot-hd:", "parrot-hd", false},
	} {
		if got, known := Emoji(c.name); got != c.emoji || known != c.known || EmojiName(got) != c.back {
			t.Errorf("%s is %+q, %v, and that is %s; want %+v", c.name, got, known, EmojiName(got), c)
		}
	}
}

// The time is linear in the size, also for texts that open much and close nothing.
func BenchmarkHardTexts(b *testing.B) {
	for _, part := range []string{
		"<", "<@U1>", "`", "`a\n", ":a", "\n>>>", "xoxe-", "[a](http://", "http://a)", "**a ", "files.slack.com/",
	} {
		text := strings.Repeat(part, 1<<20/len(part))
		b.Run(part, func(b *testing.B) {
			for b.Loop() {
				fromMrkdwn(text)
				Mrkdwn(text, userID, channelID)
			}
		})
	}
}

// Wherever Slack takes an @ literally, it changes only if it would mention somebody.
func TestLiteralAtSigns(t *testing.T) {
	const (
		sent     = "@acme/widgets |@here"
		disarmed = "@acme/widgets |＠here"
	)
	rich := func(runs string) string { return `{"type": "rich_text", "elements": [{"elements": [` + runs + `]}]}` }
	for _, c := range []struct{ block, want string }{
		{`{"type": "plain_text", "text": "TEXT"}`, disarmed},
		{`{"type": "raw_text", "text": "TEXT"}`, disarmed},
		{`{"type": "mrkdwn", "text": "TEXT"}`, sent},
		{`{"type": "mrkdwn", "verbatim": true, "text": "TEXT <@U1> <@U9|@cy> <!here|@here>"}`,
			disarmed + " @ada @cy @here"},
		{`{"type": "mrkdwn", "verbatim": true, "text": "<www.a.example/@here>"}`, "www.a.example/@here"},
		{`{"type": "mrkdwn", "verbatim": true, "text": "` + "`TEXT`" + `"}`, "`" + sent + "`"},
		{`{"type": "header", "text": {"type": "plain_text", "text": "TEXT"}}`, "*" + disarmed + "*"},
		{`{"type": "table", "caption": "TEXT"}`, "*" + disarmed + "*"},
		{`{"type": "image", "alt_text": "TEXT"}`, disarmed},
		{`{"type": "video", "alt_text": "TEXT", "video_url": "https://a.example"}`,
			"[" + sent + "](https://a.example)"},
		{`{"type": "actions", "elements": [{"text": "TEXT", "url": "https://a.example"}]}`,
			"[" + sent + "](https://a.example)"},
		{`{"type": "actions", "elements": [{"text": "TEXT", "url": "tel:1"}]}`, disarmed + " (tel:1)"},
		{`{"type": "image", "alt_text": "https://a.example/@b", "image_url": "https://a.example/@b"}`,
			"https://a.example/@b"},
		{rich(`{"type": "text", "text": "TEXT"}`), disarmed},
		{rich(`{"type": "text", "text": "TEXT", "style": {"code": true}}`), "`" + sent + "`"},
		{rich(`{"type": "text", "text": "@"}, {"type": "text", "text": "here"}`), "＠here"},
		{rich(`{"type": "text", "text": "me"}, {"type": "text", "text": "@here"}`), "me@here"},
	} {
		content := Content{Blocks: []byte("[" + strings.ReplaceAll(c.block, "TEXT", sent) + "]")}
		if got := content.Text(names, true); got != c.want {
			t.Errorf("%s is %q, want %q", c.block, got, c.want)
		}
	}
}
