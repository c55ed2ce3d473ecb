package verbs

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/app"
	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/linemode"
	"parley/cmd/parley/internal/safe"
	"parley/core/chat"
	"parley/core/replica"
)

func mentionsCommand(a *app.App) *cobra.Command {
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `List the messages that mention you in rooms and group DMs, newest first. This
includes mentions of your name or your user groups, @channel, @everyone, @here
if you were online, and replies that quote you.`,
	}
	return withLimit(usualHits, cmd, func(cmd *cobra.Command, _ []string, limit int) error {
		return runSingle(cmd.Context(), a, listMentions(limit))
	})
}

func typedMentions(d *linemode.Dialogue, _ linemode.Call) []linemode.Action {
	return d.Run(listMentions(usualHits))
}

func listMentions(limit int) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		rooms, _ := s.Conversations(ctx) // only for a note. They come first, so that the list has what they count
		list, err := s.ListMessages(ctx, replica.ListMessages{Kind: replica.Mentions}, limit, nil)
		for i := range list {
			list[i].Mention = true // even if an edit has taken @here out
		}
		if limit == 0 || len(list) < limit {
			r.Notes = unlistedMentions(s, rooms, list)
		}
		r.AddMessages(s.Painter(), list)
		if len(list)+len(r.Notes) == 0 {
			r.Notes = []string{"nobody has mentioned you"}
		}
		return r, err
	}
}

// unlistedMentions names the rooms that count more unread mentions than the whole list has of them.
func unlistedMentions(s *cluster.Session, rooms []chat.Summary, list []event.Event) (notes []string) {
	for _, room := range rooms {
		missing := int(room.Mentions)
		for i := range list {
			if list[i].Conversation == room.ID && list[i].Seq > room.Read {
				missing--
			}
		}
		if missing > 0 {
			notes = append(notes,
				fmt.Sprintf("%s has %s that this list lacks; the list begins with the servers' upgrade to feature level 7. See %s",
					safe.Text(room.Name), format.Count(missing, "unread mention"), s.Complete("parley unread --show")))
		}
	}
	return notes
}

// confirmReach asks a person before a text notifies everybody in a large room, or a user group that may not be meant.
// A script is never asked.
func confirmReach(ctx context.Context, s *cluster.Session, to, body string) error {
	if !s.CanAsk() {
		return nil
	}
	if question := s.MentionQuestion(ctx, to, body, nil); question != "" {
		return s.Confirm(ctx, question)
	}
	return nil
}

// checkNames turns the names that a person has typed into those of accounts, and tells of those that reach nobody.
// With --id the text stays, because each run must give the same command.
func checkNames(ctx context.Context, s *cluster.Session, o sending, body string) string {
	var notes []string
	if s.CanAsk() && o.id == "" {
		body, notes = s.WithAccountNames(ctx, o.to, body, "")
	} else if s.Painter().People && !s.Settings.Quiet {
		notes = s.MentionNotes(ctx, o.to, body)
	}
	for _, line := range notes {
		s.Note("%s", line)
	}
	return body
}
