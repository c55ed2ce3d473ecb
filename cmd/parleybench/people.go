package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/cmd/parleybench/internal/day"
	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/wire"
)

// The benchmark of a working day. People have the page open (people_page.go), and write, react, type and scroll at fixed rates (package day).
// After the measurement the leader is killed, and they go on.

var peopleBenchmark = tableBenchmark{"people | messages a second | deliveries a second | p50 | p99 | missing | servers' cores | load's cores | " +
	"server time a delivery | a server's memory | back after a kill | others cut off | others' p99", timeWorkday}

var roomSizes = day.RoomSizes

// habits are what people do besides writing, and how often for every 100 messages.
var habits = []struct {
	percent float64
	do      func(p *page, in *team, due time.Duration)
}{{50, (*page).react}, {100, (*page).typeIn}, {50, (*page).scroll}}

const (
	visibleEvery = day.ActiveEvery // only people whose page is visible do anything
	pastMessages = 50              // that each room has at the beginning: a page of history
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
	load    *load    // accounts without a page
	origins []string // of the servers' pages
	pages   []*page
	running sync.WaitGroup

	steady, outage atomic.Pointer[phase] // nil: not yet
	killed         atomic.Int32          // the server's place in origins; -1: none is
	refused        atomic.Value          // the code of the last refused call, once messages are written
}

// phase is a day.Phase, with the names by which pages count in it.
type phase struct {
	*day.Phase
	latencies          *gauge.Latencies
	messages, expected *atomic.Int64
}

func newPhase(p *day.Phase) *phase { return &phase{p, p.Latencies, &p.Messages, &p.Expected} }

func (d *workday) phaseOf(due time.Duration) *phase {
	for _, p := range []*phase{d.steady.Load(), d.outage.Load()} {
		if p != nil && p.Has(due) {
			return p
		}
	}
	return nil
}

// counts says whether a page's deliveries count in a phase. During the outage those of the killed server's people do not.
func (d *workday) counts(in *phase, p *page) bool {
	return in != nil && (in != d.outage.Load() || p.home != int(d.killed.Load()))
}

// withWorkday calls do when everybody is online.
func withWorkday(ctx context.Context, o *options, do func(context.Context, *workday, *cluster) error) error {
	return withCluster(ctx, o, func(own *cluster, l *load) error {
		d := &workday{o: o, load: l}
		d.killed.Store(-1)
		defer day.CollectSeldom()()
		ctx, cancel := context.WithCancel(ctx)
		defer d.running.Wait()
		defer cancel()
		if err := d.gather(ctx, own); err != nil {
			return err
		}
		return do(ctx, d, own)
	})
}

func timeWorkday(ctx context.Context, o *options) (rows []string, err error) {
	err = withWorkday(ctx, o, func(ctx context.Context, d *workday, own *cluster) error {
		row, err := d.measure(ctx, own)
		if err == nil {
			rows = append(rows, row)
		}
		return err
	})
	return rows, err
}

// printRamp is Parley's part of compare -deliveries.
func printRamp(ctx context.Context, o *options, out io.Writer) error {
	return withWorkday(ctx, o, func(ctx context.Context, d *workday, own *cluster) error {
		return d.bench(own).Ramp(ctx, func(s day.Step) { _ = json.NewEncoder(out).Encode(s) })
	})
}

