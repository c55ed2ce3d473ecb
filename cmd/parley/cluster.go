package main

import (
	"context"
	"errors"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet"
)

// cluster is what the commands need of a realnet.Client: one device, talking to the servers.
type cluster interface {
	Start(realnet.Request)
	Do(ctx context.Context, cmd chat.Command, passwords ...string) (replica.Reply, error)
	Ask(ctx context.Context, q replica.Query, stale bool) (replica.Reply, error)
	Void(ctx context.Context, dseq uint64) (replica.Reply, error)
	Retry(ctx context.Context, dseq uint64, passwords ...string) (replica.Reply, error)
	Watch(ctx context.Context, from realnet.WatchFrom) (feed, error)
	Pending() []realnet.PendingLine
	Members() []string
	Pos() replica.Pos
	Kept(epoch uint64) uint64
	Resume()
	Events() <-chan realnet.Note
	Status(ctx context.Context) []realnet.ServerStatus
	Close() error
}

// feed is what is read of a device's feed.
type feed interface {
	Next(ctx context.Context) (replica.Push, error)
	Attached() replica.Attached
	Ack(n uint64, marks ...chat.Mark)
	Settle(ctx context.Context, n uint64) error
	Close()
}

// dialer makes a cluster out of what a client is told to be.
type dialer func(realnet.ClientConfig) (cluster, error)

// dialReal is the dialer of the real thing.
func dialReal(cfg realnet.ClientConfig) (cluster, error) {
	c, err := realnet.NewClient(cfg)
	if err != nil {
		return nil, err
	}
	return realCluster{c}, nil
}

type realCluster struct{ *realnet.Client }

func (c realCluster) Watch(ctx context.Context, from realnet.WatchFrom) (feed, error) {
	f, err := c.Client.Watch(ctx, from)
	if err != nil {
		return nil, err
	}
	return f, nil
}

func (a *app) clientConfig() realnet.ClientConfig {
	cfg := realnet.ClientConfig{
		Servers: a.settings.servers, Timeout: a.settings.timeout, Insecure: a.settings.insecure,
		Agent: "parley " + realnet.BuildVersion(), Keys: a.keyring,
	}
	if a.recorder != nil {
		cfg.Record = a.recorder.Observe
	}
	return cfg
}

// anyServer is what some server says, without a device.
func (a *app) anyServer(ctx context.Context) (realnet.ServerStatus, error) {
	visitor, err := a.dial(a.clientConfig())
	if err != nil {
		return realnet.ServerStatus{}, err
	}
	defer visitor.Close()
	return a.firstOf(ctx, visitor)
}

// firstOf is what some server says. A round of Status gives each of them a second; those that are slow get another one,
// for as long as an answer may take.
func (a *app) firstOf(ctx context.Context, link cluster) (realnet.ServerStatus, error) {
	for late := time.Now().Add(a.settings.timeout); ; {
		var none []realnet.Unreachable
		slow := false
		for _, server := range link.Status(ctx) {
			if server.Err == nil {
				return server, nil
			}
			none = append(none, realnet.Unreachable{Server: server.Address, Err: server.Err})
			slow = slow || trouble(server.Err) == noAnswer
		}
		if !slow || ctx.Err() != nil || time.Now().After(late) {
			return realnet.ServerStatus{}, noServer(none)
		}
		time.Sleep(betweenRounds)
	}
}

// betweenRounds keeps a server that is known to be out of reach from being asked without a pause.
const betweenRounds = 100 * time.Millisecond

const fewerFeeds = "close Parley on another device, or ask whoever runs the servers to raise --feeds"

// feedRefused says, once, why no messages come.
func (a *app) feedRefused(n realnet.Note) {
	var limit *realnet.LimitError
	if errors.As(n.Cause, &limit) && a.noFeed.Swap(limit) == nil {
		a.note("%s; trying on. If no messages come, %s", safe(limit.Error()), fewerFeeds)
	}
}
