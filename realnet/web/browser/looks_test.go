//go:build slow || nightly

package browser

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

var shots = flag.String("shots", "", "directory for the screenshots of TestLooks")

// flaws lists text with a contrast below 4.5 (WCAG 2, level AA), controls without a name, what sticks
// out at the side, and a dialog's title or main button that is scrolled out of view.
const flaws = `all('body *').flatMap((e) => {
	const luminance = (colour) => colour.match(/[\d.]+/g).slice(0, 3).map((v) => v / 255)
		.reduce((sum, v, i) => sum + [0.2126, 0.7152, 0.0722][i] * (v <= 0.04045 ? v / 12.92 : ((v + 0.055) / 1.055) ** 2.4), 0.05);
	let behind = e;
	while (getComputedStyle(behind).backgroundColor === 'rgba(0, 0, 0, 0)') behind = behind.parentNode;
	const ratio = luminance(getComputedStyle(e).color) / luminance(getComputedStyle(behind).backgroundColor);
	return [
		[...e.childNodes].some((n) => n.data?.trim()) && Math.max(ratio, 1 / ratio) < 4.5 && 'contrast',
		e.matches('a, button, input, textarea') && !/[\p{L}\p{N}]/u.test(e.ariaLabel ?? (e.labels?.[0] ?? e).textContent) && 'no name',
		!e.closest('.quote *, .table *, .unseen') && e.getBoundingClientRect().right > innerWidth && 'too wide',
		[...e.childNodes].some((n) => /\bE_[A-Z]{2}/.test(n.data ?? '')) && !e.closest('script') && 'error code',
		e.matches('#dialog-title, dialog :is(button.primary, button.danger)') && ((box, frame) =>
			box.top < frame.top || box.bottom > frame.bottom)(e.getBoundingClientRect(), e.closest('dialog').getBoundingClientRect()) && 'out of view',
	].filter(Boolean).map((flaw) => flaw + ': ' + e.outerHTML.slice(0, 100));
})`

// look checks what the page shows, narrow and wide, dark and light.
func (p *tab) look(scene string) {
	p.t.Helper()
	p.seesNo("[aria-busy]")
	for _, width := range []int64{360, 1280} {
		p.do(chromedp.EmulateViewport(width, 760))
		for _, scheme := range []string{"dark", "light"} {
			name := fmt.Sprintf("%s-%d-%s", scene, width, scheme)
			devtools(p, emulation.SetEmulatedMedia, `{"features":[{"name":"prefers-color-scheme","value":%q}]}`, scheme)
			if found := append(value[[]string](p, flaws), p.axeFindings(scheme == "dark")...); len(found) > 0 {
				p.t.Errorf("%s: %q", name, found)
			}
			if *shots != "" {
				png, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
				check(p.t, err)
				check(p.t, os.MkdirAll(*shots, 0o755))
				check(p.t, os.WriteFile(filepath.Join(*shots, name+".png"), png, 0o644))
			}
		}
	}
}

// lookBehind clicks through some controls, checks the dialog that has the text, and closes it.
func (p *tab) lookBehind(scene, text string, labels ...string) {
	p.t.Helper()
	for _, label := range labels {
		p.click(label)
	}
	p.sees("*", text)
	p.look(scene)
	p.click("Close")
}

// Every scene fits into 360 pixels, has enough contrast, and names its controls. With -axe, axe-core
// finds nothing in it.
func TestLooks(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 3)
	ada := open(t, c.url)
	ada.sees("h1", "Create")
	ada.look("signup")
	ada.submit("name", "system", "password", password)
	ada.sees(".error", "name")
	ada.look("signup-error")
	ada.click("Sign in")
	ada.submit("name", "ada", "password", password)
	ada.sees(".error", "No one")
	ada.look("signin-error")
	ada.click("Create an account")
	ada.signUp("ada").sees(".beginning", "Say hello")
	ada.look("empty")

	c.makeAdmin("ada")
	eve := converse(c)
	ada.do(chromedp.Reload())
	ada.openConversation("#release")
	ada.sees(".new", "New")
	ada.seesNo("[aria-current] .badge")
	ada.look("busy")
	ada.until("document.getElementById('open-menu').click(), true")
	ada.look("list")
	ada.until("document.getElementById('close-menu').click(), true")
	ada.act("Good morning! The release candidate is on staging.", "Quote")
	ada.until("all('article').at(-1).focus(), true")
	ada.look("reply")
	ada.click("Cancel")
	ada.lookBehind("details", "members", "Details")
	ada.lookBehind("add", "eve", "Details", "Add people")
	ada.lookBehind("question", "Leave #release?", "Details", "Leave")
	ada.lookBehind("rooms", "#lunch", "Find or create a room")
	ada.lookBehind("leave-many", "Added by", "Find or create a room", "Leave multiple")
	ada.lookBehind("clean", "Created by", "Find or create a room", "Clean up")
	ada.lookBehind("people", "carla", "New message")
	ada.lookBehind("invite", "Number of people", "Invite people")
	ada.lookBehind("invite-link", "Copy", "Invite people", "Create a link")
	ada.lookBehind("password", "New password", "Settings", "Change password")
	ada.lookBehind("blocked", "not blocked", "Settings", "Blocked people")
	ada.lookBehind("delete", "cannot be undone", "Settings", "Delete account")
	ada.lookBehind("devices", "signs you out here", "Settings", "Multiple devices")
	lookAtOwnRoom(ada, eve)
	ada.search("migration", "Nice. Does the migration need any downtime?")
	ada.look("search")
	ada.click("Close")
	ada.click("Settings")
	ada.look("account")
	ada.click("Close")

	ada.click("New message")
	ada.openConversation("eve")
	ada.lookBehind("person", "Blocking", "Details")
	ada.lookBehind("person-account", "Suspend", "Details", "Manage account")
	ada.lookBehind("reset", "signs out", "Details", "Manage account", "Reset password")
	eve.do(chat.DeleteAccount{}, password)
	ada.say("Do you still have the keys to the office?")
	ada.sees(".failed", "Not sent")
	ada.look("error")
	ada.clickAmong(".failed button", "Delete")
	ada.click("Delete")

	other := open(t, c.url)
	other.click("Sign in")
	other.submit("name", "ada", "password", password)
	other.sees("h1", "another device")
	other.look("takeover")
	other.do(chromedp.Navigate("about:blank"))
	ada.openConversation("#release")
	c.kill(3)
	ada.clicks("Administration", "Cluster")
	ada.sees(".health", "Degraded")
	ada.look("cluster")
	ada.click("Close")
	ada.sees("#title", "#release")
	c.kill(2)
	c.kill(1)
	ada.say("Looks good to me. Ship it!")
	ada.sees("#banner", "will be sent when you reconnect")
	ada.look("lost")
	ada.lookBehind("details-offline", "You are offline", "Details")

	ada.until("Object.assign(document.body.appendChild(new Option('?')).style, {color: '#888', width: '2000px'}), all('.composer .primary')[0].textContent = '?'")
	if found := value[[]string](ada, flaws); len(found) != 3 {
		t.Errorf("of three planted flaws, found %q", found)
	}
}

