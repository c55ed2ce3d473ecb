package web

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/core/chat"
	"parley/realnet/realnettest"
	"parley/realnet/web/internal/webapi"
)

// flood makes so many requests on each of some connections, each with a key of its own.
func (b apiBot) flood(client *http.Client, path, body string, connections, each int) time.Duration {
	begin := time.Now()
	var running sync.WaitGroup
	for range connections {
		running.Go(func() {
			for range each {
				r, _ := http.NewRequest("POST", b.url+path, strings.NewReader(body))
				r.Header = b.keyed(rand.Text()).header
				answer, err := client.Do(r)
				if err != nil {
					b.t.Error(err)
					return
				}
				if said, _ := io.ReadAll(answer.Body); string(said) != "ok" &&
					!bytes.Contains(said, []byte(`"ok":true`)) {
					b.t.Errorf("%s", said)
				}
				answer.Body.Close()
			}
		})
	}
	running.Wait()
	return time.Since(begin)
}

func floodClient(b *testing.B) *http.Client {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 16}}
	b.Cleanup(client.CloseIdleConnections)
	return client
}

// BenchmarkPostMessage sends the same request to chat.postMessage and to a bot's webhook, on three servers. The two
// take turns, so that other load on the machine meets both.
func BenchmarkPostMessage(b *testing.B) {
	c := start(b, Config{}, realnettest.Options{Size: 3, NoSearch: true, Tuning: realnettest.Patient}).Upgraded()
	bot := newAPIBot(b, c, "echo")
	client := floodClient(b)
	bot.ok("conversations.join", "channel", "general")
	const (
		body = `{"channel": "#general", "text": "The backup is *done*."}`
		each = 20
	)
	for i, role := range []string{"leader", "follower"} {
		for _, connections := range []int{1, 16} {
			b.Run(fmt.Sprint(role, "/", connections), func(b *testing.B) {
				bot := bot.at(c, (c.Leader()+i)%3)
				var api, hook time.Duration
				for b.Loop() {
					api += bot.flood(client, "/api/chat.postMessage", body, connections, each)
					hook += bot.flood(client, webapi.HooksPath+bot.token, body, connections, each)
				}
				b.ReportMetric(float64(b.N*connections*each)/api.Seconds(), "api/s")
				b.ReportMetric(float64(b.N*connections*each)/hook.Seconds(), "webhook/s")
			})
		}
	}
}

// BenchmarkUnreadSocket sends messages of 4,000 bytes to a bot that never reads its socket. It reports the heap that
// closing the socket frees.
func BenchmarkUnreadSocket(b *testing.B) {
	heap := func() float64 {
		var m runtime.MemStats
		time.Sleep(2 * time.Second) // until the server has stored all, and let go of a session
		runtime.GC()
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc) / 1e6
	}
	served := func() bool {
		stacks := make([]byte, 1<<20)
		return bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("botSocket"))
	}
	for _, messages := range []int{400, 1600, 6400} {
		b.Run(fmt.Sprint(messages), func(b *testing.B) {
			for b.Loop() {
				c := start(b, Config{}, realnettest.Options{NoSearch: true}).Upgraded()
				operateOn(b, c, chat.Set{Name: "max-queue", Value: "100000"})
				s := newAPIBot(b, c, "deaf").connect()
				writer := newAPIBot(b, c, "writer")
				writer.flood(floodClient(b), webapi.HooksPath+writer.token,
					"channel=@deaf&text="+strings.Repeat("x", 4000), 16, messages/16)
				open := heap()
				if !served() {
					b.Fatal("the server has closed the socket before it was measured: the machine is too busy")
				}
				_ = s.CloseNow()
				c.Until("the socket's end", func() bool { return !served() })
				b.ReportMetric(open-heap(), "MB-held")
				c.Close()
			}
		})
	}
}
