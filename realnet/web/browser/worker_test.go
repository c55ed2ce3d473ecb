//go:build slow || nightly

package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/serviceworker"
	"github.com/chromedp/chromedp"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// desktop goes before worker.js. It stands for the system's notifications and windows, which a headless browser lacks,
// and answers the requests of askWorker. The worker's time-outs never end, or at once after the request {hurry: true}.
const desktop = `const desktop = { shown: [], log: [], opened: [], badge: null, focused: 0, hurry: false };
registration.showNotification = async (title, options) => {
	desktop.shown = [...desktop.shown.filter((n) => n.tag !== options.tag), { title, ...options }];
	desktop.log.push(options.body + (options.renotify && !options.silent ? '!' : ''));
};
registration.getNotifications = async ({ tag }) => desktop.shown.filter((n) => n.tag === tag);
navigator.setAppBadge = async (count) => { desktop.badge = count; };
clients.openWindow = async (url) => { desktop.opened.push(url); };
WindowClient.prototype.focus = async () => { desktop.focused++; };
PushManager.prototype.subscribe = async (options) => { desktop.subscribed = options; };
const later = setTimeout;
self.setTimeout = (f) => desktop.hurry && later(f);
addEventListener('message', (event) => event.waitUntil((async ({ tap, fire, ...changes }) => {
	Object.assign(desktop, changes);
	const notification = desktop.shown.find((n) => n.tag === tap);
	const close = () => { desktop.shown = desktop.shown.filter((n) => n !== notification); };
	let work;
	const waitUntil = (promise) => { work = promise; };
	if (tap) dispatchEvent(Object.assign(new Event('notificationclick'), { notification: { ...notification, close }, waitUntil }));
	if (fire) dispatchEvent(Object.assign(new Event('pushsubscriptionchange'), { ...fire, waitUntil }));
	if (!desktop.hurry) await work;
	event.ports[0].postMessage(desktop);
})(event.data)));
`

// askWorker is an expression for the state of desktop after a request.
func askWorker(request string) string {
	return `(await navigator.serviceWorker.ready.then(({ active }) => new Promise((resolve) => {
		const { port1, port2 } = new MessageChannel();
		port1.onmessage = ({ data }) => resolve(data);
		active.postMessage(` + request + `, [port2]);
	})))`
}

// pushedTab is the page of ada, to whose worker a test can push.
type pushedTab struct {
	*tab
	proxy        *fileProxy
	files        http.HandlerFunc // with desktop
	uid          int
	registration serviceworker.RegistrationID
}

// workerWith answers as the server does, but puts a script before the worker.
func (f *fileProxy) workerWith(script string) http.HandlerFunc {
	worker := f.edited(func(body []byte) []byte { return append([]byte(script), body...) })
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/worker.js" {
			worker(w, r)
		} else {
			f.server.ServeHTTP(w, r)
		}
	}
}

func openPushed(t *testing.T, c *cluster) *pushedTab {
	f := startFileProxy(t, c)
	p := &pushedTab{proxy: f, files: f.workerWith(desktop)}
	f.answer(p.files)
	p.tab = openWith(t, f.url, "navigator.setAppBadge = async (count) => { window.badge = count; };").signUp("ada")
	p.hasKept()
	p.uid = value[int](p.tab, "(await import('/lib/state.js')).state.me.uid")
	var id atomic.Pointer[serviceworker.RegistrationID]
	check(t, chromedp.Listen(p.ctx, func(event any) {
		if e, ok := event.(*serviceworker.EventWorkerRegistrationUpdated); ok && len(e.Registrations) > 0 {
			id.Store(&e.Registrations[0].RegistrationID)
		}
	}))
	devtools(p.tab, serviceworker.Enable, `{}`)
	realnettest.Until(t, "the worker's registration", func() bool { return id.Load() != nil })
	p.registration = *id.Load()
	return p
}

// deliver returns when the worker has shown something, and checks its text. "!" at the end stands for a sound.
func (p *pushedTab) deliver(payload, want string) {
	p.t.Helper()
	value[any](p.tab, askWorker("{log: []}"))
	data, _ := json.Marshal(payload)
	devtools(p.tab, serviceworker.DeliverPushMessage, `{"origin":%q,"registrationId":%q,"data":%s}`,
		p.proxy.url, p.registration, data)
	p.until(askWorker("{}") + ".log.length > 0")
	if got := value[string](p.tab, askWorker("{}")+".log.join()"); got != want {
		p.t.Fatalf("%s shows %q, want %q", payload, got, want)
	}
}

