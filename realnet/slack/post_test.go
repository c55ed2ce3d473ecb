package slack

import (
	"encoding/json"
	"testing"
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
