//go:build slow || nightly

package weboutbox

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dop251/goja"

	"parley/internal/testing/tier"
	"parley/internal/testing/webfailover"
)

var (
	importStatement = regexp.MustCompile(`(?m)^import (\{[^}]*\}) from .*$`)
	exportList      = regexp.MustCompile(`(?m)^export \{.*$`)
	exportedName    = regexp.MustCompile(`(?m)^export ((?:async )?(?:function|const) (\w+))`)
)

// connectionSource joins the web app's connection modules into one script, because goja doesn't support modules.
func connectionSource() (script string) {
	for _, name := range []string{"failover.js", "outage.js", "servers.js", "connection.js"} {
		text := string(must(os.ReadFile("../../realnet/web/page/net/" + name)))
		for _, m := range exportedName.FindAllStringSubmatch(text, -1) {
			text += fmt.Sprintf("modules.%s = %[1]s;\n", m[2])
		}
		text = importStatement.ReplaceAllString(text, "const $1 = modules;")
		text = exportedName.ReplaceAllString(exportList.ReplaceAllString(text, ""), "$1")
		script += "(() => {\n" + text + "})();\n"
	}
	return strings.ReplaceAll(script, `\p{Surrogate}`, `\0`) // goja doesn't support that character class
}

// roundingTolerance is how far the scripts' floating-point times may differ from the model's.
const roundingTolerance = time.Microsecond

// modelComparison gives the web app's scripts and their Go model the same random events, and compares their actions.
type modelComparison struct {
	vm             *goja.Runtime
	model          *webfailover.Tab
	random         *rand.Rand
	now            time.Duration
	rarelyConnects bool // sockets rarely open, so the tab reaches its longest timeouts

	// These are handles into browser.js. They are used too often to compile a script each time.
	runTimer func(byMs float64) bool
	state    *goja.Object

	scriptActions, modelActions []string // the actions since the last comparison

	sockets               int         // the number of sockets ever opened
	socket, standbySocket *fakeSocket // nil if there is none
	lastCall              int
	requests              []webfailover.Request // all requests ever made
	unanswered            []int                 // indexes into requests
	skewsMs               []float64             // the rounding error of the scripts' clock at each request
}

type fakeSocket struct {
	number       int
	open, probed bool
	whoami       int // the ID of the socket's first call
	calls        []pendingCall
}

type pendingCall struct {
	id    int
	since time.Duration
}

var browserStubs = compile(string(must(os.ReadFile("testdata/browser.js"))))

func newModelComparison(script *goja.Program, seed uint64) *modelComparison {
	cfg := webfailover.Config{Servers: []int{3, 3, 5, 1, 2}[seed%5], Visible: seed%2 == 0, Seed: seed}
	w := &modelComparison{vm: goja.New(), random: rand.New(rand.NewPCG(seed, 0)), rarelyConnects: seed%8 == 7}
	cfg.Home = w.random.IntN(cfg.Servers)
	w.model = webfailover.New(cfg)
	w.vm.SetRandSource(func() float64 { return float64(webfailover.Random(seed, w.now)) / webfailover.RandomRange })
	must(0, w.vm.Set("did", func(what string, atMs float64) {
		if at := time.Duration(atMs * 1e6); at < w.now-roundingTolerance {
			what += fmt.Sprint(" at ", at)
		}
		if strings.HasPrefix(what, "ask") {
			w.skewsMs = append(w.skewsMs, atMs-float64(w.now)/1e6)
		}
		w.scriptActions = append(w.scriptActions, what)
	}))
	must(w.vm.RunProgram(browserStubs))
	w.run("setUp(%d, %d, %t)", cfg.Servers, cfg.Home, cfg.Visible)
	must(w.vm.RunProgram(script))
	must(0, w.vm.ExportTo(w.vm.Get("runTimer"), &w.runTimer))
	w.state = w.run("modules.state").ToObject(w.vm)
	return w
}

func (w *modelComparison) run(format string, args ...any) goja.Value {
	return must(w.vm.RunString(fmt.Sprintf(format, args...)))
}

func (w *modelComparison) expect(format string, args ...any) {
	w.modelActions = append(w.modelActions, fmt.Sprintf(format, args...))
}

