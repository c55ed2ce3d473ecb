//go:build slow || nightly

package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

func startChromium(t testing.TB, path string) (func(testing.TB) profile, func()) {
	names := "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"
	if isolated() {
		names += ", EXCLUDE *.example.test"
	}
	allocator, stop := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(path), chromedp.StartTimeout(2*realnettest.Patience), chromedp.DisableGPU,
		chromedp.Flag("no-sandbox", os.Geteuid() == 0),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("enable-bfcache", true), // on by default, except in the headless shell
		chromedp.Env(zoneAtNoon()), chromedp.Flag("lang", "en-US"), chromedp.Flag("host-resolver-rules", names),
		chromedp.Flag("ignore-certificate-errors", isolated()))...)
	chromium, _ := chromedp.NewContext(allocator)
	if err := chromedp.Do(chromium); err != nil {
		stop()
		t.Fatal(err)
	}
	return func(testing.TB) profile { return chromiumProfile(chromium) }, stop
}

// chromiumProfile is a browser context. It belongs to its first window, from which the others are opened.
func chromiumProfile(chromium context.Context) profile {
	var first *tab
	return func(t testing.TB) *tab {
		if first != nil {
			return chromiumTab(t, first.ctx)
		}
		first = chromiumTab(t, chromium, chromedp.WithNewBrowserContext())
		return first
	}
}

func chromiumTab(t testing.TB, parent context.Context, options ...chromedp.ContextOption) *tab {
	ctx, cancel := chromedp.NewContext(parent,
		append(options, chromedp.WithNewWindow(true), chromedp.WithListener(func(event any) {
			if e, ok := event.(*runtime.EventExceptionThrown); ok && t.Context().Err() == nil {
				text, _ := json.Marshal(e.ExceptionDetails)
				t.Errorf("the page has thrown: %.900s", text)
			}
		}))...)
	t.Cleanup(cancel)
	return &tab{t: t, ctx: ctx, window: chromiumWindow{ctx}}
}

type chromiumWindow struct{ ctx context.Context }

func (w chromiumWindow) evaluate(expression string) (string, error) {
	ctx, cancel := context.WithTimeout(w.ctx, *patience)
	defer cancel()
	return chromedp.Run(ctx, chromedp.Evaluate[string](expression, chromedp.EvalAwaitPromise))
}

func (w chromiumWindow) navigate(url string) error { return chromedp.Do(w.ctx, chromedp.Navigate(url)) }

// press sends Enter as one event, as a keyboard does: chromedp would add a character that no page can prevent.
func (w chromiumWindow) press(key rune) error {
	if key != '\r' {
		return chromedp.Do(w.ctx, chromedp.KeyEvent(string(key)))
	}
	_, err := callDevtools(w.ctx, input.DispatchKeyEvent,
		`{"type":"keyDown","key":"Enter","text":"\r","windowsVirtualKeyCode":13}`)
	return err
}

func (w chromiumWindow) resize(width, height int64) error {
	return chromedp.Do(w.ctx, chromedp.EmulateViewport(width, height))
}

func (w chromiumWindow) screenshot() ([]byte, error) {
	return chromedp.Run(w.ctx, chromedp.CaptureScreenshot())
}

func (p *tab) onlyInChromium() {
	p.t.Helper()
	if p.ctx == nil {
		tier.Lacks(p.t, "Chromium's DevTools protocol from here on")
	}
}

func (p *tab) do(actions ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	p.onlyInChromium()
	check(p.t, chromedp.Do(p.ctx, actions...))
}

// devtools gives a command of the DevTools protocol, with its parameters as JSON.
func devtools[P, R any](p *tab, command cdp.Command[P, R], format string, args ...any) R {
	p.t.Helper()
	p.onlyInChromium()
	result, err := callDevtools(p.ctx, command, fmt.Sprintf(format, args...))
	check(p.t, err)
	return result
}

func callDevtools[P, R any](ctx context.Context, command cdp.Command[P, R], parameters string) (result R, err error) {
	var params P
	if err := json.Unmarshal([]byte(parameters), &params); err != nil {
		return result, err
	}
	return chromedp.Call(ctx, command, params)
}
