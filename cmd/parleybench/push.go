package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/cmd/parleybench/internal/day"
	"parley/cmd/parleybench/internal/pushmock"
	"parley/core/chat"
)

// pushBenchmarks measures Web Push. Users subscribe and go offline, and then one account mentions @channel.

var pushBenchmarks = map[string]tableBenchmark{
	"channel": {"devices | the service answers in | handed over after | at worst | first to last | leader's CPU | " +
		"others' sends meanwhile | p50 | p99 | slowest | p99 before it is due | p99 at rest | failed", measureChannelMention},
	"silent": {"time | messages | waiting | requests to the silent service | open there | largest server | its peak | " +
		"the other service has all after | elections", measureSilentService},
}

// pushDelay is the lowest push-delay setting that a cluster accepts.
const pushDelay = time.Second

// pushAudience is the set of users who are notified, and the account that mentions them.
type pushAudience struct {
	load         *load
	own          *cluster
	author       *conn
	rooms        []string // every user is in all of them
	key          string   // the cluster's public push key
	mentionCount int
}

// withPushAudience starts a cluster in which each user has one device at each of the push services. A service may be
// listed twice.
func withPushAudience(
	ctx context.Context, o *options, rooms int, services []*pushmock.Service, use func(*pushAudience) error,
) error {
	roots, hosts, err := o.trustCertificates(services...)
	if err != nil {
		return err
	}
	defer os.Remove(roots)
	return withCluster(ctx, o, func(own *cluster, l *load) (err error) {
		a := &pushAudience{load: l, own: own}
		if a.author, err = l.newConn(o.prefix + "-author"); err != nil {
			return err
		}
		defer a.author.client.Close()
		if err := a.prepare(ctx, hosts, rooms); err != nil {
			return err
		}
		names := make([]string, o.people)
		for i := range names {
			names[i] = fmt.Sprintf("%s.%d", o.prefix, i)
		}
		if err := each(ctx, names, func(name string, ctx context.Context) error {
			return a.addSubscriber(ctx, name, services)
		}); err != nil {
			return err
		}
		return use(a)
	})
}

// trustCertificates makes the servers trust the push services' certificates. It returns the certificate file, which the
// caller must remove, and the services' hosts.
func (o *options) trustCertificates(services ...*pushmock.Service) (file string, hosts []string, err error) {
	roots, err := os.CreateTemp("", "parleybench-roots-")
	if err != nil {
		return "", nil, err
	}
	for _, s := range slices.Compact(slices.Clone(services)) {
		_, unwritten := roots.Write(s.Root())
		hosts = append(hosts, s.Host())
		err = errors.Join(err, unwritten)
	}
	if err := errors.Join(err, roots.Close()); err != nil {
		return "", nil, errors.Join(err, os.Remove(roots.Name()))
	}
	o.serverEnv = []string{"SSL_CERT_FILE=" + roots.Name()}
	return roots.Name(), hosts, nil
}

// prepare configures the cluster, creates the rooms and fetches the push key.
func (a *pushAudience) prepare(ctx context.Context, hosts []string, rooms int) error {
	ctx, cancel := context.WithTimeout(ctx, contactTimeout)
	defer cancel()
	if err := a.own.set(ctx, "push-hosts", strings.Join(hosts, ","), "push-delay", pushDelay.String(), "max-members",
		fmt.Sprint(a.load.o.people+1)); err != nil {
		return err
	}
	if err := a.author.signup(ctx); err != nil {
		return err
	}
	for i := range rooms {
		a.rooms = append(a.rooms, fmt.Sprint("#all-", i))
		if _, err := a.author.do(
			ctx, chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: a.rooms[i]}},
		); err != nil {
			return err
		}
	}
	key, err := a.author.do(ctx, chat.AskPushKey{})
	a.key = key.Label
	return err
}