// step passes an input to the model, and records the actions in its output.
func (w *modelComparison) step(in webfailover.Input) {
	var out webfailover.Output
	w.model.Step(w.now, in, &out)
	if out.EndInquiry {
		w.expect("close %d", w.standbySocket.number)
		w.standbySocket = nil
	}
	if out.Close {
		w.expect("close %d", w.socket.number)
		w.socket = nil
	}
	switch {
	case out.Dial:
		w.socket = w.dial(w.model.Server())
	case out.Inquire:
		w.standbySocket = w.dial(w.model.Standby())
	case out.Adopt:
		w.socket = w.standbySocket
		w.standbySocket = nil
		w.socket.whoami = w.call()
	}
	if out.HeartbeatInterval > 0 {
		w.expect("beats %d", out.HeartbeatInterval.Milliseconds())
	}
	if out.Probe {
		w.expect("probe")
		w.socket.probed = true
	}
	for _, r := range out.Ask {
		w.expect("ask %d", r.Server)
		w.unanswered = append(w.unanswered, len(w.requests))
		w.requests = append(w.requests, r)
	}
}

func (w *modelComparison) dial(server int) *fakeSocket {
	w.expect("dial %d", server)
	w.sockets++
	return &fakeSocket{number: w.sockets - 1}
}

func (w *modelComparison) call() (id int) {
	w.expect("call")
	w.lastCall++
	w.socket.calls = append(w.socket.calls, pendingCall{w.lastCall, w.now})
	w.step(webfailover.PendingCalls{Since: w.socket.calls[0].since})
	return w.lastCall
}

// advance runs the timers of the scripts and of the model up to the given time.
func (w *modelComparison) advance(to time.Duration) error {
	for {
		for w.model.Deadline() <= w.now {
			w.step(webfailover.Tick{})
		}
		if next := w.model.Deadline(); next <= w.now+roundingTolerance { // the scripts would run that timer now
			w.now = next
			continue
		}
		for w.runTimer(float64(w.now+roundingTolerance) / 1e6) {
		}
		if err := w.compare(); err != nil || w.now >= to {
			return err
		}
		w.now = min(to, w.model.Deadline())
	}
}

func (w *modelComparison) compare() error {
	if w.state.Get("online").ToBoolean() {
		w.scriptActions = append(w.scriptActions, "be online")
	}
	if w.model.Online() {
		w.expect("be online")
	}
	slices.Sort(w.scriptActions)
	slices.Sort(w.modelActions)
	if !slices.Equal(w.scriptActions, w.modelActions) {
		return fmt.Errorf("at %v the page does %q, and the model %q", w.now, w.scriptActions, w.modelActions)
	}
	w.scriptActions = nil
	w.modelActions = nil
	return nil
}

func (w *modelComparison) oneIn(n int) bool { return w.random.IntN(n) == 0 }

// injectRandomEvent injects one of the events that are possible in the current state.
func (w *modelComparison) injectRandomEvent() {
	w.run("clock = %d / 1e6", w.now)
	switch s := w.socket; {
	case w.standbySocket != nil && !w.oneIn(4):
		w.respondOnStandby()
	case len(w.unanswered) > 0 && (s == nil || w.oneIn(5)):
		w.respondToSearch()
	case s == nil, w.rarelyConnects && !s.open && !w.oneIn(50):
	case w.oneIn(20):
		w.run("sockets[%d].onclose()", s.number)
		w.step(webfailover.Closed{})
	case !s.open:
		w.run("sockets[%d].accept()", s.number)
		w.step(webfailover.Opened{})
		s.open = true
		s.whoami = w.call()
		w.step(webfailover.Frame{})
	case w.model.Online() && w.oneIn(6):
		w.run("modules.call({showNotify: {}})")
		w.call()
	default:
		w.deliverFrame(s)
	}
}

// respondToSearch responds to one of the last few search requests, whose search may already have ended.
func (w *modelComparison) respondToSearch() {
	i := max(0, len(w.unanswered)-1-w.random.IntN(3))
	request := w.unanswered[i]
	verdict := min(webfailover.Readiness(w.random.IntN(4)), webfailover.Ready)
	w.unanswered = slices.Delete(w.unanswered, i, i+1)
	w.run("clock += %g", w.skewsMs[request]) // the adaptive timeout would multiply an error in the round trip by up to 64
	w.run("answer(%d, %t, %t)", request, verdict != webfailover.NoResponse, verdict == webfailover.Ready)
	w.step(webfailover.SearchResponse{Request: w.requests[request], Readiness: verdict})
}

func (w *modelComparison) respondOnStandby() {
	s := w.standbySocket
	lost := w.model.Server() + w.random.IntN(2)
	if !s.open {
		s.open = true
		w.run("sockets[%d].accept()", s.number)
		w.expect("beats %d", webfailover.VisibleHeartbeat.Milliseconds())
	}
	w.run("sockets[%d].deliver({beat: {lost: [%d]}})", s.number, lost+1)
	if lost == w.model.Server() {
		w.step(webfailover.ServerLost{})
	}
}

