// Package oidctest is an OpenID Connect provider on loopback, for tests and benchmarks. It verifies the client secret
// and PKCE, and its authorization codes and refresh tokens are single-use. A Behavior makes it fail or reproduce the
// quirks of a real provider.
package oidctest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"
)

// The credentials of the only client that a Provider knows. The client may use any redirect URI.
const (
	ClientID     = "parley"
	ClientSecret = SecretPrefix + "of-the-client"
)

// SecretPrefix is the prefix of every authorization code, access token and refresh token, so that a test can search a
// log for them.
const SecretPrefix = "s3cret-"

// The endpoint paths of a Provider.
const (
	DiscoveryPath = "/.well-known/openid-configuration"
	AuthorizePath = "/authorize"
	TokenPath     = "/token"
	KeysPath      = "/keys"
	UserInfoPath  = "/userinfo"
	SignOutPath   = "/end" // advertised as end_session_endpoint only if a Behavior adds it
)

// Claims is a JSON object. When it is used as a set of changes, a nil value removes that claim.
type Claims map[string]any

func (c Claims) with(changes Claims) Claims {
	c = maps.Clone(c)
	maps.Copy(c, changes)
	maps.DeleteFunc(c, func(_ string, v any) bool { return v == nil })
	return c
}

// Behavior describes how a Provider deviates from a correct and complete one.
type Behavior struct {
	Discovery, IDToken, UserInfo, Tokens Claims // changes to these responses; Tokens applies to TokenPath

	Handlers map[string]http.HandlerFunc // handlers that replace the default, by path; "" matches all paths
}

// Provider is a running identity provider. It is safe for concurrent use.
type Provider struct {
	Issuer string // http://127.0.0.1:PORT

	server   http.Server
	mu       sync.Mutex
	behavior Behavior
	key      *ecdsa.PrivateKey
	keyID    string
	users    map[string]Claims
	signedIn string
	grants   map[string]grant  // by code, access token or refresh token
	requests map[string]int    // by path
	idTokens map[string]string // the ID tokens issued to the user of SignInAs, mapped to that user's name
}

// grant is one sign-in of a user.
type grant struct {
	name    string
	request url.Values
	at      time.Time
	session string
}

// Start starts a provider without any users. It panics if it can't listen.
func Start() *Provider {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	p := &Provider{Issuer: "http://" + listener.Addr().String(), users: map[string]Claims{},
		grants: map[string]grant{}, requests: map[string]int{}}
	p.idTokens = map[string]string{}
	p.RotateKey()
	p.server.Handler = http.HandlerFunc(p.serve)
	go p.server.Serve(listener)
	return p
}

// Close stops the provider and closes its connections.
func (p *Provider) Close() { p.server.Close() }

func (p *Provider) lock() (unlock func()) {
	p.mu.Lock()
	return p.mu.Unlock
}

// Add adds or replaces a user. Unless changes overrides them, the user has the subject id-NAME and the verified email
// address NAME@example.com.
func (p *Provider) Add(name string, changes Claims) {
	defer p.lock()()
	p.users[name] = Claims{"sub": "id-" + name, "preferred_username": name, "name": name + " Example",
		"email": name + "@example.com", "email_verified": true}.with(changes)
}

// Remove removes a user, whose codes and tokens are then rejected with invalid_grant.
func (p *Provider) Remove(name string) {
	defer p.lock()()
	delete(p.users, name)
}

// Adopt makes the provider accept a refresh token that another provider issued, for the given user and session.
func (p *Provider) Adopt(token, name, session string) {
	defer p.lock()()
	p.grants[token] = grant{name: name, at: time.Now(), session: session}
}

// SignInAs makes the provider immediately redirect browsers back as this user, or with access_denied if the user does
// not exist. With the default of "", browsers get a page with a link #as-NAME for each user.
func (p *Provider) SignInAs(name string) {
	defer p.lock()()
	p.signedIn = name
}

// SetBehavior replaces the provider's Behavior.
func (p *Provider) SetBehavior(b Behavior) {
	defer p.lock()()
	p.behavior = b
}

// RotateKey replaces the signing key.
func (p *Provider) RotateKey() {
	defer p.lock()()
	p.key = must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	p.keyID = rand.Text()
}

// Requests returns the number of requests that a path has received.
func (p *Provider) Requests(path string) int {
	defer p.lock()()
	return p.requests[path]
}

