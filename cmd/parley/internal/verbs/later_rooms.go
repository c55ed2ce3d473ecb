package verbs

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/textinput"
	"parley/internal/text/when"
)

// This file manages the recurring reminders that belong to a room, and skips occurrences. An item has an Author only if
// it came from a room's list of reminders.

const roomsHelp = `

A recurring reminder belongs to its room once it has posted there. With --rooms,
list those of all the rooms you manage, or only those of ROOM. You see the text
that was last posted, and can use later skip, later cancel and later take. The
author is notified.`

const takeHelp = `Take over a recurring reminder from parley later --rooms. It keeps its schedule,
gets a new ID and posts in your name. Without TEXT, it keeps the text that was
last posted. Its author is notified.`

// listRoomReminders returns the job for "later --rooms". words is empty or holds one room.
func listRoomReminders(words []string, at typedTime) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		zone, err := at.location(s)
		if err != nil && at.zone != "" {
			return r, err
		}
		room := ""
		if len(words) > 0 {
			room = "#" + strings.TrimPrefix(words[0], "#")
		}
		list, err := s.RoomReminders(ctx, room)
		for _, one := range list {
			item := render.ScheduledItem{Scheduled: one, Zone: zone}
			r.Add(item.Object(item.StateWord()), s.Painter().ScheduledLine(item, item.StateWord()))
		}
		if len(list) == 0 && err == nil {
			r.Notes = []string{"No recurring reminders have been posted in the rooms that you manage."}
		}
		return r, err
	}
}

// findOwnOrRoomReminder looks up an ID among the account's scheduled messages and reminders, and then among the
// reminders of the rooms that the account manages.
func findOwnOrRoomReminder(ctx context.Context, s *cluster.Session, word string) (chat.Scheduled, error) {
	own, missing := findScheduled(ctx, s, word)
	id, _ := strconv.ParseUint(word, 10, 63)
	if id == 0 || !problem.HasCode(missing, string(chat.Gone)) {
		return own, missing
	}
	item, found, err := s.RoomReminder(ctx, chat.ScheduledID(id))
	if !found {
		return item, cmp.Or(err, missing)
	}
	return item, nil
}

// requireAuthor returns an error if a reminder belongs to another user and the command is one that only its author may
// submit.
func requireAuthor(item chat.Scheduled, c chat.Command) error {
	if _, manages := c.(chat.ManageReminder); manages || item.Author == "" {
		return nil
	}
	return &problem.Error{Exit: exit.NoSuch, Code: string(chat.Gone),
		Text: fmt.Sprintf("only %s can do that with this reminder", item.Author),
		Hint: fmt.Sprintf("you can skip or cancel it, or take it over with parley later take %d", item.ID)}
}

// nextOccurrence returns a recurring reminder's first occurrence after both its current due time and now.
func nextOccurrence(item *render.ScheduledItem) (when.Time, error) {
	zone, known := cluster.LoadZone(item.Repeat.Zone)
	if !known {
		return when.Time{}, badTime(fmt.Sprintf("unknown time zone %.60q", item.Repeat.Zone),
			"upgrade parley")
	}
	next := item.Repeat.Next(max(item.Due, time.Now().UnixMilli()), func(date int64) int {
		_, offset := time.UnixMilli(date).In(zone).Zone()
		return offset
	})
	return when.Time{At: time.UnixMilli(next)}, nil
}

func skipOccurrence(
	_ context.Context, _ *cluster.Session, item *render.ScheduledItem, _ typedTime,
) (chat.Command, string, error) {
	if !item.Repeats() || item.Due == 0 {
		return nil, "", &problem.Error{Exit: exit.Data, Code: string(chat.BadSchedule),
			Text: "only an active recurring reminder can skip an occurrence",
			Hint: fmt.Sprintf("to stop it, run parley later cancel %d", item.ID)}
	}
	next, err := nextOccurrence(item)
	item.Due = next.DueMs()
	return chat.ManageReminder{ID: item.ID, Op: chat.SkipReminder, Room: item.To, Due: item.Due}, item.StateWord(), err
}

// takeOver transfers a room's recurring reminder to the user. rest.text holds the optional new text instead of a time.
func takeOver(
	ctx context.Context, s *cluster.Session, item *render.ScheduledItem, rest typedTime,
) (chat.Command, string, error) {
	text := strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(rest.text)+" ", "-- "))
	switch {
	case item.Author == "":
		return nil, "", &problem.Error{Exit: exit.Data, Code: string(chat.BadSchedule),
			Text: "that item is already yours", Hint: "to see what you can take over, run parley later --rooms"}
	case text == "" && item.Body == "":
		return nil, "", &problem.Error{Exit: exit.Usage,
			Text: "the last message of this reminder was deleted, or you cannot read it",
			Hint: fmt.Sprintf("pass the text to use: parley later take %d TEXT", item.ID)}
	case text != "":
		var notes []string
		text, notes = s.WithAccountNames(ctx, item.To, text, item.Body)
		noteAll(s, notes)
	}
	item.Body = cmp.Or(text, item.Body)
	err := textinput.CheckBody(item.Body)
	due := when.Time{At: time.UnixMilli(item.Due)}
	if err == nil && due.At.Before(time.Now()) {
		due, err = nextOccurrence(item)
	}
	setDue(item, due)
	item.Author = ""
	item.LastDue = 0
	return chat.ManageReminder{ID: item.ID, Op: chat.TakeOverReminder, Room: item.To, Due: item.Due, Body: item.Body},
		item.StateWord(), err
}
