package cluster

import (
	"context"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/problem"
)

// RoomReminders fetches the recurring reminders of one room or, if room is empty, of all rooms that the account
// manages. Each Body is the current text of the reminder's last posted message, or empty if that message is deleted or
// unreadable.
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

// RoomReminder fetches one room reminder and reports whether it exists.
func (s *Session) RoomReminder(ctx context.Context, id chat.ScheduledID) (_ chat.Scheduled, found bool, _ error) {
	page, err := s.roomReminderPage(ctx, replica.ListRoomReminders{After: id - 1, Limit: 1})
	if err != nil || len(page.List) == 0 || page.List[0].ID != id {
		return chat.Scheduled{}, false, err
	}
	return page.List[0], true, nil
}

func (s *Session) roomReminderPage(ctx context.Context, q replica.ListRoomReminders) (*replica.ScheduledList, error) {
	page, err := s.scheduledPage(ctx, q, problem.Details{Name: q.Room.Name})
	if err != nil {
		return nil, err
	}
	return page, RunConcurrently(len(page.List), func(i int) error {
		item := &page.List[i]
		if item.SentSeq == 0 {
			return nil
		}
		posted, err := s.Message(ctx, event.MessageID{Conversation: item.SentIn, Seq: item.SentSeq})
		item.Body = strings.TrimPrefix(posted.Body, "Reminder: ")
		return err
	})
}
