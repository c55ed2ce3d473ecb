//go:build slow || nightly

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"parley/internal/testing/tier"
)

// tab is a page in Chromium. Its methods end the test if they fail.
type tab struct {
	t   testing.TB
	ctx context.Context
}

func openTab(t testing.TB, url string, width int64) tab {
	path := tier.Tool(t, cmp.Or(os.Getenv("PARLEY_CHROMIUM"), "chromium-headless-shell"), "google-chrome", "chromium")
	ctx, stop := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(path), chromedp.StartTimeout(2*time.Minute), chromedp.Flag("no-sandbox", os.Geteuid() == 0),
		chromedp.Flag("no-proxy-server", true), chromedp.Flag("host-resolver-rules",
			"MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"))...)
	t.Cleanup(stop)
	ctx, _ = chromedp.NewContext(ctx, chromedp.WithListener(func(event any) {
		if thrown, ok := event.(*runtime.EventExceptionThrown); ok {
			t.Errorf("a script has thrown: %+v", thrown.ExceptionDetails.Exception)
		}
	}))
	p := tab{t, ctx}
	p.must(chromedp.Do(ctx, chromedp.EmulateViewport(width, 900), chromedp.Navigate(url)))
	return p
}

func (p tab) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// await waits until an expression has a true value, and returns that. In it, $ finds an element.
func (p tab) await(format string, args ...any) string {
	p.t.Helper()
	expression := fmt.Sprintf(format, args...)
	value, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](`(async ($, end) => {
		for (; Date.now() < end; await new Promise(requestAnimationFrame)) {
			const value = `+expression+`;
			if (value) return String(value);
		}
		throw new Error(document.body.innerText.slice(0, 2000));
	})((s) => document.querySelector(s), Date.now() + 60000)`, chromedp.EvalAwaitPromise))
	if err != nil {
		p.t.Fatalf("%s: %v", expression, err)
	}
	return value
}

func (p tab) shows(selector, text string) {
	p.t.Helper()
	p.await(`$(%[1]q)?.checkVisibility() && $(%[1]q).textContent.includes(%q)`, selector, text)
}

func (p tab) middleOf(selector string) (x, y float64) {
	p.t.Helper()
	p.await(`$(%[1]q) && [$(%[1]q).scrollIntoView({block: 'nearest'})]`, selector)
	_, err := fmt.Sscan(p.await(`((r) => r.x + r.width / 2 + ' ' + (r.y + r.height / 2))($(%q).getBoundingClientRect())`,
		selector), &x, &y)
	p.must(err)
	return x, y
}

func dispatch[P, R any](p tab, command cdp.Command[P, R], format string, args ...any) {
	var event P
	p.must(json.Unmarshal(fmt.Appendf(nil, format, args...), &event))
	_, err := chromedp.Call(p.ctx, command, event)
	p.must(err)
}

func (p tab) click(selector string) {
	p.t.Helper()
	x, y := p.middleOf(selector)
	for _, kind := range []string{"mousePressed", "mouseReleased"} {
		dispatch(p, input.DispatchMouseEvent, `{"type":%q,"x":%f,"y":%f,"button":"left","clickCount":1}`, kind, x, y)
	}
}

// touch moves fingers through positions, which are distances from the middle of an element, and lifts them.
func (p tab) touch(selector string, positions ...[]float64) {
	x, y := p.middleOf(selector)
	kind := "touchStart"
	for _, fingers := range positions {
		var points []string
		for id, dx := range fingers {
			points = append(points, fmt.Sprintf(`{"id":%d,"x":%f,"y":%f}`, id+1, x+dx, y))
		}
		dispatch(p, input.DispatchTouchEvent, `{"type":%q,"touchPoints":[%s]}`, kind, strings.Join(points, ","))
		kind = "touchMove"
	}
	dispatch(p, input.DispatchTouchEvent, `{"type":"touchEnd","touchPoints":[]}`)
}

func (p tab) press(selector, keys string) {
	p.await(`[$(%[1]q).focus(), $(%[1]q).select?.()]`, selector)
	p.must(chromedp.Do(p.ctx, chromedp.KeyEvent(keys)))
}

