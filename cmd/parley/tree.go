package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"parley/realnet"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// execute runs parley with these arguments, and returns the exit code.
func execute(ctx context.Context, a *app, args []string) int {
	return a.run(ctx, func(ctx context.Context) error {
		root := newTree(a)
		root.SetArgs(separate(root, args))
		return root.ExecuteContext(ctx)
	})
}

// newTree builds the commands anew for each life of the program; nothing of them is global.
func newTree(a *app) *cobra.Command {
	root := &cobra.Command{
		Use:   "parley",
		Short: "Chat through servers that do not lose, double or reorder a message",
		Long: `parley alone is line mode: sign up or log in, then type. With a command it does one thing and
ends, for people and scripts.`,
		Example: `  parley signup ada
  parley send bob hello there
  parley watch`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          noArgs,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			return begin(a, cmd)
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return runLineMode(cmd.Context(), a, forLineMode()) },
	}
	a.settings = settings{}
	a.settings.flags(root.PersistentFlags())
	root.SetFlagErrorFunc(badFlag)
	root.Version = realnet.BuildVersion()
	root.SetVersionTemplate("parley " + realnet.BuildVersion() + " " + goVersion() + "\n")
	root.SetIn(a.stdin)
	root.SetOut(a.stdout)
	root.SetErr(a.stderr)
	addCommands(root, a)
	root.AddCommand(topics()...)
	root.CompletionOptions.HiddenDefaultCmd = false
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	completer{a}.completeFlags(root)
	return root
}

// begin settles the global flags, when they are parsed and before the command runs.
func begin(a *app, cmd *cobra.Command) error {
	if name := cmd.Name(); name == cobra.ShellCompRequestCmd || name == cobra.ShellCompNoDescRequestCmd {
		return nil // the flags that count are those of the line being typed: see people
	}
	if err := a.configure(cmd.Flags()); err != nil {
		return err
	}
	a.started = true
	switch {
	case a.settings.record == "":
		return nil
	case isOffline(cmd):
		return usage("%s has nothing to --record", cmd.CommandPath())
	}
	return a.startRecording(cmd.Context())
}

func (a *app) configure(flags *pflag.FlagSet) (err error) {
	if a.places, err = findPlaces(a.getenv); err != nil {
		return err
	}
	if err := a.settings.fill(flags, a.getenv, a.places.configFile()); err != nil {
		return err
	}
	if err := a.recallServers(); err != nil {
		return err
	}
	return a.recallKeys()
}

// args makes wrong usage of what cobra finds wrong with the arguments.
func args(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, list []string) error {
		err := check(cmd, list)
		if err == nil {
			return nil
		}
		text := "too many arguments"
		switch {
		case strings.Contains(cmd.Use, " ") && tooFew(check, cmd, len(list)):
			text = "something is missing"
		case len(list) == 1:
			text = fmt.Sprintf("%q is one argument too many", list[0])
		}
		return &problem{exit: exitUsage, text: fmt.Sprintf("%s: it is %s %s", text, cmd.Parent().CommandPath(), cmd.Use),
			hint: cmd.CommandPath() + " --help"}
	}
}

// tooFew reports whether a command that does not take n arguments takes a few more.
func tooFew(check cobra.PositionalArgs, cmd *cobra.Command, n int) bool {
	return slices.ContainsFunc([]int{1, 2, 3}, func(more int) bool { return check(cmd, make([]string, n+more)) == nil })
}

// noArgs is for commands behind which only another command may stand.
func noArgs(cmd *cobra.Command, list []string) error {
	if len(list) > 0 {
		return noSuchCommand(cmd, list[0])
	}
	return nil
}

// topics are pages of help that are no commands.
func topics() []*cobra.Command {
	return []*cobra.Command{
		{Use: "environment", Short: "Variables and files", Long: environmentHelp},
		{Use: "exit-codes", Short: "What the exit codes mean", Long: exitHelp},
		{Use: "line-mode", Short: "What can be typed in line mode", Long: lineModeHelp + forLineMode().fullHelp()},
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

const exitHelp = `  0  done
  1  the answer is no, or an error without a better number
 10  check: illegal, no order explains the history
 11  check: the order that the positions claim does not explain it
 12  check: unknown, undecided or too little seen
 64  wrong usage
 65  bad data: a bad name, a bad, empty or too large text; check: a file is no history
 66  check: a file could not be read
 67  no such user or room
 69  definitely not applied, safe to run again: no server, no leader, busy, full
 70  a bug: a check of our own failed, such as a gap in the feed
 73  the name is taken
 75  not known yet: parley outbox retry settles it; running send again would be a second message,
     unless it has an --id
 76  other protocol version, other cluster, or a changed key
 77  not allowed: wrong password, not logged in, taken over, and every other refusal
 78  configuration
 79  logged in elsewhere
130  Ctrl+C; 129 and 143: stopped by SIGHUP and SIGTERM before it was done

A number tells what became of the command, not of this machine: if the cluster has acknowledged a
message, it is 0, though the disk here is full; a warning says so. A dialogue in a pipe ends with the
number of the first line that was not done. watch ends with 0 when SIGHUP or SIGTERM tells it to
leave; so does a dialogue at a terminal, unless something waits in the outbox: then it is 75.`

// lineModeHelp stands above the verbs.
const lineModeHelp = `At the first prompt:
  1|NAME   sign up          2|NAME   log in          2|NAME!   log in, and end the login elsewhere

Then (a / works for the \):
`
