package socketbot

import (
	"fmt"
	"strings"
	"time"

	"github.com/coder/websocket"
)

const (
	// ButtonsPerMessage is the documented limit. So many buttons let a user keep clicking while the bot is offline.
	ButtonsPerMessage = 100
	buttonsPerBlock   = 25

	// ignoreEvery selects the clicks that the bot doesn't acknowledge, as Bolt doesn't if it has no listener.
	ignoreEvery = 5
)

// PostButtons posts a message whose buttons have the numbers from first on.
func (b *Bot) PostButtons(channel string, first int) error {
	var blocks, buttons []string
	for number := first; number < first+ButtonsPerMessage; number++ {
		buttons = append(buttons, fmt.Sprintf(
			`{"type": "button", "action_id": "a%d", "value": "%[1]d", "text": {"type": "plain_text", "text": "Go"}}`, number))
		if len(buttons) == buttonsPerBlock {
			blocks = append(blocks, `{"type": "actions", "elements": [`+strings.Join(buttons, ",")+`]}`)
			buttons = nil
		}
	}
	_, err := b.call("chat.postMessage", arguments{"channel": channel, "text": "Approve?",
		"blocks": "[" + strings.Join(blocks, ",") + "]", idempotencyKeyArg: fmt.Sprint("buttons-", first)})
	return err
}

func (b *Bot) handleClick(socket *websocket.Conn, f frame) error {
	if f.Payload.Type == "view_submission" {
		return b.handleSubmission(socket, f)
	}
	number := 0
	if len(f.Payload.Actions) == 1 {
		number = NumberIn(f.Payload.Actions[0].Value)
	}
	acknowledges := number%ignoreEvery != 0
	err := b.Note(func(l *Ledger) error { return l.Clicks.Arrived(time.Now(), b.dialled, number, acknowledges) })
	b.cfg.Count("click")
	if err == nil && acknowledges {
		b.writeAck(socket, f.EnvelopeID)
	}
	if err == nil && OpensForm(number) {
		b.running.Go(func() { b.fail(b.openForm(f.Payload.Trigger)) })
	}
	return err
}
