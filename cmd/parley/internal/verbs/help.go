package verbs

import (
	"github.com/spf13/cobra"

	"parley/cmd/internal/shorthelp"
	"parley/internal/terminal/exit"
)

// shortenHelp makes the top-level help list only the common commands, in the order in which a new user needs them.
func shortenHelp(root *cobra.Command) {
	help := shorthelp.Install(root, map[string]shorthelp.Page{"parley": {
		Commands: "join signup login tui send read unread history search download room people remind status logout"}})
	help.Example = "  parley help room create\n  parley help exit-codes\n  parley help --all"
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
