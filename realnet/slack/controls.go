package slack

// This file extracts the buttons and other controls from Block Kit blocks. Clients draw only the resulting list. The
// blocks themselves are stored too, because a bot typically reads them from a click, changes them and sends them back.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"parley/core/chat"
)

// storedContent is the format of chat.Blocks.JSON.
type storedContent struct {
	Blocks      []node `json:"blocks,omitempty"`
	Attachments []node `json:"attachments,omitempty"` // only if they contain controls
}

// ContentOf returns the blocks and attachments that Controls stored. It is empty for a message without them.
func ContentOf(stored chat.Blocks) Content {
	var c Content
	if json.Unmarshal([]byte(stored.JSON), &c) != nil {
		return Content{}
	}
	return c
}

// Controls returns the controls in the message's blocks, including the blocks of its attachments, or the zero value if
// there are none. A button that opens a URL doesn't count, because it becomes a link in the text.
//
// Like Slack, it invents missing block and action IDs. Libraries mistake an action without them for a legacy one.
func (c Content) Controls(names Names) (result chat.Blocks) {
	isNil := func(n node) bool { return n == nil }
	stored := storedContent{Blocks: slices.DeleteFunc(decodeList(c.Blocks), isNil)}
	if attachments := decodeList(c.Attachments); hasControls(nil, attachments) {
		stored.Attachments = slices.DeleteFunc(attachments, isNil)
	}
	// The IDs depend on the content, so that they are stable across retries but differ from those of an earlier version.
	prefix := crc32.Update(crc32.ChecksumIEEE(c.Blocks), crc32.IEEETable, c.Attachments)
	invented := 0
	ensureID := func(n node, key string) string {
		if n.text(key) == "" {
			invented++
			n[key] = fmt.Sprintf("%08x-%d", prefix, invented)
		}
		return sanitise(n.text(key))
	}
	for _, block := range allBlocks(stored.Blocks, stored.Attachments) {
		blockID := ensureID(block, "block_id")
		for _, e := range controlsIn(block, 0) {
			button := names.convertControl(e)
			if kind := inputTypeOf(e.text("type")).kind; c.KeepsMenus && kind.Known() && !kind.IsTyped() {
				button = names.withInput(button, e, "")
			}
			button.BlockID = blockID
			button.ActionID = ensureID(e, "action_id")
			result.Buttons = append(result.Buttons, button)
		}
	}
	if result.Buttons == nil {
		return result
	}
	result.JSON = Redact(encodeCompactly(stored))
	return result
}

func allBlocks(blocks, attachments []node) []node {
	all := slices.Clone(blocks)
	for _, a := range attachments {
		all = append(all, a.list("blocks")...)
	}
	return slices.DeleteFunc(all, func(n node) bool { return n == nil })
}

func hasControls(blocks, attachments []node) bool {
	return slices.ContainsFunc(allBlocks(blocks, attachments), func(b node) bool { return controlsIn(b, 0) != nil })
}

func isControl(e node) bool {
	return slices.Contains([]string{"button", "menu", "input field", "checkboxes"}, unsupportedKind(e))
}

func controlsIn(e node, depth int) (controls []node) {
	if isControl(e) {
		return []node{e}
	}
	for i := 0; i < len(childKeys) && depth < maxDepth; i++ {
		for _, child := range e.list(childKeys[i]) {
			controls = append(controls, controlsIn(child, depth+1)...)
		}
	}
	return controls
}

var buttonStyles = map[string]chat.ButtonStyle{"primary": chat.PrimaryButton, "danger": chat.DangerButton}

func (n Names) convertControl(e node) chat.Button {
	label := cmp.Or(n.plainLine(e, "text"), n.plainLine(e, "placeholder"), unsupportedKind(e))
	if e.text("type") != "button" {
		return chat.Button{Label: label, Style: chat.UnavailableControl}
	}
	return chat.Button{Label: label, Value: Redact(sanitise(e.text("value"))), Style: buttonStyles[e.text("style")],
		Confirm: n.convertConfirmation(e)}
}

func (n Names) convertConfirmation(e node) chat.Confirmation {
	confirm := e.child("confirm")
	if confirm == nil {
		return chat.Confirmation{}
	}
	return chat.Confirmation{
		Title: cmp.Or(n.plainLine(confirm, "title"), "Are you sure?"), Text: n.plainLine(confirm, "text"),
		Yes: n.plainLine(confirm, "confirm"), No: n.plainLine(confirm, "deny"),
	}
}

// plainLine converts a field to one line in which clients interpret no markup, and therefore no emoji shortcodes.
func (n Names) plainLine(e node, key string) string {
	n, text, _ := n.spend(e.text(key))
	if e.child(key).text("type") == "plain_text" {
		text = unescape(text)
	} else {
		text = n.convertUnformatted(text)
	}
	text = emojiNames.ReplaceAllStringFunc(text, func(run string) string {
		return convertEmojiRun("a", run, "") // a preceding letter makes it substitute every known emoji
	})
	return chat.SanitizeLine(Redact(text), len(text))
}

// labelsOf returns the labels of buttons as one line of literal text.
func (n Names) labelsOf(buttons []chat.Button) string {
	var labels []string
	for _, b := range buttons {
		labels = append(labels, b.Label)
	}
	return markLiteral(n.withoutFormatting(strings.Join(labels, " · ")))
}