// gather signs everybody up, makes the rooms, and waits until all pages are online.
func (d *workday) gather(ctx context.Context, own *cluster) (err error) {
	if d.origins, err = own.origins(ctx); err != nil {
		return err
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
	var teams []*team
	for kind, size := range roomSizes {
		for members := range slices.Chunk(d.pages, size.Members) {
			t := &team{name: fmt.Sprintf("#%s-%d", members[0].name, size.Members), pages: members}
			teams = append(teams, t)
			for _, p := range members {
				p.teams[kind] = t
			}
		}
	}
	text := newProse(d.o.size)
	var filling sync.Mutex // one room at a time gets its past
	return each(ctx, teams, func(t *team, ctx context.Context) error { return t.make(ctx, im, text, &filling) })
}

func (t *team) make(ctx context.Context, im *realnet.Import, text *prose, filling *sync.Mutex) error {
	begun, err := im.Operate(ctx, chat.BeginImport{Source: t.name, Name: t.name})
	if err != nil {
		return err
	}
	t.id = begun.Conversation
	finish := chat.FinishImport{Conversation: t.id, Name: t.name}
	for _, p := range t.pages {
		finish.Members = append(finish.Members, p.uid)
		p.locked(func() { p.seen[t.id] = pastMessages })
	}
	filling.Lock()
	past := make([]chat.ImportMessage, pastMessages)
	for i := range past {
		past[i] = chat.ImportMessage{Conversation: t.id, Seq: uint64(i + 1), Author: finish.Members[i%len(t.pages)], Body: text.next()}
	}
	_, err = im.Messages(ctx, past)
	filling.Unlock()
	if err == nil {
		_, err = im.Operate(ctx, finish)
	}
	return err
}

// rate is the messages a second. Without --rate, 5,000 people write 100.
func (d *workday) rate() float64 {
	return cmp.Or(float64(d.o.rate), float64(len(d.pages))/50)
}

// action lets a page do something. It passes over the killed server's pages, so that the others' latency is not that of an author who is away.
func (d *workday) action(do func(*page, *team, time.Duration)) day.Action {
	return func(person, kind int, due time.Duration) {
		for d.pages[person].home == int(d.killed.Load()) {
			if person += visibleEvery; person >= len(d.pages) {
				person = 0
			}
		}
		do(d.pages[person], d.pages[person].teams[kind], due)
	}
}

func (d *workday) bench(own *cluster) *day.Bench {
	b := &day.Bench{
		People: len(d.pages), Write: d.action((*page).write), Count: func(p *day.Phase) { d.steady.Store(newPhase(p)) },
		Warmup: d.o.warmup, Duration: d.o.duration, Patience: d.o.timeout,
	}
	for _, p := range own.replicas {
		b.Servers = append(b.Servers, p.cmd.Process.Pid)
	}
	return b
}

// keepDoing starts a habit that lasts until ctx ends.
func (d *workday) keepDoing(ctx context.Context, seed int, perSecond float64, do func(*page, *team, time.Duration)) {
	h := day.Habit{People: len(d.pages), PerSecond: perSecond, Seed: uint64(seed), Do: d.action(do)}
	d.running.Go(func() { h.Pace(ctx, clock(), math.MaxInt64) })
}

func (d *workday) measure(ctx context.Context, own *cluster) (row string, err error) {
	for i, h := range habits {
		if !d.o.messagesOnly {
			d.keepDoing(ctx, i+1, d.rate()*h.percent/100, h.do)
		}
	}
	s := d.bench(own).Measure(ctx, d.rate())
	if s.Latency.Count == 0 {
		return "", fmt.Errorf("none of %d messages was delivered", d.steady.Load().Messages.Load())
	}
	if code := d.refused.Load(); code != nil {
		return "", fmt.Errorf("a call was refused with %s, so the servers have done less than a day's work", code)
	}
	outage, err := d.kill(ctx, own)
	memory := 0.0
	for _, p := range own.replicas {
		memory = max(memory, p.memory())
	}
	return fmt.Sprintf("%s | %.0f | %s | %s ms | %s ms | %d | %.2f | %.2f | %.0f µs | %.0f MB | %s",
		gauge.Thousands(float64(len(d.pages))), s.Messages, gauge.Thousands(s.Deliveries), gauge.Digits(s.Latency.P50), gauge.Digits(s.Latency.P99),
		s.Missing, s.ServerCores, s.LoadCores, s.ServerCores*1e6/s.Deliveries, memory, outage), err
}

// lacking counts the pages that do not get, in time, as far in their rooms as others are now.
func (d *workday) lacking(ctx context.Context) (n int) {
	newest := map[chat.ConversationID]uint64{}
	for _, p := range d.pages {
		p.locked(func() {
			for id, seq := range p.seen {
				newest[id] = max(newest[id], seq)
			}
		})
	}
	for end := clock() + d.o.timeout; ; wait(ctx, 200*time.Millisecond, nil) {
		n = 0
		for _, p := range d.pages {
			p.locked(func() {
				if slices.ContainsFunc(p.teams[:], func(t *team) bool { return p.seen[t.id] < newest[t.id] }) {
					n++
				}
			})
		}
		if n == 0 || clock() > end || ctx.Err() != nil {
			return n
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
	begin := clock()
	outage := day.NewPhase(begin, min(afterKill, d.o.duration))
	d.outage.Store(newPhase(outage))
	d.keepDoing(ctx, 0, d.rate(), (*page).write)
	if err := own.replicas[leader].kill(); err != nil {
		return "", err
	}
	wait(ctx, outage.To-clock(), nil)
	missing := outage.Await(ctx, d.o.timeout)
	var last time.Duration
	away, cut, lacking := 0, 0, d.lacking(ctx)
	for _, p := range d.pages {
		switch since := time.Duration(p.onlineSince.Load()); {
		case p.home != leader && (since > begin || !p.online.Load() || p.suspected.Load()):
			cut++
		case p.home == leader && (since < begin || !p.online.Load()):
			away++
		case p.home == leader:
			last = max(last, since-begin)
		}
	}
	back, p99 := fmt.Sprintf("%.1f s", last.Seconds()), gauge.Digits(outage.Latencies.Summary().P99)+" ms"
	if away > 0 {
		back = fmt.Sprintf("%d are not", away)
	}
	if lacking > 0 {
		back += fmt.Sprintf(", and %d lack messages", lacking)
	}
	if missing > 0 {
		p99 += fmt.Sprintf(", and %d are missing", missing)
	}
	return fmt.Sprintf("%s | %d | %s", back, cut, p99), ctx.Err()
}
