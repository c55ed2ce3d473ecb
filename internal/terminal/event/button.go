package event

import (
	"reflect"
	"slices"

	"parley/core/chat"
)

// Button is a button on a bot's message, as stored in the inbox and printed by --json.
type Button struct {
	N     int    `json:"n"` // its number on the message, from 1
	Label string `json:"label"`
	Style string `json:"style,omitempty"` // primary or danger
	URL   string `json:"url,omitempty"`
	// Unavailable marks a control that Parley doesn't support.
	Unavailable bool         `json:"unavailable,omitempty"`
	Confirm     Confirmation `json:"confirm,omitzero"`
	Input       *Input       `json:"input,omitempty"` // nil for a plain button

	Source chat.Button `json:"-"` // the inbox does not store it
}

// Confirmation is the question that a bot wants asked before a click.
type Confirmation struct {
	Title string `json:"title,omitempty"`
	Text  string `json:"text,omitempty"`
	Yes   string `json:"yes,omitempty"`
	No    string `json:"no,omitempty"`
}

// Input describes a menu or a form's field.
type Input struct {
	Kind     string   `json:"kind"`
	Multiple bool     `json:"multiple,omitempty"`
	Options  []Option `json:"options,omitempty"`
	Initial  []string `json:"initial,omitempty"`
}

// Option is one choice of an Input.
type Option struct {
	Label       string `json:"label"`
	Value       string `json:"value"`
	Description string `json:"description,omitempty"`
	Group       string `json:"group,omitempty"`
}

var inputKinds = map[chat.InputKind]string{
	chat.SelectInput: "select", chat.OverflowInput: "overflow", chat.RadioInput: "radio", chat.CheckboxesInput: "checkboxes",
	chat.UserInput: "user", chat.RoomInput: "room", chat.PublicRoomInput: "public room", chat.DateInput: "date",
	chat.TimeInput: "time", chat.TextInput: "text", chat.MultilineInput: "multiline", chat.EmailInput: "email",
	chat.URLInput: "url", chat.IntegerInput: "integer", chat.DecimalInput: "decimal",
}

// ButtonOf converts the control with the number n.
func ButtonOf(n int, b chat.Button) Button {
	button := Button{N: n, Label: b.Label, URL: b.URL, Confirm: Confirmation(b.Confirm), Source: b}
	switch in := b.Input.Decode(); {
	case in.Kind.Known():
		button.Input = &Input{Kind: inputKinds[in.Kind], Multiple: in.Multiple, Initial: in.Initial}
		for _, o := range in.Options {
			button.Input.Options = append(button.Input.Options, Option(o))
		}
	case b.Style == chat.PrimaryButton:
		button.Style = "primary"
	case b.Style == chat.DangerButton:
		button.Style = "danger"
	case b.Style == chat.UnavailableControl:
		button.Unavailable = true
	}
	return button
}

// ButtonsOf converts and numbers a message's controls.
func ButtonsOf(list []chat.Button) (buttons []Button) {
	for i, b := range list {
		buttons = append(buttons, ButtonOf(i+1, b))
	}
	return buttons
}

// SetButtons copies a message's buttons to the event, with the version that a click on them must name.
func (e *Event) SetButtons(m *chat.Message) {
	if e.Buttons = ButtonsOf(m.Buttons()); len(e.Buttons) > 0 {
		e.Version = m.Version()
	}
}

func sameButtons(a, b []Button) bool {
	return slices.EqualFunc(a, b, func(a, b Button) bool {
		a.Source = b.Source // only one of them may come from the inbox
		return reflect.DeepEqual(a, b)
	})
}
