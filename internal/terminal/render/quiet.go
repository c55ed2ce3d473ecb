package render

import (
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/terminal/format"
)

// QuietDays returns the days that are quiet all day, in order from mon to sun.
func QuietDays(n chat.NotifySettings) (days []string) {
	for i := range 7 {
		if day := time.Weekday(i+1) % 7; n.QuietDays>>day&1 != 0 {
			days = append(days, strings.ToLower(day.String()[:3]))
		}
	}
	return days
}

// QuietTimes formats the quiet hours and days in the syntax that parley quiet accepts.
func QuietTimes(n chat.NotifySettings) string {
	hours := ifElse(n.QuietFrom != n.QuietTo, format.TimeOfDay(n.QuietFrom)+"-"+format.TimeOfDay(n.QuietTo), "")
	return strings.TrimSpace(hours + " " + strings.Join(QuietDays(n), ","))
}
