//go:build unix && (slow || nightly)

package browser

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/core/chat"
	"parley/realnet/realnettest"
)

// outage has three people in #general. Ada writes in a page, and Cleo only reads in hers. Bob uses the Go client.
type outage struct {
	*site
	ada, cleo *tab
	bob       person
	said      []string
}

// outageTimes count from the fault. Reload counts from its own beginning, until the page shows the
// conversation and is connected.
type outageTimes struct {
	acknowledged time.Duration // Ada's message stands in her conversation, and is not pending
	appeared     time.Duration // Bob's message stands in Cleo's
	reload       time.Duration
}

// beginOutage restarts the browser, because it remembers which addresses have failed.
func beginOutage(s *site, b *browser) *outage {
	b.quit()
	o := &outage{site: s, bob: s.person(chat.Signup{Name: "bob"})}
	o.ada = b.open(s.t, s.url).signUp("ada")
	o.cleo = b.open(s.t, s.url).signUp("cleo")
	for _, p := range []*tab{o.ada, o.cleo} {
		// for the reload
		p.until("(await navigator.serviceWorker.getRegistration())?.active && await caches.match('/')")
	}
	return o
}

// gather makes n1 the leader, and reloads the pages until both are connected to it. A proxy may choose any server, and
// so may a page on a slow machine.
func (o *outage) gather() {
	for deadline := time.Now().Add(realnettest.Patience); o.feeds(1) != 2 || o.leader() != 1; {
		if time.Now().After(deadline) {
			o.t.Fatal("the pages do not stay at n1")
		}
		o.parleyd(1, "lead", "n1")
		check(o.t, o.cleo.window.navigate("about:blank"))
		o.awaitFeeds(1)
		for i, p := range []*tab{o.ada, o.cleo} {
			for o.feeds(1) == i && time.Now().Before(deadline) {
				for range rand.IntN(3) { // or a proxy's round robin may come to the same server each time
					_, _ = evaluate[bool](p, "(await fetch('/readyz')).ok")
				}
				check(o.t, p.window.navigate("about:blank"))
				o.awaitFeeds(i)
				check(o.t, p.window.navigate(o.url))
				o.awaitFeeds(i + 1)
			}
		}
	}
}

func (o *outage) awaitFeeds(n int) {
	o.t.Helper()
	realnettest.Until(o.t, fmt.Sprint(n, " connected pages"), func() bool {
		return o.feeds(1)+o.feeds(2)+o.feeds(3) == n
	})
}

// probeAnswered has the page ask whether its server works, and waits until it has got a frame.
const probeAnswered = `await new Promise((resolve) => {
	const { send } = WebSocket.prototype;
	WebSocket.prototype.send = function (text) {
		if (text.includes('whoami')) this.addEventListener('message', () => resolve(true));
		send.call(this, text);
	};
	dispatchEvent(new Event('online'));
})`

// talk has Ada say something, and waits until both pages show all that was said, once.
func (o *outage) talk(text string) {
	o.t.Helper()
	o.said = append(o.said, text)
	o.ada.say(text)
	o.agree()
}

// agree compares both pages with what was said. Ada and Bob write at once, so their order is the cluster's choice.
func (o *outage) agree() {
	o.t.Helper()
	o.ada.until("JSON.stringify(texts('.body, #pending li').sort()) === JSON.stringify($[0].sort())", o.said)
	o.cleo.shows(value[[]any](o.ada, "texts('.body')")...)
}

