package verbs

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
)

// messageCommand creates a command whose arguments are CONV NUMBER.
func messageCommand(job func(messageRef) cluster.Job) func(*app.App) *cobra.Command {
	return func(a *app.App) *cobra.Command {
		return &cobra.Command{
			Args: args(cobra.ExactArgs(2)),
			RunE: func(cmd *cobra.Command, list []string) error {
				m, err := parseMessage(list)
				if err != nil {
					return err
				}
				return runSingle(cmd.Context(), a, job(m))
			},
		}
	}
}

func pin(m messageRef) cluster.Job   { return setPin(m, false) }
func unpin(m messageRef) cluster.Job { return setPin(m, true) }

// handlePinLine handles \pin and \unpin in line mode.
func handlePinLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	return runOnMessage(d, c, "", func(m messageRef, _ []string) cluster.Job { return setPin(m, c.Verb == "unpin") })
}

func setPin(m messageRef, remove bool) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		in, seq, err := m.find(ctx, s)
		if err != nil {
			return cluster.JobResult{}, err
		}
		reply, err := s.SubmitAndWait(ctx, chat.Pin{In: in, Seq: seq, Remove: remove},
			problem.Details{Name: in.Name, Seq: seq})
		receipt := render.ReceiptJSON{V: 1, T: "receipt", State: "pinned", Pos: uint64(reply.Pos.Index),
			Conv: format.Address(in.Name), Seq: seq}
		text := "Pinned message %d in %s."
		if remove {
			receipt.State = "unpinned"
			text = "Unpinned message %d in %s."
		}
		return cluster.CommittedResult(reply, receipt, fmt.Sprintf(text, seq, s.Painter().Address(in.Name))), err
	}
}

func pinsCommand(a *app.App) *cobra.Command {
	return withLimit(0, &cobra.Command{Args: args(cobra.ExactArgs(1))}, func(
		cmd *cobra.Command, list []string, limit int,
	) error {
		return runSingle(cmd.Context(), a, listPins(format.Bare(list[0]), limit))
	})
}

func handlePinsLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	name := cmp.Or(format.Bare(strings.TrimSpace(c.Rest)), d.Conversation())
	if name == "" {
		return d.Invalid(c.Line, noConversationHint)
	}
	return d.Run(listPins(name, 0))
}

func listPins(name string, limit int) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		if err := s.CheckAddress(ctx, name); err != nil {
			return r, err
		}
		list, err := s.ListMessages(ctx, replica.ListMessages{Kind: replica.Pins, In: chat.ParseWhere(name)},
			limit, nil)
		r.AddMessages(s.Painter(), list)
		if len(list) == 0 {
			r.Notes = []string{"There are no pinned messages."}
		}
		return r, err
	}
}

// withLimit adds a --limit flag with the given default to a command that prints a list.
func withLimit(
	usual int, cmd *cobra.Command, run func(cmd *cobra.Command, list []string, limit int) error,
) *cobra.Command {
	limit := cmd.Flags().Int("limit", usual, "show at most `N` messages (0 for no limit)")
	cmd.RunE = func(cmd *cobra.Command, list []string) error {
		if *limit < 0 {
			return problem.Usage("--limit must be 0 or more")
		}
		return run(cmd, list, *limit)
	}
	return cmd
}
