package verbs

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
)

// A webhook is paused when the user who knows its URL loses access to their account or to its private room.

func resumeHookCommand(a *app.App) *cobra.Command {
	cmd := hookJob(resumeHook).command(a, 1, 2)
	cmd.Long = `Resume a webhook that was paused when its owner lost access. Anyone who knows the
URL can post again, so we recommend parley hook take instead, which replaces the
URL.`
	return cmd
}

func resumeHook(room chat.Where, which string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		h, err := lookUpHook(ctx, s, room, which)
		if err != nil {
			return r, err
		}
		reply, err := s.SubmitAndWait(ctx, chat.ResumeProgram{ID: h.ID}, problem.Details{Room: room.Name})
		resumed := hookObject(h, "resumed")
		resumed.Pos = uint64(reply.Pos.Index)
		return cluster.CommittedResult(reply, resumed,
			safe.Text(fmt.Sprintf("Resumed the webhook %s in %s with its old URL.", h.Name, h.RoomName))), err
	}
}
