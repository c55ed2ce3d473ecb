//go:build slow || nightly

package browser

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"testing"
	"time"

	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// startWebKit starts nothing yet: WebKitGTK's driver has only one session, so each profile needs a driver of its own.
func startWebKit(_ testing.TB, path string) (func(testing.TB) profile, func()) {
	return func(t testing.TB) profile {
		w := newWebKitWindow(t, path)
		isUsed := false
		return func(t testing.TB) *tab {
			if isUsed {
				tier.Lacks(t, "a second tab, which the tests cannot open in WebKit")
			}
			isUsed = true
			return &tab{t: t, window: w}
		}
	}, func() {}
}

// webKitWindow is a session of classic WebDriver: https://www.w3.org/TR/webdriver2/.
type webKitWindow struct {
	t       testing.TB
	url     string
	timeout time.Duration
}

func newWebKitWindow(t testing.TB, path string) webKitWindow {
	display := startCommand(t, exec.Command(tier.Tool(t, "Xvfb"), "-displayfd", "1", "-nolisten", "tcp", "-screen", "0",
		"1400x900x24")).AwaitMatch(`(?m)^(\d+)$`)
	proxy := httptest.NewServer(http.NotFoundHandler()) // keeps WebKit on this machine
	t.Cleanup(proxy.Close)
	free, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	check(t, free.Close())
	home, err := os.MkdirTemp(scratch, "webkit")
	check(t, err)
	driver := exec.Command(path, "--host=127.0.0.1", fmt.Sprint("--port=", free.Addr().(*net.TCPAddr).Port))
	driver.Env = append(os.Environ(), "HOME="+home, "DISPLAY=:"+display, "GDK_BACKEND=x11", "NO_AT_BRIDGE=1",
		"WEBKIT_DISABLE_COMPOSITING_MODE=1", "LC_ALL=C.UTF-8", zoneAtNoon())
	startCommand(t, driver)

	w := webKitWindow{t, "http://" + free.Addr().String(), *patience}
	realnettest.Until(t, "WebKit's driver", func() bool { return w.call("GET", "/status", nil, nil) == nil })
	var session struct{ SessionID string }
	// Not the capability "proxy": with that, WebKitGTK 2.50 reads uninitialized memory and may crash. The driver then
	// never answers.
	check(t, w.call("POST", "/session", object{"capabilities": object{"alwaysMatch": object{
		"webkitgtk:browserOptions": object{"args": []string{"--automation", "--proxy=" + proxy.URL,
			"--ignore-host=127.0.0.1", "--ignore-host=localhost"}},
	}}}, &session))
	w.url += "/session/" + session.SessionID
	closing := webKitWindow{t, w.url, 10 * time.Second} // the driver may not answer if the browser ends first
	t.Cleanup(func() { _ = closing.call("DELETE", "", nil, nil) })
	return w
}

func (w webKitWindow) call(method, path string, params object, result any) error {
	body, _ := json.Marshal(params) // strings and numbers cannot fail
	request, err := http.NewRequest(method, w.url+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := (&http.Client{Timeout: w.timeout}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	var answer struct{ Value json.RawMessage }
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil || response.StatusCode != http.StatusOK {
		return errors.Join(fmt.Errorf("%s: %s %s", path, response.Status, answer.Value), err)
	}
	if result == nil {
		return nil
	}
	return json.Unmarshal(answer.Value, result)
}

// evaluate also collects the page's exceptions, for which classic WebDriver has no event. It misses those before its
// first call in a document.
func (w webKitWindow) evaluate(expression string) (string, error) {
	var r struct {
		Text, Failure string
		Thrown        []string
	}
	err := w.call("POST", "/execute/async", object{"args": []any{}, "script": `
		if (!window.thrown) for (const type of ['error', 'unhandledrejection']) addEventListener(type, (e) => (e.error ?? e.reason) && thrown.push(String(e.error ?? e.reason)));
		window.thrown ??= [];
		(` + expression + `).then((text) => ({text}), (e) => ({failure: String(e)})).then((r) => arguments[0]({...r, thrown: thrown.splice(0)}));`}, &r)
	for _, text := range r.Thrown {
		w.t.Errorf("the page has thrown: %s", text)
	}
	if r.Failure != "" {
		err = errors.New(r.Failure)
	}
	return r.Text, err
}

func (w webKitWindow) navigate(url string) error {
	return w.call("POST", "/url", object{"url": url}, nil)
}

func (w webKitWindow) press(key rune) error {
	return w.call("POST", "/actions", object{"actions": keyActions(key)}, nil)
}

func (w webKitWindow) resize(width, height int64) error {
	return w.call("POST", "/window/rect", object{"width": width, "height": height}, nil)
}

func (w webKitWindow) screenshot() (png []byte, err error) {
	err = w.call("GET", "/screenshot", nil, &png)
	return png, err
}
