package verbs

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/botsetup"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
)

func createBotCommand(a *app.App) *cobra.Command {
	var cmd *cobra.Command
	var manifest string
	cmd = botCommand(func(name string) cluster.Job {
		if cmd.Flags().Changed("manifest") {
			return createBotFrom(name, manifest)
		}
		return createBot(name)
	}, `Create a bot account and print its token, which the bot uses instead of a
password. The token is a secret and is shown only once. A new bot is not in any
room and reads only its own rooms, so add it with parley room invite ROOM NAME.

`+botsetup.ManifestHelp+`

If the command exits with code 75, the token is still printed, and works once
parley outbox retry succeeds.`)(a)
	cmd.Flags().StringVar(&manifest, "manifest", "", botsetup.ManifestFlagHelp)
	return cmd
}

// createBotFrom creates a bot with the events and commands of a Slack app manifest. It checks what it can beforehand,
// and prints the token even if a later step fails.
func createBotFrom(name, path string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		manifest, err := botsetup.ReadManifest(path)
		if errors.As(err, new(*fs.PathError)) {
			return r, &problem.Error{Exit: exit.NoInput, Text: err.Error()}
		} else if err != nil {
			return r, &problem.Error{Exit: exit.Data, Text: err.Error()}
		}
		registered, err := querySlash(ctx, s)
		if err != nil {
			return r, err
		}
		if err := manifest.CheckAgainst(registered); err != nil {
			return r, &problem.Error{Exit: exit.Refused, Text: err.Error(),
				Hint: "change the manifest, or remove a command with parley bot command remove /COMMAND"}
		}
		if r, err = createBot(name)(ctx, s); err != nil {
			return r, err
		}
		if r.Failed != nil {
			r.Notes = append(r.Notes, "The manifest was not applied. Once the bot exists, set it up with bot set and bot command add.")
			return r, nil
		}
		done, err := manifest.Apply(name, func(c chat.Command) error {
			_, err := s.SubmitAndWait(ctx, c, problem.Details{Name: name, Bot: true})
			return err
		})
		r.Notes = slices.Concat(r.Notes, done, manifest.Notes)
		for _, c := range manifest.Commands {
			r.Notes = append(r.Notes, builtInNotes(c.Name)...)
		}
		if err != nil {
			r.Failed = &problem.Error{Exit: problem.From(err).Exit, Text: err.Error()}
		}
		return r, nil
	}
}
