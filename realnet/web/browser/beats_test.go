//go:build unix && (slow || nightly)

package browser

import (
	"syscall"
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// watchSockets notes new sockets. It makes searches hang, so that only the word of a standby can move the page.
// It waits for a regular beat while no call is open: with one, a hidden page would search before its beat is late.
const watchSockets = `await new Promise((resolve) => {
	const { send } = WebSocket.prototype, open = new Set();
	window.sockets = [];
	window.fetch = () => new Promise(() => {});
	WebSocket.prototype.send = function (text) {
		if (!sockets.includes(this)) {
			sockets.push(this);
			this.addEventListener('message', ({ data }) => {
				const { beat, replies = [] } = JSON.parse(data);
				for (const { id } of replies) open.delete(id);
				if (beat?.current && this.beats && !open.size) resolve(true);
				this.beats ||= Boolean(beat);
			});
		}
		for (const { id } of JSON.parse(text).calls ?? []) open.add(id);
		send.call(this, text);
	};
	Object.defineProperty(document, 'hidden', { value: $[0] });
	document.dispatchEvent(new Event('visibilitychange'));
})`

func openWithStandbys(c *cluster, hidden bool) *tab {
	p := open(c.t, c.pageOf(3)).signUp("ada")
	p.until("JSON.parse(localStorage.servers).servers.length === 3")
	value[bool](p, watchSockets, hidden)
	return p
}

// A page, visible or hidden, stays on its second socket once that says that its frozen server is lost.
func TestPageLeavesAnAnnouncedServer(t *testing.T) {
	tier.Nightly(t, "page")
	for name, hidden := range map[string]bool{"visible": false, "hidden": true} {
		t.Run(name, func(t *testing.T) {
			c := startCluster(t, 3)
			bob := c.person(chat.Signup{Name: "bob"})
			p := openWithStandbys(c, hidden)
			frozen := c.pid(value[int](p, "(await importFile('lib/state.js')).state.hello.id"))
			check(t, syscall.Kill(frozen, syscall.SIGSTOP))
			defer func() { check(t, syscall.Kill(frozen, syscall.SIGCONT)) }()
			bob.say("ada", "still there?")
			p.until("document.title.includes('1') && sockets.at(-1) !== sockets[0]")
		})
	}
}

// A page whose line holds back frames asks a standby, and stays with its healthy server.
func TestSlowPageStaysWithAHealthyServer(t *testing.T) {
	tier.Nightly(t, "page")
	p := openWithStandbys(startCluster(t, 3), false)
	value[bool](p, `await new Promise((resolve) => {
		const [own] = sockets, { onmessage } = own, held = [];
		own.onmessage = (event) => held.push(event);
		const poll = setInterval(() => {
			if (!sockets[1]?.beats) return;
			clearInterval(poll);
			if (own.onmessage) held.forEach(own.onmessage = onmessage);
			resolve(true);
		}, 10);
	})`)
	p.until("sockets[1].readyState === WebSocket.CLOSED && sockets[0].readyState === WebSocket.OPEN")
}
