package overview

import (
	"strings"
	"testing"

	"parley/core/chat"
)

// Only whole days are a retention, so "30s" or "6m" is never taken for days. Every refusal names off.
func TestParseRetention(t *testing.T) {
	for text, want := range map[string][2]int64{"1": {secondsPerDay, secondsPerDay},
		"90d":     {90 * secondsPerDay, 90 * secondsPerDay},
		" 2 Days": {2 * secondsPerDay, 2 * secondsPerDay},
		"2 weeks": {14 * secondsPerDay, 14 * secondsPerDay},
		"36500":   {chat.MaxRetentionSec, chat.MaxRetentionSec}, "off": {0, chat.KeepForever}} {
		for i, room := range []bool{false, true} {
			if got, err := ParseRetention(text, room); got != want[i] || err != nil {
				t.Errorf("%q, for a room %v: %d, %v", text, room, got, err)
			}
		}
	}
	if got, err := ParseRetention("cluster", true); got != 0 || err != nil {
		t.Errorf("cluster: %d, %v", got, err)
	}
	for _, text := range []string{
		"", "0", "0d", "-1", "36501", "1.5", "30s", "1y", "6m", "d", "cluster", "213503982334602",
	} {
		if got, err := ParseRetention(text, false); err == nil || !strings.Contains(err.Error(), " off ") {
			t.Errorf("%q: %d, %v", text, got, err)
		}
	}
}

// A retention needs a question if messages go now, or sooner than before.
func TestRetentionWarning(t *testing.T) {
	const (
		week  = 7 * secondsPerDay
		month = 30 * secondsPerDay
	)
	old := chat.Preview{Messages: 1204, Conversations: 12, Files: chat.FileCount{Files: 3, Bytes: 2 << 20}}
	for _, c := range []struct {
		p                   chat.Preview
		seconds, clusterSec int64
		want                string
	}{
		{old, week, 0, "This erases 1,204 messages and 3 files (2.0 MiB) in 12 conversations now."},
		{chat.Preview{}, week, 0, "after 7 days.\nNo messages are that old yet."},
		{chat.Preview{Seconds: month}, week, month, "after 7 days"},
		{chat.Preview{Seconds: week}, month, week, ""},
		{chat.Preview{Seconds: week}, 0, week, ""},
		{chat.Preview{Room: 5, Name: "#ops", Seconds: chat.KeepForever}, 0, month,
			"in #ops will be erased after 30 days"},
		{chat.Preview{Room: 5, Name: "#ops", Messages: 1, Conversations: 1}, week, 0, "This erases 1 message now."},
		{chat.Preview{Room: 5}, month, week, ""},
		{chat.Preview{Room: 5}, chat.KeepForever, week, ""},
		{chat.Preview{Room: 5, Seconds: week}, 0, 0, ""},
	} {
		if got := RetentionWarning(c.p, c.seconds, c.clusterSec); !strings.Contains(got, c.want) ||
			(got == "") != (c.want == "") {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
