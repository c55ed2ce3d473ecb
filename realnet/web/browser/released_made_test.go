//go:build slow || nightly

package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"parley/core/chat"
	"parley/internal/proctest"
	"parley/internal/tier"
)

// A browser has cached the files of a release's page. After the upgrade it gets no file from the server, so the cached
// page and its parts must work with today's server. When files arrive again, today's page takes their place in the
// cache.
func TestReleasedCachedFiles(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Continuity, func(t *testing.T, r proctest.Release) {
		upgrade := install(t, r)
		c := startCluster(t, 1)
		serveAgain := c.serveAlone()
		f := startFileProxy(t, c)
		ada := c.signUpAdmin(f.url)
		released := ada.version()
		const keeps = "(await (await caches.open('page')).keys()).some((r) => r.url.includes($[0]) && r.url.endsWith('/admin.js'))"
		ada.until(wakeUp+", "+keeps, released)
		ada.hasKept()
		ada.do(chromedp.Navigate("about:blank"))
		c.Interrupt()

		upgrade()
		serveAgain()
		f.answer(badGateway)
		devtools(ada, network.ClearBrowserCache, "{}")
		ada.do(chromedp.Navigate(f.url))
		ada.runsVersion(released)
		room, _ := ada.roomAndThread()
		plan := onDisk(t, "plan.pdf", noise(3000))
		room.choose(plan)
		ada.hasStored(1)
		ada.say("the plan")
		ada.hasSent(fmt.Sprint("the plan ", plan))
		ada.opensEveryPart("the plan")

		// Right after a release, today's page may still be the release's. Then its files get another version's name.
		f.answer(f.server.ServeHTTP)
		today := value[string](ada, "(await Start.fetchPage()).version")
		if today == released {
			today = "next"
			f.answer(f.version(today))
		}
		ada.updatesItself(today)
		ada.until(keeps, today)
		ada.hasSent(fmt.Sprint("the plan ", plan))
		c.Interrupt()
		f.answer(badGateway)
		ada.reloadsWithoutServer(today)
	})
}
