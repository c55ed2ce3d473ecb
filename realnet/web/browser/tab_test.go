//go:build slow || nightly

package browser

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

var (
	browserName = flag.String("browser", "chromium",
		"chromium, firefox or webkit; in the last two a test is skipped where it needs the DevTools protocol")
	patience = flag.Duration("patience", 2*realnettest.Patience, "how long a page may take to show a fact")

	scratch string
)

func TestMain(m *testing.M) {
	var err error
	if scratch, err = os.MkdirTemp("", "parley-browser"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(scratch)
	m.Run()
	for _, b := range browsers {
		b.quit()
	}
}

// zoneAtNoon is a TZ in which it is noon now. No test then meets the line between two days, or a
// "yesterday" that has changed.
func zoneAtNoon() string { return fmt.Sprintf("TZ=Etc/GMT%+d", time.Now().UTC().Hour()-12) }

// browser is Chromium, Firefox or WebKit. Each is started once, for all tests.
type browser struct {
	name     string
	variable string   // of the environment, which may name the program
	programs []string // else the first of these on PATH
	start    func(t testing.TB, path string) (newProfile func(testing.TB) profile, stop func())

	newProfile func(testing.TB) profile // nil: not started yet
	stop       func()
}

// profile opens a window. Its windows share cookies and storage. An exception in one fails the test.
type profile func(testing.TB) *tab

// window is what the browsers do in different ways.
type window interface {
	evaluate(expression string) (string, error) // awaits the promise of a string
	navigate(url string) error
	press(key rune) error
	resize(width, height int64) error
	screenshot() (png []byte, err error)
}

var browsers = []*browser{
	{name: "Chromium", variable: "PARLEY_CHROMIUM", start: startChromium,
		programs: []string{"chromium-headless-shell", "google-chrome", "chromium", "chromium-browser"}},
	{name: "Firefox", variable: "PARLEY_FIREFOX", start: startFirefox, programs: []string{"firefox-esr", "firefox"}},
	{name: "WebKit", variable: "PARLEY_WEBKIT", start: startWebKit, programs: []string{"WebKitWebDriver"}},
}

// chosenBrowser is the one that -browser names.
func chosenBrowser(t testing.TB) *browser {
	i := slices.IndexFunc(browsers, func(b *browser) bool { return strings.EqualFold(b.name, *browserName) })
	if i < 0 {
		t.Fatalf("-browser is %q, want chromium, firefox or webkit", *browserName)
	}
	return browsers[i]
}

func needBrowser(t testing.TB) { chosenBrowser(t).need(t) }

// need starts the browser, unless it runs.
func (b *browser) need(t testing.TB) {
	if b.newProfile != nil {
		return
	}
	path := os.Getenv(b.variable)
	for _, name := range b.programs {
		if path == "" {
			path, _ = exec.LookPath(name)
		}
	}
	if path == "" {
		tier.Lacks(t, "%s: install it, or name it in %s", b.name, b.variable)
	}
	b.newProfile, b.stop = b.start(t, path)
}

// quit ends the browser. It starts again when a test needs it.
func (b *browser) quit() {
	if b.stop != nil {
		b.stop()
	}
	b.newProfile = nil
	b.stop = nil
}

// tab is an open page.
type tab struct {
	t       testing.TB
	ctx     context.Context // for chromedp; nil in other browsers
	window  window
	profile profile
}

// open shows url in a browser that has no cookies yet.
func open(t testing.TB, url string) *tab { return chosenBrowser(t).open(t, url) }

func (b *browser) open(t testing.TB, url string) *tab {
	b.need(t)
	return (&tab{t: t, profile: b.newProfile(t)}).another(url)
}

// another opens a further tab with the same cookies and storage.
func (p *tab) another(url string) *tab {
	p.t.Helper()
	q := p.profile(p.t)
	q.profile = p.profile
	q.slowDownPage()
	check(p.t, q.window.resize(1280, 760))
	check(p.t, q.window.navigate(url))
	return q
}

// beginReload reloads the page, and does not wait. hasReloaded is then false until the new document is there.
func (p *tab) beginReload() {
	p.t.Helper()
	value[bool](p, "window.isOld = true, setTimeout(() => location.reload()), true")
}

const hasReloaded = "!window.isOld"

// prelude is known to the expressions of tests. all finds what a user can see and reach. importFile is import for a
// file that is bundled: it imports the bundle. For a module in lib, net or chat, that is window.Shared.
const prelude = `const all = (css) => [...(document.querySelector('dialog[open]') ?? document).querySelectorAll(css)]
		.filter((e) => (e.matches('.lists > ul') ? e.parentNode : e).checkVisibility()); // in releases, those lists have no box
	const texts = (css) => all(css).map((e) => e.textContent);
	const importFile = (path) => {
		if (!path.startsWith('parts/')) return window.Shared ? Promise.resolve(Shared) : Promise.reject(new Error('not loaded yet'));
		const root = document.querySelector('script[src$="/main.js"]').src;
		const isOwnFile = document.querySelector('#on-demand')?.content.querySelector('[href$="/' + path + '"]');
		if (!isOwnFile) path = path.replace(/^(parts\/(\w+)\/).*/, '$1$2.js');
		return import(new URL(path, root));
	};`

// evaluate runs an expression in which $ is args, and in which import('/PATH') means importFile('PATH').
func evaluate[T any](p *tab, expression string, args ...any) (T, error) {
	var v T
	list, _ := json.Marshal(args)
	expression = strings.ReplaceAll(expression, "import('/", "importFile('")
	text, err := p.window.evaluate(fmt.Sprintf("(async ($) => { %s return JSON.stringify(await (%s) ?? null); })(%s)",
		prelude, expression, list))
	if err == nil {
		err = json.Unmarshal([]byte(text), &v)
	}
	return v, err
}

func value[T any](p *tab, expression string, args ...any) T {
	p.t.Helper()
	v, err := evaluate[T](p, expression, args...)
	check(p.t, err)
	return v
}

// until waits for an expression to be true. The page may load anew meanwhile.
func (p *tab) until(expression string, args ...any) {
	p.t.Helper()
	deadline := time.Now().Add(*patience)
	for tick := time.Tick(40 * time.Millisecond); ; <-tick {
		ok, err := evaluate[bool](p, "Boolean(("+expression+"))", args...)
		if ok {
			slowDownTest()
			return
		}
		if time.Now().After(deadline) {
			p.t.Fatalf("waited in vain for %s %q (%v). The page shows:\n%.2000s",
				expression, args, err, value[string](p, "document.body.innerText"))
		}
	}
}

func (p *tab) sees(css, text string) {
	p.t.Helper()
	p.until("texts($[0]).some((t) => t.includes($[1]))", css, text)
}

func (p *tab) seesNo(css string) {
	p.t.Helper()
	p.until("all($[0]).length === 0", css)
}

// shows waits until the conversation has exactly these messages, and nothing is pending.
func (p *tab) shows(bodies ...any) {
	p.t.Helper()
	p.until("JSON.stringify(texts('.body, #pending li')) === JSON.stringify($ ?? [])", bodies...)
}

// click takes the first control that is called label, or else the first whose name has that in it.
func (p *tab) click(label string) {
	p.t.Helper()
	// The administration has Rooms too, and may still be loading.
	p.clickAmong("button:not([aria-busy], .heading h2 *, #menu-rooms), a, .check", label)
}

// clickAmong returns once the page has heard of a new address, or of a closed dialog. A browser tells of both later,
// and the next step would meet the old controls, or open a dialog that gets the old one's event. If Close warns about
// unsaved changes, it clicks again.
func (p *tab) clickAmong(css, label string) {
	p.t.Helper()
	p.until(`((controls, name, dialog) => {
		const control = controls.find((e) => name(e) === $[0]) ?? controls.find((e) => name(e).includes($[0]));
		control.click();
		if (dialog?.open && control.isConnected && control.matches('.close, .back') && dialog.querySelector('.unsaved')) control.click();
		const closed = dialog && !dialog.open && new Promise((done) => dialog.addEventListener('close', done, { once: true }));
		return window.clickHeard = Promise.all([closed, new Promise((done) => setTimeout(done))]), true;
	})(all($[1]), (e) => e.ariaLabel ?? e.textContent, document.querySelector('dialog[open]'))`, label, css)
	// a step of its own, because a click that loads another page must not be repeated
	p.until("await window.clickHeard, true")
}

// act clicks an action of the message with the given text, in its bar or else in its menu.
func (p *tab) act(body, label string) {
	p.t.Helper()
	p.until(`((message, find) => {
		if (find('.sheet.choice > button', $[1])) return true;
		if (all('.sheet.choice').length) return document.querySelector('dialog').close(); // the row may get the action later
		message().focus();
		return find('.actions button', $[1]) || find('.actions button', 'More actions').click();
	})(() => all('.body').find((e) => e.textContent === $[0]).parentNode,
		(css, label) => [...(all('.sheet.choice').length ? document : document.activeElement).querySelectorAll(css)].find((e) => e.textContent === label))`, body, label)
	p.clickAmong(":is(.sheet, .actions) button:not([aria-busy])", label)
}

// write replaces the text of a field, as pasting does.
func (p *tab) write(css, text string) {
	p.t.Helper()
	p.until("all($[0])[0].focus(), document.activeElement.select(), document.execCommand('insertText', false, $[1])",
		css, text)
}

// keys types a text. "\r" is Enter.
func (p *tab) keys(text string) {
	p.t.Helper()
	for _, key := range text {
		check(p.t, p.window.press(key))
	}
}

// submit fills in fields, given as name and text, and presses Enter. A form ignores that while it is busy
// with the last one.
func (p *tab) submit(fields ...string) {
	p.t.Helper()
	p.seesNo("form [aria-busy]")
	for i := 0; i < len(fields); i += 2 {
		p.write("[name="+fields[i]+"]", fields[i+1])
	}
	p.keys("\r")
}

func (p *tab) say(text string) {
	p.t.Helper()
	p.write("textarea", text)
	p.keys("\r")
}

func (p *tab) signUp(name string) *tab {
	p.t.Helper()
	p.submit("name", name, "password", password)
	p.sees("#title", "#general")
	return p
}

func (p *tab) openConversation(name string) {
	p.t.Helper()
	p.clickAmong(":is(button:not([aria-busy]), a, .check):not(article *)", name)
	p.sees("#title", name)
}
