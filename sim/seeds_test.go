package sim

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/internal/testing/tier"
	lin "parley/linearizability"
	"parley/sim/internal/describe"
	"parley/sim/plan"
)

var (
	profileFlag = flag.String("profile", "lite", "size of the generated runs: lite, std, long or load")
	planFlag    = flag.String("plan", "", "run the plan in this file")
	seedFlag    = flag.String("seed", "", "run the simulation with this seed: a number, or any text")
	seedsFlag   = flag.String("seeds", "", "run one simulation for each seed of a range, such as 1-100")
	twinFlag    = flag.Bool("twin", false, "run every simulation twice, and fail if the two runs differ")
	logFlag     = flag.String("log", "", "with -seed or -plan: write one line for each event to this file")
	htmlFlag    = flag.String("html", "", "with -seed or -plan: write a timeline of the run to this file")
	untilFlag   = flag.Uint64("until", 0, "with -seed or -plan: print the state of each server and client after this event, or before it if it fails")
	shrinkFlag  = flag.Bool("shrink", false, "with -seed or -plan: reduce a failing run to what the failure needs")
	saveFlag    = flag.Bool("save", false, "with -shrink: save the small plan in testdata/regress, where TestRegressions runs it")
	fileFlag    = flag.String("history", "",
		"with -seed or TestLongHistory: write the clients' requests and responses to this file, for parley check")
	opsFlag = flag.Int("operations", 5_000, "how many operations TestLongHistory records")
)

// TestMain runs only the worlds that -seed, -seeds or -plan ask for, unless -run says otherwise. It lets garbage gather longer: a
// world is small and soon gone.
func TestMain(m *testing.M) {
	flag.Parse()
	if chosen := flag.Lookup("test.run").Value; chosen.String() == "" && flag.Lookup("test.bench").Value.String() == "" {
		switch {
		case *planFlag != "":
			_ = chosen.Set("^TestPlan$") // any text is taken
		case *seedFlag+*seedsFlag != "":
			_ = chosen.Set("^TestSeeds$")
		}
	}
	flag.Visit(func(f *flag.Flag) { // such as -run GoesBack -rollback-worlds=100, which must not end in a skip
		if !strings.HasPrefix(f.Name, "test.") && flag.Lookup("test.run").Value.String() != "" {
			tier.IncludeSlow()
		}
	})
	var ballast []byte
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(800)
		// The live heap varies between 2 and 10 MB. Without a ballast, the runtime keeps releasing memory that it then
		// has to fault in again.
		ballast = make([]byte, 8<<20)
	}
	if flag.Lookup("test.memprofile").Value.String() == "" {
		runtime.MemProfileRate = 0
	}
	stopWatchdog := runs.Start()
	code := m.Run()
	stopWatchdog()
	runtime.KeepAlive(ballast)
	os.Exit(code)
}

// TestPlan runs the plan of -plan.
//
//	go test ./sim -plan=FILE
func TestPlan(t *testing.T) {
	if *planFlag == "" {
		return
	}
	r := runPlan(t, "-plan="+*planFlag, readPlan(t, findPlan(*planFlag)))
	show(t, "-plan="+*planFlag, &r)
	judge(t, "-plan="+*planFlag, &r)
}

// TestRegressions runs the plans that once showed a bug.
func TestRegressions(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	runPlans(t, "testdata/regress/*.json")
}

func runPlans(t *testing.T, pattern string) {
	t.Helper()
	names, err := filepath.Glob(pattern)
	if len(names) == 0 {
		t.Fatalf("no plan matches %s: %v", pattern, err)
	}
	for _, name := range names {
		r := RunWith(readPlan(t, name), watched(Options{}, "-plan="+name))
		judge(t, "-plan="+name, &r)
	}
}

func readPlan(t *testing.T, name string) Plan {
	t.Helper()
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	p, err := ReadPlan(f)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return p
}

