package slack

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"parley/core/chat"
)

const controlBlocks = `[{"type": "actions", "block_id": "row", "elements": [
	{"type": "button", "action_id": "go", "text": {"text": ":tada: Ship &amp; tell"}, "value": "v2", "style": "danger",
		"confirm": {"title": {"text": "Really?"}, "text": {"text": "Tell <@U1>"}, "confirm": {"text": "Yes"}}},
	{"type": "button", "text": {"text": "Logs"}, "url": "https://ci.example/1"},
	{"type": "static_select", "action_id": "env", "placeholder": {"text": "Where"}}]}]`

// Buttons are kept with their details, links stay links, and other controls are unavailable.
func TestControls(t *testing.T) {
	post := Content{Blocks: []byte(controlBlocks), KeepsControls: true}.Post(Names{User: func(string) string { return "ada" }})
	want := []chat.Button{
		{BlockID: "row", ActionID: "go", Label: "🎉 Ship & tell", Value: "v2", Style: chat.DangerButton,
			Confirm: chat.Confirmation{Title: "Really?", Text: "Tell @ada", Yes: "Yes"}},
		{BlockID: "row", ActionID: "env", Label: "Where", Style: chat.UnavailableControl},
	}
	if !reflect.DeepEqual(post.Blocks.Buttons, want) || post.Text != "[Logs](https://ci.example/1)" {
		t.Errorf("got %q with %+v", post.Text, post.Blocks.Buttons)
	}
}

// A bot that sends its stored blocks back gets the same IDs, and a message with controls always has a text.
func FuzzControls(f *testing.F) {
	f.Add(controlBlocks, `[{"blocks": [{"accessory": {"type": "button"}}, null, "x"]}]`)
	f.Fuzz(func(t *testing.T, blocks, attachments string) {
		post := Content{Blocks: []byte(blocks), Attachments: []byte(attachments), KeepsControls: true}.Post(Names{})
		if post.Blocks.Buttons == nil {
			return
		}
		again := ContentOf(post.Blocks).Controls(Names{})
		if post.Text == "" || !json.Valid([]byte(post.Blocks.JSON)) || again.JSON != post.Blocks.JSON {
			t.Errorf("the text is %q, and %s becomes %s", post.Text, post.Blocks.JSON, again.JSON)
		}
	})
}

// Only the beginning of a long message is converted, wherever its markup is, and the rest is kept.
func TestConversionLimit(t *testing.T) {
	markup := strings.Repeat("<@U1> ", 1000) + "end"
	block := func(kind, text string) []byte {
		encoded, _ := json.Marshal([]node{{"type": kind, "text": text}})
		return encoded
	}
	for name, content := range map[string]Content{
		"text": {Body: String(markup)}, "code": {Body: String("```" + markup)}, "markdown": {Blocks: block("markdown", markup)},
		"attachment": {Attachments: block("", markup)},
	} {
		lookups := 0
		text := content.Post(Names{User: func(string) string { lookups++; return "ada" }}.WithLimit(60)).Text
		if lookups > 20 || !strings.Contains(text, "@ada @ada") || !strings.HasSuffix(text, "<@U1> end") {
			t.Errorf("%s: %d lookups for %.100q", name, lookups, text)
		}
	}
}
