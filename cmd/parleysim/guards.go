package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// This file implements parleysim guards. A guard patch is a mutant that removes a security check. Its first line,
// "test: PACKAGE TestName", names the test that must then fail.

func newGuards(s stdio) *cobra.Command {
	return &cobra.Command{
		Use: "guards [NAME…]", Short: "Check that a test fails when a security check is removed",
		Long: `Check that the security tests work. A guard is a check in Parley's code, such as a limit or a
permission. Each guard has a patch that removes it and names the test that should then fail.

The command applies one patch at a time to a copy of the repository and runs that test. Pass names
to check only some guards. Run it from inside the repository. The exit code is 1 if a test does not
detect the removal of its guard.`,
		Example: "  parleysim guards join-code private-files",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			l, err := newLab(cmd.Context(), 1, "")
			if err != nil {
				return err
			}
			defer l.close()
			return l.tryGuards(cmd.Context(), s, names)
		},
	}
}

func parseGuard(file, text string) (m mutant, err error) {
	m.file = file
	m.id = strings.ToUpper(strings.ReplaceAll(guardName(file), "-", ""))
	for _, changed := range regexp.MustCompile(`(?m)^\+\+\+ b/(\S+)`).FindAllStringSubmatch(text, -1) {
		m.files = append(m.files, changed[1])
	}
	_, err = fmt.Sscanf(text, "test: %s %s\n", &m.tests, &m.expects)
	return m, err
}

func guardName(file string) string { return strings.TrimSuffix(filepath.Base(file), ".patch") }

func (l *lab) tryGuards(ctx context.Context, s stdio, names []string) error {
	all, err := loadMutants(filepath.Join(l.root, "realnet", "testdata", "guards"), parseGuard)
	if err != nil {
		return err
	}
	byPackage := map[string][]mutant{}
	for _, m := range all {
		if len(names) == 0 || slices.Contains(names, guardName(m.file)) {
			byPackage[m.tests] = append(byPackage[m.tests], m)
		}
	}
	if len(byPackage) == 0 {
		return usage("there is no such guard in realnet/testdata/guards")
	}
	for _, pkg := range slices.Sorted(maps.Keys(byPackage)) {
		if err := l.buildTests(ctx, pkg, all, byPackage[pkg]); err != nil {
			return err
		}
		for _, m := range byPackage[pkg] {
			err = errors.Join(err, l.made(&m, func(tree string) error { return l.tryGuard(ctx, s, tree, &m) }))
		}
	}
	return err
}

// buildTests builds a package's tests with all guard patches compiled in behind switches, so that packages can share
// the build cache. It then checks that the chosen guards' tests pass while no patch is enabled.
func (l *lab) buildTests(ctx context.Context, pkg string, all, chosen []mutant) (err error) {
	tree := <-l.trees
	defer func() { l.trees <- tree }()
	if l.bin, err = os.MkdirTemp(l.dir, "tests"); err != nil {
		return err
	}
	l.testsOf = pkg
	l.clean = filepath.Join(l.bin, "clean")
	l.planted = map[string]string{}
	if err := l.grafted(ctx, tree, all); err != nil {
		return err
	}
	var tests []string
	for _, m := range chosen {
		tests = append(tests, m.expects)
	}
	_, err = l.runTests(ctx, tree, l.clean, tests...)
	return err
}

func (l *lab) runTests(ctx context.Context, tree, binary string, tests ...string) ([]byte, error) {
	return l.in(ctx, filepath.Join(tree, l.testsOf), binary, "-test.failfast", "-test.timeout=3m",
		"-test.run=^("+strings.Join(tests, "|")+")$")
}

func (l *lab) tryGuard(ctx context.Context, s stdio, tree string, m *mutant) error {
	binary, err := l.program(ctx, tree, m)
	if err != nil {
		return err
	}
	if out, _ := l.runTests(ctx, tree, binary, m.expects); !bytes.Contains(out, []byte("--- FAIL: "+m.expects+" (")) {
		return fmt.Errorf("%s: %s passes without this check:\n%s", guardName(m.file), m.expects, out)
	}
	_, err = fmt.Fprintf(s.out, "%s: %s fails without this check, as it should\n", guardName(m.file), m.expects)
	return err
}