// A report opens on the whole run, and leads to packets, one message and Porcupine's picture. It loads nothing.
func TestBrowserShowsAReport(t *testing.T) {
	tier.Nightly(t, "play")
	page := filepath.Join(t.TempDir(), "run.html")
	parleysim(t, "report", "--seed=4711", "--html="+page)
	p := openTab(t, "file://"+page, 1280)
	p.shows("#verdict", "Passed")
	p.shows("#picture", "chaos")
	// in the title of a phase, which may be too short for a caption
	p.shows("#picture", "The replicas must become identical")
	p.await(`$('#picture .leader') && $('#picture .fault') && $('#picture .acknowledged') && !$('.broken')`)
	p.click("#faults li:nth-child(5) button")
	p.await(`$('#faults li:nth-child(5).active')`)
	p.press("#stage", "++++++++++++")
	p.shows("#detail", "Event ")
	event := p.await(`$('#picture .event') && $('#detail').textContent`)
	p.press("#stage", kb.ArrowRight)
	p.await(`$('#detail').textContent !== %q`, event)
	p.click("#mode-call")
	p.click("#hops li:not(.lost, .append) button")
	p.shows("#hops", "sends it to")
	p.await(`$('#picture .badge') && $('#picture .arrow')`)
	p.click("#verdicts button")
	p.await(`$('iframe')?.contentDocument.querySelector('#canvas svg rect')`)
	p.await(`performance.getEntriesByType('resource').length === 0`)
}

// The report of a world under load tells its story, and claims nothing about what such a world does not record.
func TestBrowserShowsAWorldUnderLoad(t *testing.T) {
	tier.Nightly(t, "play")
	page := filepath.Join(t.TempDir(), "run.html")
	parleysimIn(t.Context(), `{"chaos": "9s", "load": {"pages": 30, "messages": 1, "processors": 1},
		"faults": [{"kind": "crash", "on": "leader", "at": "6s", "for": "10m"}]}`, "report", "--plan=-", "--html="+page)
	p := openTab(t, "file://"+page, 1280)
	p.shows("#load", "tabs have reconnected")
	p.shows("#lead", "not drawn")
	p.await(`$('#picture .down') && !$('#logs').checkVisibility() && !$('#outcome').checkVisibility() && !$('#unstruck li')`)
}

// One can give each kind of edit, is told of a refusal, can undo, and saves a plan that repeats the run.
func TestBrowserPlays(t *testing.T) {
	tier.Nightly(t, "play")
	p := openTab(t, startPlay(t), 1280)
	p.shows("#status", "Ready")
	p.press("#stage", kb.ArrowRight)
	p.press("#crash", " ")
	p.shows("#status", "At 2.100 s, n")
	p.await(`document.querySelectorAll('#picture rect.leader').length > 1`)
	p.click("#pause")
	p.shows("#status", "is down or already paused")
	p.click("#undo")
	p.shows("#no-faults", "No fault")
	for _, c := range [][2]string{
		{"#pause", "paused"}, {"#cut", "cut off"}, {"#damage", "corrupted"}, {"#power", "power"},
	} {
		p.click(c[0])
		p.shows("#faults", c[1])
	}
	p.press("#text", "<b>Hi\r")
	p.shows("#outcome", "<b>Hi")
	p.click("#mode-call")
	p.shows("#hops", "feed of bob")
	p.await(`HTMLAnchorElement.prototype.click = function () { window.saved = this.href }`) // in place of a download
	p.click("#save")
	saved := p.await(`window.saved && decodeURIComponent(saved.split(',')[1])`)
	trace := p.await(`$('#card').textContent.match(/trace (\w{16})/)[1]`)
	if r := parleysimIn(t.Context(), saved, "run", "--plan=-", "--json"); !strings.Contains(r.out, trace) {
		t.Errorf("the saved plan gives another run: %+v", r)
	}
	p.await(`((files) => {
		files.items.add(new File(['{"faults":[{"kind":"lying-disk","on":"n2"}]}'], 'plan.json'));
		$('#file').files = files.files;
		return $('#file').dispatchEvent(new Event('change'));
	})(new DataTransfer())`)
	p.shows("#card", "FAIL durable-ack")
	p.click("#story li:last-child button")
	p.await(`$('#picture .badge.broken')`)
}

// After a fault the logs show its effect, also if something else has happened at the same moment.
func TestBrowserShowsAFaultAtItsMoment(t *testing.T) {
	tier.Nightly(t, "play")
	p := openTab(t, startPlay(t), 1280)
	p.shows("#status", "Ready")
	p.click("#send")
	p.shows("#status", "sends a message")
	p.click("#crash")
	p.shows("#logs", "n1down")
	p.click("#undo")
	p.shows("#status", "Undone")
	p.click("#mode-call")
	p.click("#hops li:nth-child(2) button")
	p.click("#crash")
	p.shows("#logs", "n1down")
}

