// Package mailconfig defines the parts of the SMTP configuration that parleyd and the server share, and that the core
// doesn't interpret.
package mailconfig

import (
	"cmp"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"parley/core/chat"
	"parley/internal/sys/bounded"
	"parley/internal/text/textfile"
)

// Options is the content of chat.MailRelay.Options. It is replicated and backed up, so it must contain no secrets.
type Options struct {
	ImplicitTLS bool   `json:"implicit_tls,omitempty"` // false means STARTTLS
	User        string `json:"user,omitempty"`         // empty if the relay needs no authentication
	CA          string `json:"ca,omitempty"`           // PEM certificates that replace the system's roots
	// NoTLS is only for a relay on each server's own machine (see CheckTLS).
	NoTLS bool `json:"no_tls,omitempty"`
}

// The values of parleyd mail set --tls.
const (
	StartTLS    = "starttls"
	ImplicitTLS = "implicit"
	NoTLS       = "none"
)

// TLSMode returns the value of parleyd mail set --tls that the options correspond to.
func (o Options) TLSMode() string {
	switch {
	case o.ImplicitTLS:
		return ImplicitTLS
	case o.NoTLS:
		return NoTLS
	}
	return StartTLS
}

// CheckTLS returns an error if a relay without TLS would expose a password, or if its emails could leave the machine in
// clear text. Even the name localhost is rejected, because a resolver decides what it means.
func CheckTLS(relay chat.MailRelay) error {
	o := OptionsOf(relay)
	server, _ := netip.ParseAddrPort(relay.Server)
	switch {
	case !o.NoTLS:
		return nil
	case !server.Addr().IsLoopback():
		return errors.New("--tls none needs a --relay with a loopback IP address, such as 127.0.0.1:25")
	case o.User != "":
		return errors.New(`--tls none can't be used with a password: pass --user ""`)
	}
	return nil
}

// OptionsOf decodes a relay's options.
func OptionsOf(relay chat.MailRelay) (o Options) {
	_ = json.Unmarshal([]byte(relay.Options), &o) // the zero value still requires verified TLS
	return o
}

// String encodes the options.
func (o Options) String() string {
	text, _ := json.Marshal(o) // strings and booleans always encode
	return string(text)
}

var hostName = regexp.MustCompile(`^([a-z0-9_-]+\.)*[a-z0-9_-]+\.?$`)

// ParseServer normalizes HOST:PORT. Its error doesn't quote the input, which might be a URL with a password.
func ParseServer(text string) (string, error) {
	host, port, _ := net.SplitHostPort(strings.ToLower(strings.TrimSpace(text)))
	ip, _ := netip.ParseAddr(host)
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 || (!ip.IsValid() && !hostName.MatchString(host)) {
		return "", errors.New("expected HOST:PORT, such as smtp.example.com:587")
	}
	return net.JoinHostPort(host, fmt.Sprint(number)), nil
}

// PasswordFile is the name of the file in a data directory that contains the relay's password.
const PasswordFile = "mail-password"

// ReadPassword reads a password file. Its errors contain neither the path nor the content.
func ReadPassword(path string) (string, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // opening a pipe would block
		return "", errors.New("not a regular file")
	}
	f, err := os.Open(path)
	if err != nil {
		return "", cmp.Or(errors.Unwrap(err), err)
	}
	defer f.Close()
	return ParsePassword(f)
}

// ParsePassword reads one line of UTF-8 or UTF-16, without the surrounding white space.
func ParsePassword(r io.Reader) (string, error) {
	text, err := readText(r, 4<<10)
	password := strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' })
	switch {
	case err != nil:
		return "", err
	case password == "":
		return "", errors.New("the password is empty")
	case len(password) > 1<<10 || !utf8.ValidString(password) || strings.ContainsFunc(password, unicode.IsControl):
		return "", errors.New("the file must contain only the password, as one line of UTF-8")
	}
	return password, nil
}

const maxCA = 12 << 10

// ParseCA returns the certificates in a PEM file, and drops everything else, such as a private key.
func ParseCA(r io.Reader) (string, error) {
	text, err := readText(r, 1<<20)
	if errors.Is(err, textfile.ErrNUL) {
		return "", fmt.Errorf("%w. If it is a DER certificate, convert it with openssl x509 -inform der", err)
	} else if err != nil {
		return "", err
	}
	var certificates []byte
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if _, err := x509.ParseCertificate(block.Bytes); err == nil {
			certificates = append(certificates, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: block.Bytes})...)
		}
	}
	switch {
	case len(certificates) == 0:
		return "", errors.New("the file contains no PEM certificate")
	case len(certificates) > maxCA:
		return "", fmt.Errorf("the certificates exceed %d KiB: pass only the relay's CA", maxCA>>10)
	}
	return string(certificates), nil
}

func readText(r io.Reader, limit int) (string, error) {
	data, err := bounded.ReadAll(r, int64(limit))
	if err != nil {
		return "", cmp.Or(errors.Unwrap(err), err)
	}
	return textfile.Decode(data)
}
