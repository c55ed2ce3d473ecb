package verbs

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/cmd/internal/suggest"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
)

// badFlag converts a pflag error into a usage error, with a hint about what the user may have meant.
func badFlag(cmd *cobra.Command, err error) error {
	if unknown := suggest.UnknownCommand(cmd); unknown != nil {
		return unknown
	}
	p := problem.Usage("%s", err)
	p.Hint = helpHint(cmd)
	if missing, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		if name := missing.GetFlag().Name; name == "in" || name == "room" {
			p.Hint = shellCommentHint
		}
	}
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		p.Text = fmt.Sprintf("invalid value %.100q for --%s: %s",
			invalid.GetValue(), invalid.GetFlag().Name, invalid.Unwrap())
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return p
	}
	if before := cmd.Annotations[takesText]; before != "" {
		p.Hint = "to pass text that starts with a dash, put -- before it: " + cmd.CommandPath() + " " + before + " -- TEXT"
	}
	if name := unknown.GetSpecifiedName(); unknown.GetSpecifiedShortnames() != "" {
		p.Text = "unknown flag -" + name
	} else {
		p.Text = fmt.Sprintf("unknown flag --%.100s", name)
		p.Hint = problem.DidYouMean("--", problem.SimilarFlags(name, cmd.Flags()), p.Hint)
	}
	return p
}

// exclusiveGroups is the annotation in which cobra's MarkFlagsMutuallyExclusive lists a flag's groups.
const exclusiveGroups = "cobra_annotation_mutually_exclusive"

// checkExclusiveFlags returns a usage error if two flags exclude each other. It runs before cobra's own check, whose
// error has no type and shows cobra's internals.
func checkExclusiveFlags(cmd *cobra.Command) (err error) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		for _, other := range strings.Fields(strings.Join(f.Annotations[exclusiveGroups], " ")) {
			if err == nil && other != f.Name && cmd.Flags().Changed(other) {
				err = &problem.Error{Exit: exit.Usage, Hint: helpHint(cmd),
					Text: fmt.Sprintf("--%s cannot be combined with --%s", f.Name, other)}
			}
		}
	})
	return err
}
