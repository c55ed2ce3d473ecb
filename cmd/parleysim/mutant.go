package main

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"parley/internal/sys/bounded"
)

// mutant is one patch, with what its header says.
type mutant struct {
	file                              string
	id, class, source, needs, expects string
	policy                            string // yes: it breaks a rule of determinism_test.go as well, which must see it
	survives                          string // why it is not expected to die
	fallback                          string // the tests that must find it if no seed does
	tests                             string // the packages and flags for the tests that the header names: see testArgs
	explore                           string // the scope of sim/explore that finds it
	shown                             string // the plan by which docs/internals/simulator.md shows it
	alone                             string // the checker that must find it while all others are off
	profile                           string // of the worlds that can find it, whatever --profile says

	files    []string // that it touches …
	packages []string // … and their packages, as go test wants them
}

// harness mutants break the simulator instead of Parley: a test of it must fail.
func (m *mutant) harness() bool { return m.class == "harness" }

// testArgs tell go test where the tests are that the header names.
func (m *mutant) testArgs() []string {
	switch {
	case m.tests != "":
		return strings.Fields(m.tests)
	case m.harness():
		return []string{"./sim"}
	}
	return m.packages
}

// title is the name of the file in words.
func (m *mutant) title() string {
	name := strings.TrimPrefix(strings.TrimSuffix(filepath.Base(m.file), ".patch"), m.id+"-")
	return strings.ReplaceAll(name, "-", " ")
}

// loadMutants reads the patches of a directory and its subdirectories, sorted by id.
func loadMutants(dir string, parse func(file, text string) (mutant, error)) ([]mutant, error) {
	dir, err := filepath.Abs(dir) // they are applied elsewhere
	if err != nil {
		return nil, err
	}
	files, err := findPatches(dir)
	if err != nil {
		return nil, err
	}
	var all []mutant
	for _, f := range files {
		text, err := bounded.ReadFile(f, bounded.Record)
		if err != nil {
			return nil, err
		}
		m, err := parse(f, string(text))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", filepath.Base(f), err)
		}
		for _, other := range all {
			if other.id == m.id {
				return nil, fmt.Errorf("%s and %s have the same ID, %s", filepath.Base(other.file), filepath.Base(f), m.id)
			}
		}
		all = append(all, m)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("there is no *.patch in %s", dir)
	}
	slices.SortStableFunc(all, func(a, b mutant) int { // M99 before M100
		return cmp.Or(cmp.Compare(a.id[0], b.id[0]), cmp.Compare(len(a.id), len(b.id)))
	})
	return all, nil
}

// parseMutant reads a mutant of the suite, whose header says all that its page tells.
func parseMutant(file, text string) (mutant, error) {
	m, err := parseHeader(file, text)
	if err == nil {
		err = m.check()
	}
	return m, err
}

// parsePatch reads somebody's own patch: as git diff writes it, or with a header.
func parsePatch(file, text string) (mutant, error) {
	diff := strings.Index("\n"+text, "\ndiff ")
	if diff < 0 {
		return mutant{}, errors.New("not a patch in the format of git diff")
	}
	m, err := parseHeader(file, "\n"+text)
	if err != nil && text[:diff] != "" {
		m, err = parseHeader(file, "\n"+text[diff:]) // a mail of git format-patch, say
	}
	if m.id == "" {
		m.id = strings.TrimSuffix(filepath.Base(file), ".patch")
	}
	if m.class == "" {
		m.class = "own"
	}
	switch {
	case err != nil:
		return m, err
	case !regexp.MustCompile(`^[A-Za-z0-9_.-]+$`).MatchString(m.id):
		return m, fmt.Errorf("the ID %q is used as a program name, so it may contain only letters, digits, '_', '.' and '-'", m.id)
	case len(m.packages) == 0:
		return m, errors.New("the patch changes no files")
	}
	return m, nil
}

// parseHeader reads what stands before the first diff, and what is changed.
func parseHeader(file, text string) (mutant, error) {
	m := mutant{file: file}
	fields := map[string]*string{"id": &m.id, "class": &m.class, "source": &m.source, "needs": &m.needs, "expects": &m.expects,
		"policy": &m.policy, "survives": &m.survives, "tests": &m.tests, "explore": &m.explore, "shown": &m.shown, "alone": &m.alone,
		"fallback": &m.fallback, "profile": &m.profile}
	head, diff, _ := strings.Cut(text, "\ndiff ")
	var last *string
	for line := range strings.Lines(head) {
		line = strings.TrimRight(line, "\n")
		key, value, ok := strings.Cut(line, ":")
		switch {
		case strings.TrimSpace(line) == "":
		case line[0] == ' ' && last != nil:
			*last += " " + strings.TrimSpace(line)
		case !ok || fields[key] == nil:
			return m, fmt.Errorf("unknown header line %q", line)
		default:
			last = fields[key]
			*last = strings.TrimSpace(value)
		}
	}
	for line := range strings.Lines(diff) {
		if path, ok := strings.CutPrefix(strings.TrimRight(line, "\n"), "+++ b/"); ok {
			m.files = append(m.files, path)
			if pkg := "./" + filepath.ToSlash(filepath.Dir(path)); !slices.Contains(m.packages, pkg) {
				m.packages = append(m.packages, pkg)
			}
		}
	}
	return m, nil
}

func (m *mutant) check() error {
	switch {
	case m.id == "" || m.class == "" || m.source == "" || m.needs == "" || m.expects == "":
		return errors.New("the header must have the fields id, class, source, needs and expects")
	case !strings.HasPrefix(filepath.Base(m.file), m.id+"-"):
		return fmt.Errorf("the file name must start with its ID, %s", m.id)
	case len(m.packages) == 0:
		return errors.New("the patch changes no files")
	}
	return nil
}
