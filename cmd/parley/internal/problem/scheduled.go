package problem

import "strings"

// aboutTime adapts s to the reason given in the label of an E_BAD_TIME error.
func (s sentence) aboutTime(label string) sentence {
	switch name, value, _ := strings.Cut(label, "="); name {
	case "past":
		s.text = "that time has passed, by the servers' clock"
		s.hint = "give a later one. If it lies ahead, check this machine's clock"
	case "max-ahead":
		s.text = "that time is too far ahead: the limit is " + strings.TrimSuffix(value, "d") + " days"
		s.hint = "give an earlier one"
	case "repeat":
		s.text = "only a reminder can repeat"
		s.hint = "give a single time"
	case "zone":
		s.text = "the servers do not know the time zone of this repeat"
		s.hint = "give the time again in another zone, or have the servers upgraded"
	}
	return s
}
