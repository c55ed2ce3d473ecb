package mailworker

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/core/replica"
	"parley/realnet/wire"
)

// Only the leader warns of a relay that keeps failing, and of an unconfirmed restore.
func TestMailWarnings(t *testing.T) {
	for _, c := range []struct {
		role   wire.Role
		status replica.MailStatus
		want   string
	}{
		{wire.Role_ROLE_LEADER, replica.MailStatus{On: true, FailingFor: 5 * time.Minute}, "cluster mail relay"},
		{wire.Role_ROLE_LEADER, replica.MailStatus{On: true, FailingFor: 4 * time.Minute}, ""},
		{wire.Role_ROLE_LEADER, replica.MailStatus{On: true, Unconfirmed: true}, "cluster mail unconfirmed"},
		{wire.Role_ROLE_LEADER, replica.MailStatus{FailingFor: time.Hour}, ""},
		{wire.Role_ROLE_FOLLOWER, replica.MailStatus{On: true, Unconfirmed: true}, ""},
	} {
		reply := &wire.StatusReply{Role: c.role}
		Describe(reply, c.status)
		if got := strings.Join(reply.WarningTopics, ","); got != c.want {
			t.Errorf("%v with %+v: got %q, want %q", c.role, c.status, got, c.want)
		}
	}
}

// Reset requests are limited per network and overall, and rejected requests don't use up the overall limit.
func TestResetRequestsAreLimited(t *testing.T) {
	q := resetQueue{pending: make(chan string, 1000)}
	for _, c := range []struct {
		networks int
		now      time.Duration
		want     int
	}{{1, 0, 10}, {1000, time.Minute, 200}, {1, 10 * time.Minute, 210}} {
		for i := range 1000 {
			q.add(fmt.Sprint(i%c.networks), "ada", c.now)
		}
		if len(q.pending) != c.want {
			t.Errorf("%+v: %d requests were accepted so far", c, len(q.pending))
		}
	}
}
