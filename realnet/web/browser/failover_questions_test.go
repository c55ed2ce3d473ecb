//go:build unix && (slow || nightly)

package browser

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	cdpbrowser "github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// watchQuestions lets a test lose the page's server at a chosen question, which it names in window.trap:
//
//	question   the field of a call, or a route with "/api/" before it
//	mode       "during": that server says no more from then on. "answer": the same, but it has got the question.
//	           "between": new sockets stay silent until trap.release()
//	lost       the address of that server
//	sent       how often the question was asked
//	answered   another attempt has got an answer
//	complaints what the page has shown as an error
const watchQuestions = `((send, realFetch) => {
	window.trap = { complaints: [] };
	WebSocket.prototype.send = function (frame) {
		const mine = trap, asked = JSON.parse(frame).calls?.find((call) => call.id && mine.question in call);
		if (this.onclose) window.lastSocket = this; // not the socket that asks a standby
		if (mine.mode === 'between') return mine.held.push(() => this.send(frame));
		if (this.isLost) return;
		if (asked) mine.sent++;
		if (asked && mine.mode && !mine.lost) {
			Object.assign(this, { isLost: true, onmessage: null });
			mine.lost = new URL(this.url).origin.replace('ws', 'http');
			if (mine.mode === 'during') return;
		} else if (asked) this.addEventListener('message', ({ data }) =>
			mine.answered ||= JSON.parse(data).replies?.some((reply) => reply.id === asked.id && !reply.code));
		send.call(this, frame);
	};
	window.fetch = async (url, options) => {
		const mine = trap;
		if (!String(url).endsWith(mine.question)) return realFetch(url, options);
		if (mine.mode === 'during' && !mine.lost) {
			mine.lost = new URL(url).origin;
			return new Promise((_, reject) => options.signal.addEventListener('abort', reject));
		}
		const answer = await realFetch(url, options);
		mine.answered ||= answer.status !== 503;
		return answer;
	};
	new MutationObserver(() => trap.complaints.push(...[...document.querySelectorAll('.error, .problem, #toast, #banner')]
		.filter((e) => e.id !== 'banner' || e.textContent.includes('Not enough')).map((e) => e.textContent).filter(Boolean)))
		.observe(document.body, { childList: true, subtree: true });
	return true;
})(WebSocket.prototype.send, fetch)`

func (p *tab) setTrap(question, mode string) {
	p.t.Helper()
	p.isOnline(true)
	p.is(`window.trap = { question: $[0], mode: $[1], sent: 0, held: [], complaints: [],
		release() { this.mode = ''; this.held.forEach((send) => send()); return true; } }`, question, mode)
	if mode == "between" {
		p.until("lastSocket.onclose && (lastSocket.onclose() ?? true)") // on a busy machine it may have just closed
	}
}

// freezeTrapped stops the server that the trapped question was for, until thaw is called or the test ends.
func (c *cluster) freezeTrapped(p *tab) (thaw func()) {
	p.t.Helper()
	p.until("trap.lost")
	lost := value[string](p, "trap.lost")
	node := 1 + slices.Index([]string{c.pageOf(1), c.pageOf(2), c.pageOf(3)}, lost)
	if node == 0 {
		p.t.Fatalf("the page has asked %s, which is no server", lost)
	}
	check(p.t, syscall.Kill(c.pid(node), syscall.SIGSTOP))
	thaw = func() { _ = syscall.Kill(c.pid(node), syscall.SIGCONT) } // it may have ended
	p.t.Cleanup(thaw)
	return thaw
}

func (p *tab) hasNotComplained() {
	p.t.Helper()
	p.seesNo("[aria-busy]")
	if complaints := value[[]string](p, "[...new Set(trap.complaints)]"); len(complaints) > 0 {
		p.t.Errorf("%s: the page has shown %q", value[string](p, "trap.question"), complaints)
	}
}

