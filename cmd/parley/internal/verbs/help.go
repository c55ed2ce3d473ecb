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

const environmentHelp = `Flags come first, then the environment, then the config file, then the defaults.

Servers have to be named once, at join, signup or login: the profile remembers them, and learns from them
which others there are. --server and the like still come first, and name another cluster at the next
login. parley status shows which servers are asked.

PARLEY_SERVER         as --server
PARLEY_PROFILE        as --profile
PARLEY_PASSWORD_FILE  as --password-file
PARLEY_COLOR          as --color
PARLEY_HOME           replaces all directories below
NO_COLOR, TERM        no colour if set, or if dumb

$XDG_CONFIG_HOME/parley/config     global flags, one "flag = value" per line
$XDG_STATE_HOME/parley/PROFILE/    the device (a secret), its outbox, inbox, receipts and locks,
                                   and the addresses and keys of its servers
$XDG_STATE_HOME/parley/history     lines typed in line mode, without passwords

If the XDG variables are not set, they are ~/.config and ~/.local/state.`

// lineModeHelp stands above the verbs.
const lineModeHelp = `At the first prompt:
  1|NAME   sign up          2|NAME   log in          2|NAME!   log in, and end the login elsewhere

Then (a / works for the \):
`
