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
)

// peopleBenchmark simulates a working day. Users have the web app open (people_page.go), and post, react, type and
// scroll at fixed rates (package day). After the measurement, a server fails while they continue (people_faults.go).

var peopleBenchmark = tableBenchmark{"people | messages a second | deliveries a second | p50 | p99 | missing | servers' cores | load's cores | " +
	"server time a delivery | a server's memory | back after a kill | others cut off | others' p99", measureWorkday}

var roomSizes = day.RoomSizes

// backgroundActions lists what users do besides posting, and how often per 100 messages.
var backgroundActions = []struct {
	percent float64
	do      func(p *browserTab, in *benchRoom, due time.Duration)
}{{50, (*browserTab).react}, {100, (*browserTab).sendTyping}, {50, (*browserTab).scroll}}

const (
	visibleEvery     = day.ActiveEvery // only users with a visible tab are active
	initialHistory   = 50              // messages that each room starts with: one page of history
	measureAfterKill = 10 * time.Second
)

// benchRoom is a room and its members.
type benchRoom struct {
	id      chat.ConversationID
	name    string
	members []*person
}

// workday is one run of the simulated working day.
type workday struct {
	o          *options
	load       *load    // accounts that don't use the web app
	origins    []string // each server's web origin
	people     []*person
	pages      []*browserTab // the users' browser tabs; empty with --terminals
	downServer *process      // the server stopped by a fault, or nil

	actionGoroutines sync.WaitGroup
	clientGoroutines sync.WaitGroup

	phase         atomic.Pointer[day.Phase]  // nil until the measurement starts
	round         atomic.Pointer[faultRound] // the latest fault round, or nil
	lastErrorCode atomic.Value               // from the last rejected call since the measurement started
}

// withWorkday sets up a workday and calls do once all users are online.
func withWorkday(ctx context.Context, o *options, do func(context.Context, *workday, *cluster) error) error {
	return withCluster(ctx, o, func(own *cluster, l *load) error {
		d := &workday{o: o, load: l}
		defer day.ReduceGC()()
		ctx, cancel := context.WithCancel(ctx)
		defer d.disconnectAll()
		defer d.actionGoroutines.Wait()
		defer cancel()
		if err := d.setUp(ctx, own); err != nil {
			return err
		}
		return do(ctx, d, own)
	})
}

func measureWorkday(ctx context.Context, o *options) (rows []string, err error) {
	err = withWorkday(ctx, o, func(ctx context.Context, d *workday, own *cluster) error {
		row, err := d.measure(ctx, own)
		if err == nil {
			rows = append(rows, row)
		}
		return err
	})
	return rows, err
}

// printRamp runs Parley's part of compare -deliveries.
func printRamp(ctx context.Context, o *options, out io.Writer) error {
	return withWorkday(ctx, o, func(ctx context.Context, d *workday, own *cluster) error {
		return d.bench(own).Ramp(ctx, func(s day.Step) { _ = json.NewEncoder(out).Encode(s) })
	})
}

// setUp signs up all users, creates the rooms and waits until everyone is online.
func (d *workday) setUp(ctx context.Context, own *cluster) (err error) {
	if d.origins, err = own.origins(ctx); err != nil {
		return err
	}
	for i := range d.o.people {
		if d.o.terminals {
			d.people = append(d.people, newTerminal(d, i).person)
		} else {
			d.pages = append(d.pages, newPage(d, i))
			d.people = append(d.people, d.pages[i].person)
		}
	}
	if err := each(ctx, d.people, func(p *person, ctx context.Context) error { return p.chatApp.signUp(ctx) }); err != nil {
		return err
	}
	if err := d.createRooms(ctx, own); err != nil {
		return fmt.Errorf("make the rooms: %w", err)
	}
	return d.connectToHomeServers(ctx)
}

// connectToHomeServers reopens the client of every user who isn't connected to their home server.
func (d *workday) connectToHomeServers(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, slowStageTimeout)
	defer cancel()
	opening := make(chan struct{}, 32) // limit concurrency to avoid a thundering herd
	for {
		strays := slices.DeleteFunc(slices.Clone(d.people), (*person).isOnHomeServer)
		if len(strays) == 0 {
			return nil
		}
		err := each(ctx, strays, func(p *person, ctx context.Context) error {
			opening <- struct{}{}
			defer func() { <-opening }()
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return p.reopen(ctx)
		})
		if err != nil {
			return fmt.Errorf("bring %d people online: %w", len(strays), err)
		}
	}
}

func (d *workday) disconnectAll() {
	for _, p := range d.people {
		// Quit concurrently, because each client waits for a lock, which is slow under overload.
		d.clientGoroutines.Go(p.chatApp.quit)
	}
	d.clientGoroutines.Wait()
}

// createRooms creates the rooms through an import, so that they have a history that isn't in anyone's feed.
func (d *workday) createRooms(ctx context.Context, own *cluster) error {
	im, err := realnet.OpenImport(ctx, own.replicas[0].dir)
	if err != nil {
		return err
	}
	defer im.Close()
	var teams []*benchRoom
	for kind, size := range roomSizes {
		for members := range slices.Chunk(d.people, size.Members) {
			t := &benchRoom{name: fmt.Sprintf("#%s-%d", members[0].name, size.Members), members: members}
			teams = append(teams, t)
			for _, p := range members {
				p.rooms[kind] = t
			}
		}
	}
	text := newTextGenerator(d.o.size)
	var filling sync.Mutex // imports the history of one room at a time
	return each(ctx, teams, func(t *benchRoom, ctx context.Context) error { return t.importRoom(ctx, im, text, &filling) })
}

