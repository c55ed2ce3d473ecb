//go:build slow || nightly

package browser

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// What noa's browser has stored with a release's page opens with today's page and the servers of that release's
// archive. She is signed in, her pending message reaches bob once, and her draft is there.
func TestReleasedBrowserStorage(t *testing.T) {
	tier.Nightly(t, "promises")
	needBrowser(t)
	lockPorts := map[string]int{"0.5": 26160, "0.6": 26180, "0.7": 26200, "0.8": 26220, "0.9": 26240}
	eachRelease(t, chat.Level9, func(t *testing.T, r proctest.Release) {
		noa := checkStoredBrowser(t, startStoredServers(t, r, lockPorts[r.Name]))
		if r.Level >= chat.Level12 { // she has opened the formatting toolbar, and voted in her poll
			noa.until("all('form:has(#text) [role=toolbar]').length === 1")
			noa.until("all('article li button[aria-pressed]').map((b) => b.ariaPressed).join() === 'false,true,false'")
			noa.until("all('article li button[aria-pressed]')[0].closest('li').outerHTML.includes('bob')")
		}
	})
}

func checkStoredBrowser(t *testing.T, dir string) *tab {
	noa := openWithStorage(t, filepath.Join(dir, "page-noa.json"))
	hasAll := func() {
		noa.sees("#account", "noa")
		noa.openConversation("bob")
		noa.sees(".body", "written in a tunnel")
		noa.allAnswered()
		noa.sees(".body", "are you there")
		noa.until("texts('.body').filter((text) => text === 'written in a tunnel').length === 1")
		noa.until("all('textarea')[0].value === 'halftyped'")
	}
	hasAll()
	noa.reloadAndWait()
	hasAll()
	return noa
}

// startStoredServers runs today's servers on a release's data, and returns the directory with all that it has stored.
// Their addresses cannot be chosen. It first takes the port that the tests of internal/testing/released hold as a lock.
func startStoredServers(t *testing.T, r proctest.Release, lockPort int) (dir string) {
	program(t, "parleyd") // so that no other test waits for the build
	dir = r.Data(t)

	proctest.HoldPort(t, lockPort)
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
	serve("n1").AwaitMatch(servesPage)
	return dir
}

// oli signed up in 0.8's web app with an emailed invite, and hasn't said whether its address is his. He is asked again.
func TestReleasedAddressOffer(t *testing.T) {
	tier.Nightly(t, "promises")
	needBrowser(t)
	dir := startStoredServers(t, proctest.Named("0.8"), 26220)
	oli := openWithStorage(t, filepath.Join(dir, "page-oli.json"))
	oli.until("all('button').find((e) => /^Yes/.test(e.textContent)).click(), true")
	realnettest.Until(t, "oli's address to be confirmed", func() bool {
		users := run(t, program(t, "parleyd"), "user", "list", "--json", "--data", filepath.Join(dir, "n1"))
		return strings.Contains(users, `"email":"oli@example.com"`)
	})
}

// openWithStorage opens the page in a browser with the cookies and the storage of a file in Playwright's format
// storageState, in which saveStorage may have encoded files.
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
	const decode = (value) => JSON.parse(JSON.stringify(value), (_, v) => {
		if (!v?.$file) return v;
		const { name, type, lastModified, bytes } = v.$file, parts = [Uint8Array.from(bytes)];
		return name === undefined ? new Blob(parts, { type }) : new File(parts, name, { type, lastModified });
	});
	for (const { name, value } of stored.localStorage) localStorage.setItem(name, value);
	for (const { name, version, stores } of stored.indexedDB) {
		const request = indexedDB.open(name, version);
		request.onupgradeneeded = () => {
			for (const { name, autoIncrement, records } of stores) {
				const store = request.result.createObjectStore(name, { autoIncrement });
				for (const { key, value } of records) store.put(decode(value), key);
			}
		};
		await new Promise((onsuccess, onerror) => Object.assign(request, { onsuccess, onerror }));
		request.result.close();
	}
	return true;
}`

// saveStorage closes the web app, and writes the browser's cookies and storage to a file for openWithStorage. The
// server must be stopped.
func (p *tab) saveStorage(origin, path string) {
	p.is("await caches.delete('page'), await (await navigator.serviceWorker.getRegistration())?.unregister(), true")
	p.do(chromedp.Navigate("about:blank"))
	listener, err := net.Listen("tcp", strings.TrimPrefix(origin, "http://"))
	check(p.t, err)
	blank := http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "blank") })}
	go blank.Serve(listener)
	defer blank.Close()
	p.do(chromedp.Navigate(origin + "/blank"))

	var cookies []map[string]any
	for _, c := range devtools(p, network.GetCookies, "{}").Cookies {
		cookies = append(cookies, map[string]any{"name": c.Name, "value": c.Value, "domain": c.Domain, "path": c.Path,
			"httpOnly": c.HTTPOnly, "sameSite": c.SameSite})
	}
	stored := value[any](p, "await ("+readStorage+")()")
	text, err := json.Marshal(map[string]any{"cookies": cookies, "origins": []any{stored}})
	check(p.t, err)
	check(p.t, os.WriteFile(path, text, 0o600))
}

const readStorage = `async () => {
	const result = (request) => new Promise((done, onerror) =>
		Object.assign(request, { onsuccess: () => done(request.result), onerror }));
	const encode = async (v) => {
		if (v instanceof Blob) {
			const bytes = [...new Uint8Array(await v.arrayBuffer())];
			return { $file: { name: v.name, type: v.type, lastModified: v.lastModified, bytes } };
		}
		if (Array.isArray(v)) return Promise.all(v.map(encode));
		if (v === null || typeof v !== 'object') return v;
		if (v.constructor !== Object) throw new Error('cannot encode a ' + v.constructor.name);
		return Object.fromEntries(await encode(Object.entries(v)));
	};
	const databases = [];
	for (const { name, version } of await indexedDB.databases()) {
		const db = await result(indexedDB.open(name)), stores = [];
		for (const name of db.objectStoreNames) {
			const store = db.transaction(name).objectStore(name);
			const [keys, values] = await Promise.all([result(store.getAllKeys()), result(store.getAll())]);
			const records = await encode(keys.map((key, i) => ({ key, value: values[i] })));
			stores.push({ name, autoIncrement: store.autoIncrement, records });
		}
		databases.push({ name, version, stores });
	}
	const items = Object.entries(localStorage).map(([name, value]) => ({ name, value }));
	return { origin: location.origin, localStorage: items, indexedDB: databases };
}`
