package main

import "fmt"

// target is something Parley is to reach: at least first, and better goal.
type target struct {
	name        string
	now         func(t *table) float64 // 0: not measured
	first, goal float64
	less        bool // less is better
}

var targets = []target{
	{"sends/s against etcd's puts/s, 64 connections", against("etcd", 64, perSecond), 2, 3.5, false},
	{"sends/s against etcd's puts/s, 256 connections", against("etcd", 256, perSecond), 2, 3.5, false},
	{"sends/s against etcd's puts/s, 1,000 connections", against("etcd", 1000, perSecond), 2, 3.5, false},
	{"sends/s against NATS JetStream, 64 connections", against("nats", 64, perSecond), 0.8, 1.2, false},
	{"sends/s against NATS JetStream, 256 connections", against("nats", 256, perSecond), 0.8, 1.2, false},
	{"sends/s against NATS JetStream, 1,000 connections", against("nats", 1000, perSecond), 0.7, 1, false},
	{"p50 of one connection, against etcd", against("etcd", 1, p50), 0.8, 0.6, true},
	{"p99 of 256 connections, against NATS JetStream", against("nats", 256, p99), 1.3, 1, true},
	{"server CPU per 1,000 sends at 256 connections, in s", func(t *table) float64 {
		return t.median(cell{"parley", write, 256}, serverCPU)
	}, 0.08, 0.045, true},
	{"sends/s while each is pushed to its recipient, against without", share(watched, "parley", write), 0.6, 0.8, false},
	{"lists/s against etcd's linearizable gets/s", share(list, "etcd", read), 1, 1.5, false},
	{"histories/s against the same", share(history, "etcd", read), 1, 1.5, false},
}

// ownTargets are for clients with a connection each.
var ownTargets = []target{
	{"sends/s against etcd, 64 connections", against("etcd", 64, perSecond), 2, 3, false},
	{"sends/s against etcd, 256 connections", against("etcd", 256, perSecond), 2, 3, false},
	{"sends/s against etcd, 1,000 connections", against("etcd", 1000, perSecond), 2, 3, false},
	{"sends/s against NATS JetStream, 64 connections", against("nats", 64, perSecond), 1, 1.2, false},
	{"sends/s against NATS JetStream, 256 connections", against("nats", 256, perSecond), 1, 1.2, false},
	{"sends/s against NATS JetStream, 1,000 connections", against("nats", 1000, perSecond), 0.9, 1, false},
	{"p50 of one connection, against etcd", against("etcd", 1, p50), 0.8, 0.6, true},
}

// against compares writes with another system's.
func against(system string, connections int, of func(result) float64) func(*table) float64 {
	return func(t *table) float64 {
		return t.ratio(cell{"parley", write, connections}, cell{system, write, connections}, of)
	}
}

// share compares another load of ours with something else, at 64 connections.
func share(what, system, than string) func(*table) float64 {
	return func(t *table) float64 { return t.ratio(cell{"parley", what, 64}, cell{system, than, 64}, perSecond) }
}

func (g target) row(t *table) string {
	now := g.now(t)
	if now == 0 {
		return ""
	}
	sign, verdict := "≥", "missed"
	if g.less {
		sign = "≤"
	}
	reached := func(want float64) bool { return g.less && now <= want || !g.less && now >= want }
	switch {
	case reached(g.goal):
		verdict = "goal reached"
	case reached(g.first):
		verdict = "met"
	}
	return fmt.Sprintf("| %s | %.3g | %s %g | %s %g | %s |\n", g.name, now, sign, g.first, sign, g.goal, verdict)
}