// Authorize emulates a browser that opens the authorization URL address and signs in as name. It returns the URL that the
// browser is redirected to.
func (p *Provider) Authorize(address, name string) *url.URL {
	defer p.lock()()
	return p.redirectURL(must(url.Parse(address)).Query(), name)
}

// Code is like Authorize, but returns only the authorization code.
func (p *Provider) Code(address, name string) string {
	return p.Authorize(address, name).Query().Get("code")
}

// LogoutToken returns a back-channel logout token that ends all sessions of a user. ID tokens identify the session as
// sid-NAME.
func (p *Provider) LogoutToken(name string, changes Claims) string {
	defer p.lock()()
	return p.sign(p.standardClaims().with(Claims{"sub": p.users[name]["sub"], "jti": rand.Text(),
		"events": Claims{"http://schemas.openid.net/event/backchannel-logout": Claims{}}}).with(changes))
}

// Hang is a handler that never responds.
func Hang(_ http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body) // the server detects a disconnect only after the body is read
	<-r.Context().Done()
}

// Endless is a handler that writes a response until the client stops reading.
func Endless(w http.ResponseWriter, _ *http.Request) {
	for spaces := strings.Repeat(" ", 4096); ; {
		if _, err := io.WriteString(w, spaces); err != nil {
			return
		}
	}
}

// Refuse returns a handler that responds with an OAuth error.
func Refuse(status int, code, description string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		reply(w, status, Claims{"error": code, "error_description": description})
	}
}

func reply(w http.ResponseWriter, status int, body Claims) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body)
}

func (p *Provider) overrideFor(path string) http.HandlerFunc {
	defer p.lock()()
	p.requests[path]++
	if handler := p.behavior.Handlers[path]; handler != nil {
		return handler
	}
	return p.behavior.Handlers[""]
}

func (p *Provider) serve(w http.ResponseWriter, r *http.Request) {
	if handler := p.overrideFor(r.URL.Path); handler != nil {
		handler(w, r)
		return
	}
	p.ServeDefault(w, r)
}

