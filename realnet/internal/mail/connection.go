package mail

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/wneessen/go-mail/smtp"

	"parley/internal/mailconfig"
	"parley/realnet/internal/socket"
)

// connection is one SMTP session. It uses go-mail's low-level client, because explain needs the step that failed and
// the relay's exact response.
type connection struct {
	relay     Relay
	socket    *limitedConn
	client    *smtp.Client
	step      smtpStep // the latest step that was started
	idleSince time.Time
}

// smtpStep is a phase of an SMTP session. Its text is worded to follow "cannot" in an error message.
type smtpStep string

const (
	connecting      smtpStep = "connect to"
	greeting        smtpStep = "get a greeting from"
	securing        smtpStep = "start TLS with"
	authenticating  smtpStep = "authenticate to"
	namingSender    smtpStep = "set the sender at"
	namingRecipient smtpStep = "set the recipient at"
	sendingData     smtpStep = "submit the email to"
)

// handshakeTimeout applies to connecting, and again to the greeting, which some relays delay on purpose.
const handshakeTimeout = 10 * time.Second

var (
	errNoStartTLS      = errors.New("the relay doesn't offer STARTTLS")
	errNoMechanism     = errors.New("the relay offers neither AUTH PLAIN nor AUTH LOGIN")
	errResponseTooLong = errors.New("the relay's response is too long")
)

// open connects, authenticates and begins a transaction.
func (c *connection) open(ctx context.Context) error {
	c.step = connecting
	dialing, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	conn, err := socket.Dial(dialing, c.relay.Server)
	if err != nil {
		return err
	}
	c.socket = &limitedConn{Conn: conn}
	return c.run(ctx, c.negotiateTLS, c.authenticate, c.beginTransaction)
}

// run performs exchanges with the relay in order. It closes the connection if one fails or if ctx ends.
func (c *connection) run(ctx context.Context, exchanges ...func() error) error {
	defer context.AfterFunc(ctx, func() { _ = c.socket.Close() })()
	c.socket.remaining = 256 << 10
	for _, exchange := range exchanges {
		err := exchange()
		if c.socket.remaining <= 0 { // the client would treat the truncated response as complete
			err = errResponseTooLong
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
		c.step = securing
		secured := tls.Client(c.socket, config)
		if err := secured.Handshake(); err != nil {
			return err
		}
		return c.greet(secured)
	}
	if err := c.greet(c.socket); err != nil {
		return err
	}
	c.step = securing
	if offered, _ := c.client.Extension("STARTTLS"); !offered {
		return errNoStartTLS
	}
	return c.client.StartTLS(config)
}

func (c *connection) greet(conn net.Conn) (err error) {
	c.step = greeting
	_ = conn.SetDeadline(time.Now().Add(handshakeTimeout))
	if c.client, err = smtp.NewClient(conn, c.host()); err != nil {
		return err
	}
	_ = conn.SetDeadline(time.Time{})
	c.client.SkipSMTPUTF8(true) // addresses and headers are ASCII, and the next hop may not support the extension
	return c.client.Hello(helloName(c.relay.PublicURL))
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
	c.step = authenticating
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
	c.step = namingSender
	return c.client.Mail("<" + c.relay.From + ">")
}

func (c *connection) deliver(to string, data []byte) error {
	c.step = namingRecipient
	if err := c.client.Rcpt("<" + to + ">"); err != nil {
		return err
	}
	c.step = sendingData
	w, err := c.client.Data()
	if err != nil {
		return err
	}
	if _, err := w.Write(data); err != nil {
		return err
	}
	return w.Close()
}

func (c *connection) quit() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = c.run(ctx, c.client.Quit) // closes the connection either way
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
