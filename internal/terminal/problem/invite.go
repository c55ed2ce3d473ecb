package problem

import (
	"crypto/tls"
	"errors"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"parley/internal/terminal/exit"
)

// BadLink returns the error for an invite or reset link that cannot be opened. hint is used unless the cause is a
// network or certificate error.
func BadLink(err error, hint string) *Error {
	switch {
	case errors.As(err, new(*tls.CertificateVerificationError)):
		hint = "this machine does not trust the web app's certificate. Check its clock. For a private CA, install its root, or on Linux name it in SSL_CERT_FILE"
	case errors.As(err, new(*url.Error)):
		hint = "check that the link opens in a browser on this machine. If you need a proxy, set HTTPS_PROXY"
	}
	return &Error{Exit: exit.Data, Text: err.Error(), Hint: hint}
}

// InviteUnreachable adds a hint about the addresses that must be reachable, if err says that none of an invite's
// servers responded.
func InviteUnreachable(err error, servers []string) error {
	p, ok := errors.AsType[*Error](err)
	if !ok || !p.noServer {
		return err
	}
	isPublic := func(server string) bool {
		a, err := netip.ParseAddrPort(server)
		return err != nil || (a.Addr().IsGlobalUnicast() && !a.Addr().IsPrivate())
	}
	p.Hint = "this client connects directly to the servers, not through the web app, so " + strings.Join(servers, ", ") +
		" must be running and reachable from here. "
	if slices.ContainsFunc(servers, isPublic) {
		p.Hint += "Ask the server operator to open that port, or use a browser"
	} else {
		p.Hint += "A private address works only in its own network or a VPN. From elsewhere use a browser, " +
			"or have the server started with:  parleyd serve --data DIR --advertise PUBLIC_NAME:PORT --listen 0.0.0.0:PORT"
	}
	return p
}
