package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// This file benchmarks scheduled messages. Each client schedules direct messages to the next client.

// scheduledBenchmarks maps the values of --scheduled to benchmarks.
var scheduledBenchmarks = map[string]tableBenchmark{
	"idle": {"waiting | idle for | all servers' processor time | their syncs | a server's memory | entries", measureIdleScheduled},
	"due": {"due at once | the first arrives after | the last | missing | doubled | early | elections | " +
		"others' p99 before | meanwhile | slowest | failed", measureDueScheduled},
}

const scheduleWriters = 100

// scheduleClients are the connections that schedule messages.
type scheduleClients []*conn

// connectScheduleClients raises the limits on pending scheduled messages and signs up the clients.
func connectScheduleClients(ctx context.Context, own *cluster, l *load) (p scheduleClients, err error) {
	if err := own.set(ctx, "max-scheduled", "1000000", "cluster-scheduled", "1000000"); err != nil {
		return nil, err
	}
	for i := range scheduleWriters {
		c, err := l.newConn(fmt.Sprint(l.o.prefix, "-planner", i))
		if err != nil {
			return p, err
		}
		p = append(p, c)
	}
	for i, c := range p {
		c.partner = p[(i+1)%len(p)]
	}
	return p, each(ctx, p, (*conn).signup)
}

func (p scheduleClients) close() {
	for _, c := range p {
		_ = c.client.Close() // can't fail without an outbox file
	}
}

// schedule creates --waiting scheduled messages. The text of each is its index.
func (p scheduleClients) schedule(ctx context.Context, o *options, due func(number int64) time.Time) error {
	var count atomic.Int64
	return writeFrom(ctx, p, o.waiting, func(c *conn) chat.Schedule {
		number := count.Add(1) - 1
		text := fmt.Sprintf("%0*d", o.size, number)
		return chat.Schedule{Kind: chat.ScheduledMessage, To: c.partner.name, Body: text, Due: due(number).UnixMilli()}
	})
}

// idleCost holds the servers' cumulative resource usage.
type idleCost struct {
	cpu            float64
	syncs, applied uint64
	waiting        int64
}

func (c *cluster) idleCost(ctx context.Context) (cost idleCost) {
	for _, p := range c.replicas {
		status := p.status(ctx)
		cost.syncs += uint64(status.GetSaves())
		cost.applied = max(cost.applied, status.GetApplied())
		cost.waiting = max(cost.waiting, status.GetScheduled().GetWaiting())
	}
	cost.cpu = c.cpu()
	return cost
}

// measureIdleScheduled measures an idle cluster with pending scheduled messages, which are due one per second starting
// tomorrow.
func measureIdleScheduled(ctx context.Context, o *options) (rows []string, err error) {
	err = withCluster(ctx, o, func(own *cluster, l *load) error {
		writers, err := connectScheduleClients(ctx, own, l)
		tomorrow := time.Now().Add(24 * time.Hour)
		if err == nil {
			err = writers.schedule(ctx, o, func(number int64) time.Time {
				return tomorrow.Add(time.Duration(number) * time.Second)
			})
		}
		writers.close()
		if err != nil {
			return err
		}
		wait(ctx, o.warmup, nil)
		before := own.idleCost(ctx)
		wait(ctx, o.duration, nil)
		after := own.idleCost(ctx)
		if after.waiting != int64(o.waiting) {
			return errors.Join(fmt.Errorf("%d messages wait, and not %d", after.waiting, o.waiting), ctx.Err())
		}
		rows = append(rows, fmt.Sprintf("%s | %v | %.2f s | %d | %.0f MB | %d",
			gauge.Thousands(float64(o.waiting)), o.duration,
			after.cpu-before.cpu, after.syncs-before.syncs, own.maxStats(ctx).residentMB, after.applied-before.applied))
		return nil
	})
	return rows, err
}

// arrivals tracks the scheduled messages that have arrived in their recipients' feeds.
type arrivals struct {
	due            time.Duration // clock time at which all messages are due
	deliveryCounts []atomic.Int32
	count          atomic.Int64
	early          atomic.Int64
	first, last    atomic.Int64 // clock times of the first and last arrivals
}

