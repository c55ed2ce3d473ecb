//go:build slow || nightly

package browser

import (
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"parley/cmd/parleybench/gauge"
	"parley/core/chat"
)

var (
	messages = flag.Int("messages", 100_000,
		"in the room of BenchmarkLongRoom, BenchmarkLongThreads and BenchmarkActivityMemory")
	pages = flag.Int("pages", 1000, "that BenchmarkOpenPages opens")
)

// What a browser transfers over HTTP until a new user is in #general, by its own count.
func BenchmarkFirstVisit(b *testing.B) {
	ada := open(b, startCluster(b, 1).url).signUp("ada")
	b.ReportMetric(value[float64](ada,
		"performance.getEntries().reduce((sum, e) => sum + (e.transferSize ?? 0), 0) / 1000"), "kB")
}

// timeOpening gives the time from a click on a room to the frame after the one that shows a text.
const timeOpening = `await (async () => {
	const scroller = all('.scroller')[0], begin = performance.now();
	all('#rooms a').find((a) => a.title === $[0]).click();
	do await new Promise(requestAnimationFrame); while (!scroller.textContent.includes($[1]));
	await new Promise(requestAnimationFrame);
	return performance.now() - begin;
})()`

// timeScrolling scrolls back by 60 pixels a frame. It gives the times between frames; as a negative one if nothing was
// left to show.
const timeScrolling = `await (async () => {
	const scroller = all('.scroller')[0], times = [];
	for (let last = await new Promise(requestAnimationFrame); times.length < 600;) {
		scroller.scrollTop -= 60;
		const now = await new Promise(requestAnimationFrame);
		times.push(scroller.scrollTop > 0 ? now - last : last - now);
		last = now;
	}
	return times;
})()`

// A long room is opened 21 times, and then scrolled for 600 frames. Three servers and the browser share the machine.
func BenchmarkLongRoom(b *testing.B) {
	c := startCluster(b, 3)
	room := chat.Where{Name: "#long"}
	bob := c.person(chat.Signup{Name: "bob"})
	bob.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: room})
	bob.fill(room.Name, *messages)
	ada := open(b, c.url).signUp("ada")
	bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: room, User: "ada"})
	ada.sees("#rooms", "long")
	var opens []float64
	for range 21 {
		value[float64](ada, timeOpening, "#general", "Welcome to #general")
		opens = append(opens, value[float64](ada, timeOpening, room.Name, fmt.Sprint("message ", *messages)))
	}
	slices.Sort(opens)
	b.ReportMetric(opens[10], "open-p50-ms")
	b.ReportMetric(opens[20], "open-max-ms")
	frames := value[[]float64](ada, timeScrolling)
	b.ReportMetric(slices.Max(frames), "frame-max-ms")
	b.ReportMetric(float64(len(slices.DeleteFunc(frames, func(ms float64) bool { return ms >= 0 && ms < 25 }))),
		"late-of-600-frames")
}

// How much a server's peak memory grows with open pages. Each is a WebSocket of another account that asks
// what a page asks.
func BenchmarkOpenPages(b *testing.B) {
	c := startCluster(b, 1, "--auth", "open") // hashing passwords would set the peak
	url := c.pageOf(1)
	before := gauge.PeakMB(c.pid(1))
	for i := range *pages {
		r, _ := http.NewRequest("POST", url+"/api/session",
			strings.NewReader(fmt.Sprintf(`{"signup":{"name":"u%d"}}`, i)))
		r.Header.Set("Origin", url)
		answer, err := http.DefaultClient.Do(r)
		check(b, err)
		check(b, answer.Body.Close())
		cookie := answer.Cookies()[0]
		r.AddCookie(cookie)
		ws, _, err := websocket.Dial(b.Context(), url+"/api/socket?device="+cookie.Value[:32],
			&websocket.DialOptions{HTTPHeader: r.Header})
		check(b, err)
		defer ws.CloseNow()
		check(b, ws.Write(b.Context(), websocket.MessageText, []byte(`{"attaches":[{"sub":1,"fromCursor":true,"rooms":true,"reads":true}],
			"calls":[{"id":1,"listConversations":{}},{"id":2,"history":{"with":"#general","latest":true}}]}`)))
		for text := []byte(nil); !strings.Contains(string(text), `"attached":[{`); {
			_, text, err = ws.Read(b.Context())
			check(b, err)
		}
	}
	b.ReportMetric(before, "MB-before")
	b.ReportMetric(gauge.PeakMB(c.pid(1))-before, "MB-more")
}
