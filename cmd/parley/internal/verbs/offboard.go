package verbs

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/departure"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
)

type belongingsJSON struct {
	V int    `json:"v"`
	T string `json:"t"` // always "belongings"
	departure.BelongingsJSON
}

type offboardedJSON struct {
	render.AccountJSON
	Held uint64 `json:"held"` // number of bots' scheduled items now held for review
}

func offboardCommand(a *app.App) *cobra.Command {
	var o departure.Options
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: departure.Help,
		RunE: func(cmd *cobra.Command, list []string) error {
			name := strings.TrimPrefix(list[0], "@")
			if !format.ValidName(name) {
				return problem.Refusal(0, string(chat.BadName), problem.Details{Name: name}).Local()
			}
			if !o.DryRun {
				return runPlan(cmd.Context(), a, planOffboard(name, &o), cluster.Consent{Yes: o.Yes})
			}
			return runSingle(cmd.Context(), a, showOffboarding(name, &o))
		},
	}
	o.AddFlags(cmd.Flags(), "transfer rooms and webhooks to `NAME` (default: your account)")
	return cmd
}

// offboarding holds the information gathered before offboarding a user.
type offboarding struct {
	belongings *chat.Belongings
	cmd        chat.Offboard
	botHooks   departure.BotHooks
	reentry    departure.RejoinOptions
	// nameWarning warns that the user who inherits the rooms and webhooks has a name that was reused.
	nameWarning []string
}

func lookUpOffboarding(
	ctx context.Context, s *cluster.Session, name string, o *departure.Options,
) (*offboarding, error) {
	to := cmp.Or(o.To(), s.Profile.Device.Account)
	q := replica.ListBelongings{Name: name, To: strings.ToValidUTF8(to, "?")}
	reply, err := s.Query(ctx, q, problem.Details{Name: name})
	b, err := requireList(reply.Belongings, err)
	if err != nil {
		return nil, err
	}
	if b.UID == s.Profile.Device.UID {
		p := problem.Refusal(0, string(chat.Yourself), problem.Details{Name: name}).Local()
		p.Hint = "another administrator can do it. If you are the only one, appoint your successor first: parley user role NAME admin"
		return nil, p
	}
	cmd, err := o.Command(b)
	if err != nil {
		return nil, problem.Usage("%v", err)
	}
	policy, err := s.Policy(ctx)
	if err != nil {
		return nil, err
	}
	cmd.To = to
	cmd = departure.RefuseOwnAddress(b, cmd, policy.SignInPage != "")
	namesake, err := checkHandover(ctx, s, cmd)
	ofBots := departure.FindBotHooks(ctx, b, s.Belongings)
	return &offboarding{b, cmd, ofBots, findReentryRoutes(ctx, s, b), namesake}, err
}

func (f *offboarding) object() belongingsJSON {
	return belongingsJSON{1, "belongings", departure.Describe(f.belongings, f.cmd, f.botHooks, f.reentry)}
}

// lines returns the plan's lines followed by the related notes.
func (f *offboarding) lines(plan []string) []string {
	plan = slices.Concat(plan, departure.HoldNotes(f.belongings, f.cmd), departure.SuccessorNotes(f.belongings, f.cmd))
	return append(safeLines(append(plan, f.botHooks.Notes(f.cmd.Name, parleyCommandLine)...)), f.nameWarning...)
}

func showOffboarding(name string, o *departure.Options) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		f, err := lookUpOffboarding(ctx, s, name, o)
		if err != nil {
			return r, err
		}
		plan := departure.Plan(f.belongings, f.cmd)
		r.Add(f.object(), strings.Join(f.lines(plan), "\n"))
		r.Notes = safeLines(f.reentry.Notes(f.cmd.Name, o.EndInvites, parleyCommandLine))
		return r, nil
	}
}

func planOffboard(name string, o *departure.Options) cluster.Planner {
	return func(ctx context.Context, s *cluster.Session) (cluster.Plan, error) {
		f, err := lookUpOffboarding(ctx, s, name, o)
		if err != nil {
			return cluster.Plan{}, err
		}
		if o.EndInvites && f.reentry.Unknown {
			return cluster.Plan{}, &problem.Error{
				Exit: exit.Refused, Text: "the open invites could not be listed: nothing was changed",
				Hint: "try again",
			}
		}
		back := safeLines(f.reentry.Notes(f.cmd.Name, o.EndInvites, parleyCommandLine))
		plan := departure.Plan(f.belongings, f.cmd)
		return cluster.Plan{Warning: append(f.lines(plan), back...), Object: f.object(),
			Question: "Offboard " + safe.Text(f.cmd.Name) + "?", Do: f.job(o.EndInvites)}, nil
	}
}

