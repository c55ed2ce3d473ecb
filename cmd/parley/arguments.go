package main

import (
	"regexp"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// takesText marks the commands whose last arguments are text: anything may stand there. Its value is what comes before.
const takesText = "text"

// flagLike is what is meant as a flag, known or not: -5, "->" and what has a space in it are not.
var flagLike = regexp.MustCompile(`^--?[A-Za-z][A-Za-z0-9-]*(=\S*)?$`)

// separate puts the flags of such a command first, and its text behind a "--", where no part of it can be taken for a flag.
func separate(root *cobra.Command, args []string) []string {
	cmd, rest, err := root.Find(args)
	if err != nil || cmd.Annotations[takesText] == "" {
		return args
	}
	cmd.InitDefaultHelpFlag()
	cmd.InheritedFlags() // so that Flags has them
	flags, text := strings.Fields(cmd.CommandPath())[1:], []string{"--"}
	for len(rest) > 0 {
		arg := rest[0]
		rest = rest[1:]
		known, valueFollows := knownFlag(cmd.Flags(), arg)
		switch {
		case arg == "--":
			text, rest = append(text, rest...), nil
		case valueFollows && len(rest) > 0:
			flags = append(flags, arg, rest[0])
			rest = rest[1:]
		case valueFollows: // it is missing, and "--" must not be taken for it
			return append(flags, arg)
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
