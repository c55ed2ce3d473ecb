package sim

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"parley/internal/sys/revision"
	"parley/internal/testing/simnames"
	"parley/sim/plan"
)

// runPlan runs a plan as the flags say. again is how to repeat it.
func runPlan(t *testing.T, again string, p Plan) Result {
	t.Helper()
	if *shrinkFlag { // -until then refers to the shrunk run
		return RunWith(p, watched(Options{}, again))
	}
	r := RunWith(p, watched(Options{Until: *untilFlag}, again))
	tellState(t, &r)
	return r
}

// tellState prints the state that -until asks for.
func tellState(t *testing.T, r *Result) {
	t.Helper()
	if r.Stopped != "" {
		tell(t, simnames.Replace(r.Stopped))
	}
}

// seedFlags are the flags that run the world of a seed.
func seedFlags(seed uint64, profile Profile) string {
	if profile == plan.Lite {
		return fmt.Sprintf("-seed=%d", seed)
	}
	return fmt.Sprintf("-seed=%d -profile=%s", seed, profile)
}

// show tells a single world that has not failed, and draws it if -html asks for that. again is how to repeat it.
func show(t *testing.T, again string, r *Result) {
	t.Helper()
	if r.Failure != nil {
		return
	}
	picture := "go test ./sim " + again + ` -html="$PWD/run.html"`
	if *htmlFlag != "" {
		c := Options{Until: *untilFlag}.Case(r.Plan)
		c.Repro = "go test ./sim " + again
		writeTo(t, *htmlFlag, func(w io.Writer) error { return WriteReport(w, &c) })
		picture = "open " + fullPath(*htmlFlag) + " in a browser"
	}
	if r.Stopped == "" {
		tell(t, "\n"+PassReport(r, picture))
		t.Log(r.String() + "\n" + r.Stats.Porcupine.String())
	} else if *htmlFlag != "" {
		tell(t, picture)
	}
}

// fullPath says where the file of a flag is: go test runs in the folder sim, wherever it was started.
func fullPath(name string) string {
	if path, err := filepath.Abs(name); err == nil && name != "" {
		return path
	}
	return name
}

// findPlan looks for a file in the folder sim, and then at the top of the repository, where people start go test.
func findPlan(name string) string {
	for _, path := range []string{name, filepath.Join("..", name)} {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return name
}

// tell prints what somebody has asked to see. Without -v, go test drops the output of a package that passes. So if that output
// does not go to a terminal and there is one, the text is written there instead.
func tell(t *testing.T, text string) {
	t.Helper()
	if testing.Verbose() {
		t.Log(text)
		return
	}
	out := os.Stdout
	if info, err := out.Stat(); err == nil && info.Mode()&os.ModeCharDevice == 0 {
		if terminal, err := os.OpenFile("/dev/tty", os.O_WRONLY, 0); err == nil {
			defer terminal.Close()
			out = terminal
		}
	}
	fmt.Fprintln(out, text)
}

// judge tells a failure, as the flags say; again is how to repeat it.
func judge(t *testing.T, again string, r *Result) {
	t.Helper()
	if *fileFlag != "" && r.History != nil {
		writeHistory(t, *fileFlag, r)
	}
	if r.Failure == nil && *logFlag == "" {
		return
	}
	c, small := Case{Repro: "go test ./sim " + again}, Shrunk{}
	plan := r.Plan
	if r.Failure != nil && *shrinkFlag {
		small = Shrink(ShrinkOptions{Plan: plan, Try: onAllCores,
			Options: watchedAs(Options{}, ", partly shrunk,", reproFromFile)})
		c.Was, plan = &small, small.Now.Plan
		if *saveFlag {
			c.Repro = "go test ./sim -plan=" + keep(t, &small)
		} else {
			c.Repro += " -shrink"
		}
	}
	c.Tape = &Tape{}
	c.Result = RunWith(plan, Options{Tape: c.Tape, Until: *untilFlag})
	if c.Was != nil {
		tellState(t, &c.Result)
	}
	c.Log, c.Report, c.Build = fullPath(*logFlag), fullPath(*htmlFlag), revision.Describe()
	writeTo(t, *logFlag, func(w io.Writer) error { return WriteLog(w, &c) })
	if c.Result.Failure == nil {
		if r.Failure != nil && c.Result.Stopped == "" {
			t.Errorf("FAIL twin: %v; but not when it was run again", r.Failure)
		}
		return
	}
	repro := func(Plan) string { return fmt.Sprintf("%s\nfirst   %v", c.Repro, c.Result.Failure) }
	watchedAs(Options{Until: *untilFlag}, ", rerun with only Porcupine,", repro).AskPorcupine(&c)
	writeTo(t, *htmlFlag, func(w io.Writer) error { return WriteReport(w, &c) })
	t.Errorf("\n%s", Card(&c))
}

// onAllCores tries trials for Shrink, several at once.
func onAllCores(trials []Trial, good func(Result) bool) []Result {
	out := make([]Result, len(trials))
	var next, end atomic.Int64
	end.Store(int64(len(trials)))
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for i := next.Add(1) - 1; i < end.Load(); i = next.Add(1) - 1 {
				if out[i] = trials[i].Run(); good(out[i]) {
					for was := end.Load(); i < was && !end.CompareAndSwap(was, i); was = end.Load() {
					}
				}
			}
		})
	}
	workers.Wait()
	return out
}

// keep writes a small plan to where TestRegressions finds it.
func keep(t *testing.T, s *Shrunk) string {
	t.Helper()
	name, p := s.Keep()
	name = filepath.Join("testdata", "regress", name)
	if err := os.MkdirAll(filepath.Dir(name), 0o777); err != nil {
		t.Fatal(err)
	}
	writeTo(t, name, func(w io.Writer) error {
		_, err := w.Write(p.Encode())
		return err
	})
	return name
}

func writeTo(t *testing.T, name string, write func(w io.Writer) error) {
	t.Helper()
	if name == "" {
		return
	}
	f, err := os.Create(name)
	if err == nil {
		err = write(f)
	}
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
}
