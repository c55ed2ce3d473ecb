//go:build unix && (slow || nightly)

package browser

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp/kb"

	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// Three people use every feature of a conversation while leaders are killed: Zoë in a wide window with the keyboard
// alone, Bob on a phone with a finger, and Cy at a terminal. Dora sits in their room with the last release's client. In the end
// all have the same messages and reactions, each once. With -v the log tells the story:
//
//	go test -tags nightly ./realnet/web/browser -v -run TestEveryFeatureWhileLeadersAreKilled
func TestEveryFeatureWhileLeadersAreKilled(t *testing.T) {
	tier.Nightly(t, "promises")
	c := startMortalCluster(t)
	page := c.pageOf(c.leader())
	zoe := keyboardUser{open(t, page)}
	bob := newPhoneUser(open(t, page))
	cy := c.terminal(program(t, "parley"))
	dora := c.terminal(filepath.Join(proctest.Latest().Commands(t), "parley"))
	var said []string // in the room, as typed
	text := func(typed string) string {
		said = append(said, typed)
		return typed
	}

	zoe.fill("name", "Zoë Müller")
	zoe.hasValue("account", "zoe.muller")
	zoe.fill("password", password+"\r")
	bob.fill("[name=name]", "Bob Okafor")
	bob.fill("[name=password]", password)
	bob.touch("form .primary", "")
	zoe.sees("#account", "Zoë Müller")
	bob.sees("#title", "#general")
	cy.run("signup", "cy")
	dora.run("signup", "dora")
	c.makeAdmin("cy")
	t.Log("sign-up: Zoë Müller gets the account zoe.muller, Bob Okafor bob.okafor; Cy and Dora sign up at terminals")

	zoe.presses("Find or create a room", "Create a room")
	zoe.fill("name", "launch")
	zoe.reach("[type=checkbox]", "")
	zoe.keys(" \r")
	zoe.sees("#title", "#launch")
	zoe.add("cy")
	cy.run("room", "invite", "launch", "bob.okafor")
	cy.run("room", "invite", "launch", "dora")
	cysWatch := cy.start("watch", "--live")
	dorasWatch := dora.start("watch")
	bob.goTo("launch")
	t.Log("room: all four are in the private #launch; Cy keeps watch --live running, and Dora the released watch")

	zoe.presses("Settings", "Edit profile")
	zoe.fill("title", "Release manager\tShipping today\r")
	zoe.sees("#toast", "saved")
	cy.run("me", "--name", "Cy Young", "--title", "Operations")
	cy.prints(`^zoe.muller .* Zoë Müller +Release manager +status: Shipping today\n$`, "people", "muller")
	bob.presses("Conversations", "Directory")
	bob.sees("#person-zoe\\.muller", "Release manager · Shipping today")
	bob.touch("#person-cy", "Cy Young")
	bob.sees(".profile", "Operations")
	t.Log("people: Zoë and Cy fill in their profiles; Cy and Bob find them in the directory")

	bob.sees(".profile", "online")
	bob.presses("Close", "Back")
	cy.prints(`(?s)^bob.okafor .*\nzoe.muller `, "people", "--online")
	zoe.reach("#talk textarea", "")
	realnettest.Until(t, "Bob and Cy to see Zoë type", func() bool { // the news of it may be lost
		zoe.keys("x")
		defer zoe.keys(kb.Backspace)
		return value[bool](bob.tab, "texts('.typing').includes('Zoë Müller is typing…')") &&
			strings.Contains(cysWatch.output(), `"t":"typing","conv":"#launch","from":"zoe.muller"`)
	})
	t.Log("presence: Bob and Cy see who is online, and that Zoë is typing")

	zoe.keys(
		text("*Release 2.4* is _ready_ :tada: run `migrate`, and read [the notes](https://example.com/2.4)") + "\r",
	)
	for css, shown := range map[string]string{
		".body b": "Release 2.4", ".body i": "ready", ".body code": "migrate", ".body a": "the notes", ".body": "🎉",
	} {
		bob.sees(css, shown)
	}
	plan := cysWatch.AwaitMatch(`"seq":(\d+),.*"body":"\*Release 2.4\* is _ready_ :tada:`)
	cy.run("send", "#launch", text("> checklist\n- ~backup~\n- 2*3*4 hosts\n```make deploy```"))
	for css, shown := range map[string]string{
		".body blockquote": "checklist", ".body li s": "backup", ".body li": "2*3*4 hosts", ".body pre": "make deploy",
	} {
		zoe.sees(css, shown)
	}
	bob.sees(".body", "checklist")
	t.Log("formatting: both pages show styles, a link, an emoji, a quote, a list and code; Cy's script gets the text as typed")

	zoe.selects("Release 2.4")
	zoe.presses("Add a reaction")
	zoe.sees(".picker h3", "Smileys")
	zoe.keys("tada")
	bob.touch("#talk .body b", "Release 2.4")
	c.killLeaderDuring("three reactions", cy.command("react", "#launch", plan, "tada"), func() {
		zoe.keys("\r")
		bob.presses("React with 🎉")
		zoe.sees(".reactions", "🎉 1")
		bob.sees(".reactions", "🎉 1")
	})
	cy.run("react", "#launch", plan, "eyes")
	bob.sees(".reactions", "🎉 3")
	bob.touch(".reactions button", "👀 1")
	zoe.sees(".reactions", "👀 2")
	cy.run("react", "#launch", plan, "eyes", "--remove")
	zoe.sees(".reactions", "👀 1")
	t.Log("reactions: 🎉 counts 3; Bob joins Cy's 👀, and Cy takes his back")

	bob.touch("#talk .body b", "Release 2.4")
	bob.presses("Reply in thread")
	bob.fill("#thread textarea", text("Does it need downtime?"))
	zoe.reach("#talk textarea", "")
	zoe.keys(text("Questions go into the thread"))
	c.killLeaderDuring("two replies and a message", cy.command("send", "#launch", "--thread", plan,
		text("The backup is done")), func() {
		zoe.keys("\r")
		bob.presses("Send")
		zoe.sees("#talk .pending", "Questions")
		bob.sees("#thread .pending", "downtime")
	})
	zoe.sees("#talk .replies", "2 new")
	zoe.sees("#threads .badge", "1")
	zoe.is("!texts('#talk .body').includes('The backup is done')")
	zoe.presses("Threads")
	zoe.reach(".followed > header a", "Release 2.4")
	zoe.keys("\r")
	zoe.sees("#thread .body", "Does it need downtime?")
	zoe.sees("#thread .body", "The backup is done")
	zoe.seesNo("#threads .badge, #talk .replies .badge")
	t.Log("thread: Zoë follows it as its author, is shown 2 new replies, and reads them from her list of threads")

	bob.presses("Unfollow")
	bob.sees("#thread button", "Follow")
	bob.presses("Close thread")
	cy.run("mark", "read", "#launch", "--thread", plan)
	zoe.reach("#thread textarea", "")
	zoe.keys(text("No downtime, we ship at noon") + "\t ")
	zoe.tabTo("Send")
	zoe.keys("\r")
	bob.sees("#talk .body", "No downtime, we ship at noon")
	bob.sees("#talk .replies", "3 replies")
	bob.is("!all('#talk .replies .badge').length")
	cy.prints(`"replies":3,.*"following":true,"unread_replies":1}`, "threads", "--json")
	zoe.keys(kb.Escape)
	zoe.seesNo("#thread")
	t.Log("also to the room: Zoë's reply stands in both places; it is unread in the thread for Cy, who follows, and not for Bob, who has stopped")

	bob.touch("#talk .body b", "Release 2.4")
	bob.touch(".sheet button", "Pin")
	zoe.presses("Pinned messages")
	zoe.sees(".listed", "Pinned by Bob Okafor")
	zoe.keys(kb.Escape)
	cy.prints(`^{.*"seq":`+plan+`,.*"pinned_by":"bob.okafor".*}\n$`, "pins", "#launch", "--json")
	t.Log("pins: Bob pins the plan; Zoë and Cy list it")

	cy.run("send", "#launch", text("@here ten minutes to go"))
	zoe.sees(".mentioned", "ten minutes to go")
	zoe.reach("#talk textarea", "")
	zoe.keys("@Youn")
	zoe.offers("*Cy Young")
	zoe.keys("\tplease watch the graphs\r")
	cysWatch.AwaitMatch(`"body":"(` + text("@cy please watch the graphs") + `)".*"mention":true`)
	cy.prints(`^.*@cy please watch the graphs\n$`, "mentions")
	bob.presses("Conversations", "Mentions")
	bob.until("texts('.listed .excerpt').join() === '@here ten minutes to go'")
	bob.touch(".listed a", "ten minutes")
	bob.sees("article:focus", "ten minutes to go")
	t.Log("mentions: Cy's @here reaches both pages; Zoë picks Cy by his display name; Bob's and Cy's lists have one mention each")

	const renamed = "#große-発売"
	zoe.presses("Details", "Rename")
	zoe.fill("name", renamed[1:])
	bob.fill("#talk textarea", text("Ready on my side"))
	c.killLeaderDuring("a rename and two messages", cy.command("send", "#launch", text("Graphs are green")), func() {
		zoe.keys("\r") // first: a page that has noticed the outage refuses a rename
		bob.presses("Send")
		bob.sees("#talk .pending", "Ready")
	})
	zoe.sees(".setting", "#launch redirects here")
	zoe.keys(kb.Escape)
	bob.sees("#title", renamed)
	cy.run("send", "#launch", text("My script still says launch"))
	dora.run("send", "#launch", text("So does my old client"))
	cysWatch.AwaitMatch(`"conv":"(` + renamed + `)".*"body":"My script`)
	bob.sees(".body", "So does my old client")
	t.Logf("rename: the room is %s, and both terminals still write to #launch", renamed)

	zoe.presses("New message")
	for _, name := range []string{"Okafor", "Young"} {
		zoe.fill("name", name+",")
		zoe.sees(".chips", name)
	}
	zoe.keys("\r")
	zoe.sees("#title", "Bob Okafor, Cy Young")
	zoe.reach("#talk textarea", "")
	zoe.keys("Lunch afterwards?")
	c.killLeaderDuring("two first messages of one group", cy.command("send", "zoe.muller,bob.okafor",
		"Cake afterwards?"), func() {
		zoe.keys("\r")
		zoe.sees("#talk .pending", "Lunch")
	})
	bob.goTo("Zoë Müller")
	bob.sees(".body", "Lunch afterwards?")
	bob.fill("#talk textarea", "Both")
	bob.presses("Send")
	zoe.sees(".body", "Both")
	group := bodiesOf(messagesIn(t, cy.run("history", "bob.okafor,zoe.muller", "--json")))
	sameInAnyOrder(t, "the group", group, []string{"Lunch afterwards?", "Cake afterwards?", "Both"})
	pane{zoe.tab, "#talk"}.holds(group...)
	pane{bob.tab, "#talk"}.holds(group...)
	t.Log("group: Zoë and Cy have begun the same one, and Bob answers there")

	zoe.openSwitcher()
	zoe.keys("große\r")
	zoe.sees("#title", renamed)
	bob.goTo(renamed[1:])
	gil := c.terminal(program(t, "parley"))
	gil.run("join", "--name", "gil", strings.TrimSpace(cy.run("invite", "--guest")))
	cy.run("send", "#general", "The release party is for staff")
	zoe.add("gil", "Add guest")
	gil.prints(`^`+renamed+` .*\n$`, "room", "list")
	gil.run("send", renamed, text("Hello from the agency"))
	bob.presses("Details")
	bob.sees(".rows .person", "gil guest")
	bob.presses("Close")
	cy.prints(`"t":"search","hits":2,`, "search", "release", "--json")
	gil.prints(`^{"v":1,"t":"search","hits":0,`, "search", "release", "--json")
	gil.prints(`^$`, "pins", renamed, "--json")
	t.Log("guest: Cy invites Gil, and Zoë adds him; he sees one room, and finds neither #general's messages nor this room's past")

	zoe.presses("Details", "Share history", "Share")
	zoe.sees(".setting", "Members can read the full history")
	gil.prints(`^{.*"body":"\*Release 2.4.*}\n{"v":1,"t":"search","hits":1,`, "search", "release", "--json")
	gil.prints(`Release 2.4`, "pins", renamed)
	gil.prints(`Does it need downtime\?`, "history", renamed, "--thread", plan)
	t.Log("shared history: Zoë shares it; Gil finds the plan, sees its pin, and reads its thread")

	zoe.presses("Make owner") // the list has Bob first
	zoe.sees("#panel button", "Make member")
	zoe.presses("Archive")
	zoe.sees("#dialog-title", "Archive")
	zoe.presses("Archive")
	bob.sees(".readonly", "archived")
	zoe.sees("#panel button", "Unarchive")
	zoe.presses("Close")
	bob.presses("Details", "Unarchive")
	bob.sees(".setting", "Name")
	bob.presses("Close")
	cy.run("send", renamed, text("Open again, and shipped"))
	zoe.sees(".body", "Open again, and shipped")
	t.Log("unarchive: Zoë makes Bob an owner and archives the room; Bob opens it again, and Cy writes there")

	zoe.selects("Open again")
	// or Bob's notice is unread too
	zoe.until("(await import('/lib/state.js')).state.open.read === Number(document.activeElement.dataset.seq)")
	zoe.presses("More actions", "Mark unread")
	zoe.sees("[aria-current] .badge", "1")
	zoe.reach("#talk textarea", "")
	zoe.keys(kb.Escape)
	zoe.seesNo("[aria-current] .badge")
	zoe.openSwitcher()
	zoe.keys("downtime from:@bob.okafor after:yesterday\r")
	zoe.until("texts('.hits a > bdi').join() === 'Does it need downtime?'")
	zoe.keys(kb.ArrowDown + "\r")
	zoe.sees("#thread article:focus", "Does it need downtime?")
	zoe.keys(kb.F6 + kb.Escape)
	bob.presses("Search")
	bob.fill("[name=words]", "from:@dora")
	bob.touch("form button", "Search")
	bob.touch(".hits a", "So does my old client")
	bob.sees("article:focus", "So does my old client")
	cy.prints(`^.*No downtime, we ship at noon\n$`, "search", "downtime", "from:@zoe.muller", "in:"+renamed)
	t.Log("finding: Zoë marks the room as read with Escape; all three search with filters, and her hit opens its thread")

	history := messagesIn(t, cy.run("history", renamed, "--limit", "100", "--json"))
	sameInAnyOrder(t, "the room", bodiesOf(history), said)
	root := history[0]
	inRoom := slices.DeleteFunc(slices.Clone(history), func(m message) bool { return m.Thread != 0 && !m.Also })
	inThread := slices.DeleteFunc(slices.Clone(history), func(m message) bool {
		return m.Thread == 0 && m.Seq != root.Seq
	})
	zoe.hasNumbers("#talk", inRoom)
	bob.hasNumbers("#talk", inRoom)
	bob.touch("#talk .replies", "3 replies")
	zoe.hasNumbers("#thread", inThread)
	bob.hasNumbers("#thread", inThread)
	for _, p := range []*tab{zoe.tab, bob.tab} {
		p.until(`texts('#thread .reactions [aria-pressed]').map((t) => t.split(' ', 2).join(' ')).join() === '🎉 3,👀 1'`)
	}
	if got := fmt.Sprint(root.Reactions); got != "[{🎉 3} {👀 1}]" {
		t.Fatalf("Cy's history has the reactions %s", got)
	}
	cysWatch.hasPrinted(history)
	t.Logf("all agree: both pages, Cy's history and his watch have %d messages, each once and in one order, and the reactions 🎉 3 and 👀 1",
		len(history))

	for _, m := range dorasWatch.hasPrinted(history) {
		isReply := slices.ContainsFunc(inThread[1:], func(r message) bool { return r.Seq == m.Seq })
		if isReply != (m.Reply == root.Seq && m.Quote.From == root.From) {
			t.Fatalf("the released client has printed %+v; a reply in the thread: %v", m, isReply)
		}
	}
	t.Logf("the released client has printed the same %d messages, the %d replies with a quote, and no error",
		len(history), len(inThread)-1)
}

