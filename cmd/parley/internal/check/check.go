// Package check is parley check: it judges recorded histories, and needs no server and no profile.
package check

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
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
	"parley/realnet/progress"
)

// Checker is one run of parley check.
type Checker struct {
	*app.App
	options lin.Options
	html    output
	join    string        // or "": each file is judged for itself
	skew    time.Duration // of joined files
}

// New returns a checker with the default of each flag.
func New(a *app.App) *Checker {
	return &Checker{App: a, html: output{flag: "html", suffix: ".html"}}
}

// Flags defines the flags that set the checker's options.
func (c *Checker) Flags(f *pflag.FlagSet) {
	f.BoolVar(&c.options.NoAudits, "porcupine", false, "run only Porcupine, without the audits")
	f.StringVar(&c.join, "join", "", "merge all files into one history, write it to `OUT` and check it")
	f.DurationVar(&c.skew, "skew", time.Second, "maximum clock difference between the recordings being merged")
	f.StringVar(&c.html.path, "html", "", "write an HTML report to `OUT` (a directory if you check several files)")
	f.IntVar(&c.options.Budget, "budget", 0, fmt.Sprintf(
		"limit the search to `N` steps for each name and conversation, or more for a long one (default %d)", lin.DefaultBudget))
}

// Run judges the files. Its error has the exit code of the worst.
func (c *Checker) Run(ctx context.Context, files []string) error {
	switch {
	case c.options.Budget < 0:
		return problem.Usage("--budget %d: must be at least 1, or 0 for the default", c.options.Budget)
	case c.skew < 0:
		return problem.Usage("--skew %v: must be 0 or more", c.skew)
	}
	if done, err := c.judgeApart(ctx, files); done || err != nil {
		return err
	}
	if c.Getenv(subprocessEnv) != "" && c.Getenv("GOGC") == "" {
		debug.SetGCPercent(largeHistoryGCPercent)
	}
	if c.join != "" {
		return c.judgeJoined(files)
	}
	return c.judgeAll(files)
}

// judgeAll goes on after a file that is none, and ends with the exit code of the worst.
func (c *Checker) judgeAll(files []string) error {
	if err := c.html.prepare(files); err != nil {
		return err
	}
	worst := &problem.Error{Quiet: true}
	for _, file := range files {
		report, err := c.check(file)
		if err == nil {
			err = c.tell(file, len(files) > 1, report)
		}
		p := &problem.Error{Exit: report.Verdict.ExitCode()}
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
	order := []int{exit.OK, lin.Unknown.ExitCode(), exit.NoInput, exit.Data, lin.Illegal.ExitCode()}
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

func (c *Checker) check(file string) (lin.Report, error) {
	h, err := c.load(file)
	if err != nil {
		return lin.Report{}, err
	}
	end := c.progress().Start(fmt.Sprintf("checking %d events", h.Len()), 0, progress.Items) // a search has no known length
	r := lin.Check(h, c.options)
	end()
	if r.Verdict == lin.Illegal {
		c.doubtClocks(h)
	}
	return r, c.html.write(file, r.HTML)
}

func (c *Checker) load(file string) (*lin.History, error) {
	in, size, err := c.open(file)
	if err != nil {
		return nil, &problem.Error{Exit: exit.NoInput, Text: err.Error()}
	}
	defer in.Close()
	return c.read(file, in, size)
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

// largeHistoryGCPercent keeps the heap close to the data of a large history, which is live until the end.
const largeHistoryGCPercent = 20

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
func (c *Checker) tell(file string, several bool, r lin.Report) error {
	var text strings.Builder
	if several {
		fmt.Fprintf(&text, "%s: ", safe.Text(file))
	}
	for i, line := range strings.Split(r.String(), "\n") {
		if i > 0 {
			text.WriteByte('\n')
		}
		text.WriteString(safe.Text(line)) // names and texts of a stranger's file
	}
	object := render.ReportJSON{V: 1, T: "history", File: file, Report: r}
	if c.options.NoAudits {
		object.T = "porcupine"
	}
	return c.Show(object, text.String())
}