func (w *modelComparison) deliverFrame(s *fakeSocket) {
	var f webfailover.Frame
	var fields string
	if w.oneIn(2) {
		b := webfailover.Heartbeat{Current: !w.oneIn(4), Return: time.Duration(w.random.IntN(4)) * time.Second}
		b.Lost = w.random.IntN(5) / 3
		fields = fmt.Sprintf("beat: {current: %t, lost: Array(%d), returnMs: %d}, ",
			b.Current, b.Lost, b.Return.Milliseconds())
		w.step(b)
	}
	switch {
	case w.oneIn(40):
		f.Ended = true
		fields += "closings: [{why: 'WHY_RESUME'}]"
	case fields == "" && w.oneIn(40):
		f.Ended = true
		fields = "error: 'the server stops'"
	case s.probed && !w.oneIn(3):
		code := "E_NO_SESSION"
		s.probed = false
		f.Probe = webfailover.Ready
		if w.oneIn(8) {
			code = "E_UNAVAILABLE"
			f.Probe = webfailover.NotReady
		}
		fields += fmt.Sprintf("replies: [{id: 0, code: %q}]", code)
	case len(s.calls) > 0 && !w.oneIn(4):
		id := w.finishCall(s)
		f.Ended = id == s.whoami && w.oneIn(10)
		fields += fmt.Sprintf("replies: [{id: %d, identity: {}, code: %t ? 'E_UNAVAILABLE' : ''}]", id, f.Ended)
	case len(s.calls) == 0 && !w.model.Online():
		f.Attached = true
		fields += "attached: [{after: 0, index: 0}]"
	}
	w.run("sockets[%d].deliver({%s})", s.number, fields)
	w.step(f)
}

func (w *modelComparison) finishCall(s *fakeSocket) (id int) {
	id = s.calls[0].id
	s.calls = s.calls[1:]
	busy := webfailover.PendingCalls{Since: webfailover.Never}
	if len(s.calls) > 0 {
		busy.Since = s.calls[0].since
	}
	w.step(busy)
	return id
}

// firstModelMismatch runs the given number of seeds, and returns the first difference between the scripts and the
// model.
func firstModelMismatch(source string, worlds uint64) error {
	script := compile(source)
	for seed := range worlds {
		w := newModelComparison(script, seed)
		w.run("modules.connect()")
		w.step(webfailover.Connect{})
		for range 200 {
			longest := []time.Duration{50, 50, 50, 300, 300, 300, 1000, 1000, 3000, 3000, 9000,
				40000}[w.random.IntN(12)]
			pause := time.Millisecond + time.Duration(w.random.Int64N(int64(longest*time.Millisecond)))
			if err := w.advance(w.now + pause); err != nil {
				return fmt.Errorf("seed %d: %w", seed, err)
			}
			w.injectRandomEvent()
		}
	}
	return nil
}

// Package webfailover opens and closes sockets, and sends probes and requests, exactly when the web app's scripts do.
func TestModelFollowsThePage(t *testing.T) {
	tier.Again(t, "sweeps")
	t.Parallel()
	if err := firstModelMismatch(connectionSource(), max(*seeds/12, 1)); err != nil {
		t.Errorf("%v\nChange internal/testing/webfailover together with the page, or benchmarks and worlds run other rules.", err)
	}
}

// TestModelFollowsThePage detects a change to any constant of failover.js, and to rules in each of the three scripts.
func TestDriftIsNoticed(t *testing.T) {
	tier.Nightly(t, "sweeps")
	t.Parallel()
	changes := map[string]string{
		"ANSWER_MS = ":                     "ANSWER_MS = 1 + ",
		"100 * 2 ** failures++":            "100 * 2 ** failures",
		"leaving || Boolean(socket)":       "leaving",
		"if (worked) after":                "after",
		"address !== failed && ":           "",
		"  current = found;":               "  current = { ...found, tripMs: 0 };",
		"frame.beat?.lost.includes(ownID)": "frame.beat",
	}
	for _, constant := range regexp.MustCompile(`const [A-Z]+_[A-Z_]+ = `).FindAllString(failoverSource(), -1) {
		changes[constant] = constant + "-1 + "
	}
	for right, wrong := range changes {
		source := connectionSource()
		if n := strings.Count(source, right); n != 1 {
			t.Errorf("the page has %q %d times", right, n)
		} else if firstModelMismatch(strings.Replace(source, right, wrong, 1), 32) == nil {
			t.Errorf("%q instead of %q is not noticed", wrong, right)
		}
	}
}
