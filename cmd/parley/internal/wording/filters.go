package wording

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// networkCauses maps parts of library errors, and the released text of problem.Reason, to a short cause. isOutage is
// false if waiting is unlikely to help.
var networkCauses = []struct {
	parts    []string
	cause    string
	isOutage bool
}{
	{[]string{"connection refused", "nobody listens there"}, "connection refused", true},
	{[]string{"no route to", "network is unreachable"}, "network unreachable", true},
	{[]string{"no such host", "produced zero addresses"}, "unknown host", false},
	{[]string{"i/o timeout", "deadline exceeded", "no answer", "closed network connection"}, "timed out", true},
	{[]string{"connection reset", "broken pipe", "EOF"}, "connection lost", true},
	{[]string{"server preface", "HTTP/1.1 header", "something other than Parley"}, "not a Parley server", false},
	{[]string{"rpc error", "transport:", "dial tcp"}, "connection failed", true},
}

// classify returns the short cause for a connection error, or the error itself if it is not a known one.
func classify(text string) (short string, isOutage bool) {
	for _, known := range networkCauses {
		for _, part := range known.parts {
			if strings.Contains(text, part) {
				return known.cause, known.isOutage
			}
		}
	}
	return text, false
}

func cause(text string) string {
	short, _ := classify(text)
	return short
}

// servers rewrites the list from problem.Reasons as "ADDRESSES (CAUSE)".
func servers(list string) string { return describeServers(list, true) }

// obstacles is like servers, but omits ordinary outages, and starts with a colon unless it is empty.
func obstacles(list string) string {
	if text := describeServers(list, false); text != "" {
		return ": " + text
	}
	return ""
}

func describeServers(list string, withOutages bool) string {
	var groups []string
	for group := range strings.SplitSeq(list, "; ") {
		addresses, reason, hasReason := strings.Cut(group, ": ")
		switch short, isOutage := classify(reason); {
		case !hasReason:
			groups = append(groups, group)
		case withOutages || !isOutage:
			groups = append(groups, fmt.Sprintf("%s (%s)", addresses, short))
		}
	}
	return strings.Join(groups, "; ")
}

// duration spells out a duration such as 7d or 168h0m0s in the largest unit that divides it.
func duration(text string) string {
	const day = 24 * time.Hour
	d, err := time.ParseDuration(text)
	if days, notDays := strconv.Atoi(strings.TrimSuffix(text, "d")); notDays == nil {
		d = time.Duration(days) * day
	} else if err != nil {
		return text
	}
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{day, "day"}, {time.Hour, "hour"}, {time.Minute, "minute"}, {time.Second, "second"}} {
		switch {
		case d == unit.length:
			return "1 " + unit.name
		case d%unit.length == 0:
			return fmt.Sprintf("%d %ss", d/unit.length, unit.name)
		}
	}
	return text
}
