//go:build unix

package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

var messages = flag.Int("messages", 10_000, "how many BenchmarkSearch writes first")

const people = 20

// vocabulary has 50,000 made-up words, the most common first. All have three letters or more, so a forgiving search
// takes each for a beginning. Common words are short, and every third is an earlier word with an ending.
var vocabulary = sync.OnceValue(func() (list []string) {
	random := rand.New(rand.NewPCG(1, 1))
	seen := map[string]bool{}
	for len(list) < 50_000 {
		word := ""
		for i := range 2 + len(fmt.Sprint(len(list))) + random.IntN(2) {
			letters := [...]string{"tttnnssrrhhdlcmwfgpbvk", "eeeaaooiu"}[i%2]
			word += string(letters[random.IntN(len(letters))])
		}
		if len(list)%3 == 2 {
			word = list[random.IntN(len(list))] + [...]string{"s", "ed", "ing", "er"}[random.IntN(4)]
		}
		if !seen[word] {
			list = append(list, word)
			seen[word] = true
		}
	}
	return list
})

// speaker returns a function that draws words by Zipf's law.
func speaker(random *rand.Rand) func(words int) string {
	zipf := rand.NewZipf(random, 1.01, 1, uint64(len(vocabulary())-1))
	return func(words int) string {
		list := make([]string, words)
		for i := range list {
			list[i] = vocabulary()[zipf.Uint64()]
		}
		return strings.Join(list, " ")
	}
}

// broadestBeginning gives the three letters that begin the most words of all texts.
func broadestBeginning() string {
	share := map[string]float64{}
	for rank, word := range vocabulary() {
		share[word[:3]] += 1 / float64(1+rank)
	}
	return slices.MaxFunc(slices.Sorted(maps.Keys(share)), func(a, b string) int {
		return cmp.Compare(share[a], share[b])
	})
}

// BenchmarkSearch times forgiving searches from a client to one server and back. Each search draws its words anew, as
// often as people write them. One that finds less than a page goes through the whole index.
func BenchmarkSearch(b *testing.B) {
	asker := filledServer(b)
	random := rand.New(rand.NewPCG(2, 2))
	say := speaker(random)
	broadest := broadestBeginning()
	rare := func() string { return vocabulary()[10_000+random.IntN(40_000)] }
	for _, c := range []struct {
		name  string
		typed func() string
	}{
		{"one word", func() string { return say(1) }},
		{"two words", func() string { return say(2) }},
		{"three words", func() string { return say(3) }},
		{"three exact words", func() string { return `"` + strings.ReplaceAll(say(3), " ", `" "`) + `"` }},
		{"rare word", rare},
		{"phrase", func() string { return `"` + say(3) + `"` }},
		{"excluded word", func() string { return say(1) + " -" + say(1) }},
		{"filter", func() string {
			return say(1) + [...]string{" has:link", " is:thread", " from:u3", " in:@u1", " on:today"}[random.IntN(5)]
		}},
		{"broadest beginning", func() string { return broadest }},
		{"broadest beginning and a rare word", func() string { return broadest + " " + rare() }},
	} {
		b.Run(c.name, func(b *testing.B) { timeSearches(b, asker, c.typed) })
	}
}

func timeSearches(b *testing.B, asker *client.Client, typed func() string) {
	var tookMs, workedMs []float64
	hits := 0
	for b.Loop() {
		begin := time.Now()
		worked := processorTime()
		q, err := client.ParseForgivingSearch(typed(), "u0", begin)
		if err != nil {
			b.Fatal(err)
		}
		r, err := asker.Ask(b.Context(), q, false)
		if err != nil || r.Code != "" {
			b.Fatal(r.Why, err)
		}
		tookMs = append(tookMs, time.Since(begin).Seconds()*1000)
		hits = hits + len(r.Found.Hits)
		workedMs = append(workedMs, (processorTime()-worked).Seconds()*1000)
	}
	slices.Sort(tookMs)
	slices.Sort(workedMs)
	b.ReportMetric(workedMs[len(workedMs)*95/100], "cpu-p95-ms") // a busy machine changes this least
	b.ReportMetric(tookMs[len(tookMs)/2], "p50-ms")
	b.ReportMetric(tookMs[len(tookMs)*95/100], "p95-ms")
	b.ReportMetric(slices.Max(tookMs), "worst-ms")
	b.ReportMetric(float64(hits)/float64(len(tookMs)), "hits")
}

// filledServer returns a client of a server that has indexed all messages.
func filledServer(b *testing.B) *client.Client {
	settings := realnettest.Settings()
	settings.MaxQueue = 1_000_000
	c := realnettest.Start(b, realnettest.Options{Size: 1, Settings: &settings, Tuning: replica.Config{Share: 100}})
	var clients []*client.Client
	for i := range people {
		clients = append(clients, signUp(b, c, i))
		done(b, clients[i].Submit(chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: fmt.Sprint("#r", i)},
			Private: true}))
	}
	begin := time.Now()
	var writers sync.WaitGroup
	for i, writer := range clients {
		writers.Go(func() { write(b, writer, i, *messages/people) })
	}
	writers.Wait()
	written := time.Now()
	for range time.Tick(100 * time.Millisecond) {
		if r, _ := clients[0].Ask(b.Context(), replica.Search{Words: "none"}, false); r.Found != nil &&
			r.Found.Indexed == r.Pos.Index {
			break
		}
	}
	info, _ := os.Stat(filepath.Join(c.Dir(0), "search", "index.db"))
	fmt.Printf("%d messages written in %v, all indexed %v later, in %d MB\n",
		*messages, written.Sub(begin), time.Since(written), info.Size()/1e6)
	return clients[0]
}

// write sends n messages of twelve words: a tenth to a public room, a tenth to a private one, and the rest to people.
// One in twenty has a link, and one in a hundred is a reply in a thread.
func write(b *testing.B, writer *client.Client, me, n int) {
	random := rand.New(rand.NewPCG(1, uint64(me)))
	say := speaker(random)
	var open []<-chan client.Outcome
	for i := range n {
		to := []string{chat.General, fmt.Sprint("#r", me), fmt.Sprint("u", random.IntN(people))}[min(i%10, 2)]
		send := chat.Send{To: to, Body: say(12)}
		if random.IntN(20) == 0 {
			send.Body += " https://a.example/" + say(1)
		}
		if i%100 == 91 {
			send.ReplyTo = uint64(i/10 - 5)
			send.Placement = chat.InThread
		}
		for open = append(open, writer.Submit(send)); len(open) > min(32, n-1-i); open = open[1:] {
			done(b, open[0])
		}
	}
}

func processorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it fails only for invalid arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
