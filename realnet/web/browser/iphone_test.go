//go:build slow || nightly

package browser

// These tests imitate what iOS is reported to do. None has run on a phone.

import (
	"testing"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

// An installed page hands a file to the share sheet, and asks for another tap if the first has expired.
func TestInstalledPageSharesDownloads(t *testing.T) {
	tier.Nightly(t, "page")
	_, ada := startSharing(t, 1)
	ada.share("", sample{"plan.txt", "'the plan'"}, sample{"drawing.png", "encoded(canvas(200, 100))"})
	ada.until("getComputedStyle(all('.file-picture img')[0]).backgroundColor === 'rgb(223, 226, 223)'")
	ada.until(`Object.assign(navigator, {standalone: true, async share({files: [file]}) {
		if (!window.shared) throw (window.shared = 'nothing', new DOMException('', 'NotAllowedError'));
		shared = file.name + ': ' + await file.text();
	}})`)
	ada.clicks("Download plan.txt", "Save or share")
	ada.until("shared === 'plan.txt: the plan'")
	ada.clicks("Administration", "Audit log", "Download as JSON")
	ada.until("shared.includes('actions.json: [')")
}

// Older rows wait for the finger, and the page keeps clear of a keyboard that only shrinks the visual viewport.
func TestFlicksAndKeyboard(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	bob := c.person(chat.Signup{Name: "bob"})
	bob.fill("#general", 250)
	ada := open(t, c.url).signUp("ada")
	ada.becomePhone()
	ada.sees(".body", "message 250")
	ada.until("scroller.scrollTop >= 2000")
	ada.until("scroller.dispatchEvent(new Event('touchstart')), window.oldest = texts('.body')[0], scroller.scrollTop = 100, " + twoFrames)
	bob.say("ada", "a server has answered since")
	ada.until("document.title.includes('(') && " + twoFrames)
	ada.is("texts('.body')[0] === oldest && scroller.scrollTop === 100")
	ada.until("scroller.dispatchEvent(new Event('touchend'))")
	ada.until("texts('.body')[0] !== oldest && scroller.scrollTop > 100")

	const keyboard = `Object.defineProperties(visualViewport, {height: {value: $[0], configurable: true}, offsetTop: {value: $[1], configurable: true}})
		.dispatchEvent(new Event('resize'))`
	const inSight = "((r) => r.top >= 120 && r.bottom <= 520)(document.querySelector($[0]).getBoundingClientRect())"
	ada.until(keyboard, 400, 120)
	ada.until(inSight, "#talk")
	ada.withCtrl("/", "Slash", false)
	ada.until(inSight, "dialog")
	ada.clicks("Close", "Insert an emoji")
	ada.until(inSight, ".picker")
	ada.until(keyboard, 740, 0)
	ada.until("talk.offsetHeight === 740")
}

// A lost connection to IndexedDB is opened again. If that does not help, the page offers to reload, and
// keeps the draft.
func TestLostDatabaseOffersReload(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	ada.until(`((usual) => IDBDatabase.prototype.transaction = function (...values) {
		if (this.name === 'parley' && (window.allLost || this === (window.lost ??= this))) throw new DOMException('Connection lost', 'UnknownError');
		return usual.apply(this, values);
	})(IDBDatabase.prototype.transaction)`)
	ada.say("one")
	ada.shows("one")
	ada.outboxIsEmpty()
	ada.until("addEventListener('unhandledrejection', (e) => e.preventDefault()), window.allLost = window.isOld = true")
	ada.say("two")
	ada.sees("#toast", "could not save")
	ada.look("storage")
	ada.click("Send") // the toast may have gone meanwhile
	ada.click("Reload")
	ada.until(hasReloaded)
	ada.hasDraft("two")
	ada.click("Send")
	ada.shows("one", "two")
}

// After a reload that interrupts the outbox's write, the text is either sent or a draft again, but never both.
func TestReloadWhileTheOutboxIsWriting(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	ada.until("IDBDatabase.prototype.transaction = () => ({ objectStore: () => ({ get: () => ({}) }) })")
	ada.say("never stored")
	ada.hasDraft("")
	ada.reloadAndWait()
	ada.hasDraft("never stored")

	ada.until(`Object.defineProperty(IDBTransaction.prototype, 'oncomplete', { set() {
		this.objectStore('outbox').getAll().onsuccess = ({ target }) => this.addEventListener('complete',
			() => window.isStored ||= target.result.join().includes('stored unnoticed'));
	} })`)
	ada.say("stored unnoticed")
	ada.until("window.isStored")
	ada.reloadAndWait()
	ada.shows("stored unnoticed")
	ada.until("!Object.values(sessionStorage).join().includes('stored unnoticed')")
	ada.hasDraft("")
}

// A page that stays open renews its cookie after half a day, and not before.
func TestOpenPageRenewsCookies(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	const asksAfter = `((now, usual, asked) => {
		Date.now = () => now() + $[0] * 3600e3, window.fetch = (url, options) => (asked ||= String(url).endsWith('/api/session'), usual(url, options));
		document.dispatchEvent(new Event('visibilitychange'));
		return Date.now = now, window.fetch = usual, asked === $[1];
	})(Date.now, fetch, false)`
	ada.is(asksAfter, 1, false)
	ada.is(asksAfter, 13, true)
}
