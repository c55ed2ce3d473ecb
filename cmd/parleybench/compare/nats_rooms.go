package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// Each room is a subject of one stream with three replicas. Both ways of reading it deliver a message only after a
// majority has synced it.

// prepareRepublished makes the stream republish stored messages to plain subscribers. The NATS manual recommends this
// where consumers are too expensive. Delivery is at most once.
func prepareRepublished(ctx context.Context, c *cluster, people int) (func(int) (member, error), error) {
	err := c.withRoomStream(ctx, &jetstream.RePublish{Source: "post.>", Destination: "room.>"},
		func(jetstream.Stream) error { return nil })
	return func(person int) (member, error) {
		return c.joinNATS(person, prefixed("room.", roomsOf(people, person)))
	}, err
}

// prepareConsumers gives each user the cheapest kind of consumer, configured like an ordered consumer: one replica, in
// memory, without acknowledgements. It is a push consumer, so the user sends no requests.
func prepareConsumers(ctx context.Context, c *cluster, people int) (func(int) (member, error), error) {
	err := c.withRoomStream(ctx, nil, func(stream jetstream.Stream) error {
		return forAll(ctx, people, func(person int) error {
			ctx, cancel := context.WithTimeout(ctx, joinPatience)
			defer cancel()
			_, err := stream.CreatePushConsumer(ctx, jetstream.ConsumerConfig{
				Name: fmt.Sprint("p", person), DeliverSubject: fmt.Sprint("feed.", person),
				FilterSubjects: prefixed("post.", roomsOf(people, person)),
				AckPolicy:      jetstream.AckNonePolicy, Replicas: 1, MemoryStorage: true, InactiveThreshold: time.Hour,
			})
			return err
		})
	})
	return func(person int) (member, error) { return c.joinNATS(person, []string{fmt.Sprint("feed.", person)}) }, err
}

func (c *cluster) withRoomStream(
	ctx context.Context, republish *jetstream.RePublish, do func(jetstream.Stream) error,
) error {
	conn, err := c.dialNATS(c.addresses)
	if err != nil {
		return err
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return err
	}
	var stream jetstream.Stream
	if err := until(ctx, func(ctx context.Context) (err error) {
		stream, err = js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{
			Name: "rooms", Subjects: []string{"post.>"}, Replicas: 3, Storage: jetstream.FileStorage,
			RePublish: republish, MaxConsumers: mostPeople,
		})
		return err
	}); err != nil {
		return err
	}
	return do(stream)
}

func prefixed(prefix string, names []string) (all []string) {
	for _, name := range names {
		all = append(all, prefix+name)
	}
	return all
}

// natsMember implements the NATS client protocol directly, because nats.go would pass each message between goroutines.
type natsMember struct {
	*tls.Conn
	in    *bufio.Reader
	inbox string // subject for the stream's acknowledgements
}

// joinNATS connects a user, distributing users across the nodes. It returns once the node has registered the
// subscriptions.
func (c *cluster) joinNATS(person int, subjects []string) (member, error) {
	m := &natsMember{inbox: fmt.Sprint("ack.", person)}
	return m, dial(c.addresses[person%len(c.addresses)], func(conn net.Conn) error {
		// The server sends INFO before the TLS handshake.
		if _, err := bufio.NewReader(conn).ReadString('\n'); err != nil {
			return err
		}
		m.Conn = tls.Client(conn, c.tls)
		m.in = bufio.NewReader(m.Conn)
		hello := `CONNECT {"verbose":false,"tls_required":true,"headers":true}` + "\r\n"
		for i, subject := range append(subjects, m.inbox) {
			hello += fmt.Sprintf("SUB %s %d\r\n", subject, i)
		}
		_, err := m.Write([]byte(hello + "PING\r\n"))
		for line := []byte(nil); err == nil && string(line) != "PONG"; {
			line, err = m.line()
		}
		return err
	})
}

func (m *natsMember) post(room, body string) error {
	_, err := fmt.Fprintf(m, "PUB post.%s %s %d\r\n%s\r\n", room, m.inbox, len(body), body)
	return err
}

// line reads one protocol line, and responds if it is a PING.
func (m *natsMember) line() ([]byte, error) {
	line, err := m.in.ReadSlice('\n')
	switch line = bytes.TrimSpace(line); {
	case string(line) == "PING":
		_, err = m.Write([]byte("PONG\r\n"))
	case bytes.HasPrefix(line, []byte("-ERR")):
		err = errors.New(string(line))
	}
	return line, err
}

// next parses "MSG subject … size" and "HMSG subject … headerSize size". A message that the stream rejects shows up as
// missing deliveries.
func (m *natsMember) next() (due time.Duration, err error) {
	for {
		line, err := m.line()
		if err != nil {
			return 0, err
		}
		kind, rest, _ := bytes.Cut(line, []byte(" "))
		if string(kind) != "MSG" && string(kind) != "HMSG" {
			continue
		}
		rest, size := cutNumber(rest)
		headerSize := 0
		isAck := bytes.HasPrefix(rest, []byte("ack."))
		if string(kind) == "HMSG" {
			_, headerSize = cutNumber(rest)
		}
		if _, err = m.in.Discard(headerSize); err == nil && !isAck {
			due, err = readStamp(m.in)
		}
		if err == nil {
			_, err = m.in.Discard(size - headerSize + len("\r\n"))
		}
		if err != nil || !isAck {
			return due, err
		}
	}
}

// cutNumber removes the last word of a line and parses it as a number.
func cutNumber(line []byte) (rest []byte, n int) {
	i := bytes.LastIndexByte(line, ' ')
	n, _ = strconv.Atoi(string(line[i+1:])) // a wrong size makes readStamp fail later
	return line[:max(i, 0)], n
}
