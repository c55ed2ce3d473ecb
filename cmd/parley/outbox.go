package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/realnet"
)

func outboxCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withOutbox(a, func(s *seat) error {
				for _, line := range s.link.Pending() {
					if err := s.show(pendingShape(line, "pending"), pendingLine(line)); err != nil {
						return err
					}
				}
				return nil
			})
		},
	}
}

func retryCommand(a *app) *cobra.Command {
	pw := &passwords{app: a}
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withOutbox(a, func(s *seat) error { return retryAll(cmd.Context(), s, pw) })
		},
	}
	pw.flags(cmd.Flags())
	return cmd
}

func voidCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return withOutbox(a, func(s *seat) error { return voidAll(cmd.Context(), s) })
		},
	}
}

// withOutbox opens the profile's outbox, if it has one. Nothing in it is sent by itself.
func withOutbox(a *app, do func(*seat) error) error {
	s, err := openSeat(a)
	if err != nil || s.profile.device == nil {
		return err
	}
	s.hold = true
	if err := s.connect(); err != nil {
		return err
	}
	defer s.close()
	return do(s)
}

// retryAll asks again for each, under its own number.
func retryAll(ctx context.Context, s *seat, pw *passwords) error {
	var failed error
	for line := range s.eachPending {
		var passwords []string
		if line.Secret {
			list, err := secretsFor(ctx, s, line, pw)
			if err != nil {
				return err
			}
			passwords = list
		}
		reply, err := s.await(ctx, realnet.Request{Retry: line.DSeq}, detailsOf(line.Command), passwords)
		if errors.Is(err, context.Canceled) {
			return err
		}
		failed = errors.Join(failed, s.settled(line, reply, err))
	}
	return failed
}

func secretsFor(ctx context.Context, s *seat, line realnet.PendingLine, pw *passwords) ([]string, error) {
	if c, ok := line.Command.(chat.ResetPassword); ok {
		next, err := pw.forOther(ctx, c.Name, realnet.ServerPolicy{})
		return []string{"", next}, err
	}
	present, err := pw.ifNeeded(ctx, s, fmt.Sprintf("Password (%s): ", describe(line.Command)), false)
	if _, ok := line.Command.(chat.Passwd); !ok || err != nil {
		return []string{present}, err
	}
	next, err := pw.next(ctx, "New password: ", true)
	return []string{present, next}, err
}

// voidAll settles each number without repeating its command. What a closed device left can never
// apply, so the device may be forgotten with it.
func voidAll(ctx context.Context, s *seat) error {
	for line := range s.eachPending {
		inTime, cancel := context.WithCancel(ctx)
		timer := time.AfterFunc(s.patience, cancel)
		reply, err := s.link.Void(inTime, line.DSeq)
		timer.Stop()
		cancel()
		switch {
		case ctx.Err() != nil:
			return s.stopped(ctx)
		case errors.Is(err, context.Canceled):
			return &problem{exit: exitUnknown, class: "unknown", text: fmt.Sprintf("no answer in time: %s is not given up yet", describe(line.Command)),
				hint: "parley status shows all servers; then parley outbox void again"}
		}
		var none *realnet.NotAppliedError
		var p *problem
		if errors.As(err, &none) && none.Code == "E_NO_SESSION" {
			s.note("this device is closed: its pending commands will never be applied")
			s.left()
			return nil
		}
		err = judge(realnet.Outcome{Reply: reply, Err: err}, details{})
		switch {
		case err == nil, errors.As(err, &p) && p.code == "E_VOIDED":
			s.told(pendingShape(line, "voided"), fmt.Sprintf("%4d  %s  never happened", line.DSeq, safe(describe(line.Command))))
			err = nil
		case errors.As(err, &p) && p.code == "E_SEQ_REUSED":
			reply = reply.Decided()
			err = s.settled(line, reply, judge(realnet.Outcome{Reply: reply}, detailsOf(line.Command)))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
