//go:build slow || nightly

package web

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/dop251/goja"

	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

var signSeeds = flag.Int("sign-seeds", 0, "worlds of TestSignsFollowTheRule; 0: as many as its tier has")

func signsScript() string {
	sources := webAppSources()
	return sources["chat/unread.js"] + sources["chat/signs.js"]
}

// playSigns runs the page's script in the world of testdata/signs.js. It returns the first failure, and
// the steps that led there.
func playSigns(t *testing.T, script string, seed int) (failure string) {
	t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
		settings := realnettest.Settings()
		settings.MultiLogin = true
		c := start(t, Config{}, realnettest.Options{Settings: &settings, NoSearch: true}).Upgraded()
		visitors := map[string]*visitor{"laptop": visit(t, c, 0).signUp("ada"), "bob": visit(t, c, 0).signUp("bob"),
			"phone": visit(t, c, 0)}
		visit(t, c, 0).signUp("cy")
		visitors["phone"].want(http.StatusOK, "POST", "/api/session", `{"login":{"name":"ada"},"password":"right"}`)
		sockets := map[string]*testSocket{}
		for name, v := range visitors {
			sockets[name] = v.socket()
			sockets[name].ctx = t.Context() // a world may take longer than one exchange may
		}
		world, err := os.ReadFile("testdata/signs.js")
		check(t, err)
		vm := goja.New()
		dice := rand.New(rand.NewPCG(uint64(seed), 0))
		check(t, vm.Set("random", func(n int) int { return dice.IntN(max(n, 1)) }))
		check(t, vm.Set("callAs", func(who, fields string) string { return sockets[who].call(fields) }))
		moduleSyntax := regexp.MustCompile(`(?m)^import [^;]*;|^export `)
		result, err := vm.RunString(moduleSyntax.ReplaceAllString(script+string(world), "") + "failure(120)")
		check(t, err)
		failure = result.Export().(*goja.Promise).Result().String()
	})
	return failure
}

// Whatever waits has a sign, and each sign leads to something unseen. That holds on two devices, after each of many
// random messages, replies, edits, mutes, invitations and reads.
func TestSignsFollowTheRule(t *testing.T) {
	tier.Again(t, "sweeps")
	for seed := range max(*signSeeds, tier.Size(3, 100)) {
		if failure := playSigns(t, signsScript(), seed); failure != "" {
			t.Fatalf("seed %d: %s", seed, failure)
		}
	}
}

// The worlds of TestSignsFollowTheRule find each of these bugs.
func TestSignsFindPlantedBugs(t *testing.T) {
	tier.Nightly(t, "sweeps")
	for _, bug := range []struct{ name, right, wrong string }{
		{"taken back counts", "m.hasText && !(", "!("},
		{"reply read in the room counts", "m.inBoth && m.seq <= c.read", "false"},
		{"missed events are not made up for", "filter(([, m]) => !m.hasText)", "filter(() => true)"},
		{"edit leaves old mentions", "root && m.edited", "false"},
		{"title lacks replies", "messages + replies + unfollowed.length", "messages + unfollowed.length"},
		{"person lacks replies", "!isRoom && !muted", "false"},
		{"muted mention has no sign", "unread + mentions > 0 || added", "!muted && unread + mentions > 0 || added"},
		{"muted mention is loud", "all.filter((s) => !s.muted)", "all"},
		{"mention ignores the mark of its thread", "thread.unread > 0 && m.seq > thread.read", "m.seq > c.read"},
		{"invitation has no sign", "Boolean(c.added)", "false"},
		{"filter hides what waits", "open || waits ||", "open ||"},
		{"sign leads past the thread", "root: messages || mentionsOutside ?", "root: true ?"},
	} {
		t.Run(bug.name, func(t *testing.T) {
			if strings.Count(signsScript(), bug.right) != 1 {
				t.Fatalf("the page does not have %q exactly once", bug.right)
			}
			for seed := range 100 {
				if failure := playSigns(
					t, strings.Replace(signsScript(), bug.right, bug.wrong, 1), seed,
				); strings.HasPrefix(failure, "wrong sign") {
					t.Logf("seed %d: %s", seed, strings.Split(failure, "\n")[0])
					return
				} else if failure != "" {
					t.Fatal(failure)
				}
			}
			t.Error("not found")
		})
	}
}
