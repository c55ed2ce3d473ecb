package render

import (
	"fmt"

	"parley/core/chat"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/safe"
)

// OnlyYou marks a private reply or notice.
const OnlyYou = "Only you can see this"

// PrivateJSON is a private reply, a notice or a form.
type PrivateJSON struct {
	V       int            `json:"v"`
	T       string         `json:"t"`    // always "private"
	Kind    string         `json:"kind"` // reply, notice or form
	ID      string         `json:"id"`
	Version uint64         `json:"version"`
	Conv    string         `json:"conv,omitempty"`
	Thread  uint64         `json:"thread,omitempty"`
	Bot     string         `json:"bot"`
	At      string         `json:"at"`
	Body    string         `json:"body,omitempty"`
	Buttons []event.Button `json:"buttons,omitempty"`
	Title   string         `json:"title,omitempty"`
}

// PrivateObject returns the JSON for a private item.
func PrivateObject(item *event.Private) PrivateJSON {
	kinds := map[chat.PrivateKind]string{chat.PrivateReply: "reply", chat.PrivateNotice: "notice", chat.PrivateForm: "form"}
	object := PrivateJSON{V: 1, T: "private", Kind: kinds[item.Kind], ID: item.Ref(), Version: item.Version,
		Thread: item.Thread, Bot: item.BotName, At: TimeJSON(item.Date), Body: item.Text,
		Buttons: event.ButtonsOf(item.Buttons()), Title: item.Form.Decode().Title}
	if item.In != "" {
		object.Conv = format.Address(item.In)
	}
	return object
}

// PrivateLine formats a private item. The marker precedes the author, where a message's text can't imitate it.
func (p Painter) PrivateLine(item *event.Private) string {
	if item.Kind == chat.PrivateForm {
		return fmt.Sprintf("-- %s opened the form %s: %s",
			p.Name(item.BotName), item.Ref(), safe.Text(item.Form.Decode().Title))
	}
	place := p.Conversation(item.In)
	if item.Thread != 0 {
		place += fmt.Sprint(" thread ", item.Thread)
	}
	if item.Kind == chat.PrivateNotice {
		return fmt.Sprintf("(%s) -- %s: %s", OnlyYou, place, safe.Text(item.Text))
	}
	if format.HasMembers(item.In) || !format.SameName(item.In, item.BotName) {
		place += " " + p.Name(item.BotName)
	}
	return fmt.Sprintf("(%s) R[%s] %s", OnlyYou, place, p.Text(item.Text)) +
		p.clickRow(item.Ref(), event.ButtonsOf(item.Buttons()))
}

// PrivateHistoryLine is like PrivateLine, but adds the item's ID and time as in HistoryLine.
func (p Painter) PrivateHistoryLine(item *event.Private) string {
	return fmt.Sprintf("%4s  %s  %s", item.Ref(), format.Clock(item.Date), p.PrivateLine(item))
}
