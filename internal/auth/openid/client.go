// Package openid is the OpenID Connect client for SSO, built on go-oidc and x/oauth2. It converts authorization codes,
// refresh tokens and logout tokens into verified claims, and package chat decides what those claims permit. See
// docs/admin/sso.md.
//
// Every response from the provider has a size limit and a timeout. Errors are meant for the operator's log, so they are
// a single line and contain no secrets.
package openid

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"parley/core/chat"
)

// Client is a client for one configuration of an identity provider. It is safe for concurrent use.
type Client struct {
	provider  chat.Provider
	options   Options
	vendor    vendor
	transport *transport
	http      *http.Client

	discoveryLock chan struct{} // guards the fields below; a channel, so that waiting can be cancelled
	cached        *discovery
	cachedErr     error
	cacheExpiry   time.Time
}

// discovery holds a provider's discovery document and the token verifier built from it.
type discovery struct {
	provider *oidc.Provider
	verifier *oidc.IDTokenVerifier

	Keys        string   `json:"jwks_uri"`
	Scopes      []string `json:"scopes_supported"`
	Claims      []string `json:"claims_supported"`
	Algorithms  []string `json:"id_token_signing_alg_values_supported"`
	AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
}

const (
	discoveryTTL      = time.Hour   // also how long a key that the provider has withdrawn still works
	discoveryErrorTTL = time.Second // stops unauthenticated clients from making a server flood the provider
)

// New returns a Client. It sends nothing until it is used.
func New(p chat.Provider) *Client {
	c := &Client{provider: p, options: OptionsOf(p), vendor: vendorOf(p.Issuer), transport: newTransport(p.Issuer),
		discoveryLock: make(chan struct{}, 1)}
	c.http = &http.Client{Transport: c.transport, Timeout: requestTimeout}
	return c
}

// Provider returns the configuration that c was created with.
func (c *Client) Provider() chat.Provider { return c.provider }

// Origin returns Options.Page.
func (c *Client) Origin() string { return c.options.Page }

// Close closes idle connections. Calls in progress continue.
func (c *Client) Close() { c.transport.closeIdle() }

func (c *Client) discover(ctx context.Context) (*discovery, error) {
	select {
	case c.discoveryLock <- struct{}{}:
		defer func() { <-c.discoveryLock }()
	case <-ctx.Done():
		return nil, providerUnavailableError("read the provider's configuration", ctx.Err())
	}
	if time.Now().Before(c.cacheExpiry) {
		return c.cached, c.cachedErr
	}
	c.cached, c.cachedErr = c.fetchDiscovery(ctx)
	if c.cachedErr == nil {
		c.cacheExpiry = time.Now().Add(discoveryTTL)
	} else {
		c.cachedErr = providerUnavailableError("read the provider's configuration", c.cachedErr)
		if ctx.Err() == nil {
			c.cacheExpiry = time.Now().Add(discoveryErrorTTL)
		}
	}
	return c.cached, c.cachedErr
}

func (c *Client) fetchDiscovery(ctx context.Context) (*discovery, error) {
	if err := CheckIssuer(c.provider.Issuer); err != nil {
		return nil, err
	}
	p, err := oidc.NewProvider(oidc.ClientContext(ctx, c.http), c.provider.Issuer)
	if other, ok := errors.AsType[*oidc.IssuerMismatchError](err); ok {
		return nil, fmt.Errorf("its issuer is %q, not %q. They must match exactly, including any trailing slash",
			other.Discovered, other.Provided)
	} else if err != nil {
		return nil, err
	}
	d := &discovery{provider: p}
	if err := p.Claims(d); err != nil {
		return nil, err
	}
	for _, address := range []string{p.Endpoint().AuthURL, p.Endpoint().TokenURL, d.Keys} {
		if !isSecure(address, c.transport.allowsLoopback) {
			return nil, fmt.Errorf("its endpoint %q doesn't use HTTPS", address)
		}
	}
	if len(d.Algorithms) > 0 && !slices.ContainsFunc(d.Algorithms, func(a string) bool {
		return a != "none" && !strings.HasPrefix(a, "HS")
	}) {
		return nil, fmt.Errorf("it signs only with %s, which has no public key: choose a signing key at the provider",
			strings.Join(d.Algorithms, ", "))
	}
	keys := &http.Client{Transport: &throttledTransport{next: c.transport}, Timeout: requestTimeout}
	// checkTimes checks the expiry instead, allowing for clock skew.
	d.verifier = p.VerifierContext(oidc.ClientContext(context.Background(), keys),
		&oidc.Config{ClientID: c.provider.ClientID, SkipExpiryCheck: true})
	return d, nil
}

