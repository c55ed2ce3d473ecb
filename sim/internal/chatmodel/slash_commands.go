package chatmodel

import (
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
)

// This file models the registry of slash commands. Workloads use only valid descriptions, and names that are valid
// exactly if they start with a slash.

// slashCommand is one version of a registered command.
type slashCommand struct {
	logRange
	chat.SlashCommand
	bot *Account
}

func (m *Model) slashCommandsAt(pos uint64) []*slashCommand {
	return filter(m.slashCommands, func(c *slashCommand) bool { return c.has(pos) && c.bot.has(pos) })
}

func (m *Model) slashCommandNamed(name string) *slashCommand {
	return firstMatch(m.slashCommandsAt(Now), func(c *slashCommand) bool { return c.Name == name })
}

func (m *Model) setSlashCommand(c chat.SetSlashCommand) chat.Result {
	old := m.slashCommandNamed(c.Command.Name)
	bot := m.AccountNamed(c.Command.Bot, Now)
	switch {
	case c.Remove && old != nil:
		old.until = m.stamp.Index
		m.expected.auditPrefix = "removed the command " + old.Name
		return chat.Result{}
	case c.Remove:
		return chat.Result{}
	case bot == nil:
		return errorResult(chat.NoSuchUser)
	case !bot.IsIntegration():
		return errorResult(chat.NotBot)
	case !strings.HasPrefix(c.Command.Name, "/"):
		return errorResult(chat.BadName)
	case old != nil && old.bot != bot:
		return errorResult(chat.NameTaken)
	case old == nil && len(m.slashCommandsAt(Now)) >= m.sizes.SlashCommands:
		return errorResult(chat.TooManyCommands)
	}
	c.Command.Bot = bot.Name
	if old != nil {
		old.until = m.stamp.Index
	}
	m.expected.auditPrefix = valueIf(old == nil || old.SlashCommand != c.Command, "registered the command "+c.Command.Name)
	m.slashCommands = append(m.slashCommands, &slashCommand{logRange{since: m.stamp.Index}, c.Command, bot})
	return chat.Result{}
}

func (m *Model) findSlashCommand(in *Interaction) chat.Code {
	c := m.slashCommandNamed(in.command.Command)
	if c == nil || !m.canSee(in.User, c.bot, Now) {
		return chat.NoSuchCommand
	}
	in.Bot = c.bot
	return chat.OK
}

func (m *Model) listSlashCommands(a *Account, pos uint64) *replica.SlashCommandList {
	list := &replica.SlashCommandList{}
	for _, c := range m.slashCommandsAt(pos) {
		if m.canSee(a, c.bot, pos) {
			list.Commands = append(list.Commands, c.SlashCommand)
		}
	}
	slices.SortFunc(list.Commands, func(x, y chat.SlashCommand) int { return strings.Compare(x.Name, y.Name) })
	return list
}
