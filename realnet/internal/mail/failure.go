package mail

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/textproto"
	"regexp"
	"strings"

	"parley/core/replica"
	"parley/internal/mailconfig"
)

// Failure explains why the relay didn't accept an email. It is safe to log, because it contains no password, recipient
// or link.
type Failure struct {
	Outcome replica.MailOutcome
	Problem string
	Hint    string // what the operator can do; may be empty
}

func explainFailure(at smtpStep, err error, relay Relay, m Message) *Failure {
	f := &Failure{Outcome: replica.MailFailed}
	reason := err.Error()
	if response, ok := errors.AsType[*textproto.Error](err); ok {
		reason = fmt.Sprintf("%d %s", response.Code, response.Msg)
		f.Outcome, f.Hint = classifyResponse(at, response)
	} else {
		f.Hint = connectionHint(at, err, mailconfig.OptionsOf(relay.MailRelay))
	}
	if network, ok := errors.AsType[net.Error](err); ok && network.Timeout() {
		reason = "timed out"
	} else if errors.Is(err, io.EOF) {
		reason = "the relay closed the connection"
	}
	f.Problem = fmt.Sprintf("cannot %s %s: %s", at, relay.Server, oneLine(redact(reason, relay, m), 300))
	return f
}

var (
	// These match the enhanced status codes of RFC 3463.
	badMailboxCode = regexp.MustCompile(`^5\.(1\.([12346]|10)|2\.1)\b`)
	policyCode     = regexp.MustCompile(`^5\.(7\.\d+|1\.[78]|4\.5)\b`)

	// These match the error text of relays that don't send enhanced status codes.
	mailboxWords = regexp.MustCompile(
		`(?i)unknown|no such|(not|n't) (exist|found|local)|unroute?able|invalid (recipient|address)|mailbox`)
	policyWords = regexp.MustCompile(`(?i)relay|sender|client|host|helo|dns|authenticat|quota|limit`)
	anyAddress  = regexp.MustCompile(`\S+@\S+`)
)

// classifyResponse determines whether an SMTP error response concerns the relay, this email or the recipient's address. Many
// relays report problems with the client or sender only after RCPT. Mistaking those for a bad address would permanently
// stop every user's email. They are classified as MailRejected instead of MailFailed, because a policy may also reject
// just one recipient, which must not delay email to the others.
func classifyResponse(at smtpStep, response *textproto.Error) (_ replica.MailOutcome, hint string) {
	const credentials = "check --user and this server's password. Many providers require an app password"
	const policy = "check that the relay allows this server and --user to send from the --from address to this recipient"
	isTemporary := response.Code < 500
	isAboutEmail := (at == namingRecipient || at == sendingData) && response.Code != 421
	switch {
	case isTemporary && isAboutEmail:
		return replica.MailDeferred, "the relay reports a temporary problem. Try again later"
	case isTemporary:
		return replica.MailFailed, "the relay is busy or unavailable. Try again later"
	case at == authenticating || response.Code == 530:
		return replica.MailFailed, credentials
	case at == namingRecipient && isBadMailbox(response):
		return replica.MailBounced, "check the recipient's address"
	case isAboutEmail:
		return replica.MailRejected, policy
	}
	return replica.MailFailed, policy
}

func isBadMailbox(response *textproto.Error) bool {
	if badMailboxCode.MatchString(response.Msg) {
		return true
	}
	words := anyAddress.ReplaceAllString(response.Msg, "")
	if policyCode.MatchString(words) || policyWords.MatchString(words) || !mailboxWords.MatchString(words) {
		return false
	}
	return response.Code == 550 || response.Code == 551 || response.Code == 553
}

func connectionHint(at smtpStep, err error, options mailconfig.Options) string {
	switch {
	case at == connecting:
		return "check --relay, and that the network allows outgoing connections to that port"
	case errors.As(err, new(textproto.ProtocolError)):
		return "check that --relay is the address of an SMTP server"
	case at == greeting && !options.ImplicitTLS:
		return "this port probably expects implicit TLS instead of STARTTLS: pass --tls implicit, or use port 587"
	case errors.As(err, new(tls.RecordHeaderError)) && options.ImplicitTLS:
		return "this port probably expects STARTTLS instead of implicit TLS: pass --tls starttls, or use port 465"
	case errors.Is(err, errNoStartTLS):
		return "Parley always requires TLS. Enable it on the relay, or use port 587 or 465"
	case errors.As(err, new(x509.HostnameError)):
		return "--relay must use a name that is in the relay's certificate"
	case errors.As(err, new(x509.CertificateInvalidError)):
		return "check the relay's certificate and this server's clock"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return "if the relay uses a private CA or a self-signed certificate, pass that certificate with --ca-file"
	case errors.Is(err, errNoMechanism):
		return `if the relay needs no password, pass --user ""`
	}
	return "check the relay's log"
}

// redact removes secrets and personal data that a relay may echo.
func redact(text string, relay Relay, m Message) string {
	var hidden []string
	for line := range strings.SplitSeq(m.Body, "\n") {
		if strings.HasPrefix(line, relay.PublicURL+"/") {
			hidden = append(hidden, line)
		}
	}
	if relay.Password != "" {
		plain := "\x00" + mailconfig.OptionsOf(relay.MailRelay).User + "\x00" + relay.Password
		encode := base64.StdEncoding.EncodeToString
		hidden = append(hidden, encode([]byte(plain)), encode([]byte(relay.Password)), relay.Password)
	}
	for _, secret := range hidden {
		text = strings.ReplaceAll(text, secret, "[hidden]")
	}
	if m.To == "" {
		return text
	}
	return regexp.MustCompile("(?i)"+regexp.QuoteMeta(m.To)).ReplaceAllString(text, "[recipient]")
}
