//go:build linux && (slow || nightly)

package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"reflect"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/cmd/parleystorm/internal/storm"
	"parley/internal/testing/tier"
)

// The storm in virtual time: docs/internals/virtual-storm.md. This file runs seeds and reports on them.

var (
	seedFlag   = flag.String("seed", "", "run the storm of this seed in virtual time")
	seedsFlag  = flag.String("seeds", "", "run one storm for each seed of a range, such as 1-100")
	faultsFlag = flag.String("faults", "",
		"draw only these kinds, with commas. A leading + adds to the defaults, and - removes")
	backupRoundsFlag = flag.String("backup-rounds", "",
		"with -faults=backup-damage: play the rounds whose names match this regular expression, instead of drawing some")
	keepFlag  = flag.Bool("keep", false, "keep history, logs and data even if a storm passes")
	stallFlag = flag.Duration("stopped-after", 2*time.Minute,
		"fail if a second of virtual time takes so long in real time")
)

// enoughSeeds is how many must have every fault, operation and event between them.
const enoughSeeds = 100

const unitFile = "../../tools/package/files/parleyd.service"

func init() { prepareProcess = prepareForSeeds }

// prepareForSeeds does what must be done once for the process, and outside of any bubble.
func prepareForSeeds() {
	flag.Parse()
	if chosen := flag.Lookup("test.run").Value; *seedFlag+*seedsFlag != "" && chosen.String() == "" {
		_ = chosen.Set("^TestSeeds$") // any text is taken
	}
	// The first Notify starts a goroutine that waits for the system. In a bubble it would stop the clock.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	slog.SetLogLoggerLevel(slog.LevelError) // the Go bot warns about each outage
	// Servers are known by their names. So code that goes past its host's network fails here, and asks no resolver.
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		panic("a name was looked up past the virtual network")
	}}
}

// TestSeeds runs the storm in virtual time.
//
//	go test -tags slow ./cmd/parleystorm -seed=N
func TestSeeds(t *testing.T) {
	tier.Slow(t)
	seeds, err := chosenSeeds(*seedFlag, *seedsFlag)
	if err != nil {
		t.Fatal(err)
	}
	kinds, err := storm.ChooseKinds(*faultsFlag)
	if err != nil {
		t.Fatal(err)
	}
	all := storm.NewTally()
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			all.Seeds++
			for _, p := range storm.DrawPlans(seed, kinds, *backupRoundsFlag) {
				result := runVirtual(t, seed, p)
				all.Add(result)
				report(t, result, len(seeds) == 1)
				if t.Failed() {
					return
				}
			}
		})
	}
	if len(seeds) > 1 {
		tell(t, all.String())
	}
	if err := all.Lacks(kinds); err != nil && len(seeds) >= enoughSeeds && !t.Failed() {
		t.Error(err)
	}
}

func chosenSeeds(one, span string) (seeds []uint64, err error) {
	if one+span == "" {
		return storm.FixedSeeds, nil
	}
	if one != "" && span != "" {
		return nil, errors.New("give -seed or -seeds, not both")
	}
	from, to, isRange := strings.Cut(span, "-")
	if !isRange {
		from = one + span
		to = from
	}
	first, badFirst := strconv.ParseUint(from, 10, 63)
	last, badLast := strconv.ParseUint(to, 10, 63)
	if badFirst != nil || badLast != nil || last < first || last-first >= 1e6 {
		return nil, fmt.Errorf(
			"%q is no seed and no range: want a number for -seed, or up to a million for -seeds, such as 1-100",
			one+span,
		)
	}
	for seed := first; seed <= last; seed++ {
		seeds = append(seeds, seed)
	}
	return seeds, nil
}

func runVirtual(t *testing.T, seed uint64, p storm.Plan) *storm.Outcome {
	return storm.RunVirtual(t, seed, p,
		storm.VirtualOptions{UnitFile: unitFile, StoppedAfter: *stallFlag, Command: virtualCommand(seed)})
}

func virtualCommand(seed uint64) string {
	command := fmt.Sprint("go test -tags slow -timeout=0 ./cmd/parleystorm -seed=", seed)
	if *faultsFlag != "" {
		command += " -faults=" + *faultsFlag
	}
	if *backupRoundsFlag != "" {
		command += " -backup-rounds='" + *backupRoundsFlag + "'"
	}
	return command
}

// report tells a storm's story, or only one line of it among many seeds.
func report(t *testing.T, o *storm.Outcome, whole bool) {
	text := o.Summary()
	if o.Err != nil {
		t.Error("\n" + text)
		return
	}
	if whole {
		text = o.Story() + text
	}
	if *keepFlag {
		text += "\nThe history, the logs and the data are in " + o.Dir
	} else if err := os.RemoveAll(o.Dir); err != nil {
		t.Error(err)
	}
	tell(t, text)
}

// tell prints what a person should see although the test passes. go test hides that without -v, so a
// terminal gets it directly.
func tell(t *testing.T, text string) {
	if !testing.Verbose() && *seedFlag+*seedsFlag != "" {
		if terminal, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0); err == nil {
			defer terminal.Close()
			fmt.Fprintln(terminal, text)
			return
		}
	}
	fmt.Fprintln(t.Output(), text)
}

// -seed takes a number, and -seeds a range.
func TestChosenSeeds(t *testing.T) {
	tier.Slow(t)
	for _, c := range []struct {
		one, span string
		want      []uint64
	}{
		{"", "", storm.FixedSeeds}, {"7", "", []uint64{7}}, {"", "7", []uint64{7}}, {"", "3-5", []uint64{3, 4, 5}},
		{"x", "", nil}, {"-1", "", nil}, {"", "5-3", nil}, {"", "1-99999999", nil}, {"1", "1-2", nil},
	} {
		if got, err := chosenSeeds(c.one, c.span); !reflect.DeepEqual(got, c.want) || (err == nil) != (c.want != nil) {
			t.Errorf("-seed=%s -seeds=%s: got %v and %v", c.one, c.span, got, err)
		}
	}
}
