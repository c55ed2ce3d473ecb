package verbs

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/text/when"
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

Commands that revoke access, such as parley passwd, do this automatically.`,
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
		reply, err := s.SubmitAndWait(ctx, chat.HoldScheduled{Name: name}, problem.Details{Name: name})
		held := heldJSON{1, "hold", cmp.Or(name, s.Profile.Device.Account), reply.Result.Discarded}
		return cluster.CommittedResult(reply, held, overview.HeldMessage(held.Name, held.Held)), err
	}
}

func resumeScheduled(
	_ context.Context, _ *cluster.Session, item *render.ScheduledItem, _ typedTime,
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
func resumeTime(item *render.ScheduledItem) (when.Time, error) {
	switch due := time.UnixMilli(item.LastDue); {
	case due.After(time.Now()):
		return when.Time{At: due}, nil
	case item.Repeats():
		return nextOccurrence(item)
	}
	return when.Time{}, badTime("its scheduled time has passed",
		fmt.Sprintf("choose a new time with parley later move %d TIME", item.ID))
}
