package chat

import (
	"fmt"
	"slices"
	"strings"
)

// The legacy settings preserve the behaviour that integrations written for an older release rely on. A cluster below
// level Everyday cannot store them, so it derives them from its feature level, omitting those that a server's
// configuration turns off. The Raise to level Everyday or higher then stores them for each bot and webhook.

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

// legacy returns the backward-compatibility settings that are on for a bot or webhook.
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

// defaultLegacy returns the backward-compatibility settings of a bot or webhook while the feature level is below
// Everyday and they cannot be stored. p may be nil.
//
// LegacyAPI is for bots that predate feature level Continuity. No row records when the cluster reached that level, so
// from then on a bot counts as old only if its token has no recorded holder. Holders are recorded from level Upkeep on.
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

// storeLegacy persists the backward-compatibility settings of every bot and webhook when the cluster's feature level is
// raised. It skips the settings that the new level does not support, and those listed in the command's NoLegacy.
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
