package verbs

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/departure"
	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/problem"
	"parley/cmd/parley/internal/render"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
	"parley/core/replica"
)

type belongingsJSON struct {
	V int    `json:"v"`
	T string `json:"t"` // belongings
	departure.Listed
}

func offboardCommand(a *app.App) *cobra.Command {
	var o departure.Options
	cmd := &cobra.Command{
		Args:    args(cobra.ExactArgs(1)),
		Long:    departure.Help,
		Example: "  parley user offboard lea --dry-run\n  parley user offboard lea --to anna",
		RunE: func(cmd *cobra.Command, list []string) error {
			name := strings.TrimPrefix(list[0], "@")
			if !format.ValidName(name) {
				return problem.Refusal(0, string(chat.BadName), problem.Details{Name: name}).Local()
			}
			if !o.DryRun {
				return runPlan(cmd.Context(), a, planOffboard(name, &o), cluster.Consent{Yes: o.Yes})
			}
			return runSingle(cmd.Context(), a, func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
				p, err := planOffboard(name, &o)(ctx, s)
				r.Add(p.Object, strings.Join(p.Warning, "\n"))
				return r, err
			})
		},
	}
	o.AddFlags(cmd.Flags(), "hand rooms and webhooks to `NAME`; without it, to you")
	return cmd
}

func planOffboard(name string, o *departure.Options) cluster.Planner {
	return func(ctx context.Context, s *cluster.Session) (cluster.Plan, error) {
		b, err := askBelongings(ctx, s, name)
		if err != nil {
			return cluster.Plan{}, err
		}
		if b.UID == s.Profile.Device.UID {
			p := problem.Refusal(0, string(chat.Yourself), problem.Details{Name: name}).Local()
			p.Hint = "another administrator can do it. If you are the only one, appoint your successor first: parley user role NAME admin"
			return cluster.Plan{}, p
		}
		cmd := o.Command(b)
		cmd.To = cmp.Or(cmd.To, s.Profile.Device.Account)
		warning, err := checkHandover(ctx, s, cmd)
		ofBots := departure.FindBotHooks(ctx, b, func(ctx context.Context, bot string) *chat.Belongings { return tryBelongings(ctx, s, bot) })
		notes := ofBots.Notes(b.Name, ownCommand)
		plan := safeLines(append(departure.Plan(b, cmd), notes...))
		return cluster.Plan{Warning: append(plan, warning...), Object: belongingsJSON{1, "belongings", departure.Describe(b, ofBots)},
			Question: "Offboard " + safe.Text(b.Name) + "?", Do: offboard(b, cmd, notes)}, err
	}
}

// checkHandover looks at who is to take over, before anybody is asked. It warns of a namesake.
func checkHandover(ctx context.Context, s *cluster.Session, cmd chat.Offboard) (warning []string, _ error) {
	d := problem.Details{Name: cmd.To}
	if !format.ValidName(cmd.To) {
		return nil, problem.Refusal(0, string(chat.BadName), d).Local()
	}
	page, err := directoryPage(ctx, s, replica.ListPeople{Only: cmd.To})
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(page.List, func(p chat.Person) bool { return p.UID != cmd.UID && !p.Guest && !p.Bot && !p.Suspended }) {
		return nil, problem.Refusal(0, string(chat.BadHandover), d).Local()
	}
	return warningLines(s.Painter().Recreated(cmd.To, lookUpBriefly(ctx, s, cmd.To).Namesake)), nil
}

func offboard(before *chat.Belongings, cmd chat.Offboard, notes []string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		reply, err := s.Decide(ctx, cmd, problem.Details{Name: cmd.Name})
		if err != nil {
			return cluster.JobResult{}, err
		}
		r := cluster.Decided(reply, render.AccountJSON{V: 1, T: "account", Name: cmd.Name, UID: uint64(cmd.UID), State: "offboarded"}, safe.Text(cmd.Name)+" is offboarded.")
		r.Notes = safeLines(append(departure.ToDo(before, tryBelongings(ctx, s, cmd.Name), cmd, ownCommand), notes...))
		return r, nil
	}
}

func askBelongings(ctx context.Context, s *cluster.Session, name string) (*chat.Belongings, error) {
	reply, err := s.Query(ctx, replica.ListBelongings{Name: name}, problem.Details{Name: name})
	return listOf(reply.Belongings, err)
}

// tryBelongings gives nil if no answer comes soon, or the server is older. It is for notes, on which no change must depend.
func tryBelongings(ctx context.Context, s *cluster.Session, name string) *chat.Belongings {
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	reply, _ := s.Link.Ask(ctx, replica.ListBelongings{Name: name}, false)
	return reply.Belongings
}

// consequences describes what a change will do to an account's belongings. Call it before the change.
func consequences(ctx context.Context, s *cluster.Session, name string, change departure.Change) []string {
	return safeLines(departure.Consequences(tryBelongings(ctx, s, name), change, ownCommand))
}

// warnOfOwnDeletion comes before the question whether to delete one's account.
func warnOfOwnDeletion(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
	return cluster.JobResult{Notes: consequences(ctx, s, s.Profile.Device.Account, departure.Deletion)}, nil
}

func ownCommand(words string) string { return "parley " + words }

func safeLines(lines []string) []string { return warningLines(strings.Join(lines, "\n")) }