// step opens an address, fills in and submits the search, runs a script, or clicks.
func (p *tab) step(step string) {
	p.t.Helper()
	words, isSearch := strings.CutPrefix(step, "search ")
	switch {
	case step[0] == '#':
		p.visit("%s", step)
	case isSearch:
		p.write("[name=words]", words)
		p.clickAmong("dialog form > button", "Search")
	case strings.Contains(step, "("):
		p.is("await import('/net/connection.js').then(({ askNow, request }) => void " + step + ") ?? true")
	default:
		p.click(step)
	}
}

// waysToAsk has, for each question of the page, the steps of a user of which the last one asks it, and what the answer
// then shows. A script stands in where the page asks by itself, or where it takes a provider or an authenticator.
var waysToAsk = map[string]struct {
	steps []string
	shows string
}{
	"history":            {[]string{"Jump to a date", "The beginning"}, "message 1"},
	"list":               {[]string{"askNow({ list: { limit: 1 } })"}, ""},
	"listAccounts":       {[]string{"#/admin/accounts"}, "Bob Berg"},
	"listActions":        {[]string{"#/admin/record"}, "Simultaneous devices"},
	"listAllRooms":       {[]string{"#/admin/rooms"}, "lunch"},
	"listBelongings":     {[]string{"#/admin/accounts", "Bob Berg", "Offboard"}, "lunch"},
	"listBlocked":        {[]string{"Settings", "Blocked people"}, "not blocked"},
	"listChoices":        {[]string{"askNow({ listChoices: {} })"}, ""},
	"listConversations":  {[]string{"#/to/%23lunch"}, "You are previewing"},
	"listDevices":        {[]string{"Settings", "Devices"}, "This device"},
	"listEmoji":          {[]string{"Settings", "Custom emoji"}, "No custom emoji yet"},
	"listErased":         {[]string{"#/admin/retention"}, ""},
	"listFactors":        {[]string{"Settings", "Sign-in methods"}, "Authenticator app"},
	"listHooks":          {[]string{"#/admin/webhooks"}, ""},
	"listInvites":        {[]string{"#/admin/invites"}, ""},
	"listMembers":        {[]string{"Details"}, "2 members"},
	"listMessages":       {[]string{"Mentions"}, "the invoice is a zebra"},
	"listPeople":         {[]string{"Directory"}, "Bob Berg"},
	"listSlashCommands":  {[]string{"askNow({ listSlashCommands: {} })"}, ""},
	"listPrivate":        {[]string{"askNow({ listPrivate: {} })"}, ""},
	"listMailFailures":   {[]string{"#/admin/email"}, "in the queue"},
	"listReports":        {[]string{"#/admin/reports"}, ""},
	"listRoomReminders":  {[]string{"Later"}, "New reminder"},
	"listRooms":          {[]string{"Find or create a room"}, "lunch"},
	"listScheduled":      {[]string{"Settings", "Edit profile"}, "Clear status after"},
	"listSettings":       {[]string{"#/admin/settings"}, ""},
	"listUserGroups":     {[]string{"Directory", "User groups"}, "0 user groups"},
	"previewErasure":     {[]string{"#/admin/rooms", "lunch", "Delete room"}, "Its name will become available"},
	"search":             {[]string{"Search or jump", "search invoice"}, "the invoice is a zebra"},
	"showEmail":          {[]string{"askNow({ showEmail: {} })"}, ""},
	"showNotify":         {[]string{"askNow({ showNotify: {} })"}, ""},
	"whoami":             {[]string{"Settings", "Sign-in methods"}, "Authenticator app"},
	"/api/session":       {[]string{"request('GET', '/api/session')"}, ""},
	"/api/cluster":       {[]string{"#/admin/cluster"}, "leader"},
	"/api/filters":       {[]string{"Search or jump", "search zebra from:bob"}, "the invoice is a zebra"},
	"/api/forgot":        {[]string{"request('POST', '/api/forgot', { name: 'ada' })"}, ""},
	"/api/link":          {[]string{"request('POST', '/api/link', { kind: 'join', hash: 'A'.repeat(43) + '=' })"}, ""},
	"/api/matches":       {[]string{"Search or jump", "search zebra"}, "the invoice is a zebra"},
	"/api/provider":      {[]string{"request('POST', '/api/provider', {})"}, ""},
	"/api/challenge":     {[]string{"request('POST', '/api/challenge')"}, ""},
	"/api/authenticator": {[]string{"request('POST', '/api/authenticator', { name: 'ada' })"}, ""},
}

