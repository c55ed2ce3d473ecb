package verbs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/departure"
	"parley/internal/terminal/format"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
)

// Users who revoke access to their own account know best what they created. At a terminal, they are shown the list and
// asked whether to keep it. Any answer other than yes, and a script without flags, gets the safe default.

// keepQuestion asks whether to keep something. Answering yes sets the flag.
type keepQuestion struct {
	lines []string
	text  string
	flag  *bool
}

// questions returns the questions that the flags haven't answered yet.
func (v *revocation) questions(ctx context.Context, s *cluster.Session) (list []keepQuestion) {
	b := s.Belongings(ctx, s.Profile.Device.Account)
	if b == nil {
		return nil
	}
	if lines := describeCreated(ctx, s, b, v.setsPassword); len(lines) > 0 && !v.flags.Created {
		list = append(list, keepQuestion{lines,
			"Keep them? Answer y only if no one else had access, or they will be stopped.", &v.flags.Created})
	}
	isFromHere := b.AddressDevice == chat.DeviceID(s.Profile.Device.ID)
	if b.Address != "" && !isFromHere && !v.flags.Email {
		lines := []string{"The email address " + safe.Text(b.Address) +
			" can reset your password, and another device may have added it. It will be removed."}
		list = append(list, keepQuestion{lines, "Keep this address? Answer y only if it is yours.", &v.flags.Email})
	}
	return list
}

// describeCreated returns a heading and the list of what a revocation would stop, or nil if that is nothing.
func describeCreated(ctx context.Context, s *cluster.Session, b *chat.Belongings, withPasskeys bool) []string {
	var lines []string
	items, err := s.Scheduled(ctx)
	for _, one := range items {
		if one.Due != 0 && one.Kind != chat.StatusExpiry {
			item := render.ScheduledItem{Scheduled: one, Zone: format.Now().Location()}
			lines = append(lines, s.Painter().ScheduledLine(item, item.StateWord()))
		}
	}
	others := *b
	if err == nil {
		others.Scheduled = 0
	}
	lines = append(lines, safeLines(departure.RevocableLines(&others))...)
	if withPasskeys && b.Passkeys > 0 {
		lines = append(lines, describePasskeys(ctx, s, b.Passkeys)...)
	}
	if len(lines) == 0 {
		return nil
	}
	for i := range lines {
		lines[i] = "  " + lines[i]
	}
	return slices.Insert(lines, 0, "Anyone with access to your account could have created or copied these:")
}

func describePasskeys(ctx context.Context, s *cluster.Session, count int) (lines []string) {
	factors, err := queryFactors(ctx, s)
	if err != nil {
		return []string{format.Count(count, "passkey")}
	}
	for _, f := range factors.List {
		if f.Passkey {
			lines = append(lines, safe.Text(fmt.Sprintf("the passkey %q, added %s", f.Name, format.Day(f.Added))))
		}
	}
	return lines
}

// ask asks the questions in a one-shot command.
func (v *revocation) ask(ctx context.Context, s *cluster.Session) error {
	if !s.CanAsk() {
		return nil
	}
	for _, q := range v.questions(ctx, s) {
		yes, err := askYesOrNo(ctx, s, q.lines, q.text)
		if err != nil {
			return err
		}
		*q.flag = yes
	}
	return nil
}

func askYesOrNo(ctx context.Context, s *cluster.Session, lines []string, question string) (bool, error) {
	fmt.Fprintln(s.Stderr, strings.Join(lines, "\n"))
	p := cluster.Plan{Question: question}
	answer, err := s.Prompt(ctx, p.Prompt())
	return err == nil && p.Answer(answer) == nil, err
}

// ownJob is like job for the user's own account in a one-shot command, and asks the questions first.
func (v *revocation) ownJob(revoke revoker) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		if err := v.ask(ctx, s); err != nil {
			return cluster.JobResult{}, err
		}
		return v.job("", revoke)(ctx, s)
	}
}

// askInLineMode asks the questions in line mode, and then calls proceed.
func (v *revocation) askInLineMode(d *linemode.Dialogue, proceed linemode.Step) []linemode.Action {
	if !d.AtTerminal() {
		return proceed(d)
	}
	var list []keepQuestion
	var next linemode.Step
	next = func(d *linemode.Dialogue) []linemode.Action {
		if len(list) == 0 {
			return proceed(d)
		}
		q := list[0]
		list = list[1:]
		return d.Ask(q.lines, q.text, func(d *linemode.Dialogue, yes bool) []linemode.Action {
			*q.flag = yes
			return next(d)
		})
	}
	return d.RunAndThen(func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		list = v.questions(ctx, s)
		return cluster.JobResult{}, nil
	}, next)
}

// reviewAfterReset shows what the account has after its owner has used a reset link. Most users have only forgotten
// their password, so nothing stops unless they say so.
func reviewAfterReset(ctx context.Context, s *cluster.Session) error {
	const command = "parley device end others --keep-email"
	b := s.Belongings(ctx, s.Profile.Device.Account)
	if b == nil {
		s.Note("if someone else had access to your account, run " + command)
		return nil // the reset has succeeded
	}
	lines := describeCreated(ctx, s, b, false)
	if len(lines) == 0 {
		return nil
	}
	if !s.CanAsk() {
		noteAll(s, lines)
		s.Note("if someone else had access, stop them with " + command)
		return nil
	}
	stop, err := askYesOrNo(ctx, s, lines, "Stop them? Answer y if someone else may have had access.")
	if !stop {
		return err
	}
	v := revocation{flags: departure.KeepFlags{Email: true}}
	r, err := v.job("", endDevices("", allOtherDevices))(ctx, s)
	noteAll(s, r.Notes)
	return cmp.Or(err, r.Failed)
}
