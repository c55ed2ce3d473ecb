//go:build slow || nightly

package browser

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// fileProxy stands before a server. It passes /api on, and lets a test choose how the page's files are answered.
type fileProxy struct {
	url    string
	server http.Handler
	files  atomic.Pointer[http.HandlerFunc]
	loads  atomic.Int32 // navigations that have reached it
	asked  atomic.Int32 // requests of scripts for index.html
}

// filesOf answers as one server does.
func (c *cluster) filesOf(node int) http.HandlerFunc {
	target, err := url.Parse(c.pageOf(node))
	check(c.t, err)
	// Rewrite adds no X-Forwarded-For, with which the server would require an invite.
	server := &httputil.ReverseProxy{ErrorLog: log.New(io.Discard, "", 0), Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.Host = r.In.Host
	}}
	return server.ServeHTTP
}

func startFileProxy(t *testing.T, c *cluster) *fileProxy {
	server := c.filesOf(1)
	f := &fileProxy{server: server}
	f.answer(server.ServeHTTP)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasPrefix(r.URL.Path, "/api/"):
			server.ServeHTTP(w, r)
			return
		case r.Header.Get("Sec-Fetch-Mode") == "navigate":
			f.loads.Add(1)
		case r.URL.Path == "/":
			f.asked.Add(1)
		}
		(*f.files.Load())(w, r)
	}))
	t.Cleanup(func() { front.CloseClientConnections(); front.Close() })
	f.url = front.URL
	return f
}

func (f *fileProxy) answer(files http.HandlerFunc) { f.files.Store(&files) }

// edited answers as the server does, with a changed body.
func (f *fileProxy) edited(edit func([]byte) []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Accept-Encoding")
		r.Header.Del("If-None-Match")
		got := httptest.NewRecorder()
		f.server.ServeHTTP(got, r)
		for _, name := range []string{
			"Content-Type", "Content-Security-Policy", "Cache-Control", "X-Content-Type-Options",
		} {
			w.Header().Set(name, got.Header().Get(name))
		}
		w.WriteHeader(got.Code)
		_, _ = w.Write(edit(got.Body.Bytes()))
	}
}

// version answers as a server with another version does: the same files under other paths.
func (f *fileProxy) version(name string) http.HandlerFunc {
	ours := regexp.MustCompile(`data-version="(\w+)"`).FindStringSubmatch(f.index())[1]
	renamed := f.edited(func(body []byte) []byte {
		return bytes.ReplaceAll(body, []byte(ours), []byte(name))
	})
	return func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/v/") && !strings.HasPrefix(r.URL.Path, "/v/"+name+"/") {
			http.NotFound(w, r)
			return
		}
		r.URL.Path = strings.Replace(r.URL.Path, name, ours, 1)
		renamed(w, r)
	}
}

func (f *fileProxy) index() string {
	got := httptest.NewRecorder()
	f.server.ServeHTTP(got, httptest.NewRequest("GET", f.url+"/", nil))
	return got.Body.String()
}

// inTurns is a proxy that takes its servers in turns.
func inTurns(servers ...http.HandlerFunc) http.HandlerFunc {
	var n atomic.Int32
	return func(w http.ResponseWriter, r *http.Request) { servers[int(n.Add(1))%len(servers)](w, r) }
}

func badGateway(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }
func hang(_ http.ResponseWriter, r *http.Request)       { <-r.Context().Done() }

// ignoreErrors is a script for a page that is meant to throw.
const ignoreErrors = `addEventListener('error', (event) => event.preventDefault());`

// quickRetries is a script that takes out the short pauses between the page's attempts to load.
const quickRetries = `const later = setTimeout; window.setTimeout = (f, ms, ...rest) => later(f, f.name === 'retry' && ms <= 8000 ? 0 : ms, ...rest);`

// openWith runs a script before the page's own, and does not wait for the page to load.
func openWith(t *testing.T, url, script string) *tab {
	p := open(t, "about:blank")
	devtools(p, page.AddScriptToEvaluateOnNewDocument, `{"source":%q}`, script)
	devtools(p, page.Navigate, `{"url":%q}`, url)
	return p
}

// reloadAndWait returns when the document is a new one.
func (p *tab) reloadAndWait() {
	p.t.Helper()
	value[bool](p, "window.before = true, setTimeout(() => location.reload()), true")
	p.until("!window.before")
}