// mortalCluster is three servers that can be killed again and again.
type mortalCluster struct {
	*cluster
	servers map[int]*proctest.Process // by number
}

func startMortalCluster(t *testing.T) *mortalCluster {
	c := &mortalCluster{startCluster(t, 3), map[int]*proctest.Process{}}
	c.Interrupt() // dev has founded the cluster, and would not start a server again
	for node := 1; node <= 3; node++ {
		c.servers[node] = c.restart(node)
	}
	return c
}

// leader waits until all three follow the same one.
func (c *mortalCluster) leader() int {
	var leaders []uint64
	realnettest.Until(c.t, "one leader", func() bool {
		leaders = nil
		for _, address := range c.addresses {
			status, _ := realnet.AskStatus(c.t.Context(), address)
			leaders = append(leaders, status.GetLeader())
		}
		return leaders[0] != 0 && len(slices.Compact(leaders)) == 1
	})
	return int(leaders[0])
}

// killLeaderDuring starts a command and acts in the pages. It then kills the leader, and starts it again once the
// command has succeeded. The followers stand still until the kill, so nothing is answered before it, however slow the
// machine is.
func (c *mortalCluster) killLeaderDuring(what string, command *exec.Cmd, act func()) {
	c.t.Helper()
	leader := c.leader()
	signalFollowers := func(signal syscall.Signal) {
		for node, server := range c.servers {
			if node != leader {
				server.Signal(signal)
			}
		}
	}
	var running *proctest.Process
	func() {
		signalFollowers(syscall.SIGSTOP)
		defer signalFollowers(syscall.SIGCONT)
		running = proctest.Start(c.t, command)
		act()
		c.servers[leader].Signal(syscall.SIGKILL)
	}()
	c.servers[leader].Interrupt()
	if code := running.Wait(); code != 0 {
		c.t.Fatalf("%v: exit code %d", command.Args[1:], code)
	}
	c.servers[leader] = c.restart(leader)
	c.t.Logf("kill -9 of the leader n%d, with %s unanswered; n%d takes over, and n%d starts again",
		leader, what, c.leader(), leader)
}

