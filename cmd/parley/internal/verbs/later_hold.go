package verbs

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/internal/overview"
	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/exit"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/render"
	"parley/cmd/parley/internal/when"
	"parley/core/chat"
)

// This file holds (suspends) an account's scheduled messages and reminders until the user has reviewed them, and
// resumes them. An empty account name means the user's own account.

type heldJSON struct {
	V    int    `json:"v"`
	T    string `json:"t"` // always "hold"
	Name string `json:"name"`
	Held uint64 `json:"held"`
}

func laterHoldCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.RangeArgs(0, 1)),
		Long: `Hold all your scheduled messages and reminders, so that none is sent until you
resume, move or send it. Administrators can pass another user or a bot as NAME.

Use this if someone else had access to the account. Revoke that access first, or
pass --hold-scheduled to the command that does. This requires feature level 11.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			return runSingle(cmd.Context(), a, holdScheduledFor(list))
		},
	}
}

func holdScheduledFor(words []string) cluster.Job {
	if len(words) == 0 {
		return holdScheduled("")
	}
	return withUserName(words[0], holdScheduled)
}

func holdScheduled(name string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		reply, err := s.Decide(ctx, chat.HoldScheduled{Name: name}, problem.Details{Name: name})
		held := heldJSON{1, "hold", cmp.Or(name, s.Profile.Device.Account), reply.Result.Discarded}
		return cluster.Decided(reply, held, overview.Held(held.Name, held.Held)), err
	}
}

// holdOption is the --hold-scheduled flag of a command that revokes access to an account. The flag also suspends the
// account's scheduled messages, which an intruder may have written.
type holdOption struct {
	on          bool
	interactive bool // in line mode or parley tui

	// keepsDevices is true if the command leaves other devices signed in unless the flag is set, so an intruder would
	// keep access.
	keepsDevices bool
}

func (h *holdOption) addTo(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().BoolVar(&h.on, overview.HoldFlag, false, overview.HoldUsage)
	return cmd
}

// cutHoldFlag removes --hold-scheduled from a line-mode command and returns the other words.
func cutHoldFlag(line string) ([]string, holdOption) {
	words, on := cutFlag(strings.Fields(line), "--"+overview.HoldFlag)
	return words, holdOption{on: on, interactive: true}
}

// wrap extends a job that revokes access to an account so that it then holds the account's scheduled messages for
// review, or suggests doing so.
func (h holdOption) wrap(name string, revoke cluster.Job) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		r, err := revoke(ctx, s)
		if err != nil && !(h.on && isOutcomeUnknown(err)) {
			return r, err
		}
		if err != nil {
			r = cluster.JobResult{Failed: err}
		}
		notes, err := h.holdOrOffer(ctx, s, strings.TrimPrefix(name, "@"), r.Failed)
		r.Notes = append(r.Notes, notes...)
		r.Failed = err
		return r, nil
	}
}

// finish holds the account's scheduled messages for review, or suggests doing so, after a revocation that printed its
// own result. revoked is the revocation's error.
func (h holdOption) finish(ctx context.Context, s *cluster.Session, name string, revoked error) error {
	notes, err := h.holdOrOffer(ctx, s, name, revoked)
	noteAll(s, notes)
	return err
}

// holdOrOffer holds the account's scheduled items after a revocation, or suggests doing so if the flag is not set.
// revoked is the revocation's error.
func (h holdOption) holdOrOffer(
	ctx context.Context, s *cluster.Session, name string, revoked error,
) (notes []string, _ error) {
	command := strings.TrimSpace("parley later hold " + name)
	if h.interactive {
		command = strings.Replace(command, "parley ", `\`, 1)
	}
	switch {
	case h.on && isOutcomeUnknown(revoked):
		return []string{"nothing is held yet. Once this change is confirmed, run: " + command}, revoked
	case revoked != nil:
		return nil, revoked
	case !h.on && h.keepsDevices:
		return s.OfferHold(ctx, name, "parley device end others --"+overview.HoldFlag), nil
	case !h.on:
		return s.OfferHold(ctx, name, command), nil
	}
	r, err := holdScheduled(name)(ctx, s)
	if err != nil {
		return []string{"access is revoked, but scheduled messages may still be sent. To retry the hold: " + command},
			err
	}
	return []string{r.Lines[0].Text}, nil
}

func resumeScheduled(
	_ context.Context, _ *cluster.Session, item *render.Scheduled, _ typedTime,
) (chat.Command, string, error) {
	if !item.IsInReview() {
		return nil, "", &problem.Error{Exit: exit.Data, Text: "that item is not held for review",
			Hint: "run parley later to see its state"}
	}
	due, err := resumeTime(item)
	if err != nil {
		return nil, "", err
	}
	setDue(item, due)
	return chat.ChangeScheduled{ID: item.ID, Parts: chat.ScheduledTime, Due: item.Due, Repeat: item.Repeat},
		item.StateWord(), nil
}

// resumeTime returns the original due time of a scheduled message or reminder that is held for review. If that has
// passed, a recurring reminder continues with its next occurrence.
func resumeTime(item *render.Scheduled) (when.Time, error) {
	switch due := time.UnixMilli(item.LastDue); {
	case due.After(time.Now()):
		return when.Time{At: due}, nil
	case item.Repeats():
		return nextOccurrence(item)
	}
	return when.Time{}, badTime("its scheduled time has passed",
		fmt.Sprintf("choose a new time with parley later move %d TIME", item.ID))
}