func (p *tab) runsVersion(version string) {
	p.t.Helper()
	p.until("document.documentElement.dataset.version === $[0] && !document.getElementById('app').hidden", version)
}

// hasKept waits until a reload needs no server, and brings the version that the tab runs.
func (p *tab) hasKept() {
	p.t.Helper()
	p.until(`(await navigator.serviceWorker.getRegistration()).active.state === 'activated' && await caches.match('/icon.svg', {ignoreVary: true}) &&
		(await (await caches.match('/', {ignoreVary: true})).text()).includes('data-version="' + Start.version)`)
}

// wakeUp makes a tab look for a new version now, as it does when the user comes back to it after an hour.
const wakeUp = `((now) => {
	Date.now = () => now() + 3600000;
	document.dispatchEvent(new Event('visibilitychange'));
	return Date.now = now, true;
})(Date.now)`

// While a file fails, the page names it and does not reload. When the file is back, the page starts, with
// its address whole.
func TestFileFailsToLoad(t *testing.T) {
	tier.Nightly(t, "page")
	cluster := startCluster(t, 1)
	f := startFileProxy(t, cluster)
	half := f.edited(func(body []byte) []byte { return body[:len(body)/2] })
	for _, c := range []struct {
		file, says string
		fault      http.HandlerFunc
	}{
		{"main.js", "could not load main.js: the server returned error 502", badGateway},
		{"outbox.js", "could not load net/outbox.js", badGateway},
		{"page.css", "could not load page.css", half},
		{"shared.js", "could not load shared.js", func(w http.ResponseWriter, r *http.Request) {
			f.edited(func(body []byte) []byte { return body })(wrongType{w}, r)
		}},
		{"page.css", "still waiting for page.css", hang},
		{"join", "waiting for the rest", f.edited(func(body []byte) []byte {
			return body[:bytes.Index(body, []byte(`<main id="app"`))]
		})},
	} {
		t.Run(c.says, func(t *testing.T) {
			if strings.Contains(c.says, "waiting") { // for eight seconds
				t.Parallel()
			}
			f := startFileProxy(t, cluster)
			f.answer(func(w http.ResponseWriter, r *http.Request) {
				if path.Base(r.URL.Path) == c.file {
					c.fault(w, r)
				} else {
					f.server.ServeHTTP(w, r)
				}
			})
			p := openWith(t, f.url+"/join#code", "")
			p.sees("#loading", c.says)
			if asked := f.asked.Load(); c.file == "main.js" {
				realnettest.Until(t, "two more attempts", func() bool { return f.asked.Load() >= asked+2 })
			}
			f.answer(f.server.ServeHTTP)
			p.sees("#signin", "You are invited")
			if n := f.loads.Load(); n != 2 {
				t.Errorf("the page was loaded %d times, want 2", n)
			}
		})
	}
}

type wrongType struct{ http.ResponseWriter }

func (w wrongType) WriteHeader(status int) {
	w.Header().Set("Content-Type", "text/html")
	w.ResponseWriter.WriteHeader(status)
}

// A browser that lacks or forbids something gets a sentence that names it.
func TestBrowserCannotRunThePage(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	const blocked = `Object.defineProperty(window, '%s', {configurable: true, get() { throw new DOMException('denied', 'SecurityError'); }});`
	for says, script := range map[string]string{
		"blocks cookies":       `Object.defineProperty(navigator, 'cookieEnabled', {value: false})`,
		"blocks local storage": ignoreErrors + fmt.Sprintf(blocked, "localStorage"),
		"blocks IndexedDB":     fmt.Sprintf(blocked, "indexedDB"),
		"too old":              `delete String.prototype.toWellFormed`,
	} {
		t.Run(says, func(t *testing.T) {
			p := openWith(t, c.url, script)
			p.sees("#loading", says)
			p.seesNo("#signin")
		})
	}
	t.Run("no JavaScript", func(t *testing.T) {
		p := open(t, "about:blank")
		devtools(p, emulation.SetScriptExecutionDisabled, `{"value":true}`)
		p.do(chromedp.Navigate(c.url))
		p.sees("#loading p", "JavaScript is turned off")
	})
	t.Run("no reload loop", func(t *testing.T) {
		p := openWith(t, c.url, ignoreErrors+quickRetries+"delete Element.prototype.before;")
		p.sees("#loading", "before is not a function. Reloading did not help")
	})
}

