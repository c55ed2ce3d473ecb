//go:build unix && (slow || nightly)

package browser

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

var layouts = []layout{onPorts, onNames}

// eachFailover goes through all faults, browsers and layouts.
func eachFailover(visit func(names []string, scenario func(testing.TB) outageTimes)) {
	for _, f := range []fault{killed, frozen, cutFromBrowser, cutFromServers} {
		for _, b := range browsers[:2] { // WebKit runs only the main path
			for _, l := range layouts {
				visit([]string{f.name, b.name, l.name}, func(t testing.TB) outageTimes {
					return beginOutage(startSite(t, l, f.relays), b).survive(f)
				})
			}
		}
	}
}

// Without a proxy, pages go on when their server fails. They can be reloaded meanwhile, and nothing is lost or doubled.
func TestFailover(t *testing.T) {
	tier.Nightly(t, "failover")
	onlyIsolated(t)
	eachFailover(func(names []string, scenario func(testing.TB) outageTimes) {
		t.Run(strings.Join(names, "/"), func(t *testing.T) { scenario(t) })
	})
}

// A tab that has navigated away has no feed, even if the browser keeps the page. It catches up when the user goes back.
func TestCachedPageHasNoFeed(t *testing.T) {
	tier.Nightly(t, "failover")
	onlyIsolated(t)
	o := beginOutage(startSite(t, onNames, false), browsers[0])
	restored := 0
	for i := range 4 { // the browser closes the socket itself about half of the time
		value[bool](o.cleo, "window.stayedOpen = true")
		check(t, o.cleo.window.navigate("about:blank"))
		o.awaitFeeds(1)
		text := fmt.Sprint("while away ", i)
		o.ada.say(text)
		o.ada.sees(".body", text)
		_, _ = evaluate[bool](o.cleo, "history.back(), true") // may end with the blank page
		o.cleo.sees(".body", text)
		o.awaitFeeds(2)
		if value[bool](o.cleo, "window.stayedOpen === true") {
			restored++
		}
	}
	if restored == 0 {
		t.Error("the browser reloaded the page every time, so its cache was not tested")
	}
}

// The times of TestFailover, as a table.
func BenchmarkFailover(b *testing.B) {
	onlyIsolated(b)
	var table outageTable
	eachFailover(func(names []string, scenario func(testing.TB) outageTimes) { table.measure(b, names, scenario) })
	table.print("the page's server is", "browser", "on")
}

// Pages stay open, and go on without a reload, while all three servers are replaced. The shared name
// keeps the old addresses.
func TestAllServersReplaced(t *testing.T) {
	tier.Nightly(t, "failover")
	onlyIsolated(t)
	for _, b := range browsers[:2] { // WebKit runs only the main path
		for _, l := range layouts {
			t.Run(b.name+"/"+l.name, func(t *testing.T) {
				o := beginOutage(startSite(t, l, false), b)
				for _, p := range []*tab{o.ada, o.cleo} {
					value[bool](p, "window.stayedOpen = true")
				}
				for old := 1; old <= 3; old++ {
					o.replace(old)
					o.talk(fmt.Sprint("without n", old))
				}
				for _, p := range []*tab{o.ada, o.cleo} {
					p.until("window.stayedOpen")
				}
				o.ada.beginReload()
				o.ada.until(hasReloaded)
				o.talk("after a reload")
			})
		}
	}
}

// replace lets a new server take the place of an old one, and waits until that has ended.
func (s *site) replace(old int) {
	invite := joinToken.FindString(s.parleyd(old, "invite", "server", "--instead-of", fmt.Sprint("n", old)))
	s.addresses = append(s.addresses, realnettest.FreeAddresses(s.t, 1)...)
	node := len(s.addresses)
	s.serve(node, "join", invite, "--advertise", s.addresses[node-1])
	s.servers[old].AwaitText("was removed")
	s.servers[old].Interrupt()
}
