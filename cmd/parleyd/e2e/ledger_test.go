package e2e

import (
	"context"
	"fmt"
	"sync/atomic"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/realnettest"
)

// ledger is what one sender knows: which messages were acknowledged, and as what.
type ledger struct {
	ada, bob *realnettest.Person
	acked    map[string]replica.Reply // by body
	said     int
}

// load sends messages, each until it is acknowledged.
func (b *ledger) load(ctx context.Context, stop <-chan struct{}, answered *atomic.Int64) error {
	for {
		select {
		case <-stop:
			return nil
		default:
		}
		b.said++
		body := fmt.Sprintf("%s %d", b.ada.Name, b.said)
		r, err := b.ada.Command(ctx, chat.Send{To: b.bob.Name, Body: body})
		if err != nil || r.Code != "" {
			return fmt.Errorf("%s: %q %w", body, r.Code, err)
		}
		b.acked[body] = r
		answered.Add(1)
	}
}
