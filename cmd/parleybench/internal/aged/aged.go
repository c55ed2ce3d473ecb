// Package aged benchmarks a cluster with years of history: everyday operations (everyday.go), restart, joining,
// backup and restore (maintenance.go), and replacing a server under load (replace.go).
//
// It runs the parleyd and parley programs, so it can compare releases on copies of the same data (fill.go). Most
// results are CPU times, which other work on the machine affects less than elapsed times. It requires Linux.
package aged

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"parley/cmd/parleybench/gauge"
)

// Config selects what to measure. The table has one column for each combination of size and build.
type Config struct {
	Messages []int
	Builds   []string // directories with parleyd and parley; if empty, build from source
	Data     string   // keeps the imported data for later runs; temporary if empty
	Parts    []string // a subset of Parts
	Log      io.Writer
}

// Parts names the parts of the benchmark. Replacing a server requires a backup, so "replace" implies "backup".
// "search" implies "everyday". Without "search", no index is built, which halves the cost of filling a server.
var Parts = []string{"everyday", "search", "join", "backup", "replace"}

// Run prints a Markdown table. After an error, the table contains the results so far.
func Run(ctx context.Context, cfg Config, out io.Writer) (err error) {
	scratch, err := os.MkdirTemp("", "parleybench-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	if cfg.Data == "" {
		cfg.Data = scratch
	}
	if len(cfg.Builds) == 0 {
		cfg.Builds = []string{filepath.Join(scratch, "source")}
		build := exec.CommandContext(ctx, "go", "build", "-o", cfg.Builds[0]+"/", "./cmd/parleyd", "./cmd/parley")
		if output, err := build.CombinedOutput(); err != nil {
			return fmt.Errorf("build: %w: run this at the top of the repository, or pass --bin\n%s", err, output)
		}
	}
	results := &table{log: cfg.Log}
	defer results.print(out)
	hasSearch := slices.Contains(cfg.Parts, "search")
	for _, messages := range cfg.Messages {
		filled := filepath.Join(cfg.Data, fmt.Sprint(messages))
		source := &workspace{build: cfg.Builds[0], dir: filled, hasSearch: hasSearch}
		if err := source.fill(ctx, messages, cfg.Log); err != nil {
			return fmt.Errorf("fill %s: %w", filled, err)
		}
		for _, build := range cfg.Builds {
			results.addColumn(gauge.Thousands(float64(messages)) + ", " + filepath.Base(build))
			r := &run{workspace: &workspace{build: build, dir: filepath.Join(scratch, "run"), hasSearch: hasSearch},
				table: results}
			if err := errors.Join(r.measure(ctx, filled, cfg.Parts), r.close(), os.RemoveAll(r.dir)); err != nil {
				return err
			}
		}
	}
	return nil
}

// run measures one build at one history size.
type run struct {
	*workspace
	*table
}

func (r *run) measure(ctx context.Context, filled string, parts []string) error {
	s, err := r.startCopy(ctx, filled)
	if err != nil {
		return err
	}
	if r.hasSearch || slices.Contains(parts, "everyday") {
		if err := r.everyday(ctx, s); err != nil {
			return err
		}
	}
	r.hasSearch = false // skip indexing on later servers, where it would dominate the results
	if slices.Contains(parts, "join") {
		if err := r.joinIdle(ctx, s); err != nil {
			return err
		}
	}
	replaces := slices.Contains(parts, "replace")
	if !replaces && !slices.Contains(parts, "backup") {
		return nil
	}
	if err := errors.Join(r.backUp(ctx, s), s.stop(), os.RemoveAll(s.dir)); err != nil {
		return err
	}
	founders, token, err := r.restore(ctx)
	if err != nil || !replaces {
		return err
	}
	return r.replace(ctx, founders, token)
}
