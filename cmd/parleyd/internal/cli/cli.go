// Package cli contains the code shared by all parleyd commands: exit codes, hints, prompts, locating the data
// directory, and calling the server that runs in it.
package cli

import (
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
)

// Stdio holds a command's standard input, output and error streams.
type Stdio struct {
	In       io.Reader
	Out, Err io.Writer
}

// NoArgs is a cobra argument validator that rejects all positional arguments.
func NoArgs(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return Fail(ExitUsage, fmt.Errorf("unexpected argument %.80q", args[0]), "run "+cmd.CommandPath()+" --help for usage")
	}
	return nil
}

// OutliveBrokenPipes makes a write to a closed pipe return an error instead of killing the process. It doesn't use
// signal.Ignore, because a SIGPIPE from any socket that arrives during that call would kill the process.
func OutliveBrokenPipes() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// OneFile is a cobra argument validator that requires exactly one file name.
func OneFile(cmd *cobra.Command, args []string) error {
	if len(args) != 1 || args[0] == "" {
		example, _, _ := strings.Cut(strings.TrimSpace(cmd.Example), "\n")
		return Fail(ExitUsage, fmt.Errorf("%s requires exactly one FILE", cmd.CommandPath()),
			Either(example == "", "", "for example: "+example))
	}
	return nil
}
