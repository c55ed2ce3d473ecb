package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"parley/cmd/parleybench/internal/day"
)

// A natsPerson behaves like nats.go's ordered consumer, but with shorter delays. A consumer has one replica, which may
// be on a different node from the user's connection. The user therefore creates a new consumer after a sequence gap, or
// when that node dies.
//
// Two things favour NATS. Users learn of the failure immediately, whereas real clients would wait for missed
// heartbeats. They also limit concurrent consumer creation, because with short timeouts their attempts would overload
// the nodes.
const (
	reconnectPause = 50 * time.Millisecond
	retryPause     = 250 * time.Millisecond
	createWithin   = 2 * time.Second // a node without a leader may never respond
	createAtOnce   = 64
)

// natsPerson is a user who receives each message in their rooms exactly once, whichever node fails.
type natsPerson struct {
	day      *natsDay
	home     int      // index of the node to connect to first
	subjects []string // one per room
	conn     *nats.Conn
	js       jetstream.JetStream

	node   string // name of the node that hosts the consumer
	stored uint64 // stream sequence number of the last message received
}

// gather connects all users and returns once each has a consumer. They stay online until ctx is done.
func (d *natsDay) gather(ctx context.Context) error {
	d.creating = make(chan struct{}, createAtOnce)
	d.alive = map[string]context.Context{}
	for i := range d.cluster.nodes {
		alive, died := context.WithCancel(ctx)
		d.alive[fmt.Sprint("n", i)] = alive
		d.died = append(d.died, died)
	}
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
	p := &natsPerson{day: d, home: person % len(nodes), subjects: prefixed("post.", roomsOf(len(d.people), person))}
	order := slices.Concat(nodes[p.home:], nodes[:p.home])
	if person%2 == 1 { // spread a node's users across both other nodes on failover
		slices.Reverse(order[1:])
	}
	p.conn, err = nats.Connect(strings.Join(order, ","), nats.DontRandomize(), nats.Secure(d.cluster.tls),
		nats.MaxReconnects(-1), nats.ReconnectWait(reconnectPause),
		nats.ReconnectJitter(reconnectPause, reconnectPause),
		nats.Timeout(stepPatience), nats.SyncQueueLen(1024),
		// The default handler prints every lost connection.
		nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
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

// consume creates a consumer that starts after the last message received. The node deletes it once it has no
// subscribers.
func (p *natsPerson) consume(ctx context.Context, within time.Duration) (*nats.Subscription, error) {
	p.day.creating <- struct{}{}
	defer func() { <-p.day.creating }()
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	sub, err := p.conn.SubscribeSync(nats.NewInbox())
	if err != nil {
		return nil, err
	}
	consumer, err := p.js.CreatePushConsumer(ctx, "rooms", jetstream.ConsumerConfig{
		DeliverSubject: sub.Subject, FilterSubjects: p.subjects,
		DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: p.stored + 1,
		AckPolicy: jetstream.AckNonePolicy, Replicas: 1, MemoryStorage: true,
		InactiveThreshold: 30 * time.Second,
	})
	if err != nil {
		_ = sub.Unsubscribe() // fails only if the connection is closed
		return nil, err
	}
	if c := consumer.CachedInfo().Cluster; c != nil {
		p.node = c.Leader
	}
	return sub, nil
}

// follow reads from the consumer and recreates it whenever it fails, until ctx is done. Each attempt to create one has
// a longer timeout, so that busy nodes don't keep creating consumers that have been abandoned.
func (p *natsPerson) follow(ctx context.Context, sub *nats.Subscription) {
	for ctx.Err() == nil {
		p.read(cmp.Or(p.day.alive[p.node], ctx), sub)
		_ = sub.Unsubscribe() // fails only if the connection is closed
		within := createWithin
		repeat(ctx, func() (err error) {
			sub, err = p.consume(ctx, within)
			within += retryPause
			return err
		})
	}
}

// read consumes messages until the consumer's node dies or there is a sequence gap.
func (p *natsPerson) read(alive context.Context, sub *nats.Subscription) {
	for received := uint64(0); ; {
		m, err := sub.NextMsgWithContext(alive)
		if err != nil {
			return
		}
		meta, err := m.Metadata()
		if err != nil || meta.Sequence.Consumer != received+1 {
			return
		}
		received = meta.Sequence.Consumer
		p.stored = meta.Sequence.Stream
		if due, ok := day.Stamped(string(m.Data)); ok {
			p.day.ledger.Delivered(due, day.Clock())
		}
	}
}

// post retries a message until the stream has stored it. The message ID makes the retries idempotent.
func (p *natsPerson) post(ctx context.Context, kind int, body string) {
	id := jetstream.WithMsgID(nats.NewInbox())
	repeat(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, 2*retryPause)
		defer cancel()
		_, err := p.js.Publish(ctx, p.subjects[kind], []byte(body), id, jetstream.WithRetryAttempts(0))
		return err
	})
}

// repeat calls attempt at most once per retryPause, until it succeeds or ctx is done.
func repeat(ctx context.Context, attempt func() error) {
	for ctx.Err() == nil {
		next := time.Now().Add(retryPause)
		if attempt() == nil {
			return
		}
		time.Sleep(time.Until(next))
	}
}
