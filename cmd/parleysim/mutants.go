package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"parley/realnet/progress"
	"parley/sim/plan"
)

// sentinels are fast to die and of every class, or shown by the docs.
var sentinels = strings.Fields("M01 M17 M21 M23 M33 M38 M39 M48 M55 M56 M59 M62 M670 M700 H2")

// mutantsCommand is `parleysim mutants`.
type mutantsCommand struct {
	stdio
	hunt
	patches   string // where the mutants are; empty: in sim/mutants
	keep      string // where the programs stay; empty: nowhere
	changed   string // a revision; empty: changes don't select mutants
	from      int    // the first seed
	number    int    // of seeds
	most      int    // seeds below this, for a mutant that those find rarely
	shard     int    // counts from 1
	shards    int
	jobs      int
	sentinels bool
	survivors bool
	first     bool
	recheck   bool
	units     bool
	small     bool
	ablate    bool
	table     bool

	progress *progress.Line

	lab *lab
}

func newMutants(s stdio) *cobra.Command {
	c := &mutantsCommand{stdio: s}
	cmd := &cobra.Command{
		Use: "mutants [ID…]", Short: "Plant bugs and count how many seeds find them",
		Long: `Measure how well the simulator finds bugs. A mutant is a patch in sim/mutants that plants one bug.
Each patch is applied to a copy of the repository and tested with the same seeds. The output shows
the first seed that finds the bug, how many seeds find it, which checker failed, and whether unit
tests find it. For the method, see docs/internals/mutants.md.

A seed finds a bug if a checker fails with the patch and passes without it. Runs that hang or end in
a runtime error outside a checker don't count. A bug in the simulator itself (class harness) must
fail the test named in the patch header. The same applies to a rare bug that no seed finds, if its
header names a fallback test.

Run this command from inside the repository. It requires git and go. The exit code is 1 if a
bug is not found, unless its header marks it as a survivor (a bug that the simulator is known to
miss).

Your own patches don't need a header or a number. Change the code, then run:

  git diff > /tmp/bugs/late-ack.patch && git checkout .
  parleysim mutants --patches=/tmp/bugs --keep=/tmp/programs --first
  /tmp/programs/late-ack run --profile=std --seed=7      # the seed that found it`,
		Example: `  parleysim mutants --sentinels
  parleysim mutants --changed=main --units=false
  parleysim mutants M17 M32 --first --shrink`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, ids []string) error { return c.run(cmd.Context(), ids) },
	}
	f := cmd.Flags()
	f.StringVar(&c.patches, "patches", "", "plant the patches in `DIR` and its subdirectories (default sim/mutants)")
	f.StringVar(&c.keep, "keep", "", "save each bug's parleysim binary, named after the bug, in the new directory `DIR`")
	f.IntVar(&c.from, "from", 0, "start at seed `N`")
	f.IntVar(&c.number, "seeds", 300, "try `N` seeds")
	f.IntVar(&c.most, "most", 0, fmt.Sprintf("try more seeds, up to `N`-1, until %d of them have found the bug", few))
	f.StringVar(&c.profile, "profile", string(plan.Std), "simulation size: lite, std, long, load or mixed")
	f.IntVar(&c.shards, "shards", 1, "split the mutants into `N` shards and test only one shard")
	f.IntVar(&c.shard, "shard", 1, "with --shards: test shard number `K`")
	f.IntVar(&c.jobs, "jobs", runtime.GOMAXPROCS(0), "number of bugs to test in parallel")
	f.BoolVar(&c.sentinels, "sentinels", false,
		"test only a small sample of bugs, stopping at the first seed that finds each")
	f.StringVar(&c.changed, "changed", "",
		"test the sentinels, and the bugs whose patch or files have changed since the Git revision `REV` (implies --recheck)")
	f.BoolVar(&c.survivors, "survivors", false,
		"also test bugs that the simulator is known to miss; these never fail the run")
	f.BoolVar(&c.first, "first", false, "move to the next bug as soon as one seed finds the current bug")
	f.BoolVar(&c.recheck, "recheck", false,
		"use a bug's fallback or policy test instead of seeds, if it has one (implies --first)")
	f.BoolVar(&c.units, "units", true, "also run the unit tests of the patched packages")
	f.BoolVar(&c.small, "shrink", false, "also shrink the first run that finds each bug")
	f.BoolVar(&c.ablate, "ablate", false,
		"also determine which faults and checkers each bug needs")
	f.BoolVar(&c.table, "table", false, "test all bugs and rewrite sim/mutants/results.md (implies --survivors)")
	f.DurationVar(&c.patience, "patience", 3*time.Minute, "time limit per run")
	return cmd
}