// pushOf is a payload as servers send it, but from another origin. Its date and its badge are seq.
func pushOf(account int, conversation, seq uint64, body string) string {
	return fmt.Sprintf(`{"web_push":8030,"app_badge":%[3]d,"notification":{"title":"Bob","body":%[4]q,"tag":"c%[2]d","timestamp":%[3]d,
		"navigate":"https://elsewhere.example.test/?account=%[1]d#/c/%[2]d/%[3]d","data":{"account":%[1]d,"conversation":%[2]d,"seq":%[3]d,"root":0}}}`,
		account, conversation, seq, body)
}

// Every push shows something, also while the server is silent. Only news makes a sound, replaces a text,
// and sets the badge.
func TestWorkerShowsEveryPush(t *testing.T) {
	tier.Nightly(t, "page")
	p := openPushed(t, startCluster(t, 1))
	p.deliver(pushOf(p.uid, 1, 1, "one"), "one!")
	p.deliver(pushOf(p.uid, 1, 3, "three"), "three!")
	p.deliver(pushOf(p.uid, 1, 3, "three"), "three")
	p.deliver(pushOf(p.uid, 1, 2, "two"), "three")
	p.until(`(({ shown: [n, more], badge }) => !more && badge === 3 && n.title === 'Bob' &&
		[n.icon, n.badge].every((url) => url.startsWith('data:image/png;base64,iVBOR')))` + askWorker("{}"))
	value[any](p.tab, askWorker("{shown: []}")) // the user dismisses it
	p.deliver(pushOf(p.uid, 1, 3, "three"), "three")
	dated := func(payload string, time int) string {
		return regexp.MustCompile(`"timestamp":\d+`).ReplaceAllString(payload, fmt.Sprint(`"timestamp":`, time))
	}
	p.deliver(dated(pushOf(p.uid, 1, 4, "from a slow clock"), 2), "from a slow clock!")
	p.deliver(dated(pushOf(p.uid, 1, 1, "after a restore"), 3), "after a restore!")
	p.deliver(pushOf(p.uid+1, 1, 2, "of another account"), "of another account!")
	p.deliver(pushOf(p.uid, 2, 1, "elsewhere"), "elsewhere!")
	for range 2 {
		p.deliver(`{"web_push":8030,"notification":{"title":"Parley","body":"a test","tag":"test","timestamp":5}}`,
			"a test!")
	}
	for _, payload := range []string{"", "{", "null", `{"notification":{"title":7}}`} {
		p.deliver(payload, "Open Parley to see what is new.!")
	}
	p.until(askWorker("{}") + ".badge === 1")

	p.proxy.answer(hang)
	devtools(p.tab, network.ClearBrowserCache, `{}`)
	value[any](p.tab, askWorker("{hurry: true}"))
	p.deliver(pushOf(p.uid, 1, 4, "four"), "four!")
	p.until(`!` + askWorker("{}") + ".shown.at(-1).icon")
}

