// Command parleysim runs simulated worlds: one, or many on all cores; looks into them, makes failing
// ones small, and measures how many planted bugs they find.
//
// What a world is, and what is checked in it, is in package sim; this is files, processes, cores and
// words around it. Every failure passes through one place, report, which prints it and picks the exit
// code.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/cmd/internal/suggest"
	"parley/internal/sys/bounded"
	"parley/sim"
)

func init() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(800) // a world is small and soon gone
	}
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second Ctrl+C ends at once
	stopWatchdog := runs.Start()
	code := run(ctx, os.Args[1:], stdio{os.Stdin, os.Stdout, os.Stderr})
	stopWatchdog()
	fmt.Fprint(os.Stderr, runs.Stalled())
	os.Exit(code)
}

// stdio is where a command reads and writes.
type stdio struct {
	in       io.Reader
	out, err io.Writer
}

// Exit codes.
const (
	exitOK          = 0
	exitNo          = 1  // something was found, or an error without a better number
	exitUsage       = 64 // wrong usage
	exitData        = 65 // a file is no plan
	exitNoInput     = 66 // a file could not be read
	exitBlind       = 70 // the canary lived: what was said of other worlds means nothing
	exitInterrupted = 130
)

// exitError is an error with its exit code and, when there is one, a remedy. Without a text, all has
// been said.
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

// said ends a command whose output has told why.
func said(code int) error { return &exitError{code: code, err: errors.New("")} }

// run is the program without the process.
func run(ctx context.Context, args []string, io stdio) int {
	root := newRoot(io)
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	if hint := synonyms.Hint(cmd, "parleysim help"); err != nil && hint != "" {
		err = &exitError{exitUsage, err, hint}
	}
	return report(err, io.err)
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
	case errors.Is(err, context.Canceled):
		code, err = exitInterrupted, errors.New("interrupted")
	case strings.HasPrefix(err.Error(), "unknown command"):
		code, hint = exitUsage, "parleysim help shows all commands"
	}
	if text := err.Error(); text != "" {
		fmt.Fprintf(w, "parleysim: %s\n", bounded.Message(text))
	}
	if hint != "" {
		fmt.Fprintf(w, "hint: %s\n", bounded.Message(hint))
	}
	return code
}

func newRoot(io stdio) *cobra.Command {
	root := &cobra.Command{
		Use:   "parleysim",
		Short: "Test Parley in a simulator",
		Long: `parleysim runs Parley's servers and clients with a simulated network, disks and clocks. It injects
faults, such as crashes and packet loss, and checks that Parley's guarantees still hold.

Each simulation run follows a plan that lists the servers, faults and client operations. Plans are
generated from seeds, and the same seed always produces the same run. Checkers examine every step. If
an invariant is violated, the run fails and prints a short failure report. A panic is reported in the
same way. If a run is stuck in an endless loop, the program prints its seed and stack, and exits with
code 1.

  parleysim play                    watch a cluster in your browser and try to break it
  parleysim run --seed=4711         run one simulation
  parleysim fleet --seeds=1-10000   run many simulations on all cores
  parleysim shrink --seed=4711      reduce a failing run to a small plan that fails the same way
  parleysim mutants                 plant bugs and count how many are found

Exit codes:
    0  all checks passed
    1  a check failed, or another error occurred
   64  usage error
   65  a file is not a valid plan or input log
   66  a file could not be read
   70  the checkers missed deliberate data loss, so passing runs cannot be trusted
  130  interrupted

For more information, see docs/internals/simulator.md.`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          cobra.NoArgs,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetIn(io.in)
	root.SetOut(io.out)
	root.SetErr(io.err)
	root.SetFlagErrorFunc(flagError)
	root.AddCommand(newRun(io), newPlay(io), newFleet(io), interruptible(newReplay(io)), newShrink(io),
		newReport(io), newMutants(io), newGuards(io), newOverlay(io), interruptible(newExplore(io)), interruptible(newCrashes(io)),
		newConditions(io), newCoverage(io))
	for _, c := range root.Commands() {
		if c.Args == nil {
			c.Args = noArgs
		}
	}
	return root
}

// flagError knows that people come from go test, whose flags have one dash.
func flagError(cmd *cobra.Command, err error) error {
	if unknown := suggest.UnknownCommand(cmd); unknown != nil {
		return unknown
	}
	hint := cmd.CommandPath() + " --help shows its flags"
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		typed := unknown.GetSpecifiedShortnames()
		if name, _, _ := strings.Cut(typed, "="); cmd.Flags().Lookup(name) != nil {
			hint = fmt.Sprintf("write two dashes: %s --%s", cmd.CommandPath(), typed)
		}
	}
	return &exitError{exitUsage, err, hint}
}

func noArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	flag, hint := "seed", ""
	if strings.HasSuffix(args[0], ".json") {
		flag = "plan"
	}
	if cmd.Flags().Lookup(flag) != nil {
		hint = fmt.Sprintf("if that is a %s, write --%[1]s=%s", flag, args[0])
	}
	return &exitError{exitUsage, fmt.Errorf("%s takes no argument %q", cmd.CommandPath(), args[0]), hint}
}

// readPlan reads the plan in a file; - is standard input.
func readPlan(io stdio, name string) (sim.Plan, error) {
	in := io.in
	if name != "-" {
		f, err := os.Open(name)
		if err != nil {
			return sim.Plan{}, &exitError{code: exitNoInput, err: err}
		}
		defer f.Close()
		in = f
	}
	p, err := sim.ReadPlan(bounded.NewReader(in, bounded.Record))
	if err != nil {
		return p, &exitError{exitData, fmt.Errorf("%s: %w", name, err), "sim/plan/plan.go documents the format, and parleysim run --seed=1 --save=FILE writes an example"}
	}
	return p, nil
}
