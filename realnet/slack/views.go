package slack

// This file converts a modal view to a form. Unlike a message, a view that can't work is rejected, as in Slack.

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"unicode/utf8"

	"parley/core/chat"
)

// These are Slack's limits.
const (
	maxViewBlocks      = 100
	maxPrivateMetadata = 3000 // characters
)

// viewConversion converts one view.
type viewConversion struct {
	names       Names
	currentRoom string
	blockIDs    map[string]bool
	form        chat.Form
	leftOut     []string
}

// ConvertView converts a modal view, and lists the elements that it shows as unavailable or omits. currentRoom is the
// name of the room that the form is opened from, or empty. The form may exceed the limits.
func ConvertView(text string, names Names, currentRoom string) (_ chat.Form, leftOut []string, _ error) {
	view := nodeOf(decode([]byte(text)))
	blocks := view.list("blocks")
	switch {
	case view.text("type") != "modal":
		return chat.Form{}, nil, errors.New(`view must be a JSON object whose type is "modal"`)
	case len(blocks) > maxViewBlocks:
		return chat.Form{}, nil, fmt.Errorf("a view can have at most %d blocks", maxViewBlocks)
	case utf8.RuneCountInString(view.text("private_metadata")) > maxPrivateMetadata:
		return chat.Form{}, nil, fmt.Errorf("private_metadata can have at most %d characters", maxPrivateMetadata)
	}
	names.isNewMessage = true
	c := viewConversion{names: names, currentRoom: currentRoom, blockIDs: map[string]bool{}, form: chat.Form{
		Title: names.plainLine(view, "title"), Submit: names.plainLine(view, "submit"),
		Close: names.plainLine(view, "close"), ExternalID: view.text("external_id"),
		NotifyOnClose: view.flag("notify_on_close"), ClearOnClose: view.flag("clear_on_close"),
	}}
	for i, block := range blocks {
		if err := c.addBlock(block); err != nil {
			return chat.Form{}, nil, fmt.Errorf("%w [json-pointer:/view/blocks/%d]", err, i)
		}
	}
	c.form.JSON = encodeCompactly(view)
	return c.form, c.leftOut, nil
}

func (c *viewConversion) addBlock(block node) error {
	if block == nil {
		return errors.New("a block must be an object")
	}
	if block.text("block_id") == "" {
		// The ID depends on the content, so that an update keeps the user's typing only in the fields that it repeats.
		sum := crc32.ChecksumIEEE([]byte(encodeCompactly(block)))
		for c.blockIDs[fmt.Sprintf("%08x", sum)] {
			sum++
		}
		block["block_id"] = fmt.Sprintf("%08x", sum)
	}
	id := block.text("block_id")
	if c.blockIDs[id] {
		return fmt.Errorf("block_id %.40q is not unique", id)
	}
	c.blockIDs[id] = true
	if block.text("type") == "input" {
		return c.addInput(block)
	}
	rest := omittedContent{keepsControls: true}
	rest.collect([]node{block}, 0, true)
	c.leftOut = append(c.leftOut, rest.leftOut...)
	text, _ := finishText([]string{c.names.convertBlock(block, 1), joinLines(rest.pictures...), rest.summaryLine(c.names)})
	if text != "" {
		c.form.Fields = append(c.form.Fields, chat.FormField{Text: text})
	}
	for i, e := range controlsIn(block, 0) {
		c.form.Fields = append(c.form.Fields, chat.FormField{Button: c.convertControl(block, e, i), Sends: true})
	}
	return nil
}

func (c *viewConversion) addInput(block node) error {
	e := block.child("element")
	if e == nil || c.form.Submit == "" {
		return errors.New("an input block needs an element, and its view needs a submit button")
	}
	field := chat.FormField{Button: c.convertControl(block, e, 0), Hint: c.names.plainLine(block, "hint"),
		Required: !block.flag("optional"), Sends: block.flag("dispatch_action")}
	if field.Required && field.Button.Input == "" {
		return fmt.Errorf("nobody could submit this form, because Parley does not support its required %.40q element, or its options",
			e.text("type"))
	}
	label := cmp.Or(c.names.plainLine(block, "label"), field.Button.Label)
	if field.Button.Label = chat.TruncateText(label, chat.MaxButtonLabelBytes); field.Button.Label != label {
		field.Text, _ = finishText([]string{c.names.plainText(block.text("label"))})
	}
	c.form.Fields = append(c.form.Fields, field)
	return nil
}

func (c *viewConversion) convertControl(block, e node, position int) chat.Button {
	if e.text("action_id") == "" {
		e["action_id"] = fmt.Sprint(block.text("block_id"), "-", position)
	}
	control := c.names.convertControl(e)
	control.Label = cmp.Or(control.Label, "input field")
	if control.Style == chat.UnavailableControl {
		if control = c.names.withInput(control, e, c.currentRoom); control.Input == "" {
			c.leftOut = append(c.leftOut, chat.SanitizeLine(e.text("type"), 40))
		}
	}
	control.BlockID = sanitise(block.text("block_id"))
	control.ActionID = sanitise(e.text("action_id"))
	return control
}

// ViewOf returns the view that ConvertView stored in a form, with the IDs that it has generated.
func ViewOf(form chat.Form) map[string]any {
	view := map[string]any{"private_metadata": "", "callback_id": "", "external_id": "", "close": nil, "submit": nil,
		"clear_on_close": false, "notify_on_close": false, "blocks": []any{}}
	for key, value := range nodeOf(decode([]byte(form.JSON))) {
		view[key] = value
	}
	return view
}

// WantsResponseURL reports whether a form's submission includes a response_url for the room that a field selects.
func WantsResponseURL(form chat.Form, field chat.FormField) bool {
	if kind := field.Button.Input.Decode().Kind; kind != chat.RoomInput && kind != chat.PublicRoomInput {
		return false
	}
	for _, block := range nodeOf(decode([]byte(form.JSON))).list("blocks") {
		if block.text("block_id") == field.Button.BlockID {
			return block.child("element").flag("response_url_enabled")
		}
	}
	return false
}

// encodeCompactly encodes a value that was decoded from JSON, without the HTML escapes that would count against a limit.
func encodeCompactly(value any) string {
	var encoded strings.Builder
	encoder := json.NewEncoder(&encoded)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value) // decoded JSON can't fail to encode
	return strings.TrimSpace(encoded.String())
}
