package verbs

import (
	"context"

	"github.com/spf13/cobra"

	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
)

// reading is what the flags of read say.
type reading struct {
	with  string
	since messageFlag
	limit int
	peek  bool
}

func readCommand(a *app.App) *cobra.Command {
	o := reading{since: messageFlag{allowsZero: true}}
	var unread bool
	cmd := &cobra.Command{
		Args: args(cobra.MaximumNArgs(1)),
		Long: `Show the messages that have not been printed yet and mark them as read on all
your devices (see parley unread). To read a single conversation, pass a user
(alice), a room ('#ops') or a group DM (ada,bob). Bots' unseen private replies
follow the messages.

With --since, the command shows the conversation's messages after that number,
even if they were printed before.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			if len(list) > 0 {
				o.with = format.Bare(list[0])
			}
			since := cmd.Flags().Changed("since")
			if since && (o.with == "" || unread) {
				return problem.Usage("--since requires a conversation and cannot be combined with --unread")
			}
			s, err := cluster.OpenLoggedIn(a, nil)
			if err != nil {
				return err
			}
			defer s.Close()
			if since {
				after, err := o.since.resolve(cmd.Context(), s, o.with, "")
				if err == nil {
					_, err = printHistory(cmd.Context(), s, replica.History{With: o.with, After: after}, o.limit)
				}
				return err
			}
			if err := readNew(cmd.Context(), s, o); err != nil {
				return err
			}
			return printUnseenPrivate(cmd.Context(), s, o.with, o.peek)
		},
	}
	cmd.Flags().BoolVar(&unread, "unread", false, "show messages that have not been printed yet (the default)")
	cmd.Flags().Var(&o.since, "since", "show messages after message `NUMBER` (or last)")
	cmd.Flags().IntVar(&o.limit, "limit", 0, "show at most `N` messages (0 for no limit)")
	cmd.Flags().BoolVar(&o.peek, "peek", false, "do not mark the messages as read")
	return cmd
}

// readNew brings the inbox up to the end that the feed has now, and shows what is unread.
func readNew(ctx context.Context, s *cluster.Session, o reading) error {
	r, err := s.OpenReaderSoon(ctx)
	if err != nil {
		return err
	}
	defer r.Close()
	if err := r.Receive(ctx); err != nil {
		return err
	}
	list, err := unreadEvents(ctx, s, r, o)
	if err != nil {
		return err
	}
	if len(list) == 0 && format.HasMembers(o.with) {
		return nothingNew(ctx, s, o.with)
	}
	for _, e := range event.WithoutSeenEdits(list) {
		if !e.Mine() || e.Kind == event.KindEdit && e.RemovedBy != "" {
			if err := showEvent(s, &e, false); err != nil {
				return err
			}
		}
	}
	if o.peek {
		return nil
	}
	s.Warn("could not mark these messages as read, so they will be printed again", r.Inbox.MarkShown(list...))
	s.Warn(notMarked, cluster.MoveMarks(ctx, s.Link, event.ReadMarks{}.With(list...)))
	s.Warn(notMarked, cluster.MoveThreadMarks(ctx, s.Link, event.ThreadMarks{}.With(list...)))
	return nil
}

// nothingNew says why read has nothing of a room, if that may surprise.
func nothingNew(ctx context.Context, s *cluster.Session, room string) error {
	list, err := listUnread(ctx, s, room)
	if err == nil && unreadFor(list[0]) > 0 {
		s.Note("No new messages on this device. To see %s, run parley unread --show '%s'.", format.Count(unreadFor(list[0]), "unread message"), room)
	}
	return err
}

// unreadEvents gives what o asks for, with one's own messages in between: they need not be shown, but
// count as such.
func unreadEvents(ctx context.Context, s *cluster.Session, r *cluster.Reader, o reading) ([]event.Event, error) {
	var names []string
	if o.with != "" {
		names, _ = spellings(ctx, s, o.with) // nothingNew says what is wrong with a room
	}
	list, earlier, err := r.Inbox.Unread(names...)
	if err != nil {
		return nil, err
	}
	n := 0
	for i := range list {
		if !list[i].Mine() {
			n++
		}
		if o.limit > 0 && n > o.limit {
			list = list[:i]
			break
		}
	}
	return list, r.Refresh(ctx, list[:min(earlier, len(list))])
}

// showEvent prints an event: data on stdout, what is to be known about it on stderr. Text may have to be a single line.
func showEvent(s *cluster.Session, e *event.Event, single bool) error {
	p := s.Painter()
	if news := p.Warning(e); news != "" && !s.Settings.JSON {
		s.Note("%s", news)
	}
	line := p.Line(e)
	if single {
		line = p.OneLine(e)
	}
	return s.Show(render.EventObject(e), line)
}
