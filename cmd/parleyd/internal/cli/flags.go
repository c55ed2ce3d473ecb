package cli

import "github.com/spf13/pflag"

// The usual help texts of --data. They say which server a command needs.
const (
	ThisServer    = "`DIR` is the server's directory"
	RunningServer = "`DIR` is the directory of a server that runs"
	AnyServer     = "`DIR` is the directory of any server of the cluster"
)

// DataFlag declares --data, with the value of *dir as its default. CompleteHints puts that directory into hints.
func DataFlag(flags *pflag.FlagSet, dir *string, help string) {
	flags.StringVar(dir, "data", *dir, help)
}

// JSONFlag declares --json. It returns the flag, for a command that has more to say in its help.
func JSONFlag(flags *pflag.FlagSet, asJSON *bool) *pflag.Flag {
	flags.BoolVar(asJSON, "json", false, "print one JSON object")
	return flags.Lookup("json")
}
