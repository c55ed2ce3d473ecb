package status

import (
	"fmt"
	"io"

	"parley/realnet/wire"
)

// scheduledView counts the scheduled messages, reminders and ends of statuses. What needs an operator is among the
// leader's warnings.
type scheduledView struct {
	Waiting     int64 `json:"waiting"`
	Failed      int64 `json:"failed"`
	Held        int64 `json:"held"`
	Unconfirmed bool  `json:"unconfirmed"` // a restored cluster holds what it has inherited until confirm-restore
	OverdueMs   int64 `json:"overdue_ms"`  // of the first one, by the leader's clock
}

// scheduledViewOf is nil if nothing is scheduled, or the server does not tell.
func scheduledViewOf(r *wire.StatusReply) *scheduledView {
	s := r.GetScheduled()
	if s == nil {
		return nil
	}
	return &scheduledView{s.GetWaiting(), s.GetFailed(), s.GetHeld(), s.GetUnconfirmed(), s.GetOverdueMs()}
}

func (v *scheduledView) print(w io.Writer) {
	if v != nil {
		fmt.Fprintf(w, "scheduled messages and reminders: %d waiting, %d failed, %d held after a restore\n",
			v.Waiting, v.Failed, v.Held)
	}
}
