// Package shorthelp fits the help of a program, and of its commands with many flags, on one screen. The short help
// shows what an ordinary team needs, and "help --all" shows the rest. Nothing is hidden from shell completion or the
// reference.
package shorthelp

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Page is the short help of one command.
type Page struct {
	Intro    string // replaces the command's description; may be empty
	Commands string // subcommand names, separated by spaces, in display order
	Flags    string // likewise for flags
}

// width is the number of columns at which flag descriptions wrap.
const width = 80

// Install gives commands a short help, and adds --all to the help command, which it returns. The keys of pages are
// command paths, such as "parleyd serve".
func Install(root *cobra.Command, pages map[string]Page) (help *cobra.Command) {
	root.InitDefaultHelpCmd()
	help, _, _ = root.Find([]string{"help"}) // it has just been added
	help.Short = "Show help for a command or topic"
	help.Long = ""
	all := help.Flags().Bool("all", false, "list all commands and flags, instead of the common ones")
	fullHelp := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if page, isShort := pages[cmd.CommandPath()]; isShort && !*all {
			page.write(cmd.OutOrStdout(), cmd)
		} else {
			fullHelp(cmd, args)
		}
	})
	return help
}

func (p Page) write(w io.Writer, cmd *cobra.Command) {
	program := cmd.Root().Name()
	fmt.Fprintf(w, "%s\n\n", cmp.Or(p.Intro, cmd.Long))
	if cmd.HasParent() {
		fmt.Fprintf(w, "Usage: %s\n\nCommon flags:\n%s\nFor details and all flags, run:  %s help --all%s\n",
			cmd.UseLine(), p.flagList(cmd), program, strings.TrimPrefix(cmd.CommandPath(), program))
		return
	}
	fmt.Fprintf(w, "Common commands:\n%s\nMore help:\n"+
		"  %[2]s help --all       List all commands, global flags and help topics\n"+
		"  %[2]s COMMAND --help   Show a command's flags and examples\n", p.commandList(cmd), program)
}

func (p Page) commandList(parent *cobra.Command) string {
	names := strings.Fields(p.Commands)
	longest := 0
	for _, name := range names {
		longest = max(longest, len(name))
	}
	var list strings.Builder
	for _, name := range names {
		cmd, _, _ := parent.Find([]string{name})
		if cmd == parent {
			panic(fmt.Sprintf("%s has no command %q", parent.CommandPath(), name))
		}
		fmt.Fprintf(&list, "  %-*s  %s\n", longest, cmd.Name(), cmd.Short)
	}
	return list.String()
}

func (p Page) flagList(cmd *cobra.Command) string {
	var flags pflag.FlagSet
	for name := range strings.FieldsSeq(p.Flags) {
		flags.AddFlag(cmd.Flag(name))
	}
	// pflag leaves space for short forms, which these flags don't have.
	const unused = "    "
	return strings.ReplaceAll("\n"+flags.FlagUsagesWrapped(width+len(unused)), "\n"+unused, "\n")[1:]
}
