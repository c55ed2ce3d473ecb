package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"parley/cmd/parleybench/internal/aged"
)

// runAged runs the "aged" subcommand.
func runAged(ctx context.Context, args []string, out io.Writer) error {
	cfg, err := parseAged(args, out)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return err
	case err != nil:
		return usageError{err}
	case runtime.GOOS != "linux":
		return errors.New("aged requires Linux to measure CPU time")
	}
	return aged.Run(ctx, cfg, out)
}

func parseAged(args []string, out io.Writer) (aged.Config, error) {
	cfg := aged.Config{Log: os.Stderr}
	allParts := strings.Join(aged.Parts, ",")
	flags := flag.NewFlagSet("parleybench aged", flag.ContinueOnError)
	flags.SetOutput(out)
	sizes := flags.String("messages", "300000,3000000", "`LIST` of history sizes")
	parts := flags.String("only", allParts, "`LIST` of the parts to run")
	flags.StringVar(&cfg.Data, "data", "", "keep the imported history in `DIR` and reuse it in later runs")
	flags.Func("bin", "measure parleyd and parley in `DIR` instead of building them (repeatable, oldest release first)",
		func(dir string) error {
			dir, err := filepath.Abs(dir)
			_, noServer := exec.LookPath(filepath.Join(dir, "parleyd"))
			_, noClient := exec.LookPath(filepath.Join(dir, "parley"))
			cfg.Builds = append(cfg.Builds, dir)
			return errors.Join(err, noServer, noClient)
		})
	if err := flags.Parse(args); err != nil {
		return cfg, err
	}
	if flags.NArg() > 0 {
		return cfg, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	}
	for size := range strings.SplitSeq(*sizes, ",") {
		n, err := strconv.Atoi(size)
		if err != nil || n < 1000 {
			return cfg, fmt.Errorf("--messages contains %q: want numbers of at least 1000", size)
		}
		cfg.Messages = append(cfg.Messages, n)
	}
	cfg.Parts = strings.Split(*parts, ",")
	for _, part := range cfg.Parts {
		if !slices.Contains(aged.Parts, part) {
			return cfg, fmt.Errorf("--only contains %q: want some of %s", part, allParts)
		}
	}
	return cfg, nil
}
