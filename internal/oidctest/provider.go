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

// The only client that a Provider knows. It may name any address to return to.
const (
	ClientID     = "parley"
	ClientSecret = SecretPrefix + "of-the-client"
)

// SecretPrefix begins each code, access token and refresh token, so that a test can search a log for them.
const SecretPrefix = "s3cret-"

// The paths of a Provider.
const (
	DiscoveryPath = "/.well-known/openid-configuration"
	AuthorizePath = "/authorize"
	TokenPath     = "/token"
	KeysPath      = "/keys"
	UserInfoPath  = "/userinfo"
	SignOutPath   = "/end" // only a Behavior names it as the end_session_endpoint
)

// Claims is a JSON object. Where it changes another object, a nil value removes that claim.
type Claims map[string]any

func (c Claims) with(changes Claims) Claims {
	c = maps.Clone(c)
	maps.Copy(c, changes)
	maps.DeleteFunc(c, func(_ string, v any) bool { return v == nil })
	return c
}

// Behavior is how a Provider differs from a correct and complete one.
type Behavior struct {
	Discovery, IDToken, UserInfo, Tokens Claims // changes to these answers. Tokens is that of TokenPath

	Instead map[string]http.HandlerFunc // by path; "" stands for all paths
}

// Provider is a running provider. Several goroutines may use it at once.
type Provider struct {
	Issuer string // http://127.0.0.1:PORT

	server   http.Server
	mu       sync.Mutex
	behavior Behavior
	key      *ecdsa.PrivateKey
	keyID    string
	people   map[string]Claims
	signedIn string
	grants   map[string]grant  // by code, access token or refresh token
	requests map[string]int    // by path
	idTokens map[string]string // those given to the person of SignInAs, with that name
}

// grant is one sign-in of a person.
type grant struct {
	name    string
	request url.Values
	at      time.Time
	session string
}

// Start starts a provider that knows nobody. It panics if it cannot listen.
func Start() *Provider {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	p := &Provider{Issuer: "http://" + listener.Addr().String(), people: map[string]Claims{},
		grants: map[string]grant{}, requests: map[string]int{}}
	p.idTokens = map[string]string{}
	p.RotateKey()
	p.server.Handler = http.HandlerFunc(p.serve)
	go p.server.Serve(listener)
	return p
}

// Close stops the provider, and ends its connections.
func (p *Provider) Close() { p.server.Close() }

func (p *Provider) lock() (unlock func()) {
	p.mu.Lock()
	return p.mu.Unlock
}

// Add adds or replaces a person, who has the subject id-NAME and the verified address NAME@example.com
// unless changes differ.
func (p *Provider) Add(name string, changes Claims) {
	defer p.lock()()
	p.people[name] = Claims{"sub": "id-" + name, "preferred_username": name, "name": name + " Example",
		"email": name + "@example.com", "email_verified": true}.with(changes)
}

// Remove removes a person, whose codes and tokens then get invalid_grant.
func (p *Provider) Remove(name string) {
	defer p.lock()()
	delete(p.people, name)
}

// Adopt lets a refresh token work that another provider has issued, for a session of a person.
func (p *Provider) Adopt(token, name, session string) {
	defer p.lock()()
	p.grants[token] = grant{name: name, at: time.Now(), session: session}
}

// SignInAs makes browsers return at once as this person, or with access_denied if there is no such person.
// With "", which is the default, browsers get a page that has the link #as-NAME for each person.
func (p *Provider) SignInAs(name string) {
	defer p.lock()()
	p.signedIn = name
}

// Behave replaces the provider's Behavior.
func (p *Provider) Behave(b Behavior) {
	defer p.lock()()
	p.behavior = b
}

// RotateKey replaces the signing key.
func (p *Provider) RotateKey() {
	defer p.lock()()
	p.key = must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	p.keyID = rand.Text()
}

// Requests returns how many requests a path has got.
func (p *Provider) Requests(path string) int {
	defer p.lock()()
	return p.requests[path]
}

// Return does what a browser does that is sent to address, and signs in as name. It returns the address that the
// browser comes back to.
func (p *Provider) Return(address, name string) *url.URL {
	defer p.lock()()
	return p.returnAddress(must(url.Parse(address)).Query(), name)
}

// Code returns the code in the address of Return.
func (p *Provider) Code(address, name string) string {
	return p.Return(address, name).Query().Get("code")
}

// LogoutToken returns a token for the back channel that ends all sessions of a person. ID tokens name the
// session sid-NAME.
func (p *Provider) LogoutToken(name string, changes Claims) string {
	defer p.lock()()
	return p.sign(p.envelope().with(Claims{"sub": p.people[name]["sub"], "jti": rand.Text(),
		"events": Claims{"http://schemas.openid.net/event/backchannel-logout": Claims{}}}).with(changes))
}

