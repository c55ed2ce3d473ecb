package mailworker

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/internal/mail"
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

// The log names each invitation that the relay refuses, but an outage is logged only once.
func TestLogNamesRefusedInvitations(t *testing.T) {
	for outcome, want := range map[replica.MailOutcome]int{
		replica.MailRejected: 3, replica.MailUnrecognized: 3, replica.MailDeferred: 3, replica.MailUnconfirmed: 3,
		replica.MailFailed: 1, replica.MailThrottled: 1,
	} {
		var w Worker
		var log strings.Builder
		var letters [3]chat.Letter
		for attempt := range 2 * len(letters) {
			letter := &letters[attempt%len(letters)]
			letter.Kind = chat.InviteMail
			letter.Link.Hash[0] = byte(attempt % len(letters))
			failure := &mail.Failure{Outcome: outcome, Problem: "554 not verified", Hint: "check the relay"}
			w.logFailure(slog.New(slog.NewTextHandler(&log, nil)), *letter, failure, time.Second)
		}
		for _, letter := range letters[:want] {
			if !strings.Contains(log.String(), "invite "+letter.Link.Hash.ID()) || strings.Count(log.String(), "\n") != want {
				t.Errorf("outcome %d: want %d lines, including invite %s:\n%s", outcome, want, letter.Link.Hash.ID(), &log)
			}
		}
	}
}
