package verbs

import (
	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/exit"
)

// topics are pages of help that are no commands.
func topics() []*cobra.Command {
	return []*cobra.Command{
		{Use: "environment", Short: "Variables and files", Long: environmentHelp},
		{Use: "exit-codes", Short: "What the exit codes mean", Long: exit.Help},
		{Use: "line-mode", Short: "What can be typed in line mode", Long: lineModeHelp + LineMode().Help()},
	}
}

const environmentHelp = `A flag wins over the environment, the environment over the config file, and that over the default.

You name the servers once, at join, signup or login. The profile remembers them, and learns the others
from them. Servers in --server, PARLEY_SERVER or the config file still win, so you can name another
cluster at the next login. parley status shows which servers are asked.

PARLEY_SERVER         as --server
PARLEY_PROFILE        as --profile
PARLEY_PASSWORD_FILE  as --password-file
PARLEY_COLOR          as --color
PARLEY_HOME           replaces all directories below
VISUAL, EDITOR        the editor that Ctrl+X opens in tui; default vi
BROWSER               the program that opens links in tui; default: the desktop's own
NO_COLOR              if it is set, names get no colour
TERM                  if it is dumb, there is no colour and no editing of lines
TZ                    the time zone of printed and typed times, and the default one of quiet hours

$XDG_CONFIG_HOME/parley/config     global flags, one "flag = value" per line
$XDG_CONFIG_HOME/parley/tui-keys   your own keys for tui
$XDG_STATE_HOME/parley/PROFILE/    the device (a secret), its outbox, inbox, receipts and locks,
                                   and the addresses and keys of its servers
$XDG_STATE_HOME/parley/history     lines typed in line mode, without passwords

If the XDG variables are not set, they are ~/.config and ~/.local/state, where ~ is HOME.

These variables seldom need your attention:

  LC_ALL, LC_CTYPE, LANG      the character set of the terminal
  LC_TERMINAL, TERM_PROGRAM   which terminal this is, for desktop notifications
  TMUX, STY, XTERM_VERSION    whether it is tmux, screen or xterm, for notifications and redrawing
  DISPLAY, WAYLAND_DISPLAY    whether tui has a desktop on which to open links and files
  SSH_CONNECTION              whether it runs on another machine than that desktop
  XDG_RUNTIME_DIR             where versions 0.1 and 0.2 look for the locks of a profile
  GOGC, GOMEMLIMIT            if one is set, the command check leaves garbage collection to Go
  PARLEY_CHECKS_APART         the command check sets it for the process in which it judges large files`

// lineModeHelp stands above the verbs.
const lineModeHelp = `At the first prompt:
  1|NAME   sign up          2|NAME   log in          2|NAME!   log in, and end the login elsewhere

After that, you can type these lines. A / works in place of the \.
`
