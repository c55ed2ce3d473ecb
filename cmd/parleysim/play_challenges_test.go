package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/cmd/parleysim/internal/challenge"
	"parley/internal/testing/tier"
)

// playedRun is the part of a picture that these tests read.
type playedRun struct {
	Passed, UnseenLoss         bool
	Checker, Head, Plan, Repro string
	Losses                     []string
}

func postToPlay(t *testing.T, url, body string) (status int, answer string) {
	t.Helper()
	r, err := http.Post(url, "text/plain", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return r.StatusCode, string(text)
}

// playAt asks for a run as the page does.
func playAt(t *testing.T, url, patch, plan string, edit map[string]string) (run playedRun) {
	t.Helper()
	request, _ := json.Marshal(map[string]any{"plan": plan, "edit": edit, "patch": patch})
	status, answer := postToPlay(t, url, string(request))
	if err := json.Unmarshal([]byte(answer), &run); err != nil {
		t.Fatalf("%v gets %d %.300s", edit, status, answer)
	}
	return run
}

// lossOf is what the clicks of each challenge cost.
func lossOf(c challenge.Challenge) string {
	if c.Name == "paused-leader" {
		return `without "Make it one o'clock"`
	}
	return `ada's message "Lunch?" was acknowledged but is missing when bob reads`
}

// The real code takes the clicks of each challenge, and passes. Each bug can be shown, and grafted beside the others.
func TestChallengesPassOnTheRealCode(t *testing.T) {
	tier.Slow(t)
	url := startPlay(t)
	source, err := findCheckout()
	if err != nil {
		t.Fatal(err)
	}
	all, err := source.challenges()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := source.writeOverlay(t.TempDir()); err != nil {
		t.Error(err)
	}
	for _, c := range all {
		run := playedRun{Plan: c.Plan}
		for _, click := range c.Clicks {
			run = playAt(t, url+"run", "", run.Plan, click.Edit)
		}
		if !run.Passed || len(run.Losses) > 0 || len(c.Hints) == 0 || len(c.Bug.Hunks) == 0 {
			t.Errorf("%s: %s %v, with %d hints and %d hunks",
				c.Name, run.Head, run.Losses, len(c.Hints), len(c.Bug.Hunks))
		}
	}
}

// Each challenge is won by its last click, and only by all of them. The real code passes that plan.
func TestChallengesCanBeWon(t *testing.T) {
	tier.Nightly(t, "play")
	url := startPlay(t)
	if _, output := postToPlay(t, url+"build", ""); !strings.HasSuffix(output, "\nready") {
		t.Fatal(output)
	}
	checkUnseenLoss(t, url)
	for _, c := range challenge.All() {
		t.Run(c.Name, func(t *testing.T) {
			play := func(clicks []challenge.Click) playedRun {
				run := playAt(t, url+"run?challenge="+c.Name, c.Patch, c.Plan, nil)
				for _, click := range clicks {
					run = playAt(t, url+"run?challenge="+c.Name, c.Patch, run.Plan, click.Edit)
				}
				return run
			}
			won := play(c.Clicks)
			if won.Checker != "porcupine" || len(won.Losses) != 1 || !strings.Contains(won.Losses[0], lossOf(c)) {
				t.Errorf("its clicks end with %q and the losses %q", won.Head, won.Losses)
			}
			if !strings.HasPrefix(won.Repro, "git apply sim/mutants/"+c.Patch+" && ") {
				t.Errorf("%q does not repeat the run", won.Repro)
			}
			if real := playAt(t, url+"run", "", won.Plan, nil); !real.Passed {
				t.Errorf("the real code fails too: %s", real.Head)
			}
			for i, click := range c.Clicks {
				if run := play(slices.Delete(slices.Clone(c.Clicks), i, i+1)); !run.Passed {
					t.Errorf("it fails also unless %s: %s", click.Words, run.Head)
				}
			}
		})
	}
}

// checkUnseenLoss wants a loss that no answer shows not to win, and the page to be told. Here the others remember the
// commit, and stop.
func checkUnseenLoss(t *testing.T, url string) {
	c := challenge.All()[2]
	url += "run?challenge=" + c.Name
	cutOff := playAt(t, url, c.Patch, c.Plan, map[string]string{"do": "isolate", "at": "2s", "on": "n1", "for": "2s"})
	crashed := playAt(t, url, c.Patch, cutOff.Plan,
		map[string]string{"do": "crash", "at": "3.9s", "on": "n2", "for": "1s"})
	if cutOff.UnseenLoss || !crashed.UnseenLoss || !crashed.Passed {
		t.Errorf("%s: a loss is unseen: %t, then %t, and the run ends with %q",
			c.Name, cutOff.UnseenLoss, crashed.UnseenLoss, crashed.Head)
	}
}

// Without a checkout or without Go, the lessons work, and who chooses a challenge is told what is missing.
func TestChallengesSayWhatTheyNeed(t *testing.T) {
	for want, takeAway := range map[string]func(*testing.T){
		"is not in a checkout": func(t *testing.T) { t.Chdir(t.TempDir()) },
		"go is not on PATH":    func(t *testing.T) { t.Setenv("PATH", "") },
	} {
		t.Run(want, func(t *testing.T) {
			dir := t.TempDir()
			takeAway(t)
			url := startPlay(t)
			playAt(t, url+"run", "", `{"chaos": "1s"}`, nil)
			for _, path := range []string{"build", "run?challenge=figure-8"} {
				if _, answer := postToPlay(t, url+path, ""); !strings.Contains(answer, want) {
					t.Errorf("/%s answers %q", path, answer)
				}
			}
			if r := parleysim(t, "play", "--static="+dir); r.code != exitNo || !strings.Contains(r.err, want) {
				t.Errorf("%+v", r)
			}
		})
	}
}

// The simulator in a browser refuses a world that would keep it busy for long.
func TestPlayInABrowserTakesFewerEvents(t *testing.T) {
	tier.Nightly(t, "play")
	var ops []string
	for i := range 1000 {
		ops = append(ops, fmt.Sprintf(`{"id": %d, "op": "send", "client": %d}`, i+1, i%64))
	}
	plan := fmt.Sprintf(`{"voters": 7, "clients": 64, "chaos": "110s", "ops": [%s]}`, strings.Join(ops, ","))
	request := fmt.Sprintf(`{"inBrowser": true, "plan": %q}`, plan)
	if _, answer := postToPlay(t, startPlay(t)+"run", request); !strings.Contains(answer, "more than 60000 events") {
		t.Errorf("%.200s", answer)
	}
}

// --static replaces no files of others, and refuses flags that it would ignore.
func TestPlayStaticRefusesWrongUsage(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "index.html"), nil, 0o666); err != nil {
		t.Fatal(err)
	}
	for want, flags := range map[string][]string{
		"has other files": {"--static=" + dir},
		"needs a folder":  {"--static="},
		"with --port":     {"--static=" + t.TempDir(), "--port=1"},
		"--no-checker":    {"--static=" + t.TempDir(), "--no-checker=raft"},
	} {
		if r := parleysim(t, append([]string{"play"}, flags...)...); r.code != exitUsage ||
			!strings.Contains(r.err, want) {
			t.Errorf("%v: %+v", flags, r)
		}
	}
}
