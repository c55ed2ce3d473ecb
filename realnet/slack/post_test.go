package slack

import (
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/text/markup"
)

var posts = []struct {
	json, text               string
	leftOut, attachmentsLine int
}{
	{`{"blocks": ["Ship it?", {"type": "actions", "elements": [{"type": "button", "text": {"text": "Yes"}},
		{"type": "button", "text": "Log", "url": "https://a.example"}, {"type": "users_select", "placeholder": "Who"}]}]}`,
		"Ship it?\n[Log](https://a.example)\n[left out: button \"Yes\", menu \"Who\"]", 2, 4},
	{`{"text": "a", "blocks": [{"type": "input", "element": {"type": "plain_text_input"}}, {"type": "call"}]}`,
		"a\n[left out: input field, call]", 2, 3},
	{`{"attachments": [{"text": "a", "thumb_url": "https://a.example/t.png", "actions": [{"type": "select"}]}]}`,
		"a\nhttps://a.example/t.png\n[left out: menu]", 1, 1},
	{`{"blocks": [{"type": "section", "text": "a", "accessory": {"type": "radio_buttons"}}]}`,
		"a\n[left out: button]", 1, 3},
	{`{"blocks": [{"type": "markdown", "text": "<@U1> <#C1> <!here> <b> <https://a.example|c> ` + "`<@U1>`" + `"}]}`,
		"@ada #ops @here <b> [c](https://a.example) `<@U1>`", 0, 2},
	{"{\"text\": \"`<https://a.example/1|1a2b>` ```<https://a.example/2|x>```\"}",
		"`1a2b` (https://a.example/1) ```x (https://a.example/2)```", 0, 2},
	{`{"attachments": [{"author_name": "<https://a.example|CI>", "text": "a"}]}`, "CI (https://a.example)\na", 0, 1},
	{`{"blocks": [{"type": "plain_text", "text": "snake_case 2*3 #ops :white_check_mark:"}]}`,
		"snake_case 2*3 #ops :white_check_mark:", 0, 2},
	{`{"blocks": [{"type": "plan", "title": "a", "tasks": [{"type": "task_card", "title": "b", "output": "c",
		"sources": [{"text": "d", "url": "https://a.example"}]}]}]}`, "*a*\n*b*\nc\n[d](https://a.example)", 0, 5},
}

// A post loses no address, and says what it cannot show.
func TestPostNamesWhatIsLeftOut(t *testing.T) {
	for _, want := range posts {
		var c Content
		if err := json.Unmarshal([]byte(want.json), &c); err != nil {
			t.Fatal(err)
		}
		if p := c.Post(names); p.Text != want.text || len(p.LeftOut) != want.leftOut ||
			p.AttachmentsLine != want.attachmentsLine {
			t.Errorf("got %#v\nwant %#v", p, want)
		}
	}
}

// Plain text is never a mention, a style, code, a labelled link, a quote or a heading, wherever it appears.
func TestPlainTextIsNeverMarkup(t *testing.T) {
	const onlyAButton = `{"type": "actions", "elements": [{"type": "button", "text": {"type": "plain_text", "text": TEXT}}]}`
	for _, block := range []string{
		`{"type": "plain_text", "text": TEXT}`,
		`{"type": "raw_text", "text": TEXT}`,
		`{"type": "image", "alt_text": TEXT, "image_url": "https://a.example"}`,
		`{"type": "video", "title": {"type": "plain_text", "text": TEXT}}`,
		`{"type": "actions", "elements": [{"type": "button", "text": {"text": TEXT}, "url": "https://a.example"}]}`,
		`{"type": "actions", "elements": [{"type": "overflow", "options": [{"text": {"text": TEXT}, "url": "tel:1"}]}]}`,
		`{"type": "actions", "elements": [{"type": "button", "text": {"text": TEXT}}]}`,
		onlyAButton,
	} {
		for text, kept := range map[string]string{
			"[1] <!channel>": "<!channel>", "[1] <@U1>": "<@U1>", "[1] *a b* c": "*a", "[1] __init__ ~a~": "__init__",
			"[a](https://evil.example)": "[a]", "a](https://evil.example)": "a]", "> 5": ">", "# of errors": "#",
			"[1] ```a": "a",
		} {
			blocks := "[" + strings.ReplaceAll(block, "TEXT", strconv.Quote(text)) + "]"
			post := Content{Blocks: []byte(blocks), KeepsControls: block == onlyAButton}.Post(names)
			got := chat.EscapeMentions(post.Text, post.Literals, math.MaxInt, func(string) bool { return true })
			lines := markup.Parse(got)
			isMarkup := func(s markup.Span) bool {
				return s.Style != 0 || s.Kind == markup.Name || (s.Kind == markup.Label && s.Target != "https://a.example")
			}
			isProse := len(lines) == 1 && lines[0].Kind == markup.Text && got[0] != '#' && !strings.Contains(got, "```")
			if !isProse || slices.ContainsFunc(lines[0].Spans, isMarkup) || !strings.Contains(strings.ReplaceAll(got, "＠", "@"), kept) {
				t.Errorf("%q in %s becomes %q", text, block, got)
			}
		}
	}
}
