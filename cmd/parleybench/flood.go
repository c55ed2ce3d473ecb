package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"parley/cmd/parleybench/gauge"
	"parley/cmd/parleybench/internal/pushmock"
	"parley/core/chat"
	"parley/realnet/client"
	"parley/realnet/operator"
)

// floodBenchmark measures other users' sends while one account repeats one kind of command as fast as the default
// limits allow (flood_kinds.go). That account owns the largest room of the workday model, whose members all have the
// web app open and are subscribed to notifications.

var floodBenchmark = tableBenchmark{
	"one account repeats | applied a second | refused | servers' cores | others' p50 | p99 | slowest | failed | elections",
	measureFloods,
}

// flooder is the account that sends the flood.
type flooder struct {
	*conn
	room    chat.Where
	roomID  chat.ConversationID
	members []string // the room's other members
	lastSeq uint64   // sequence number of its last message before the flood
}

func measureFloods(ctx context.Context, o *options) (rows []string, err error) {
	service, err := pushmock.Start(0)
	if err != nil {
		return nil, err
	}
	defer service.Close()
	roots, hosts, err := o.trustCertificates(service)
	if err != nil {
		return nil, err
	}
	defer os.Remove(roots)
	err = withWorkday(ctx, o, func(ctx context.Context, d *workday, own *cluster) error {
		f, err := newFlooder(ctx, d, own)
		if err != nil {
			return err
		}
		defer f.client.Close()
		if err := own.set(ctx, "push-hosts", hosts[0]); err != nil {
			return err
		}
		if err := f.subscribe(ctx, d.pages, service); err != nil {
			return err
		}
		d.load.timeline = &timeline{}
		d.load.window.open()
		d.load.begin()
		defer d.load.stop()
		defer d.load.window.close()
		for _, kind := range o.floods {
			row, err := f.measure(ctx, own, kind)
			if err != nil {
				return fmt.Errorf("%s: %w", kind.name, err)
			}
			rows = append(rows, row)
		}
		return nil
	})
	return rows, err
}

// newFlooder signs in as the second user and makes that user an owner of the largest room.
func newFlooder(ctx context.Context, d *workday, own *cluster) (*flooder, error) {
	room := d.pages[1].rooms[len(roomSizes)-1]
	c, err := d.load.newConn(d.pages[1].name)
	if err != nil {
		return nil, err
	}
	f := &flooder{conn: c, room: chat.Where{Name: room.name}, roomID: room.id}
	for _, p := range room.members[2:] {
		f.members = append(f.members, p.name)
	}
	if _, err = c.do(ctx, chat.Login{Name: c.name, Label: "bench"}); err == nil {
		_, err = operator.Operate(ctx, own.replicas[0].dir, chat.ManageRoom{Room: room.id, Owner: c.name})
	}
	return f, err
}

func (f *flooder) subscribe(ctx context.Context, pages []*browserTab, service *pushmock.Service) error {
	key, err := f.do(ctx, chat.AskPushKey{})
	if err != nil {
		return err
	}
	return each(ctx, pages, func(p *browserTab, ctx context.Context) error {
		d := service.Subscribe()
		text := base64.StdEncoding.EncodeToString
		p.withLock(func() {
			p.queueCommand(`"subscribe":{"endpoint":%q,"publicKey":%q,"auth":%q,"serverKey":%q,"page":"https://chat.example.com"}`,
				d.Endpoint, text(d.PublicKey), text(d.Auth), key.Label)
		})
		return pollSlowly(ctx, p.name+" to subscribe", func() (done bool) {
			p.withLock(func() { done = len(p.commands) == 0 })
			return done
		})
	})
}

// measure runs one flood, starting with a full rate-limit burst. It lifts the daily quota, which earlier floods would
// have used up.
func (f *flooder) measure(ctx context.Context, own *cluster, kind floodKind) (row string, err error) {
	l := f.load
	limits := chat.DefaultSettings()
	if err := own.set(
		ctx, "daily-bytes", fmt.Sprint(int64(1)<<40), "send-rate", fmt.Sprint(limits.SendPerSec),
	); err != nil {
		return "", err
	}
	sent, err := f.do(ctx, f.sendCommand("first"))
	if err != nil {
		return "", err
	}
	f.lastSeq = sent.Seq
	wait(ctx, l.o.warmup, nil)
	term := own.maxStats(ctx).term
	cpu := own.cpu()
	failed := l.tally.failed()
	begin := clock()
	answers := f.flood(ctx, kind)
	during := span{begin, clock()}
	seconds := (during.to - during.from).Seconds()
	cores := (own.cpu() - cpu) / seconds
	// Wait for each connection separately. They keep sending, so on a slow machine they are never all idle at once.
	waiting := slices.Clone(l.conns)
	if err := pollSlowly(ctx, "the others' sends", func() bool {
		waiting = slices.DeleteFunc(waiting, func(c *conn) bool { return c.waiting.Load() == 0 })
		return len(waiting) == 0
	}); err != nil {
		return "", err
	}
	applied := answers[""]
	sends := l.timeline.within([]span{during})
	delete(answers, "")
	return fmt.Sprintf("%s | %s | %s | %.2f | %s ms | %s ms | %s ms | %d | %d",
		kind.name, gauge.Thousands(float64(applied)/seconds),
		strings.Join(slices.Sorted(maps.Keys(answers)), " "), cores, gauge.Digits(sends.P50), gauge.Digits(sends.P99),
		gauge.Digits(sends.Max),
		l.tally.failed()-failed, own.maxStats(ctx).term-term), nil
}

// flood keeps a full burst of requests in flight for the duration of the run, and returns the number of responses by
// error code.
func (f *flooder) flood(ctx context.Context, kind floodKind) map[string]int {
	var all sync.WaitGroup
	answers := map[string]int{}
	open := make(chan struct{}, chat.DefaultSettings().SendBurst)
	for i, end := 0, clock()+f.load.o.duration; i%2 == 1 || (clock() < end && ctx.Err() == nil); i++ {
		open <- struct{}{}
		r := kind.request(f, i)
		r.Timeout = contactTimeout
		r.Done = func(out client.Outcome) { // callbacks never run concurrently
			code, _ := failure(&out)
			answers[code]++
			<-open
			all.Done()
		}
		all.Add(1)
		f.client.Start(r)
	}
	all.Wait()
	return answers
}
