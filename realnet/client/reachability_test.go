package client

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"parley/realnet/internal/transport"
)

// A leader that others name again and again, and that cannot be reached, is the cause. One that has just died is not.
func TestLeaderOutOfReach(t *testing.T) {
	r := reach{leader: "n1:2056"}
	refused := errors.New("connection refused")
	r.lost("n1:2056", refused)
	if r.obstacle() != nil {
		t.Errorf("when the leader dies: %v", r.obstacle())
	}
	r.leader = "n1:2056"
	r.lost("n1:2056", refused)
	if !errors.As(r.obstacle(), new(*LeaderError)) {
		t.Errorf("when it is named again: %v", r.obstacle())
	}
	r.lost("n2:2056", refused)
	if r.obstacle() != nil {
		t.Errorf("when who named it is gone, too: %v", r.obstacle())
	}
}

// Servers are asked again for their status only if none has answered, one was too slow, and the caller has time.
func TestStatusIsAskedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent, _ := net.Pipe()
		_, late := transport.StartTLS(transport.WithGrowingDeadline(t.Context()), silent, "chat.test:1", nil, nil)
		slow := ServerStatus{Err: late}
		refused := ServerStatus{Err: errors.New("connection refused")}
		long, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		if !askAgain(long, refused, slow) || askAgain(long, refused) || askAgain(long, slow, ServerStatus{}) ||
			askAgain(t.Context(), slow) {
			t.Error("want another round for a slow server alone")
		}
	})
}
