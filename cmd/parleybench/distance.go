package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/core/chat"
)

// distanceBenchmark measures servers in different data centres. Each server is behind a relay (package delay), and
// clients have no delay to the server that they use. A server sends on the connection that it dialled, so a round trip
// between two servers passes through each of their relays once.

var distanceBenchmark = tableBenchmark{"round trip | to the last server | a lone send | sends under load | reads at the leader | " +
	"at the second server | at the last | failed | elections | pause after a kill", measureDistance}

// oneWay returns the one-way delay of the relay in front of the server with the given index.
func (o *options) oneWay(place int) time.Duration {
	near := time.Duration(o.distanceMs) * time.Millisecond / 2
	if place == o.start-1 && o.farMs > 0 {
		return time.Duration(o.farMs)*time.Millisecond - near
	}
	return near
}

const unloadedSends = 20

func measureDistance(ctx context.Context, o *options) (rows []string, err error) {
	err = withCluster(ctx, o, func(own *cluster, l *load) error {
		readers, err := openReaders(ctx, own, l)
		if err != nil {
			return err
		}
		wait(ctx, o.warmup, nil)
		term := own.maxStats(ctx).term
		lone := gauge.NewLatencies()
		for range unloadedSends {
			begin := clock()
			if _, err := l.conns[0].do(ctx, chat.Send{To: l.conns[0].name, Body: l.body}); err != nil {
				return err
			}
			lone.Add(clock() - begin)
		}
		leader := slices.Index(own.replicas, own.leader(ctx, l.conns[0].client.Status))
		l.begin()
		defer l.stop()
		l.window.open()
		if err := cmp.Or(ctx.Err(), each(ctx, readers, (*pageReader).read)); err != nil {
			return err
		}
		l.window.close()
		followers := slices.Delete(slices.Clone(readers), leader, leader+1)
		row := fmt.Sprintf("%d ms | %d ms | %s ms | %s | %s | %s | %s | %d | %d",
			o.distanceMs, cmp.Or(o.farMs, o.distanceMs), gauge.Digits(lone.Summary().P50),
			p50AndP99(l.tally.latencies[send]), p50AndP99(readers[leader].latencies), p50AndP99(followers[0].latencies),
			p50AndP99(followers[len(followers)-1].latencies), l.tally.failed(), own.maxStats(ctx).term-term)
		kills, err := l.outages(ctx, own)
		pause := "–"
		if len(kills) > 0 {
			pause = fmt.Sprintf("%s, at worst %s ms", gauge.Digits(sumUp(kills).median),
				gauge.Digits(sumUp(kills).worst))
		}
		rows = []string{row + " | " + pause}
		return err
	})
	return rows, err
}

func p50AndP99(l *gauge.Latencies) string {
	if s := l.Summary(); s.Count > 0 {
		return fmt.Sprintf("%s, %s ms", gauge.Digits(s.P50), gauge.Digits(s.P99))
	}
	return "none answered"
}

// pageReader makes linearizable reads at one server. It simulates the web app, because the Go client would switch to
// the leader.
type pageReader struct {
	load      *load
	page      *browserTab
	latencies *gauge.Latencies
}

// openReaders signs up one reader per server.
func openReaders(ctx context.Context, own *cluster, l *load) (readers []*pageReader, err error) {
	d := &workday{o: l.o}
	if d.origins, err = own.origins(ctx); err != nil {
		return nil, err
	}
	for i := range d.origins {
		d.pages = append(d.pages, newPage(d, i))
		readers = append(readers, &pageReader{l, d.pages[i], gauge.NewLatencies()})
	}
	return readers, each(ctx, d.pages, (*browserTab).signUp)
}

// read issues reads for the duration of the run. Random pauses keep them from synchronising with heartbeats.
func (r *pageReader) read(ctx context.Context) (err error) {
	p := r.page
	o := r.load.o
	if p.ws, err = p.dial(ctx, p.day.origins[p.homeServer]); err != nil {
		return err
	}
	defer p.ws.Close()
	_ = p.ws.SetDeadline(time.Now().Add(o.duration + o.timeout))
	for end := clock() + o.duration; clock() < end && ctx.Err() == nil; wait(ctx, rand.N(50*time.Millisecond), nil) {
		begin := clock()
		class := ""
		for p.call(`"listConversations":{}`); class == ""; {
			if err := p.ws.read(func(text []byte) { class = skimFrame(text).classOf(p.lastCall) }); err != nil {
				return err
			}
		}
		if class == "CLASS_APPLIED" {
			r.latencies.Add(clock() - begin)
		} else {
			r.load.tally.fail(true, class, false)
		}
	}
	return nil
}
