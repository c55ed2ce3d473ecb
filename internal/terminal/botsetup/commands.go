// Package botsetup contains what parley and parleyd share for setting up a bot: the help and output for slash commands,
// and the reader for Slack app manifests.
package botsetup

import (
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/safe"
)

// These are the help texts and notes of "bot command".
const (
	AddCommandHelp = `Register a slash command for a bot, or change its description. People see the
description and the hint while they type the command, and the bot receives the
command over Socket Mode. A name has up to 32 letters, digits, '-' or '_'.

A client's built-in command with the same name, such as /poll, takes precedence.`
	HintFlagHelp = "describe the command's arguments with `TEXT`, such as '[service] [version]'"
	NoCommands   = "No bot has slash commands."
)

// CommandJSON is a slash command in JSON output.
type CommandJSON struct {
	Name        string `json:"command"`
	Description string `json:"description,omitempty"`
	Hint        string `json:"hint,omitempty"`
	Bot         string `json:"bot"`
}

// CommandName normalises a typed command name. The slash is optional, because Git Bash turns /deploy into a path.
func CommandName(typed string) string { return "/" + strings.ToLower(strings.TrimPrefix(typed, "/")) }

// CommandTable returns one line for each command.
func CommandTable(commands []chat.SlashCommand) []string {
	rows := make([][]string, len(commands))
	for i, c := range commands {
		rows[i] = []string{safe.Text(strings.TrimSpace(c.Name + " " + c.Hint)), safe.Text(c.Bot), safe.Text(c.Description)}
	}
	return overview.Table(rows)
}

// ChangeMessage returns the confirmation for a command that was registered or removed.
func ChangeMessage(c chat.SetSlashCommand) string {
	if c.Remove {
		return "Removed " + c.Command.Name + "."
	}
	return "Registered " + c.Command.Name + " for " + c.Command.Bot + "."
}

// webAppCommands are the web app's built-in commands. A test compares them with its source.
var webAppCommands = []string{"/remind", "/status", "/dnd", "/invite", "/topic", "/dm", "/poll", "/call", "/help"}

// WebAppNotes returns a warning if the web app has its own command with this name.
func WebAppNotes(name string) []string {
	if !slices.Contains(webAppCommands, name) {
		return nil
	}
	return []string{name + " is a built-in command of the web app, where it will not reach the bot. We recommend another name."}
}
