package verbs

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/cmd/parley/internal/tui"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
)

// tuiVerbs is LineMode. It is assigned in init to avoid an initialisation cycle through the command table.
var tuiVerbs func() linemode.Verbs

func init() { tuiVerbs = LineMode }

func tuiCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `Open the full-screen terminal UI, which has a sidebar, a conversation and a
thread pane. CONV is the conversation to open first: alice, '#ops' or ada,bob.
You are prompted to sign in if necessary.

The bottom line shows the main keyboard shortcuts, and F1 lists them all. Line
mode commands also work: type /help to see them. Ctrl+Q quits without signing
you out. Mentions and DMs ring the terminal bell unless you change --notify.

To customise shortcuts, add lines such as "go-to = alt+k" to
~/.config/parley/tui-keys. F1 shows the action names.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			first := format.Bare(strings.Join(list, ""))
			if err := tui.Check(a, first); err != nil {
				return err
			}
			s, err := openOrLogIn(cmd.Context(), a)
			if err != nil {
				return err
			}
			return tui.Run(cmd.Context(), s, first, withConfirmations(tuiVerbs()), tuiJobs())
		},
	}
}

const passwordTries = 3

// openOrLogIn opens the profile, first signing in as "parley login" would if necessary.
func openOrLogIn(ctx context.Context, a *app.App) (*cluster.Session, error) {
	s, err := cluster.Open(a)
	if err != nil {
		return nil, err
	}
	if d := s.Profile.Device; d.Known() && !d.Over {
		return s, s.ConfirmKey(ctx, cluster.Login{Name: d.Account}, "")
	}
	a.Note("Sign in to Parley.\nNo account yet? Press Ctrl+C and run parley join or parley signup NAME.")
	name, err := a.Prompt(ctx, "Name: ")
	if err != nil {
		return nil, err
	}
	login := loginCommand(a)
	login.SetContext(ctx)
	err = login.RunE(login, []string{name})
	for tries := 1; tries < passwordTries && problem.HasCode(err, "E_BAD_PASSWORD"); tries++ {
		a.Note("%s; try again", safe.Text(problem.From(err).Text))
		err = login.RunE(login, []string{name})
	}
	if err != nil {
		return nil, err
	}
	return cluster.Open(a)
}

func tuiJobs() tui.Jobs {
	return tui.Jobs{
		Zone: localZone,
		Edit: func(in string, seq uint64, body string) cluster.Job {
			return editOrDelete(messageRef{name: in, seq: seq}, body)
		},
		React: func(in string, seq uint64, emoji string, remove bool) cluster.Job {
			return react(messageRef{name: in, seq: seq}, emoji, remove)
		},
		Search: func(ctx context.Context, s *cluster.Session, text string, before uint64, limit int) (tui.SearchResult, error) {
			request := searchRequest{text: text, limit: limit, mayStop: true, before: before}
			found, err := request.run(ctx, s)
			return tui.SearchResult{Hits: found.hits, Query: found.query, Advice: request.advice(),
				StoppedAt: found.stoppedAt, Building: found.building}, err
		},
	}
}
