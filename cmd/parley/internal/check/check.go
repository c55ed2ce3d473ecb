// Package check is parley check: it judges recorded histories, and needs no server and no profile.
package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"parley/internal/terminal/app"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	lin "parley/linearizability"
	"parley/linearizability/crosscheck"
	"parley/realnet/progress"
)

// Checker is one run of parley check.
type Checker struct {
	*app.App
	options lin.Options
	html    output
	core    output
	join    string        // or "": each file is judged for itself
	skew    time.Duration // of joined files
	lease   time.Duration // or 0: as the file says
	devices uint64        // the same

	porcupine bool // instead of the judge
}

// New returns a checker with the default of each flag.
func New(a *app.App) *Checker {
	return &Checker{App: a, html: output{flag: "html", suffix: ".html"}, core: output{flag: "core", suffix: ".core.jsonl"}}
}

// Flags defines the flags that set the checker's options.
func (c *Checker) Flags(f *pflag.FlagSet) {
	f.BoolVar(&c.options.Certificate, "certificate", false, "verify the order given by the log positions")
	f.BoolVar(&c.options.Search, "search", false, "search for any valid order, ignoring log positions")
	f.BoolVar(&c.porcupine, "porcupine", false, fmt.Sprintf("use only Porcupine, with its own small model of names and conversations; "+
		"each gets %d steps unless you pass --budget", crosscheck.DefaultBudget))
	f.StringVar(&c.core.path, "core", "", "write a reduced history that still fails to `OUT` (a directory if you check several files)")
	f.StringVar(&c.join, "join", "", "merge all files into one history, write it to `OUT` and check it")
	f.DurationVar(&c.skew, "skew", time.Second, "maximum clock difference between the recordings being merged")
	f.StringVar(&c.html.path, "html", "", "write an HTML report to `OUT` (a directory if you check several files)")
	f.DurationVar(&c.lease, "lease", 0,
		"the cluster's lease duration, usually 30s; an earlier expiry is a violation (default: read from the file)")
	f.Uint64Var(&c.devices, "max-devices", 0, "the cluster's limit of `N` devices per account, usually 16 (default: read from the file)")
	f.IntVar(&c.options.Budget, "budget", 0,
		fmt.Sprintf("limit each method to `N` states; the search gets 16 more per operation (default %d)", lin.DefaultBudget))
}

// Run judges the files. Its error has the exit code of the worst.
func (c *Checker) Run(ctx context.Context, files []string) error {
	switch {
	case c.options.Budget < 0:
		return problem.Usage("--budget %d: must be at least 1, or 0 for the default", c.options.Budget)
	case c.lease != 0 && c.lease < time.Millisecond:
		return problem.Usage("--lease %v: must be at least 1ms", c.lease)
	case c.porcupine && (c.options.Certificate || c.options.Search || c.core.path != "" || c.lease != 0 || c.devices != 0):
		return problem.Usage("--certificate, --search, --core, --lease and --max-devices cannot be combined with --porcupine")
	case c.skew < 0:
		return problem.Usage("--skew %v: must be 0 or more", c.skew)
	}
	if done, err := c.judgeApart(ctx, files); done || err != nil {
		return err
	}
	if c.join != "" {
		return c.judgeJoined(files)
	}
	return c.judgeAll(files)
}

// judgeAll goes on after a file that is none, and ends with the exit code of the worst.
func (c *Checker) judgeAll(files []string) error {
	for _, o := range []*output{&c.html, &c.core} {
		if err := o.prepare(files); err != nil {
			return err
		}
	}
	worst := &problem.Error{Quiet: true}
	for _, file := range files {
		report, err := c.check(file)
		if err == nil {
			err = c.tell(file, len(files) > 1, report)
		}
		p := &problem.Error{Exit: report.verdict.ExitCode()}
		switch {
		case errors.As(err, &p):
			c.complain(p)
		case err != nil:
			return err // nobody reads what we print
		}
		if severity(p.Exit) > severity(worst.Exit) {
			worst.Exit = p.Exit
		}
	}
	if worst.Exit == exit.OK {
		return nil
	}
	return worst
}

// severity orders exit codes: what was found in one file is not hidden by another that cannot be
// read, but that one hides what could not be decided.
func severity(exitCode int) int {
	order := []int{exit.OK, lin.Unknown.ExitCode(), exit.NoInput, exit.Data, lin.PositionContract.ExitCode(), lin.Illegal.ExitCode()}
	for i, code := range order {
		if code == exitCode {
			return i
		}
	}
	return len(order)
}

// complain is what App.Run would do, of one file among several.
func (c *Checker) complain(p *problem.Error) {
	if c.Settings.JSON {
		render.PrintJSON(c.Stdout, render.ProblemObject(p))
	}
	problem.Report(c.Stderr, p)
}

// A report is what the judge or Porcupine has found in one file.
type report struct {
	verdict lin.Verdict
	text    string
	json    any
}

