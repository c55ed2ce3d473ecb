package verbs

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/render"
)

// A held item resumes at its own time. Once that has passed, a recurring reminder resumes at its next occurrence, in
// its own time zone and cycle, and any other item needs a new time.
func TestResumeTime(t *testing.T) {
	now := time.Now()
	future := now.Add(90 * 24 * time.Hour).UnixMilli()
	past := now.Add(-90 * 24 * time.Hour).UnixMilli()
	fortnightly := chat.Repeat{Zone: "Asia/Tokyo", Minute: 9 * 60, Days: 1 << time.Monday, Interval: 2, Phase: 1}
	next := fortnightly.Next(now.UnixMilli(), func(int64) int { return 9 * 3600 })
	for _, c := range []struct {
		lastDue int64
		repeat  chat.Repeat
		want    int64 // 0: rejected
	}{
		{future, chat.Repeat{}, future},
		{future, fortnightly, future},
		{past, fortnightly, next},
		{past, chat.Repeat{}, 0},
		{past, chat.Repeat{Zone: "No/Where", Days: chat.EveryDay}, 0},
	} {
		item := render.ScheduledItem{Scheduled: chat.Scheduled{
			ID: 57, State: chat.Held, Label: chat.ReviewLabel, LastDue: c.lastDue, Repeat: c.repeat,
		}}
		got, _, err := resumeScheduled(t.Context(), nil, &item, typedTime{})
		want := chat.ChangeScheduled{ID: 57, Parts: chat.ScheduledTime, Due: c.want, Repeat: c.repeat}
		if (err != nil) != (c.want == 0) || (err == nil && got != want) {
			t.Errorf("%+v: got %+v, %v", c, got, err)
		}
	}
}
