package mail

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/textproto"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/server/mailconfig"
	"parley/internal/sys/host"
	"parley/internal/testing/mailtest"
)

// scriptedRelay is an in-memory network whose only server misbehaves at one step of the session.
type scriptedRelay struct {
	host.Network
	step     string
	delay    time.Duration
	response string // replaces the normal response; "close" closes the connection

	certificate tls.Certificate
	ctx         context.Context
}

func (r *scriptedRelay) Dial(ctx context.Context, _, _ string, timeout time.Duration) (net.Conn, error) {
	if r.step == "connect" {
		select {
		case <-time.After(r.delay):
		case <-time.After(timeout):
			return nil, context.DeadlineExceeded
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	client, server := net.Pipe()
	go r.serve(server)
	return client, nil
}

func (r *scriptedRelay) serve(conn net.Conn) {
	defer conn.Close()
	text := textproto.NewConn(conn)
	// respond reports whether it has sent the normal response.
	respond := func(step, normal string) bool {
		if step == r.step {
			select {
			case <-time.After(r.delay):
			case <-r.ctx.Done():
			}
		}
		switch {
		case step != r.step || r.response == "":
			return text.PrintfLine("%s", normal) == nil
		case r.response == "close":
			_ = conn.Close()
		default:
			_ = text.PrintfLine("%s", r.response)
		}
		return false
	}
	respond("greeting", "220 relay")
	for line, err := text.ReadLine(); err == nil; line, err = text.ReadLine() {
		switch verb, _, _ := strings.Cut(line, " "); verb {
		case "EHLO":
			respond(verb, "250-relay\r\n250-STARTTLS\r\n250 AUTH PLAIN")
		case "STARTTLS":
			if respond(verb, "220 Ready") {
				text = textproto.NewConn(tls.Server(conn,
					&tls.Config{Certificates: []tls.Certificate{r.certificate}, SessionTicketsDisabled: true}))
			}
		case "AUTH":
			respond(verb, "235 OK")
		case "DATA":
			if respond(verb, "354 Continue") {
				_, _ = io.Copy(io.Discard, text.DotReader())
				respond("end of data", "250 OK")
			}
		case "QUIT":
			respond(verb, "221 Bye")
		default:
			respond(verb, "250 OK")
		}
	}
}

// send sends an email in virtual time and closes the connection. The attempt is cancelled after the given time.
func (r scriptedRelay) send(t *testing.T, cancelAfter time.Duration) (failure *Failure, took time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		certificate := mailtest.NewCertificate(t)
		var err error
		if r.certificate, err = tls.LoadX509KeyPair(certificate.CAFile, certificate.KeyFile); err != nil {
			t.Fatal(err)
		}
		r.ctx = t.Context()
		ctx, cancel := context.WithTimeout(host.With(t.Context(), host.Host{Network: &r}), cancelAfter)
		defer cancel()
		relay := chat.MailRelay{Server: "127.0.0.1:587", From: mailtest.From, PublicURL: publicURL,
			Options: mailconfig.Options{User: "parley", CA: certificate.CA}.String()}
		var sender Sender
		began := time.Now()
		failure = sender.Send(ctx, Relay{relay, password}, sample)
		sender.CloseIdle(0)
		took = time.Since(began)
	})
	return failure, took
}

// Every step may take as long as RFC 5321 allows, and times out after that. Cancelling an attempt ends it immediately.
func TestSlowSteps(t *testing.T) {
	for step, timeout := range map[string]time.Duration{
		"connect": 30 * time.Second, "greeting": 5 * time.Minute, "EHLO": 5 * time.Minute, "STARTTLS": 5 * time.Minute,
		"AUTH": 5 * time.Minute, "MAIL": 5 * time.Minute, "RCPT": 5 * time.Minute, "DATA": 2 * time.Minute,
		"end of data": 10 * time.Minute,
	} {
		if f, _ := (scriptedRelay{step: step, delay: timeout - time.Second}).send(t, time.Hour); f != nil {
			t.Errorf("slow %s: %+v", step, f)
		}
		stalled := scriptedRelay{step: step, delay: 24 * time.Hour}
		want := replica.MailFailed
		if step == "end of data" {
			want = replica.MailUnconfirmed
		}
		f, took := stalled.send(t, time.Hour)
		if f == nil || f.Outcome != want || !strings.Contains(f.Problem, "timed out") || took != timeout {
			t.Errorf("stalled %s: %+v after %v", step, f, took)
		}
		if f, took := stalled.send(t, time.Second); f == nil || took != time.Second {
			t.Errorf("cancelled %s: %+v after %v", step, f, took)
		}
	}
}

// An accepted email stays accepted whatever happens at QUIT.
func TestQuitDoesNotMatter(t *testing.T) {
	for _, r := range []scriptedRelay{{delay: time.Hour}, {response: "554 No"}, {response: "close"}} {
		r.step = "QUIT"
		if f, took := r.send(t, time.Hour); f != nil || took > time.Second {
			t.Errorf("%+v: %+v after %v", r, f, took)
		}
	}
}

// A refusal at any step is reported in the relay's words, and concerns the relay unless it follows RCPT or DATA.
func TestRefusalAtEveryStep(t *testing.T) {
	responses := []string{"421 Closing", "451 Later", "554 Refused", "550 Rate limit exceeded", "close"}
	const failed = replica.MailFailed
	session := []replica.MailOutcome{failed, failed, failed, failed, failed}
	for step, outcomes := range map[string][]replica.MailOutcome{
		"greeting": session, "EHLO": session, "STARTTLS": session, "AUTH": session, "MAIL": session,
		"RCPT":        {failed, replica.MailDeferred, replica.MailRejected, replica.MailThrottled, failed},
		"DATA":        {failed, replica.MailThrottled, replica.MailRejected, replica.MailThrottled, failed},
		"end of data": {failed, replica.MailThrottled, replica.MailRejected, replica.MailThrottled, replica.MailUnconfirmed},
	} {
		for i, response := range responses {
			f, took := scriptedRelay{step: step, response: response}.send(t, time.Hour)
			if f == nil || f.Outcome != outcomes[i] || !strings.Contains(f.Problem, response) || took > time.Second {
				t.Errorf("%q at %s: %+v after %v", response, step, f, took)
			}
		}
	}
}
