package socketbot

import (
	"fmt"
	"time"

	"github.com/coder/websocket"
)

// OpensForm reports whether the button with this number opens a form.
func OpensForm(number int) bool { return number%ignoreEvery == 2 }

const numberForm = `{"type": "modal", "title": "Number", "submit": "Go", "blocks": [
	{"type": "input", "block_id": "b", "label": "Number", "element": {"type": "plain_text_input", "action_id": "a"}}]}`

// openForm opens a form in which the user enters the number of their submission. A fault may outlast the trigger.
func (b *Bot) openForm(trigger string) error {
	r, err := b.retryUntilAnswered("views.open", arguments{"trigger_id": trigger, "view": numberForm, idempotencyKeyArg: trigger})
	if code := r.at("error"); err == nil && code != nil && code != "expired_trigger_id" && code != "invalid_trigger_id" {
		return fmt.Errorf("views.open is rejected: %v", r)
	}
	return err
}

func (b *Bot) handleSubmission(socket *websocket.Conn, f frame) error {
	number := NumberIn(f.Payload.View.State.Values["b"]["a"].Value)
	acknowledges := number%ignoreEvery != 0
	err := b.Note(func(l *Ledger) error { return l.Submissions.Arrived(time.Now(), b.dialled, number, acknowledges) })
	if err != nil {
		return fmt.Errorf("in a form: %w", err)
	}
	b.cfg.Count("submission")
	if acknowledges {
		b.writeAck(socket, f.EnvelopeID)
	}
	return nil
}
