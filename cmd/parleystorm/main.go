//go:build linux

// Command parleystorm is a chaos test for real servers. It builds parleyd and runs a cluster on loopback, with each
// server behind a proxy. Simulated users chat through the real client while servers are killed, frozen, partitioned,
// replaced and added. Afterwards, the linearizability checker verifies what the users observed, and the servers' rows
// and files are compared. See cmd/parleystorm/README.md.
//
// This package has the flags, help and output. The test itself is in internal/storm.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"parley/cmd/parleystorm/internal/storm"
	"parley/internal/sys/bounded"
)

const (
	exitFailed      = 1
	exitNotRun      = 2
	exitUsage       = 64
	exitInterrupted = 130
)

// maxTime keeps users below the limits in docs/reference/limits.md.
const maxTime = 30 * time.Minute

// maxFiles keeps the file storage test within roughly maxTime.
const maxFiles = 20_000

type options struct {
	storm.Options
	keep bool
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	o, err := parse(args, stdout)
	if errors.Is(err, flag.ErrHelp) {
		return 0
	} else if err != nil {
		fmt.Fprintf(stderr, "parleystorm: %v\nhint: parleystorm --help lists the flags\n", err)
		return exitUsage
	}
	dir, err := os.MkdirTemp("", "parleystorm-")
	if err != nil {
		fmt.Fprintf(stderr,
			"parleystorm: make a directory for the servers: %v\nhint: set TMPDIR to one that you can write\n", err)
		return exitNotRun
	}
	code := 0
	switch err = storm.Run(ctx, o.Options, dir, stdout); {
	case ctx.Err() != nil:
		fmt.Fprintln(stderr, "parleystorm: interrupted; all servers have ended")
		code = exitInterrupted
	case storm.CouldNotRun(err):
		fmt.Fprintln(stderr, "parleystorm: could not run:", err)
		code = exitNotRun
	case err != nil:
		fmt.Fprintf(stdout, "FAIL  %v\nThe same schedule again: %s\n", err, o.Command())
		code = exitFailed
	default:
		fmt.Fprintln(stdout, "PASS  seed", o.Seed)
	}
	if o.keep || code == exitFailed {
		fmt.Fprintf(stdout, "The history (%s), the logs and the servers' data are in %s\n", storm.HistoryName, dir)
	} else if err := os.RemoveAll(dir); err != nil {
		fmt.Fprintln(stderr, "parleystorm:", bounded.Message(err.Error()))
	}
	return code
}

const usage = `Run a chaos test: inject faults into real Parley servers and check what their
clients observed. See cmd/parleystorm/README.md for details.

Examples:
  parleystorm --time 5m
  parleystorm --seed 7 --keep
  parleystorm --files 1000

Flags:
`

func parse(args []string, help io.Writer) (options, error) {
	var o options
	fl := flag.NewFlagSet("parleystorm", flag.ContinueOnError)
	fl.SetOutput(io.Discard)
	fl.Uint64Var(&o.Seed, "seed", 0, "seed for the fault schedule (default: random)")
	fl.DurationVar(&o.Time, "time", time.Minute, "inject faults for this long, and until every kind has occurred")
	fl.DurationVar(&o.Patience, "patience", 3*time.Minute,
		"timeout for each step, such as a few commands from every user")
	names := fl.String("faults", "",
		"inject only these comma-separated faults: "+strings.Join(storm.FaultNames(), ", "))
	fl.StringVar(&o.Parleyd, "parleyd", "", "server `program` to test (default: build it from the current Go module)")
	fl.BoolVar(&o.keep, "keep", false, "keep the history, logs and data even if the test passes")
	fl.IntVar(&o.Files, "files", 0,
		"test file storage instead: upload `N` files while replacing all servers, corrupt some files, then back up and restore")
	err := fl.Parse(args)
	switch {
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprint(help, usage)
		fl.SetOutput(help)
		fl.PrintDefaults()
		return o, err
	case err != nil:
		return o, err
	case fl.NArg() > 0:
		return o, fmt.Errorf("%q is no flag", fl.Arg(0))
	case o.Time < 0 || o.Time > maxTime:
		return o, fmt.Errorf("--time is %v, want 0 to %v. For more, run several seeds", o.Time, maxTime)
	case o.Patience < time.Second:
		return o, fmt.Errorf("--patience is %v, want at least 1s", o.Patience)
	case o.Files < 0 || o.Files > maxFiles:
		return o, fmt.Errorf("--files is %d, want at most %d", o.Files, maxFiles)
	case o.Files > 0 && *names != "":
		return o, errors.New("--files has its own faults, so it takes no --faults")
	}
	seeded := false
	fl.Visit(func(f *flag.Flag) { seeded = seeded || f.Name == "seed" })
	if !seeded {
		o.Seed = rand.Uint64N(1e9)
	}
	o.Faults, err = storm.ChooseFaults(*names)
	return o, err
}
