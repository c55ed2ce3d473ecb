package slack

// This file converts Block Kit's menus and input fields, and their values.

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
)

// inputType describes a type of element, without the prefix multi_.
type inputType struct {
	kind chat.InputKind
	// noun completes the keys initial_… and selected_…. It is empty for typed text, whose keys end in "value".
	noun  string
	label string // for a control that has no placeholder
}

var inputTypes = map[string]inputType{
	"static_select":        {chat.SelectInput, "option", "Choose"},
	"overflow":             {chat.OverflowInput, "option", "More actions"},
	"radio_buttons":        {chat.RadioInput, "option", "Choose"},
	"checkboxes":           {chat.CheckboxesInput, "option", "Choose"},
	"users_select":         {chat.UserInput, "user", "Choose a user"},
	"conversations_select": {chat.RoomInput, "conversation", "Choose a room"},
	"channels_select":      {chat.PublicRoomInput, "channel", "Choose a room"},
	"datepicker":           {chat.DateInput, "date", "Date"},
	"timepicker":           {chat.TimeInput, "time", "Time"},
	"plain_text_input":     {chat.TextInput, "", "Text"},
	"email_text_input":     {chat.EmailInput, "", "Email address"},
	"url_text_input":       {chat.URLInput, "", "URL"},
	"number_input":         {chat.IntegerInput, "", "Number"},
}

func inputTypeOf(name string) inputType { return inputTypes[strings.TrimPrefix(name, "multi_")] }

// key returns the key of an input's initial or selected value.
func (t inputType) key(prefix string, multiple bool) string {
	if multiple {
		return prefix + t.noun + "s"
	}
	return prefix + cmp.Or(t.noun, "value")
}

// withInput makes an unavailable control usable if Parley supports its element. currentRoom is the name of the room that
// a form was opened from, or empty.
func (n Names) withInput(control chat.Button, e node, currentRoom string) chat.Button {
	t := inputTypeOf(e.text("type"))
	in := chat.Input{Kind: kindOf(e, t.kind), Type: e.text("type"), Placeholder: n.plainLine(e, "placeholder"),
		Options: n.convertOptions(e), Min: e.text("min_value"), Max: e.text("max_value"),
		MinLength: uint64(e.number("min_length", chat.MaxInputLength)),
		MaxLength: uint64(cmp.Or(e.number("max_length", chat.MaxInputLength), e.number("max_selected_items", chat.MaxOptions)))}
	in.Multiple = in.Kind == chat.CheckboxesInput || strings.HasPrefix(in.Type, "multi_")
	for _, initial := range e.list(t.key("initial_", in.Multiple)) {
		in.Initial = append(in.Initial, n.initialValue(in.Kind, initial))
	}
	if in.Initial = slices.DeleteFunc(in.Initial, func(v string) bool { return v == "" }); len(in.Initial) == 0 {
		in.Initial = nil
		if e.flag("default_to_current_conversation") && currentRoom != "" {
			in.Initial = []string{currentRoom}
		}
	}
	usable := control
	usable.Label = cmp.Or(in.Placeholder, t.label)
	usable.Confirm = n.convertConfirmation(e)
	usable.Input = in.Encode()
	if (chat.Blocks{Buttons: []chat.Button{usable}}).Check() != nil {
		return control
	}
	return usable
}

// kindOf refines the usual kind of an element by its attributes. It returns 0 for a menu of only direct conversations.
func kindOf(e node, usual chat.InputKind) chat.InputKind {
	filter := e.child("filter").list("include")
	includes := func(kind string) bool {
		return len(filter) == 0 || slices.ContainsFunc(filter, func(n node) bool { return n.text("text") == kind })
	}
	switch {
	case usual == chat.TextInput && e.flag("multiline"):
		return chat.MultilineInput
	case usual == chat.IntegerInput && e.flag("is_decimal_allowed"):
		return chat.DecimalInput
	case usual != chat.RoomInput || includes("private"):
		return usual
	case includes("public"):
		return chat.PublicRoomInput
	}
	return 0
}

// convertOptions omits the options that open a URL, which become links in the text.
func (n Names) convertOptions(e node) (options []chat.InputOption) {
	for _, group := range append(e.list("option_groups"), e) {
		for _, o := range group.list("options") {
			if o.text("url") == "" {
				options = append(options, chat.InputOption{Label: n.plainLine(o, "text"), Value: optionValue(o),
					Description: n.plainLine(o, "description"), Group: n.plainLine(group, "label")})
			}
		}
	}
	return options
}

func optionValue(option node) string {
	return Redact(sanitise(cmp.Or(option.text("value"), option.text("text"))))
}

// initialValue converts an option, or a string that nodeOf has wrapped. It returns "" for an unknown user or room.
func (n Names) initialValue(kind chat.InputKind, initial node) string {
	id := initial.text("text")
	switch {
	case kind <= chat.CheckboxesInput:
		return optionValue(initial)
	case kind == chat.UserInput && n.User != nil:
		return n.User(id)
	case kind > chat.PublicRoomInput:
		return sanitise(id)
	case n.Channel != nil && n.Channel(id) != "":
		return "#" + n.Channel(id)
	}
	return ""
}

// ValueOf returns the value of an input as it appears in an action and in state.values. Users and rooms must already be
// Slack IDs.
func ValueOf(in chat.Input, items []string) map[string]any {
	list := []any{}
	for _, item := range items {
		if i := slices.IndexFunc(in.Options, func(o chat.InputOption) bool { return o.Value == item }); i >= 0 {
			label := map[string]any{"type": "plain_text", "text": in.Options[i].Label, "emoji": true}
			list = append(list, map[string]any{"text": label, "value": item})
		} else {
			list = append(list, item)
		}
	}
	t := inputTypeOf(in.Type)
	key := t.key("selected_", in.Multiple)
	if t.noun == "" {
		key = "value"
	}
	if in.Multiple {
		return map[string]any{"type": in.Type, key: list}
	}
	return map[string]any{"type": in.Type, key: append(list, nil)[0]}
}