// watch reads a recipient's feed, ignoring the messages that the recipient sent.
func (a *arrivals) watch(ctx context.Context, c *conn) error {
	var feed atomic.Pointer[client.Feed]
	f, err := c.client.WatchFunc(ctx, client.WatchFrom{Cursor: true}, func(p replica.Push) {
		if f := feed.Load(); f != nil && p.Event.N%ackEvery == 0 {
			f.Ack(p.Event.N)
		}
		if m := p.Message; m != nil && m.Author != c.uid && m.Author != 0 {
			a.recordArrival(m.Body)
		}
	})
	feed.Store(f)
	return err
}

func (a *arrivals) recordArrival(text string) {
	number, err := strconv.Atoi(text)
	if err != nil || number >= len(a.deliveryCounts) {
		return
	}
	now := clock()
	if now < a.due {
		a.early.Add(1)
	}
	a.first.CompareAndSwap(0, int64(now))
	if a.deliveryCounts[number].Add(1) == 1 && a.count.Add(1) == int64(len(a.deliveryCounts)) {
		a.last.Store(int64(now))
	}
}

func (a *arrivals) duplicates() (n int) {
	for i := range a.deliveryCounts {
		n += max(0, int(a.deliveryCounts[i].Load())-1)
	}
	return n
}

// delayText formats how long after the due time a message arrived, or returns a dash if at is 0.
func (a *arrivals) delayText(at int64) string {
	if at == 0 {
		return "–"
	}
	return msText(time.Duration(at) - a.due)
}

// minSchedulesPerSecond is a lower bound on any cluster's scheduling rate. It determines how far in the future the
// messages must be due.
const minSchedulesPerSecond = 1000

// measureDueScheduled makes all scheduled messages due at the same moment, while other users send.
func measureDueScheduled(ctx context.Context, o *options) (rows []string, err error) {
	err = withCluster(ctx, o, func(own *cluster, l *load) error {
		writers, err := connectScheduleClients(ctx, own, l)
		defer writers.close()
		if err != nil {
			return err
		}
		due := time.Now().Add(time.Duration(o.waiting)*time.Second/minSchedulesPerSecond + o.warmup + o.duration).
			Truncate(time.Millisecond)
		got := &arrivals{due: clock() + time.Until(due), deliveryCounts: make([]atomic.Int32, o.waiting)}
		if err := each(
			ctx, writers, func(c *conn, ctx context.Context) error { return got.watch(ctx, c) },
		); err != nil {
			return err
		}
		if err := writers.schedule(ctx, o, func(int64) time.Time { return due }); err != nil {
			return err
		}
		l.timeline = &timeline{}
		l.begin()
		l.window.open()
		term := own.maxStats(ctx).term
		wait(ctx, time.Until(due), nil)
		err = until(ctx, "the scheduled messages", func() bool { return got.last.Load() != 0 })
		wait(ctx, o.settle, nil) // wait for any duplicates
		l.window.close()
		l.stop()
		last := cmp.Or(time.Duration(got.last.Load()), clock())
		meanwhile := l.timeline.within([]span{{got.due, last}})
		rows = append(rows, fmt.Sprintf("%s | %s | %s | %d | %d | %d | %d | %s ms | %s ms | %s ms | %d",
			gauge.Thousands(float64(o.waiting)),
			got.delayText(got.first.Load()), got.delayText(got.last.Load()),
			int64(o.waiting)-got.count.Load(), got.duplicates(),
			got.early.Load(), own.maxStats(ctx).term-term,
			gauge.Digits(l.timeline.within([]span{{got.due - o.duration, got.due}}).P99),
			gauge.Digits(meanwhile.P99), gauge.Digits(meanwhile.Max), l.tally.failed()))
		if err == nil && got.duplicates()+int(got.early.Load()) > 0 {
			err = errors.New("messages came twice, or early")
		}
		return err
	})
	return rows, err
}