// A tap opens its message: in an open tab without a reload, or else in a new window. It does so only
// here, and only for its account.
func TestTapOpensItsMessage(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	p := openPushed(t, c)
	m := c.person(chat.Signup{Name: "bob"}).say("ada", "hello")
	mine := pushOf(p.uid, uint64(m.Conversation), uint64(m.Seq), "hello")
	others := pushOf(p.uid+1, uint64(m.Conversation), uint64(m.Seq), "hello")
	link := fmt.Sprintf("#/c/%d/%d", m.Conversation, m.Seq)
	tap := askWorker(fmt.Sprintf("{tap: 'c%d'}", m.Conversation))
	refused := func() {
		t.Helper()
		p.sees("#toast", "for a different account")
		p.sees("#title", "#general")
		p.until("!location.search && location.hash !== $[0]", link)
	}

	p.click("Settings")
	p.until("window.isOld = true, document.querySelector('dialog[open]')")
	p.deliver(others, "hello!")
	value[any](p.tab, tap)
	p.until("document.getElementById('toast').textContent.includes('for a different account') && location.hash !== $[0]",
		link)
	p.deliver(mine, "hello!")
	value[any](p.tab, tap)
	p.shows("hello")
	p.until("(({ shown, focused, opened }) => !shown.length && focused === 2 && !opened.length)"+askWorker("{}")+
		" && window.isOld && location.hash === $[0]", link)
	p.openConversation("#general")

	// A tab that shows a file is no page.
	for _, payload := range []string{others, mine} {
		p.do(chromedp.Navigate(p.proxy.url + "/readyz"))
		p.deliver(payload, "hello")
		opened := value[string](p.tab, tap+".opened.at(-1)")
		if !strings.HasPrefix(opened, p.proxy.url+"/?") {
			t.Fatalf("the tap opens %q", opened)
		}
		p.do(chromedp.Navigate(opened))
		if payload == others {
			refused()
		}
	}
	p.shows("hello")
	p.until("!location.search && location.hash === $[0]", link)

	// A page that does not answer, as one of an older version, is loaded anew.
	p.openConversation("#general")
	p.deliver(mine, "hello")
	value[bool](p.tab, "window.isOld = true, MessagePort.prototype.postMessage = () => {}, true")
	value[any](p.tab, askWorker("{hurry: true}"))
	_, _ = evaluate[any](p.tab, tap) // the page may go before the answer comes
	p.until(hasReloaded+" && !location.search && location.hash === $[0]", link)
}

// The open page counts on its icon. Signing out clears that, and what the worker has noted.
func TestBadgeFollowsThePage(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	p := openPushed(t, c)
	bob := c.person(chat.Signup{Name: "bob"})
	bob.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#ops"}})
	bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{Name: "#ops"}, User: "ada"})
	bob.say("#ops", "for nobody")
	bob.say("#ops", "@ada look")
	bob.fill("ada", 2)
	p.sees("#people .badge", "2")
	p.until("window.badge === 3")
	p.deliver(pushOf(p.uid, 1, 1, "one"), "one!")
	p.until("await caches.has('notified')")
	p.click("Settings")
	p.click("Sign out")
	p.sees("#signin", "Sign in")
	p.until("window.badge === 0 && !await caches.has('notified')")
}

// An open tab fetches a newer worker. A subscription that the browser ends is renewed. A proxy's own page ends none.
func TestWorkerIsKeptUpToDate(t *testing.T) {
	tier.Nightly(t, "page")
	p := openPushed(t, startCluster(t, 1))
	p.proxy.answer(p.proxy.workerWith(desktop + "// a later version\n"))
	p.until(wakeUp + ", (await navigator.serviceWorker.ready).waiting")

	const change = "{fire: {oldSubscription: {options: 'the old key'}}}"
	value[bool](p.tab,
		"navigator.serviceWorker.onmessage = ({ data }) => { window.told = data.subscriptionChanged; }, true")
	if got := value[string](p.tab, askWorker(change)+".subscribed"); got != "the old key" {
		t.Errorf("the worker subscribes with %q", got)
	}
	p.until("window.told")
	p.do(chromedp.Navigate(p.proxy.url + "/readyz"))
	p.until(askWorker(change) + ".shown.some((n) => n.body.includes('keep receiving notifications'))")

	p.proxy.answer(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "<html><body>Sign in at the proxy</body></html>")
	})
	devtools(p.tab, page.AddScriptToEvaluateOnNewDocument,
		`{"source":"Object.defineProperty(Notification, 'permission', {value: 'granted'})"}`)
	p.do(chromedp.Navigate(p.proxy.url))
	p.sees("body", "Sign in at the proxy")
	if !value[bool](p.tab, "Boolean(await navigator.serviceWorker.getRegistration())") {
		t.Error("the worker is gone, and its subscription with it")
	}
}