// pageQuestions reads the lists by which the page's types allow it to ask: Answers has the queries, and
// Routes the HTTP requests.
func pageQuestions(t *testing.T) (questions []string) {
	for _, list := range []struct{ file, name, prefix string }{
		{"connection.js", "Answers", ""}, {"servers.js", "Routes", "/api/"},
	} {
		source, err := os.ReadFile("../page/net/" + list.file)
		check(t, err)
		_, typedef, _ := strings.Cut(string(source), "@typedef {object} "+list.name)
		typedef, _, _ = strings.Cut(typedef, "*/")
		for _, m := range regexp.MustCompile(`(?m)@property .* (\w+)$`).FindAllStringSubmatch(typedef, -1) {
			questions = append(questions, list.prefix+m[1])
		}
	}
	return questions
}

// A new question of the page needs a row in waysToAsk.
func TestEveryQuestionHasAWayToAsk(t *testing.T) {
	questions := pageQuestions(t)
	for _, question := range questions {
		if _, ok := waysToAsk[question]; !ok {
			t.Errorf("waysToAsk lacks %s", question)
		}
	}
	if len(questions) != len(waysToAsk) {
		t.Errorf("the page has %d questions, and waysToAsk %d", len(questions), len(waysToAsk))
	}
}

// startForFailover gives an administrator's page that can reach three servers, and has all its files.
func startForFailover(t *testing.T) (*cluster, *tab) {
	c := startCluster(t, 3)
	c.awaitLevel()
	c.give(chat.Set{Name: "login-policy", Value: "multi"})
	ada := c.signUpAdmin(c.pageOf(1))
	ada.reloadAnew()
	ada.hasKept()
	ada.until("(await (await caches.open('page')).keys()).some((r) => r.url.endsWith('/admin.js'))")
	ada.until("JSON.parse(localStorage.servers).servers.length === 3")
	ada.is(watchQuestions)
	return c, ada
}

// Each question gets its answer, and no error, if its server freezes under it, and if it is asked between two servers.
func TestEveryQuestionGoesToTheNextServer(t *testing.T) {
	tier.Nightly(t, "failover")
	c, ada := startForFailover(t)
	bob := c.named("bob", "Bob Berg")
	bob.createRoom("#lunch")
	bob.fill("#general", 150)
	general := bob.say("#general", "@ada the invoice is a zebra").Conversation
	for _, question := range pageQuestions(t) {
		for _, mode := range []string{"during", "between"} {
			t.Run(strings.TrimPrefix(question, "/api/")+"-"+mode, func(t *testing.T) {
				p := *ada
				p.t = t
				p.is("document.querySelector('dialog').close(), (await import('/chat/panel.js')).closePanel(), true")
				p.visit("#/c/%d/150", general)
				p.sees("#talk .body", "message 150")
				c.askAcrossFailover(&p, question, mode)
			})
		}
	}
}

func (c *cluster) askAcrossFailover(p *tab, question, mode string) {
	way := waysToAsk[question]
	last := len(way.steps) - 1
	for _, step := range way.steps[:last] {
		p.step(step)
	}
	p.setTrap(question, mode)
	p.step(way.steps[last])
	if mode == "during" {
		c.freezeTrapped(p)
	}
	p.is("trap.release()")
	p.until("trap.answered")
	p.sees("dialog[open] *, #panel, #admin, #talk:not(:has(~ #panel:not([hidden])))", way.shows)
	p.hasNotComplained()
}