// TestSeeds runs worlds from seeds: the one of -seed, those of -seeds, or else a fixed set.
func TestSeeds(t *testing.T) {
	tier.Again(t, "slow")
	from, to := seedRange(t, tier.Sample[uint64](t, 4, 60))
	if !slices.Contains([]Profile{plan.Lite, plan.Std, plan.Long, plan.UnderLoad}, Profile(*profileFlag)) {
		t.Fatalf("-profile=%s: want lite, std, long or load", *profileFlag)
	}
	if *htmlFlag != "" && from != to {
		tell(t, "with several seeds, -html draws only a run that fails; -seed=N draws any")
	}
	var all Stats
	nothing, profile := 0, Profile(*profileFlag)
	if *seedFlag+*seedsFlag == "" && profile == plan.Lite {
		fillRan(from, to)
	}
	for seed := from; ; seed++ {
		var r Result
		if *seedFlag+*seedsFlag == "" {
			r = runSeed(seed, profile)
		} else {
			r = runPlan(t, seedFlags(seed, profile), Generate(seed, profile))
		}
		if r.Stats.Porcupine.Checked == 0 {
			nothing++
		}
		all.Virtual += r.Stats.Virtual
		all.Porcupine.Add(r.Stats.Porcupine)
		all.Events += r.Stats.Events
		all.Acknowledged += r.Stats.Acknowledged
		if from == to {
			show(t, seedFlags(seed, profile), &r)
		} else if testing.Verbose() {
			t.Log(r.String())
		}
		judge(t, seedFlags(seed, profile), &r)
		if *twinFlag {
			if again := Run(Generate(seed, profile)); again.Trace != r.Trace {
				t.Errorf("seed %d ran twice: trace %016x, then %016x", seed, r.Trace, again.Trace)
			}
		}
		if seed == to {
			break
		}
	}
	seeds := to - from + 1
	if seeds > 1 {
		t.Logf("%d commands acknowledged, %d runs with too little to check; %v", all.Acknowledged, nothing, all.Porcupine)
	}
	if *seedsFlag != "" {
		result := fmt.Sprintf("%s: %v of simulated time, %d events", describe.Count(int(seeds), "run"),
			all.Virtual.Round(time.Second), all.Events)
		if !t.Failed() {
			result += "\nPASS: " + describe.Count(int(seeds), "run") + ", no failures"
		}
		tell(t, result)
	}
	if seeds >= 50 && profile != plan.UnderLoad && uint64(nothing) > seeds/10 {
		t.Errorf("%d of %d seeds give Porcupine no response to check: the workload is off", nothing, seeds)
	}
	if seeds >= 50 && profile != plan.UnderLoad && all.Porcupine.Percent() < 95 {
		t.Errorf("Porcupine has decided too little: %#v", all.Porcupine)
	}
}

// ran has the first lite worlds, which many tests look at.
var ran [101]struct {
	sync.Once
	Result
}

// runSeed is Run for the plan of a seed. What it gives is not to be changed.
func runSeed(seed uint64, profile Profile) Result {
	o := watched(Options{}, seedFlags(seed, profile))
	if profile != plan.Lite || seed >= uint64(len(ran)) {
		return RunWith(Generate(seed, profile), o)
	}
	ran[seed].Do(func() { ran[seed].Result = RunWith(Generate(seed, profile), o) })
	return ran[seed].Result
}

// fillRan runs a range of lite seeds on all cores, so that runSeed finds their results in ran.
func fillRan(from, to uint64) {
	var running sync.WaitGroup
	cores := make(chan struct{}, runtime.GOMAXPROCS(0))
	for seed := from; seed <= to; seed++ {
		cores <- struct{}{}
		running.Go(func() {
			runSeed(seed, plan.Lite)
			<-cores
		})
	}
	running.Wait()
}

// seedRange is the seeds of -seed or -seeds, or else so many.
func seedRange(t *testing.T, most uint64) (from, to uint64) {
	t.Helper()
	from, to = 1, most
	switch {
	case *seedFlag != "":
		from = SeedOf(*seedFlag)
		to = from
	case *seedsFlag != "":
		a, b, ok := strings.Cut(*seedsFlag, "-")
		var errA, errB error
		from, errA = strconv.ParseUint(a, 10, 64)
		to, errB = strconv.ParseUint(b, 10, 64)
		if !ok || errA != nil || errB != nil || to < from {
			t.Fatalf("-seeds=%s is no range; want for example -seeds=1-200", *seedsFlag)
		}
	}
	return from, to
}

// replaceInvalidText writes a NUL for bytes that are no UTF-8. Crowds try such texts, a file cannot hold them, and servers refuse both.
func replaceInvalidText(h *lin.History) {
	for i := range h.Events {
		e := &h.Events[i]
		for _, text := range []*string{&e.Name, &e.To, &e.Body, &e.Prefix, &e.AfterKey} {
			*text = strings.ToValidUTF8(*text, "\x00")
		}
	}
}

