package e2e

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

var cgroups = flag.String("cgroups", "",
	"BenchmarkPressure: a `directory` with control groups n1, n2 and n3 for the servers")

// BenchmarkPressure presses the leader of three real servers in one way after the other, and then in all at once. It
// reports each server's memory and descriptors at their highest, and how long a bystander waits.
// docs/reference/limits.md has the figures.
func BenchmarkPressure(b *testing.B) {
	cases := []struct {
		name  string
		press func(*pressure)
	}{
		{"quiet", func(*pressure) {}},
		{"hellos", (*pressure).hellos},
		{"pages", (*pressure).pages},
		{"unfinished", (*pressure).unfinished},
		{"streams", (*pressure).streams},
		{"tiny-calls", (*pressure).tinyCalls},
		{"guesses", (*pressure).guesses},
	}
	for _, c := range cases {
		b.Run(c.name, func(b *testing.B) { underPressure(b, c.press) })
	}
	b.Run("all", func(b *testing.B) {
		underPressure(b, func(p *pressure) {
			p.hellos() // first, so that the rest meets a full server
			var pressing sync.WaitGroup
			for _, c := range cases[2:] {
				pressing.Go(func() { c.press(p) })
			}
			pressing.Wait()
		})
	})
}

// pressure is what presses one server until its context ends.
type pressure struct {
	ctx     context.Context
	address string
	authors []*realnettest.Person // each has a page of 8 MB
	running sync.WaitGroup
}

// connect makes n connections, has each say something, and keeps them open.
func (p *pressure) connect(n int, say func(i int, r *realnettest.RawConn)) {
	for i := 0; i < n && p.ctx.Err() == nil; i++ {
		r, err := realnettest.DialRaw(p.address)
		if err != nil {
			continue // the descriptors of the server show how many there were
		}
		context.AfterFunc(p.ctx, func() { _ = r.Close() })
		say(i, r)
		p.running.Go(func() {
			for {
				select {
				case <-time.After(9 * time.Second):
					r.KeepAlive()
				case <-r.Ended:
					return
				}
			}
		})
	}
}

func (p *pressure) hellos() {
	var dialing sync.WaitGroup
	for range 4 {
		dialing.Go(func() { p.connect(17000/4, func(_ int, r *realnettest.RawConn) { r.Session(&wire.ClientFrame{}) }) })
	}
	dialing.Wait()
}

func (p *pressure) pages() {
	p.connect(63, func(i int, r *realnettest.RawConn) {
		who := p.authors[i%len(p.authors)]
		r.Session(who.QueryFrame(500, replica.History{With: who.Name, Latest: true, Limit: 500}))
	})
}

func (p *pressure) unfinished() {
	part := make([]byte, 1000<<10)
	p.connect(30, func(_ int, r *realnettest.RawConn) {
		for range 100 {
			r.Session(&wire.ClientFrame{})
			r.Message(wire.MaxFrame, part)
		}
	})
}

func (p *pressure) streams() {
	p.connect(100, func(_ int, r *realnettest.RawConn) {
		for range 4000 {
			r.Open(wire.Chat_Status_FullMethodName)
		}
	})
}

func (p *pressure) tinyCalls() {
	calls := bytes.Repeat([]byte{2<<3 | 2, 0}, 500_000)
	p.connect(100, func(_ int, r *realnettest.RawConn) {
		r.Session(&wire.ClientFrame{})
		r.Message(len(calls), calls)
	})
}

// guesses tries passwords on 32 connections, each 100 times a second.
func (p *pressure) guesses() {
	for range 32 {
		p.running.Go(func() {
			who := realnettest.NewPerson("", "wrong", []string{p.address})
			defer who.Close()
			for who.DSeq = 1; p.ctx.Err() == nil; <-time.After(10 * time.Millisecond) {
				_, _ = who.Repeat(p.ctx, chat.Login{Name: "ada"})
			}
		})
	}
}

func underPressure(b *testing.B, press func(*pressure)) {
	s := found(b, 3, "--send-rate", "0")
	for i := range s.Servers {
		s.Launch(i, parleyd("serve", "--data", s.Dirs[i], "--max-per-address", "16384"))
		if *cgroups != "" {
			if err := os.WriteFile(
				filepath.Join(*cgroups, name(i), "cgroup.procs"), fmt.Append(nil, s.Servers[i].Pid()), 0,
			); err != nil {
				b.Fatal(err)
			}
		}
	}
	signup := func(name string) *realnettest.Person {
		who := realnettest.NewPerson(name, "right", s.Addresses)
		b.Cleanup(who.Close)
		who.Signup(b)
		return who
	}
	p := &pressure{}
	ada := signup("ada")
	for i := range 9 {
		who := signup(fmt.Sprint("author", i))
		p.authors = append(p.authors, who)
		p.running.Go(func() {
			for range 500 {
				who.Say(b, who.Name, strings.Repeat("x", 16<<10))
			}
		})
	}
	p.running.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer p.running.Wait()
	defer cancel()
	p.ctx = ctx
	p.address = s.Addresses[s.leader()]
	p.running.Go(func() {
		press(p)
		time.AfterFunc(10*time.Second, cancel)
	})
	standBy(ctx, b, s, ada)
}

// standBy has ada send, read a page, and now and then log in, and reports what she and the servers went through.
func standBy(ctx context.Context, b *testing.B, s *servers, ada *realnettest.Person) {
	took := map[string][]time.Duration{}
	files := make([]int, len(s.Servers))
	timed := func(what string, ask func(context.Context) (replica.Reply, error)) {
		begin := time.Now()
		if r, err := ask(patient(b)); err != nil || r.Code != "" {
			b.Fatalf("%s: %s %v", what, r.Code, err)
		}
		took[what] = append(took[what], time.Since(begin))
	}
	for round := 0; ctx.Err() == nil; round++ {
		<-time.After(50 * time.Millisecond)
		timed("send", func(ctx context.Context) (replica.Reply, error) {
			return ada.Command(ctx, chat.Send{To: "ada", Body: "hello"})
		})
		timed("page", func(ctx context.Context) (replica.Reply, error) {
			return ada.Query(ctx, replica.History{With: "ada", Latest: true})
		})
		if round%10 != 0 {
			continue
		}
		timed("login", func(ctx context.Context) (replica.Reply, error) {
			return ada.Command(ctx, chat.Login{Name: "ada"})
		})
		for i, r := range s.Servers {
			open, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", r.Pid()))
			files[i] = max(files[i], len(open))
		}
	}
	b.ReportMetric(0, "ns/op")
	for what, list := range took {
		slices.Sort(list)
		b.ReportMetric(list[len(list)/2].Seconds()*1000, what+"-p50-ms")
		b.ReportMetric(list[len(list)-1].Seconds()*1000, what+"-max-ms")
	}
	for i, r := range s.Servers {
		peak := gauge.PeakMB(r.Pid())
		if peak == 0 {
			b.Errorf("%s has ended", name(i))
		}
		b.ReportMetric(peak, name(i)+"-MB")
		b.ReportMetric(float64(files[i]), name(i)+"-files")
	}
}
