package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/wire"
)

// The benchmark of a working day. People have the page open (people_page.go), and write, react, type and scroll at fixed rates.
// After the measurement the leader is killed, and they go on.

var peopleBenchmark = tableBenchmark{"people | messages a second | deliveries a second | p50 | p99 | missing | servers' cores | load's cores | " +
	"server time a delivery | a server's memory | back after a kill | others cut off | others' p99", timeWorkday}

// Everybody is in one room of each size. percent says how much happens in rooms of that size: a message reaches 100 people on average.
var roomSizes = [...]struct{ members, percent int }{{5, 40}, {20, 31}, {100, 22}, {1000, 7}}

// habits are what people do, and how often for every 100 messages. Writing is the first.
var habits = []struct {
	percent int
	do      func(p *page, in *team, due time.Duration)
}{{100, (*page).write}, {50, (*page).react}, {100, (*page).typeIn}, {50, (*page).scroll}}

const (
	visibleEvery = 5  // one page in so many is visible, and only those people do anything
	pastMessages = 50 // that each room has at the beginning: a page of history
	afterKill    = 10 * time.Second
)

// team is the members of one room.
type team struct {
	id    chat.ConversationID
	name  string
	pages []*page
}

// workday is one run.
type workday struct {
	o       *options
	origins []string // of the servers' pages
	pages   []*page
	running sync.WaitGroup

	steady, outage phase
	killed         atomic.Int32 // the server's place in origins; -1: none is
}

// phase counts the deliveries of the messages that were due in it.
type phase struct {
	window
	latencies          *gauge.Latencies
	messages, expected atomic.Int64
}

func (d *workday) phaseOf(due time.Duration) *phase {
	for _, p := range []*phase{&d.steady, &d.outage} {
		if p.has(due) {
			return p
		}
	}
	return nil
}

// counts says whether a page's deliveries count in a phase. During the outage those of the killed server's people do not.
func (d *workday) counts(in *phase, p *page) bool {
	return in == &d.steady || in != nil && p.home != int(d.killed.Load())
}

func timeWorkday(ctx context.Context, o *options) (rows []string, err error) {
	err = withCluster(ctx, o, func(own *cluster, _ *load) error {
		d := &workday{o: o, steady: phase{latencies: gauge.NewLatencies()}, outage: phase{latencies: gauge.NewLatencies()}}
		d.killed.Store(-1)
		ctx, cancel := context.WithCancel(ctx)
		defer d.running.Wait()
		defer cancel()
		if err := d.gather(ctx, own); err != nil {
			return err
		}
		row, err := d.measure(ctx, own)
		if err == nil {
			rows = append(rows, row)
		}
		return err
	})
	return rows, err
}

// gather signs everybody up, makes the rooms, and waits until all pages are online.
func (d *workday) gather(ctx context.Context, own *cluster) error {
	for _, p := range own.replicas {
		if err := until(ctx, "the page to listen", func() bool { return strings.HasPrefix(p.status(ctx).GetPage(), "https://") }); err != nil {
			return err
		}
		d.origins = append(d.origins, p.status(ctx).GetPage())
	}
	for i := range d.o.people {
		d.pages = append(d.pages, newPage(d, i))
	}
	if err := each(ctx, d.pages, (*page).signUp); err != nil {
		return err
	}
	if err := d.makeRooms(ctx, own); err != nil {
		return fmt.Errorf("make the rooms: %w", err)
	}
	return each(ctx, d.pages, func(p *page, waiting context.Context) error {
		d.running.Go(func() { p.stayOnline(ctx) })
		return poll(waiting, p.name+" to be online", p.online.Load)
	})
}

// makeRooms imports them, so that they have a past which is in nobody's feed.
func (d *workday) makeRooms(ctx context.Context, own *cluster) error {
	im, err := realnet.OpenImport(ctx, own.replicas[0].dir)
	if err != nil {
		return err
	}
	defer im.Close()
	text := newProse(d.o.size)
	for kind, size := range roomSizes {
		for members := range slices.Chunk(d.pages, size.members) {
			t := &team{name: fmt.Sprintf("#%s-%d", members[0].name, size.members), pages: members}
			if err := t.make(ctx, im, text); err != nil {
				return err
			}
			for _, p := range members {
				p.teams[kind], p.seen[t.id] = t, pastMessages
			}
		}
	}
	return nil
}

func (t *team) make(ctx context.Context, im *realnet.Import, text *prose) error {
	begun, err := im.Operate(ctx, chat.BeginImport{Source: t.name, Name: t.name})
	if err != nil {
		return err
	}
	t.id = begun.Conversation
	finish := chat.FinishImport{Conversation: t.id, Name: t.name}
	for _, p := range t.pages {
		finish.Members = append(finish.Members, p.uid)
	}
	past := make([]chat.ImportMessage, pastMessages)
	for i := range past {
		past[i] = chat.ImportMessage{Conversation: t.id, Seq: uint64(i + 1), Author: finish.Members[i%len(t.pages)], Body: text.next()}
	}
	if _, err = im.Messages(ctx, past); err == nil {
		_, err = im.Operate(ctx, finish)
	}
	return err
}

