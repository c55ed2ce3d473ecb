package mail

import (
	"context"
	"strings"
	"testing"
	"time"

	"parley/core/replica"
	"parley/internal/server/mailconfig"
	"parley/internal/testing/mailtest"
)

const (
	publicURL = "https://chat.example.test"
	password  = "SECRET pässword"
)

var sample = Message{ID: "1", To: "ada@example.test", Subject: "こんにちは", Body: ".\n" + publicURL + "/reset#SECRET\n"}

func start(t *testing.T, options mailtest.Options) (*mailtest.Relay, Relay, *Sender) {
	options.User = "parley"
	options.Password = password
	server := mailtest.Start(t, options)
	sender := new(Sender)
	t.Cleanup(func() { sender.CloseIdle(0) })
	return server, Relay{server.Config(publicURL), password}, sender
}

func mustSend(t *testing.T, sender *Sender, relay Relay) {
	t.Helper()
	if f := sender.Send(t.Context(), relay, sample); f != nil {
		t.Fatal(f)
	}
}

// Emails arrive intact with both kinds of TLS and authentication. They share a connection until it breaks.
func TestSend(t *testing.T) {
	for _, options := range []mailtest.Options{{}, {ImplicitTLS: true}, {OnlyLogin: true}} {
		server, relay, sender := start(t, options)
		mustSend(t, sender, relay)
		mustSend(t, sender, relay)
		_ = sender.idle[0].socket.Close()
		mustSend(t, sender, relay)
		if got := server.Next(t); got.To != sample.To || got.Subject != sample.Subject || got.Body != sample.Body {
			t.Errorf("%+v: received %s", options, got.Raw)
		}
		if len(server.All()) != 3 || server.Connections.Load() != 2 {
			t.Errorf("%+v: %d emails on %d connections", options, len(server.All()), server.Connections.Load())
		}
		relay.Password = "changed"
		if sender.Send(t.Context(), relay, sample) == nil {
			t.Error("a connection was reused after the configuration changed")
		}
	}
}

// Each configuration mistake fails with its own hint, and without revealing the password.
func TestMistakesAreExplained(t *testing.T) {
	type options = mailconfig.Options
	for hint, c := range map[string]struct {
		server mailtest.Options
		change func(*Relay, *options)
	}{
		"--tls starttls": {change: func(_ *Relay, o *options) { o.ImplicitTLS = true }},
		"requires TLS":   {mailtest.Options{NoTLS: true}, func(*Relay, *options) {}},
		"--ca-file":      {change: func(_ *Relay, o *options) { o.CA = mailtest.NewCertificate(t).CA }},
		"app password":   {change: func(r *Relay, _ *options) { r.Password = "SECRET typo" }},
		"check --user":   {change: func(_ *Relay, o *options) { o.User = "" }},
		"must use a name": {change: func(r *Relay, _ *options) {
			r.Server = strings.Replace(r.Server, "127.0.0.1", "localhost", 1)
		}},
	} {
		_, relay, sender := start(t, c.server)
		o := mailconfig.OptionsOf(relay.MailRelay)
		c.change(&relay, &o)
		relay.Options = o.String()
		for _, f := range []*Failure{sender.Check(t.Context(), relay), sender.Send(t.Context(), relay, sample)} {
			if f == nil || f.Outcome != replica.MailFailed || !strings.Contains(f.Hint, hint) ||
				strings.Contains(f.Problem, "SECRET") {
				t.Errorf("want the hint %q, got %+v", hint, f)
			}
		}
	}
}

// With STARTTLS on a port for implicit TLS, both sides wait for each other. The timeout names that cause.
func TestSilentRelayIsExplained(t *testing.T) {
	_, relay, sender := start(t, mailtest.Options{ImplicitTLS: true})
	relay.Options = ""
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if f := sender.Check(ctx, relay); f == nil || !strings.Contains(f.Problem, "timed out") ||
		!strings.Contains(f.Hint, "--tls implicit") {
		t.Errorf("got %+v", f)
	}
}

