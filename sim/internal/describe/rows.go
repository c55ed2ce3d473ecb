package describe

import (
	"strconv"
	"strings"

	"parley/core/row"
	"parley/core/session"
)

// Key describes a row by its table and primary key, such as account {uid 3}.
func Key(r row.Row) string {
	return r.Table.Name + " " + Columns(r, func(i int) bool { return i < r.Table.Key })
}

// Columns formats the selected columns of a row with their names, such as {name "u1", admin 0}.
func Columns(r row.Row, shown func(column int) bool) string {
	var parts []string
	for i, c := range r.Table.Columns {
		if shown(i) {
			parts = append(parts, c.Name+" "+value(c, r.Values[i]))
		}
	}
	return "{" + strings.Join(parts, ", ") + "}"
}

// value formats a column value: printable text in quotes, and other bytes in hexadecimal. Long values are truncated.
func value(c row.Column, v row.Value) string {
	switch {
	case c.Kind == row.Int:
		return strconv.FormatInt(v.Int, 10)
	case !strings.ContainsFunc(v.Str, func(r rune) bool { return r < ' ' || r > '~' }):
		return strconv.Quote(truncateWithChecksum(v.Str))
	case len(v.Str) == len(session.DeviceID{}) && strings.Contains(c.Name, "dev"),
		len(v.Str) == len(session.DeviceID{}) && c.Name == "id":
		return Device(session.DeviceID([]byte(v.Str)))
	}
	return truncateWithChecksum(Hex([]byte(v.Str)))
}

// truncateWithChecksum truncates a long text and appends a checksum, so that texts with the same prefix still look
// different.
func truncateWithChecksum(text string) string {
	if short := CutTo(text, 40); short != text {
		return short + checksum([]byte(text))
	}
	return text
}