// lookAtOwnRoom checks a private room from its creation to its end, with texts that run right to left or
// have no spaces.
func lookAtOwnRoom(ada *tab, eve person) {
	ada.click("Find or create a room")
	ada.click("Create a room")
	ada.click("Private")
	ada.submit("name", "#general", "topic", "خطة الإصدار القادم، ومن يراجع سجل التغييرات قبل يوم الخميس؟")
	ada.sees(".error", "taken")
	ada.look("create-error")
	ada.submit("name", "#plans")
	ada.sees("#title", "#plans")
	ada.click("Details")
	ada.click("Add people")
	ada.click("eve")
	ada.lookBehind("owner", "2 members")
	ada.lookBehind("topic", "Topic for", "Details", "Set topic")
	first := eve.say("#plans",
		"https://example.com/plan هذه هي الخطة الجديدة، هل يمكنك مراجعتها اليوم قبل الاجتماع؟\nAnd one line in English.")
	eve.do(chat.Send{To: "#plans", ReplyTo: first.Seq, Body: "> שלום, מה נשמע?\nנסה `--dry-run` קודם!"})
	eve.say("#plans", "詳しくは（https://example.com/a）を見てください。"+strings.Repeat("ก", 80))
	ada.sees(".body", "詳しくは")
	ada.look("scripts")
	ada.click("Details")
	ada.click("Archive")
	ada.click("Archive")
	ada.sees(".readonly", "archived")
	ada.click("Close")
	ada.until("location.hash = '#/to/nobody'")
	ada.sees(".beginning", "No one")
	ada.say("hello")
	ada.sees("#toast", "Not sent")
	ada.look("unopened-toast")
}

// converse fills a cluster with a team's morning. It returns somebody who has said nothing.
func converse(c *cluster) person {
	bob := c.person(chat.Signup{Name: "bob"})
	carla := c.person(chat.Signup{Name: "carla"})
	dmitri := c.person(chat.Signup{Name: "dmitri"})
	for _, name := range []string{"#release", "#design", "#lunch"} {
		room := chat.Where{Name: name}
		bob.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: room, Topic: "Version 2.4 ships on Thursday"})
		bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: room, User: "carla"})
		bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: room, User: "dmitri"})
	}
	bob.say("#release", "Good morning! The release candidate is on staging.")
	bob.say("#release", "Notes are at https://example.com/releases/2.4")
	question := carla.say("#release", "Nice. Does the migration need any downtime?")
	dmitri.do(chat.Send{To: "#release", ReplyTo: question.Seq,
		Body: "None. It runs in batches, and `--dry-run` shows the plan:\n```\n$ migrate --dry-run\n3 tables, 1.2M rows, about 4 min\n```"})
	for _, name := range []string{"#release", "#design", "#lunch"} {
		bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{Name: name}, User: "ada"})
	}
	carla.say("#release", "> about 4 min\nThat fits into the coffee break.")
	bob.say("#release", "@ada could you look at the changelog before we tag it?")
	carla.say("#design", "@ada the new icons are up")
	carla.fill("#design", 2)
	dmitri.fill("#lunch", 12)
	carla.say("ada", "Got a minute for the migration plan?")
	dmitri.fill("ada", 2)
	return c.person(chat.Signup{Name: "eve"})
}
