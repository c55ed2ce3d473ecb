package mail

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/netip"
	"net/textproto"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/wneessen/go-mail/smtp"

	"parley/internal/server/mailconfig"
	"parley/realnet/internal/socket"
)

// connection is one SMTP session. It uses go-mail's low-level client, because explainFailure needs the step that failed
// and the relay's exact response.
type connection struct {
	relay      Relay
	sender     *Sender
	socket     *limitedConn
	client     *smtp.Client
	step       smtpStep // the latest step that was started
	emailsSent int      // how many emails the relay has accepted
	idleSince  time.Time
}

// smtpStep is a phase of an SMTP session.
type smtpStep struct {
	action     string // the text after "cannot" in error messages
	waitingFor string // the text after "waiting for" in progress messages
	timeout    time.Duration
}

// The timeouts are those of RFC 5321, section 4.5.3.2. Steps that it doesn't list get the five minutes of other
// commands.
var (
	connecting       = smtpStep{"connect to", "a connection to the relay", 30 * time.Second}
	greeting         = smtpStep{"get a greeting from", "the relay's greeting", 5 * time.Minute}
	sendingEHLO      = smtpStep{"get a greeting from", "the response to EHLO", 5 * time.Minute}
	startingTLS      = smtpStep{"start TLS with", "the TLS handshake", 5 * time.Minute}
	authenticating   = smtpStep{"authenticate to", "the relay to check the password", 5 * time.Minute}
	settingSender    = smtpStep{"set the sender at", "the relay to accept the sender", 5 * time.Minute}
	settingRecipient = smtpStep{"set the recipient at", "the relay to accept the recipient", 5 * time.Minute}
	startingData     = smtpStep{"submit the email to", "the response to DATA", 2 * time.Minute}
	sendingData      = smtpStep{"submit the email to", "the relay to read the email", 3 * time.Minute}
	confirming       = smtpStep{"submit the email to", "the relay to confirm the email", 10 * time.Minute}
)

const (
	// quickHandshakeTimeout applies to connecting and to the greeting if Sender.ShortTimeouts is set.
	quickHandshakeTimeout = 10 * time.Second
	// quitTimeout is short because no email depends on the response to QUIT.
	quitTimeout = time.Second
)

var (
	errNoStartTLS      = errors.New("the relay doesn't offer STARTTLS")
	errNoMechanism     = errors.New("the relay offers neither AUTH PLAIN nor AUTH LOGIN")
	errResponseTooLong = errors.New("the relay's response is too long")
)

// startStep starts a step and its timeout.
func (c *connection) startStep(step smtpStep) {
	c.step = step
	timeout := step.timeout
	if c.sender.ShortTimeouts && step == greeting {
		timeout = quickHandshakeTimeout
	}
	if c.socket != nil {
		_ = c.socket.SetDeadline(time.Now().Add(timeout))
	}
	if c.sender.OnStep != nil {
		c.sender.OnStep(c.describeWait())
	}
}

func (c *connection) describeWait() string {
	if c.step == greeting && mailconfig.OptionsOf(c.relay.MailRelay).TLSMode() == mailconfig.StartTLS {
		return c.step.waitingFor + " (none will come if this port needs --tls implicit)"
	}
	return c.step.waitingFor
}

// open connects, authenticates and begins a transaction.
func (c *connection) open(ctx context.Context) error {
	c.startStep(connecting)
	if err := mailconfig.CheckTLS(c.relay.MailRelay); err != nil {
		return err
	}
	timeout := connecting.timeout
	dial := socket.DialService
	if c.sender.ShortTimeouts {
		timeout = quickHandshakeTimeout
		dial = socket.Dial
	}
	dialing, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	conn, err := dial(dialing, c.relay.Server)
	if err != nil {
		return err
	}
	c.socket = &limitedConn{Conn: conn}
	return c.runExchanges(ctx, c.negotiateTLS, c.authenticate, c.beginTransaction)
}

// runExchanges performs exchanges with the relay in order. It closes the connection if one fails or if ctx ends.
func (c *connection) runExchanges(ctx context.Context, exchanges ...func() error) error {
	defer context.AfterFunc(ctx, func() { _ = c.socket.Close() })()
	c.socket.remaining = 256 << 10
	for _, exchange := range exchanges {
		err := exchange()
		if c.socket.remaining <= 0 { // the client would treat the truncated response as complete
			err = errResponseTooLong
		}
		if errors.As(err, new(*textproto.Error)) {
			c.quit()
			return err
		}
		if err != nil {
			_ = c.socket.Close()
			return cmp.Or(ctx.Err(), err)
		}
	}
	return nil
}