// trial is what became of a mutant.
type trial struct {
	m       *mutant
	bag     *bag
	failed  string // the tests that its header names, if they have failed
	policy  bool   // the policy test saw it
	seen    bool   // by unit tests, too
	stopped bool   // at the first seed that found it, so the seeds do not tell how rare it is
	small   *size
	only    []string // kinds of faults and checkers without which nothing finds it
	took    time.Duration
	err     error
}

func (t *trial) dead() bool {
	return t.failed != "" || len(t.kills()) > 0 || t.m.policy != "" && t.policy
}

// kills are all seeds that find it, as far as known.
func (t *trial) kills() []kill {
	if t.bag == nil {
		return nil
	}
	return t.bag.kills
}

func (c *mutantsCommand) run(ctx context.Context, ids []string) error {
	isSample := c.sentinels || c.changed != ""
	switch {
	case c.number < 1 || c.jobs < 1 || c.from < 0:
		return usage("--seeds and --jobs must be at least 1, and --from at least 0")
	case c.shard < 1 || c.shard > c.shards:
		return usage("--shard=%d --shards=%d: the shard must be between 1 and the number of shards", c.shard, c.shards)
	case c.table && (c.recheck || c.from > 0):
		return usage("--table needs all seeds in order, starting at 0: leave out --recheck and --from")
	case c.table && (isSample || len(ids) > 0 || c.shards > 1):
		return usage("--table needs all bugs: leave out the IDs, --sentinels, --changed and --shards")
	case c.patches != "" && (c.table || c.ablate || isSample):
		return usage("--table, --ablate, --sentinels and --changed cannot be combined with --patches")
	}
	if err := (&conditions{profile: c.profile, codec: "copy"}).check(); err != nil {
		return err
	}
	if c.changed != "" {
		c.recheck = true
	}
	if isSample {
		ids, c.first = append(ids, sentinels...), true
	}
	if c.recheck {
		c.first = true
	}
	if c.table {
		c.survivors = true
	}
	c.progress = progress.New(c.err)
	c.out = c.progress.Above(c.out)
	built := c.progress.Start("building the programs", 0, progress.Items)
	defer built()
	lab, err := newLab(ctx, c.jobs, c.keep)
	if err != nil {
		return err
	}
	defer lab.close()
	c.lab, c.clean = lab, lab.clean
	all, err := c.chosen(ctx, ids)
	if err != nil {
		return err
	}
	built()
	all = shardOf(all, c.shard, c.shards)
	trials := c.tryAll(ctx, all)
	if c.table && ctx.Err() == nil {
		err = c.writeTable(trials)
	}
	return errors.Join(err, c.report(all, trials))
}

// shardOf deals the mutants out in turn, because neighbours tend to take equally long.
func shardOf(all []mutant, shard, shards int) (dealt []mutant) {
	for i := shard - 1; i < len(all); i += shards {
		dealt = append(dealt, all[i])
	}
	return dealt
}

// chosen are the mutants to try. That all patches apply is seen here, also where few are run.
func (c *mutantsCommand) chosen(ctx context.Context, ids []string) ([]mutant, error) {
	dir, load := filepath.Join(c.lab.root, "sim", "mutants"), parseMutant
	if c.patches != "" {
		dir, load = c.patches, parsePatch
	}
	all, err := loadMutants(dir, load)
	if err != nil {
		return nil, err
	}
	tree := <-c.lab.trees
	defer func() { c.lab.trees <- tree }()
	for i := range all {
		if _, err := applyPatch(tree, all[i].file); err != nil {
			return nil, err
		}
	}
	if c.changed != "" {
		files, err := c.lab.changedSince(ctx, c.changed)
		if err != nil {
			return nil, err
		}
		ids = append(ids, affectedBy(all, c.lab.root, files)...)
	}
	for _, id := range ids {
		if !slices.ContainsFunc(all, func(m mutant) bool { return m.id == id }) {
			return nil, usage("there is no planted bug %s in %s", id, dir)
		}
	}
	// Whichever are wanted: so the next run finds the program built.
	if err := c.lab.grafted(ctx, tree, all); err != nil {
		return nil, err
	}
	fmt.Fprintf(c.out, "%d of %d planted bugs share one build.\n", len(c.lab.planted), len(all))
	return slices.DeleteFunc(all, func(m mutant) bool {
		if len(ids) > 0 {
			return !slices.Contains(ids, m.id)
		}
		return m.survives != "" && !c.survivors
	}), nil
}

