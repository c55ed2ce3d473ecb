package problem

import "strings"

// aboutTime adapts s to the reason given in the label of an E_BAD_TIME error.
func (s errorTemplate) aboutTime(label string) errorTemplate {
	switch name, value, _ := strings.Cut(label, "="); name {
	case "past":
		s.text = "that time is in the past, according to the servers' clock"
		s.hint = "choose a later time, or check this machine's clock"
	case "max-ahead":
		s.text = "that time is too far ahead: the limit is " + strings.TrimSuffix(value, "d") + " days"
		s.hint = "choose an earlier time"
	case "repeat":
		s.text = "only a reminder can repeat"
		s.hint = "use a single date and time"
	case "zone":
		s.text = "the servers do not recognise this reminder's time zone"
		s.hint = "use another time zone, or ask the operator to upgrade the servers"
	}
	return s
}