// named finds the elements for the selector $[0] whose name has $[1] in it. Those with exactly that name come first.
const named = `((name) => all($[0]).filter((e) => e.checkVisibility({visibilityProperty: true}) && name(e).includes($[1]))
	.sort((a, b) => (name(b) === $[1]) - (name(a) === $[1])))((e) => e.ariaLabel ?? e.textContent)`

// keyboardUser gives a page nothing but keys.
type keyboardUser struct{ *tab }

// repeat presses a key until an expression is true.
func (p keyboardUser) repeat(key, expression string, args ...any) {
	p.t.Helper()
	for n := 0; n < 100 && !value[bool](p.tab, "Boolean("+expression+")", args...); n++ {
		p.keys(key)
	}
	p.is(expression, args...)
}

func (p keyboardUser) reach(css, label string) {
	p.t.Helper()
	p.until(named+".length", css, label)
	p.repeat("\t", named+"[0] === document.activeElement", css, label)
}

func (p keyboardUser) presses(labels ...string) {
	p.t.Helper()
	for _, label := range labels {
		p.reach("button:not([aria-busy], [tabindex='-1']), dialog a", label)
		p.keys("\r")
	}
}

// fill types over the text of a field.
func (p keyboardUser) fill(name, text string) {
	p.t.Helper()
	p.reach("[name="+name+"]", "")
	p.keys(kb.End)
	p.repeat(kb.Backspace, "!document.activeElement.value")
	p.keys(text)
}

