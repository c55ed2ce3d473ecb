package world

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/replica"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
)

// When a feature's checker fails, the servers' Raft states rarely explain why. This file describes the state of the
// part of the server that is responsible for the feature.

// partState returns the state of the part that a checker covers, as lines that are each preceded by a newline. It
// describes the server that the failure names first, and the leader.
func (w *World) partState(checker, text string) (lines string) {
	var describePart func(*Server) string
	switch checker {
	case "email":
		describePart = (*Server).mailerState
	case "files":
		describePart = (*Server).filesState
	case "notifications":
		describePart = (*Server).notifierState
	case "later":
		describePart = (*Server).schedulerState
	case "sign-in":
		describePart = (*Server).refresherState
	case "erasure":
		describePart = (*Server).erasureState
	default:
		return ""
	}
	for _, s := range w.Servers {
		isRelevant := s == w.leader() || tape.FirstNamed(text) == tape.Node(s.ID)
		if isRelevant && s.Up && s.Machine != nil && s.Status.Mending == "" {
			lines += "\n" + describePart(s)
		}
	}
	if checker == "email" {
		lines += w.mail.describeRecent()
	}
	return lines
}

func (s *Server) mailerState() string {
	st := s.Machine.MailStatus()
	return fmt.Sprintf("the mailer of n%d has %s queued and %d in progress; since its start, %d were accepted, %d bounced and %d failed",
		s.ID, describe.Count(st.Waiting, "email"), s.usageOf("email attempts"), st.Accepted, st.Bounced, st.Failed) +
		clause(!st.On, "email is off") +
		clause(st.Unconfirmed, "it waits for an operator to confirm the restore") +
		clause(st.FailingFor > 0, "the relay has been failing for %v", st.FailingFor.Round(time.Millisecond)) +
		clause(st.RejectsEveryone, "the relay rejects everyone")
}

func (r *mailRelay) describeRecent() (lines string) {
	if len(r.recent) == 0 {
		return "\nthe relay has received no email"
	}
	for i := range r.recent {
		a := &r.recent[i]
		lines += fmt.Sprintf("\nrecent attempt at %s s: n%d sends the %s to %s, result: %s after %v", describe.Seconds(a.at),
			a.server, describe.Value(a.letter.Kind), a.letter.To, describe.Value(a.outcome), a.after.Round(time.Millisecond))
	}
	return lines
}

func (s *Server) filesState() string {
	st := &s.Status.Files
	return fmt.Sprintf("the attachment store of n%d has %d files and %s in progress, and is missing %d (%d corrupt)",
		s.ID, st.Held.Files, describe.Count(s.transfers.runningJobs, "job"), st.Lacking.Files, st.Damaged) +
		clause(!st.Scanned, "its volume is not mounted or not listed yet") +
		clause(st.LackingFor > 0, "none has arrived for %v", st.LackingFor.Round(time.Millisecond)) +
		clause(st.NoRoom, "its volume is full") +
		clause(st.Bucket.URL != "", "the bucket is %s", st.Bucket.URL) +
		clause(st.Unconfirmed, "the bucket is read-only after a restore") +
		clause(st.BucketError != "", "the last bucket error is %q", st.BucketError) +
		clause(st.ChangeWaits != "", "a membership change waits: %s", st.ChangeWaits)
}

func (s *Server) notifierState() string {
	st := &s.Status.WebPush
	text := fmt.Sprintf("the notifier of n%d has %s pending", s.ID, describe.Count(st.Waiting, "alert")) +
		clause(st.Off, "push is off") +
		clause(st.Unconfirmed, "it waits for an operator to confirm the restore")
	for _, v := range st.Services {
		text += fmt.Sprintf("; %s: %d accepted, %d gone, %d failed", v.Name, v.Accepted, v.Gone, v.Failed)
		if v.FailingFor > 0 {
			text += fmt.Sprintf(", failing for %v", v.FailingFor.Round(time.Millisecond))
		}
	}
	return text
}

func (s *Server) schedulerState() string {
	st := &s.Status.Scheduled
	return fmt.Sprintf("the scheduler of n%d has %s waiting, %d failed and %d held, and its clock shows %s",
		s.ID, describe.Count(st.Waiting, "item"), st.Failed, st.Held, describe.Date(s.date())) +
		clause(st.OverdueMs > 0, "the oldest is overdue by %v", time.Duration(st.OverdueMs)*time.Millisecond) +
		clause(st.Unconfirmed, "it waits for an operator to confirm the restore")
}

func (s *Server) refresherState() string {
	warning := s.Machine.ProviderTrouble()
	return fmt.Sprintf("the SSO refresher of n%d has %s in progress", s.ID, describe.Count(s.usageOf("SSO renewals"), "renewal")) +
		clause(warning != "", "it warns: %s", warning)
}

func (s *Server) erasureState() string {
	st := &s.Status.Erasure
	return fmt.Sprintf("the erasure of n%d has %d messages and %d files left to delete, and has purged up to index %d of %d",
		s.ID, st.ToDelete, st.Files, st.Purged, st.Last) +
		clause(st.Blanking, "it is still scanning for erased accounts") +
		clause(st.Why != "", "the purge is blocked: %s", st.Why)
}

// usageOf returns the current size of something that has a limit.
func (s *Server) usageOf(what string) int {
	var u replica.Usages
	s.Machine.Usage(&u)
	return u[slices.IndexFunc(u, func(item replica.Usage) bool { return item.What == what })].Used
}

// describeReachedLimits lists what a running server can take no more of, as a clause.
func (s *Server) describeReachedLimits() string {
	var u replica.Usages
	s.Machine.Usage(&u)
	var reached []string
	for _, item := range u {
		if item.Used >= item.Limit {
			reached = append(reached, fmt.Sprintf("%s (%d)", item.What, item.Limit))
		}
	}
	return clause(reached != nil, "it is at its limit of %s", strings.Join(reached, ", "))
}

// clause returns a clause that is preceded by a semicolon, or "" if it doesn't apply.
func clause(applies bool, format string, args ...any) string {
	if !applies {
		return ""
	}
	return "; " + fmt.Sprintf(format, args...)
}
