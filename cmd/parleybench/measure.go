package main

import (
	"context"
	"errors"
	"os"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/core/raft"
	"parley/realnet/client"
	"parley/realnet/serverdir"
)

// measure does a run.
func measure(ctx context.Context, o *options) (r *report, err error) {
	var own *cluster
	servers := o.servers
	if o.start > 0 {
		if own, err = startCluster(o); err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, own.close()) }()
		servers = own.addresses()
	}
	l := newLoad(o, servers)
	defer l.close()
	if o.record != "" {
		if l.rec, err = newRecorder(o.record); err != nil {
			return nil, err
		}
	}
	for _, prepare := range []func(context.Context) error{l.connect, l.fill, l.watch, l.indulge} {
		if err := prepare(ctx); err != nil {
			return nil, err
		}
	}
	l.begin()
	wait(ctx, o.warmup, nil)
	r, err = l.timed(ctx, own)
	l.stop()
	l.report(r)
	if l.rec != nil {
		l.rec.Phase("healed")
		err = errors.Join(err, l.rec.Close())
	}
	if o.latencies != "" {
		err = errors.Join(err, l.writeLatencies(o.latencies))
	}
	return r, errors.Join(err, ctx.Err(), r.check())
}

// timed is the part of the run that counts.
func (l *load) timed(ctx context.Context, own *cluster) (r *report, err error) {
	r = &report{}
	status := l.conns[0].client.Status
	before := costs(own, status(ctx))
	cpu, begin := gauge.CPU(os.Getpid()), clock()
	l.pause.reset(begin)
	l.window.open()
	if l.o.outages > 0 {
		r.Outages, err = l.outages(ctx, own)
	} else {
		wait(ctx, l.o.duration, l.ended)
	}
	r.LongestGap = inMs(l.pause.read(clock()))
	l.window.close()
	r.Seconds = time.Duration(l.window.to.Load() - l.window.from.Load()).Seconds()
	r.ClientCPU = gauge.CPU(os.Getpid()) - cpu
	after := costs(own, status(ctx))
	r.Accounts = own.accounts(ctx)
	for _, a := range after {
		r.cost(before, a)
	}
	return r, err
}

// cost is what a server has spent so far.
type cost struct {
	server
	uptime   time.Duration
	accounts uint64
}

// costs asks the servers, and the system about those that are ours.
func costs(own *cluster, said []client.ServerStatus) (all []cost) {
	for _, s := range said {
		if s.Err != nil {
			continue
		}
		c := cost{uptime: s.Uptime, accounts: s.Accounts}
		c.Node, c.Leads, c.Syncs = serverdir.NodeName(raft.ID(s.Node)), s.Role == "leader", float64(s.Saves)
		if own != nil {
			for _, p := range own.replicas {
				if p.id == raft.ID(s.Node) {
					c.CPU, c.PeakMB = p.cpu(), p.memory()
				}
			}
		}
		all = append(all, c)
	}
	return all
}

// cost adds a server's: for now in seconds, and as syncs in the time that was measured, at the rate at
// which it made them since then, or since it was started again.
func (r *report) cost(before []cost, after cost) {
	since := time.Duration(0)
	for _, b := range before {
		if b.Node != after.Node {
			continue
		}
		after.CPU -= b.CPU
		if (after.uptime - b.uptime).Seconds() > r.Seconds*0.99 {
			since, after.Syncs = b.uptime, after.Syncs-b.Syncs
		}
	}
	after.Syncs *= r.Seconds / max(1e-3, (after.uptime-since).Seconds())
	r.Accounts = max(r.Accounts, int(after.accounts))
	r.ServerMB = max(r.ServerMB, after.PeakMB)
	r.Each = append(r.Each, after.server)
}

// report adds up what was counted, after the last request has ended.
func (l *load) report(r *report) {
	o, t := l.o, l.tally
	r.Servers, r.Connections, r.TCP, r.Size, r.What = l.servers, len(l.conns), l.pool.Connections(), o.size, o.what()
	if r.Rate = o.rate; o.rate == 0 {
		r.Inflight = o.inflight
	}
	r.Messages = o.messages
	r.Answers = t.answers.Load()
	r.PerSecond = float64(r.Answers) / r.Seconds
	all := gauge.NewLatencies()
	r.Kinds = map[string]gauge.Summary{}
	for k, latencies := range t.latencies {
		if s := latencies.Summary(); s.Count > 0 {
			r.Kinds[kind(k).String()] = s
			all.Merge(latencies)
		}
	}
	if len(r.Kinds) < 2 {
		r.Kinds = nil
	}
	r.Summary = all.Summary()
	if len(l.watchers) > 0 {
		s := t.deliveries.Summary()
		r.Deliveries, r.DeliveredPerSecond = &s, float64(t.pushed.Load())/r.Seconds
	}
	if l.greedy != nil {
		r.Greedy = &greed{len(l.greedy.clients), float64(l.greedy.answers.Load()) / r.Seconds, float64(l.greedy.bytes.Load()>>20) / r.Seconds}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	r.Codes, r.Unknown = t.codes, t.unknown
	r.perThousand()
}

// perThousand makes costs comparable between loads.
func (r *report) perThousand() {
	share := 1000 / max(1, float64(r.Answers))
	r.ClientCPU *= share
	for i := range r.Each {
		s := &r.Each[i]
		s.CPU, s.Syncs = s.CPU*share, s.Syncs*share
		r.ServerCPU, r.Syncs = r.ServerCPU+s.CPU, r.Syncs+s.Syncs
	}
}

func (l *load) writeLatencies(path string) error {
	all := gauge.NewLatencies()
	for _, latencies := range l.tally.latencies {
		all.Merge(latencies)
	}
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(all.Write(f), f.Close())
}

func (o *options) what() string {
	switch {
	case o.busy > 0:
		return o.mix.String() + " to one account"
	case o.watch:
		return o.mix.String() + ", watched"
	}
	return o.mix.String()
}