// affectedBy returns the IDs of the bugs whose patch or patched files are among the changed files, except survivors.
func affectedBy(all []mutant, root string, changed []string) (ids []string) {
	for _, m := range all {
		affects := func(name string) bool { return slices.Contains(m.files, name) || filepath.Join(root, name) == m.file }
		if m.survives == "" && slices.ContainsFunc(changed, affects) {
			ids = append(ids, m.id)
		}
	}
	return ids
}

// tryAll tries mutants, some at a time, and prints a line for each as soon as it is known.
func (c *mutantsCommand) tryAll(ctx context.Context, all []mutant) []trial {
	defer c.progress.Start("trying planted bugs", int64(len(all)), progress.Items)()
	trials := make([]trial, len(all))
	next := make(chan int)
	var workers sync.WaitGroup
	var print sync.Mutex
	fmt.Fprintf(c.out, "%-4s %-12s %6s %9s %-34s %-28s %-5s %6s\n", "id", "class", "first", "found by", "checker", "expected", "units", "CPU s")
	for range c.jobs {
		workers.Go(func() {
			for i := range next {
				start := time.Now()
				t := &trials[i]
				t.m = &all[i]
				t.err = c.lab.made(t.m, func(tree string) error { return c.try(ctx, tree, t) })
				t.took = time.Since(start)
				c.progress.Add(1)
				print.Lock()
				fmt.Fprintln(c.out, t.line())
				print.Unlock()
			}
		})
	}
	for i := range all {
		next <- i
	}
	close(next)
	workers.Wait()
	return trials
}

// try hunts one mutant in its tree.
func (c *mutantsCommand) try(ctx context.Context, tree string, t *trial) error {
	m := t.m
	if m.policy != "" {
		t.policy, _ = c.lab.red(ctx, tree, "^TestDeterminism$", "./internal/testing/policy")
	}
	if m.harness() {
		return c.tryTests(ctx, tree, t, m.expects)
	}
	binary, err := c.lab.program(ctx, tree, m)
	if err != nil {
		return err
	}
	if err := c.shows(ctx, binary, m); err != nil {
		return err
	}
	var flags []string
	if m.policy != "" { // two runs may differ
		flags = append(flags, "--twin")
	}
	if m.profile != "" {
		flags = append(flags, "--profile="+m.profile)
	}
	if m.alone != "" {
		flags = append(flags, "--only-checker="+m.alone)
	}
	if err = c.look(ctx, binary, t, flags); err != nil {
		return err
	}
	if c.units {
		t.seen, _ = c.lab.red(ctx, tree, ".", m.packages...)
	}
	kills := t.kills()
	if len(kills) == 0 {
		return c.tryTests(ctx, tree, t, m.fallback)
	}
	if c.small {
		t.small = c.shrunk(ctx, binary, &kills[0])
	}
	if c.ablate && m.profile == "" {
		return c.ablated(ctx, binary, t)
	}
	return nil
}

// shows demands that the plan by which the docs show a mutant does so.
func (c *mutantsCommand) shows(ctx context.Context, binary string, m *mutant) error {
	if m.shown == "" {
		return nil
	}
	out, _ := exec.CommandContext(ctx, binary, "run", "--plan="+filepath.Join(c.lab.root, m.shown)).Output() // it exits with 1
	if !strings.HasPrefix(string(out), "FAIL "+m.expects+": ") {
		return fmt.Errorf("%s: %s no longer finds this bug, although its header says that it does: %s", m.id, m.shown, firstLine(string(out)))
	}
	return nil
}

// tryTests asks the tests that the header names, all of which must fail.
func (c *mutantsCommand) tryTests(ctx context.Context, tree string, t *trial, names string) error {
	want := strings.FieldsFunc(names, func(r rune) bool { return r == ',' || r == ' ' })
	if len(want) == 0 {
		return nil
	}
	args := []string{"test", "-tags=slow", "-trimpath", "-vet=off", "-run", "^(" + strings.Join(want, "|") + ")$"}
	if c.lab.planted[t.m.id] != "" { // reuse the packages that were compiled for the shared build
		args = append(args, "-count=1", "-overlay="+c.lab.overlay, "-exec=env PARLEY_PLANTED="+t.m.id)
	}
	out, err := c.lab.in(ctx, tree, "go", append(args, t.m.testArgs()...)...)
	if err == nil {
		return nil
	}
	for _, test := range want {
		if !bytes.Contains(out, []byte("--- FAIL: "+test+" (")) {
			return fmt.Errorf("%s: %s does not fail:\n%s", t.m.id, test, out)
		}
	}
	t.failed = strings.Join(want, ", ")
	return nil
}

