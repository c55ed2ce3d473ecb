package realnet

import (
	"context"

	"parley/core/replica"
	"parley/realnet/wire"
)

// This file has both sides of the operator's list of moderation reports. Operators see every report, including those
// about the only administrator.

// Reports implements wire.AdminServer.
func (a *admin) Reports(ctx context.Context, w *wire.ListReports) (*wire.Reply, error) {
	r, err := a.server.askUntilDecided(ctx, replica.ReportsForOperator{After: w.GetAfter()})
	if err != nil {
		return nil, err
	}
	return wire.EncodeReply(&r, ""), nil
}
