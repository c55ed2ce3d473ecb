//go:build slow || nightly

package browser

import (
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"parley/core/chat"
	"parley/internal/testing/tier"
)

const hasLoadedBots = `document.querySelector('link[href$="/parts/bots/bots.js"]')`

// A member's first visit fetches exactly the parts that TestPageSize counts. The code for bots follows once the team has
// a slash command, and is then cached.
func TestFirstVisitFetchesTheBudgetedParts(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.awaitLevel()
	f := startFileProxy(t, c)
	var requested sync.Map
	f.answer(func(w http.ResponseWriter, r *http.Request) {
		requested.Store(r.URL.Path, true)
		f.server.ServeHTTP(w, r)
	})
	bob := open(t, f.url).signUp("bob")
	bob.hasKept()
	bob.until("await (await importFile('chat/on_demand.js')).prefetch(), await Shared.notifying()")
	bob.say("hello")
	bob.shows("hello")
	var skipped []string
	for _, m := range regexp.MustCompile(`"(/v/\w+/parts/(\w+)/[^"]+)"`).FindAllStringSubmatch(f.index(), -1) {
		if _, ok := requested.Load(m[1]); !ok {
			skipped = append(skipped, m[2])
		}
	}
	want, err := os.ReadFile("../testdata/parts_not_prefetched.txt")
	check(t, err)
	if got := slices.Compact(skipped); !slices.Equal(got, strings.Fields(string(want))) {
		t.Errorf("the first visit skipped the parts %q, want %q", got, want)
	}

	c.bot("deploy")
	c.give(chat.SetSlashCommand{Command: chat.SlashCommand{Name: "/ship", Bot: "deploy"}})
	bob.reloadAndWait()
	bob.until(hasLoadedBots)
	bob.until(wakeUp + ", (await (await caches.open('page')).keys()).some((r) => r.url.endsWith('/bots.js'))")
}

// An edit keeps its message's link preview while the code for previews can't load, unless the link is removed.
func TestEditKeepsPreviewWithoutItsPart(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1)
	c.awaitLevel()
	f := startFileProxy(t, c)
	f.answer(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/parts/previews/") {
			badGateway(w, r)
			return
		}
		f.server.ServeHTTP(w, r)
	})
	other := c.person(chat.Signup{Name: "bob"})
	other.say(chat.General, "See "+newsSite+"\n[preview] "+newsSite+" `News`")
	other.do(chat.Logout{})
	bob := open(t, f.url).signIn("bob", password)
	editTo := func(text string) {
		bob.sees("article .link-card", "News")
		bob.until("all('#text')[0].focus(), true")
		bob.keys(kb.ArrowUp)
		bob.sees(".context", "Editing")
		bob.write("#text", text)
		bob.keys("\r")
		bob.sees("article .body", text)
		bob.outboxIsEmpty()
	}
	editTo("Read " + newsSite)
	editTo("Never mind")
	bob.seesNo(".link-card")
}