func (c *Client) config(d *discovery) *oauth2.Config {
	return &oauth2.Config{ClientID: c.provider.ClientID, Endpoint: d.provider.Endpoint(),
		RedirectURL: c.options.Page + RedirectPath, Scopes: c.scopes(d)}
}

func (c *Client) scopes(d *discovery) []string {
	if len(c.options.Scopes) > 0 {
		return c.options.Scopes
	}
	scopes := []string{oidc.ScopeOpenID, oidc.ScopeEmail, oidc.ScopeProfile}
	if c.vendor != google && (len(d.Scopes) == 0 || slices.Contains(d.Scopes, oidc.ScopeOfflineAccess)) {
		scopes = append(scopes, oidc.ScopeOfflineAccess)
	}
	if len(c.provider.Groups) > 0 && slices.Contains(d.Scopes, "groups") {
		scopes = append(scopes, "groups")
	}
	return scopes
}

// AuthorizationURL returns the authorization URL at which a browser signs in. challenge is the browser's PKCE challenge. If
// fresh is set, the provider is asked to reauthenticate the user even if the browser has a session.
func (c *Client) AuthorizationURL(ctx context.Context, state, challenge string, fresh bool) (string, error) {
	d, err := c.discover(ctx)
	if err != nil {
		return "", c.redactForLog(err, "")
	}
	config := c.config(d)
	params := pkceParams(challenge)
	var prompt []string
	// max_age obliges a provider to send auth_time (OpenID Connect Core, section 3.1.2.1).
	if fresh && c.vendor != google {
		params = append(params, oauth2.SetAuthURLParam("max_age", fmt.Sprint(freshSignInSec/2)))
		prompt = []string{"login"}
	}
	switch {
	case c.vendor == google:
		// Google issues a refresh token only after consent, and may otherwise pick an account without asking.
		params = append(params, oauth2.AccessTypeOffline)
		prompt = []string{"consent", "select_account"}
	case c.vendor == entra: // "consent" locks users out if only administrators may consent
	case slices.Contains(config.Scopes, oidc.ScopeOfflineAccess): // OpenID Connect Core, section 11
		prompt = append(prompt, "consent")
	}
	if domain := c.hostedDomain(); domain != "" && !fresh { // "Use another account" must offer all accounts
		params = append(params, oauth2.SetAuthURLParam("hd", domain))
	}
	if prompt != nil {
		params = append(params, oauth2.SetAuthURLParam("prompt", strings.Join(prompt, " ")))
	}
	return config.AuthCodeURL(state, params...), nil
}

// pkceParams returns the PKCE and nonce parameters that bind an authorization code and its ID token to the holder of
// the verifier.
func pkceParams(challenge string) []oauth2.AuthCodeOption {
	return []oauth2.AuthCodeOption{oidc.Nonce(nonceOf(challenge)),
		oauth2.SetAuthURLParam("code_challenge", challenge), oauth2.SetAuthURLParam("code_challenge_method", "S256")}
}

// nonceOf derives the nonce from a PKCE challenge. This binds the ID token to the holder of the verifier even if the
// provider ignores PKCE, and no server has to store the nonce.
func nonceOf(challenge string) string {
	sum := sha256.Sum256([]byte("parley nonce " + challenge))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}
