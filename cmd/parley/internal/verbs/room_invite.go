package verbs

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
)

// Several users are added one by one, each with its own confirmation. The first failure stops the rest, so that a room
// name that was typed without its # never adds the following users to the current room.

func (v roomVerb) inviteCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.MinimumNArgs(2)),
		// The output must be the same whether or not the user has blocked the caller, so only the help mentions blocks.
		Long: `Add users to a room you belong to. Separate the names with spaces or commas. If
one user cannot be added, the command stops there.

A user who has blocked you is not added, and the command does not tell you so.
Run parley room members ROOM to see who is in the room.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			names, err := parseInvitees(list[1:])
			for ; err == nil && len(names) > 0; names = names[1:] {
				err = v.run(cmd.Context(), a, format.Room(list[0]), names[:1], false, cluster.Consent{})
				err = withSkipped(err, names[1:])
			}
			return err
		},
	}
}

// handleInviteLine handles \invite [#ROOM] NAME….
func (v roomVerb) handleInviteLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	words := strings.Fields(c.Rest)
	room := d.Conversation()
	isBareRoom := len(words) > 1 && !chat.IsRoom(room) && !strings.HasPrefix(words[0], "@")
	if isBareRoom || (len(words) > 0 && chat.IsRoom(words[0])) {
		room = format.Room(words[0])
		words = words[1:]
	}
	if !chat.IsRoom(room) || len(words) == 0 {
		return d.Invalid(c.Line, `usage: \invite #ROOM`+v.arguments)
	}
	names, err := parseInvitees(words)
	if err != nil {
		return d.Refuse(err)
	}
	return v.inviteEach(d, room, names)
}

func (v roomVerb) inviteEach(d *linemode.Dialogue, room string, names []string) []linemode.Action {
	if len(names) == 0 {
		return nil
	}
	do, err := v.job(room, names[:1], false)
	if err != nil {
		return d.Refuse(err)
	}
	job := func(meant cluster.Person) cluster.Job {
		return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
			r, err := do(meant)(ctx, s)
			return r, withSkipped(err, names[1:])
		}
	}
	name, question := v.grantee(names)
	return d.RunFor(name, question, v.warning(room, name), job, func(d *linemode.Dialogue) []linemode.Action {
		return v.inviteEach(d, room, names[1:])
	})
}

// parseInvitees returns the distinct account names in words, which may be separated by commas and start with @.
func parseInvitees(words []string) (names []string, _ error) {
	for _, word := range strings.Fields(strings.ReplaceAll(strings.Join(words, " "), ",", " ")) {
		name := strings.TrimPrefix(word, "@")
		if !format.ValidName(name) {
			return nil, problem.Refusal(0, string(chat.BadName), problem.Details{Name: name}).Local()
		}
		if !slices.ContainsFunc(names, func(other string) bool { return format.SameName(other, name) }) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil, problem.Refusal(0, string(chat.BadName), problem.Details{Name: strings.Join(words, " ")}).Local()
	}
	return names, nil
}

// withSkipped adds the users who were not added because of err to its message.
func withSkipped(err error, names []string) error {
	if err == nil || len(names) == 0 {
		return err
	}
	p := *problem.From(err)
	p.Text += "; also not added: " + strings.Join(names, ", ")
	return errors.Join(&p, err)
}
