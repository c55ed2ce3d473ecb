//go:build slow || nightly

package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"parley/internal/testing/tier"
)

// Tests of how the page moves, what it tells after a click, and how it looks.

func (p tab) logEndsWith(server, text string) {
	p.t.Helper()
	p.await(`$('#logs [data-key=%s] > :last-child').ariaLabel?.includes(%q)`, server, text)
}

// choose sets the value of an input or a select.
func (p tab) choose(selector, value string) {
	p.t.Helper()
	p.await(`[$(%[1]q).value = %q, $(%[1]q).dispatchEvent(new Event('change'))]`, selector, value)
}

func (p tab) emulateMedia(feature, value string) {
	dispatch(p, emulation.SetEmulatedMedia, `{"features":[{"name":%q,"value":%q}]}`, feature, value)
}

// Play moves the cursor and fills the logs. Pause and any step by hand stop it, and a click on a fault does not.
func TestBrowserPlaysAndPauses(t *testing.T) {
	tier.Nightly(t, "play")
	p := openTab(t, startPlay(t), 1280)
	p.shows("#status", "Ready")
	p.choose("#at", "1.514")
	p.logEndsWith("n1", `entry 6 of term 1, only in memory: send "Lunch?" to "bob"`)
	p.await(`$('#logs [data-key=c0] .unanswered') && !$('#logs [data-key=c1] .bubble')`)
	p.choose("#speed", "0.25")
	p.press("#stage", " ")
	p.shows("#logs [data-key=c1]", "Lunch?")
	p.await(`$('#logs [data-key=c0] .acknowledged')`)
	p.click("#crash")
	p.shows("#status", "n1 crashes")
	p.shows("#play", "Pause")
	p.await(`$('#pause').textContent !== $('#play').textContent`)
	p.press("#stage", kb.ArrowRight)
	p.shows("#play", "Play")
	p.choose("#speed", "16")
	p.click("#play")
	p.await(`$('#play').textContent === 'Play' && $('#stage').ariaValueNow === $('#stage').ariaValueMax`)
}

// With reduced motion the cursor stands only on steps, and no entry is animated.
func TestBrowserRespectsReducedMotion(t *testing.T) {
	tier.Nightly(t, "play")
	p := openTab(t, startPlay(t), 1280)
	p.emulateMedia("prefers-reduced-motion", "reduce")
	p.openLesson(2)
	p.choose("#speed", "16")
	p.await(`[window.seen = new Set(), new MutationObserver(() => seen.add($('#at').value)).observe($('#stage'), {attributes: true})]`)
	p.click("#play")
	p.shows("#conclusion", "Conclusion")
	p.await(`seen.size <= $('#hops').children.length && getComputedStyle($('#logs .entry')).animationName === 'none'`)
}

// The keyboard alone leads through all lessons: each ends with its conclusion, and that leads to the next.
// On a laptop, the picture, the logs and the buttons are in sight all the while.
func TestBrowserLeadsThroughAllLessons(t *testing.T) {
	tier.Nightly(t, "play")
	t.Run("1280x720", func(t *testing.T) { followAllLessons(t, 1280, 720) })
	t.Run("1366x650", func(t *testing.T) { followAllLessons(t, 1366, 650) })
}

func followAllLessons(t *testing.T, width, height int64) {
	t.Helper()
	p := openTab(t, startPlay(t), width)
	p.must(chromedp.Do(p.ctx, chromedp.EmulateViewport(width, height)))
	p.openLesson(1)
	for n := 1; n <= 5; n++ {
		p.await(`$('#lessons').children[%d].ariaPressed === 'true' && $('#conclusion').hidden`, n)
		for p.await(`String($('#next').disabled)`) == "false" {
			p.press("#next", "\r")
		}
		p.await(`document.activeElement === $('#conclusion') && $('#conclusion-text').textContent`)
		p.await(`[scrollTo(0, 0)] && $('#status').getBoundingClientRect().bottom <= innerHeight &&
			['#picture', '#logs > :last-child'].every((s) =>
				$(s).getBoundingClientRect().bottom <= $('#dock').getBoundingClientRect().top)`)
		if n == 4 {
			p.shows("#progress", "Yes, at noon") // its second message has been followed too
		}
		p.must(chromedp.Do(p.ctx, chromedp.KeyEvent("\t")))
		p.await(`document.activeElement === $('#next-lesson')`)
		p.must(chromedp.Do(p.ctx, chromedp.KeyEvent("\r")))
	}
}