// rate is the messages a second. Without --rate, 5,000 people write 100.
func (d *workday) rate() float64 {
	return cmp.Or(float64(d.o.rate), float64(len(d.pages))/50)
}

// pace lets a habit become due at fixed times, whatever became of the earlier ones.
func (d *workday) pace(ctx context.Context, habit int) {
	random := rand.New(rand.NewPCG(uint64(habit), 42))
	every := time.Duration(float64(time.Second) * 100 / (float64(habits[habit].percent) * d.rate()))
	for due := clock(); ctx.Err() == nil; due += every {
		wait(ctx, due-clock(), nil)
		p := d.someone(random)
		kind := 0
		for n := random.IntN(100); n >= roomSizes[kind].percent; kind++ {
			n -= roomSizes[kind].percent
		}
		habits[habit].do(p, p.teams[kind], due)
	}
}

// someone draws a visible page. It leaves out the killed server's, so that the others' latency is not that of an author who is away.
func (d *workday) someone(random *rand.Rand) *page {
	for {
		if p := d.pages[random.IntN(len(d.pages))]; p.visible && p.home != int(d.killed.Load()) {
			return p
		}
	}
}

func (d *workday) measure(ctx context.Context, own *cluster) (row string, err error) {
	working, stop := context.WithCancel(ctx)
	defer stop()
	for habit := range habits {
		if habit == 0 || !d.o.messagesOnly {
			d.running.Go(func() { d.pace(working, habit) })
		}
	}
	spent := func() (servers, load float64) {
		for _, p := range own.replicas {
			servers += p.cpu()
		}
		return servers, gauge.CPU(os.Getpid())
	}
	wait(ctx, d.o.warmup, nil)
	servers, load := spent()
	d.steady.open()
	wait(ctx, d.o.duration, nil)
	d.steady.close()
	serversAfter, loadAfter := spent()
	missing, memory, seconds := d.steady.await(ctx, d.o.timeout), 0.0, d.o.duration.Seconds()
	for _, p := range own.replicas {
		memory = max(memory, p.memory())
	}
	got := d.steady.latencies.Summary()
	if got.Count == 0 {
		return "", fmt.Errorf("none of %d messages was delivered", d.steady.messages.Load())
	}
	outage, err := d.kill(ctx, own)
	return fmt.Sprintf("%s | %.0f | %s | %s ms | %s ms | %d | %.2f | %.2f | %.0f µs | %.0f MB | %s",
		gauge.Thousands(float64(len(d.pages))), float64(d.steady.messages.Load())/seconds, gauge.Thousands(float64(got.Count)/seconds),
		gauge.Digits(got.P50), gauge.Digits(got.P99), missing, (serversAfter-servers)/seconds, (loadAfter-load)/seconds,
		(serversAfter-servers)*1e6/float64(got.Count), memory, outage), err
}

// await gives the deliveries some time to arrive, and says how many have not.
func (p *phase) await(ctx context.Context, patience time.Duration) (missing int64) {
	for end := clock() + patience; ; wait(ctx, 50*time.Millisecond, nil) {
		if missing = p.expected.Load() - p.latencies.Count(); missing <= 0 || clock() > end || ctx.Err() != nil {
			return max(missing, 0)
		}
	}
}

// kill kills the leader, and gives the last columns of the table.
func (d *workday) kill(ctx context.Context, own *cluster) (columns string, err error) {
	if d.o.noKill {
		return "– | – | –", nil
	}
	leader := -1
	if err := until(ctx, "a leader", func() bool {
		leader = slices.IndexFunc(own.replicas, func(p *process) bool { return p.status(ctx).GetRole() == wire.Role_ROLE_LEADER })
		return leader >= 0
	}); err != nil {
		return "", err
	}
	d.killed.Store(int32(leader))
	d.outage.open()
	begin := clock()
	if err := own.replicas[leader].kill(); err != nil {
		return "", err
	}
	wait(ctx, min(afterKill, d.o.duration), nil)
	d.outage.close()
	missing := d.outage.await(ctx, d.o.timeout)
	var last time.Duration
	away, cut := 0, 0
	for _, p := range d.pages {
		switch since := time.Duration(p.onlineSince.Load()); {
		case p.home != leader && (since > begin || !p.online.Load()):
			cut++
		case p.home == leader && (since < begin || !p.online.Load()):
			away++
		case p.home == leader:
			last = max(last, since-begin)
		}
	}
	back, p99 := fmt.Sprintf("%.1f s", last.Seconds()), gauge.Digits(d.outage.latencies.Summary().P99)+" ms"
	if away > 0 {
		back = fmt.Sprintf("%d are not", away)
	}
	if missing > 0 {
		p99 += fmt.Sprintf(", and %d are missing", missing)
	}
	return fmt.Sprintf("%s | %d | %s", back, cut, p99), ctx.Err()
}
