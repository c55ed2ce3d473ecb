// Package delay adds network latency between servers that run on the same machine.
package delay

import (
	"bufio"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Relay is a TCP proxy in front of a server. It delays TLS connections, which servers use with each other, in both
// directions. Plaintext connections from clients aren't delayed, as if the clients were next to the server. It neither
// drops data nor limits bandwidth.
type Relay struct {
	listener net.Listener
	running  sync.WaitGroup
	oneWay   atomic.Int64 // a time.Duration
}

// tlsHandshake is the first byte of a TLS connection.
const tlsHandshake = 22

// Start listens on address and forwards connections to server.
func Start(address, server string, oneWay time.Duration) (*Relay, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	r := &Relay{listener: listener}
	r.SetDelay(oneWay)
	r.running.Go(func() {
		for {
			caller, err := listener.Accept()
			if err != nil {
				return
			}
			r.running.Go(func() { r.connect(caller, server) })
		}
	})
	return r, nil
}

// SetDelay changes the delay in each direction, including for open connections.
func (r *Relay) SetDelay(oneWay time.Duration) { r.oneWay.Store(int64(oneWay)) }

// Refuse rejects new connections, as the machine of a dead server does.
func (r *Relay) Refuse() { _ = r.listener.Close() }

// Close calls Refuse and waits until the open connections have ended.
func (r *Relay) Close() {
	r.Refuse()
	r.running.Wait()
}

func (r *Relay) connect(caller net.Conn, address string) {
	oneWay := &r.oneWay
	in := bufio.NewReader(caller)
	if first, err := in.Peek(1); err != nil || first[0] != tlsHandshake {
		oneWay = new(atomic.Int64)
	}
	server, err := net.Dial("tcp", address)
	if err != nil {
		_ = caller.Close()
		return
	}
	r.running.Go(func() { r.copyDelayed(server, in, oneWay) })
	r.copyDelayed(caller, server, oneWay)
}

// copyDelayed copies one direction of a connection with the given delay, which also applies to closing it.
func (r *Relay) copyDelayed(to net.Conn, from io.Reader, oneWay *atomic.Int64) {
	type packet struct {
		due   time.Time
		bytes []byte
	}
	line := make(chan packet, 4096)
	r.running.Go(func() {
		defer to.Close()
		for p := range line {
			time.Sleep(time.Until(p.due))
			_, _ = to.Write(p.bytes) // the other direction notices a failure
		}
	})
	defer close(line)
	for buffer := make([]byte, 64<<10); ; {
		n, err := from.Read(buffer)
		line <- packet{time.Now().Add(time.Duration(oneWay.Load())), slices.Clone(buffer[:n])}
		if err != nil {
			return
		}
	}
}
