package status

import (
	"fmt"
	"io"

	"parley/realnet/wire"
)

// scheduledView counts scheduled messages, reminders and status expiries. Anything that needs an operator also appears
// in the leader's warnings.
type scheduledView struct {
	Waiting     int64 `json:"waiting"`
	Failed      int64 `json:"failed"`
	Held        int64 `json:"held"`
	Unconfirmed bool  `json:"unconfirmed"` // a restored cluster holds inherited items until confirm-restore
	OverdueMs   int64 `json:"overdue_ms"`  // how overdue the earliest item is, by the leader's clock
}

// scheduledViewOf returns nil if nothing is scheduled or the server doesn't report it.
func scheduledViewOf(r *wire.StatusReply) *scheduledView {
	s := r.GetScheduled()
	if s == nil {
		return nil
	}
	return &scheduledView{s.GetWaiting(), s.GetFailed(), s.GetHeld(), s.GetUnconfirmed(), s.GetOverdueMs()}
}

func (v *scheduledView) print(w io.Writer) {
	if v != nil {
		fmt.Fprintf(w, "Scheduled messages and reminders: %d waiting, %d failed, %d on hold\n",
			v.Waiting, v.Failed, v.Held)
	}
}