// openLesson counts from 1, after the calm world.
func (p tab) openLesson(n int) {
	p.t.Helper()
	p.shows("#status", "Ready")
	lesson := fmt.Sprintf("#lessons button:nth-child(%d)", n+1)
	p.click(lesson)
	p.await(`$(%q).ariaPressed === 'true'`, lesson)
}

// A lesson opens at its first step, and tells faults and elections between the steps of its message.
// On a phone, all lessons are in view, and one screen holds the picture, its step and the logs.
func TestBrowserStepsThroughALesson(t *testing.T) {
	tier.Nightly(t, "play")
	p := openTab(t, startPlay(t), 360)
	p.await(`$('#lessons :last-child')?.getBoundingClientRect().right <= 360`)
	p.openLesson(1)
	p.shows("#progress", "Step 1 of")
	p.click("#next")
	p.shows("#hops .active", "ada sends it to n2")
	p.await(`/cut off.*acknowledgement.*n2 crashes.*n3 refuses.*n3 is elected.*n3 has it/.test($('#hops').textContent)`)
	p.shows("#detail", "ada sends it to n2")
	p.await(`$('#logs').getBoundingClientRect().bottom - $('#stage').getBoundingClientRect().top < 740`)
	p.logEndsWith("n1", "entry 4 of term 1, committed")
	p.openLesson(2)
	p.click("#hops li:nth-child(3) button")
	p.shows("#logs", "n2down")
	p.logEndsWith("n2", "entry 5 of term 1, on disk") // the disk has kept the save that was in flight
}

// On a phone the page fits, and fingers choose a moment, zoom and move.
func TestBrowserTakesTouches(t *testing.T) {
	tier.Nightly(t, "play")
	p := openTab(t, startPlay(t), 360)
	p.shows("#status", "Ready")
	p.await(`document.documentElement.scrollWidth <= 360`)
	p.touch("#picture .leader", []float64{0})
	p.await(`$('#at').value > 3`)
	for _, gesture := range [][][]float64{{{-20, 20}, {-50, 50}, {-90, 90}}, {{100}, {0}, {-100}}} {
		before := p.await(`$('#picture').textContent`)
		p.touch("#stage", gesture...)
		p.await(`$('#picture').textContent !== %q`, before)
	}
}

// With a planted bug, a lesson ends in that bug's card. Two of them show that an acknowledged message is lost.
func TestLessonsEndInTheCardsOfPlantedBugs(t *testing.T) {
	tier.Nightly(t, "play")
	const lost = "although it was acknowledged: it is lost"
	for _, c := range []struct {
		lesson                     int
		patch, without, card, step string
	}{
		{1, "elections/M06-no-freshness-check", "", "FAIL completeness", lost},
		{2, "sessions/M1101-replayed-send-gets-a-new-number", "", "FAIL exactly-once", ""},
		{3, "storage/M55-the-cut-come-back", "", "FAIL disk", ""},
		{5, "M24-follower-acknowledges-early", "", "sends AppendEntries ack (index 1,", ""},
		{5, "M24-follower-acknowledges-early", "durable-ack", "FAIL completeness", lost},
	} {
		t.Run(c.patch, func(t *testing.T) {
			play := exec.CommandContext(t.Context(), buildPlanted(t, c.patch), "play",
				"--no-checker="+c.without)
			output, _ := play.StdoutPipe() // Start fails too, if this does
			if err := play.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = play.Wait() })
			p := openTab(t, printedAddress(t, output), 1280)
			p.openLesson(c.lesson)
			p.shows("#card", c.card)
			p.shows("#picture", "broken here")
			p.shows("#detail", c.step)
			t.Log(p.await(`$('#card').textContent`))
		})
	}
}

// buildPlanted builds parleysim with a patch. An overlay keeps the checkout as it is.
func buildPlanted(t *testing.T, patch string) string {
	files, err := applyPatch("../..", "../../sim/mutants/"+patch+".patch")
	if err != nil {
		t.Fatal(err)
	}
	overlay, err := writeOverlay(t.TempDir(), files)
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(t.TempDir(), "parleysim")
	build := exec.Command("go", "build", "-C", "../..", "-overlay", overlay, "-o", program, "./cmd/parleysim")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", build, err, out)
	}
	return program
}

// How long the calm world takes from a click to its new picture in the browser. Every other click is Undo.
func BenchmarkClickInBrowser(b *testing.B) {
	p := openTab(b, startPlay(b), 1280)
	p.shows("#status", "Ready")
	for i := 0; b.Loop(); i++ {
		p.click([]string{"#power", "#undo"}[i%2])
		p.shows("#status", []string{"lose power", "Undone"}[i%2])
	}
}
