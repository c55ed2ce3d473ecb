package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

// Scheduled fetches the account's scheduled messages and reminders. Those that need the user's action come first,
// followed by the rest in order of due time.
func (s *Session) Scheduled(ctx context.Context) (all []chat.Scheduled, _ error) {
	for q := (replica.ListScheduled{}); ; q.After = all[len(all)-1].ID {
		page, err := s.scheduledPage(ctx, q, problem.Details{})
		if err != nil {
			return nil, err
		}
		all = append(all, page.List...)
		if !page.More || len(page.List) == 0 {
			break
		}
	}
	rank := map[chat.ScheduledState]int{chat.Failed: -2, chat.Held: -2, chat.Reminded: -1}
	slices.SortStableFunc(all, func(a, b chat.Scheduled) int {
		return cmp.Or(rank[a.State]-rank[b.State], cmp.Compare(cmp.Or(a.Due, a.LastDue), cmp.Or(b.Due, b.LastDue)))
	})
	return all, nil
}

// ScheduledItem fetches one scheduled message or reminder. It fails with E_GONE if the item does not exist.
func (s *Session) ScheduledItem(ctx context.Context, id chat.ScheduledID) (chat.Scheduled, error) {
	page, err := s.scheduledPage(ctx, replica.ListScheduled{After: id - 1, Limit: 1}, problem.Details{})
	if err != nil {
		return chat.Scheduled{}, err
	}
	if len(page.List) == 0 || page.List[0].ID != id {
		return chat.Scheduled{}, problem.NoScheduledItem(id)
	}
	return page.List[0], nil
}

func (s *Session) scheduledPage(ctx context.Context, q replica.Query, d problem.Details) (*replica.ScheduledList, error) {
	reply, err := s.Query(ctx, q, d)
	if err == nil && reply.Scheduled == nil {
		err = &problem.Error{Exit: exit.Protocol, Text: "the server's response is incomplete; try again"}
	}
	return reply.Scheduled, err
}

// ScheduledLine returns the output line that describes the state of a scheduled message or reminder after a command.
func (s *Session) ScheduledLine(item render.ScheduledItem, state string, reply replica.Reply) JobLine {
	object := item.Object(state)
	object.Pos = uint64(reply.Pos.Index)
	object.Brief = item.Brief(state)
	if reply.Result.Conversation != 0 {
		object.Seq = reply.Result.Seq
	}
	return JobLine{object, s.Painter().ScheduledLine(item, state)}
}

// NewlyScheduled returns the output line for a Schedule command that the cluster has accepted.
func (s *Session) NewlyScheduled(
	c chat.Schedule, reply replica.Reply, zone *time.Location, files ...event.File,
) JobLine {
	item := render.ScheduledOf(c, chat.ScheduledID(reply.Result.Seq), zone, files)
	return s.ScheduledLine(item, item.StateWord(), reply)
}

// ShowLine prints the output line of a committed command.
func (s *Session) ShowLine(line JobLine) {
	if s.Settings.JSON || !s.Settings.Quiet {
		s.ShowDone(line.Object, line.Text)
	}
}

// ReportScheduled handles the client's notification about a Schedule command that an earlier process left in the outbox.
// It prints the outcome, because the due time may have passed in the meantime, and reports whether it handled the
// notification.
func (s *Session) ReportScheduled(n client.Note) (told bool) {
	c, isSchedule := n.Command.(chat.Schedule)
	if n.Kind != client.Settled || n.Reply == nil || !isSchedule {
		return false
	}
	what := safe.Text(render.Describe(c))
	switch err := problem.OfOutcome(client.Outcome{Reply: *n.Reply}, render.DetailsOf(c)); {
	case err == nil:
		s.Note("an earlier command has now been confirmed: %s has the ID %d", what, n.Reply.Result.Seq)
	case problem.HasCode(err, string(session.Window), string(session.SeqReused)):
		// The outcome is unknown, which the caller reports as for any other command.
		return false
	case !problem.HasCode(err, "E_VOIDED"):
		s.Warn("an earlier command ("+what+"  "+safe.Text(c.Body)+")", err)
	}
	return true
}
