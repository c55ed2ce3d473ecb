//go:build slow || nightly

package browser

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"parley/core/chat"
	"parley/internal/proctest"
	"parley/internal/tier"
	"parley/realnet/realnettest"
)

// What noa's browser has stored with a release's page opens with today's page and the servers of that release's
// archive. She is signed in, her pending message reaches bob once, and her draft is there.
func TestReleasedBrowserStorage(t *testing.T) {
	tier.Nightly(t, "promises")
	needBrowser(t)
	lockAddresses := map[string]string{"0.5": "127.0.0.1:26160", "0.6": "127.0.0.1:26180", "0.7": "127.0.0.1:26200"}
	eachRelease(t, chat.Continuity, func(t *testing.T, r proctest.Release) {
		checkStoredBrowser(t, startStoredServers(t, r, lockAddresses[r.Name]))
	})
}

func checkStoredBrowser(t *testing.T, dir string) {
	noa := openWithStorage(t, filepath.Join(dir, "page-noa.json"))
	hasAll := func() {
		noa.sees("#account", "noa")
		noa.openConversation("bob")
		noa.sees(".body", "written in a tunnel")
		noa.allAnswered()
		noa.shows("are you there", "written in a tunnel")
		noa.until("all('textarea')[0].value === 'halftyped'")
	}
	hasAll()
	noa.reloadAndWait()
	hasAll()
}

// In a release's web app, ada turns the sound on and starts a call. Today's web app shows the same meeting link, and
// plays the sound for a new message.
func TestReleasedSoundAndMeetingLink(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Safeguards, func(t *testing.T, r proctest.Release) {
		upgrade := install(t, r)
		c := startCluster(t, 1)
		serveAgain := c.serveAlone()
		c.give(chat.Set{Name: "call-url", Value: callPattern})
		ada := open(t, c.url).signUp("ada").recordTunes()
		ada.clicks("Settings", "Notifications", "Play a sound")
		ada.until("notes.length === 2") // the sample
		ada.clicks("Close", "Start a call")
		ada.until("all('.call a').length === 1")
		ada.allAnswered()
		link := value[string](ada, "all('.call a')[0].href")
		ada.hasKept()
		c.Interrupt()
		ada.is("await caches.delete('page'), true") // so that only today's code reads the setting
		ada.do(chromedp.Navigate("about:blank"))

		upgrade()
		serveAgain()
		ada.do(chromedp.Navigate(c.url))
		ada.until("all('.call a')[0]?.href === $[0]", link)
		ada.recordTunes()
		c.person(chat.Signup{Name: "bob"}).say("ada", "hello")
		realnettest.Until(t, "a sound", func() bool { return ada.chimes() > 0 })
	})
}

// startStoredServers runs today's servers on a release's data, and returns the directory with all that it has stored.
// Their addresses cannot be chosen. So it first takes the address that the tests of realnet/released hold as a lock.
func startStoredServers(t *testing.T, r proctest.Release, lockAddress string) (dir string) {
	program(t, "parleyd") // so that no other test waits for the build
	dir = r.Data(t)

	lock, err := net.Listen("tcp", lockAddress)
	for tick := time.Tick(100 * time.Millisecond); errors.Is(err, syscall.EADDRINUSE); <-tick {
		// those tests hand it on among themselves, for longer than realnettest.Until waits
		lock, err = net.Listen("tcp", lockAddress)
	}
	check(t, err)
	t.Cleanup(func() { lock.Close() })
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("BROKEN PROMISE of %s (%s): data stored by it opens whole", r.Name, r.Commit)
		}
	})
	serve := func(name string) *proctest.Process {
		return startProcess(t, "serve", "--data", filepath.Join(dir, name), "--ballast", "0")
	}
	serve("n2")
	serve("n4")
	serve("n1").AwaitText("in a browser")
	return dir
}

// openWithStorage opens the page in a browser with the cookies and the storage of a file in Playwright's format
// storageState.
func openWithStorage(t *testing.T, path string) *tab {
	var state struct {
		Cookies []json.RawMessage
		Origins []map[string]any
	}
	text, err := os.ReadFile(path)
	check(t, err)
	check(t, json.Unmarshal(text, &state))
	origin := fmt.Sprint(state.Origins[0]["origin"])

	p := open(t, origin+"/manifest.json") // a document of that origin without the page's scripts
	devtools(p, network.SetCookies, `{"cookies":[%s]}`, state.Cookies[0])
	value[bool](p, "await ("+fillStorage+")($[0])", state.Origins[0])
	check(t, p.window.navigate(origin))
	return p
}

const fillStorage = `async (stored) => {
	for (const { name, value } of stored.localStorage) localStorage.setItem(name, value);
	for (const { name, version, stores } of stored.indexedDB) {
		const request = indexedDB.open(name, version);
		request.onupgradeneeded = () => {
			for (const { name, autoIncrement, records } of stores) {
				const store = request.result.createObjectStore(name, { autoIncrement });
				for (const { key, value } of records) store.put(value, key);
			}
		};
		await new Promise((onsuccess, onerror) => Object.assign(request, { onsuccess, onerror }));
		request.result.close();
	}
	return true;
}`
