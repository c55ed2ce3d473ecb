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
