package verbs

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
)

// takesText is the annotation key for commands whose last arguments are free text. Its value is the usage of the
// arguments that precede the text.
const takesText = "text"

// keepsDashes is the annotation key for free-text commands that receive a "--" after their first argument as an
// argument, because it marks where the text begins.
const keepsDashes = "dashes"

// flagLike matches arguments that look like a flag, known or not. It excludes -5, "->" and anything with a space.
var flagLike = regexp.MustCompile(`^--?[A-Za-z][A-Za-z0-9-]*(=\S*)?$`)

// separate reorders the arguments of a free-text command: first the flags, then "--", then the text, so that no part of
// the text is parsed as a flag.
func separate(root *cobra.Command, args []string) []string {
	cmd, rest, err := root.Find(args)
	if err != nil || cmd.Annotations[takesText] == "" {
		return args
	}
	cmd.InitDefaultHelpFlag()
	cmd.InheritedFlags() // merges the inherited flags into cmd.Flags()
	flags := strings.Fields(cmd.CommandPath())[1:]
	text := []string{"--"}
	mayExclude := cmd.Flags().Lookup(forgivingFlag) != nil && !slices.Contains(args, "--"+forgivingFlag+"=false")
	for len(rest) > 0 {
		arg := rest[0]
		rest = rest[1:]
		known, valueFollows := knownFlag(cmd.Flags(), arg)
		switch {
		case arg == "--":
			if cmd.Annotations[keepsDashes] != "" && len(text) > 1 {
				text = append(text, arg)
			}
			text = append(text, rest...)
			rest = nil
		case valueFollows && len(rest) > 0:
			flags = append(flags, arg, rest[0])
			rest = rest[1:]
		case valueFollows:
			// The value is missing. Omit "--", which would be parsed as the value.
			return append(flags, arg)
		case mayExclude && !known && flagLike.MatchString(arg) && arg[1] != '-':
			// This is an excluded search term, as in "parley search invoice -draft".
			text = append(text, arg)
		case known || flagLike.MatchString(arg):
			flags = append(flags, arg)
		default:
			text = append(text, arg)
		}
	}
	return append(flags, text...)
}

// knownFlag reports whether pflag finds a flag in arg, and whether the next argument is its value.
func knownFlag(flags *pflag.FlagSet, arg string) (known, valueFollows bool) {
	if name, long := strings.CutPrefix(arg, "--"); long {
		name, _, value := strings.Cut(name, "=")
		f := flags.Lookup(name)
		return f != nil, f != nil && !value && f.NoOptDefVal == ""
	}
	if len(arg) < 2 || arg[0] != '-' {
		return false, false
	}
	for i := 1; i < len(arg); i++ {
		if arg[i] >= 0x80 {
			return false, false
		}
		f := flags.ShorthandLookup(arg[i : i+1])
		switch {
		case f == nil:
			return false, false
		case f.NoOptDefVal == "":
			return true, i == len(arg)-1
		case i+1 < len(arg) && arg[i+1] == '=':
			return true, false
		}
	}
	return true, false
}

// args wraps a cobra argument validator so that its errors become usage errors.
func args(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, list []string) error {
		err := check(cmd, list)
		if err == nil {
			return nil
		}
		text := "too many arguments"
		switch {
		case strings.Contains(cmd.Use, " ") && hasTooFewArgs(check, cmd, len(list)):
			return wrongArguments(cmd, missingArgument(cmd, len(list)))
		case len(list) == 1:
			text = fmt.Sprintf("unexpected argument %q", list[0])
		}
		return wrongArguments(cmd, text)
	}
}

// missingArgument names the required argument that follows the first n.
func missingArgument(cmd *cobra.Command, n int) string {
	required := slices.DeleteFunc(strings.Fields(cmd.Use)[1:], func(word string) bool {
		return strings.ContainsAny(word, "[]")
	})
	if n >= len(required) {
		return "missing argument"
	}
	return "missing argument " + strings.TrimSuffix(required[n], "…")
}

// rejectEmptyArgs is a validator for commands in which an omitted argument selects a default or a wider scope. An empty
// argument is probably an unset shell variable, so it must not count as omitted.
func rejectEmptyArgs(cmd *cobra.Command, list []string) error {
	if slices.Contains(list, "") {
		return wrongArguments(cmd, "an argument is empty")
	}
	return nil
}

func wrongArguments(cmd *cobra.Command, text string) *problem.Error {
	return &problem.Error{Exit: exit.Usage,
		Text: fmt.Sprintf("%s\nusage: %s %s", text, cmd.Parent().CommandPath(), cmd.Use),
		Hint: helpHint(cmd)}
}

func helpHint(cmd *cobra.Command) string {
	return "for usage, run " + cmd.CommandPath() + " --help"
}

// hasTooFewArgs reports whether a command that rejects n arguments would accept up to three more.
func hasTooFewArgs(check cobra.PositionalArgs, cmd *cobra.Command, n int) bool {
	return slices.ContainsFunc([]int{1, 2, 3}, func(more int) bool { return check(cmd, make([]string, n+more)) == nil })
}

// noArgs is the validator for commands that can be followed only by a subcommand.
func noArgs(_ *cobra.Command, list []string) error {
	if len(list) > 0 {
		return problem.Usage("unknown command %q", list[0]) // Run adds suggestions
	}
	return nil
}
