package realnet

import (
	"context"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/wire"
)

// This file has both sides of the operator's list of moderation reports. Operators see every report, including those
// about the only administrator.

// ReadReports asks the server running in dir for all open moderation reports, oldest first.
func ReadReports(ctx context.Context, dir string) (reports []replica.Report, _ error) {
	for request := new(wire.ListReports); ; {
		answer, err := callAdmin(ctx, dir, wire.AdminClient.Reports, request)
		if err != nil {
			return nil, err
		}
		r, _, err := wire.DecodeReply(answer)
		if err != nil {
			return nil, err
		}
		if r.Reports == nil {
			return nil, &RefusedError{chat.Code(r.Code)}
		}
		reports = append(reports, r.Reports.Reports...)
		if r.Reports.Next == 0 {
			return reports, nil
		}
		request.After = r.Reports.Next
	}
}

// Reports implements wire.AdminServer.
func (a *admin) Reports(ctx context.Context, w *wire.ListReports) (*wire.Reply, error) {
	r, err := a.server.askUntilDecided(ctx, replica.ReportsForOperator{After: w.GetAfter()})
	if err != nil {
		return nil, err
	}
	return wire.EncodeReply(&r, ""), nil
}