// selects searches upwards from the last message. It goes there first, because tabbing through the page may have
// scrolled the conversation.
func (p keyboardUser) selects(text string) {
	p.t.Helper()
	p.reach("#talk .scroller", "")
	p.repeat(kb.ArrowDown, "document.activeElement === all('#talk article').at(-1)")
	p.repeat(kb.ArrowUp, "texts('article:focus .body')[0]?.includes($[0])", text)
}

// add makes somebody a member of the open room.
func (p keyboardUser) add(name string, confirm ...string) {
	p.t.Helper()
	p.presses("Details", "Add people")
	p.fill("name", name+"\r")
	p.presses(confirm...)
	p.sees("#panel button", "Remove")
	p.keys(kb.Escape)
}

// phoneUser gives a page of 360 pixels nothing but taps, and the text of an on-screen keyboard.
type phoneUser struct {
	*tab
	second float64 // of the last tap. The next is a second later, so the page takes no two for a double tap
}

func newPhoneUser(p *tab) *phoneUser {
	p.becomePhone()
	return &phoneUser{p, float64(time.Now().Unix())}
}

// touch scrolls to an element, and taps it once it is at rest and nothing covers it.
func (p *phoneUser) touch(css, label string) {
	p.t.Helper()
	p.until(`await (async (e) => {
		const middle = () => ((r) => [r.x + r.width / 2, r.y + r.height / 2])(e.getClientRects()[0]);
		e.scrollIntoView({block: 'nearest'});
		window.at = middle();
		await new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)));
		return at.join() === middle().join() && e.contains(document.elementFromPoint(...at));
	})(`+named+`[0])`, css, label)
	p.second++
	p.tap(value[[]float64](p.tab, "at"), p.second)
}

