// Package pushtest is a fake push service on loopback, together with the browsers that subscribe to it. It enforces the
// restrictions of all the real services, so a request that any of them would reject fails the test. It shares no code
// with package webpush.
package pushtest

import (
	"crypto/ecdh"
	"crypto/rand"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const waitTimeout = time.Minute

// Service is a fake push service. It accepts every valid request unless it is configured to respond differently.
type Service struct {
	// Origin is the service's address, http://127.0.0.1:PORT. Use it as the value of the push-hosts setting.
	Origin string

	t           testing.TB
	stopping    chan struct{}
	connections atomic.Int64

	mu              sync.Mutex // also guards the devices
	devices         map[string]*Device
	defaultResponse Response
}

// Response describes how the service responds to a valid request. The zero Response accepts the request.
type Response struct {
	Status int // 0 means 201
	Header http.Header
	Body   string
	Hold   <-chan struct{} // if set, the response is delayed until this is closed
}

// NoResponse is a Response that makes a request hang until the sender gives up.
var NoResponse = Response{Hold: make(chan struct{})}

// Start runs a service until the test ends.
func Start(t testing.TB) *Service { return StartAt(t, "127.0.0.1:0") }

// StartAt is like Start, for an address that a stored cluster already knows.
func StartAt(t testing.TB, address string) *Service {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	s := &Service{t: t, stopping: make(chan struct{}), devices: map[string]*Device{}}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(s.serve)}}
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			s.connections.Add(1)
		}
	}
	s.Origin = "http://" + server.Listener.Addr().String()
	server.Start()
	t.Cleanup(func() {
		close(s.stopping)
		server.Close()
	})
	return s
}

// SetDefaultResponse sets the default response, which is used when a device has no queued response.
func (s *Service) SetDefaultResponse(a Response) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.defaultResponse = a
}

// Connections returns how many connections the service has accepted.
func (s *Service) Connections() int { return int(s.connections.Load()) }

// Device is one push subscription. Its exported fields hold the values that the web app sends to the cluster, with the
// keys as raw bytes.
type Device struct {
	Endpoint, PublicKey, Auth string

	service   *Service
	serverKey string
	private   *ecdh.PrivateKey
	relay     func(body []byte)

	responses []Response
	pushes    []Push
	consumed  int           // number of pushes that Next has returned
	arrived   chan struct{} // closed and replaced when pushes grows
}

// NewDevice creates a subscription for the cluster whose base64url-encoded public key is serverKey.
func (s *Service) NewDevice(serverKey string) *Device {
	private, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		panic(err)
	}
	auth := make([]byte, 16)
	rand.Read(auth)
	return s.add(&Device{PublicKey: string(private.PublicKey().Bytes()), Auth: string(auth),
		serverKey: serverKey, private: private})
}

// NewRelay creates a subscription for a real browser, whose private keys the service doesn't have. The encrypted body
// of each accepted request is passed to relay.
func (s *Service) NewRelay(serverKey string, relay func(body []byte)) *Device {
	return s.add(&Device{serverKey: serverKey, relay: relay})
}

// SavedDevice is a subscription that outlives its service.
type SavedDevice struct {
	Path, ServerKey  string
	PrivateKey, Auth []byte
}

// Save returns what Restore needs to recreate the subscription.
func (d *Device) Save() SavedDevice {
	return SavedDevice{Path: strings.TrimPrefix(d.Endpoint, d.service.Origin), ServerKey: d.serverKey,
		PrivateKey: d.private.Bytes(), Auth: []byte(d.Auth)}
}

// Restore recreates a subscription of an earlier service at the same address.
func (s *Service) Restore(saved SavedDevice) *Device {
	private, err := ecdh.P256().NewPrivateKey(saved.PrivateKey)
	if err != nil {
		s.t.Fatal(err)
	}
	return s.addAt(saved.Path, &Device{PublicKey: string(private.PublicKey().Bytes()), Auth: string(saved.Auth),
		serverKey: saved.ServerKey, private: private})
}

func (s *Service) add(d *Device) *Device { return s.addAt("/push/"+rand.Text(), d) }

func (s *Service) addAt(path string, d *Device) *Device {
	d.service = s
	d.Endpoint = s.Origin + path
	d.arrived = make(chan struct{})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.devices[path] = d
	return d
}

// QueueResponses queues responses for the device's next requests, one per request.
func (d *Device) QueueResponses(answers ...Response) {
	d.service.mu.Lock()
	defer d.service.mu.Unlock()
	d.responses = append(d.responses, answers...)
}

// Requests returns how many valid requests have arrived for the device.
func (d *Device) Requests() int {
	d.service.mu.Lock()
	defer d.service.mu.Unlock()
	return len(d.pushes)
}

// Next returns the oldest request that it hasn't returned yet, waiting for one if necessary. The sender may not have
// received the response yet.
func (d *Device) Next(t testing.TB) Push {
	t.Helper()
	for timeout := time.After(waitTimeout); ; {
		d.service.mu.Lock()
		waiting := d.pushes[d.consumed:]
		arrived := d.arrived
		d.consumed += min(len(waiting), 1)
		d.service.mu.Unlock()
		if len(waiting) > 0 {
			return waiting[0]
		}
		select {
		case <-arrived:
		case <-timeout:
			t.Fatalf("the push service got no request for the device within %v", waitTimeout)
		}
	}
}

func (s *Service) serve(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(io.LimitReader(r.Body, maxBody+1))
	if err != nil {
		return // the sender has crashed or given up
	}
	s.mu.Lock()
	d := s.devices[r.URL.Path]
	s.mu.Unlock()
	if d == nil {
		http.NotFound(w, r)
		return
	}
	push, err := d.read(r, body)
	if err != nil {
		s.t.Errorf("the push service refuses a request: %v", err)
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	answer := d.record(push)
	if answer.Hold != nil {
		select {
		case <-answer.Hold:
		case <-r.Context().Done():
			return
		case <-s.stopping:
			panic(http.ErrAbortHandler) // returning would send a 200 response
		}
	}
	if d.relay != nil && answer.Status/100 == 2 {
		d.relay(body)
	}
	maps.Copy(w.Header(), answer.Header)
	w.WriteHeader(answer.Status)
	_, _ = io.WriteString(w, answer.Body) // the sender may not read the body
}

// record stores a request and returns the response to send.
func (d *Device) record(push Push) Response {
	d.service.mu.Lock()
	defer d.service.mu.Unlock()
	answer := d.service.defaultResponse
	if len(d.responses) > 0 {
		answer = d.responses[0]
		d.responses = d.responses[1:]
	}
	if answer.Status == 0 {
		answer.Status = http.StatusCreated
	}
	push.Status = answer.Status
	d.pushes = append(d.pushes, push)
	close(d.arrived)
	d.arrived = make(chan struct{})
	return answer
}
