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
	"parley/internal/server/mailconfig"
)

// Failure explains why the relay didn't accept an email. It is safe to log, because it contains no password, address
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
		if at == confirming {
			f.Outcome = replica.MailUnconfirmed
		}
	}
	if isTimeout(err) {
		reason = "timed out"
	} else if errors.Is(err, io.EOF) {
		reason = "the relay closed the connection"
	}
	f.Problem = fmt.Sprintf("cannot %s %s: %s", at.action, relay.Server, sanitizeLine(redact(reason, relay, m), 300))
	return f
}

func isTimeout(err error) bool {
	network, ok := errors.AsType[net.Error](err)
	return ok && network.Timeout()
}

const localRelayHint = "For a relay on the same machine, pass --relay 127.0.0.1:25 --tls none"

func connectionHint(at smtpStep, err error, options mailconfig.Options) string {
	mismatch, isMismatch := errors.AsType[x509.HostnameError](err)
	switch {
	case at == connecting:
		return "check --relay, and that the network allows outgoing connections to that port"
	case errors.As(err, new(textproto.ProtocolError)):
		return "check that --relay is the address of an SMTP server"
	case at == greeting && options.TLSMode() == mailconfig.StartTLS:
		return "this port probably expects implicit TLS instead of STARTTLS: pass --tls implicit, or use port 587. If the relay is only slow to greet, pass a longer --wait"
	case errors.As(err, new(tls.RecordHeaderError)) && options.ImplicitTLS:
		return "this port probably expects STARTTLS instead of implicit TLS: pass --tls starttls, or use port 465"
	case errors.Is(err, errNoStartTLS):
		return "Parley requires TLS. Enable it on the relay, or use port 587 or 465. " + localRelayHint
	case isMismatch && len(mismatch.Certificate.DNSNames)+len(mismatch.Certificate.IPAddresses) == 0:
		return "the relay's certificate has no subject alternative name, so it is valid for no name, even with --ca-file. " +
			"Give the relay a certificate that has one. " + localRelayHint
	case isMismatch:
		return "--relay must use a name that is in the relay's certificate"
	case errors.As(err, new(x509.CertificateInvalidError)):
		return "check the relay's certificate and this server's clock"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return "if the relay uses a private CA or a self-signed certificate, pass that certificate with --ca-file"
	case errors.Is(err, errNoMechanism):
		return `if the relay needs no password, pass --user "". ` + noOAuthHint
	case isTimeout(err):
		return "the relay is slow or has stalled: check its log. To give it more time, pass a longer --wait"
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
	// A relay may also quote the address that it has rewritten the recipient to, or only the part before the @.
	text = anyAddress.ReplaceAllStringFunc(text, func(address string) string {
		switch {
		case strings.EqualFold(address, m.To):
			return "[recipient]"
		case strings.EqualFold(address, relay.From):
			return "[sender]"
		}
		return "[address]"
	})
	if mailbox, _, _ := strings.Cut(m.To, "@"); mailbox != "" {
		quoted := regexp.MustCompile(`(?i)(^|[^\w[.])` + regexp.QuoteMeta(mailbox) + `((=|%40)[\w.-]+|\b|$)`)
		text = quoted.ReplaceAllString(text, "$1[recipient]")
	}
	return text
}

var anyAddress = regexp.MustCompile(`("[^"]*"|[^\s<>()[\],;:"]+)@(\[[^]]*]|[^\s<>()[\],;:"']*[^\s<>()[\],;:"'.])`)
