package render

import (
	"strings"
	"time"

	"parley/cmd/parley/internal/format"
	"parley/core/chat"
)

// QuietDays names the days that are quiet throughout, from mon to sun.
func QuietDays(n chat.NotifySettings) (days []string) {
	for i := range 7 {
		if day := time.Weekday(i+1) % 7; n.QuietDays>>day&1 != 0 {
			days = append(days, strings.ToLower(day.String()[:3]))
		}
	}
	return days
}

// QuietTimes writes the quiet hours and days as parley quiet takes them.
func QuietTimes(n chat.NotifySettings) string {
	hours := word(n.QuietFrom != n.QuietTo, format.TimeOfDay(n.QuietFrom)+"-"+format.TimeOfDay(n.QuietTo), "")
	return strings.TrimSpace(hours + " " + strings.Join(QuietDays(n), ","))
}
