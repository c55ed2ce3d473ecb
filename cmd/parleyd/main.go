// Command parleyd runs a server of a Parley cluster, and looks after it.
//
// Flags and one call: what a server does is in package realnet. Every failure passes through one
// place, report, which prints it with what to do next and picks the exit code.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"parley/realnet"
	"parley/realnet/progress"
)

func main() {
	os.Exit(run(os.Args[1:], stdio{os.Stdin, os.Stdout, os.Stderr}))
}

// stdio is where a command reads and writes.
type stdio struct {
	in       io.Reader
	out, err io.Writer
}

// The exit codes. exitCodesHelp explains them.
const (
	exitOK       = 0
	exitNo       = 1 // the answer is no, or an error without a better number
	exitNoQuorum = 2 // status
	exitUsage    = 64
	exitNobody   = 69 // no server answers
	exitDisk     = 74
	exitConfig   = 78
)

// exitError is an error with its exit code and, when there is one, a remedy.
type exitError struct {
	code int
	err  error
	hint string
}

func (e *exitError) Error() string { return e.err.Error() }
func (e *exitError) Unwrap() error { return e.err }

func usage(format string, args ...any) error {
	return &exitError{code: exitUsage, err: fmt.Errorf(format, args...)}
}

func config(err error, hint string) error { return &exitError{exitConfig, err, hint} }

// run is the program without the process.
func run(args []string, io stdio) int {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	root := newRoot(io)
	root.SetArgs(args)
	return report(completeHints(root.ExecuteContextC(progress.With(ctx, progress.New(io.err)))), io.err)
}

// report prints an error and picks the exit code.
func report(err error, w io.Writer) int {
	if err == nil {
		return exitOK
	}
	code, hint := exitNo, ""
	var exit *exitError
	switch {
	case errors.As(err, &exit):
		code, hint = exit.code, exit.hint
	case strings.HasPrefix(err.Error(), "unknown command"):
		code, hint = exitUsage, "parleyd help shows all commands"
	}
	if text := err.Error(); text != "" {
		fmt.Fprintf(w, "parleyd: %s\n", text)
	}
	if hint != "" {
		fmt.Fprintf(w, "hint: %s\n", hint)
	}
	return code
}

// newRoot builds the command tree.
func newRoot(io stdio) *cobra.Command {
	root := &cobra.Command{
		Use:   "parleyd",
		Short: "Run servers of a Parley cluster",
		Long: "parleyd runs the servers of a Parley cluster.\n\n" +
			"  parleyd dev       three servers on this machine, to try things out\n" +
			"  parleyd init      make a server's directory\n" +
			"  parleyd serve     run it\n" +
			"  parleyd join      make one more server, and run it\n" +
			"  parleyd members   list or remove servers\n" +
			"  parleyd status    show the state of the cluster\n" +
			"  parleyd health    check one server, for a container\n" +
			"  parleyd set       show or change settings\n" +
			"  parleyd domain    serve the page over HTTPS, with certificates that renew themselves\n" +
			"  parleyd user      list and manage accounts\n" +
			"  parleyd bot       make accounts for programs, and revoke their tokens\n" +
			"  parleyd room      list, manage, clean up and delete rooms\n" +
			"  parleyd retention show or set after how many days messages are erased\n" +
			"  parleyd files     list files that are lost or that a server lacks, and choose a bucket for them\n" +
			"  parleyd invite    print a string with which a person or a server can join\n" +
			"  parleyd import    bring people and their history from Slack\n" +
			"  parleyd export    write people, rooms, messages and files as a zip in Slack's format\n" +
			"  parleyd backup    keep its data in a file, and make a new cluster of it\n" +
			"  parleyd verify    check a server's data for damage\n" +
			"  parleyd condemn   say whose data is wrong, when servers differ and none is known to be right\n" +
			"  parleyd upgrade   put the newest features in force, when all servers run the new version",
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          cobra.NoArgs,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.Version = realnet.BuildVersion()
	root.SetVersionTemplate("parleyd {{.Version}}\n")
	root.SetIn(io.in)
	root.SetOut(io.out)
	root.SetErr(io.err)
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return &exitError{exitUsage, err, cmd.CommandPath() + " --help shows its flags"}
	})
	root.AddCommand(newInit(io), newServe(io), newDev(io), newStatus(io), newVerify(io), newCondemn(io), newInvite(io), newUpgrade(io), newHealth(io), newVersion(io))
	for _, c := range root.Commands() {
		c.Args = noArgs
	}
	root.AddCommand(newBackup(io), newRecover(io), newConfirmRestore(io), newLog(io), newUser(io), newBot(io), newRoom(io), newSet(io), newRetention(io))
	root.AddCommand(newJoin(io), newMembers(io), newLead(io), newDomain(io), newFiles(io), newImport(io), newExport(io))
	root.AddCommand(helpTopics()...)
	findsData(root)
	return root
}

func noArgs(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return usage("%s takes no argument %q", cmd.CommandPath(), args[0])
	}
	return nil
}

func newVersion(io stdio) *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version",
		Run: func(*cobra.Command, []string) { fmt.Fprintln(io.out, "parleyd", realnet.BuildVersion()) },
	}
}

// outliveBrokenPipes keeps the process running when the reader of its output has gone: the write fails instead. signal.Ignore would
// do that too, but a SIGPIPE from any socket ends the process if it arrives during that call.
func outliveBrokenPipes() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }
