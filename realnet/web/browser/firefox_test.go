//go:build slow || nightly

package browser

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"
	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"parley/realnet/realnettest"
)

type object = map[string]any

// firefoxPreferences keep Firefox on this machine. It switches off most of its own traffic when it is
// remote-controlled. The rest goes to a proxy that refuses everything, so Firefox need not look up a name either.
// Loopback addresses never go to a proxy.
func firefoxPreferences(proxy *net.TCPAddr) object {
	return object{
		"network.proxy.type": 1, "network.proxy.failover_direct": false, "network.proxy.allow_bypass": false,
		"network.proxy.http": "127.0.0.1", "network.proxy.http_port": proxy.Port,
		"network.proxy.ssl": "127.0.0.1", "network.proxy.ssl_port": proxy.Port,

		// These would ask a resolver in spite of the proxy.
		"network.trr.mode": 5, "network.dns.disablePrefetch": true, "network.dns.native_https_query": false,
		"network.connectivity-service.enabled": false, "network.captive-portal-service.enabled": false,

		"intl.accept_languages":            "en-US",
		"dom.ipc.processPrelaunch.enabled": false, // spare processes only take processor time from the servers
	}
}

func startFirefox(t testing.TB, path string) (func(testing.TB) profile, func()) {
	dir, err := os.MkdirTemp(scratch, "firefox")
	check(t, err)
	proxy := httptest.NewServer(http.NotFoundHandler())
	preferences := firefoxPreferences(proxy.Listener.Addr().(*net.TCPAddr))
	if isolated() {
		preferences["network.proxy.no_proxies_on"] = ".example.test"
	}
	var lines []byte
	for name, v := range preferences {
		lines = fmt.Appendf(lines, "user_pref(%q, %#v);\n", name, v)
	}
	check(t, os.WriteFile(filepath.Join(dir, "user.js"), lines, 0o600))

	cmd := exec.Command(path, "--headless", "--no-remote", "--profile", dir, "--remote-debugging-port",
		"0", "about:blank")
	cmd.Env = append(os.Environ(), "HOME="+dir, zoneAtNoon(), "MOZ_CRASHREPORTER_DISABLE=1",
		"MOZ_DISABLE_NONLOCAL_CONNECTIONS=1") // it crashes rather than connect to a public address
	check(t, cmd.Start())
	f := &firefox{}
	stop := func() {
		_ = cmd.Process.Kill() // its other processes follow
		_ = cmd.Wait()
		f.reading.Wait()
		proxy.Close()
	}
	if err := f.connect(dir); err != nil {
		stop()
		t.Fatalf("start %s: %v", path, err)
	}
	return f.newProfile, stop
}

// firefox is a session of WebDriver BiDi: https://www.w3.org/TR/webdriver-bidi/.
type firefox struct {
	socket  *websocket.Conn
	reading sync.WaitGroup
	lastID  atomic.Int64
	calls   sync.Map // by id: the chan bidiMessage that waits for the answer
	tests   sync.Map // by window: the testing.TB that has opened it
}

// bidiMessage is an answer or an event.
type bidiMessage struct {
	ID             int64
	Result         json.RawMessage
	Error, Message string
	Params         struct { // of log.entryAdded
		Type, Text string
		Source     struct{ Context string }
		StackTrace json.RawMessage
	}
}

// isException leaves out what Firefox itself reports, such as a refused connection. That has no stack.
func (m bidiMessage) isException() bool {
	return m.Params.Type == "javascript" && m.Params.StackTrace != nil
}

func (f *firefox) connect(dir string) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*realnettest.Patience)
	defer cancel()
	var server struct {
		Port int `json:"ws_port"`
	}
	for tick := time.Tick(40 * time.Millisecond); server.Port == 0 && ctx.Err() == nil; <-tick {
		text, _ := os.ReadFile(filepath.Join(dir, "WebDriverBiDiServer.json"))
		_ = json.Unmarshal(text, &server) // or it is not written yet
	}
	if f.socket, _, err = websocket.Dial(ctx, fmt.Sprintf("ws://127.0.0.1:%d/session", server.Port), nil); err != nil {
		return err
	}
	f.socket.SetReadLimit(-1)
	f.reading.Go(f.read)
	capabilities := object{"alwaysMatch": object{"acceptInsecureCerts": isolated()}}
	if err := f.call("session.new", object{"capabilities": capabilities}, nil); err != nil {
		return err
	}
	return f.call("session.subscribe", object{"events": []string{"log.entryAdded"}}, nil)
}

