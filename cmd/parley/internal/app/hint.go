package app

import (
	"regexp"
	"slices"
	"strings"

	"parley/cmd/internal/shell"
)

// A command in a hint must work as it is printed, so it repeats the flags that chose the profile and the cluster.

// givenFlags writes those flags, if they were on the command line. Each has a space before it.
func (s *Settings) givenFlags(servers bool) (flags string) {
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

// namedCommand matches parley with its next two words. It also matches a quoted argument, so that this stays as it is.
var namedCommand = regexp.MustCompile(` '[^']*'| "[^"]*"|\b(parley(?: [a-z-]+))( [a-z-]+)?`)

// Complete adds the flags of this run to each command that a hint names. What people wrote must stand in quotes.
func (a *App) Complete(hint string) string { return a.complete(hint, "%") }

// complete writes each % of the flags as percent.
func (a *App) complete(hint, percent string) string {
	return namedCommand.ReplaceAllStringFunc(hint, func(match string) string {
		command := match
		if !slices.Contains(a.Commands, command) {
			command = namedCommand.FindStringSubmatch(match)[1]
		}
		if !slices.Contains(a.Commands, command) {
			return match
		}
		flags := a.Settings.givenFlags(command != "parley join") // an invite names its own servers
		return command + strings.ReplaceAll(flags, "%", percent) + match[len(command):]
	})
}