func (t *benchRoom) importRoom(ctx context.Context, im *realnet.Import, text *prose, filling *sync.Mutex) error {
	begun, err := im.Operate(ctx, chat.BeginImport{Source: t.name, Name: t.name})
	if err != nil {
		return err
	}
	t.id = begun.Conversation
	finish := chat.FinishImport{Conversation: t.id, Name: t.name}
	for _, p := range t.members {
		finish.Members = append(finish.Members, p.uid)
	}
	filling.Lock()
	past := make([]chat.ImportMessage, initialHistory)
	for i := range past {
		past[i] = chat.ImportMessage{Conversation: t.id, Seq: uint64(i + 1), Author: finish.Members[i%len(t.members)],
			Body: text.next()}
	}
	_, err = im.Messages(ctx, past)
	filling.Unlock()
	if err == nil {
		_, err = im.Operate(ctx, finish)
	}
	return err
}

// rate returns the messages per second. Without --rate, it is 100 per 5,000 users.
func (d *workday) rate() float64 {
	return cmp.Or(float64(d.o.rate), day.Rate(len(d.people)))
}

// pickActor returns the first active user from person on, skipping those whose server has just failed. Otherwise the
// latency measured for other users would include the author's outage.
func (d *workday) pickActor(person int) int {
	r := d.round.Load()
	return day.Author(len(d.people), person, func(person int) bool { return !r.isReconnecting(person) })
}

// write posts a message. It is a day.Action.
func (d *workday) write(person, kind int, due time.Duration) {
	p := d.people[d.pickActor(person)]
	in := p.rooms[kind]
	d.phase.Load().Sent(due, len(in.members))
	if r := d.round.Load(); r != nil {
		r.deliveries.Sent(due, len(in.members))
	}
	p.chatApp.write(in, day.Body(due, d.o.size))
}

// delivered records the first delivery of a message to a user.
func (d *workday) delivered(to *person, body string) {
	due, ok := stamped(body)
	if !ok {
		return
	}
	d.phase.Load().Delivered(due)
	if r := d.round.Load(); r != nil {
		r.delivered(to, due)
	}
}

func (d *workday) bench(own *cluster) *day.Bench {
	b := &day.Bench{
		People: len(d.people), Write: d.write, SetPhase: d.phase.Store,
		Warmup: d.o.warmup, Duration: d.o.duration, DeliveryTimeout: d.o.timeout,
	}
	for _, p := range own.replicas {
		b.Servers = append(b.Servers, p.child.Pid)
	}
	return b
}

// runAtRate performs an action at a fixed rate until ctx is done.
func (d *workday) runAtRate(ctx context.Context, seed int, perSecond float64, do day.Action) {
	day.OpenLoopLoad{People: len(d.people), PerSecond: perSecond, Seed: uint64(seed), Do: do}.Run(ctx, clock(), math.MaxInt64)
}

func (d *workday) startBackgroundActions(ctx context.Context) {
	if d.o.messagesOnly {
		return
	}
	for i, h := range backgroundActions {
		act := func(person, kind int, due time.Duration) {
			p := d.pages[d.pickActor(person)]
			h.do(p, p.rooms[kind], due)
		}
		d.actionGoroutines.Go(func() { d.runAtRate(ctx, i+1, d.rate()*h.percent/100, act) })
	}
}

func (d *workday) checkNoErrors() error {
	if code := d.lastErrorCode.Load(); code != nil {
		return fmt.Errorf("a call was refused with %s, so the servers have done less than a day's work", code)
	}
	return nil
}

func (d *workday) measure(ctx context.Context, own *cluster) (row string, err error) {
	d.startBackgroundActions(ctx)
	s := d.bench(own).Measure(ctx, d.rate())
	if s.Latency.Count == 0 {
		return "", fmt.Errorf("none of %d messages was delivered", d.phase.Load().Messages.Load())
	}
	if err := d.checkNoErrors(); err != nil {
		return "", err
	}
	outage, err := d.kill(ctx, own)
	memory := 0.0
	for _, p := range own.replicas {
		memory = max(memory, p.memory())
	}
	return fmt.Sprintf("%s | %.0f | %s | %s ms | %s ms | %d | %.2f | %.2f | %.0f µs | %.0f MB | %s",
		gauge.Thousands(float64(len(d.people))), s.Messages, gauge.Thousands(s.Deliveries),
		gauge.Digits(s.Latency.P50), gauge.Digits(s.Latency.P99),
		s.Missing, s.ServerCores, s.LoadCores, s.ServerCores*1e6/s.Deliveries, memory, outage), err
}

// kill kills the leader and returns the last three columns of the table.
func (d *workday) kill(ctx context.Context, own *cluster) (columns string, err error) {
	if d.o.noKill {
		return "– | – | –", nil
	}
	r, err := d.runRound(ctx, own, faultNamed("kill"), roundSchedule{during: min(measureAfterKill, d.o.duration)})
	back := fmt.Sprintf("%.1f s", max(r.Visible, r.Hidden))
	p99 := gauge.Digits(r.OthersP99) + " ms"
	if r.Away > 0 {
		back = fmt.Sprintf("%.0f are not", r.Away)
	}
	if r.Missing > 0 {
		p99 += fmt.Sprintf(", and %.0f are missing", r.Missing)
	}
	return fmt.Sprintf("%s | %.0f | %s", back, r.CutOff, p99), err
}