func writeHistory(t *testing.T, name string, r *Result) {
	t.Helper()
	replaceInvalidText(r.History)
	f, err := os.Create(name)
	if err == nil {
		err = r.History.Write(f)
	}
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		t.Fatal(fmt.Errorf("write history: %w", err))
	}
}

func TestHistoryWithBadTextCanBeWritten(t *testing.T) {
	tier.Slow(t)
	r := runSeed(1, plan.Lite)
	history := lin.History{Meta: r.History.Meta, Events: slices.Clone(r.History.Events)}
	i := slices.IndexFunc(history.Events, func(e lin.Event) bool { return e.Op == lin.OpSend })
	history.Events[i].Body = "bad\xff"
	name := filepath.Join(t.TempDir(), "history.jsonl")
	writeHistory(t, name, &Result{History: &history})
	if text, err := os.ReadFile(name); err != nil || !strings.Contains(string(text), `"bad\u0000"`) {
		t.Errorf("the file lacks the text: %v", err)
	}
}

// A long history passes, read back from its file. A million operations:
//
//	go test ./sim -run TestLongHistory -count=1 -v -timeout 1h -operations=1000000 -history=FILE
//
// It takes a quarter of an hour; -seed chooses another.
func TestLongHistory(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	name := *fileFlag
	if name == "" || *seedsFlag != "" {
		name = filepath.Join(t.TempDir(), "long.jsonl")
	}
	seed := uint64(1)
	if *seedFlag != "" {
		seed = SeedOf(*seedFlag)
	}
	f, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	w := bufio.NewWriterSize(f, 1<<20)
	r := Record(GenerateLong(seed, *opsFlag), w)
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	t.Log(r.String())
	if r.Failure != nil {
		t.Fatalf("FAIL %v", r.Failure)
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		t.Fatal(err)
	}
	h, err := lin.Read(f)
	if err != nil {
		t.Fatal(err)
	}
	v := lin.Check(h, lin.Options{})
	t.Log(v)
	if v.Verdict != lin.Pass {
		t.Errorf("%v", v)
	}
}

// Another process comes to the same trace.
func TestAnotherProcessSeesTheSameRun(t *testing.T) {
	tier.Slow(t)
	r := Run(Generate(17, plan.Lite))
	want := r.String()
	cmd := exec.Command(os.Args[0], "-test.run=^TestSeeds$", "-test.v", "-seed=17")
	cmd.Env = append(os.Environ(), "GOGC=20", "GOMAXPROCS=1")
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), want) {
		t.Errorf("%v\nthis process:  %s\nanother says:\n%s", err, want, out)
	}
}

// One plan, one trace: twice in a row, after other worlds, and whatever the runtime does meanwhile.
func TestARunIsTheSameEveryTime(t *testing.T) {
	tier.Slow(t)
	seeds := []uint64{3, 11, 29}
	first := map[uint64]uint64{}
	for _, seed := range seeds {
		first[seed] = Run(Generate(seed, plan.Lite)).Trace
	}
	defer debug.SetGCPercent(debug.SetGCPercent(5))
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for i := len(seeds) - 1; i >= 0; i-- {
		if again := Run(Generate(seeds[i], plan.Lite)).Trace; again != first[seeds[i]] {
			t.Errorf("seed %d: trace %016x, then %016x", seeds[i], first[seeds[i]], again)
		}
	}
}

// With -seed and no -run, only that world runs. It tells its story, and -html draws it although it passes.
func TestSeedRunsOnlyItsWorld(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	cmd := exec.Command(fullPath(os.Args[0]), "-test.v", "-seed=3", "-html=run.html")
	cmd.Dir = t.TempDir()
	page := filepath.Join(cmd.Dir, "run.html")
	out, err := cmd.CombinedOutput()
	if html, _ := os.ReadFile(page); !strings.Contains(string(html), `"passed":true`) || !strings.Contains(string(out), "open "+page) {
		t.Errorf("the page has %d bytes\n%s", len(html), out)
	}
	if text := string(out); err != nil || strings.Count(text, "=== RUN") != 1 || strings.Count(text, "PASS: seed 3, no failures") != 1 || !strings.Contains(text, "seed 3: ") ||
		!strings.Contains(text, "Porcupine checked ") {
		t.Errorf("%v\n%s", err, out)
	}
}
