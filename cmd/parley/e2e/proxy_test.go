package e2e

import (
	"bufio"
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"parley/internal/terminal/format"
)

// proxy is the network between clients and one server, and cuts it where a test wants.
type proxy struct {
	listener net.Listener
	target   string
	homes    string // of all servers: with their keys it reads along
	node     string // whose proxy it is

	mu     sync.Mutex
	conns  map[net.Conn]bool
	marker []byte // in what a client sends: the cut comes here
	before bool   // before it is forwarded, else after: then nothing comes back
	cut    chan struct{}

	lasting bool   // what was cut before it was forwarded is never forwarded
	refused []byte // its marker
}

func newProxy(t *testing.T, target, dir string, node uint64) *proxy {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &proxy{listener: l, target: target, homes: filepath.Join(dir, ".servers"), node: format.Node(node), conns: map[net.Conn]bool{}}
	go p.accept()
	t.Cleanup(func() { l.Close(); p.heal() })
	return p
}

func (p *proxy) accept() {
	for {
		client, err := p.listener.Accept()
		if err != nil {
			return
		}
		server, err := net.Dial("tcp", p.target)
		if err != nil {
			client.Close()
			continue
		}
		p.mu.Lock()
		p.conns[client], p.conns[server] = true, true
		p.mu.Unlock()
		go func() {
			client, server := p.decrypt(client, server)
			mute := new(atomic.Bool)
			go p.forward(server, client, func(b []byte) (bool, bool) { return p.fromClient(b, mute) })
			p.forward(client, server, func([]byte) (bool, bool) { return !mute.Load(), false })
		}()
	}
}

// peeked is a connection whose first bytes can be looked at.
type peeked struct {
	net.Conn
	in *bufio.Reader
}

func (c peeked) Read(b []byte) (int, error) { return c.in.Read(b) }

// decrypt stands in for each end towards the other, if the client begins with TLS.
func (p *proxy) decrypt(client, server net.Conn) (_, _ net.Conn) {
	c := peeked{client, bufio.NewReader(client)}
	if first, _ := c.in.Peek(1); string(first) != "\x16" {
		return c, server
	}
	near := tls.Server(c, &tls.Config{Certificates: p.certificate(p.node), ClientAuth: tls.RequestClientCert})
	_ = near.Handshake() // the first read tells
	onward := &tls.Config{InsecureSkipVerify: true}
	for _, peer := range near.ConnectionState().PeerCertificates {
		onward.Certificates = p.certificate(peer.Subject.CommonName)
	}
	return near, tls.Client(server, onward)
}

func (p *proxy) certificate(node string) []tls.Certificate {
	text, err := os.ReadFile(filepath.Join(p.homes, node, "key.pem"))
	if err != nil {
		return nil // the test is over
	}
	block, _ := pem.Decode(text)
	key, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
	der, _ := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, key.(crypto.Signer).Public(), key)
	return []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}
}

// forward copies until pass says no or an end closes.
func (p *proxy) forward(to, from net.Conn, pass func([]byte) (forward, end bool)) {
	defer to.Close()
	defer from.Close()
	buf := make([]byte, 1<<16)
	for {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		forward, end := pass(buf[:n])
		if forward {
			if _, err := to.Write(buf[:n]); err != nil {
				return
			}
		}
		if end {
			return
		}
	}
}

func (p *proxy) fromClient(b []byte, mute *atomic.Bool) (forward, end bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.refused != nil && bytes.Contains(b, p.refused) {
		return false, true
	}
	if p.marker == nil || !bytes.Contains(b, p.marker) {
		return true, false
	}
	if p.before && p.lasting {
		p.refused = p.marker
	}
	p.marker = nil
	mute.Store(true)
	close(p.cut)
	return !p.before, p.before
}

// cutAt arms the cut, once. The channel is closed when it has happened.
func (p *proxy) cutAt(marker string, before bool) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.marker, p.before, p.cut = []byte(marker), before, make(chan struct{})
	return p.cut
}

func (p *proxy) disarm() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.marker = nil
}

// heal drops all connections and lets new ones through.
func (p *proxy) heal() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.conns {
		c.Close()
	}
	clear(p.conns)
}
