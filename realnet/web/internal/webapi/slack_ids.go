package webapi

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"parley/realnet/slack"
)

// slackIDs resolves the Slack IDs in a text. A first conversion collects them, the server's event loop looks them up,
// and a second conversion substitutes their names.
type slackIDs struct {
	wantedIDs map[string]bool // IDs of users and channels to look up
	groups    map[string]bool // user group IDs, and @-prefixed user labels that might name a group
	namesByID map[string]string
}

func newSlackIDs() slackIDs {
	return slackIDs{wantedIDs: map[string]bool{}, groups: map[string]bool{}, namesByID: map[string]string{}}
}

var slackID = regexp.MustCompile(`^[UWCG][A-Z0-9]+$`)

func (ids *slackIDs) isEmpty() bool { return len(ids.wantedIDs) == 0 && len(ids.groups) == 0 }

// foundAny reports whether the lookup found a name. Otherwise a second conversion would have the same result.
func (ids *slackIDs) foundAny() bool {
	for _, name := range ids.namesByID {
		if name != "" {
			return true
		}
	}
	return false
}

// names returns the names for one conversion.
func (ids *slackIDs) names() slack.Names {
	return slack.Names{
		User:    func(id string) string { return ids.find(id, false) },
		Channel: func(id string) string { return ids.find(id, true) },
		Group:   ids.group,
		IsGroup: ids.mayBeGroup,
	}.WithLimit(slack.ShownMarkup)
}

func (ids *slackIDs) find(id string, room bool) string {
	if !slackID.MatchString(id) {
		return ""
	}
	ids.wantedIDs[id] = true
	if name, isRoom := strings.CutPrefix(ids.namesByID[id], "#"); isRoom == room {
		return name
	}
	return ""
}

func (ids *slackIDs) group(text string) string {
	if len(ids.groups) < maxLookupBatch && len(text) <= maxNameBytes {
		ids.groups[text] = true
	}
	return ids.namesByID[text]
}

// mayBeGroup reports whether name may be a user group. It is also true for a name that wasn't looked up because the
// text has too many.
func (ids *slackIDs) mayBeGroup(name string) bool {
	return ids.group("@"+name) != "" || !ids.groups["@"+name]
}

// unknownGroupID returns an ID in the text that matches no user group, or "".
func (ids *slackIDs) unknownGroupID() string {
	for _, text := range slices.Sorted(maps.Keys(ids.groups)) {
		if ids.namesByID[text] == "" && !strings.HasPrefix(text, "@") {
			return text
		}
	}
	return ""
}
