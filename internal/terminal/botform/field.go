// Package botform fills in bots' forms and menus for all terminal clients. It asks for each field in turn through a
// Terminal, or takes the answers from a script's flags. Every answer is saved in the terminal profile immediately, and
// stays there until the bot has accepted the form.
package botform

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/safe"
)

// field is a paragraph or control of a form, or a control of a message.
type field struct {
	chat.FormField
	input  chat.Input
	index  int
	number int    // counts only controls, from 1; 0 for a paragraph
	key    string // identifies the field across the bot's updates
}

func fieldsOf(list []chat.FormField) []field {
	fields := make([]field, len(list))
	uses := map[string]int{}
	controls := 0
	for i, f := range list {
		input := f.Button.Input.Decode()
		name := fmt.Sprintf("%q %q %d", f.Button.BlockID, f.Button.ActionID, input.Kind)
		uses[name]++
		fields[i] = field{FormField: f, input: input, index: i, key: fmt.Sprint(name, " ", uses[name])}
		if f.Button.Label != "" {
			controls++
			fields[i].number = controls
		}
	}
	return fields
}

func (f *field) label() string { return safe.Text(f.Button.Label) }

// keepsValue is false for a button or a menu of actions.
func (f *field) keepsValue() bool { return f.input.Kind.Known() && f.input.Kind != chat.OverflowInput }

func (f *field) isUnavailable() bool {
	return !f.input.Kind.Known() && f.Button.Style == chat.UnavailableControl
}

// hasNumberedOptions is false if an option's number could be mistaken for the label of another option.
func (f *field) hasNumberedOptions() bool {
	return !slices.ContainsFunc(f.input.Options, func(o chat.InputOption) bool {
		_, err := strconv.Atoi(o.Label)
		return err == nil
	})
}

// parse converts an answer to a value. What it doesn't recognise stays as it is, so that CheckValue rejects it.
func (f *field) parse(text string, isFromScript bool) (value []string) {
	if f.input.Kind.IsTyped() {
		return []string{text}
	}
	if option, found := f.findOption(strings.TrimSpace(text), isFromScript); found || !f.input.Multiple {
		return []string{option}
	}
	for word := range strings.SplitSeq(text, ",") {
		option, _ := f.findOption(strings.TrimSpace(word), isFromScript)
		value = append(value, option)
	}
	return value
}

// findOption returns the value of the option that word names. A user sees labels and numbers, whereas a script knows
// values, so each prefers those.
func (f *field) findOption(word string, isFromScript bool) (value string, found bool) {
	options := f.input.Options
	byValue := slices.IndexFunc(options, func(o chat.InputOption) bool { return o.Value == word })
	byLabel := slices.IndexFunc(options, func(o chat.InputOption) bool { return strings.EqualFold(o.Label, word) })
	candidates := []int{byValue, byLabel}
	if !isFromScript {
		candidates = []int{byLabel}
	}
	if n, err := strconv.Atoi(word); err == nil && !isFromScript && f.hasNumberedOptions() {
		candidates = append(candidates, n-1)
	}
	for _, i := range candidates {
		if i >= 0 && i < len(options) {
			return options[i].Value, true
		}
	}
	return word, false
}

// describe formats a value for the user.
func (f *field) describe(value []string) string {
	words := slices.Clone(value)
	for _, o := range f.input.Options {
		if i := slices.Index(value, o.Value); i >= 0 {
			words[i] = o.Label
		}
	}
	return safe.Text(strings.Join(words, ", "))
}

// optionLines lists the options, under their groups' headings.
func (f *field) optionLines() (lines []string) {
	group := ""
	for i, o := range f.input.Options {
		if o.Group != group {
			group = o.Group
			lines = append(lines, "  "+safe.Text(cmp.Or(group, "Other"))+":")
		}
		line := "  " + safe.Text(o.Label)
		if f.hasNumberedOptions() {
			line = fmt.Sprintf("%4d%s", i+1, line)
		}
		if o.Description != "" {
			line += " (" + safe.Text(o.Description) + ")"
		}
		lines = append(lines, line)
	}
	return lines
}

var formats = map[chat.InputKind]string{
	chat.UserInput: "account name", chat.RoomInput: "#room", chat.PublicRoomInput: "public #room",
	chat.DateInput: "YYYY-MM-DD", chat.TimeInput: "HH:MM", chat.EmailInput: "email address", chat.URLInput: "URL",
	chat.IntegerInput: "whole number", chat.DecimalInput: "number",
}

// prompt returns the label, followed by how to answer. shown is the current value, unless the user can edit it in place.
func (f *field) prompt(shown []string) string {
	notes := []string{formats[f.input.Kind]}
	if f.input.Multiple {
		notes = append(notes, "separate with commas")
	}
	switch {
	case f.Required:
	case len(shown) > 0:
		notes = append(notes, "- for none")
	default:
		notes = append(notes, "optional")
	}
	text := f.label()
	if notes = slices.DeleteFunc(notes, func(note string) bool { return note == "" }); len(notes) > 0 {
		text += " (" + strings.Join(notes, ", ") + ")"
	}
	if len(shown) > 0 {
		text += " [" + safe.Line(f.describe(shown), 40) + "]"
	}
	return text + ": "
}
