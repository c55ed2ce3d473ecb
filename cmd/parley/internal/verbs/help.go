package verbs

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/internal/terminal/app"
	"parley/internal/terminal/exit"
)

// commonCommands are the commands in the short help, in the order in which a new user needs them.
var commonCommands = []string{
	"join", "signup", "login", "tui", "send", "read", "unread", "history", "search", "download",
	"room", "people", "remind",
	"status", "logout",
}

const moreUsage = `
More help:
  parley help --all       List all commands, global flags and help topics
  parley COMMAND --help   Show a command's flags and examples
`

// shortenHelpAtTerminal makes the top-level help list only the common commands, unless the user runs help --all.
// Piped help stays complete, because scripts and the man page generator read it.
func shortenHelpAtTerminal(root *cobra.Command, a *app.App) {
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"})
	help.Short = "Show help for a command or topic"
	help.Long = ""
	help.Example = "  parley help room create\n  parley help exit-codes\n  parley help --all"
	all := help.Flags().Bool("all", false, "list all commands, even at a terminal")
	fullHelp := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if cmd != root || *all || !a.StdoutIsTerminal() {
			fullHelp(cmd, args)
			return
		}
		fmt.Fprint(a.Stdout, shortHelp(root))
	})
}

func shortHelp(root *cobra.Command) string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s\n\nUsage:\n  %s [command] [flags]\n\nCommon commands:\n", root.Long, root.Name())
	for _, name := range commonCommands {
		cmd, _, _ := root.Find([]string{name})
		fmt.Fprintf(&text, "  %-10s %s\n", cmd.Name(), cmd.Short)
	}
	return text.String() + moreUsage
}

// topics returns the help pages that are not commands.
func topics() []*cobra.Command {
	return []*cobra.Command{
		{Use: "environment", Short: "Environment variables and configuration files", Long: environmentHelp},
		{Use: "exit-codes", Short: "Exit codes and their meanings", Long: exit.Help},
		{Use: "line-mode", Short: "Commands and keys in line mode", Long: lineModeHelp + LineMode().Help()},
	}
}

const environmentHelp = `Flags override environment variables, which override the config file, which
overrides the defaults.

You only need to specify servers once, when you join, sign up or sign in. The
profile saves their addresses and discovers the other servers automatically.
Addresses in --server, PARLEY_SERVER or the config file take precedence, so you
can switch clusters at your next sign-in. If they all belong to the profile's
cluster, its other servers are tried too. Run parley status to see which servers
are in use.

  PARLEY_SERVER         same as --server
  PARLEY_PROFILE        same as --profile
  PARLEY_PASSWORD_FILE  same as --password-file
  PARLEY_COLOR          same as --color
  PARLEY_HOME           overrides all the directories below
  VISUAL, EDITOR        editor that Ctrl+X opens in tui (default: vi)
  BROWSER               opens links in tui (default: the desktop's browser)
  NO_COLOR              disables coloured names if set
  TERM                  "dumb" disables colour and line editing
  TZ                    time zone for input and output, and the default zone
                        for quiet hours

Configuration and state are stored in these files:

  $XDG_CONFIG_HOME/parley/config     global flags, one "flag = value" per line
  $XDG_CONFIG_HOME/parley/tui-keys   custom key bindings for tui
  $XDG_STATE_HOME/parley/PROFILE/    device credentials (secret), outbox, inbox,
                                     receipts, locks, server addresses and keys
  $XDG_STATE_HOME/parley/history     line mode input history, without passwords

The XDG variables default to $HOME/.config and $HOME/.local/state.

You rarely need to set the following variables:

  LC_ALL, LC_CTYPE, LANG      select the terminal's character set
  LC_TERMINAL, TERM_PROGRAM   identify the terminal, for desktop notifications
  TMUX, STY, XTERM_VERSION    identify tmux, screen or xterm, for notifications
                              and redrawing
  DISPLAY, WAYLAND_DISPLAY    tell tui that a desktop can open links and files
  SSH_CONNECTION              tells tui that it is running on a remote machine
  GOGC, GOMEMLIMIT            override check's garbage collector tuning
  PARLEY_CHECKS_APART         set by check for its large-file subprocess`

// lineModeHelp precedes the list of commands in "parley help line-mode".
const lineModeHelp = `At the first prompt:
  1|NAME    sign up
  2|NAME    sign in
  2|NAME!   sign in and sign out your other device

Once you are signed in, these commands are available. You can use / instead of \.
`
