package status

import (
	"fmt"
	"io"

	"parley/realnet/wire"
)

// mailView describes email delivery. Its counters belong to one server, and restart with that server.
type mailView struct {
	Unconfirmed  bool   `json:"unconfirmed"` // a restored cluster sends nothing until confirm-restore
	Waiting      int64  `json:"waiting"`
	Accepted     uint64 `json:"accepted"`
	Bounced      uint64 `json:"bounced"`
	Failed       uint64 `json:"failed"`
	FailingForMs int64  `json:"failing_for_ms"`
	Failure      string `json:"failure,omitempty"`
}

// mailViewOf returns nil if email is off.
func mailViewOf(r *wire.StatusReply) *mailView {
	m := r.GetMail()
	if m == nil {
		return nil
	}
	return &mailView{m.GetUnconfirmed(), int64(m.GetWaiting()), m.GetAccepted(), m.GetBounced(), m.GetFailed(),
		m.GetFailingForMs(), m.GetFailure()}
}

func (v *mailView) print(w io.Writer) {
	if v == nil {
		return
	}
	fmt.Fprintf(w, "Email: %d waiting, %d accepted, %d bounced, %d failed\n", v.Waiting, v.Accepted, v.Bounced, v.Failed)
	if v.Failure != "" {
		fmt.Fprintln(w, "  last failure:", v.Failure)
	}
}
