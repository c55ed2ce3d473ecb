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

// The plain texts of a control or form keep what would be a reference in mrkdwn.
func TestPlainLabelsKeepAngleBrackets(t *testing.T) {
	const text = "<!here> <@U1> <https://a.example|b>"
	view := strings.ReplaceAll(`{"type": "modal", "title": TEXT, "submit": TEXT, "close": TEXT, "blocks": [
		{"type": "actions", "elements": [{"type": "button", "text": TEXT, "confirm": {"title": TEXT, "text": TEXT}}]},
		{"type": "input", "label": TEXT, "hint": TEXT, "element": {"type": "static_select", "placeholder": TEXT,
			"option_groups": [{"label": TEXT, "options": [{"text": TEXT, "description": TEXT, "value": "v"}]}]}}]}`,
		"TEXT", `{"type": "plain_text", "text": "`+text+`"}`)
	form, _, err := ConvertView(view, names, "")
	if err != nil {
		t.Fatal(err)
	}
	button := form.Fields[0].Button
	menu := form.Fields[1]
	in := menu.Button.Input.Decode()
	for i, got := range []string{form.Title, form.Submit, form.Close, button.Label, button.Confirm.Title, button.Confirm.Text,
		menu.Button.Label, menu.Hint, in.Placeholder, in.Options[0].Label, in.Options[0].Description, in.Options[0].Group} {
		if got != text {
			t.Errorf("text %d is %q", i, got)
		}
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
