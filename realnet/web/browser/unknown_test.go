//go:build slow || nightly

package browser

import (
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// laterServer stands between the page and its WebSocket, and plays a server of a later version. Before each frame it
// sends one of a new kind, and it adds a push of a new kind to each. The event of a message "as KIND" becomes one of
// that kind: a name or a number.
const laterServer = `window.later = { sockets: 0, events: [], acknowledged: 0 };
window.WebSocket = class extends WebSocket {
	constructor(url) {
		super(url);
		later.sockets++;
	}
	set onmessage(receive) {
		super.onmessage = receive && (({ data }) => {
			const frame = JSON.parse(data);
			for (const push of frame.pushes ?? []) {
				if (!push.message?.body.startsWith('as ')) continue;
				push.event.kind = JSON.parse(push.message.body.slice(3));
				push.message.body = 'no message';
				push.recreated = 1;
				later.events.push(push.event.n);
			}
			frame.pushes?.unshift({ sub: 1, index: 0, typing: { name: 'bob' } });
			receive({ data: '{"calendars":[{"id":1}]}' });
			receive({ data: JSON.stringify(frame) });
		});
	}
	send(text) {
		later.acknowledged = JSON.parse(text).acks?.[0].n ?? later.acknowledged;
		super.send(text);
	}
};`

// The page skips frames, pushes and events that it does not know. It acknowledges such an event, and
// keeps its connection.
func TestPageSkipsUnknownEvents(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	ada := open(t, c.url).signUp("ada")
	bob := c.person(chat.Signup{Name: "bob"})
	devtools(ada, page.AddScriptToEvaluateOnNewDocument, `{"source":%q}`, laterServer)
	ada.do(chromedp.Reload())
	ada.sees(".beginning", "#general")
	for i, text := range []string{`as "EVENT_KIND_POLL"`, `as 99`} {
		bob.say("#general", text)
		ada.until("later.acknowledged >= later.events[$[0]]", i)
	}
	bob.say("#general", "known")
	ada.until("texts('#spoken p').includes('bob: known')")
	ada.say("answer")
	ada.shows(`as "EVENT_KIND_POLL"`, `as 99`, "known", "answer") // the first two are from the history
	if got := value[string](ada, "[later.sockets, ...texts('#spoken p, #toast p')].join()"); got != "1,bob: known" {
		t.Errorf("sockets, and what the page has announced: %s", got)
	}
}
