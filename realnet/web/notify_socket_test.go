package web

import (
	"strings"
	"testing"

	"github.com/coder/websocket"

	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A page's socket says when another tab has changed the settings for notifications, in a push that is no event.
func TestSocketSaysNotifyChanged(t *testing.T) {
	tier.Slow(t)
	v := visit(t, start(t, Config{}, realnettest.Options{Size: 1}), 0).signUp("ada")
	live := v.socket()
	other := v.socket()
	await := func(part string) string {
		for {
			_, frame, err := live.Read(live.ctx)
			check(t, err)
			if strings.Contains(string(frame), part) {
				return string(frame)
			}
		}
	}
	check(t, live.Write(live.ctx, websocket.MessageText,
		[]byte(`{"attaches":[{"sub":1,"fromCursor":true,"level":7,"live":true}]}`)))
	await(`"attached":[{`)
	contains(t, other.call(
		`"dseq":2,"setNotify":{"parts":3,"settings":{"pausedUntil":9007199254740991,"offsetMin":-210}}`,
	), `"CLASS_APPLIED"`)
	if frame := await(`"notifyChanged":true`); strings.Contains(frame, `"event"`) {
		t.Errorf("it comes with an event: %s", frame)
	}
	contains(t, live.call(`"showNotify":{}`), `"pausedUntil":9007199254740991`, `"offsetMin":-210`)
}
