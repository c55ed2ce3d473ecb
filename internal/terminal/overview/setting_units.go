package overview

import (
	"strconv"

	"parley/core/chat"
)

// ConvertUnits rewrites a value such as 32KiB or 90s for the settings that servers accept only as a plain number.
// Converting in the client works with every server version. An invalid value is returned as typed, for Check to report.
func ConvertUnits(set chat.Set) chat.Set {
	if set.Check() == nil {
		return set
	}
	// Parsing the value as another setting of the same kind keeps the syntax identical. A failure leaves 0, which is
	// out of range.
	converted := set
	switch set.Name {
	case "max-body", "daily-bytes":
		parsed, _ := chat.Settings{}.With("max-file", set.Value)
		converted.Value = strconv.FormatInt(parsed.MaxFile, 10)
	case "lease":
		parsed, _ := chat.Settings{}.With("backup-every", set.Value)
		converted.Value = strconv.Itoa(parsed.BackupEverySec)
	}
	if converted.Check() != nil {
		return set
	}
	return converted
}
