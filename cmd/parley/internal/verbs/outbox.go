package verbs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

func outboxCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withOutbox(a, func(s *cluster.Session) error {
				for _, line := range s.Link.Pending() {
					if err := s.Show(render.PendingObject(line, "pending"), render.OutboxLine(line)); err != nil {
						return err
					}
				}
				return eachUnsent(s, "unsent", func(chat.UID, profile.UnsentMessage) error { return nil })
			})
		},
	}
}

// eachUnsent calls do for each unsent message of an earlier session, and then prints the message with state.
func eachUnsent(s *cluster.Session, state string, do func(chat.UID, profile.UnsentMessage) error) error {
	list, err := s.Profile.Unsent(s.Profile.Device.UID)
	for i := 0; i < len(list) && err == nil; i++ {
		if err = do(s.Profile.Device.UID, list[i]); err == nil {
			line := cluster.UnsentLine(list[i], state)
			err = s.Show(line.Object, line.Text)
		}
	}
	return err
}

func resendCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `Resend the messages that were still unconfirmed when your last session ended.
They are marked as unsent in the outbox.

A message may have been delivered just before the session ended. You can check
with parley history CONV.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return runSingle(cmd.Context(), a, cluster.ResendUnsent) },
	}
}

func retryCommand(a *app.App) *cobra.Command {
	pw := &passwords{app: a}
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withOutbox(a, func(s *cluster.Session) error { return retryAll(cmd.Context(), s, pw) })
		},
	}
	pw.flags(cmd.Flags())
	return cmd
}

func voidCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withOutbox(a, func(s *cluster.Session) error { return voidAll(cmd.Context(), s) })
		},
	}
}

// withOutbox calls do with a session on the profile's outbox, if there is one. Pending commands are not retried
// automatically.
func withOutbox(a *app.App, do func(*cluster.Session) error) error {
	s, err := cluster.Open(a)
	if err != nil || s.Profile.Device == nil {
		return err
	}
	s.HoldOutbox = true
	if err := s.Connect(); err != nil {
		return err
	}
	defer s.Close()
	return do(s)
}

// retryAll retries each pending command with its original sequence number.
func retryAll(ctx context.Context, s *cluster.Session, pw *passwords) error {
	var failed error
	failures := 0
	for line := range s.EachPending {
		if line.Withdrawn {
			if closed, err := voidPendingCommand(ctx, s, line); closed || err != nil {
				return errors.Join(failed, err)
			}
			continue
		}
		var passwords []string
		if info := chat.InfoOf(line.Command); line.Secret && (info.ChecksPassword || info.SetsPassword) {
			list, err := promptForPasswords(ctx, s, line, pw)
			if err != nil {
				return err
			}
			passwords = list
		}
		reply, err := s.Await(ctx, client.Request{Retry: line.DSeq}, render.DetailsOf(line.Command), passwords)
		if errors.Is(err, context.Canceled) {
			return err
		}
		if err := s.ShowSettled(line, reply, err); err != nil {
			failed = errors.Join(failed, err)
			failures++
		}
	}
	return summarizeFailures(s, failed, failures)
}

// summarizeFailures replaces the error of retryAll with a summary, because the notes have already explained
// each failure.
func summarizeFailures(s *cluster.Session, failed error, count int) error {
	if failed == nil || s.Settings.Quiet {
		return failed
	}
	p := *problem.From(failed)
	if p.Hint == problem.RetryHint {
		p.Hint = "check the servers with parley status, then run parley outbox retry again"
	}
	outcome := "failed"
	if p.Exit == exit.Unknown {
		outcome = "could not be confirmed"
	}
	p.Text = format.Count(count, "command") + " in the outbox " + outcome
	return errors.Join(&p, failed)
}

func promptForPasswords(ctx context.Context, s *cluster.Session, line client.PendingLine, pw *passwords) ([]string, error) {
	if c, ok := line.Command.(chat.ResetPassword); ok {
		next, err := pw.forOther(ctx, c.Name, client.ServerPolicy{})
		return []string{"", next}, err
	}
	present, err := pw.ifNeeded(ctx, s, fmt.Sprintf("Password (%s): ", render.Describe(line.Command)), false)
	if _, ok := line.Command.(chat.Passwd); !ok || err != nil {
		return []string{present}, err
	}
	next, err := pw.next(ctx, "New password: ", true)
	return []string{present, next}, err
}

// voidAll resolves each pending command without retrying it. A closed device's commands can never be applied, so the
// profile discards the device along with them.
func voidAll(ctx context.Context, s *cluster.Session) error {
	if err := eachUnsent(s, "dropped", s.Profile.DropUnsent); err != nil {
		return err
	}
	for line := range s.EachPending {
		if closed, err := voidPendingCommand(ctx, s, line); closed || err != nil {
			return err
		}
	}
	return nil
}

// voidPendingCommand cancels one command in the outbox and prints the outcome. closed is true if the device turned out
// to be signed out, and has been removed from the profile.
func voidPendingCommand(ctx context.Context, s *cluster.Session, line client.PendingLine) (closed bool, err error) {
	inTime, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(s.Timeout, cancel)
	reply, err := s.Link.Void(inTime, line.DSeq)
	timer.Stop()
	cancel()
	switch {
	case ctx.Err() != nil:
		return false, s.Stopped(ctx)
	case errors.Is(err, context.Canceled):
		return false, &problem.Error{Exit: exit.Unknown, Class: "unknown",
			Text: fmt.Sprintf("timed out: %s has not been cancelled yet", render.Describe(line.Command)),
			Hint: "run parley status to check the servers, then run parley outbox void again"}
	}
	var none *client.NotAppliedError
	var p *problem.Error
	if errors.As(err, &none) && none.Code == "E_NO_SESSION" {
		s.Note("This device is signed out, so its pending commands were cancelled.")
		s.ForgetClosed()
		return true, nil
	}
	err = problem.OfOutcome(client.Outcome{Reply: reply, Err: err}, problem.Details{})
	switch {
	case err == nil, errors.As(err, &p) && p.Code == "E_VOIDED":
		s.ShowDone(render.PendingObject(line, "voided"),
			fmt.Sprintf("%4d  %s  never happened", line.DSeq, safe.Text(render.Describe(line.Command))))
		err = nil
	case errors.As(err, &p) && p.Code == "E_SEQ_REUSED":
		reply = reply.Decided()
		err = s.ShowSettled(line, reply,
			problem.OfOutcome(client.Outcome{Reply: reply}, render.DetailsOf(line.Command)))
	}
	return false, err
}
