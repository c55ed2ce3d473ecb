//go:build slow || nightly

package browser

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"parley/core/chat"
	"parley/internal/testing/proctest"
)

// slowLine returns an address that leads to url with round trips of 150 ms, and 1.6 Mbit/s for each connection.
// Connecting costs nothing.
func slowLine(b *testing.B, url string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(b, err)
	var running sync.WaitGroup
	b.Cleanup(func() { _ = l.Close(); running.Wait() })
	running.Go(func() {
		for in, err := l.Accept(); err == nil; in, err = l.Accept() {
			if out, err := net.Dial("tcp", strings.TrimPrefix(url, "http://")); err == nil {
				running.Go(func() { copySlowly(in, out) })
				running.Go(func() { copySlowly(out, in) })
			}
		}
	})
	return "http://" + l.Addr().String()
}

func copySlowly(to, from net.Conn) {
	type packet struct {
		data []byte
		due  time.Time
	}
	packets := make(chan packet, 1000)
	go func() {
		defer close(packets)
		for free := time.Now(); ; {
			data := make([]byte, 1400)
			n, err := from.Read(data)
			if err != nil {
				return
			}
			free = time.Now().Add(max(time.Until(free), 0) + time.Duration(n)*5*time.Microsecond)
			packets <- packet{data[:n], free.Add(75 * time.Millisecond)}
		}
	}()
	for p := range packets {
		time.Sleep(time.Until(p.due))
		_, _ = to.Write(p.data)
	}
	_ = to.Close()
}

// timeFirstMessage gives the time from the start of the navigation to the end of the first frame that has a message.
const timeFirstMessage = `window.shownMs = new Promise((done) => new MutationObserver((_, observer) => {
	if (!document.querySelector('article')) return;
	observer.disconnect();
	requestAnimationFrame(() => scheduler.postTask(() => done(performance.now()), { priority: 'user-blocking' }));
}).observe(document, { subtree: true, childList: true }))`

// phone is a browser that has kept the page, with 300 messages in #general.
type phone struct {
	*tab
	url, tapURL string
}

// startPhone lets bob write the last messages, if write is set.
func startPhone(b *testing.B, write func(bob person) chat.Result) phone {
	c := startCluster(b, 1)
	url := slowLine(b, c.pageOf(1))
	ada := open(b, url).signUp("ada")
	ada.hasKept()
	uid := ada.uid()
	check(b, ada.window.navigate("about:blank"))
	bob := c.person(chat.Signup{Name: "bob"})
	last := bob.fill("#general", 300)
	if write != nil {
		last = write(bob)
	}
	return phone{ada, url, fmt.Sprintf("%s/?account=%d#/c/%d/%d", url, uid, last.Conversation, last.Seq)}
}

// timeVisit opens url in a new window, with a processor that is four times slower. With reload it also times a reload.
func (p phone) timeVisit(url string, reload bool) (ms []float64) {
	q := p.another("about:blank")
	check(p.t, q.window.resize(360, 740))
	devtools(q, page.AddScriptToEvaluateOnNewDocument, `{"source":%q}`, timeFirstMessage)
	devtools(q, emulation.SetCPUThrottlingRate, `{"rate":4}`)
	check(p.t, q.window.navigate(url))
	ms = append(ms, value[float64](q, "shownMs"))
	if reload {
		time.Sleep(time.Second) // for what the page does in the background
		q.do(chromedp.Reload())
		ms = append(ms, value[float64](q, "shownMs"))
	}
	check(p.t, chromedp.Cancel(q.ctx))
	return ms
}

// How long a slow phone takes to show a message, alternating between the latest release and the current source.
func BenchmarkSlowPhone(b *testing.B) {
	latest := proctest.Latest()
	uninstall := install(b, latest)
	released := startPhone(b, nil)
	uninstall()
	comparePhones(b, latest.Name, released, startPhone(b, nil))
}

// The same with no custom emoji and with 1,000. In both clusters the last twenty messages name twenty of them.
func BenchmarkSlowPhoneWithEmoji(b *testing.B) {
	with := func(emoji int) phone {
		return startPhone(b, func(bob person) (last chat.Result) {
			bob.addManyEmoji(emoji)
			for i := range 20 {
				last = bob.say("#general", fmt.Sprintf("well done :e%d:", 50*i))
			}
			return last
		})
	}
	comparePhones(b, "no-emoji", with(0), with(1000))
}

// comparePhones times two phones in turns. Each figure is the median of fifteen. base names the first phone.
func comparePhones(b *testing.B, base string, phones ...phone) {
	const rounds = 15
	var times [3][2][]float64 // by kind of visit, and by phone
	for range rounds {
		for i, p := range phones {
			for kind, ms := range append(p.timeVisit(p.url, true), p.timeVisit(p.tapURL, false)...) {
				times[kind][i] = append(times[kind][i], ms)
			}
		}
	}
	median := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[rounds/2] }
	for kind, name := range []string{"open", "reload", "tap"} {
		before := median(times[kind][0])
		today := median(times[kind][1])
		b.Logf("%s: %.0f ms with %s, and else %.0f ms", name, times[kind][0], base, times[kind][1])
		b.ReportMetric(before, name+"-"+base+"-ms")
		b.ReportMetric(today, name+"-ms")
		b.ReportMetric(today/before, name+"-ratio")
	}
}
