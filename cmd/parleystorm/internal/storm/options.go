//go:build linux

package storm

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Options configures a run with real processes.
type Options struct {
	Seed     uint64        // determines the fault schedule
	Time     time.Duration // the minimum time for which faults are injected
	Patience time.Duration // the timeout for each step
	Faults   Faults        // the faults to inject
	Parleyd  string        // the server program, or "" to build it from the current module
	Files    int           // the number of uploads in the file storage test, or 0 for the normal chaos test
}

// Command returns the command line that repeats this run's fault schedule.
func (o Options) Command() string {
	command := fmt.Sprintf("go run ./cmd/parleystorm --seed %d --time %v", o.Seed, o.Time)
	if o.Files > 0 {
		command = fmt.Sprintf("go run ./cmd/parleystorm --seed %d --files %d", o.Seed, o.Files)
	}
	if len(o.Faults) < len(faults) {
		command += " --faults " + strings.Join(o.Faults.names(), ",")
	}
	if o.Parleyd != "" {
		command += fmt.Sprintf(" --parleyd %q", o.Parleyd)
	}
	return command
}

// Faults is a selection of the faults for real processes.
type Faults []*fault

func (list Faults) names() (names []string) {
	for _, f := range list {
		names = append(names, f.name)
	}
	return names
}

// FaultNames returns the names that ChooseFaults accepts.
func FaultNames() []string { return Faults(allFaults()).names() }

// ChooseFaults returns the faults in the comma-separated list names, in table order. An empty list selects all.
func ChooseFaults(names string) (Faults, error) {
	all := allFaults()
	wanted := strings.Split(names, ",")
	if names == "" {
		return all, nil
	}
	for _, name := range wanted {
		if !slices.ContainsFunc(all, func(f *fault) bool { return f.name == name }) {
			return nil, fmt.Errorf("--faults has %q, want some of %s", name, strings.Join(FaultNames(), ","))
		}
	}
	if slices.Contains(wanted, addFault) != slices.Contains(wanted, removeFault) {
		return nil, fmt.Errorf("--faults needs both %s and %s, or neither: one undoes the other", addFault, removeFault)
	}
	return slices.DeleteFunc(all, func(f *fault) bool { return !slices.Contains(wanted, f.name) }), nil
}