func (p *phoneUser) presses(labels ...string) {
	p.t.Helper()
	for _, label := range labels {
		p.touch("button:not([aria-busy])", label)
	}
}

func (p *phoneUser) fill(css, text string) {
	p.t.Helper()
	p.touch(css, "")
	devtools(p.tab, input.InsertText, `{"text":%q}`, text)
}

func (p *phoneUser) goTo(conversation string) {
	p.t.Helper()
	p.presses("Conversations")
	p.touch("#sidebar a", conversation)
	p.sees("#title", conversation)
}

// hasNumbers waits until a pane has exactly these messages, and nothing is pending.
func (p *tab) hasNumbers(pane string, messages []message) {
	p.t.Helper()
	var numbers []uint64
	for _, m := range messages {
		numbers = append(numbers, m.Seq)
	}
	p.until("all(`${$[0]} :is(article:has(.body), .pending li)`).map((e) => e.dataset.seq).join() === $[1].join()",
		pane, numbers)
}

// terminal is a parley program with a profile of its own.
type terminal struct {
	t    testing.TB
	path string
	env  []string
}

func (c *cluster) terminal(path string) terminal {
	home := c.t.TempDir()
	file := filepath.Join(home, "password")
	check(c.t, os.WriteFile(file, []byte(password), 0o600))
	return terminal{c.t, path, append(os.Environ(),
		"PARLEY_HOME="+filepath.Join(home, "parley"), "PARLEY_PASSWORD_FILE="+file,
		"PARLEY_SERVER="+strings.Join(c.addresses, ","))}
}

