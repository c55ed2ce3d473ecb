package bootstrapio

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/health"
	"parley/internal/server/bootstrap"
	"parley/realnet"
	"parley/realnet/wire"
)

// Founders are the servers that bootstrap a new cluster. They call each other on the port that they will later serve
// on. Each connection carries one JSON request and one JSON response, within these limits.

const (
	callTimeout        = 5 * time.Second
	maxCallTimeout     = 20 * time.Second // upper bound after a slow round
	maxMessageBytes    = 64 << 10
	maxConcurrentCalls = 64
)

// message is a request or a response. It includes the sender's list of founders, and a message with a different list is
// rejected.
type message struct {
	Founders []string
	Request  bootstrap.Request  `json:",omitzero"`
	Answer   bootstrap.Response `json:",omitzero"`
}

func readMessage(from io.Reader) (m message, err error) {
	if err := json.NewDecoder(io.LimitReader(from, maxMessageBytes)).Decode(&m); err != nil {
		return message{}, err
	}
	// Reject a request without a sender, because a zero sender would match the state of an initial server that has made
	// no promise yet.
	if m.Request.Round != 0 && m.Request.From == 0 {
		return message{}, errors.New("the request has no sender")
	}
	return m, nil
}

// ---- Client side.

// reply is the outcome of a call to one address.
type reply struct {
	bootstrap.Response
	address string
	status  *wire.StatusReply // set if a server, not a founder, is running there
	err     error             // why there was no response
}

func responsesOf(replies []reply) (answers bootstrap.Responses) {
	for _, r := range replies {
		answers = append(answers, r.Response)
	}
	return answers
}

func (c *Config) callAll(ctx context.Context, requests []bootstrap.Request, within time.Duration) []reply {
	replies := make([]reply, len(requests))
	var calls sync.WaitGroup
	for i, request := range requests {
		calls.Go(func() {
			r := &replies[i]
			r.address = c.Founders[request.Place]
			if r.Response, r.err = c.callPeer(ctx, r.address, request, within); r.err != nil {
				r.status = serverStatusAt(ctx, r.address, within)
			}
			if r.status != nil {
				r.Server = true
				r.err = nil
			}
		})
	}
	calls.Wait()
	return replies
}

func (c *Config) callPeer(ctx context.Context, address string, r bootstrap.Request,
	within time.Duration) (silence bootstrap.Response, err error) {
	config, err := tlsConfig(c.SecretFile)
	if err != nil {
		return silence, err
	}
	ctx, stop := context.WithTimeout(ctx, within)
	defer stop()
	conn, err := (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", address)
	if err != nil {
		return silence, withoutPorts(err)
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	unsent := json.NewEncoder(conn).Encode(message{Founders: c.Founders, Request: r})
	m, err := readMessage(conn)
	if err = cmp.Or(unsent, err); err != nil {
		return silence, withoutPorts(err)
	}
	if !slices.Equal(m.Founders, c.Founders) {
		return silence, fmt.Errorf("it has --founders %s: start all with the same list", strings.Join(m.Founders, ","))
	}
	return m.Answer, nil
}

// withoutPorts strips addresses and ephemeral ports from a network error, so that repeated failures have the same text
// and aren't logged every time.
func withoutPorts(err error) error {
	if _, is := errors.AsType[*net.DNSError](err); is {
		return errors.New("its name does not resolve")
	}
	if op, is := errors.AsType[*net.OpError](err); is {
		return op.Err
	}
	return err
}

// serverStatusAt returns the status of the server that advertises address, or nil.
func serverStatusAt(ctx context.Context, address string, within time.Duration) *wire.StatusReply {
	ctx, stop := context.WithTimeout(ctx, within)
	defer stop()
	status, err := realnet.AskStatus(ctx, address)
	if err != nil || status.GetAddress() != address {
		return nil
	}
	return status
}

// hasAddress reports whether a member advertises address. A status contains the member's public address, which may
// differ.
func hasAddress(m *wire.MemberStatus, address string) bool {
	public, _ := cli.PublicAddresses() // a server wouldn't start with invalid addresses
	return m.GetAddress() == address || m.GetAddress() == public[address]
}

// joinAdvice tells the operator how to join an empty directory to a cluster that turned out to exist already. Creating
// a server token requires a majority.
func joinAdvice(address string, replies []reply) string {
	var reports health.Reports
	for _, r := range replies {
		if r.status != nil {
			reports = append(reports, r.status)
		}
	}
	invite := "parleyd invite server"
	for _, m := range reports.Members() {
		if hasAddress(m, address) {
			invite = fmt.Sprintf("parleyd invite server --instead-of n%d", m.GetId())
		}
	}
	if health.Assess(health.Evidence{Reports: reports}).Leader.ID == 0 {
		return "the cluster already exists, but has no majority, so no server can join. Start the servers that are down and still have their data, and this log will show the next step. " + cli.UnknownMajorityRemedy
	}
	return fmt.Sprintf("the cluster already exists. Run  %s  on one of its servers, and pass the token to  parleyd found join  here", invite)
}

// ---- Server side.

// incomingCall passes a request to the goroutine that owns the state machine.
type incomingCall struct {
	request bootstrap.Request
	answer  chan bootstrap.Response // capacity 1
}

func (s *founderRunner) accept(ctx context.Context, l net.Listener) {
	busy := make(chan struct{}, maxConcurrentCalls)
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil { // for example, out of file descriptors
			time.Sleep(100 * time.Millisecond)
			continue
		}
		busy <- struct{}{}
		s.workers.Go(func() {
			s.serveConn(ctx, conn)
			<-busy
		})
	}
}

func (s *founderRunner) serveConn(ctx context.Context, raw net.Conn) {
	ctx, stop := context.WithTimeout(ctx, callTimeout)
	defer stop()
	context.AfterFunc(ctx, func() { _ = raw.Close() })
	conn := acceptTLS(raw, s.SecretFile)
	m, err := readMessage(conn)
	if err != nil {
		return
	}
	answer := message{Founders: s.Founders}
	if slices.Equal(m.Founders, s.Founders) {
		c := incomingCall{m.Request, make(chan bootstrap.Response, 1)}
		select {
		case s.calls <- c:
			answer.Answer = <-c.answer
		case <-ctx.Done():
		}
	}
	_ = json.NewEncoder(conn).Encode(answer) // on failure, the caller retries
}
