package chat

import (
	"fmt"
	"slices"
	"strings"
)

// The legacy settings keep integrations working that were written for an older release. A cluster below level Everyday
// cannot store them, so there they follow from the level, minus those that a server's configuration turns off. The
// upgrade then stores them for each bot and webhook.

// LegacySet is a set of the legacy settings in BotOptions.
type LegacySet uint8

// The legacy settings.
const (
	LegacyAPI LegacySet = 1 << iota
	LegacyMentions
	LegacyRetries

	allLegacy = LegacyAPI | LegacyMentions | LegacyRetries
)

type legacySetting struct {
	bit    LegacySet
	name   string
	option BotOption
}

var legacySettings = []legacySetting{
	{LegacyAPI, "api", BotLegacyAPI},
	{LegacyMentions, "mentions", BotLegacyMentions},
	{LegacyRetries, "retries", BotLegacyRetries},
}

// String returns a comma-separated list, such as "api,retries".
func (set LegacySet) String() string {
	var names []string
	for _, setting := range legacySettings {
		if set&setting.bit != 0 {
			names = append(names, setting.name)
		}
	}
	return strings.Join(names, ",")
}

// ParseLegacySet reads a list in the form that String returns.
func ParseLegacySet(list string) (set LegacySet, _ error) {
	for _, name := range strings.Fields(strings.ReplaceAll(list, ",", " ")) {
		i := slices.IndexFunc(legacySettings, func(s legacySetting) bool { return s.name == name })
		if i < 0 {
			return 0, fmt.Errorf("unknown legacy setting %.40q: choose from %v", name, allLegacy)
		}
		set |= legacySettings[i].bit
	}
	return set, nil
}

// legacy returns the legacy settings that are on for an account.
func (l *laterBotOptions) legacy(s *State, uid UID) (set LegacySet) {
	if s.level < Everyday {
		return defaultLegacy(s.program(uid), s.level)
	}
	for _, setting := range legacySettings {
		if l.value(uid, setting.option) != 0 {
			set |= setting.bit
		}
	}
	return set
}

// defaultLegacy returns the settings of a program, which may be nil, at a level below Everyday.
//
// LegacyAPI is for bots that predate level Continuity. No row says when the cluster reached that level, so from then on
// only a token without a holder shows a bot's age: holders are recorded since level Upkeep.
func defaultLegacy(p *program, level uint8) LegacySet {
	switch {
	case p == nil:
		return 0
	case p.isHook():
		return LegacyMentions
	case p.account.ended != 0:
		return 0
	case level < Continuity, p.hasToken() && p.responsible == 0:
		return allLegacy
	}
	return LegacyMentions | LegacyRetries
}

// storeLegacy records each integration's current behaviour, as far as the new level has a setting for it.
func (l *laterBotOptions) storeLegacy(s *State, c Raise) {
	for _, p := range s.programs.all {
		kept := defaultLegacy(p, s.level) &^ c.NoLegacy
		for _, setting := range legacySettings {
			if kept&setting.bit != 0 && setting.option.level() <= c.Level {
				l.rows.put(s, botOptionValue{p.account.uid, setting.option, 1})
			}
		}
	}
}