// survive lets a fault happen to n1, which is the leader and serves both pages. It happens just after Cleo's page has
// checked its server, when silence takes longest to notice.
func (o *outage) survive(f fault) (times outageTimes) {
	const node = 1
	o.talk("before")
	o.gather()
	o.agree()
	o.ada.write("textarea", "from ada")
	value[bool](o.cleo, probeAnswered)
	o.said = append(o.said, "from ada", "from bob")

	began := time.Now()
	heal := f.cause(o.site, node)
	var watching sync.WaitGroup
	ctx, cancel := context.WithTimeout(o.t.Context(), *patience)
	defer watching.Wait()
	defer cancel()
	o.bob.Submit(chat.Send{To: "#general", Body: "from bob"})
	o.ada.keys("\r")
	watching.Go(func() {
		times.acknowledged = o.ada.timeUntil(ctx, began,
			"texts('.body').includes('from ada') && !all('#pending li').length")
	})
	watching.Go(func() { times.appeared = o.cleo.timeUntil(ctx, began, "texts('.body').includes('from bob')") })
	o.film(began, &watching)
	watching.Wait()
	if ctx.Err() != nil {
		o.t.Fatalf("after %v: %+v, where 0s is never. Ada's page shows:\n%s\nCleo's:\n%s", *patience, times,
			value[string](o.ada, "document.body.innerText"), value[string](o.cleo, "document.body.innerText"))
	}
	o.agree()

	began = time.Now()
	o.ada.beginReload()
	o.ada.until(hasReloaded + " && texts('.body').includes('from bob') && !texts('#banner').join('')")
	times.reload = time.Since(began)
	o.talk("after the reload")

	heal() // the server may still hold a copy of Ada's message
	realnettest.Until(o.t, "the server to catch up", func() bool { return o.hasCaughtUp(node) })
	o.talk("after the repair")
	return times
}

// timeUntil gives the time at which an expression is true, or 0 if ctx ends before.
func (p *tab) timeUntil(ctx context.Context, began time.Time, expression string) time.Duration {
	for tick := time.Tick(40 * time.Millisecond); ctx.Err() == nil; <-tick {
		if ok, _ := evaluate[bool](p, expression); ok {
			return time.Since(began)
		}
	}
	return 0
}

// film saves a screenshot of both pages twice a second, with -shots, until the failover is over. That delays them.
func (o *outage) film(began time.Time, failover *sync.WaitGroup) {
	if *shots == "" {
		return
	}
	dir := filepath.Join(*shots, o.t.Name())
	check(o.t, os.MkdirAll(dir, 0o755))
	over := make(chan struct{})
	go func() {
		failover.Wait()
		close(over)
	}()
	for last := false; !last; {
		select {
		case <-over:
			last = true
		case <-time.After(500 * time.Millisecond):
		}
		for name, p := range map[string]*tab{"writer": o.ada, "reader": o.cleo} {
			png, err := p.window.screenshot()
			check(o.t, err)
			check(o.t, os.WriteFile(filepath.Join(dir,
				fmt.Sprintf("%s-%05dms.png", name, time.Since(began).Milliseconds())), png, 0o644))
		}
	}
}

// outageTable collects the rows of a benchmark, and prints them as Markdown.
type outageTable struct{ rows []string }

// measure adds a row with the longest times of all rounds. Each round is a benchmark of its own, so that it cleans up
// after itself.
func (table *outageTable) measure(b *testing.B, cells []string, round func(testing.TB) outageTimes) {
	var worst outageTimes
	ran := false
	ok := true
	for i := 0; i < *rounds && ok; i++ {
		ok = b.Run(fmt.Sprint(strings.Join(cells, "/"), "/", i+1), func(b *testing.B) {
			times := round(b)
			ran = true
			worst = outageTimes{max(worst.acknowledged, times.acknowledged), max(worst.appeared, times.appeared),
				max(worst.reload, times.reload)}
			b.ReportMetric(times.acknowledged.Seconds(), "s-acknowledged")
			b.ReportMetric(times.appeared.Seconds(), "s-appeared")
		})
	}
	switch row := strings.Join(cells, " | "); {
	case !ok:
		table.rows = append(table.rows, row+" | failed: see above | | |")
	case ran: // agree has compared the pages with what was said
		table.rows = append(table.rows, fmt.Sprintf("%s | %.1f s | %.1f s | %.1f s | none", row,
			worst.acknowledged.Seconds(), worst.appeared.Seconds(), worst.reload.Seconds()))
	}
}

func (table *outageTable) print(columns ...string) {
	columns = append(columns, "acknowledged", "appears", "reload", "lost or doubled")
	fmt.Printf("\n%s\n---%s\n%s\n\n",
		strings.Join(columns, " | "), strings.Repeat("|---", len(columns)-1), strings.Join(table.rows, "\n"))
}

var rounds = flag.Int("rounds", 1, "how often BenchmarkFailover and BenchmarkProxies measure each row")
