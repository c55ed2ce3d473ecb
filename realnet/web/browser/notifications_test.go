//go:build slow || nightly

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/chromedp/cdproto/page"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// fakePush stands in for a browser's permission, its PushManager and its notifications, so nothing reaches a real push
// service. All tabs share its state. It is a phone's: only the worker's registration shows notifications. %q is the URL
// of the push service.
const fakePush = `{
	const subscription = () => {
		const held = JSON.parse(localStorage.subscription ?? 'null');
		return held && { endpoint: held.endpoint, options: { applicationServerKey: new Uint8Array(held.key).buffer },
			getKey: (name) => new Uint8Array(held[name]).buffer, unsubscribe: async () => delete localStorage.subscription };
	};
	PushManager.prototype.getSubscription = async () => subscription();
	PushManager.prototype.subscribe = async ({ applicationServerKey }) => {
		localStorage.permission = 'granted';
		if (localStorage.hangs) return new Promise(() => { isLate = true; });
		const { publicKey } = await crypto.subtle.generateKey({ name: 'ECDH', namedCurve: 'P-256' }, true, ['deriveBits']);
		const p256dh = [...new Uint8Array(await crypto.subtle.exportKey('raw', publicKey))];
		localStorage.subscription ??= JSON.stringify({ endpoint: %q + '/' + (localStorage.made = Number(localStorage.made ?? 0) + 1),
			key: [...applicationServerKey], p256dh, auth: Array(16).fill(7) });
		return subscription();
	};
	window.Notification = class {
		static get permission() { return localStorage.permission ?? 'default'; }
		static async requestPermission() { return localStorage.permission = 'granted'; }
		constructor() { throw new TypeError('Illegal constructor'); }
	};
	window.shown = [];
	window.onScreen = new Set();
	ServiceWorkerRegistration.prototype.getNotifications = async () => [...onScreen];
	ServiceWorkerRegistration.prototype.showNotification = async (title, options) => {
		shown.push(title + ': ' + options.body);
		onScreen.add({ ...options, close() { onScreen.delete(this); } });
	};
	const later = setTimeout;
	let isLate = false; // the next timer is the one that bounds the wait
	window.setTimeout = (f, ms, ...rest) => [later(f, isLate ? 0 : ms, ...rest), isLate = false][0];
}`

const (
	// askCluster is what the cluster has for the account and the device.
	askCluster = "(await (await import('/net/connection.js')).askNow({ showNotify: {} })).notify"
	hasLevels  = askCluster + ".levels.length === $[0]"
	// isSubscribed says that the cluster, the browser and the page agree on the subscription with the given number.
	isSubscribed = `((endpoint) => endpoint.endsWith('/' + $[0]) && [localStorage.subscription, localStorage['web push']]
		.every((text) => JSON.parse(text).endpoint === endpoint))(` + askCluster + ".endpoint)"
)

// pushService answers every request with one status.
type pushService struct {
	url      string
	status   atomic.Int32
	requests atomic.Int32
}

func startPushService(t *testing.T) *pushService {
	s := &pushService{}
	s.status.Store(http.StatusCreated)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(int(s.status.Load()))
		s.requests.Add(1)
	}))
	t.Cleanup(server.Close)
	s.url = server.URL
	return s
}

// withFakePush loads the page in an empty tab.
func (p *tab) withFakePush(url string, s *pushService) *tab {
	devtools(p, page.AddScriptToEvaluateOnNewDocument, `{"source":%q}`, fmt.Sprintf(fakePush, s.url))
	check(p.t, p.window.navigate(url))
	return p
}

