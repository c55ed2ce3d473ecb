package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"parley/internal/sys/bounded"
	"parley/realnet/progress"
)

// coverageCommand implements `parleysim coverage`.
type coverageCommand struct {
	fleet
	minimum int // in percent
	missed  bool
}

func newCoverage(io stdio) *cobra.Command {
	c := &coverageCommand{fleet: fleet{stdio: io, conditions: conditions{codec: "copy"}}}
	cmd := &cobra.Command{
		Use: "coverage --seeds=A-B", Short: "Measure how many statements in core the simulations execute",
		Long: `Run many simulations and print the share of the statements in core that they executed, by package.

The last column leaves out the statements that a correct, running server or client never executes.
These are failed assertions and the functions in ` + exclusionsFile + `, which gives
the reason for each.

The command builds an instrumented simulator, so it requires Go and a Parley checkout. It does not
modify the checkout.`,
		Example: "  parleysim coverage --seeds=1-100 --missed",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.run(cmd.Context()) },
	}
	f := cmd.Flags()
	f.StringVar(&c.text, "seeds", "1-100", "the seeds to run: a range `A-B`, or a list such as 1-5,9")
	f.StringVar(&c.profile, "profile", "lite", "simulation size: lite, std, long or mixed")
	f.IntVar(&c.minimum, "min", 0, "fail if the runs execute less than `PERCENT` of the reachable statements")
	f.BoolVar(&c.missed, "missed", false, "also list the reachable statements that no run executed")
	f.IntVar(&c.jobs, "jobs", runtime.GOMAXPROCS(0), jobsHelp)
	return cmd
}

func (c *coverageCommand) run(ctx context.Context) error {
	if err := c.check(); err != nil {
		return err
	}
	module, root, err := findModule(ctx)
	if err != nil {
		return err
	}
	profile, err := c.measure(ctx, module, root)
	if err != nil {
		return err
	}
	blocks, err := readBlocks(os.DirFS(root), module, profile)
	if err != nil {
		return err
	}
	if c.missed {
		printMissed(c.stdio.out, blocks)
	}
	if all := printCoverage(c.stdio.out, blocks); 100*all.reached < c.minimum*all.reachable {
		return &exitError{exitNo, fmt.Errorf("the runs executed less than %d%% of the reachable statements", c.minimum),
			"pass --missed to list the others"}
	}
	return nil
}

// measure runs the seeds in an instrumented simulator, and returns its coverage profile.
func (c *coverageCommand) measure(ctx context.Context, module, root string) (string, error) {
	dir, err := os.MkdirTemp("", "coverage")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	program := filepath.Join(dir, "covered.exe")
	profile := filepath.Join(dir, "profile")
	line := progress.New(c.err)
	for _, step := range []struct {
		name string
		args []string
	}{
		// A program writes coverage data only if its main package is instrumented too.
		{"building the simulator", []string{"go", "build", "-cover", "-o", program,
			"-coverpkg=./core/...,./cmd/parleysim", "./cmd/parleysim"}},
		{"running the simulations", []string{program, "fleet", "--no-shrink", "--no-canary", "--seeds=" + c.text,
			"--profile=" + c.profile, fmt.Sprint("--jobs=", c.jobs)}},
		{"reading the counters", []string{"go", "tool", "covdata", "textfmt", "-i", dir, "-o", profile,
			"-pkg", module + "/core/..."}},
	} {
		cmd := exec.CommandContext(ctx, step.args[0], step.args[1:]...)
		cmd.Dir = root
		cmd.Env = append(os.Environ(), "GOCOVERDIR="+dir)
		end := line.Start(step.name, 0, progress.Items)
		out, err := cmd.CombinedOutput()
		end()
		if err != nil {
			return "", fmt.Errorf("%s: %w\n%s", step.name, cmp.Or(ctx.Err(), err), out)
		}
	}
	text, err := bounded.ReadFile(profile, bounded.Journal)
	return string(text), err
}

// statementCounts counts the statements of a package.
type statementCounts struct {
	all, executed      int
	reachable, reached int
}

func (n *statementCounts) add(b *coverageBlock) {
	n.all += b.statements
	if b.isExecuted {
		n.executed += b.statements
	}
	if b.isExcluded {
		return
	}
	n.reachable += b.statements
	if b.isExecuted {
		n.reached += b.statements
	}
}

// printCoverage prints a table with a row for each package, and returns the total.
func printCoverage(out io.Writer, blocks []coverageBlock) (total statementCounts) {
	packages := map[string]statementCounts{}
	for i := range blocks {
		name := path.Dir(blocks[i].file)
		n := packages[name]
		n.add(&blocks[i])
		packages[name] = n
		total.add(&blocks[i])
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	percent := func(part, whole int) string { return fmt.Sprintf("%.1f%%", 100*float64(part)/float64(max(1, whole))) }
	row := func(name string, n statementCounts) {
		fmt.Fprintf(table, "%s\t%d\t%s\t%d\t%s\n",
			name, n.all, percent(n.executed, n.all), n.reachable, percent(n.reached, n.reachable))
	}
	fmt.Fprintln(table, "package\tstatements\texecuted\treachable\texecuted")
	for _, name := range slices.Sorted(maps.Keys(packages)) {
		row(name, packages[name])
	}
	row("total", total)
	_ = table.Flush()
	return total
}

// printMissed prints one line for each function with reachable statements that were not executed.
func printMissed(out io.Writer, blocks []coverageBlock) {
	blocks = slices.DeleteFunc(slices.Clone(blocks), func(b coverageBlock) bool { return b.isExecuted || b.isExcluded })
	for len(blocks) > 0 {
		first := blocks[0]
		statements := 0
		var lines []string
		for ; len(blocks) > 0 && blocks[0].file == first.file && blocks[0].function == first.function; blocks = blocks[1:] {
			statements += blocks[0].statements
			lines = append(lines, fmt.Sprint(blocks[0].line))
		}
		fmt.Fprintf(out, "%s:%d: %s: %d missed, at lines %s\n",
			first.file, first.line, first.function, statements, strings.Join(slices.Compact(lines), " "))
	}
}