// With its files kept, the page opens under any of its addresses while they cannot be fetched. Without
// any server it says so.
func TestReloadNeedsNoFiles(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	f := startFileProxy(t, c)
	ada := open(t, f.url).signUp("ada")
	ada.say("hello")
	ada.shows("hello")
	ada.hasKept()
	for _, fault := range []http.HandlerFunc{badGateway, hang} {
		f.answer(fault)
		for _, address := range []string{"/join#code", "/?from=mail#/to/ada"} {
			ada.do(chromedp.Navigate(f.url + address))
			ada.sees("#account", "ada")
		}
	}
	ada.until("(await (await caches.open('page')).keys()).every((r) => !r.url.includes('/api'))")
	ada.canResume("#general")
	c.Interrupt()
	ada.reloadAndWait()
	ada.sees("#rooms", "general")
}

// A worker that the browser stops or replaces may drop a request. The page then starts from the kept files after all,
// without a server. If a kept file is damaged, the page stops reloading and waits for the server.
func TestKeptFileFailsToLoad(t *testing.T) {
	tier.Nightly(t, "page")
	f := startFileProxy(t, startCluster(t, 1))
	f.answer(f.workerWith(`let drops = 1;
		addEventListener('fetch', (e) => e.request.destination && e.request.url.endsWith('/main.js') && drops-- > 0 && e.respondWith(Response.error()));`))
	p := openWith(t, f.url, quickRetries)
	p.hasKept()
	f.answer(badGateway)
	p.reloadAndWait()
	p.sees("#signin", "Create your account")

	p.is(`!await (await caches.open('page')).put(document.querySelector('[src$="/main.js"]').src, new Response('damaged'))`)
	devtools(p, network.ClearBrowserCache, "{}")
	p.reloadAndWait()
	p.sees("#loading", "error 502")
	f.answer(f.server.ServeHTTP)
	p.sees("#signin", "Create your account")
	p.hasKept()
}

// The files are kept although the last one arrives after the time limit of the first has passed, as on a slow line.
func TestPageIsKeptOnSlowLine(t *testing.T) {
	tier.Nightly(t, "page")
	f := startFileProxy(t, startCluster(t, 1))
	var asked atomic.Int32
	f.answer(func(w http.ResponseWriter, r *http.Request) {
		if path.Base(r.URL.Path) == "picker.js" && asked.Add(1) == 1 {
			f.asked.Store(1) // a start that stalls on a busy machine also requests index.html, which is not a check
			hang(w, r)
		} else {
			f.server.ServeHTTP(w, r)
		}
	})
	open(t, f.url).hasKept()
	if n := f.asked.Load(); n != 1 {
		t.Errorf("the page was kept at check %d, want the first", n)
	}
}

// A tab keeps its version while a proxy answers with two. It takes the new one when nothing is open, with its draft,
// and does not go back when the proxy does. A reload by the user does.
func TestTabTakesNewVersion(t *testing.T) {
	tier.Nightly(t, "page")
	for name, script := range map[string]string{
		"worker": "", "no worker": "delete Navigator.prototype.serviceWorker;",
	} {
		t.Run(name, func(t *testing.T) {
			f := startFileProxy(t, startCluster(t, 1))
			first := f.version("first")
			second := f.version("second")
			f.answer(first)
			ada := openWith(t, f.url, script+"Object.defineProperty(document, 'hidden', {get: () => window.away})").
				signUp("ada")
			ada.write("textarea", "a draft")
			stays := func(version string, answers int32) {
				t.Helper()
				want := f.asked.Load() + answers
				realnettest.Until(t, "checks", func() bool {
					return value[bool](ada, "window.away = true, "+wakeUp) && f.asked.Load() > want
				})
				ada.runsVersion(version)
			}
			// Downloads have turns of their own. If they took all those of the first version, the tab
			// would be right to leave it.
			index := inTurns(first, second, second)
			files := inTurns(first, second, second)
			f.answer(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/" {
					index(w, r)
				} else {
					files(w, r)
				}
			})
			stays("first", 30)

			ada.click("Settings")
			ada.sees("dialog button", "Sign out")
			f.answer(second)
			stays("first", 30)
			ada.click("Close")
			ada.until(wakeUp + ", document.documentElement.dataset.version === 'second'")
			ada.until("all('textarea')[0].value === 'a draft'")

			f.answer(first)
			stays("second", 30)
			ada.reloadAndWait()
			ada.runsVersion("first")
			ada.until("all('textarea')[0].value === 'a draft'")
		})
	}
}

