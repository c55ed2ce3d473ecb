package app

import (
	"regexp"
	"slices"
	"strings"

	"parley/internal/terminal/shell"
)

// A command suggested in a hint must work exactly as printed, so it includes the flags that selected the terminal
// profile and the cluster.

// connectionFlags returns --profile and, if servers is true, --server and --insecure. It includes only the flags that
// were on the command line, each preceded by a space.
func (s *Settings) connectionFlags(servers bool) (flags string) {
	f := s.flags
	if f == nil {
		return ""
	}
	if f.Changed("profile") {
		flags += " --profile " + shell.Word(s.Profile)
	}
	if servers && f.Changed("server") {
		flags += " --server " + shell.Word(strings.Join(s.Servers, ","))
	}
	if servers && f.Changed("insecure") && s.Insecure {
		flags += " --insecure"
	}
	return flags
}

// commandPattern matches "parley" followed by one or two words. It also matches quoted arguments, so that commands
// inside quotes are left unchanged.
var commandPattern = regexp.MustCompile(` '[^']*'| "[^"]*"|\b(parley(?: [a-z-]+))( [a-z-]+)?`)

// Complete adds this invocation's connection flags to every parley command in a hint. User-supplied text in the hint
// must be quoted so that it is left unchanged.
func (a *App) Complete(hint string) string { return a.complete(hint, "%") }

// complete adds this invocation's connection flags to every parley command in a hint. Each % in the flags is replaced
// with percent, so a caller can pass "%%" if the result is used as a format string.
func (a *App) complete(hint, percent string) string {
	return commandPattern.ReplaceAllStringFunc(hint, func(match string) string {
		command := match
		if !slices.Contains(a.Commands, command) {
			command = commandPattern.FindStringSubmatch(match)[1]
		}
		if !slices.Contains(a.Commands, command) {
			return match
		}
		flags := a.Settings.connectionFlags(command != "parley join") // an invite contains its own server addresses
		return command + strings.ReplaceAll(flags, "%", percent) + match[len(command):]
	})
}
