package verbs

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/safe"
)

func mentionsCommand(a *app.App) *cobra.Command {
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `List the messages that mention you in rooms and group DMs, newest first. This
includes mentions of your name or your user groups, @channel, @everyone, @here
if you were online, and replies that quote you.`,
	}
	return withLimit(defaultSearchLimit, cmd, func(cmd *cobra.Command, _ []string, limit int) error {
		return runSingle(cmd.Context(), a, listMentions(limit))
	})
}

func handleMentionsLine(d *linemode.Dialogue, _ linemode.Call) []linemode.Action {
	return d.Run(listMentions(defaultSearchLimit))
}

func listMentions(limit int) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		// The rooms are needed only for a note. Fetch them first, so that the list includes every mention that they
		// count.
		rooms, _ := s.Conversations(ctx)
		list, err := s.ListMessages(ctx, replica.ListMessages{Kind: replica.Mentions}, limit, nil)
		for i := range list {
			// Every listed message counts as a mention, even if an edit has since removed the @here.
			list[i].Mention = true
		}
		if limit == 0 || len(list) < limit {
			r.Notes = unlistedMentions(s, rooms, list)
		}
		r.AddMessages(s.Painter(), list)
		if len(list)+len(r.Notes) == 0 {
			r.Notes = []string{"Nobody has mentioned you yet."}
		}
		return r, err
	}
}

// unlistedMentions returns a note for each room in which the servers count more unread mentions than the complete
// mention list contains.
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
				fmt.Sprintf("%s has %s from before the cluster kept this list; run %s",
					safe.Text(room.Name), format.Count(missing, "unread mention"), s.Complete("parley unread --show")))
		}
	}
	return notes
}

// confirmReach asks for confirmation before a message notifies everyone in a large room, or a user group that the
// sender may not intend. Scripts are never prompted.
func confirmReach(ctx context.Context, s *cluster.Session, to, body string) error {
	if !s.CanAsk() {
		return nil
	}
	if question := s.MentionQuestion(ctx, to, body, nil); question != "" {
		return s.Confirm(ctx, question)
	}
	return nil
}

// checkNames replaces typed names in body with account names, and warns about mentions that notify no one. Text from
// standard input is unchanged, because it is data. So is the text with --id, because every run must submit the same
// command.
func checkNames(ctx context.Context, s *cluster.Session, o sending, body string, isInput bool) string {
	var notes []string
	if !isInput && o.id == "" {
		body, notes = s.WithAccountNames(ctx, o.to, body, "")
	} else if !s.Settings.Quiet {
		notes = s.MentionNotes(ctx, o.to, body)
	}
	for _, line := range notes {
		s.Note("%s", line)
	}
	return body
}
