package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"parley/cmd/parleysim/internal/challenge"
	"parley/internal/sys/bounded"
)

// playerPackage is the package of the program that runs the challenges, and all simulations in the static playground.
const playerPackage = "./cmd/parleysim/internal/player"

// checkout is the path of the root directory of Parley's source tree.
type checkout string

// findCheckout searches the current directory and its parents for Parley's source tree.
func findCheckout() (checkout, error) {
	start, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for dir := start; ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, playerPackage)); err == nil {
			return checkout(dir), nil
		}
		if dir == filepath.Dir(dir) {
			return "", fmt.Errorf("planted bugs are built from Parley's source, and %s is not in a checkout. "+
				"Clone Parley, and start parleysim there", start)
		}
	}
}

// mutant reads a patch, given its path relative to sim/mutants.
func (c checkout) mutant(patch string) (m mutant, text string, err error) {
	file := filepath.Join(string(c), "sim", "mutants", patch)
	data, err := bounded.ReadFile(file, bounded.Record)
	if err != nil {
		return m, "", fmt.Errorf("read a planted bug: %w", err)
	}
	m, err = parseMutant(file, string(data))
	if err != nil {
		return m, "", fmt.Errorf("%s: %w", patch, err)
	}
	return m, string(data), nil
}

// playerBuild holds the options for building the player program.
type playerBuild struct {
	program     string // the output path
	forBrowsers bool
	progress    func(pkg string) // called for each package that has to be compiled
}

// buildPlayer builds one program that contains the planted bugs of all challenges. It uses a build overlay, which
// leaves the checkout unchanged and lets Go reuse the cached packages that don't depend on a bug.
func (c checkout) buildPlayer(ctx context.Context, b playerBuild) error {
	if _, err := exec.LookPath("go"); err != nil {
		return errors.New("planted bugs are built with Go, and go is not on PATH. Install it, and start parleysim again")
	}
	scratch, err := os.MkdirTemp("", "parleysim-build-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	overlay, err := c.writeOverlay(scratch)
	if err != nil {
		return err
	}
	args := []string{"build", "-v", "-buildvcs=false", "-ldflags=-s -w", "-overlay", overlay, "-o", b.program}
	env := append(os.Environ(), "GOTMPDIR="+scratch) // so that an interrupted build's files are removed too
	if b.forBrowsers {
		args = append(args, "-trimpath") // keep local paths out of the published program
		env = append(env, "GOOS=js", "GOARCH=wasm")
	}
	cmd := exec.CommandContext(ctx, "go", append(args, playerPackage)...)
	cmd.Dir = string(c)
	cmd.Env = env
	if err := runBuild(cmd, b.progress); err != nil {
		return cmp.Or(ctx.Err(), fmt.Errorf("build the planted bugs: %w", err))
	}
	return nil
}

// runBuild runs go build -v and separates its output into package names, which it passes to progress, and compiler
// errors.
func runBuild(cmd *exec.Cmd, progress func(pkg string)) error {
	output, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	var complaints strings.Builder
	lines := bufio.NewScanner(output)
	for lines.Scan() {
		if line := lines.Text(); line == "" || strings.ContainsAny(line, " \t") {
			complaints.WriteString("\n" + line)
		} else {
			progress(line)
		}
	}
	if err := cmd.Wait(); err != nil {
		return fmt.Errorf("%w%s", err, &complaints)
	}
	return nil
}

// writeOverlay inserts the planted bugs into copies of their source files in scratch, and returns the path of the file
// to pass to go build -overlay.
func (c checkout) writeOverlay(scratch string) (string, error) {
	g := graft{tree: string(c), lines: map[string][]insertion{}, files: map[string]string{}}
	for _, one := range challenge.All() {
		m, _, err := c.mutant(one.Patch)
		if err != nil {
			return "", err
		}
		if err := g.plant(&m); err != nil {
			return "", fmt.Errorf("plant %s: %w", m.id, err)
		}
	}
	return g.writeOverlay(scratch)
}
