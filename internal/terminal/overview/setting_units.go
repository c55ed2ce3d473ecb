package overview

import (
	"strconv"
	"time"

	"parley/core/chat"
	"parley/internal/text/period"
)

// ConvertUnits rewrites a value such as 32KiB or 90s for the settings that servers accept only as a plain number.
// It also rewrites a period in words, such as "2 weeks". Converting in the client works with every server version. An
// invalid value is returned as typed, for Check to report.
func ConvertUnits(set chat.Set) chat.Set {
	if set.Check() == nil {
		return set
	}
	length, _ := period.Parse(set.Value)
	seconds := ""
	if length > 0 && length%time.Second == 0 {
		seconds = strconv.FormatInt(int64(length/time.Second), 10)
	}
	converted := set
	switch set.Name {
	case "max-body", "daily-bytes":
		// Parsing the value as another size keeps the syntax identical. A failure leaves 0, which is out of range.
		parsed, _ := chat.Settings{}.With("max-file", set.Value)
		converted.Value = strconv.FormatInt(parsed.MaxFile, 10)
	case "lease":
		converted.Value = seconds
	default:
		if isPeriod := (chat.Set{Name: set.Name, Value: seconds + "s"}).Check() == nil; isPeriod && seconds != "" {
			converted.Value = period.Format(length)
		}
	}
	if converted.Check() != nil {
		return set
	}
	return converted
}