// A device subscribes from the offer, and says what fails. Its tabs replace a lost subscription once. It notifies by
// itself only while it has no Web Push, and signing out ends the subscription.
func TestSubscribing(t *testing.T) {
	tier.Slow(t)
	c := startCluster(t, 1)
	service := startPushService(t)
	c.give(chat.Set{Name: "push-delay", Value: "1s"})
	bob := c.person(chat.Signup{Name: "bob"})
	ada := open(t, "about:blank").withFakePush(c.url, service).signUp("ada")
	ada.until("await (await import('/chat/on_demand.js')).notifying()")
	ada.seesNo(".offer")
	ada.say("hello")
	ada.sees(".offer", "Get notified")
	ada.lookIfAsked("offer")
	ada.click("Turn on notifications")
	ada.click("Why?")
	ada.sees(".why", "push-hosts")
	ada.lookIfAsked("notifications-refused")
	ada.click("Turn off")
	ada.until("!localStorage.subscription")
	c.give(chat.Set{Name: "push-hosts", Value: service.url})
	ada.click("Turn on")
	ada.sees("#notify-test", "Test notification sent")
	ada.sees("#notify-device p", "even when Parley is closed")
	ada.until(isSubscribed, 2)
	ada.lookIfAsked("notifications")

	bob.say("ada", "pushed")
	realnettest.Until(t, "a push", func() bool { return service.requests.Load() >= 2 })
	service.status.Store(http.StatusInternalServerError)
	ada.click("Send a test")
	ada.sees(".why", "500")
	ada.lookIfAsked("notifications-unreached")

	second := ada.another("about:blank").withFakePush(c.url, service)
	second.sees("#title", "#general")
	second.until("await (await import('/chat/on_demand.js')).notifying()")
	service.status.Store(http.StatusGone)
	ada.click("Send a test")
	ada.sees(".error", "Send the test again")
	ada.until(isSubscribed, 3)
	service.status.Store(http.StatusCreated)
	second.until(isSubscribed, 3)
	second.until("localStorage.subscription = JSON.stringify({ ...JSON.parse(localStorage.subscription), key: [4] })")
	second.reloadAnew()
	ada.until(isSubscribed, 4)
	// as the cluster does when a message finds it gone
	ada.until("await (await import('/net/sender.js')).run({ unsubscribe: {} })")
	ada.until(isSubscribed, 5)

	c.give(chat.Set{Name: "push", Value: "off"})
	ada.sees("#notify-device", "turned off for this team")
	bob.say("ada", "by the page")
	ada.until("shown.join() === 'bob: by the page'")
	c.give(chat.Set{Name: "push", Value: "on"})
	ada.sees("#notify-device", "even when Parley is closed")
	ada.until(isSubscribed, 5)

	ada.click("Only while Parley is open")
	ada.until("!localStorage.subscription && !" + askCluster + ".endpoint")
	ada.sees("#notify-device p", "only while Parley is open")
	ada.click("Even when Parley is closed")
	ada.until(isSubscribed, 6)
	ada.clicks("Close", "Settings", "Sign out")
	ada.sees("#signin", "Sign in")
	ada.until("!localStorage.subscription && localStorage.made === '6'")
}

