package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"parley/cmd/parleysim/internal/challenge"
	"parley/internal/sys/bounded"
)

// manifestName is the name of the file from which the playground page learns the list of challenges and where
// simulations run.
const manifestName = "play.json"

// manifest is the content of the manifest file. page/manifest.d.ts in sim/internal/report declares the same type for
// the page's scripts.
type manifest struct {
	Challenges []challenge.Challenge `json:"challenges"`
	Simulator  *simulatorFile        `json:"simulator"` // nil if the web server runs the simulations
}

// challenges returns all challenges, with their planted bugs read from this checkout.
func (c checkout) challenges() ([]challenge.Challenge, error) {
	all := challenge.All()
	for i := range all {
		m, patch, err := c.mutant(all[i].Patch)
		if err != nil {
			return nil, err
		}
		hunks, err := c.hunks(patch)
		if err != nil {
			return nil, fmt.Errorf("plant %s: %w", m.id, err)
		}
		all[i].Bug = &challenge.Bug{Source: m.source, Hunks: hunks}
	}
	return all, nil
}

// hunks returns a patch's hunks for display, with their line numbers in this checkout.
func (c checkout) hunks(patch string) ([]challenge.Hunk, error) {
	hunks, err := parseHunks(patch)
	if err != nil {
		return nil, err
	}
	var shown []challenge.Hunk
	for _, h := range hunks {
		source, err := bounded.ReadFile(filepath.Join(string(c), h.file), bounded.Record)
		if err != nil {
			return nil, err
		}
		edits, err := h.locate(strings.Split(string(source), "\n"))
		if err != nil {
			return nil, fmt.Errorf("%s has changed where the bug is planted. Undo that change, or update the patch", h.file)
		}
		shown = append(shown, challenge.Hunk{File: h.file, Line: edits[0].from + 1, Lines: h.lines})
	}
	return shown, nil
}

// challengeRunner runs the challenges for parleysim play. It builds the player program when the first challenge is
// selected.
type challengeRunner struct {
	challenges  []challenge.Challenge
	source      checkout
	unavailable error // why challenges can't be played, or nil

	mu  sync.Mutex // held during the build
	dir string     // the directory containing the player, or empty until it is built
}

func newChallengeRunner() *challengeRunner {
	r := &challengeRunner{}
	r.source, r.unavailable = findCheckout()
	if r.unavailable == nil {
		r.challenges, r.unavailable = r.source.challenges()
	}
	if r.unavailable != nil {
		r.challenges = challenge.All() // the page still lists them, and shows the error on selection
	}
	return r
}

// close deletes the player. It waits for any running build, whose context must already be cancelled.
func (r *challengeRunner) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	os.RemoveAll(r.dir)
}

// player returns the path of the player program, building it first if necessary.
func (r *challengeRunner) player(ctx context.Context, progress func(pkg string)) (string, error) {
	if r.unavailable != nil {
		return "", r.unavailable
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.dir != "" {
		return filepath.Join(r.dir, "player"), nil
	}
	dir, err := os.MkdirTemp("", "parleysim-play-")
	if err != nil {
		return "", err
	}
	program := filepath.Join(dir, "player")
	if err := r.source.buildPlayer(ctx, playerBuild{program: program, progress: progress}); err != nil {
		os.RemoveAll(dir)
		return "", err
	}
	r.dir = dir
	return program, nil
}

// serveBuild builds the player and streams one line for each compiled package, followed by an empty line and either
// "ready" or the error.
func (r *challengeRunner) serveBuild(w http.ResponseWriter, request *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, err := r.player(request.Context(), func(pkg string) {
		fmt.Fprintln(w, pkg)
		http.NewResponseController(w).Flush()
	})
	outcome := "ready"
	if err != nil {
		outcome = err.Error()
	}
	fmt.Fprint(w, "\n", outcome)
}

// play is like sim.Play, but enables the planted bug of the named challenge.
func (r *challengeRunner) play(ctx context.Context, name string, request []byte) ([]byte, error) {
	i := slices.IndexFunc(r.challenges, func(c challenge.Challenge) bool { return c.Name == name })
	if i < 0 {
		return nil, fmt.Errorf("there is no challenge %q", name)
	}
	program, err := r.player(ctx, func(string) {})
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, program)
	cmd.Env = append(os.Environ(), "PARLEY_PLANTED="+r.challenges[i].Mutant())
	cmd.Stdin = bytes.NewReader(request)
	picture, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 1 {
		return nil, errors.New(strings.TrimSpace(string(exit.Stderr)))
	}
	if err != nil {
		return nil, fmt.Errorf("run the build with the planted bug: %w", err)
	}
	return picture, nil
}
