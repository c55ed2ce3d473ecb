package cli

import "github.com/spf13/pflag"

// The usual help texts of --data. They say which server a command needs.
const (
	ThisServer    = "use the server whose data directory is `DIR`"
	RunningServer = "use the running server whose data directory is `DIR`"
	AnyServer     = "find the cluster through `DIR`, the data directory of any of its servers"
)

// DataFlag declares --data, with the value of *dir as its default. CompleteHints puts that directory into hints.
func DataFlag(flags *pflag.FlagSet, dir *string, help string) {
	flags.StringVar(dir, "data", *dir, help)
}

// JSONFlag declares --json. It returns the flag, for a command that has more to say in its help.
func JSONFlag(flags *pflag.FlagSet, asJSON *bool) *pflag.Flag {
	flags.BoolVar(asJSON, "json", false, "print the result as a JSON object")
	return flags.Lookup("json")
}
