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
)

// The paths under Options.Page that a provider is told.
const (
	ReturnPath = "/signin"         // to which browsers return
	LogoutPath = "/api/sso/logout" // of back-channel logout
)

// Options is the part of a provider's configuration that package chat only stores, as JSON.
type Options struct {
	Page        string   `json:"page"`                   // the origin to which browsers return
	Scopes      []string `json:"scopes,omitempty"`       // empty: chosen from those that the provider offers
	GroupsClaim string   `json:"groups_claim,omitempty"` // empty: groups
	SecretMark  string   `json:"secret_mark,omitempty"`  // MarkOf the client secret that was set last
}

// OptionsOf reads the options of a provider.
func OptionsOf(p chat.Provider) (o Options) {
	_ = json.Unmarshal([]byte(p.Options), &o) // empty while company sign-in is off
	return o
}

// String returns the text for chat.Provider.Options.
func (o Options) String() string {
	text, _ := json.Marshal(o) // strings cannot fail
	return string(text)
}

// vendor is a provider that departs from the standard.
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

// IsPublic reports whether anybody in the world can have an account at an issuer.
func IsPublic(issuer string) bool { return vendorOf(issuer) == google }

// LacksOffline reports whether scopes fail to ask an issuer for a lasting refresh token. Google has no scope for that.
func LacksOffline(issuer string, scopes []string) bool {
	return vendorOf(issuer) != google && !slices.Contains(scopes, "offline_access")
}

// CheckIssuer says what is wrong with the address of a provider.
func CheckIssuer(issuer string) error {
	_, tenant := hostAndTenant(issuer)
	switch short, _, tooLong := strings.Cut(issuer, "/.well-known/"); {
	case !isSecure(issuer, true) || strings.ContainsAny(issuer, "?#"):
		return errors.New("the issuer must be https://HOST, perhaps with a path; http works only on loopback")
	case tooLong:
		return fmt.Errorf("the issuer ends before /.well-known: try %s", short)
	case vendorOf(issuer) == entra && slices.Contains([]string{"", "common", "organizations", "consumers"}, tenant):
		return errors.New("the issuer must name your own tenant: https://login.microsoftonline.com/TENANT-ID/v2.0")
	}
	return nil
}

// ParsePage returns an address as Options.Page has it, which is how browsers write an origin.
func ParsePage(address string) (string, error) {
	page := strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(address), "/"), ReturnPath)
	u, err := url.Parse(page)
	if err != nil || !isSecure(page, true) || page != u.Scheme+"://"+u.Host {
		return "", errors.New("want https://NAME without a path; http works only on loopback")
	}
	return strings.TrimSuffix(page, map[string]string{"https": ":443", "http": ":80"}[u.Scheme]), nil
}

// isSecure reports whether secrets may be sent to an address.
func isSecure(address string, allowsLoopback bool) bool {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.User != nil {
		return false
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	isLoopback := ip.IsLoopback() || u.Hostname() == "localhost"
	return u.Scheme == "https" || (u.Scheme == "http" && allowsLoopback && isLoopback)
}

// SecretFile is the name of the file with the client secret, in a server's directory.
const SecretFile = "sso-client-secret"

const maxSecretFile = 4 << 10

// ReadSecret reads the client secret from a regular file. Its errors have neither the path nor the content.
func ReadSecret(path string) (string, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // to open a pipe would wait for ever
		return "", errors.New("it is not a regular file")
	}
	f, err := os.Open(path)
	if err != nil {
		return "", cmp.Or(errors.Unwrap(err), err)
	}
	defer f.Close()
	return ParseSecret(f)
}

// ParseSecret reads a client secret, however an editor has saved it. Secrets are ASCII (RFC 6749, appendix A.2), so
// UTF-16 differs only by zeros and a byte-order mark.
func ParseSecret(r io.Reader) (string, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxSecretFile+1))
	secret := strings.TrimSpace(
		strings.NewReplacer("\x00", "", "\ufeff", "", "\xff\xfe", "", "\xfe\xff", "").Replace(string(data)),
	)
	switch {
	case err != nil:
		return "", cmp.Or(errors.Unwrap(err), err)
	case len(data) > maxSecretFile || strings.HasPrefix(secret, `{"`) ||
		strings.ContainsFunc(secret, func(r rune) bool { return r < ' ' || r > '~' }):
		return "", errors.New("it must hold only the secret, as one line of ASCII")
	case secret == "":
		return "", errors.New("it is empty")
	}
	return secret, nil
}

// MarkOf lets servers notice that their secrets differ. It is in backups, and so is too short to confirm a guess.
func MarkOf(secret string) string {
	return fmt.Sprintf("%.2x", sha256.Sum256([]byte("parley client secret "+secret)))
}
