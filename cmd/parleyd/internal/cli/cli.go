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

// Stdio is where a command reads and writes.
type Stdio struct {
	In       io.Reader
	Out, Err io.Writer
}

// NoArgs refuses all arguments.
func NoArgs(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return Usage("%s takes no argument %q", cmd.CommandPath(), args[0])
	}
	return nil
}

// OutliveBrokenPipes keeps the process running when the reader of its output has gone: the write fails instead.
// signal.Ignore would do that too, but a SIGPIPE from any socket ends the process if it arrives during that call.
func OutliveBrokenPipes() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// OneFile wants one argument, a file.
func OneFile(cmd *cobra.Command, args []string) error {
	if len(args) != 1 || args[0] == "" {
		example, _, _ := strings.Cut(strings.TrimSpace(cmd.Example), "\n")
		return Fail(ExitUsage, fmt.Errorf("%s takes one FILE, not %d arguments", cmd.CommandPath(), len(args)),
			Either(example == "", "", "for example: "+example))
	}
	return nil
}