// A new worker leaves a busy tab alone, so a reload works at any moment, also without a server. It takes over when the
// last tab has gone.
func TestWorkerChangesAfterTheLastTab(t *testing.T) {
	tier.Nightly(t, "page")
	const waiting = "(await navigator.serviceWorker.ready).waiting"
	f := startFileProxy(t, startCluster(t, 1))
	p := open(t, f.url)
	p.hasKept()
	f.answer(f.workerWith(desktop))
	p.is("window.requests = setInterval(() => fetch('/icon.svg').catch(() => {}), 8)")
	p.until(wakeUp + ", " + waiting)
	p.is("clearInterval(requests), true")
	for _, files := range []http.HandlerFunc{f.workerWith(desktop), badGateway} {
		f.answer(files)
		p.reloadAndWait()
		p.sees("#signin", "Create your account")
		p.is(waiting)
	}

	var changed atomic.Bool
	_ = chromedp.Listen(p.ctx, func(event any) {
		if e, ok := event.(*serviceworker.EventWorkerVersionUpdated); ok {
			for _, v := range e.Versions {
				if v.Status == "redundant" && v.RunningStatus == "stopped" {
					changed.Store(true)
				}
			}
		}
	})
	devtools(p, serviceworker.Enable, "{}")
	check(t, p.window.navigate("about:blank"))
	realnettest.Until(t, "the end of the older worker", changed.Load)
	check(t, p.window.navigate(f.url))
	p.sees("#signin", "Create your account")
	p.is("!" + waiting + " && " + askWorker("{}"))
}

// covered lists the texts and controls that reach into the insets $, which are top, right, bottom and left.
const covered = `all('h1, h2, button, textarea, input, #toast p, .typing').filter((e) => !e.closest('.scroller, .grid, .unseen')).filter((e) => {
	const { top, right, bottom, left } = e.getBoundingClientRect(), box = e.closest('#signin, .lists, dialog');
	const scrolls = box?.scrollHeight > box?.clientHeight;
	return right > innerWidth - $[1] || left < $[3] || (!scrolls && (top < $[0] || bottom > innerHeight - $[2]));
}).map((e) => e.outerHTML.slice(0, 80))`

// No text or control lies under a phone's notch or bars, upright or on its side.
func TestSafeAreas(t *testing.T) {
	tier.Nightly(t, "page")
	p := open(t, startCluster(t, 1).url)
	look := func(scene string) {
		t.Helper()
		for _, s := range []struct{ width, height, top, side, bottom int }{
			{360, 760, 48, 0, 34}, {760, 360, 0, 48, 21},
		} {
			p.do(chromedp.EmulateViewport(int64(s.width), int64(s.height)))
			devtools(p, emulation.SetSafeAreaInsetsOverride,
				`{"insets":{"top":%d,"right":%d,"bottom":%d,"left":%[2]d}}`, s.top, s.side, s.bottom)
			p.until("innerWidth === $[0] && getComputedStyle(document.body).paddingBottom === $[1] + 'px'",
				s.width, s.bottom)
			if found := value[[]string](p, covered, s.top, s.side, s.bottom, s.side); len(found) > 0 {
				t.Errorf("%s at %d pixels: %q", scene, s.width, found)
			}
			if *shots != "" {
				png, err := p.window.screenshot()
				check(t, err)
				check(t, os.MkdirAll(*shots, 0o755))
				check(t, os.WriteFile(filepath.Join(*shots, fmt.Sprintf("insets-%s-%d.png", scene, s.width)),
					png, 0o644))
			}
		}
	}
	p.sees("h1", "Create")
	look("signup")
	p.signUp("ada").until(
		"await (await import('/chat/on_demand.js')).notifying(), Object.defineProperty(Notification, 'permission', { value: 'default' })",
	)
	p.say("hello")
	p.shows("hello")
	p.sees(".offer", "Get notified")
	// it stays, however slow the machine is
	p.until("(await import('/lib/dom.js')).toast('A note.'), document.querySelector('#toast p').remove = () => {}")
	look("talk")
	p.until("document.getElementById('toast').replaceChildren(), true")
	p.until("document.getElementById('open-menu').click(), true")
	look("list")
	p.click("Settings")
	p.sees("dialog button", "Sign out")
	look("dialog")
	p.click("Close")
	p.until("document.getElementById('close-menu').click(), true")
	p.act("hello", "Add a reaction")
	p.sees(".picker h3", "")
	look("picker")
	p.click("Close")
	p.act("hello", "Reply in thread")
	p.sees("#thread .body", "hello")
	look("thread")
}