// addSubscriber signs up a user, who joins the rooms, subscribes on each device and disconnects.
func (a *pushAudience) addSubscriber(ctx context.Context, name string, services []*pushmock.Service) error {
	for i, s := range services {
		c, err := a.load.newConn(name)
		if err != nil {
			return err
		}
		defer c.client.Close()
		commands := []chat.Command{chat.Login{Name: name, Label: "bench"}}
		if i == 0 {
			commands[0] = chat.Signup{Name: name, Label: "bench"}
			for _, room := range a.rooms {
				commands = append(commands, chat.ChangeRoom{Op: chat.JoinRoom, Room: chat.Where{Name: room}})
			}
		}
		d := s.Subscribe()
		subscribe := chat.Subscribe{Endpoint: d.Endpoint, PublicKey: string(d.PublicKey), Auth: string(d.Auth),
			ServerKey: a.key, Page: "https://chat.example.com"}
		for _, cmd := range append(commands, subscribe) {
			if _, err := c.do(ctx, cmd); err != nil {
				return err
			}
		}
	}
	return nil
}

// mention posts @channel in the next room, and returns a marker text that is unique to this message.
func (a *pushAudience) mention(ctx context.Context) (mark string, err error) {
	a.mentionCount++
	mark = fmt.Sprintf("number %d.", a.mentionCount)
	body := "@channel " + mark + " "
	_, err = a.author.do(ctx,
		chat.Send{To: a.rooms[a.mentionCount%len(a.rooms)], Body: body + a.load.body[min(len(body), len(a.load.body)):]})
	return mark, err
}

// mentionTiming holds the clock times of one mention and of its first and last notifications. The notifications are
// considered due pushDelay after the author started to send.
type mentionTiming struct {
	sent, due, first, last time.Duration
	verify                 func() error // as expensive as sending, so call it after the measurement
}

// notify posts one mention and waits until the service has accepted a notification for each of its devices.
func (a *pushAudience) notify(ctx context.Context, s *pushmock.Service) (mentionTiming, error) {
	ctx, cancel := context.WithTimeout(ctx, contactTimeout)
	defer cancel()
	round := s.Expect()
	sent := clock()
	mark, err := a.mention(ctx)
	if err == nil {
		err = round.Wait(ctx)
	}
	if err != nil {
		return mentionTiming{}, err
	}
	return mentionTiming{sent, sent + pushDelay, day.At(round.First), day.At(round.Last), func() error {
		return round.Verify(mark)
	}}, nil
}

// measureChannelMention measures a normal load run in which the author mentions all users once per round.
func measureChannelMention(ctx context.Context, o *options) (rows []string, err error) {
	s, err := pushmock.Start(time.Duration(o.serviceMs) * time.Millisecond)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	err = withPushAudience(ctx, o, 1, []*pushmock.Service{s, s}, func(a *pushAudience) (err error) {
		leader := a.own.leader(ctx, a.author.client.Status)
		if leader == nil {
			return ctx.Err()
		}
		l := a.load
		l.timeline = &timeline{}
		l.begin()
		wait(ctx, o.warmup, nil)
		l.window.open()
		var rounds []mentionTiming
		var cpu []float64
		var rest, before, during []span
		for len(rounds) < o.rounds && err == nil {
			begin := clock()
			wait(ctx, o.settle, nil)
			spent := leader.cpu()
			var h mentionTiming
			h, err = a.notify(ctx, s)
			rounds = append(rounds, h)
			cpu = append(cpu, leader.cpu()-spent)
			// The leader records sent notifications afterwards, so the first half of the pause doesn't count as idle.
			rest = append(rest, span{begin + o.settle/2, h.sent})
			before = append(before, span{h.sent, h.due})
			during = append(during, span{h.due, h.last})
		}
		l.window.close()
		l.stop()
		var took, spread []time.Duration
		for i := 0; i < len(rounds) && err == nil; i++ {
			took = append(took, rounds[i].last-rounds[i].due)
			spread = append(spread, rounds[i].last-rounds[i].first)
			err = rounds[i].verify()
		}
		if err != nil {
			return err
		}
		sends := l.timeline.within(during)
		rows = []string{fmt.Sprintf("%s | %d ms | %s | %s | %s | %.2f s | %s | %s ms | %s ms | %s ms | %s ms | %s ms | %d",
			gauge.Thousands(float64(2*o.people)), o.serviceMs, msText(median(took)), msText(slices.Max(took)),
			msText(median(spread)), median(cpu),
			gauge.Thousands(float64(sends.Count)), gauge.Digits(sends.P50), gauge.Digits(sends.P99),
			gauge.Digits(sends.Max),
			gauge.Digits(l.timeline.within(before).P99), gauge.Digits(l.timeline.within(rest).P99), l.tally.failed())}
		return nil
	})
	return rows, err
}

