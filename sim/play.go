package sim

import (
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"parley/sim/internal/report"
	"parley/sim/plan"
)

// lessonFiles contains the playground's fault-free plan and its lessons. The first line of a plan's note is its title.
//
//go:embed lessons/*.json
var lessonFiles embed.FS

const lessonNames = "calm next-leader leader-dies minority-cut-off power-cut slow-disks"

// Size limits for playground plans. Each click reruns the whole plan and sends all its events to the browser.
const (
	maxPlayTime   = Span(2 * time.Minute)
	maxPlayItems  = 5000
	maxPlayEvents = 400_000

	maxBrowserEvents = 60_000 // WebAssembly would take a minute and a gigabyte for maxPlayEvents
)

// WritePlayground writes the web page for parleysim play. The page initially shows start, or a fault-free plan if start
// is nil. It posts requests to the path "run", which the caller must serve with Play.
func WritePlayground(w io.Writer, start *Plan) error {
	var plans []string
	if start != nil {
		if err := checkPlayable(start); err != nil {
			return err
		}
		plans = append(plans, string(start.Encode()))
	}
	for name := range strings.FieldsSeq(lessonNames) {
		text, err := lessonFiles.ReadFile("lessons/" + name + ".json")
		if err != nil {
			return err
		}
		plans = append(plans, string(text))
	}
	return report.WritePlayground(w, plans)
}

// playRequest asks for the timeline of a plan, optionally after applying an edit.
type playRequest struct {
	Plan  string          `json:"plan"` // a string, because JavaScript would round the plan's 64-bit numbers
	Edit  *playgroundEdit `json:"edit"`
	Patch string          `json:"patch"` // in a challenge, the patch in sim/mutants that this program was built with

	InBrowser bool `json:"inBrowser"` // this program runs as WebAssembly
}

const repeatSavedPlan = `go test ./sim -v -plan="$PWD/plan.json"`

// Play handles one request from the page that WritePlayground writes. It edits a plan and runs it with all checkers
// except those named in without. Errors are meant to be shown to the user. The request and response formats are private
// to the page.
func Play(request []byte, without ...string) ([]byte, error) {
	p, r, err := readPlayRequest(request)
	if err != nil {
		return nil, err
	}
	events := uint64(maxPlayEvents)
	if r.InBrowser {
		events = maxBrowserEvents
	}
	var c Case
	draw := report.Picture
	if r.Patch == "" {
		c = runForPlayground(p, events, without)
	} else {
		c = runChallenge(p, events, r.Patch)
		draw = report.ChallengeJSON
	}
	if c.Result.Stats.Events > events {
		return nil, tooLargeForPlayground("it takes more than %d events", events)
	}
	if r.Edit != nil {
		if why := r.Edit.whyNoEffect(&c); why != "" {
			return nil, errors.New(why)
		}
	}
	return draw(&c)
}

func runForPlayground(p Plan, events uint64, without []string) Case {
	c := Case{Tape: &Tape{}, Repro: repeatSavedPlan}
	if len(without) > 0 {
		c.Repro = "go run ./cmd/parleysim run --plan=plan.json --no-checker=" + strings.Join(without, ",")
	}
	c.Result = RunWith(p, Options{Tape: c.Tape, Events: events, Without: without})
	return c
}

// readPlayRequest returns the plan with its edit applied.
func readPlayRequest(request []byte) (Plan, playRequest, error) {
	var r playRequest
	if err := json.Unmarshal(request, &r); err != nil {
		return Plan{}, r, fmt.Errorf("read the request: %w", err)
	}
	p, err := ReadPlan(strings.NewReader(r.Plan))
	if err == nil && r.Edit != nil {
		p, err = r.Edit.apply(p)
	}
	if err == nil {
		err = checkPlayable(&p)
	}
	return p, r, err
}

func checkPlayable(p *Plan) error {
	length := p.Chaos
	for _, l := range p.Phases() {
		length += l.For
	}
	switch {
	case p.Load != nil:
		return errors.New("a world of the profile load cannot be played, because it records no single calls. " +
			"parleysim report draws its servers and faults")
	case length > maxPlayTime:
		return tooLargeForPlayground("it lasts %v, and the limit is %v", length, maxPlayTime)
	case p.Items() > maxPlayItems:
		return tooLargeForPlayground("it has %d faults and operations, and the limit is %d", p.Items(), maxPlayItems)
	case slices.ContainsFunc(p.Faults, func(f Fault) bool { return f.For > maxPlayTime }):
		return tooLargeForPlayground("a fault lasts longer than %v", maxPlayTime)
	case slices.ContainsFunc(p.Faults, restartsTooOften):
		return tooLargeForPlayground("a fault restarts a server more than %d times", maxPlayItems)
	}
	return nil
}

// restartsTooOften reports whether a fault schedules too many restarts. These faults queue all their restarts up front,
// before the event limit can stop the run.
func restartsTooOften(f Fault) bool {
	return (f.Kind == plan.OldImage || f.Kind == plan.LostSuffix) && f.Arg > maxPlayItems
}

func tooLargeForPlayground(format string, args ...any) error {
	return fmt.Errorf("this plan is too large to play: %s. parleysim run and parleysim report take larger ones",
		fmt.Sprintf(format, args...))
}
