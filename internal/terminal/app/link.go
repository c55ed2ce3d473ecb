package app

import (
	"context"
	"errors"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

// Link is what the commands need of a client.Client: one device, talking to the servers.
type Link interface {
	Start(client.Request)
	Do(ctx context.Context, cmd chat.Command, passwords ...string) (replica.Reply, error)
	Ask(ctx context.Context, q replica.Query, stale bool) (replica.Reply, error)
	Void(ctx context.Context, dseq uint64) (replica.Reply, error)
	Retry(ctx context.Context, dseq uint64, passwords ...string) (replica.Reply, error)
	Watch(ctx context.Context, from client.WatchFrom) (Feed, error)
	LargestFile(ctx context.Context) (int64, error)
	OriginID(ctx context.Context) (string, error)
	Upload(ctx context.Context, u client.Upload) (chat.File, error)
	Download(ctx context.Context, d client.Download) (chat.File, error)
	Pending() []client.PendingLine
	Members() []string
	Server() string
	Pos() replica.Pos
	Kept(epoch uint64) uint64
	Crossings() uint64
	Resume()
	Events() <-chan client.Note
	Status(ctx context.Context) []client.ServerStatus
	Close() error
}

// Feed is what is read of a device's feed.
type Feed interface {
	Next(ctx context.Context) (replica.Push, error)
	Attached() replica.Attached
	Anchor() session.Anchor
	AckIn(epoch, n uint64, marks ...chat.Mark)
	SettleIn(ctx context.Context, epoch, n uint64) error
	Close()
}

// dialer makes a Link with this configuration.
type dialer func(client.Config) (Link, error)

// Dial makes a Link of a real client.
func Dial(cfg client.Config) (Link, error) {
	c, err := client.New(cfg)
	if err != nil {
		return nil, err
	}
	return realLink{c}, nil
}

type realLink struct{ *client.Client }

func (c realLink) Watch(ctx context.Context, from client.WatchFrom) (Feed, error) {
	f, err := c.Client.Watch(ctx, from)
	if err != nil {
		return nil, err
	}
	return f, nil
}

// ClientConfig is the configuration of a client without a device.
func (a *App) ClientConfig() client.Config {
	cfg := client.Config{
		Servers: slices.Concat(a.Settings.Servers, a.Settings.Fallbacks),
		Timeout: a.Settings.Timeout, Insecure: a.Settings.Insecure,
		Agent: a.Agent, Keys: a.Keyring,
	}
	if a.recorder != nil {
		cfg.Record = a.recorder.Observe
	}
	return cfg
}

// AnyServer is what some server says, without a device.
func (a *App) AnyServer(ctx context.Context) (client.ServerStatus, error) {
	visitor, err := a.Dial(a.ClientConfig())
	if err != nil {
		return client.ServerStatus{}, err
	}
	defer visitor.Close()
	return a.AnyServerOf(ctx, visitor)
}

// AnyServerOf is what some server says. A round of Status gives each of them a second; those that are slow get twice as long in
// the next, for as long as an answer may take.
func (a *App) AnyServerOf(ctx context.Context, link Link) (client.ServerStatus, error) {
	for late, round := time.Now().Add(a.Settings.Timeout), time.Second; ; round = min(2*round, 4*time.Second) {
		var none []client.Unreachable
		slow := false
		short, stop := context.WithTimeout(ctx, min(round, max(time.Until(late), time.Second)))
		list := link.Status(short)
		stop()
		for _, server := range list {
			if server.Err == nil {
				return server, nil
			}
			none = append(none, client.Unreachable{Server: server.Address, Err: server.Err})
			slow = slow || problem.Reason(server.Err) == problem.NoAnswer
		}
		if !slow || ctx.Err() != nil || time.Now().After(late) {
			return client.ServerStatus{}, problem.NoServer(none)
		}
		time.Sleep(BetweenRounds)
	}
}

// BetweenRounds keeps a server that is known to be out of reach from being asked without a pause.
const BetweenRounds = 100 * time.Millisecond

const fewerFeeds = "close Parley on another device, or ask the server operator to raise the limit: parleyd serve --data DIR --feeds NUMBER"

// FeedRefused says, once, why no messages come.
func (a *App) FeedRefused(n client.Note) {
	var limit *client.LimitError
	if errors.As(n.Cause, &limit) && a.noFeed.Swap(limit) == nil {
		a.Note("%s; retrying. If no messages arrive, %s", safe.Text(limit.Error()), fewerFeeds)
	}
}
