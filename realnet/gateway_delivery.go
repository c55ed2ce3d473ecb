package realnet

import (
	"context"
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
)

// NoteDelivery has the cluster store which envelopes of Socket Mode a bot has not acknowledged, so that its next socket
// repeats them. It waits for that until ctx ends. After an error, the note may still take effect.
func (g *Gateway) NoteDelivery(ctx context.Context, c chat.NoteDelivery) error {
	r, err := g.server.askUntilDecided(ctx, replica.Operate{Command: c})
	if err == nil && r.Code != "" {
		return fmt.Errorf("note a bot's open envelopes: %s", r.Code)
	}
	return err
}