// A click says who was elected and how long a message waited. It takes a lesson's text away, and Undo brings that back.
func TestBrowserTellsWhatFollowed(t *testing.T) {
	tier.Nightly(t, "play")
	p := openTab(t, startPlay(t), 1280)
	p.shows("#status", "Ready")
	p.choose("#at", "2.99")
	p.click("#crash")
	p.await(`/n1 crashes\. n2 is elected for term 2 after \d+ ms\. “Yes, at noon” waits \d{3} ms .*instead of \d\d ms/
		.test($('#status').textContent)`)
	p.click("#read")
	p.shows("#status", "ada sees 1 message, “Lunch?”")
	p.choose("#at", "4.4")
	p.click("#crash-client")
	p.shows("#status", "A message is not sent: ada is not running")
	p.shows("#logs [data-key=c0]", "client is down")
	p.click("#remove")
	p.shows("#status", "The fault client-crash at 4.400 s is removed")
	p.click("#faults [data-fault]")
	p.shows("#status", "is removed. No election follows")
	p.shows("#no-faults", "No fault")
	p.choose("#at", "5")
	p.click("#crash")
	p.shows("#status", "No messages are sent")
	p.await(`!$('#any-leader').checkVisibility()`)

	p.click("#lessons button:nth-child(2)")
	p.shows("#lead", "n1 cannot win")
	p.shows("#any-leader", "lowest-numbered")
	p.click("#power")
	p.shows("#lead", "This run was changed")
	p.choose("#at", "6")
	p.await(`$('#conclusion').hidden && !$('#lead').textContent.includes('cannot win')`)
	p.click("#undo")
	p.shows("#lead", "n1 cannot win")
}

// axeFindings runs axe-core's default rules, and the one on the size of targets.
func (p tab) axeFindings(source []byte) string {
	p.t.Helper()
	found, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](string(source)+`
		;axe.run({rules: {'target-size': {enabled: true}}}).then(({violations}) =>
			violations.map((v) => v.id + ': ' + v.nodes.map((n) => n.target).join(', ')).join('\n'))`, chromedp.EvalAwaitPromise))
	p.must(err)
	return found
}

// axe-core finds nothing in the three views of a lesson or in a failure's report, wide and light or narrow and dark.
func TestBrowserPassesAxe(t *testing.T) {
	tier.Nightly(t, "play")
	source, err := os.ReadFile(os.Getenv("PARLEY_AXE"))
	if err != nil {
		tier.Lacks(t, "axe-core: name its axe.min.js in PARLEY_AXE")
	}
	report := filepath.Join(t.TempDir(), "run.html")
	parleysimIn(t.Context(), `{"faults":[{"kind":"lying-disk","on":"n2"}]}`, "report", "--plan=-", "--html="+report)
	for width, scheme := range map[int64]string{1280: "light", 360: "dark"} {
		p := openTab(t, startPlay(t), width)
		check := func(view string) {
			if found := p.axeFindings(source); found != "" {
				t.Errorf("%s, %d pixels, %s:\n%s", view, width, scheme, found)
			}
		}
		p.emulateMedia("prefers-color-scheme", scheme)
		p.openLesson(3)
		for _, button := range []string{"#hops li:last-child button", "#mode-timeline", "#mode-packets"} {
			p.click(button)
			check(button)
		}
		p.must(chromedp.Do(p.ctx, chromedp.Navigate("file://"+report)))
		p.shows("#card", "FAIL")
		check("a failure")
		p.await(`[$('#speed').ariaLabel = null]`)
		if p.axeFindings(source) == "" {
			t.Error("axe-core misses a select without a name")
		}
	}
}
