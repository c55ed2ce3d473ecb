package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"parley/internal/sys/bounded"
)

// lab is where mutants are made: copies of the tree, one for each that is made at the same time, and
// the unchanged program to compare with.
type lab struct {
	dir    string
	root   string // of the repository
	bin    string // where the programs go
	clean  string // the program without a mutant
	commit string // of the tree; with a plus if it has changes
	trees  chan string

	planted map[string]string // programs of mutants that are there already, by id
	overlay string            // the overlay file from which those programs were built
	testsOf string            // programs are the tests of this package; empty: they are parleysim
}

// newLab copies the tree as it is, with changes and files that are not committed. Programs stay in keep, if that is a
// directory.
func newLab(ctx context.Context, jobs int, keep string) (*lab, error) {
	top, err := exec.CommandContext(ctx, "git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return nil, fmt.Errorf("find the repository (planted bugs are patches against it): %w", err)
	}
	keep, err = keeper(keep)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return nil, err
	}
	bin := cmp.Or(keep, dir)
	l := &lab{dir: dir, root: strings.TrimSpace(string(top)), bin: bin, clean: filepath.Join(bin, "clean"), trees: make(chan string, jobs),
		planted: map[string]string{}}
	if err := l.fill(ctx, jobs); err != nil {
		l.close()
		return nil, err
	}
	return l, nil
}

func (l *lab) close() { os.RemoveAll(l.dir) }

// keeper makes the directory in which programs are to stay. They are links to each other: building over old ones would
// change others.
func keeper(dir string) (string, error) {
	if dir == "" {
		return "", nil
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return "", fmt.Errorf("--keep: %w", err)
	}
	if there, err := os.ReadDir(dir); err != nil || len(there) > 0 {
		return "", errors.Join(usage("--keep=%s: the directory must be new or empty", dir), err)
	}
	return filepath.Abs(dir)
}

func (l *lab) fill(ctx context.Context, jobs int) error {
	now, err := exec.CommandContext(ctx, "git", "-C", l.root, "status", "--porcelain").Output()
	if err != nil {
		return fmt.Errorf("look for changes: %w", err)
	}
	head, err := exec.CommandContext(ctx, "git", "-C", l.root, "rev-parse", "--short", "HEAD").Output()
	if err != nil {
		return fmt.Errorf("identify the commit: %w", err)
	}
	l.commit = strings.TrimSpace(string(head))
	if len(now) > 0 {
		l.commit += "+"
	}
	files, err := exec.CommandContext(ctx, "git", "-C", l.root, "ls-files", "-z", "--cached", "--others", "--exclude-standard").Output()
	if err != nil {
		return fmt.Errorf("list the files of the tree: %w", err)
	}
	for i := range jobs {
		tree := filepath.Join(l.dir, fmt.Sprintf("tree%d", i))
		if err := l.copy(strings.Split(string(files), "\x00"), tree); err != nil {
			return fmt.Errorf("copy the tree: %w", err)
		}
		l.trees <- tree
	}
	return nil
}

// copy copies those of the files that are there, and plain.
func (l *lab) copy(files []string, tree string) error {
	for _, name := range files {
		from, to := filepath.Join(l.root, name), filepath.Join(tree, name)
		info, err := os.Stat(from)
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		data, err := bounded.ReadFile(from, bounded.Journal)
		if err != nil {
			return err
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(to), 0o777), os.WriteFile(to, data, info.Mode())); err != nil {
			return err
		}
	}
	return nil
}

// program is that of a mutant, which is in the tree.
func (l *lab) program(ctx context.Context, tree string, m *mutant) (string, error) {
	if name := l.planted[m.id]; name != "" {
		return name, nil
	}
	name := filepath.Join(l.bin, m.id)
	return name, l.build(ctx, tree, name)
}

// build makes this program from a tree.
func (l *lab) build(ctx context.Context, tree, binary string) error {
	_, err := l.in(ctx, tree, "go", l.buildArgs(binary)...)
	return err
}

// buildArgs trim paths, so that all trees share what is compiled.
func (l *lab) buildArgs(binary string) []string {
	if l.testsOf != "" { // there is one tree, and it shares the dependencies with go test
		return []string{"test", "-c", "-tags=slow", "-vet=off", "-ldflags=-s -w", "-o", binary, l.testsOf}
	}
	return []string{"build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", binary, "./cmd/parleysim"}
}

// in runs a command in a tree.
func (l *lab) in(ctx context.Context, tree, name string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir = tree
	// The copy is no repository; git must not take one around it for one.
	cmd.Env = append(os.Environ(), "GIT_CEILING_DIRECTORIES="+l.dir)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return out, fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, out)
	}
	return out, nil
}

// made gives a tree with the mutant in it, and takes it back afterwards.
func (l *lab) made(m *mutant, use func(tree string) error) (err error) {
	tree := <-l.trees
	defer func() { l.trees <- tree }()
	files, err := applyPatch(tree, m.file)
	if err != nil {
		return err
	}
	for name, text := range files {
		path := filepath.Join(tree, name)
		if original, missing := bounded.ReadFile(path, bounded.Record); missing == nil {
			defer func() { err = errors.Join(err, os.WriteFile(path, original, 0o666)) }()
		} else {
			defer func() { err = errors.Join(err, os.Remove(path)) }()
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, []byte(text), 0o666)); err != nil {
			return err
		}
	}
	return use(tree)
}

// changedSince lists the files that differ from a revision, including untracked files.
func (l *lab) changedSince(ctx context.Context, revision string) ([]string, error) {
	var files []string
	for _, args := range [][]string{
		{"diff", "-z", "--name-only", "--no-renames", "--end-of-options", revision, "--"},
		{"ls-files", "-z", "--others", "--exclude-standard"},
	} {
		out, err := l.in(ctx, l.root, "git", args...)
		if err != nil {
			return nil, fmt.Errorf("list the changed files: %w", err)
		}
		files = append(files, strings.Split(string(out), "\x00")...)
	}
	return files, nil
}

// red tells whether a test of the packages fails, of those whose names match.
func (l *lab) red(ctx context.Context, tree, names string, packages ...string) (bool, []byte) {
	args := append([]string{"test", "-tags=slow", "-trimpath", "-short", "-vet=off", "-run", names}, packages...)
	out, err := l.in(ctx, tree, "go", args...)
	return err != nil, out
}