// Hang never answers.
func Hang(_ http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body) // only then does the server notice that the client has left
	<-r.Context().Done()
}

// Endless answers until the client stops reading.
func Endless(w http.ResponseWriter, _ *http.Request) {
	for spaces := strings.Repeat(" ", 4096); ; {
		if _, err := io.WriteString(w, spaces); err != nil {
			return
		}
	}
}

// Refuse returns a handler that answers with an error of OAuth.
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

func (p *Provider) replacement(path string) http.HandlerFunc {
	defer p.lock()()
	p.requests[path]++
	if handler := p.behavior.Instead[path]; handler != nil {
		return handler
	}
	return p.behavior.Instead[""]
}

func (p *Provider) serve(w http.ResponseWriter, r *http.Request) {
	if handler := p.replacement(r.URL.Path); handler != nil {
		handler(w, r)
		return
	}
	p.Answer(w, r)
}

// Answer is the usual answer to a request. A handler in Behavior.Instead may call it.
func (p *Provider) Answer(w http.ResponseWriter, r *http.Request) {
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
		if person := p.people[p.grants[strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")].name]; person !=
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
		http.Redirect(w, r, p.returnAddress(r.Form, p.signedIn).String(), http.StatusSeeOther)
		return
	}
	if r.Form.Get("prompt") == "none" {
		answer := url.Values{"state": {r.Form.Get("state")}, "error": {"login_required"}}
		http.Redirect(w, r, r.Form.Get("redirect_uri")+"?"+answer.Encode(), http.StatusSeeOther)
		return
	}
	_, _ = io.WriteString(w,
		`<!doctype html><html lang="en"><title>Test provider</title><link rel="icon" href="data:,"><h1>Who are you?</h1>`)
	for _, name := range slices.Sorted(maps.Keys(p.people)) {
		fmt.Fprintf(w, `<p><a id="as-%s" href="%s">%[1]s</a>`,
			html.EscapeString(name), html.EscapeString(p.returnAddress(r.Form, name).String()))
	}
}

// signOut undoes SignInAs. Like Okta, it demands an ID token of that person.
func (p *Provider) signOut(w http.ResponseWriter, r *http.Request) {
	if name := p.idTokens[r.Form.Get("id_token_hint")]; name == "" || name != p.signedIn {
		Refuse(http.StatusBadRequest, "invalid_request", "id_token_hint is not of this session")(w, r)
		return
	}
	fmt.Fprintf(w, `<!doctype html><html lang="en"><title>Test provider</title><link rel="icon" href="data:,"><h1>%s is signed out</h1>`,
		html.EscapeString(p.signedIn))
	p.signedIn = ""
}

func (p *Provider) returnAddress(request url.Values, name string) *url.URL {
	query := url.Values{"state": {request.Get("state")}}
	switch {
	case request.Get("client_id") != ClientID || request.Get("response_type") != "code" ||
		request.Get("code_challenge_method") != "S256":
		query.Set("error", "invalid_request")
	case p.people[name] == nil:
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
	g, err := p.spend(r.Form)
	if err != nil {
		Refuse(http.StatusBadRequest, "invalid_grant", err.Error())(w, r)
		return
	}
	claims := p.envelope().with(Claims{"nonce": g.request.Get("nonce"), "sid": g.session, "auth_time": g.at.Unix()}).
		with(p.people[g.name])
	idToken := p.sign(claims.with(p.behavior.IDToken))
	if g.name == p.signedIn {
		p.idTokens[idToken] = g.name
	}
	reply(w, http.StatusOK,
		Claims{"token_type": "Bearer", "expires_in": 3600, "access_token": p.issue(g), "refresh_token": p.issue(g),
			"id_token": idToken}.with(p.behavior.Tokens))
}

// spend uses up the code or refresh token of a request.
func (p *Provider) spend(form url.Values) (grant, error) {
	secret := form.Get("code") + form.Get("refresh_token")
	g, known := p.grants[secret]
	delete(p.grants, secret)
	challenge := sha256.Sum256([]byte(form.Get("code_verifier")))
	switch {
	case !known:
		return g, errors.New("unknown or used")
	case p.people[g.name] == nil:
		return g, errors.New("the person is removed")
	case form.Has("code") && encode(challenge[:]) != g.request.Get("code_challenge"):
		return g, errors.New("wrong verifier")
	case form.Has("code") && form.Get("redirect_uri") != g.request.Get("redirect_uri"):
		return g, errors.New("wrong redirect_uri")
	}
	return g, nil
}

func (p *Provider) envelope() Claims {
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