// Where subscribing never ends, the page notifies by itself. It follows the account's settings, which take over the
// browser's own choices.
func TestSettingsOfNotifications(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	service := startPushService(t)
	c.give(chat.Set{Name: "push-hosts", Value: service.url})
	bob := c.person(chat.Signup{Name: "bob"})
	ada := open(t, "about:blank").withFakePush(c.url, service)
	ada.sees("#signin", "Create")
	ada.until("await navigator.serviceWorker.ready, localStorage.subscription = JSON.stringify({ endpoint: 'left by a lost cookie', key: [] })")
	ada.reloadAndWait()
	ada.until("!localStorage.subscription")
	ada.signUp("ada")
	general := bob.say("#general", "hello").Conversation
	bob.createRoom("#ops", "ada")
	ops := bob.say("#ops", "hello").Conversation
	ada.clicks("Details", "All messages")
	ada.lookIfAsked("details-alerts")
	ada.click("Close")
	ada.until(hasLevels, 1)
	ada.until("await import('/lib/state.js').then(({ store }) => $.map((id) => store('alerts ' + id, 'mute')))",
		general, ops)
	ada.until("localStorage.subscription = JSON.stringify({ endpoint: 'left by another account', key: [] })")
	ada.reloadAnew()
	ada.until("!localStorage.subscription")
	ada.until(askCluster+".levels.map((l) => l.level).join() === $[0]", "NOTIFY_LEVEL_EVERYTHING,NOTIFY_LEVEL_NOTHING")
	ada.until("!Object.keys(localStorage).some((key) => key.includes('/alerts ')) && texts('#rooms small').join() === 'muted'")

	ada.clicks("Settings", "Notifications")
	ada.until("localStorage.hangs = true")
	ada.click("Turn on")
	ada.sees("#notify-device", "only while Parley is open")
	ada.sees("#notify-device", "cannot reach its push service")
	ada.clicks("Hide message previews", "Pause notifications during set hours")
	ada.sees("#notify-quiet", "Quiet hours are from 10:00")
	ada.click("Until I resume")
	ada.sees("#notify-pause", "Paused until you resume")
	ada.look("notifications-paused")
	ada.click("Close")
	ada.sees("#paused", "until you resume")
	ada.lookIfAsked("paused")
	bob.say("#ops", "@ada muted")
	bob.say("ada", "one")
	bob.say("ada", "two")
	ada.sees("#people .badge", "2")

	// Quiet hours around the present moment go on holding back what the pause did.
	ada.click("Notifications paused")
	ada.sees("#notify-quiet", "From")
	minutes := value[[]int](ada, `all('[type=time]').map((input, i) => {
		const date = new Date(Date.now() + (i ? 2 : -2) * 3600000);
		input.value = date.toTimeString().slice(0, 5);
		return date.getHours() * 60 + date.getMinutes();
	})`)
	ada.clicks("Save", "Resume")
	ada.until("(({ quietFrom, quietTo }) => [quietFrom, quietTo].join() === $[0].join())("+askCluster+".settings)",
		minutes)
	ada.sees("#notify-quiet", "Quiet hours are active now")
	bob.say("ada", "three")
	ada.until("document.querySelector('#people .badge').textContent === '3' && shown.length === 0")
	ada.clicks("Pause notifications during set hours", "Close")
	ada.until("shown.join() === '3 new messages from bob: bob: New message' && onScreen.size === 1")
	ada.seesNo("#paused")
	ada.openConversation("bob")
	ada.until("onScreen.size === 0")

	// The page has used up its own attempts, so only the click subscribes.
	ada.until(`await navigator.locks.request('web push', () => (delete localStorage.hangs,
		localStorage['web push'] = JSON.stringify({ ...JSON.parse(localStorage['web push']), repairs: Array(3).fill(Date.now()) })))`)
	ada.clicks("Settings", "Notifications", "Try again")
	ada.until(isSubscribed, 1)
}

// On a phone a thread covers its conversation. A mention that is read there is not pushed, whether or not one follows
// the thread. Cluster shows what a push service has answered.
func TestReadingAThreadStopsItsPush(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	service := startPushService(t)
	c.give(chat.Set{Name: "push-delay", Value: "1h"})
	c.give(chat.Set{Name: "push-hosts", Value: service.url})
	bob := c.person(chat.Signup{Name: "bob"})
	ada := open(t, "about:blank").withFakePush(c.url, service).signUp("ada")
	c.makeAdmin("ada")
	ada.clicks("Settings", "Notifications", "Turn on")
	ada.sees("#notify-test", "Test notification sent")
	ada.click("Close")
	bob.createRoom("#ops", "ada")
	ada.openConversation("#ops")
	check(t, ada.window.resize(360, 760))
	waiting := func(n int) {
		t.Helper()
		ada.until(
			"(await (await import('/net/connection.js')).request('GET', '/api/cluster')).web_push.waiting === $[0]", n,
		)
	}
	for _, mention := range []string{"@channel", "@ada"} {
		root := bob.say("#general", "a question")
		bob.reply("#general", root, mention+" please")
		waiting(1)
		ada.until("location.hash = `#/c/${$[0]}/t/${$[1]}`", root.Conversation, root.Seq)
		ada.sees("#thread .body", mention)
		waiting(0)
	}
	service.status.Store(http.StatusInternalServerError)
	ada.until("(await (await import('/net/connection.js')).call({ tryNotify: {} })).code === 'E_PUSH_FAILED'")
	ada.until("dispatchEvent(new Event('focus')), !document.getElementById('administration').hidden && (location.hash = '#/admin/cluster')")
	ada.sees(".entries li", "answered 500")
	ada.until("all('.entries li').find((e) => e.textContent.includes('answered 500')).scrollIntoView(), true")
	ada.lookIfAsked("cluster-push")
}
