package replica

import "parley/core/chat"

// BotOptions returns the options of a bot or webhook as this server applies them. Below feature level Everyday, it
// turns off the legacy behaviours that Config.NoLegacy lists.
func (m *Machine) BotOptions(program chat.UID) chat.BotOptions {
	o := m.chat.BotOptions(program)
	if m.chat.Level() < chat.Everyday {
		o.LegacyAPI = o.LegacyAPI && m.cfg.NoLegacy&chat.LegacyAPI == 0
		o.LegacyMentions = o.LegacyMentions && m.cfg.NoLegacy&chat.LegacyMentions == 0
		o.LegacyRetries = o.LegacyRetries && m.cfg.NoLegacy&chat.LegacyRetries == 0
	}
	return o
}

// raiseCommand returns the command that raises the feature level. It omits Raise.NoLegacy below level Safeguards,
// because servers that only support those levels cannot decode it.
func (m *Machine) raiseCommand(level uint8) chat.Raise {
	if level < chat.Safeguards {
		return chat.Raise{Level: level}
	}
	return chat.Raise{Level: level, NoLegacy: m.cfg.NoLegacy}
}
