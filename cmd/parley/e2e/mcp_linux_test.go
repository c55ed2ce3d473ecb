package e2e

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
	"unsafe"

	sdk "github.com/modelcontextprotocol/go-sdk/mcp"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// An agent and the terminal UI share a profile. Both can send, and the UI still gets every message.
func TestMCPBesideTheTerminalUI(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("ada", 0, "send #ops 一")
	home := filepath.Join(p.dir, "bob")
	s := sitAt(t, parley(t, home, p.servers.addresses(), "tui", "#ops"))
	proctest.Ioctl(t, s.slave, syscall.TIOCSWINSZ, unsafe.Pointer(&[4]uint16{36, 120}))
	s.see("一")
	a := connectAgent(t, &sdk.CommandTransport{Command: parley(t, home, p.servers.addresses(), "mcp", "--write")})
	a.gets("send", `"conversation": "#ops", "text": "二", "key": "1"`, `"number":3`)
	s.see("二")
	s.press("三\r")
	realnettest.Until(t, "the message from the UI", func() bool {
		return strings.Contains(a.call("history", `"conversation": "#ops"`), "三")
	})
	a.gets("send", `"conversation": "#ops", "text": "四", "key": "2"`, `"number":5`)
	ok(t, a.Close()) // the exit code is 0
	p.as("ada", 0, "send #ops 五")
	s.see("五")
	p.agent("ada", "").lists("history", `"conversation": "#ops", "after": 1`, "text", "一 二 三 四 五")
}

// BenchmarkMCPSearch times an agent's searches of 100,000 messages in 100 rooms, through a parley process and one server.
// Messages and searches draw from 50,000 words by Zipf's law.
func BenchmarkMCPSearch(b *testing.B) {
	options := benchOptions()
	options.NoSearch = false
	servers := realnettest.Start(b, options).Upgraded().Addresses()
	var writers sync.WaitGroup
	for i := range 100 {
		p := realnettest.NewPerson(fmt.Sprint("writer", i), "", servers)
		p.Signup(b)
		writers.Go(func() {
			defer p.Close()
			room := fmt.Sprint("#r", i)
			say := zipfWords(uint64(i))
			reply, err := p.Command(b.Context(), chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: room}})
			for n := 0; n < benchMessages/100 && err == nil && reply.Code == ""; n++ {
				reply, err = p.Command(b.Context(), chat.Send{To: room, Body: say(12)})
			}
			if err != nil || reply.Code != "" {
				b.Errorf("fill %s: %s, %v", room, reply.Code, err)
			}
		})
	}
	writers.Wait()
	home := filepath.Join(b.TempDir(), "ada")
	proctest.Output(b, parley(b, home, servers, "signup", "ada"))
	for _, rooms := range []string{"", "--rooms=r1,r2,r3,r4,r5"} {
		a := connectAgent(b, &sdk.CommandTransport{Command: parley(b, home, servers, strings.Fields("mcp "+rooms)...)})
		a.gets("search", `"query": "w0x"`, "next_cursor") // also waits for the index
		for _, words := range []int{1, 3} {
			b.Run(fmt.Sprintf("words=%d%s", words, rooms), func(b *testing.B) { timeMCPSearches(b, a.ClientSession, words) })
		}
	}
}

func timeMCPSearches(b *testing.B, session *sdk.ClientSession, words int) {
	say := zipfWords(1000)
	var times []float64
	for b.Loop() {
		begun := time.Now()
		agent{b, session}.gets("search", fmt.Sprintf(`"query": %q`, say(words)), `^\{"items"`)
		times = append(times, time.Since(begun).Seconds()*1000)
	}
	slices.Sort(times)
	b.ReportMetric(times[len(times)/2], "p50-ms")
	b.ReportMetric(times[len(times)*99/100], "p99-ms")
}

func zipfWords(seed uint64) func(n int) string {
	zipf := rand.NewZipf(rand.New(rand.NewPCG(seed, 1)), 1.01, 1, 49_999)
	return func(n int) string {
		words := make([]string, n)
		for i := range words {
			words[i] = fmt.Sprintf("w%dx", zipf.Uint64())
		}
		return strings.Join(words, " ")
	}
}
