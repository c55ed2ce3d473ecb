package browser

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"parley/realnet/realnettest"
)

var (
	all      = flag.Bool("all", false, "run all browser tests, and fail without a browser")
	patience = flag.Duration("patience", 2*realnettest.Patience, "how long a page may take to show a fact")

	scratch     string
	chromium    context.Context // one for all tests; nil: not started yet
	stopBrowser = func() {}
)

func TestMain(m *testing.M) {
	var err error
	if scratch, err = os.MkdirTemp("", "parley-browser"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(scratch)
	m.Run()
	stopBrowser()
}

func onlyWithAll(t *testing.T) {
	if !*all {
		t.Skip("runs with -all")
	}
}

func findBrowser() string {
	if path := os.Getenv("PARLEY_CHROMIUM"); path != "" {
		return path
	}
	for _, name := range []string{"chromium-headless-shell", "google-chrome", "chromium", "chromium-browser"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	return ""
}

func needBrowser(t testing.TB) {
	const missing = "no Chromium: install it, or name it in PARLEY_CHROMIUM"
	switch path := findBrowser(); {
	case path == "" && *all:
		t.Fatal(missing)
	case path == "":
		t.Skip(missing)
	case chromium == nil:
		allocator, stop := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
			chromedp.ExecPath(path), chromedp.StartTimeout(2*realnettest.Patience), chromedp.DisableGPU, chromedp.Flag("no-sandbox", os.Geteuid() == 0),
			chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true), chromedp.Flag("no-proxy-server", true),
			chromedp.Flag("lang", "en-US"), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"))...)
		chromium, _ = chromedp.NewContext(allocator)
		stopBrowser = stop
		check(t, chromedp.Do(chromium))
	}
}

// tab is an open page.
type tab struct {
	t   testing.TB
	ctx context.Context
}

// open shows url in a browser that has no cookies yet.
func open(t testing.TB, url string) *tab {
	return (&tab{t, chromium}).another(url, chromedp.WithNewBrowserContext())
}

// another opens a further tab with the same cookies and storage. An exception in it fails the test.
func (p *tab) another(url string, options ...chromedp.ContextOption) *tab {
	ctx, cancel := chromedp.NewContext(p.ctx, append(options, chromedp.WithNewWindow(true), chromedp.WithListener(func(event any) {
		if e, ok := event.(*runtime.EventExceptionThrown); ok && p.t.Context().Err() == nil {
			text, _ := json.Marshal(e.ExceptionDetails)
			p.t.Errorf("the page has thrown: %.900s", text)
		}
	}))...)
	p.t.Cleanup(cancel)
	q := &tab{p.t, ctx}
	q.do(chromedp.EmulateViewport(1280, 760), chromedp.Navigate(url))
	return q
}

func (p *tab) do(actions ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	check(p.t, chromedp.Do(p.ctx, actions...))
}

// devtools gives a command of the DevTools protocol, with its parameters as JSON.
func devtools[P, R any](p *tab, command cdp.Command[P, R], format string, args ...any) R {
	p.t.Helper()
	var params P
	check(p.t, json.Unmarshal(fmt.Appendf(nil, format, args...), &params))
	result, err := chromedp.Call(p.ctx, command, params)
	check(p.t, err)
	return result
}

// prelude is known to the expressions of tests. all finds what a user can see and reach.
const prelude = `const all = (css) => [...(document.querySelector('dialog[open]') ?? document).querySelectorAll(css)].filter((e) => e.checkVisibility());
	const texts = (css) => all(css).map((e) => e.textContent);`

// evaluate runs an expression in which $ is args.
func evaluate[T any](p *tab, expression string, args ...any) (T, error) {
	list, _ := json.Marshal(args)
	ctx, cancel := context.WithTimeout(p.ctx, *patience)
	defer cancel()
	return chromedp.Run(ctx, chromedp.Evaluate[T](fmt.Sprintf("(async ($) => { %s return (%s); })(%s)", prelude, expression, list), chromedp.EvalAwaitPromise))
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
			return
		}
		if time.Now().After(deadline) {
			p.t.Fatalf("waited in vain for %s %q (%v). The page shows:\n%.2000s", expression, args, err, value[string](p, "document.body.innerText"))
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
	p.until(`((controls, name) => controls.find((e) => name(e) === $[0]) ?? controls.find((e) => name(e).includes($[0])))
		(all('button:not([aria-busy]), a, .check'), (e) => e.ariaLabel ?? e.textContent).click(), true`, label)
}

// act clicks an action of the message with the given text.
func (p *tab) act(body, label string) {
	p.t.Helper()
	p.until("all('.body').find((e) => e.textContent === $[0]).parentNode.focus(), texts('.actions button').includes($[1])", body, label)
	p.click(label)
}

// write replaces the text of a field, as pasting does.
func (p *tab) write(css, text string) {
	p.t.Helper()
	p.until("all($[0])[0].focus(), document.activeElement.select(), document.execCommand('insertText', false, $[1])", css, text)
}

// keys types a text. Enter is one event, as on a keyboard: chromedp would add a character that no page can prevent.
func (p *tab) keys(text string) {
	for _, key := range text {
		if key == '\r' {
			devtools(p, input.DispatchKeyEvent, `{"type":"keyDown","key":"Enter","text":"\r","windowsVirtualKeyCode":13}`)
		} else {
			p.do(chromedp.KeyEvent(string(key)))
		}
	}
}

// submit fills in fields, given as name and text, and presses Enter.
func (p *tab) submit(fields ...string) {
	p.t.Helper()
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
	p.click(name)
	p.sees("#title", name)
}
