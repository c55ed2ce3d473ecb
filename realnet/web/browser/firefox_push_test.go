//go:build slow || nightly

package browser

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"parley/internal/testing/pushtest"
	"parley/realnet/realnettest"
)

// pushFirefox is a Firefox of its own, whose push service is a mock on loopback. As in all tests, it can
// reach nothing else.
type pushFirefox struct {
	*browser
	service *pushtest.Service
	// desktop runs expressions in Firefox's own window. So a test sees notifications while no page is open.
	desktop *tab

	// the newest on which the service has answered a hello. Firefox cannot subscribe before
	socket   atomic.Pointer[websocket.Conn]
	received atomic.Int64 // messages that the service has passed to Firefox
}

// watchNotifications notes the title and text of each window in which Firefox shows a notification. The service's URL
// is set before the connection is allowed: remote control starts Firefox without one.
const watchNotifications = `(() => {
	window.shownNotifications = [];
	Services.obs.addObserver((opened) => opened.addEventListener('load', () => setTimeout(() => {
		const text = (id) => opened.document.getElementById(id);
		if (text('alertTitleLabel')) shownNotifications.push(text('alertTitleLabel').value + ': ' + text('alertTextLabel').textContent);
	}), { once: true }), 'domwindowopened');
	Services.prefs.setBoolPref('alerts.useSystemBackend', false);
	Services.prefs.setIntPref('permissions.default.desktop-notification', 1);
	Services.prefs.setBoolPref('dom.push.testing.allowInsecureServerURL', true);
	Services.prefs.setStringPref('dom.push.serverURL', $[0]);
	Services.prefs.setBoolPref('dom.push.connection.enabled', true);
	return true;
})()`

func startPushFirefox(t *testing.T) *pushFirefox {
	f := &pushFirefox{service: pushtest.Start(t)}
	var connections sync.WaitGroup
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		connections.Add(1)
		defer connections.Done()
		if socket, err := websocket.Accept(
			w, r, &websocket.AcceptOptions{Subprotocols: []string{"push-notification"}, InsecureSkipVerify: true},
		); err == nil {
			defer socket.CloseNow()
			f.serve(t.Context(), socket)
		}
	}))
	t.Cleanup(func() {
		server.Close()
		connections.Wait()
	})

	t.Setenv("MOZ_REMOTE_ALLOW_SYSTEM_ACCESS", "1") // for desktop
	shared := browsers[1]
	f.browser = &browser{name: shared.name, variable: shared.variable, programs: shared.programs, start: startFirefox}
	t.Cleanup(f.quit)
	session := f.open(t, "about:blank").window.(firefoxWindow).firefox
	var tree struct{ Contexts []struct{ Context string } }
	check(t, session.call("browsingContext.getTree", object{"moz:scope": "chrome", "maxDepth": 0}, &tree))
	f.desktop = &tab{t: t, window: firefoxWindow{session, tree.Contexts[0].Context}}
	value[bool](f.desktop, watchNotifications, "ws"+strings.TrimPrefix(server.URL, "http"))
	realnettest.Until(t, "Firefox's hello to the push service", func() bool { return f.socket.Load() != nil })
	return f
}

// serve speaks the protocol of autopush, Mozilla's push service, as far as Firefox needs it to subscribe
// and to receive.
func (f *pushFirefox) serve(ctx context.Context, socket *websocket.Conn) {
	// the test fails if it needed what is lost
	send := func(to *websocket.Conn, m object) { _ = wsjson.Write(ctx, to, m) }
	for {
		var m struct{ MessageType, ChannelID, Key string }
		if wsjson.Read(ctx, socket, &m) != nil {
			return
		}
		switch m.MessageType {
		case "hello":
			send(socket, object{"messageType": "hello", "status": 200, "uaid": "00000000000000000000000000000001",
				"use_webpush": true})
			f.socket.Store(socket)
		case "register":
			device := f.service.NewRelay(strings.TrimRight(m.Key, "="), func(body []byte) {
				f.received.Add(1)
				send(f.socket.Load(),
					object{"messageType": "notification", "channelID": m.ChannelID, "version": rand.Text(),
						"headers": object{"encoding": "aes128gcm"}, "data": base64.RawURLEncoding.EncodeToString(body)})
			})
			send(socket, object{"messageType": "register", "status": 200, "channelID": m.ChannelID,
				"pushEndpoint": device.Endpoint})
		case "unregister":
			send(socket, object{"messageType": "unregister", "status": 200, "channelID": m.ChannelID})
		}
	}
}

// close closes a tab, and checks that only blank ones are left.
func (f *pushFirefox) close(p *tab) {
	p.t.Helper()
	w := p.window.(firefoxWindow)
	check(p.t, w.call("browsingContext.close", object{"context": w.id}, nil))
	f.desktop.until(
		`[...Services.wm.getEnumerator('navigator:browser')].every((w) => w.gBrowser.browsers.every((b) => b.currentURI.schemeIs('about')))`,
	)
}

// shown waits until Firefox has shown a notification with this text, and gives all that it has shown, as "title: text".
func (f *pushFirefox) shown(text string) []string {
	f.desktop.t.Helper()
	f.desktop.until("shownNotifications.some((n) => n.includes($[0]))", text)
	return value[[]string](f.desktop, "shownNotifications")
}