// shrunk is how small the world of a kill can be made, if the simulator can tell.
func (c *mutantsCommand) shrunk(ctx context.Context, binary string, k *kill) *size {
	ctx, cancel := context.WithTimeout(ctx, c.patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, "shrink", "--json", "--out="+os.DevNull, "--jobs=1", "--profile="+string(k.Profile), fmt.Sprintf("--seed=%d", k.Seed))
	out, _ := cmd.Output() // it exits with 1: the world still fails
	line, _, _ := bytes.Cut(out, []byte("\n"))
	var found struct{ Now *size }
	if json.Unmarshal(line, &found) != nil || found.Now == nil {
		return nil
	}
	found.Now.took = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return found.Now
}

// line is a mutant in one line.
func (t *trial) line() string {
	first, found, spoke, cpu := "–", "", "", time.Duration(0)
	switch {
	case t.err != nil:
		spoke = "ERROR"
	case t.failed != "":
		first, spoke = "test", t.failed
	case !t.dead():
		spoke = "SURVIVES"
	case len(t.kills()) == 0:
		spoke = "policy test only"
	default:
		first, spoke = strconv.FormatUint(t.kills()[0].Seed, 10), strings.Join(checkers(t.kills()), ", ")
		cpu = t.cpu()
	}
	if t.bag != nil && t.bag.tried > 0 {
		found = fmt.Sprintf("%d of %d", len(t.bag.kills), t.bag.tried)
	}
	line := fmt.Sprintf("%-4s %-12s %6s %9s %-34s %-28s %-5s %6.1f", t.m.id, t.m.class, first, found, spoke, t.m.expects, yes(t.seen), cpu.Seconds())
	if t.small != nil {
		line += fmt.Sprintf("  small: %v", *t.small)
	}
	if len(t.only) > 0 {
		line += "  only by " + strings.Join(t.only, ", ")
	}
	if t.bag != nil && len(t.bag.nothing) > 0 {
		n := &t.bag.nothing[0]
		line += fmt.Sprintf("  (%d without a verdict, the first seed %d: %s: %s)", len(t.bag.nothing), n.Seed, n.Checker, firstLine(n.Text))
	}
	return line
}

func (s size) String() string {
	text := fmt.Sprintf("%d faults %d ops %d replicas %d clients", s.Faults, s.Ops, s.Replicas, s.Clients)
	if s.Deviations > 0 {
		text += fmt.Sprintf(" %d deviations", s.Deviations)
	}
	return text
}

func yes(is bool) string {
	if is {
		return "see"
	}
	return ""
}

// report sums up.
func (c *mutantsCommand) report(all []mutant, trials []trial) error {
	var alive, news, byFallback []string
	dead, unseen, unseenDead := 0, 0, 0
	for i := range trials {
		t := &trials[i]
		if t.err != nil {
			return t.err
		}
		switch {
		case t.dead():
			dead++
			if t.failed != "" && !t.m.harness() {
				byFallback = append(byFallback, t.m.id)
			}
			if t.m.survives != "" {
				news = append(news, t.m.id)
			}
		case t.m.survives == "":
			alive = append(alive, t.m.id)
		}
		if !t.seen && !t.m.harness() && t.m.survives == "" {
			unseen++
			if t.dead() {
				unseenDead++
			}
		}
	}
	fmt.Fprintf(c.out, "\n%d of %d planted bugs found.", dead, len(trials))
	if c.units {
		fmt.Fprintf(c.out, " Unit tests miss %d that are not marked as survivors, and the simulator found %d of those.", unseen, unseenDead)
	}
	fmt.Fprintln(c.out)
	if len(byFallback) > 0 {
		fmt.Fprintf(c.out, "Found only by their fallback tests: %s.\n", strings.Join(byFallback, " "))
	}
	if len(news) > 0 {
		fmt.Fprintf(c.out, "Found, although marked as survivors: %s. Remove their \"survives\" headers.\n", strings.Join(news, " "))
	}
	if len(alive) > 0 {
		return fmt.Errorf("planted bugs that were not found: %s", strings.Join(alive, " "))
	}
	return nil
}
