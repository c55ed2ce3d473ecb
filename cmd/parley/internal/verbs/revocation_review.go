package verbs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/departure"
	"parley/internal/terminal/format"
	"parley/internal/terminal/overview"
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

// atRisk returns what the revocation would stop for the user's own account.
func (v *revocation) atRisk(ctx context.Context, s *cluster.Session) []chat.Stop {
	q := replica.ListBelongings{Name: s.Profile.Device.Account, Event: chat.OnSignOut}
	if v.setsPassword {
		q.Event = chat.OnNewPassword
	} else if v.device != allOtherDevices {
		list, err := queryDevices(ctx, s, "")
		if err != nil {
			return nil
		}
		d, err := overview.FindDevice(list.Devices, v.device)
		if err != nil || d.Current { // the command reports the error
			return nil
		}
		q.Device = d.ID
	}
	b := s.PreviewRevocation(ctx, q)
	if b == nil {
		return nil
	} else if len(b.AtRisk) > 0 {
		return b.AtRisk
	}
	return v.atRiskAtLevel13(ctx, s, b)
}

// atRiskAtLevel13 completes an empty preview, which is all that a server of release 0.9 sends.
func (v *revocation) atRiskAtLevel13(ctx context.Context, s *cluster.Session, b *chat.Belongings) []chat.Stop {
	if server, err := s.AnyServerOf(ctx, s.Link); err != nil || server.Level >= chat.LevelRevocationTable {
		return nil
	}
	list := departure.AtRiskAtLevel13(b, chat.DeviceID(s.Profile.Device.ID))
	if !v.setsPassword || b.Passkeys == 0 {
		return list
	}
	factors, err := queryFactors(ctx, s)
	if err != nil {
		return list
	}
	for _, f := range factors.List {
		if f.Passkey {
			list = append(list, chat.Stop{Kind: chat.PasskeyCredential, State: chat.StopRevoked, Name: f.Name})
		}
	}
	return list
}

// questions returns the questions that the flags haven't answered yet.
func (v *revocation) questions(ctx context.Context, s *cluster.Session) (list []keepQuestion) {
	atRisk := v.atRisk(ctx, s)
	if lines := describeCreated(ctx, s, atRisk, !v.setsPassword); len(lines) > 0 && !v.flags.Created {
		list = append(list, keepQuestion{lines,
			"Keep them? Answer y only if no one else had access, or they will be stopped.", &v.flags.Created})
	}
	for _, stop := range atRisk {
		if stop.Kind == chat.AddressCredential && !v.flags.Email {
			lines := []string{"The email address " + safe.Text(stop.Name) +
				" can reset your password, and another device may have added it. It will be removed."}
			list = append(list, keepQuestion{lines, "Keep this address? Answer y only if it is yours.", &v.flags.Email})
		}
	}
	return list
}

// describeCreated returns a heading and the list of what a revocation would stop, or nil if that is nothing.
func describeCreated(ctx context.Context, s *cluster.Session, atRisk []chat.Stop, keepsLinks bool) []string {
	var lines []string
	i := slices.IndexFunc(atRisk, func(stop chat.Stop) bool { return stop.Kind == chat.ScheduledCredential && !stop.Again })
	if i >= 0 {
		if items := describeScheduled(ctx, s); uint64(len(items)) == atRisk[i].Count { // all of them are at risk
			lines = items
			atRisk = slices.Delete(slices.Clone(atRisk), i, i+1)
		}
	}
	lines = append(lines, safeLines(departure.RevocableLines(atRisk, keepsLinks))...)
	if len(lines) == 0 {
		return nil
	}
	for i := range lines {
		lines[i] = "  " + lines[i]
	}
	return slices.Insert(lines, 0, "Anyone with access to your account could have created or copied these:")
}

func describeScheduled(ctx context.Context, s *cluster.Session) (lines []string) {
	items, _ := s.Scheduled(ctx) // the caller falls back to their number
	for _, one := range items {
		if one.Due != 0 && one.Kind != chat.StatusExpiry {
			item := render.ScheduledItem{Scheduled: one, Zone: format.Now().Location()}
			lines = append(lines, s.Painter().ScheduledLine(item, item.StateWord()))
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

// reviewAfterReset tells the user what their reset link has stopped, and what keeps working. Most users have only
// forgotten their password, so nothing else stops unless they say so.
func reviewAfterReset(ctx context.Context, s *cluster.Session, stopped *chat.StopList) error {
	if stopped != nil {
		noteAll(s, safeLines(departure.Effects(stopped, s.Profile.Device.Account, parleyCommandLine).Notes()))
	}
	v := revocation{flags: departure.KeepFlags{Email: true}, device: allOtherDevices}
	lines := describeCreated(ctx, s, v.atRisk(ctx, s), false)
	if len(lines) == 0 {
		return nil
	}
	if !s.CanAsk() {
		noteAll(s, lines)
		s.Note("if someone else had access, stop them with parley device end others --keep-email")
		return nil
	}
	stop, err := askYesOrNo(ctx, s, lines, "Stop them? Answer y if someone else may have had access.")
	if !stop {
		return err
	}
	r, err := v.job("", endDevices("", allOtherDevices))(ctx, s)
	noteAll(s, r.Notes)
	return cmp.Or(err, r.Failed)
}