// A change whose answer is lost with its server takes effect once, and one that is cancelled between two servers not at
// all. A call that servers cannot recognise is not repeated.
func TestChangeSurvivesFailoverOnce(t *testing.T) {
	tier.Nightly(t, "failover")
	c, ada := startForFailover(t)
	for _, mode := range []string{"answer", "between"} {
		ada.clicks("Find or create a room", "Create a room")
		ada.write("[name=name]", mode)
		ada.setTrap("changeRoom", mode)
		ada.keys("\r")
		thaw := func() {}
		if mode == "answer" {
			thaw = c.freezeTrapped(ada)
		}
		ada.is("trap.release()")
		ada.sees("#title", "#"+mode)
		ada.hasNotComplained() // a second room would find its name taken
		thaw()
	}

	ada.clicks("Find or create a room", "Create a room")
	ada.write("[name=name]", "cancelled")
	ada.setTrap("changeRoom", "between")
	ada.keys("\r")
	ada.sees("dialog form [aria-busy]", "Create")
	ada.clickAmong("dialog button", "Close")
	ada.sees("#toast", "was cancelled")
	ada.is("trap.release()")
	ada.isOnline(true)
	ada.outboxIsEmpty()
	ada.is("trap.sent === 0")

	ada.setTrap("tryNotify", "answer")
	ada.is("await importFile('parts/notifications/call_once.js').then(({ callOnce }) => void callOnce({ tryNotify: {} }).catch((e) => trap.code = e.code)) ?? true")
	c.freezeTrapped(ada)
	ada.until("trap.code === 'E_UNKNOWN'")
	ada.isOnline(true)
	ada.is("trap.sent === 1")
}

// A question blames too few servers when there is no majority, and the connection when no server answers.
func TestQuestionNamesTheOutage(t *testing.T) {
	tier.Nightly(t, "failover")
	c, ada := startForFailover(t)
	const bannerSays = "document.getElementById('banner').textContent.includes($[0])"
	c.kill(1)
	c.kill(2)
	ada.click("Details")
	ada.sees(".error", "Not enough servers are responding")
	ada.until(bannerSays, "Not enough servers are responding")
	c.kill(3)
	ada.until(bannerSays, "is not responding")
	ada.click("Try again")
	ada.sees(".error", "You are offline")
}

// A download goes on at the next server, where it has broken off.
func TestDownloadGoesOnAtTheNextServer(t *testing.T) {
	tier.Nightly(t, "failover")
	c, ada := startForFailover(t)
	content := noise(24 << 20)
	room, _ := ada.roomAndThread()
	room.choose(onDisk(t, "video.bin", content))
	ada.hasStored(1)
	room.press("Send")
	saved := t.TempDir()
	devtools(ada, cdpbrowser.SetDownloadBehavior, `{"behavior":"allow","downloadPath":%q,"browserContextId":%q}`,
		saved, chromedp.FromContext(ada.ctx).BrowserContextID)
	devtools(ada, network.EmulateNetworkConditionsByRule,
		`{"matchedNetworkConditions":[{"urlPattern":"%s/api/files/*","latency":0,"downloadThroughput":200000,"uploadThroughput":-1}]}`,
		c.pageOf(1))
	ada.is(`((real) => window.fetch = (url, options) =>
		(window.lastRange = options?.headers?.Range ?? window.lastRange, real(url, options)))(fetch)`)
	ada.click("Download video.bin")
	ada.until("/Downloading .*: [1-9]/.test(texts('#toast')[0])")
	ada.is("trap.lost = $[0]", c.pageOf(1))
	c.freezeTrapped(ada)
	realnettest.Until(t, "the download", func() bool {
		got, _ := os.ReadFile(filepath.Join(saved, "video.bin"))
		return bytes.Equal(got, content)
	})
	ada.is("/^bytes=[1-9]/.test(lastRange)")
}
