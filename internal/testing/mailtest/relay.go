// Package mailtest provides an in-process SMTP relay for tests. The relay listens on loopback and forwards nothing.
package mailtest

import (
	"cmp"
	"crypto/tls"
	"io"
	"log"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"
)

// Options configures a Relay. The zero value offers STARTTLS and requires no password.
type Options struct {
	ImplicitTLS    bool
	NoTLS          bool
	User, Password string
	OnlyLogin      bool // offer AUTH LOGIN instead of AUTH PLAIN, as Microsoft does

	// Address and Certificate are for a relay that a stored cluster already knows. By default, the relay picks a free
	// port and creates a certificate.
	Address     string
	Certificate Certificate

	// Respond can delay or reject a command. It is called concurrently with "MAIL" and the sender, and with "RCPT" or
	// "DATA" and the recipient. Code 0 accepts the command.
	Respond func(command, address string) (code int, text string)
}

// Relay stores the emails that it accepts.
type Relay struct {
	Address string // HOST:PORT
	Certificate
	Connections atomic.Int32 // counts the connections that completed a TLS handshake

	options Options
	arrived chan struct{} // wakes Next

	mu        sync.Mutex
	emails    []Email
	nextIndex int // how many emails Next has returned
}

// Start runs a relay until the test ends.
func Start(t testing.TB, options Options) *Relay {
	t.Helper()
	listener, err := net.Listen("tcp", cmp.Or(options.Address, "127.0.0.1:0"))
	must(t, err)
	r := &Relay{Address: listener.Addr().String(), Certificate: options.Certificate, options: options,
		arrived: make(chan struct{}, 1)}
	if r.KeyFile == "" {
		r.Certificate = NewCertificate(t)
	}
	server := smtp.NewServer(smtp.BackendFunc(func(c *smtp.Conn) (smtp.Session, error) {
		if _, secure := c.TLSConnectionState(); secure {
			r.Connections.Add(1)
		}
		return &session{relay: r, authenticated: options.User == ""}, nil
	}))
	server.Domain = "relay.example.test"
	server.ErrorLog = log.New(io.Discard, "", 0)
	server.AllowInsecureAuth = true // so that it is up to the client not to send its password in clear text
	pair, err := tls.LoadX509KeyPair(r.CAFile, r.KeyFile)
	must(t, err)
	if !options.NoTLS {
		server.TLSConfig = &tls.Config{Certificates: []tls.Certificate{pair}}
	}
	if options.ImplicitTLS {
		listener = tls.NewListener(listener, server.TLSConfig)
	}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) })
	t.Cleanup(func() {
		_ = server.Close()
		_ = listener.Close() // in case Serve hasn't started yet
		serving.Wait()
	})
	return r
}

// All returns the emails accepted so far, oldest first.
func (r *Relay) All() []Email {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.emails)
}

// Next waits for the oldest email that it hasn't returned yet.
func (r *Relay) Next(t testing.TB) Email {
	t.Helper()
	timeout := time.After(time.Minute)
	for {
		if email, ok := r.take(); ok {
			return email
		}
		select {
		case <-r.arrived:
		case <-timeout:
			t.Fatal("the relay received no email within a minute")
		}
	}
}

func (r *Relay) take() (Email, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.nextIndex == len(r.emails) {
		return Email{}, false
	}
	r.nextIndex++
	return r.emails[r.nextIndex-1], true
}

func (r *Relay) store(email Email) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.emails = append(r.emails, email)
	select {
	case r.arrived <- struct{}{}:
	default:
	}
}

// session implements smtp.AuthSession.
type session struct {
	relay         *Relay
	authenticated bool
	recipient     string
}

func (s *session) AuthMechanisms() []string {
	if s.relay.options.OnlyLogin {
		return []string{sasl.Login}
	}
	return []string{sasl.Plain}
}

func (s *session) Auth(mechanism string) (sasl.Server, error) {
	switch {
	case !slices.Contains(s.AuthMechanisms(), mechanism):
		return nil, smtp.ErrAuthUnknownMechanism
	case mechanism == sasl.Login:
		return &login{session: s}, nil
	}
	return sasl.NewPlainServer(func(_, user, password string) error { return s.check(user, password) }), nil
}

// check echoes a wrong password, so that tests can verify that the client redacts it.
func (s *session) check(user, password string) error {
	s.authenticated = user == s.relay.options.User && password == s.relay.options.Password
	if !s.authenticated {
		return rejection(535, "5.7.8 Invalid credentials "+user+":"+password)
	}
	return nil
}

func (s *session) Mail(from string, _ *smtp.MailOptions) error {
	if !s.authenticated {
		return rejection(530, "5.7.0 Authentication required")
	}
	return s.respond("MAIL", from)
}

func (s *session) Rcpt(to string, _ *smtp.RcptOptions) error {
	if s.recipient != "" {
		return rejection(452, "4.5.3 Too many recipients")
	}
	s.recipient = to
	return s.respond("RCPT", to)
}

func (s *session) Data(r io.Reader) error {
	raw, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	email, err := Parse(raw)
	if err != nil {
		return err
	}
	email.To = s.recipient
	if err := s.respond("DATA", email.To); err != nil {
		return err
	}
	s.relay.store(email)
	return nil
}

func (s *session) Reset() { s.recipient = "" }

func (s *session) Logout() error { return nil }

func (s *session) respond(command, address string) error {
	if respond := s.relay.options.Respond; respond != nil {
		if code, text := respond(command, address); code != 0 {
			return rejection(code, text)
		}
	}
	return nil
}

func rejection(code int, text string) error {
	return &smtp.SMTPError{Code: code, EnhancedCode: smtp.NoEnhancedCode, Message: text}
}

// login is the server side of AUTH LOGIN.
type login struct {
	session *session
	user    string
}

func (l *login) Next(response []byte) (challenge []byte, done bool, err error) {
	switch {
	case response == nil:
		return []byte("Username:"), false, nil
	case l.user == "":
		l.user = string(response)
		return []byte("Password:"), false, nil
	}
	return nil, true, l.session.check(l.user, string(response))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
