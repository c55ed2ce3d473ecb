//go:build slow || nightly

package browser

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/realnet/realnettest"
)

// submit gives n commands, many at a time, and waits for the last.
func (p person) submit(n int, command func(i int) chat.Command) {
	for i := range n - 1 {
		if done := p.Submit(command(i)); i%1000 == 999 {
			<-done
		}
	}
	p.do(command(n - 1))
}

// fillThreads writes roots and then replies to each of them, in rounds of a hundred threads.
func (p person) fillThreads(room string, threads, replies int) {
	const round = 100
	for range threads / round {
		last := p.fill(room, round).Seq
		p.submit(round*replies, func(i int) chat.Command {
			return chat.Send{To: room, Body: fmt.Sprint("answer ", i), ReplyTo: last - uint64(i%round),
				Placement: chat.InThread}
		})
	}
}

// timeOpeningThread gives the time from a click on the last count of replies to the frame after the one
// that shows a text.
const timeOpeningThread = `await (async () => {
	const begin = performance.now();
	all('a.replies').at(-1).click();
	do await new Promise(requestAnimationFrame); while (!all('#thread .scroller')[0]?.textContent.includes($[0]));
	await new Promise(requestAnimationFrame);
	return performance.now() - begin;
})()`

// Half of a room's messages are replies, and the last 5,000 of those are in one thread. The room and that thread are
// opened 21 times each.
func BenchmarkLongThreads(b *testing.B) {
	const long = 5000
	c := startCluster(b, 3)
	room := chat.Where{Name: "#long"}
	bob := c.person(chat.Signup{Name: "bob"})
	bob.do(chat.ChangeRoom{Op: chat.CreateRoom, Room: room})
	threads := (*messages/2 - long) / 5
	bob.fill(room.Name, *messages/2-threads)
	bob.fillThreads(room.Name, threads, 5)
	bob.fillThread(room.Name, bob.say(room.Name, "the last root"), long)
	ada := open(b, c.url).signUp("ada")
	bob.do(chat.ChangeRoom{Op: chat.InviteMember, Room: room, User: "ada"})
	ada.sees("#rooms", "long")
	var rooms, replies []float64
	for range 21 {
		value[float64](ada, timeOpening, "#general", "Welcome to #general")
		rooms = append(rooms, value[float64](ada, timeOpening, room.Name, "the last root"))
		replies = append(replies, value[float64](ada, timeOpeningThread, fmt.Sprint("reply ", long)))
	}
	for name, times := range map[string][]float64{"room": rooms, "thread": replies} {
		slices.Sort(times)
		b.ReportMetric(times[10], name+"-p50-ms")
		b.ReportMetric(times[20], name+"-max-ms")
	}
}

// A server's live heap when it is new, when it has taken half of the messages, and when it has all. The second half has
// the threads, which a tenth of all messages begin. Then three tenths get a reaction.
func BenchmarkActivityMemory(b *testing.B) {
	c := startCluster(b, 1)
	metrics := realnettest.FreeAddresses(b, 1)[0]
	bob := c.person(chat.Signup{Name: "bob"})
	c.Interrupt()
	c.restart(1, "--metrics", metrics)
	bob.say(chat.General, "hello")
	b.ReportMetric(liveHeapMB(b, metrics), "MB-new")
	bob.fill(chat.General, *messages/2)
	b.ReportMetric(liveHeapMB(b, metrics), "MB-plain-half")
	bob.fillThreads(chat.General, *messages/10, 4)
	bob.submit(*messages*3/10, func(i int) chat.Command {
		return chat.React{In: chat.Where{Name: chat.General}, Seq: uint64(1 + 3*i), Emoji: "🎉"}
	})
	b.ReportMetric(liveHeapMB(b, metrics), "MB-all")
}

// liveHeapMB has a server collect its garbage, and gives what is left.
func liveHeapMB(b *testing.B, metrics string) (mb float64) {
	answer, err := http.Get("http://" + metrics + "/debug/pprof/heap?gc=1&debug=1")
	check(b, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	check(b, err)
	_, rest, _ := strings.Cut(string(text), "# HeapAlloc = ")
	_, err = fmt.Sscan(rest, &mb)
	check(b, err)
	return mb / 1e6
}