func (f *firefox) read() {
	for {
		var m bidiMessage
		if wsjson.Read(context.Background(), f.socket, &m) != nil {
			return
		}
		if answer, ok := f.calls.Load(m.ID); ok {
			answer.(chan bidiMessage) <- m
		} else if t, ok := f.tests.Load(m.Params.Source.Context); ok && m.isException() &&
			t.(testing.TB).Context().Err() == nil {
			t.(testing.TB).Errorf("the page has thrown: %s %.900s", m.Params.Text, m.Params.StackTrace)
		}
	}
}

func (f *firefox) call(method string, params object, result any) error {
	id := f.lastID.Add(1)
	answer := make(chan bidiMessage, 1)
	f.calls.Store(id, answer)
	defer f.calls.Delete(id)
	if err := wsjson.Write(
		context.Background(), f.socket, object{"id": id, "method": method, "params": params},
	); err != nil {
		return fmt.Errorf("%s: %w", method, err)
	}
	select {
	case <-time.After(*patience):
		return fmt.Errorf("%s: no answer within %v", method, *patience)
	case m := <-answer:
		if m.Error != "" {
			return fmt.Errorf("%s: %s: %s", method, m.Error, m.Message)
		}
		if result == nil {
			return nil
		}
		return json.Unmarshal(m.Result, result)
	}
}

func (f *firefox) newProfile(t testing.TB) profile {
	var user struct{ UserContext string }
	check(t, f.call("browser.createUserContext", object{}, &user))
	// and its windows
	t.Cleanup(func() { _ = f.call("browser.removeUserContext", object{"userContext": user.UserContext}, nil) })
	return func(t testing.TB) *tab {
		var opened struct{ Context string }
		check(t, f.call("browsingContext.create", object{"type": "window", "userContext": user.UserContext}, &opened))
		f.tests.Store(opened.Context, t)
		return &tab{t: t, window: firefoxWindow{f, opened.Context}}
	}
}

type firefoxWindow struct {
	*firefox
	id string
}

func (w firefoxWindow) evaluate(expression string) (string, error) {
	var r struct {
		Result           struct{ Value string }
		ExceptionDetails *struct{ Text string }
	}
	err := w.call("script.evaluate",
		object{"expression": expression, "target": object{"context": w.id}, "awaitPromise": true}, &r)
	if r.ExceptionDetails != nil {
		err = errors.New(r.ExceptionDetails.Text)
	}
	return r.Result.Value, err
}

func (w firefoxWindow) navigate(url string) error {
	return w.call("browsingContext.navigate", object{"context": w.id, "url": url, "wait": "complete"}, nil)
}

// webDriverKeys are the codes of the keys that type no character.
var webDriverKeys = map[rune]rune{'\r': '\uE006', '\t': '\uE004', '\b': '\uE003', '\x1b': '\uE00C',
	[]rune(kb.End)[0]: '\uE010', []rune(kb.ArrowUp)[0]: '\uE013'}

func keyActions(key rune) []object {
	code := string(cmp.Or(webDriverKeys[key], key))
	return []object{{"type": "key", "id": "keyboard",
		"actions": []object{{"type": "keyDown", "value": code}, {"type": "keyUp", "value": code}}}}
}

func (w firefoxWindow) press(key rune) error {
	return w.call("input.performActions", object{"context": w.id, "actions": keyActions(key)}, nil)
}

func (w firefoxWindow) resize(width, height int64) error {
	return w.call("browsingContext.setViewport",
		object{"context": w.id, "viewport": object{"width": width, "height": height}}, nil)
}

func (w firefoxWindow) screenshot() ([]byte, error) {
	var r struct{ Data []byte }
	err := w.call("browsingContext.captureScreenshot", object{"context": w.id}, &r)
	return r.Data, err
}