func (c *Checker) check(file string) (report, error) {
	h, size, err := c.load(file)
	if err != nil {
		return report{}, err
	}
	if c.porcupine {
		return c.askPorcupine(file, h)
	}
	defer spare(size)()
	h.Meta.LeaseMs = cmp.Or(uint64(c.lease.Milliseconds()), h.Meta.LeaseMs)
	h.Meta.MaxDevices = cmp.Or(c.devices, h.Meta.MaxDevices)
	end := c.progress().Start(fmt.Sprintf("judging %d events", h.Len()), 0, progress.Items) // a search has no known length
	r := lin.Check(h, c.options)
	end()
	if r.Verdict > lin.Unknown {
		c.doubtClocks(h)
	}
	if r.Findings == nil {
		r.Findings = []lin.Finding{}
	}
	return report{r.Verdict, r.String(), render.ReportJSON{V: 1, T: "history", File: file, Report: r}}, errors.Join(
		c.html.write(file, func(w io.Writer) error { return r.HTML(w, h) }),
		c.writeCore(file, r),
	)
}

func (c *Checker) askPorcupine(file string, h *lin.History) (report, error) {
	end := c.progress().Start(fmt.Sprintf("checking %d events", h.Len()), 0, progress.Items)
	r := crosscheck.Check(h, crosscheck.Options{Budget: c.options.Budget})
	end()
	return report{r.Verdict, r.String(), render.PorcupineJSON{V: 1, T: "porcupine", File: file, Report: r}}, c.html.write(file, r.HTML)
}

func (c *Checker) load(file string) (*lin.History, int64, error) {
	in, size, err := c.open(file)
	if err != nil {
		return nil, 0, &problem.Error{Exit: exit.NoInput, Text: err.Error()}
	}
	defer in.Close()
	defer spare(size)()
	h, err := c.read(file, in, size)
	if size > large {
		runtime.GC() // what only reading needed is most of the garbage there will be, and now cheap to find
	}
	return h, size, err
}

// writeCore writes the core of what fails, which may have none, or no history of its own.
func (c *Checker) writeCore(file string, r lin.Report) error {
	switch {
	case r.Core != nil && r.Core.History != nil:
		return c.core.write(file, r.Core.History.Write)
	case c.core.path != "" && r.Verdict > lin.Unknown:
		c.Note("%s: no small subset of operations fails on its own, so --core wrote nothing.", safe.Text(file))
	}
	return nil
}

func (c *Checker) read(name string, in io.Reader, size int64) (*lin.History, error) {
	if name == "-" {
		name = "standard input"
	}
	line := c.progress()
	end := line.Start("reading the history", size, progress.Bytes)
	h, err := lin.Read(line.Reader(in))
	end()
	var format *lin.FormatError
	switch {
	case errors.As(err, &format):
		return nil, &problem.Error{Exit: exit.Data, Text: fmt.Sprintf("%s is not a history file: %v", name, format),
			Hint: "see linearizability/README.md for the format"}
	case err != nil:
		return nil, &problem.Error{Exit: exit.NoInput, Text: fmt.Sprintf("%s: %s", name, problem.Cause(err))}
	}
	return h, nil
}

// large is the size of a file from which on a collection more or less matters.
const large = 64 << 20

// spare has the collector aim at seven eighths of the file's length, which is what a judgement
// needs, and rest until then. GOMEMLIMIT and GOGC overrule it. What it returns ends that: the next
// file is another.
func spare(size int64) (end func()) {
	if os.Getenv("GOMEMLIMIT") != "" || os.Getenv("GOGC") != "" || size == 0 {
		return func() {}
	}
	const least = 256 << 20
	limit, percent := debug.SetMemoryLimit(max(size/8*7, least)), debug.SetGCPercent(1000)
	return func() {
		debug.SetMemoryLimit(limit)
		debug.SetGCPercent(percent)
	}
}

// open finds the file, and its size if it has one.
func (c *Checker) open(name string) (io.ReadCloser, int64, error) {
	if name == "-" {
		return io.NopCloser(c.Stdin), 0, nil
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, 0, err
	}
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() {
		return f, info.Size(), nil
	}
	return f, 0, nil
}

func (c *Checker) progress() *progress.Line {
	if c.Settings.Quiet {
		return nil
	}
	return progress.New(c.Stderr)
}

// tell prints the judgement; of several files, each under its name.
func (c *Checker) tell(file string, several bool, r report) error {
	var text strings.Builder
	if several {
		fmt.Fprintf(&text, "%s: ", safe.Text(file))
	}
	for i, line := range strings.Split(strings.TrimSuffix(r.text, "\n"), "\n") {
		if i > 0 {
			text.WriteByte('\n')
		}
		text.WriteString(safe.Text(line)) // names and texts of a stranger's file
	}
	return c.Show(r.json, text.String())
}
