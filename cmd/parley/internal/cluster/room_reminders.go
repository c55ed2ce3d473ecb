package cluster

import (
	"context"
	"strings"

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/problem"
	"parley/core/chat"
	"parley/core/replica"
)

// RoomReminders reads the recurring reminders of the rooms that the account manages, or of one room. Their Body is the
// current text of the last message that they have posted, and empty if that is deleted or the account cannot read it.
func (s *Session) RoomReminders(ctx context.Context, room string) (all []chat.Scheduled, _ error) {
	for q := (replica.ListRoomReminders{Room: chat.Where{Name: room}}); ; q.After = all[len(all)-1].ID {
		page, err := s.roomReminderPage(ctx, q)
		if err != nil {
			return nil, err
		}
		all = append(all, page.List...)
		if !page.More || len(page.List) == 0 {
			return all, nil
		}
	}
}

// RoomReminder reads one of them, and reports whether it exists. On servers below feature level 11 it never does.
func (s *Session) RoomReminder(ctx context.Context, id chat.ScheduledID) (_ chat.Scheduled, found bool, _ error) {
	page, err := s.roomReminderPage(ctx, replica.ListRoomReminders{After: id - 1, Limit: 1})
	switch {
	case problem.HasCode(err, string(replica.OlderServer)):
		return chat.Scheduled{}, false, nil
	case err != nil || len(page.List) == 0 || page.List[0].ID != id:
		return chat.Scheduled{}, false, err
	}
	return page.List[0], true, nil
}

func (s *Session) roomReminderPage(ctx context.Context, q replica.ListRoomReminders) (*replica.ScheduledList, error) {
	page, err := s.scheduledPage(ctx, q, problem.Details{Name: q.Room.Name})
	if err != nil {
		return nil, err
	}
	return page, Together(len(page.List), func(i int) error {
		item := &page.List[i]
		if item.SentSeq == 0 {
			return nil
		}
		posted, err := s.Message(ctx, event.MessageID{Conversation: item.SentIn, Seq: item.SentSeq})
		item.Body = strings.TrimPrefix(posted.Body, "Reminder: ")
		return err
	})
}
