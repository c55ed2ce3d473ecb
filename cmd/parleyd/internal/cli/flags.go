package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// These are the standard help texts for --data, which say what kind of server a command needs.
const (
	ThisServer    = "use the server whose data directory is `DIR`"
	RunningServer = "use the running server whose data directory is `DIR`"
	AnyServer     = "find the cluster through `DIR`, the data directory of any of its servers"
)

// DataFlag declares --data, with the value of *dir as its default. CompleteHints inserts that directory into hints.
func DataFlag(flags *pflag.FlagSet, dir *string, help string) {
	flags.StringVar(dir, "data", *dir, help)
}

// JSONFlag declares --json. It returns the flag, so that the caller can extend its help text.
func JSONFlag(flags *pflag.FlagSet, asJSON *bool) *pflag.Flag {
	flags.BoolVar(asJSON, "json", false, "print the result as a JSON object")
	return flags.Lookup("json")
}

// ExplainFlagError converts an error from parsing the flags of cmd to a usage error without Go's own terms.
func ExplainFlagError(cmd *cobra.Command, err error) error {
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		err = fmt.Errorf("invalid value %.80q for --%s: %w", invalid.GetValue(), invalid.GetFlag().Name, invalid.Unwrap())
	}
	return Fail(ExitUsage, err, "run "+cmd.CommandPath()+" --help to list its flags")
}
