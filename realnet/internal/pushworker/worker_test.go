package pushworker

import (
	"slices"
	"testing"
	"time"

	"parley/core/replica"
	"parley/realnet/wire"
)

// The leader warns of a service with subscriptions that has failed for 15 minutes, and once of a restore
// that is not confirmed.
func TestWebPushWarnings(t *testing.T) {
	services := []replica.ServiceStatus{
		{Name: "Apple", Subscriptions: 1, FailingFor: 15 * time.Minute, Failure: "why"},
		{Name: "Google", Subscriptions: 1, FailingFor: 14 * time.Minute, Failure: "why"},
		{Name: "Mozilla", FailingFor: time.Hour, Failure: "why"},
	}
	for name, c := range map[string]struct {
		role   wire.Role
		status replica.WebPushStatus
		want   []string
	}{
		"failing": {wire.Role_ROLE_LEADER, replica.WebPushStatus{Services: services},
			[]string{"cluster push service Apple"}},
		"a follower": {wire.Role_ROLE_FOLLOWER, replica.WebPushStatus{Services: services}, nil},
		"off": {wire.Role_ROLE_LEADER,
			replica.WebPushStatus{Off: true, Unconfirmed: true, Services: services}, nil},
		"restored": {wire.Role_ROLE_LEADER, replica.WebPushStatus{Unconfirmed: true, Services: services},
			[]string{"cluster notifications unconfirmed"}},
		"restored, no user": {wire.Role_ROLE_LEADER, replica.WebPushStatus{Unconfirmed: true}, nil},
	} {
		reply := &wire.StatusReply{Role: c.role}
		Describe(reply, &c.status)
		if !slices.Equal(reply.WarningTopics, c.want) || len(reply.Warnings) != len(c.want) {
			t.Errorf("%s: %q, %q; want the topics %q", name, reply.WarningTopics, reply.Warnings, c.want)
		}
	}
}

// A service that fails and works by turns gets two lines a minute in the log, and hides no other service's failure.
func TestPushFailuresDoNotFloodTheLog(t *testing.T) {
	w := &Worker{lastFailure: map[string]loggedFailure{}}
	lines := 0
	for now := time.Duration(0); now < 3*time.Minute; now += time.Second {
		for _, outcome := range []replica.NotificationOutcome{replica.Failed, replica.Gone, replica.Accepted} {
			if w.shouldLog("Apple", outcome, now) {
				lines++
			}
		}
	}
	if other := w.shouldLog("Google", replica.Failed, 179*time.Second); lines != 6 || !other {
		t.Errorf("%d lines in three minutes, want 6; another service's failure is logged: %t", lines, other)
	}
}
