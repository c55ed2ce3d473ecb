package overview

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"parley/core/chat"
	"parley/internal/text/period"
)

const secondsPerDay = 24 * 60 * 60

// Count formats a number with its noun, as in "1 message" or "1,204 messages".
func Count[N int | int64 | uint64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return humanize.Comma(int64(n)) + " " + noun
}

// ParseRetention parses a retention period and returns it as chat.SetRetention.Seconds. It accepts whole days ("90",
// "90d", "90 days" or "2 weeks"), or "off" to keep everything. For a room it also accepts "cluster", which inherits the
// cluster's retention.
func ParseRetention(text string, room bool) (seconds int64, err error) {
	const most = chat.MaxRetentionSec / secondsPerDay
	want := fmt.Sprintf("use 1 to %d days, such as 90, or off to keep everything", most)
	if room {
		want = fmt.Sprintf("use 1 to %d days, off to keep everything, or cluster to follow the cluster's retention", most)
	}
	word := strings.ToLower(strings.TrimSpace(text))
	days, err := strconv.ParseInt(word, 10, 64)
	// Smaller units are rejected, because "1440m" may be meant as months.
	if d, ok := period.Parse(word); ok && strings.ContainsAny(word, "dw") && d%(24*time.Hour) == 0 {
		days = int64(d / (24 * time.Hour))
		err = nil
	}
	switch {
	case word == "off" && room:
		return chat.KeepForever, nil
	case word == "off", word == "cluster" && room:
		return 0, nil
	case err != nil, days < 0, days > most:
		return 0, fmt.Errorf("%.40q is not a valid retention period: %s", text, want)
	case days == 0:
		return 0, errors.New("a retention of 0 days would erase every message immediately: " + want)
	}
	return days * secondsPerDay, nil
}

// Retention formats an effective or cluster-wide retention period, as in "90 days" or "off". Other clients can set
// periods that aren't whole days, which are shown in seconds.
func Retention(seconds int64) string {
	switch {
	case seconds <= 0:
		return "off"
	case seconds%secondsPerDay == 0:
		return Count(seconds/secondsPerDay, "day")
	}
	return Count(seconds, "second")
}

// RetentionMessage describes the retention of a room, or of the cluster if room is "". seconds is encoded as in
// chat.SetRetention.
func RetentionMessage(room string, seconds int64) string {
	what := "Messages and files"
	if room != "" {
		what += " in " + room
	}
	switch {
	case seconds > 0:
		return what + " are erased after " + Retention(seconds) + "."
	case seconds == 0 && room != "":
		return room + " follows the cluster's retention"
	}
	return what + " are kept forever."
}

// RetentionWarning returns the confirmation text that describes what a new retention period erases. It returns "" if no
// confirmation is needed, because nothing is erased now or sooner than before. seconds is encoded as in
// chat.SetRetention, and clusterSec is the cluster's current retention.
func RetentionWarning(p chat.Preview, seconds, clusterSec int64) string {
	before := p.Seconds
	after := seconds
	where := "in DMs, group DMs and rooms without their own retention period"
	if p.Room != 0 {
		before = cmp.Or(before, clusterSec)
		after = cmp.Or(after, clusterSec)
		where = "in " + p.Name
	}
	if after <= 0 || (p.Messages == 0 && 0 < before && before <= after) {
		return ""
	}
	now := "No messages are that old yet."
	if p.Messages > 0 {
		now = "This erases " + ErasureCounts(p) + " now."
		if p.Pins > 0 {
			now += " That includes " + Count(p.Pins, "pinned message") + "."
		}
	} else if p.Imported > 0 {
		now = "This erases nothing now."
	}
	return strings.TrimSpace(fmt.Sprintf("Messages and files %s will be erased after %s.\n%s Erasing cannot be undone.\n%s",
		where, Retention(after), now, ImportRetentionNote(p.Imported)))
}

// ImportRetentionNote returns a note about imported messages that are kept although their original dates are older than the
// retention period, or "" if there are none.
func ImportRetentionNote(messages uint64) string {
	if messages == 0 {
		return ""
	}
	return Count(messages, "imported message") +
		" with an older date will stay, because age counts from the import.\n" +
		"To use their original dates, an operator can run parleyd retention --imported by-date"
}

// RoomWarning returns the confirmation text for deleting a room.
func RoomWarning(p chat.Preview) string {
	return fmt.Sprintf("This deletes %s for all its members, and erases %s. It cannot be undone.", p.Name, ErasureCounts(p))
}

// AccountWarning returns the confirmation text for erasing an account.
func AccountWarning(p chat.Preview) string {
	what := "messages and reactions"
	if p.Files.Files > 0 {
		what = "messages, reactions and " + formatFileCount(p.Files)
	}
	if p.Deleted {
		return fmt.Sprintf("The account %s is already deleted. This erases its %s. It cannot be undone.", p.Name, what)
	}
	return fmt.Sprintf("This deletes the account %s and erases its profile, %s. It cannot be undone.", p.Name, what)
}

// ErasureCounts formats a preview's counts, as in "1,204 messages and 3 files (2.0 MiB) in 12 conversations". It omits the
// conversations for a single room.
func ErasureCounts(p chat.Preview) string {
	text := Count(p.Messages, "message")
	if p.Files.Files > 0 {
		text += " and " + formatFileCount(p.Files)
	}
	if p.Room == 0 {
		text += " in " + Count(p.Conversations, "conversation")
	}
	return text
}

func formatFileCount(c chat.FileCount) string {
	return fmt.Sprintf("%s (%s)", Count(c.Files, "file"), humanize.IBytes(uint64(c.Bytes)))
}

// Preview is a chat.Preview as parley and parleyd print it in JSON.
type Preview struct {
	Messages      uint64 `json:"messages"` // not counted when erasing an account
	Conversations uint64 `json:"conversations"`
	Files         int64  `json:"files"`
	FileBytes     int64  `json:"file_bytes"`
	Pins          uint64 `json:"pins,omitempty"` // counted only for a retention change
}

// PreviewOf converts a preview to its JSON form.
func PreviewOf(p chat.Preview) Preview {
	return Preview{p.Messages, p.Conversations, p.Files.Files, p.Files.Bytes, p.Pins}
}
