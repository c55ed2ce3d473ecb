package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"parley/cmd/parleybench/internal/day"
)

// A natsPerson does what nats.go's ordered consumer does, with pauses as short as those of Parley's visible page.
// A consumer has one replica, and may live on another node than the person's connection. So the person makes a new one
// after a gap, or when its heartbeats stop.
const (
	reconnectPause = 50 * time.Millisecond
	heartbeatEvery = 700 * time.Millisecond
	silenceLimit   = heartbeatEvery + 500*time.Millisecond
	createWithin   = time.Second // a node without a leader may not answer at all
	retryPause     = 250 * time.Millisecond
)

// natsPerson gets each message of their rooms once, whichever node fails.
type natsPerson struct {
	ledger   *day.Ledger
	home     int      // the node of the first connection
	subjects []string // of their rooms
	conn     *nats.Conn
	js       jetstream.JetStream

	stored uint64 // the stream's number of the last message
}

// gather returns when everybody has a consumer. They stay online until ctx ends.
func (d *natsDay) gather(ctx context.Context) error {
	return d.cluster.withRoomStream(ctx, nil, func(stream jetstream.Stream) error {
		if err := forAll(ctx, len(d.people), func(person int) error { return d.join(ctx, person) }); err != nil {
			return err
		}
		info, err := stream.Info(ctx)
		if err == nil {
			_, err = fmt.Sscanf(info.Cluster.Leader, "n%d", &d.leader)
		}
		return err
	})
}

func (d *natsDay) join(ctx context.Context, person int) (err error) {
	nodes := d.cluster.addresses
	p := &natsPerson{ledger: &d.ledger, home: person % len(nodes), subjects: prefixed("post.", roomsOf(len(d.people), person))}
	order := slices.Concat(nodes[p.home:], nodes[:p.home])
	if person%2 == 1 { // a node's people spread over both others
		slices.Reverse(order[1:])
	}
	p.conn, err = nats.Connect(strings.Join(order, ","), nats.DontRandomize(), nats.Secure(d.cluster.tls),
		nats.MaxReconnects(-1), nats.ReconnectWait(reconnectPause), nats.ReconnectJitter(reconnectPause, reconnectPause),
		nats.Timeout(stepPatience), nats.SyncQueueLen(1024))
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, p.conn.Close)
	if p.js, err = jetstream.New(p.conn); err != nil {
		return err
	}
	sub, err := p.consume(ctx, joinPatience)
	if err == nil {
		d.people[person] = p
		d.running.Go(func() { p.follow(ctx, sub) })
	}
	return err
}

// consume makes a consumer that begins after the last message. The node removes it when nobody subscribes any more.
func (p *natsPerson) consume(ctx context.Context, within time.Duration) (*nats.Subscription, error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	sub, err := p.conn.SubscribeSync(nats.NewInbox())
	if err != nil {
		return nil, err
	}
	if _, err := p.js.CreatePushConsumer(ctx, "rooms", jetstream.ConsumerConfig{
		DeliverSubject: sub.Subject, FilterSubjects: p.subjects,
		DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: p.stored + 1,
		AckPolicy: jetstream.AckNonePolicy, Replicas: 1, MemoryStorage: true,
		IdleHeartbeat: heartbeatEvery, InactiveThreshold: 30 * time.Second,
	}); err != nil {
		_ = sub.Unsubscribe() // fails only if the connection is closed
		return nil, err
	}
	return sub, nil
}

// follow reads one consumer after the other, until ctx ends. Each attempt to make one waits longer than the last, so
// that busy nodes do not make consumers in vain.
func (p *natsPerson) follow(ctx context.Context, sub *nats.Subscription) {
	for ctx.Err() == nil {
		p.read(sub)
		_ = sub.Unsubscribe() // fails only if the connection is closed
		within := createWithin
		repeat(ctx, func() (err error) {
			sub, err = p.consume(ctx, within)
			within += retryPause
			return err
		})
	}
}

// read returns when the consumer is silent, or has sent something that did not arrive.
func (p *natsPerson) read(sub *nats.Subscription) {
	for received := uint64(0); ; {
		m, err := sub.NextMsg(silenceLimit)
		if err != nil {
			return
		}
		if m.Header.Get("Nats-Last-Consumer") == strconv.FormatUint(received, 10) { // a heartbeat
			continue
		}
		meta, err := m.Metadata()
		if err != nil || meta.Sequence.Consumer != received+1 {
			return
		}
		received, p.stored = meta.Sequence.Consumer, meta.Sequence.Stream
		if due, ok := day.Stamped(string(m.Data)); ok {
			p.ledger.Delivered(due, day.Clock())
		}
	}
}

// post repeats a message until the stream has it. Its id keeps the stream from storing it twice.
func (p *natsPerson) post(ctx context.Context, kind int, body string) {
	id := jetstream.WithMsgID(nats.NewInbox())
	repeat(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, 2*retryPause)
		defer cancel()
		_, err := p.js.Publish(ctx, p.subjects[kind], []byte(body), id, jetstream.WithRetryAttempts(0))
		return err
	})
}

// repeat begins an attempt every retryPause at most, until one succeeds or ctx ends.
func repeat(ctx context.Context, attempt func() error) {
	for ctx.Err() == nil {
		next := time.Now().Add(retryPause)
		if attempt() == nil {
			return
		}
		time.Sleep(time.Until(next))
	}
}