// checkHandover validates the user who will inherit the departing user's rooms and webhooks, before the confirmation
// prompt. It returns a warning if that user's name was reused.
func checkHandover(ctx context.Context, s *cluster.Session, cmd chat.Offboard) (warning []string, _ error) {
	d := problem.Details{Name: cmd.To}
	if !format.ValidName(cmd.To) {
		return nil, problem.Refusal(0, string(chat.BadName), d).Local()
	}
	page, err := directoryPage(ctx, s, replica.ListPeople{Only: cmd.To})
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(page.List, func(p chat.Person) bool {
		return p.UID != cmd.UID && !p.Guest && !p.Bot && !p.Suspended
	}) {
		return nil, problem.Refusal(0, string(chat.BadHandover), d).Local()
	}
	return warningLines(s.Painter().ReusedNameWarning(cmd.To, lookUpBriefly(ctx, s, cmd.To).Namesake)), nil
}

func (f *offboarding) job(endInvites bool) cluster.Job {
	before := f.belongings
	cmd := f.cmd
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		reply, err := s.SubmitAndWait(ctx, cmd, problem.Details{Name: cmd.Name})
		if err != nil {
			return cluster.JobResult{}, err
		}
		account := render.AccountJSON{V: 1, T: "account", Name: cmd.Name, UID: uint64(cmd.UID), State: "offboarded"}
		r := cluster.CommittedResult(reply, offboardedJSON{account, reply.Result.Discarded}, "Offboarded "+safe.Text(cmd.Name)+".")
		if endInvites {
			r.Failed = revokeInvites(ctx, s, f.reentry.Invites)
		}
		var notes []string
		if cmd.KeepTokens {
			notes = append(notes, f.botHooks.Notes(cmd.Name, parleyCommandLine)...)
		}
		if held := reply.Result.Discarded; held > 0 {
			notes = append(notes, departure.HeldNote(held))
		}
		r.Notes = safeLines(append(departure.ManualSteps(before, s.Belongings(ctx, cmd.Name), cmd, parleyCommandLine), notes...))
		if r.Stopped == nil {
			return withEffects(s, r, departure.OffboardingEffects(before, cmd, parleyCommandLine)), nil
		}
		return withStopped(ctx, s, r, cmd.Name), nil
	}
}

func revokeInvites(ctx context.Context, s *cluster.Session, list []chat.OpenInvite) error {
	for _, v := range list {
		if _, err := s.SubmitAndWait(ctx, chat.RevokeInvite{Hash: v.Hash}, problem.Details{}); err != nil {
			s.Note("the account is offboarded, but some invites may still be open: repeat the command")
			return err
		}
	}
	return nil
}

func findReentryRoutes(ctx context.Context, s *cluster.Session, b *chat.Belongings) departure.RejoinOptions {
	ctx, cancel := s.Briefly(ctx)
	defer cancel()
	invites, _ := s.Link.Ask(ctx, replica.ListInvites{}, false)
	settings, _ := s.Link.Ask(ctx, replica.ListSettings{}, false)
	if invites.Invites == nil || settings.Settings == nil {
		return departure.RejoinOptions{Unknown: true}
	}
	return departure.FindRejoinOptions(b, invites.Invites.Open, settings.Settings.Settings)
}

// consequences describes what a change to an account, such as demoting or deleting it, will do to what it owns. Call it
// before the change.
func consequences(ctx context.Context, s *cluster.Session, name string, change departure.AccessChange) []string {
	return consequencesFor(ctx, s, s.Belongings(ctx, name), change)
}

func consequencesFor(ctx context.Context, s *cluster.Session, b *chat.Belongings, change departure.AccessChange) []string {
	notes := departure.Consequences(b, change, parleyCommandLine)
	if b != nil && change != departure.Demotion && b.UID != s.Profile.Device.UID {
		notes = append(notes, findReentryRoutes(ctx, s, b).Notes(b.Name, false, parleyCommandLine)...)
	}
	return safeLines(notes)
}

// warnOfOwnDeletion returns the warnings shown before the user confirms deleting their own account.
func warnOfOwnDeletion(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
	return cluster.JobResult{Notes: consequences(ctx, s, s.Profile.Device.Account, departure.Deletion)}, nil
}

func parleyCommandLine(words string) string { return "parley " + words }

func safeLines(lines []string) []string { return warningLines(strings.Join(lines, "\n")) }
