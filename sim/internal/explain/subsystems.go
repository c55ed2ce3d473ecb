package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/replica"
	"parley/sim/internal/cluster"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
)

// When a feature's checker fails, the servers' Raft states rarely explain why. This file describes the state of the
// part of the server that is responsible for the feature.

// describeSubsystem returns the state of the part that a checker covers, as lines that are each preceded by a newline. It
// describes the server that the failure names first, and the leader.
func (ex *Explainer) describeSubsystem(checker, text string) (lines string) {
	var describePart func(*cluster.Server) string
	switch checker {
	case "email":
		describePart = mailerState
	case "files":
		describePart = ex.filesState
	case "notifications":
		describePart = notifierState
	case "later":
		describePart = schedulerState
	case "sign-in":
		describePart = refresherState
	case "erasure":
		describePart = erasureState
	default:
		return ""
	}
	for _, s := range ex.Servers {
		isRelevant := s == ex.Leader() || tape.FirstNamed(text) == tape.Node(s.ID)
		if isRelevant && s.Up && s.Machine != nil && s.Status.Mending == "" {
			lines += "\n" + describePart(s)
		}
	}
	if checker == "email" {
		lines += ex.Mail.DescribeRecent()
	}
	return lines
}

func mailerState(s *cluster.Server) string {
	st := s.Machine.MailStatus()
	return fmt.Sprintf("the mailer of n%d has %s queued and %d in progress; since its start, %d were accepted, %d bounced and %d failed",
		s.ID, describe.Count(st.Waiting, "email"), usageOf(s, "email attempts"), st.Accepted, st.Bounced, st.Failed) +
		optionalClause(!st.On, "email is off") +
		optionalClause(st.Unconfirmed, "it waits for an operator to confirm the restore") +
		optionalClause(st.FailingFor > 0, "the relay has been failing for %v", st.FailingFor.Round(time.Millisecond)) +
		optionalClause(st.RejectsEveryone, "the relay rejects everyone")
}

func (ex *Explainer) filesState(s *cluster.Server) string {
	st := &s.Status.Files
	return fmt.Sprintf("the attachment store of n%d has %d files and %s in progress, and is missing %d (%d corrupt)",
		s.ID, st.Held.Files, describe.Count(ex.Files.RunningJobs(s), "job"), st.Lacking.Files, st.Damaged) +
		optionalClause(!st.Scanned, "its volume is not mounted or not listed yet") +
		optionalClause(st.LackingFor > 0, "none has arrived for %v", st.LackingFor.Round(time.Millisecond)) +
		optionalClause(st.NoRoom, "its volume is full") +
		optionalClause(st.Bucket.URL != "", "the bucket is %s", st.Bucket.URL) +
		optionalClause(st.Unconfirmed, "the bucket is read-only after a restore") +
		optionalClause(st.BucketError != "", "the last bucket error is %q", st.BucketError) +
		optionalClause(st.ChangeWaits != "", "a membership change waits: %s", st.ChangeWaits)
}

func notifierState(s *cluster.Server) string {
	st := &s.Status.WebPush
	text := fmt.Sprintf("the notifier of n%d has %s pending", s.ID, describe.Count(st.Waiting, "alert")) +
		optionalClause(st.Off, "push is off") +
		optionalClause(st.Unconfirmed, "it waits for an operator to confirm the restore")
	for _, v := range st.Services {
		text += fmt.Sprintf("; %s: %d accepted, %d gone, %d failed", v.Name, v.Accepted, v.Gone, v.Failed)
		if v.FailingFor > 0 {
			text += fmt.Sprintf(", failing for %v", v.FailingFor.Round(time.Millisecond))
		}
	}
	return text
}

func schedulerState(s *cluster.Server) string {
	st := &s.Status.Scheduled
	return fmt.Sprintf("the scheduler of n%d has %s waiting, %d failed and %d held, and its clock shows %s",
		s.ID, describe.Count(st.Waiting, "item"), st.Failed, st.Held, describe.Date(s.Date())) +
		optionalClause(st.OverdueMs > 0, "the oldest is overdue by %v", time.Duration(st.OverdueMs)*time.Millisecond) +
		optionalClause(st.Unconfirmed, "it waits for an operator to confirm the restore")
}

func refresherState(s *cluster.Server) string {
	warning := s.Machine.ProviderTrouble()
	return fmt.Sprintf("the SSO refresher of n%d has %s in progress", s.ID, describe.Count(usageOf(s, "SSO renewals"), "renewal")) +
		optionalClause(warning != "", "it warns: %s", warning)
}

func erasureState(s *cluster.Server) string {
	st := &s.Status.Erasure
	return fmt.Sprintf("the erasure of n%d has %d messages and %d files left to delete, and has purged up to index %d of %d",
		s.ID, st.ToDelete, st.Files, st.Purged, st.Last) +
		optionalClause(st.Blanking, "it is still scanning for erased accounts") +
		optionalClause(st.Why != "", "the purge is blocked: %s", st.Why)
}

// usageOf returns the current size of something that has a limit.
func usageOf(s *cluster.Server, what string) int {
	var u replica.Usages
	s.Machine.Usage(&u)
	return u[slices.IndexFunc(u, func(item replica.Usage) bool { return item.What == what })].Used
}

// describeReachedLimits lists what a running server can take no more of, as a clause.
func describeReachedLimits(s *cluster.Server) string {
	var u replica.Usages
	s.Machine.Usage(&u)
	var reached []string
	for _, item := range u {
		if item.Used >= item.Limit {
			reached = append(reached, fmt.Sprintf("%s (%d)", item.What, item.Limit))
		}
	}
	return optionalClause(reached != nil, "it is at its limit of %s", strings.Join(reached, ", "))
}

// optionalClause returns a clause that is preceded by a semicolon, or "" if it doesn't apply.
func optionalClause(applies bool, format string, args ...any) string {
	if !applies {
		return ""
	}
	return "; " + fmt.Sprintf(format, args...)
}
