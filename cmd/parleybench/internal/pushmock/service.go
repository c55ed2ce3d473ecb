// Package pushmock is a mock push service for benchmarks, served over HTTPS and HTTP/2 on loopback. It only records
// requests during the measurement and decrypts them afterwards, to minimise its use of the CPUs that it shares with the
// sender.
package pushmock

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"parley/internal/sys/bounded"
)

// Never is the latency of a service that reads requests but never responds.
const Never = time.Duration(1<<63 - 1)

// Service is a mock push service and its subscribed devices.
type Service struct {
	server  *http.Server
	root    *x509.Certificate
	latency time.Duration

	mu      sync.Mutex // guards the fields below
	devices []*Device
	round   *Round
	counts  Counts
}

// Counts summarises the requests that a service has received.
type Counts struct {
	Requests int
	Open     int // neither answered nor abandoned by the sender
	Latest   time.Time
}

// Start starts a service that responds to each request with 201 after the given latency. It doesn't use httptest, which
// would link package testing into the benchmark.
func Start(latency time.Duration) (*Service, error) {
	cert, err := selfSigned()
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	s := &Service{latency: latency, root: cert.Leaf}
	s.server = &http.Server{
		Addr:      l.Addr().String(),
		Handler:   http.HandlerFunc(s.serve),
		TLSConfig: &tls.Config{Certificates: []tls.Certificate{cert}},
		ErrorLog:  log.New(io.Discard, "", 0), // silence errors from senders dropping unused connections
	}
	go s.server.ServeTLS(l, "", "")
	return s, nil
}

func selfSigned() (cert tls.Certificate, err error) {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // never fails
	template := &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotAfter: time.Now().AddDate(1, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return cert, err
	}
	leaf, err := x509.ParseCertificate(der)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}, err
}

// Close stops the service and aborts its open requests.
func (s *Service) Close() { s.server.Close() }

// Host returns the service's host and port.
func (s *Service) Host() string { return s.server.Addr }

// Root returns the PEM certificate that a sender must trust.
func (s *Service) Root() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.root.Raw})
}

// Client returns an HTTP/2 client that trusts the service.
func (s *Service) Client() *http.Client {
	roots := x509.NewCertPool()
	roots.AddCert(s.root)
	return &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}}
}

// Counts returns the current request counts.
func (s *Service) Counts() Counts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counts
}

// Subscribe creates a device with new keys.
func (s *Service) Subscribe() *Device {
	d := newDevice()
	s.mu.Lock()
	defer s.mu.Unlock()
	d.Endpoint = "https://" + s.Host() + "/" + strconv.Itoa(len(s.devices))
	s.devices = append(s.devices, d)
	return d
}

func (s *Service) serve(w http.ResponseWriter, r *http.Request) {
	body, err := bounded.ReadAll(r.Body, bounded.Journal)
	device, unknown := strconv.Atoi(r.URL.Path[1:])
	hasPushHeaders := r.Header.Get("TTL") != "" && r.Header.Get("Authorization") != ""
	if err != nil || unknown != nil || r.ProtoMajor != 2 || !hasPushHeaders {
		http.Error(w, "want a push message over HTTP/2", http.StatusBadRequest)
		return
	}
	s.mu.Lock()
	round := s.round
	s.counts.Requests++
	s.counts.Open++
	s.counts.Latest = time.Now()
	s.mu.Unlock()
	if s.latency > 0 {
		select {
		case <-time.After(s.latency):
		case <-r.Context().Done():
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts.Open--
	if r.Context().Err() == nil {
		round.record(device, body)
		w.WriteHeader(http.StatusCreated)
	}
}

// Round collects one notification for each device.
type Round struct {
	First, Last time.Time // when the first and last were accepted; valid after Wait

	devices   []*Device
	bodies    [][]byte
	remaining int
	done      chan struct{}
}

// Expect starts a round for the currently subscribed devices.
func (s *Service) Expect() *Round {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.round = &Round{devices: s.devices, bodies: make([][]byte, len(s.devices)), remaining: len(s.devices),
		done: make(chan struct{})}
	return s.round
}

// record stores a device's first notification of the round. The service's lock must be held.
func (r *Round) record(device int, body []byte) {
	if r == nil || device < 0 || device >= len(r.bodies) || r.bodies[device] != nil {
		return
	}
	r.bodies[device] = body
	r.Last = time.Now()
	if r.First.IsZero() {
		r.First = r.Last
	}
	if r.remaining--; r.remaining == 0 {
		close(r.done)
	}
}

// Wait blocks until the service has accepted a request for each device.
func (r *Round) Wait(ctx context.Context) error {
	select {
	case <-r.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for a notification to each of %d devices: %w", len(r.devices), ctx.Err())
	}
}

// Verify checks that each device can decrypt its notification and that it contains text. It must be called after Wait.
func (r *Round) Verify(text string) error {
	for i, d := range r.devices {
		payload, err := d.decrypt(r.bodies[i])
		if err != nil {
			return fmt.Errorf("decrypt the notification of device %d: %w", i, err)
		}
		if !bytes.Contains(payload, []byte(text)) {
			return fmt.Errorf("the notification of device %d lacks %q: %.500q", i, text, payload)
		}
	}
	return nil
}
