package client

import (
	"errors"
	"testing"
)

// A leader that others name again and again, and that cannot be reached, is the cause. One that has just died is not.
func TestLeaderOutOfReach(t *testing.T) {
	r, refused := reach{leader: "n1:2056"}, errors.New("connection refused")
	if r.lost("n1:2056", refused); r.obstacle() != nil {
		t.Errorf("when the leader dies: %v", r.obstacle())
	}
	r.leader = "n1:2056"
	if r.lost("n1:2056", refused); !errors.As(r.obstacle(), new(*LeaderError)) {
		t.Errorf("when it is named again: %v", r.obstacle())
	}
	if r.lost("n2:2056", refused); r.obstacle() != nil {
		t.Errorf("when who named it is gone, too: %v", r.obstacle())
	}
}