func (u terminal) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(u.t.Context(), u.path, append(args, "--timeout", patience.String())...)
	cmd.Env = u.env
	return cmd
}

// run gives the standard output of a command, which must succeed.
func (u terminal) run(args ...string) string {
	u.t.Helper()
	var stderr strings.Builder
	cmd := u.command(args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		u.t.Fatalf("parley %q: %v\n%s%s", args, err, out, &stderr)
	}
	return string(out)
}

func (u terminal) prints(pattern string, args ...string) {
	u.t.Helper()
	if out := u.run(args...); !regexp.MustCompile(pattern).MatchString(out) {
		u.t.Fatalf("parley %q prints\n%swant %s", args, out, pattern)
	}
}

// watcher is a running parley watch. Its log has standard output and standard error.
type watcher struct {
	*proctest.Process
	t testing.TB
}

func (u terminal) start(args ...string) watcher {
	return watcher{startCommand(u.t, u.command(args...)), u.t}
}

func (w watcher) output() string { return w.Log.String() }

// hasPrinted ends the watch after the last message of a room's history, and gives what it has printed of rooms but
// #general. That must be the history.
func (w watcher) hasPrinted(history []message) []message {
	w.t.Helper()
	w.AwaitMatch(fmt.Sprintf(`"t":"msg","pos":(%d),`, history[len(history)-1].Pos))
	w.Interrupt()
	printed := slices.DeleteFunc(messagesIn(w.t, w.output()), func(m message) bool {
		return m.Conv[0] != '#' || m.Conv == "#general"
	})
	if !slices.EqualFunc(printed, history, func(a, b message) bool {
		return a.Seq == b.Seq && a.From == b.From && a.Body == b.Body
	}) {
		w.t.Fatalf("watch has printed\n%swant %+v", w.output(), history)
	}
	return printed
}

// message is a line of --json.
type message struct {
	T, Conv, From, Body     string
	Pos, Seq, Reply, Thread uint64
	Also                    bool
	Quote                   struct{ From string }
	Reactions               []struct {
		Emoji string
		Count int
	}
}

// messagesIn gives the messages of an output, in which each line must be JSON of a known kind that is no error.
func messagesIn(t testing.TB, output string) (messages []message) {
	t.Helper()
	for line := range strings.Lines(output) {
		var m message
		if err := json.Unmarshal([]byte(line), &m); err != nil ||
			!slices.Contains([]string{"msg", "notice", "room", "conn", "activity", "typing"}, m.T) {
			t.Fatalf("the line %q does not belong in\n%s", line, output)
		}
		if m.T == "msg" {
			messages = append(messages, m)
		}
	}
	return messages
}

func bodiesOf(messages []message) (bodies []string) {
	for _, m := range messages {
		bodies = append(bodies, m.Body)
	}
	return bodies
}

func sameInAnyOrder(t testing.TB, what string, got, want []string) {
	t.Helper()
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		t.Fatalf("%s has %q, want each of %q once", what, got, want)
	}
}
