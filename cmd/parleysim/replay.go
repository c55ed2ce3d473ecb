package main

import (
	"bufio"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"parley/internal/testing/simnames"
	"parley/sim"
	"parley/sim/plan"
)

// replayCommand is `parleysim replay`.
type replayCommand struct {
	stdio
	conditions
	seed, plan, log, diary string
	until                  uint64
}

func newReplay(s stdio) *cobra.Command {
	c := &replayCommand{stdio: s}
	cmd := &cobra.Command{
		Use: "replay --plan=FILE|--seed=SEED|--diary=FILE", Short: "Replay a simulation up to an event, or replay a real server's inputs",
		Long: `Replay a simulation. With --until=N, the command stops after event N and prints the state of every
server and client. The last line of a failure report shows the number of the failing event. If you
pass that number, the command prints the state just before the failure.

With --diary, it reads an input log recorded by parleyd serve --diary, feeds those inputs to the
server code, and stops at the first output that differs from the recording.`,
		Example: "  parleysim replay --seed=4711 --until=500",
		RunE:    func(*cobra.Command, []string) error { return c.run() },
	}
	f := cmd.Flags()
	c.flags(f, string(plan.Lite))
	f.StringVar(&c.seed, "seed", "", seedHelp)
	f.StringVar(&c.plan, "plan", "", planHelp)
	f.StringVar(&c.diary, "diary", "", "replay a real server's input log from `FILE`")
	f.Uint64Var(&c.until, "until", 0, "stop after `N` events or inputs (default: run to the end)")
	f.StringVar(&c.log, "log", "", "write one line for each event to `FILE`")
	return cmd
}

func (c *replayCommand) run() error {
	if c.diary != "" {
		return c.relive()
	}
	p, err := c.chosen(c.stdio, c.seed, c.plan)
	if err != nil {
		return err
	}
	told := sim.Case{Tape: &sim.Tape{}, Repro: c.repro(&p, c.plan), Build: build()}
	told.Result = guarded(p, sim.Options{Until: c.until, Tape: told.Tape, Without: c.noCheckers})
	if c.log != "" {
		if err := writeFile(c.log, func(w io.Writer) error { return sim.WriteLog(w, &told) }); err != nil {
			return err
		}
	}
	switch r := &told.Result; {
	case r.Stopped != "" && r.Failure == nil:
		fmt.Fprint(c.out, simnames.Replace(r.Stopped))
	case r.Failure != nil:
		askPorcupine(&told)
		fmt.Fprint(c.out, sim.Card(&told))
		if r.Stopped != "" {
			fmt.Fprint(c.out, "\n", simnames.Replace(r.Stopped))
		}
		return said(exitNo)
	case c.until > r.Stats.Events:
		return usage("--until=%d: the run ends after %d events", c.until, r.Stats.Events)
	default:
		fmt.Fprint(c.out, sim.PassReport(r, c.picture(&p, c.plan)))
	}
	return nil
}

// writeFile writes a file through a buffer.
func writeFile(name string, write func(io.Writer) error) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	defer f.Close()
	w := bufio.NewWriter(f)
	if err := write(w); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	return f.Close()
}
