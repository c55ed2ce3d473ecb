package openid

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/sys/bounded"
	"parley/internal/text/textfile"
)

// The paths under Options.Page that must be registered with the provider.
const (
	RedirectPath = "/signin"         // the redirect URI
	LogoutPath   = "/api/sso/logout" // the back-channel logout endpoint
)

// Options is the part of a provider's configuration that package chat stores as JSON but does not interpret.
type Options struct {
	Page        string   `json:"page"`                   // the web app's origin, to which browsers are redirected
	Scopes      []string `json:"scopes,omitempty"`       // if empty, chosen from the scopes that the provider offers
	GroupsClaim string   `json:"groups_claim,omitempty"` // defaults to "groups"
	SecretMark  string   `json:"secret_mark,omitempty"`  // Fingerprint the most recently set client secret
}

// OptionsOf decodes the options of a provider.
func OptionsOf(p chat.Provider) (o Options) {
	_ = json.Unmarshal([]byte(p.Options), &o) // the JSON is empty while SSO is disabled
	return o
}

// String encodes the options for chat.Provider.Options.
func (o Options) String() string {
	text, _ := json.Marshal(o) // strings always encode
	return string(text)
}

// vendor identifies a provider that deviates from the standard.
type vendor uint8

const (
	standard vendor = iota
	google
	entra
)

func vendorOf(issuer string) vendor {
	switch host, _ := hostAndTenant(issuer); host {
	case "accounts.google.com":
		return google
	case "login.microsoftonline.com", "login.microsoftonline.us", "login.partner.microsoftonline.cn", "sts.windows.net":
		return entra
	}
	return standard
}

func hostAndTenant(issuer string) (host, tenant string) {
	host, path, _ := strings.Cut(strings.TrimPrefix(issuer, "https://"), "/")
	tenant, _, _ = strings.Cut(path, "/")
	return host, tenant
}

// IsPublic reports whether anyone in the world can create an account with an issuer.
func IsPublic(issuer string) bool { return vendorOf(issuer) == google }

// MissingOfflineScope reports whether scopes is missing the scope that requests a long-lived refresh token. Google has no such
// scope.
func MissingOfflineScope(issuer string, scopes []string) bool {
	return vendorOf(issuer) != google && !slices.Contains(scopes, "offline_access")
}

// CheckIssuer validates a provider's issuer URL.
func CheckIssuer(issuer string) error {
	_, tenant := hostAndTenant(issuer)
	switch short, _, tooLong := strings.Cut(issuer, "/.well-known/"); {
	case !isSecure(issuer, true) || strings.ContainsAny(issuer, "?#"):
		return errors.New("the issuer must be https://HOST with an optional path; http is allowed only on loopback")
	case tooLong:
		return fmt.Errorf("the issuer must not include /.well-known; try %s", short)
	case vendorOf(issuer) == entra && slices.Contains([]string{"", "common", "organizations", "consumers"}, tenant):
		return errors.New("the issuer must name your own tenant: https://login.microsoftonline.com/TENANT-ID/v2.0")
	}
	return nil
}

// ParseOrigin normalises the web app's address for Options.Page, to the form in which browsers serialise an origin.
func ParseOrigin(address string) (string, error) {
	page := strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(address), "/"), RedirectPath)
	u, err := url.Parse(page)
	if err != nil || !isSecure(page, true) || page != u.Scheme+"://"+u.Host {
		return "", errors.New("expected https://NAME without a path; http is allowed only on loopback")
	}
	return strings.TrimSuffix(page, map[string]string{"https": ":443", "http": ":80"}[u.Scheme]), nil
}

// isSecure reports whether secrets may be sent to a URL.
func isSecure(address string, allowsLoopback bool) bool {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.User != nil {
		return false
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	isLoopback := ip.IsLoopback() || u.Hostname() == "localhost"
	return u.Scheme == "https" || (u.Scheme == "http" && allowsLoopback && isLoopback)
}

// SecretFile is the name of the file in a server's data directory that contains the client secret.
const SecretFile = "sso-client-secret"

const maxSecretFile = 4 << 10

// ReadSecret reads the client secret from a regular file. Its errors contain neither the path nor the content.
func ReadSecret(path string) (string, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // opening a pipe would block
		return "", errors.New("it is not a regular file")
	}
	f, err := os.Open(path)
	if err != nil {
		return "", cmp.Or(errors.Unwrap(err), err)
	}
	defer f.Close()
	return ParseSecret(f)
}

// ParseSecret reads a client secret from a file in UTF-8 or UTF-16. Secrets are ASCII (RFC 6749, appendix A.2).
func ParseSecret(r io.Reader) (string, error) {
	data, err := bounded.Head(r, maxSecretFile+1)
	if err != nil {
		return "", cmp.Or(errors.Unwrap(err), err)
	}
	text, err := textfile.Decode(data)
	secret := strings.TrimSpace(text)
	switch {
	case err != nil:
		return "", err
	case len(data) > maxSecretFile || strings.HasPrefix(secret, `{"`) ||
		strings.ContainsFunc(secret, func(r rune) bool { return r < ' ' || r > '~' }):
		return "", errors.New("the file must contain only the secret, as one line of ASCII")
	case secret == "":
		return "", errors.New("it is empty")
	}
	return secret, nil
}

// Fingerprint returns a short fingerprint of a secret, which lets servers detect that their secrets differ. It appears in
// backups, so it is deliberately too short to confirm a guess.
func Fingerprint(secret string) string {
	return fmt.Sprintf("%.2x", sha256.Sum256([]byte("parley client secret "+secret)))
}