// negotiateTLS exchanges greetings and sets up TLS. There is no fallback to clear text.
func (c *connection) negotiateTLS() error {
	options := mailconfig.OptionsOf(c.relay.MailRelay)
	config := &tls.Config{ServerName: c.host()}
	if options.CA != "" {
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM([]byte(options.CA))
	}
	if options.ImplicitTLS {
		c.startStep(startingTLS)
		secured := tls.Client(c.socket, config)
		if err := secured.Handshake(); err != nil {
			return err
		}
		return c.greet(secured)
	}
	if err := c.greet(c.socket); err != nil || options.NoTLS {
		return err
	}
	c.startStep(startingTLS)
	if offered, _ := c.client.Extension("STARTTLS"); !offered {
		return errNoStartTLS
	}
	return c.client.StartTLS(config)
}

func (c *connection) greet(conn net.Conn) (err error) {
	c.startStep(greeting)
	if c.client, err = smtp.NewClient(conn, c.host()); err != nil {
		return err
	}
	c.startStep(sendingEHLO)
	c.client.SkipSMTPUTF8(true) // addresses and headers are ASCII, and the next hop may not support the extension
	var ehlo errorRecorder
	c.client.ErrorHandlerRegistry.RegisterHandler(c.host(), "EHLO", &ehlo)
	// The client falls back to HELO, which would turn a refusal into a complaint that STARTTLS or AUTH is missing.
	err = c.client.Hello(helloName(c.relay.PublicURL))
	if response, ok := errors.AsType[*textproto.Error](ehlo.err); ok && (response.Code == 500 || response.Code == 502) {
		return err // the relay doesn't implement EHLO
	}
	return cmp.Or(ehlo.err, err)
}

// errorRecorder is an smtp.ResponseErrorHandler that remembers the error.
type errorRecorder struct{ err error }

func (r *errorRecorder) HandleError(_, _ string, _ *textproto.Conn, err error) error {
	r.err = err
	return err
}

// helloName returns the web app's host for EHLO. Relays often reject a machine's own unqualified name.
func helloName(publicURL string) string {
	u, err := url.Parse(publicURL)
	if err != nil {
		return "localhost"
	}
	switch ip, _ := netip.ParseAddr(u.Hostname()); {
	case ip.Is4():
		return "[" + ip.String() + "]"
	case ip.Is6():
		return "[IPv6:" + ip.String() + "]"
	}
	return u.Hostname()
}

func (c *connection) authenticate() error {
	c.startStep(authenticating)
	user := mailconfig.OptionsOf(c.relay.MailRelay).User
	_, offered := c.client.Extension("AUTH")
	switch mechanisms := strings.Fields(strings.ToUpper(offered)); {
	case user == "":
		return nil
	case slices.Contains(mechanisms, "PLAIN"):
		return c.client.Auth(smtp.PlainAuth("", user, c.relay.Password, c.host(), false))
	case slices.Contains(mechanisms, "LOGIN"):
		return c.client.Auth(smtp.LoginAuth(user, c.relay.Password, c.host(), false))
	}
	return errNoMechanism
}

func (c *connection) beginTransaction() error {
	c.startStep(settingSender)
	return c.client.Mail("<" + c.relay.From + ">")
}

func (c *connection) deliver(to string, data []byte) error {
	c.startStep(settingRecipient)
	if err := c.client.Rcpt("<" + to + ">"); err != nil {
		return err
	}
	c.startStep(startingData)
	w, err := c.client.Data()
	if err != nil {
		return err
	}
	c.startStep(sendingData)
	if _, err := w.Write(data); err != nil {
		return err
	}
	c.startStep(confirming)
	err = w.Close()
	if response, ok := errors.AsType[*textproto.Error](err); ok && response.Code/100 == 2 {
		return nil // only the first digit decides (RFC 5321, section 4.3.2)
	}
	return err
}

// quit ends the session and closes the connection.
func (c *connection) quit() {
	closing := time.AfterFunc(quitTimeout, func() { _ = c.socket.Close() })
	defer closing.Stop()
	if c.client != nil {
		_ = c.client.Quit()
	}
	_ = c.socket.Close()
}

func (c *connection) host() string {
	host, _, _ := net.SplitHostPort(c.relay.Server)
	return host
}

// limitedConn bounds what the relay can send, because the SMTP client buffers responses of any length.
type limitedConn struct {
	net.Conn
	remaining int
}

func (c *limitedConn) Read(b []byte) (int, error) {
	if c.remaining <= 0 {
		return 0, errResponseTooLong
	}
	n, err := c.Conn.Read(b)
	c.remaining -= n
	return n, err
}