// ServeDefault writes the default response to a request. A handler in Behavior.Handlers may call it.
func (p *Provider) ServeDefault(w http.ResponseWriter, r *http.Request) {
	_ = r.ParseForm()
	defer p.lock()()
	switch r.URL.Path {
	case DiscoveryPath:
		reply(w, http.StatusOK,
			Claims{"issuer": p.Issuer, "authorization_endpoint": p.Issuer + AuthorizePath,
				"token_endpoint": p.Issuer + TokenPath,
				"jwks_uri":       p.Issuer + KeysPath, "userinfo_endpoint": p.Issuer + UserInfoPath,
				"id_token_signing_alg_values_supported": []string{"ES256"},
				"scopes_supported": []string{"openid", "email", "profile",
					"offline_access"}}.with(p.behavior.Discovery))
	case KeysPath:
		point := must(p.key.PublicKey.Bytes())
		reply(w, http.StatusOK,
			Claims{"keys": []Claims{
				{"kty": "EC", "crv": "P-256", "kid": p.keyID, "x": encode(point[1:33]), "y": encode(point[33:])},
			}})
	case AuthorizePath:
		p.authorize(w, r)
	case TokenPath:
		p.token(w, r)
	case SignOutPath:
		p.signOut(w, r)
	case UserInfoPath:
		if person := p.users[p.grants[strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")].name]; person !=
			nil {
			reply(w, http.StatusOK, person.with(p.behavior.UserInfo))
			return
		}
		Refuse(http.StatusUnauthorized, "invalid_token", "")(w, r)
	default:
		http.NotFound(w, r)
	}
}

func (p *Provider) authorize(w http.ResponseWriter, r *http.Request) {
	if p.signedIn != "" {
		http.Redirect(w, r, p.redirectURL(r.Form, p.signedIn).String(), http.StatusSeeOther)
		return
	}
	if r.Form.Get("prompt") == "none" {
		answer := url.Values{"state": {r.Form.Get("state")}, "error": {"login_required"}}
		http.Redirect(w, r, r.Form.Get("redirect_uri")+"?"+answer.Encode(), http.StatusSeeOther)
		return
	}
	_, _ = io.WriteString(w,
		`<!doctype html><html lang="en"><title>Test provider</title><link rel="icon" href="data:,"><h1>Who are you?</h1>`)
	for _, name := range slices.Sorted(maps.Keys(p.users)) {
		fmt.Fprintf(w, `<p><a id="as-%s" href="%s">%[1]s</a>`,
			html.EscapeString(name), html.EscapeString(p.redirectURL(r.Form, name).String()))
	}
}

// signOut undoes SignInAs. Like Okta, it requires an ID token of the signed-in user.
func (p *Provider) signOut(w http.ResponseWriter, r *http.Request) {
	if name := p.idTokens[r.Form.Get("id_token_hint")]; name == "" || name != p.signedIn {
		Refuse(http.StatusBadRequest, "invalid_request", "id_token_hint is not of this session")(w, r)
		return
	}
	fmt.Fprintf(w, `<!doctype html><html lang="en"><title>Test provider</title><link rel="icon" href="data:,"><h1>%s is signed out</h1>`,
		html.EscapeString(p.signedIn))
	p.signedIn = ""
}

func (p *Provider) redirectURL(request url.Values, name string) *url.URL {
	query := url.Values{"state": {request.Get("state")}}
	switch {
	case request.Get("client_id") != ClientID || request.Get("response_type") != "code" ||
		request.Get("code_challenge_method") != "S256":
		query.Set("error", "invalid_request")
	case p.users[name] == nil:
		query.Set("error", "access_denied")
	default:
		query.Set("code", p.issue(grant{name, request, time.Now(), "sid-" + name}))
	}
	back := must(url.Parse(request.Get("redirect_uri")))
	back.RawQuery = query.Encode()
	return back
}

func (p *Provider) issue(g grant) string {
	secret := SecretPrefix + rand.Text()
	p.grants[secret] = g
	return secret
}

func (p *Provider) token(w http.ResponseWriter, r *http.Request) {
	id, secret, inHeader := r.BasicAuth()
	if !inHeader {
		id = r.Form.Get("client_id")
		secret = r.Form.Get("client_secret")
	}
	if id != ClientID || secret != ClientSecret {
		Refuse(http.StatusUnauthorized, "invalid_client", "wrong client or secret")(w, r)
		return
	}
	g, err := p.redeem(r.Form)
	if err != nil {
		Refuse(http.StatusBadRequest, "invalid_grant", err.Error())(w, r)
		return
	}
	claims := p.standardClaims().with(Claims{"nonce": g.request.Get("nonce"), "sid": g.session, "auth_time": g.at.Unix()}).
		with(p.users[g.name])
	idToken := p.sign(claims.with(p.behavior.IDToken))
	if g.name == p.signedIn {
		p.idTokens[idToken] = g.name
	}
	reply(w, http.StatusOK,
		Claims{"token_type": "Bearer", "expires_in": 3600, "access_token": p.issue(g), "refresh_token": p.issue(g),
			"id_token": idToken}.with(p.behavior.Tokens))
}

// redeem validates and consumes the authorization code or refresh token in a request.
func (p *Provider) redeem(form url.Values) (grant, error) {
	secret := form.Get("code") + form.Get("refresh_token")
	g, known := p.grants[secret]
	delete(p.grants, secret)
	challenge := sha256.Sum256([]byte(form.Get("code_verifier")))
	switch {
	case !known:
		return g, errors.New("unknown or used")
	case p.users[g.name] == nil:
		return g, errors.New("the person is removed")
	case form.Has("code") && encode(challenge[:]) != g.request.Get("code_challenge"):
		return g, errors.New("wrong verifier")
	case form.Has("code") && form.Get("redirect_uri") != g.request.Get("redirect_uri"):
		return g, errors.New("wrong redirect_uri")
	}
	return g, nil
}

func (p *Provider) standardClaims() Claims {
	now := time.Now()
	return Claims{"iss": p.Issuer, "aud": ClientID, "iat": now.Unix(), "exp": now.Add(10 * time.Minute).Unix()}
}

func (p *Provider) sign(claims Claims) string {
	signed := encode(must(json.Marshal(Claims{"alg": "ES256", "kid": p.keyID}))) + "." +
		encode(must(json.Marshal(claims)))
	sum := sha256.Sum256([]byte(signed))
	r, s, err := ecdsa.Sign(rand.Reader, p.key, sum[:])
	return signed + "." + encode(append(must(r, err).FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...))
}

func encode(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }

func must[T any](v T, err error) T {
	if err != nil {
		panic("oidctest: " + err.Error())
	}
	return v
}
