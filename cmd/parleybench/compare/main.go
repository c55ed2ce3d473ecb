// Command compare measures Parley beside etcd and NATS JetStream, in turn, on one machine: three
// fresh nodes of each on loopback, TLS everywhere, every write synced on a majority before it is answered, the same
// bodies, the same number of connections with one request in flight each, the same instruments. What
// counts are the ratios within a run; absolute figures are this machine's, today.
//
// It is a module of its own, so that nobody who builds Parley ever sees the others. Their servers are
// built from this module's go.mod, in the versions that stand there:
//
//	go -C cmd/parleybench/compare run .
//
// With -deliveries it measures chat in rooms instead, beside NATS JetStream and Debian's ejabberd (deliveries.go).
// With -catch-up it measures how soon those people have all messages after a kill (catch_up.go).
// With -degraded it measures writes over slow disks and links (degraded.go).
//
// It needs Linux, for what processes cost.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"parley/cmd/parleybench/gauge"
)

// options are the flags.
type options struct {
	connections []int
	share       int
	rounds      int
	warmup      time.Duration
	duration    time.Duration
	size        int
	systems     []string
	svg         string
	into        string
	kills       int
	people      int // of -deliveries or -catch-up; 0: neither is given
	catchUp     bool
	degraded    bool
	prebuilt    string            // directory of programs to use instead of building them
	devices     int               // of -push
	bin         string            // where the programs are
	versions    map[string]string // of the others
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	o, syncs, err := parse()
	if err != nil {
		return err
	}
	if o.devices > 0 {
		text, err := o.pushes(ctx)
		if err != nil {
			return err
		}
		return o.tell("comparison-push", text)
	}
	dir, err := os.MkdirTemp("", "parley-compare-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	o.bin = filepath.Join(dir, "bin")
	if err := o.build(ctx); err != nil {
		return err
	}
	if syncs {
		return countSyncs(ctx, o, dir)
	}
	if o.degraded {
		text, err := o.degradedTable(ctx, dir)
		if err != nil {
			return err
		}
		return o.tell("comparison-degraded", text)
	}
	if o.catchUp {
		text, err := o.catchUps(ctx, dir)
		if err != nil {
			return err
		}
		return o.tell("comparison-catch-up", text)
	}
	if o.people > 0 {
		text, err := o.deliveries(ctx, dir)
		if err != nil {
			fmt.Fprint(os.Stderr, text) // what was measured until then
			return err
		}
		return o.tell("comparison-deliveries", text)
	}
	if o.kills > 0 {
		text, err := o.failovers(ctx, dir)
		if err != nil {
			return err
		}
		return o.tell("comparison-failover", text)
	}
	t, err := measureAll(ctx, o, dir)
	if err != nil {
		return err
	}
	text := t.markdown()
	if o.svg != "" {
		if err := os.WriteFile(o.svg, []byte(t.plot().SVG()), 0o644); err != nil {
			return err
		}
	}
	if o.share == 1 {
		return o.tell("comparison-own", text)
	}
	return o.tell("comparison", text)
}

// tell prints a table, or puts it into its place in a page.
func (o *options) tell(name, text string) error {
	if o.into != "" {
		return gauge.Paste(o.into, name, text)
	}
	fmt.Print(text)
	return nil
}

func parse() (o *options, syncs bool, err error) {
	o = &options{}
	var connections, systems string
	flag.StringVar(&connections, "connections", "1,64,256,1000", "numbers of connections")
	flag.StringVar(&systems, "systems", "parley,etcd,nats", "who is measured; with -share 1 also page, for Parley's WebSocket; with -syncs also ejabberd")
	flag.IntVar(&o.share, "share", 64, "`N` clients share a TCP connection; 1: each has its own")
	flag.IntVar(&o.rounds, "rounds", 3, "how often; the table has medians")
	flag.DurationVar(&o.warmup, "warmup", time.Second, "before each measurement")
	flag.DurationVar(&o.duration, "duration", 4*time.Second, "of each measurement")
	flag.IntVar(&o.size, "size", 256, "bytes of a body")
	flag.StringVar(&o.svg, "svg", "", "plot into `FILE`")
	flag.StringVar(&o.into, "into", "", "put the tables between the marks of `FILE`, not on standard output")
	flag.IntVar(&o.kills, "failover", 0, "instead, kill the leader of each `N` times, and measure the pauses")
	flag.IntVar(&o.devices, "push", 0, "instead, send a notification to `N` devices with webpush-go")
	flag.BoolVar(&syncs, "syncs", false, "measure nothing, but have strace count the syncs of each (needs strace)")
	deliveries := flag.Bool("deliveries", false, "instead, find the most deliveries a second at a p99 below 100 ms;\n"+
		"the defaults are then -size 100 -systems "+deliverySystems)
	flag.BoolVar(&o.catchUp, "catch-up", false, "instead, kill the leader, and measure until all people have all messages;\n"+
		"the defaults are then -people 2000 -size 100 -warmup 5s -systems "+catchUpSystems)
	flag.BoolVar(&o.degraded, "degraded", false, "instead, measure writes with slow disks and links (needs strace);\n"+
		"the defaults are then -rounds 1 -duration 30s -warmup 3s -systems "+degradedSystemNames)
	flag.StringVar(&o.prebuilt, "prebuilt", "", "use parleyd, parleybench, etcd and nats-server from `DIR` instead of building them")
	people := flag.Int("people", 5000, "with -deliveries or -catch-up: `N` people are online")
	if flag.Parse(); *deliveries {
		o.people, o.size, systems = *people, 100, deliverySystems
		flag.Parse() // again, over these defaults
	}
	if o.catchUp {
		*people, o.size, o.warmup, systems = 2000, 100, 5*time.Second, catchUpSystems
		flag.Parse()
		o.people = *people
	}
	if o.degraded {
		o.rounds = 1
		o.duration = 30 * time.Second
		o.warmup = 3 * time.Second
		systems = degradedSystemNames
		flag.Parse()
	}
	for _, text := range strings.Split(connections, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > 5000 {
			return nil, false, fmt.Errorf("-connections: %q is not 1 to 5000", text)
		}
		o.connections = append(o.connections, n)
	}
	if o.systems = strings.Split(systems, ","); o.rounds < 1 || o.share < 1 || o.duration <= 0 || o.size < 16 {
		return nil, false, errors.New("-rounds, -share, -duration or -size is too small")
	}
	if o.degraded {
		return o, false, o.checkDegraded(syncs || *deliveries || o.catchUp)
	}
	if o.catchUp {
		return o, false, cmp.Or(o.checkCatchUp(*deliveries), o.checkDeliveries(syncs))
	}
	if *deliveries {
		return o, false, o.checkDeliveries(syncs)
	}
	for _, name := range o.systems {
		if _, ok := peers[name]; !ok && name != "parley" {
			return nil, false, fmt.Errorf("-systems: who is %q?", name)
		}
	}
	if slices.Contains(o.systems, "page") && (o.share != 1 || o.kills > 0) {
		return nil, false, errors.New("-systems: page needs -share 1, and does not go with -failover")
	}
	if slices.Contains(o.systems, "nats-default") {
		return nil, false, errors.New("-systems: nats-default needs -degraded")
	}
	if slices.Contains(o.systems, "ejabberd") && !syncs {
		return nil, false, errors.New("-systems: ejabberd needs -deliveries or -syncs")
	}
	return o, syncs, nil
}

const (
	deliverySystems          = "parley,nats,nats-consumers,ejabberd"
	fewestPeople, mostPeople = 15, 9999 // as parleybench people takes them
)

func (o *options) checkDeliveries(syncs bool) error {
	for _, name := range o.systems {
		if _, ok := chatSystems[name]; !ok {
			return fmt.Errorf("-systems: %q is not one of %s", name, deliverySystems)
		}
	}
	if o.people < fewestPeople || o.people > mostPeople {
		return fmt.Errorf("-people: %d to %d", fewestPeople, mostPeople)
	}
	if syncs || o.kills > 0 || o.devices > 0 || o.svg != "" {
		return errors.New("-deliveries and -catch-up do not go with -syncs, -failover, -push or -svg")
	}
	return nil
}

// modules are where the others come from; go.mod says in which version.
var modules = map[string]string{"etcd": "go.etcd.io/etcd/server/v3", "nats": "github.com/nats-io/nats-server/v2"}

// build makes the programs: ours as the product's go.mod has it, the others as ours here has them.
func (o *options) build(ctx context.Context) error {
	o.versions = map[string]string{}
	for _, system := range o.systems {
		if o.degraded {
			system = degradedSystems[system].program
		} else if program := chatSystems[system].program; program != "" {
			system = program
		}
		if o.prebuilt != "" && system != "ejabberd" {
			if err := o.linkPrebuilt(ctx, system); err != nil {
				return fmt.Errorf("-prebuilt: %w", err)
			}
			continue
		}
		args := []string{"build", "-o", filepath.Join(o.bin, system), modules[system]}
		switch system {
		case "parley":
			args = []string{"-C", "../../..", "build", "-o", filepath.Join(o.bin, "parleybench"), "./cmd/parleybench"}
		case "ejabberd":
			var err error
			if _, o.versions[system], err = findEjabberd(); err != nil {
				return err
			}
			continue
		case "page":
			args = []string{"-C", "../../..", "build", "-o", filepath.Join(o.bin, system), "./cmd/parleyd"}
		default:
			version, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Version}}", modules[system]).Output()
			if err != nil {
				return fmt.Errorf("find %s: %w", modules[system], err)
			}
			o.versions[system] = strings.TrimSpace(string(version))
		}
		cmd := exec.CommandContext(ctx, "go", args...)
		cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("build %s: %w", system, err)
		}
	}
	return nil
}

// programNames has each system's file name in the -prebuilt directory and in options.bin.
var programNames = map[string]struct{ prebuilt, bin string }{
	"parley": {"parleybench", "parleybench"},
	"page":   {"parleyd", "page"},
	"etcd":   {"etcd", "etcd"},
	"nats":   {"nats-server", "nats"},
}

var versionNumber = regexp.MustCompile(`\d+\.\d+\.\d+`)

func (o *options) linkPrebuilt(ctx context.Context, system string) error {
	names := programNames[system]
	path, err := filepath.Abs(filepath.Join(o.prebuilt, names.prebuilt))
	if err != nil {
		return err
	}
	if _, err := exec.LookPath(path); err != nil {
		return err
	}
	if modules[system] != "" {
		text, err := exec.CommandContext(ctx, path, "--version").Output()
		if err != nil {
			return fmt.Errorf("%s --version: %w", path, err)
		}
		o.versions[system] = "v" + string(versionNumber.Find(text))
	}
	if err := os.MkdirAll(o.bin, 0o700); err != nil {
		return err
	}
	if err := os.Symlink(path, filepath.Join(o.bin, names.bin)); !errors.Is(err, os.ErrExist) { // systems may share one
		return err
	}
	return nil
}