// span is an interval of clock time.
type span struct{ from, to time.Duration }

// timeline records each completed request, from when it was due until its response.
type timeline struct {
	mu       sync.Mutex
	requests []span
}

func (t *timeline) add(request span) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.requests = append(t.requests, request)
}

// within summarises the latencies of the requests that were due in any of the spans.
func (t *timeline) within(spans []span) gauge.Summary {
	t.mu.Lock()
	defer t.mu.Unlock()
	latencies := gauge.NewLatencies()
	for _, r := range t.requests {
		if slices.ContainsFunc(spans, func(s span) bool { return s.from <= r.from && r.from < s.to }) {
			latencies.Add(r.to - r.from)
		}
	}
	return latencies.Summary()
}

// The cluster limits pending notifications both per conversation and per account. This many rooms reach the per-account
// limit.
const (
	silentRooms    = 20
	silentMessages = 100 // per round
)

// measureSilentService gives each user one device at a push service that never responds, and one at a service that
// does. Each round sends a burst of mentions and, once the working service has received them, times one more mention.
func measureSilentService(ctx context.Context, o *options) (rows []string, err error) {
	silent, err := pushmock.Start(pushmock.Never)
	if err != nil {
		return nil, err
	}
	defer silent.Close()
	other, err := pushmock.Start(time.Duration(o.serviceMs) * time.Millisecond)
	if err != nil {
		return nil, err
	}
	defer other.Close()
	err = withPushAudience(ctx, o, silentRooms, []*pushmock.Service{silent, other}, func(a *pushAudience) error {
		first := a.own.maxStats(ctx)
		begin := clock()
		row := func(took string) {
			counts := silent.Counts()
			now := a.own.maxStats(ctx)
			rows = append(rows, fmt.Sprintf("%.0f s | %s | %s | %s | %d | %.0f MB | %.0f MB | %s | %d",
				(clock()-begin).Seconds(), gauge.Thousands(float64(a.mentionCount)),
				gauge.Thousands(float64(now.waiting)), gauge.Thousands(float64(counts.Requests)), counts.Open,
				now.residentMB, now.peakMB, took, now.term-first.term))
		}
		row("–")
		for range o.rounds {
			if err := a.burst(ctx, other); err != nil {
				return err
			}
			h, err := a.notify(ctx, other)
			if err == nil {
				err = h.verify()
			}
			if err != nil {
				return err
			}
			row(msText(h.last - h.due))
		}
		if silent.Counts().Requests == 0 {
			return errors.New("the silent service has got no request")
		}
		return nil
	})
	return rows, err
}

// peakStats holds the maximum of each statistic across all servers, because the leader may change.
type peakStats struct {
	residentMB, peakMB float64
	waiting, term      int64
}

func (c *cluster) maxStats(ctx context.Context) (w peakStats) {
	for _, p := range c.replicas {
		pid := p.child.Pid
		status := p.status(ctx)
		w = peakStats{
			max(w.residentMB, gauge.ResidentMB(pid)), max(w.peakMB, gauge.PeakMB(pid)),
			max(w.waiting, status.GetWebPush().GetWaiting()), max(w.term, int64(status.GetTerm())),
		}
	}
	return w
}

// burstQuietPeriod is the silence that marks the end of a burst. It is well above the one second that a leader waits
// between notifications to the same device.
const burstQuietPeriod = 2500 * time.Millisecond

// burst posts many mentions, at --rate if set. It waits until their notifications are due and the service has stopped
// receiving requests.
func (a *pushAudience) burst(ctx context.Context, s *pushmock.Service) error {
	for i, begin := 0, clock(); i < silentMessages; i++ {
		if rate := a.load.o.rate; rate > 0 {
			wait(ctx, begin+time.Duration(i)*time.Second/time.Duration(rate)-clock(), nil)
		}
		if _, err := a.mention(ctx); err != nil {
			return err
		}
	}
	wait(ctx, pushDelay+burstQuietPeriod, nil)
	return until(ctx, "the notifications of a burst", func() bool {
		counts := s.Counts()
		return counts.Requests > 0 && counts.Open == 0 && time.Since(counts.Latest) > burstQuietPeriod
	})
}
