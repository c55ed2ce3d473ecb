package departure

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat"
)

// This file describes an account's recurring room reminders, and the user groups of which it is the last member.

func reminderRoom(r chat.LeftReminder) string { return cmp.Or(r.Room, "a private room") }

func reminderName(r chat.LeftReminder) string {
	if r.ID == 0 {
		return "in " + reminderRoom(r)
	}
	return fmt.Sprintf("%d in %s", r.ID, reminderRoom(r))
}

func reminderOutcome(r chat.LeftReminder) string {
	return either(r.ID == 0, "will stop; it has not posted yet, so it stays private", "will stop, unless someone takes it over")
}

func groupOutcome(b *chat.Belongings, name string) string {
	return "will no longer include " + b.Name + either(slices.Contains(b.EmptiedGroups, name), ", which leaves it empty", "")
}

// reminderAndGroupNotes returns the steps needed to keep reminders posting and group mentions notifying someone.
func reminderAndGroupNotes(b *chat.Belongings) (lines []string) {
	posted := slices.DeleteFunc(slices.Clone(b.Reminders), func(r chat.LeftReminder) bool { return r.ID == 0 })
	if len(posted) > 0 {
		lines = append(lines, fmt.Sprintf("These recurring reminders will stop: %s. To keep one, an owner of its room "+
			"or an administrator who is a member runs: parley later take ID", list(each(posted, reminderName))))
	}
	return append(lines, emptiedGroupNotes(b)...)
}

func emptiedGroupNotes(b *chat.Belongings) []string {
	if len(b.EmptiedGroups) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("without %s, mentions of these user groups notify nobody: %s. "+
		"To add a member: parley usergroup add GROUP NAME", b.Name, list(b.EmptiedGroups))}
}

type reminderJSON struct {
	ID   chat.ScheduledID `json:"id,omitempty"`
	Conv string           `json:"conv,omitempty"`
}

func describeReminder(r chat.LeftReminder) reminderJSON { return reminderJSON{r.ID, r.Room} }