// A tab takes no new version while it shows the answer of the company's provider, which a reload would lose.
func TestTabKeepsVersionAtProvidersAnswer(t *testing.T) {
	tier.Nightly(t, "page")
	f := startFileProxy(t, startCluster(t, 1))
	f.answer(f.version("first"))
	p := openWith(t, f.url+"/signin?state=unknown&code=unknown", "")
	p.sees("#signin", "did not start here")
	f.answer(f.version("second"))
	want := f.asked.Load() + 30 // more than two checks
	realnettest.Until(t, "checks", func() bool { return value[bool](p, wakeUp) && f.asked.Load() > want })
	p.is("Start.version === 'first'")
	p.until("history.replaceState(null, '', '/'), " + wakeUp + ", Start.version === 'second'")
}

// A tab that is shown again soon does not ask for the version. One that has connected anew asks when its timer ends,
// and not at once.
func TestTabAsksForVersionAfterReconnect(t *testing.T) {
	tier.Nightly(t, "page")
	f := startFileProxy(t, startCluster(t, 1))
	f.answer(f.version("first"))
	ada := openWith(t, f.url, `const later = setTimeout, request = navigator.locks.request.bind(navigator.locks), Socket = WebSocket;
		window.setTimeout = (f, ...rest) => f.name === 'checkDue' ? (window.due = f, -1) : later(f, ...rest);
		window.checks = 0;
		navigator.locks.request = (name, ...rest) => (checks += name === 'update', request(name, ...rest));
		window.WebSocket = class extends Socket { constructor(url) { super(url); window.socket = this; } };
		Object.defineProperty(document, 'hidden', {get: () => window.away})`).signUp("ada")
	const checked = "checks === $[0] && !(await navigator.locks.query()).held.some((lock) => lock.name === 'update')"
	ada.until(checked+" && window.due", 1)
	ada.is("due(), !(window.due = null)")
	ada.until(checked, 2)

	f.answer(f.version("second"))
	ada.is("window.old = socket, !socket.close()")
	ada.until("socket !== old && socket.readyState === WebSocket.OPEN && window.due")
	ada.is("document.dispatchEvent(new Event('visibilitychange')), await new Promise((done) => setTimeout(done)), "+
		checked, 2)
	ada.is("window.away = true, !due()")
	ada.runsVersion("second")
}

// A tab gets the files that it loads on demand although most answers come from servers of another version.
func TestFilesOnDemandMeetTwoVersions(t *testing.T) {
	tier.Nightly(t, "page")
	f := startFileProxy(t, startCluster(t, 1))
	first := f.version("first")
	second := f.version("second")
	var asked atomic.Int32
	f.answer(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/parts/directory/directory.js") && asked.Add(1) < 20 {
			second(w, r)
			return
		}
		first(w, r)
	})
	ada := openWith(t, f.url, "delete Navigator.prototype.serviceWorker;").signUp("ada")
	ada.click("Details")
	ada.sees(".check", "Mute")
}

// A first visit during a rolling upgrade ends with all files of one version.
func TestFirstVisitMeetsTwoVersions(t *testing.T) {
	tier.Nightly(t, "page")
	f := startFileProxy(t, startCluster(t, 1))
	f.answer(inTurns(f.version("first"), f.version("second")))
	ada := openWith(t, f.url, quickRetries).signUp("ada")
	ada.until(`performance.getEntriesByType('resource').filter((e) => e.name.includes('/v/') && e.initiatorType !== 'fetch')
		.every((e) => e.name.includes(document.documentElement.dataset.version))`)
}

// The page asks for lasting storage when the user has sent a text, and only once.
func TestStoragePersists(t *testing.T) {
	tier.Nightly(t, "page")
	ada := openWith(t, startCluster(t, 1).url,
		"window.asked = 0; navigator.storage.persist = async () => !++window.asked;").signUp("ada")
	ada.until("await (await importFile('chat/on_demand.js')).writing(), window.asked === 0")
	ada.say("one")
	ada.until("window.asked === 1")
	ada.say("two")
	ada.shows("one", "two")
	ada.until("window.asked === 1")
}
