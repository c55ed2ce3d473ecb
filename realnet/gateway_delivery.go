package realnet

import (
	"context"
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
)

// NoteDelivery replicates which Socket Mode envelopes a bot hasn't acknowledged, so that they are redelivered on its
// next socket. It waits for the commit until ctx is done. The command may still take effect after an error.
func (g *Gateway) NoteDelivery(ctx context.Context, c chat.NoteDelivery) error {
	r, err := g.server.askUntilDecided(ctx, replica.Operate{Command: c})
	if err == nil && r.Code != "" {
		return fmt.Errorf("note a bot's open envelopes: %s", r.Code)
	}
	return err
}

// NoteSkipped counts the events that a bot's socket has skipped because of their age. It waits for the commit until ctx
// is done, and is safe to retry.
func (g *Gateway) NoteSkipped(ctx context.Context, c chat.NoteSkipped) error {
	r, err := g.server.askUntilDecided(ctx, replica.Operate{Command: c})
	if err == nil && r.Code != "" {
		return fmt.Errorf("count a bot's skipped events: %s", r.Code)
	}
	return err
}