// Only a rejection of the recipient's address is a bounce. The reason contains neither the recipient nor a link.
func TestRejectionsAreClassified(t *testing.T) {
	for _, c := range []struct {
		command string
		code    int
		text    string
		want    replica.MailOutcome
	}{
		{"RCPT", 550, "5.1.1 <ADA@example.test>: User unknown in relay recipient table", replica.MailBounced},
		{"RCPT", 550, "Invalid recipient: <sender@example.test>", replica.MailUnrecognized},
		{"RCPT", 550, "Unrouteable address", replica.MailUnrecognized},
		{"RCPT", 550, "Requested action not taken: mailbox unavailable", replica.MailUnrecognized},
		{"RCPT", 550, "No such user: ADA (alias of SECRET@mail.example.test)", replica.MailBounced},
		{"RCPT", 450, "4.1.2 <ADA@example.test>: Recipient address rejected: Domain not found", replica.MailDeferred},
		{"RCPT", 450, "4.2.1 Peak SMTP relay limit exceeded for customer", replica.MailThrottled},
		{"RCPT", 452, "4.2.2 Daily quota of mailbox ADA=example.test exceeded", replica.MailDeferred},
		{"DATA", 454, "Throttling failure: Maximum sending rate exceeded", replica.MailThrottled},
		{"DATA", 432, "4.3.2 Concurrent connections limit exceeded", replica.MailThrottled},
		{"DATA", 550, "5.4.5 Daily user sending limit exceeded", replica.MailThrottled},
		{"DATA", 552, "5.3.4 Message size exceeds the limit", replica.MailRejected},
		{"DATA", 554, `Not verified: "SECRET name"@example.test, SECRET@[10.0.0.1]`, replica.MailRejected},
		{"RCPT", 550, "Administrative prohibition", replica.MailRejected},
		{"RCPT", 550, "Rejected: your IP address is on a blocklist", replica.MailRejected},
		{"RCPT", 550, "Reverse DNS not found", replica.MailRejected},
		{"RCPT", 550, "5.7.1 Not permitted", replica.MailRejected},
		{"RCPT", 550, "relay not permitted", replica.MailRejected},
		{"RCPT", 550, "5.1.0 Sender address rejected", replica.MailRejected},
		{"RCPT", 552, "5.2.2 Mailbox full", replica.MailRejected},
		{"RCPT", 554, "Refused", replica.MailRejected},
		{"RCPT", 451, "4.7.1 Greylisted \x1b[2J", replica.MailDeferred},
		{"RCPT", 421, "4.3.2 Shutting down", replica.MailFailed},
		{"RCPT", 550, strings.Repeat("x", 1<<20), replica.MailFailed},
		{"MAIL", 550, "5.1.1 Unknown", replica.MailFailed},
		{"DATA", 550, "Blocked URL " + publicURL + "/reset#SECRET", replica.MailRejected},
	} {
		_, relay, sender := start(t, mailtest.Options{Respond: func(command, _ string) (int, string) {
			if command != c.command {
				return 0, ""
			}
			return c.code, c.text
		}})
		f := sender.Send(t.Context(), relay, sample)
		if f == nil || f.Outcome != c.want {
			t.Fatalf("%s %d %.40q: got %+v, want outcome %d", c.command, c.code, c.text, f, c.want)
		}
		for _, hidden := range []string{"ADA", "SECRET", "\x1b"} {
			if strings.Contains(f.Problem, hidden) {
				t.Errorf("%q contains %q", f.Problem, hidden)
			}
		}
	}
}

// Exim holds the eleventh email of a connection, so no connection carries more than ten.
func TestTenEmailsPerConnection(t *testing.T) {
	server, relay, sender := start(t, mailtest.Options{})
	for i := range 21 {
		mustSend(t, sender, relay)
		if got := int(server.Connections.Load()); got != 1+i/10 {
			t.Fatalf("%d emails used %d connections", i+1, got)
		}
	}
}

// The option without TLS works only at a literal loopback address and without a password.
func TestNoTLS(t *testing.T) {
	server := mailtest.Start(t, mailtest.Options{NoTLS: true})
	sender := new(Sender)
	defer sender.CloseIdle(0)
	relay := Relay{MailRelay: server.Config(publicURL)}
	relay.Options = mailconfig.Options{NoTLS: true}.String()
	mustSend(t, sender, relay)

	byName := relay
	byName.Server = strings.Replace(relay.Server, "127.0.0.1", "localhost", 1)
	withUser := relay
	withUser.Options = mailconfig.Options{NoTLS: true, User: "parley"}.String()
	for _, relay := range []Relay{byName, withUser} {
		if f := sender.Send(t.Context(), relay, sample); f == nil || !strings.Contains(f.Problem, "--tls none") {
			t.Errorf("%+v: got %+v", relay, f)
		}
	}
}
