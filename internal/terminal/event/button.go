package event

import "parley/core/chat"

// Button is a button on a bot's message, as stored in the inbox and printed by --json.
type Button struct {
	N     int    `json:"n"` // its number on the message, from 1
	Label string `json:"label"`
	Style string `json:"style,omitempty"` // primary or danger
	URL   string `json:"url,omitempty"`
	// Unavailable marks a control that Parley doesn't support, such as a menu.
	Unavailable bool         `json:"unavailable,omitempty"`
	Confirm     Confirmation `json:"confirm,omitzero"`
}

// Confirmation is the question that a bot wants asked before a click.
type Confirmation struct {
	Title string `json:"title,omitempty"`
	Text  string `json:"text,omitempty"`
	Yes   string `json:"yes,omitempty"`
	No    string `json:"no,omitempty"`
}

// SetButtons copies a message's buttons to the event, with the version that a click on them must name.
func (e *Event) SetButtons(m *chat.Message) {
	for i, b := range m.Buttons() {
		button := Button{N: i + 1, Label: b.Label, URL: b.URL, Confirm: Confirmation(b.Confirm)}
		switch b.Style {
		case chat.PrimaryButton:
			button.Style = "primary"
		case chat.DangerButton:
			button.Style = "danger"
		case chat.UnavailableControl:
			button.Unavailable = true
		}
		e.Buttons = append(e.Buttons, button)
		e.Version = m.Version()
	}
}
