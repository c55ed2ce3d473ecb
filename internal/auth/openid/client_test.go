package openid

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"parley/core/chat"
	"parley/internal/testing/encodingtest"
	"parley/internal/testing/oidctest"
)

type (
	claims   = oidctest.Claims
	behavior = oidctest.Behavior
)

const (
	googleIssuer = "https://accounts.google.com"
	entraIssuer  = "https://login.microsoftonline.com/our-tenant/v2.0"
)

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// fixture is a client, and a mock that knows ada.
type fixture struct {
	*Client
	mock *oidctest.Provider
}

// start has the mock play an issuer. Every request goes to the mock, whatever host it names.
func start(t testing.TB, issuer string, o Options) fixture {
	mock := oidctest.Start()
	t.Cleanup(mock.Close)
	mock.Add("ada", claims{"groups": []string{"staff"}})
	o.Page = "https://chat.test"
	f := fixture{New(chat.Provider{Issuer: cmp.Or(issuer, mock.Issuer), ClientID: oidctest.ClientID,
		Groups: []string{"staff"}, Options: o.String(), Version: 7}), mock}
	t.Cleanup(f.Close)
	direct := f.transport.next
	f.transport.allowsLoopback = true
	f.transport.next = roundTripper(func(r *http.Request) (*http.Response, error) {
		r = r.Clone(r.Context())
		r.URL.Scheme = "http"
		r.URL.Host = strings.TrimPrefix(mock.Issuer, "http://")
		if strings.HasSuffix(r.URL.Path, oidctest.DiscoveryPath) {
			r.URL.Path = oidctest.DiscoveryPath
		}
		return direct.RoundTrip(r)
	})
	return f
}

func (f fixture) behave(b behavior) {
	b.Discovery = withDefaults(b.Discovery, claims{"issuer": f.provider.Issuer})
	b.IDToken = withDefaults(b.IDToken, claims{"iss": f.provider.Issuer})
	if f.vendor == entra {
		b.IDToken = withDefaults(b.IDToken, claims{"tid": "our-tenant", "oid": "id-ada", "sub": "for-this-client",
			"email_verified": nil, "xms_edov": true})
	}
	f.mock.SetBehavior(b)
}

func withDefaults(c, defaults claims) claims {
	maps.Copy(defaults, c)
	return defaults
}

func (f fixture) proof(ctx context.Context) (string, error) {
	proof := NewProof()
	address, err := f.AuthorizationURL(ctx, "state", proof.Challenge(), false)
	proof.Code = f.mock.Code(address, "ada")
	return proof.JSON(), err
}

func (f fixture) signIn(ctx context.Context) (Person, error) {
	proof, err := f.proof(ctx)
	if err != nil {
		return Person{}, err
	}
	p, err := f.Exchange(ctx, oidctest.ClientSecret, proof)
	if p.UserInfoFailure != nil && p.UserInfoFailure.MayAdmit { // as a server does for a stranger
		return Person{}, p.UserInfoFailure.Cause
	}
	return p, err
}

func at(path string, h http.HandlerFunc) behavior {
	return behavior{Handlers: map[string]http.HandlerFunc{path: h}}
}

func token(c claims) behavior { return behavior{IDToken: c} }

func in(d time.Duration) int64 { return time.Now().Add(d).Unix() }

// wantError also checks that the error is fit for a log.
func wantError(t *testing.T, err error, code chat.Code, cause string) {
	t.Helper()
	text := fmt.Sprint(err)
	if CodeOf(err) != code || !strings.Contains(text, cause) {
		t.Errorf("got %q, %v; want %q, %s", CodeOf(err), err, code, cause)
	}
	if strings.Contains(text, oidctest.SecretPrefix) || strings.ContainsAny(text, "\r\n\x1b") || len(text) > maxErrorLen ||
		!utf8.ValidString(text) {
		t.Errorf("not fit for a log: %q", text)
	}
}

// Each row is a way in which a real provider is reported to answer.
func TestQuirksOfProviders(t *testing.T) {
	const (
		whole     = "id-ada ada@example.com example.com [staff] false"
		noAddress = "id-ada   [staff] false"
	)
	for _, row := range []struct {
		name, issuer, groupsClaim string
		behavior
		want, doubt string
	}{
		{name: "none", want: whole},
		{name: "an unverified address, as is Authentik's default", behavior: token(claims{"email_verified": false}),
			want: noAddress, doubt: "not verified"},
		{name: "nothing on verification", IDToken: claims{"email_verified": nil},
			UserInfo: claims{"email_verified": nil}, want: noAddress, doubt: "not verified"},
		{name: "true as a string", behavior: token(claims{"email_verified": "true"}), want: whole},
		{name: "false as a string", behavior: token(claims{"email_verified": "false"}), want: noAddress,
			doubt: "not verified"},
		{name: "UserInfo verifies another address",
			behavior: token(claims{"email": "boss@example.com", "email_verified": nil}), want: whole},
		{name: "the token verifies no address", IDToken: claims{"email": nil},
			UserInfo: claims{"email_verified": nil}, want: noAddress, doubt: "not verified"},
		{name: "two domains", behavior: token(claims{"email": "ada@other.test@example.com"}), want: noAddress,
			doubt: "email claim is empty"},
		{name: "a clock ahead", behavior: token(claims{"iat": in(3 * time.Minute), "nbf": in(3 * time.Minute)}),
			want: whole},
		{name: "a clock behind", behavior: token(claims{"exp": in(-2 * time.Minute)}), want: whole},
		{name: "two audiences",
			behavior: token(claims{"aud": []string{"other", oidctest.ClientID}, "azp": oidctest.ClientID}),
			want:     whole},
		{name: "one group as a string", behavior: token(claims{"groups": "staff"}), want: whole},
		{name: "Google's hd", issuer: googleIssuer, behavior: token(claims{"hd": "company.test"}),
			want: "id-ada ada@example.com company.test [staff] false"},
		{name: "Google without hd", issuer: googleIssuer, want: noAddress, doubt: "hd claim is missing"},
		{name: "Google's own addresses", issuer: googleIssuer, behavior: token(claims{"email": "ada@gmail.com"}),
			want: "id-ada ada@gmail.com  [staff] false"},
		{name: "hd, oid and xms_edov count nowhere else",
			behavior: token(claims{"hd": "x.test", "oid": "x", "xms_edov": true, "email_verified": false}),
			want:     noAddress},
		{name: "Entra's oid and xms_edov", issuer: entraIssuer, want: whole},
		{name: "Entra without xms_edov", issuer: entraIssuer, behavior: token(claims{"xms_edov": nil}),
			want: noAddress, doubt: "xms_edov"},
		{name: "Entra above 200 groups", issuer: entraIssuer, want: "id-ada ada@example.com example.com [] true",
			doubt: "application roles",
			behavior: token(claims{"groups": nil, "_claim_names": claims{"groups": "src1"},
				"_claim_sources": claims{"src1": claims{}}})},
		{name: "Entra's roles", issuer: entraIssuer, groupsClaim: "roles",
			behavior: token(claims{"groups": nil, "roles": []string{"staff"}}), want: whole},
		{name: "Authentik's slash", issuer: "https://authentik.test/application/o/parley/", want: whole},
		{name: "Okta's thin token", behavior: token(claims{"email": nil, "email_verified": nil, "groups": nil}),
			want: whole},
		{name: "roles as keys",
			behavior: token(claims{"groups": claims{"staff": claims{"1": "x.test"}, "admins": false}}), want: whole},
		{name: "a dot in a name on the path", groupsClaim: "access.chat.test.roles", want: whole,
			behavior: token(claims{"access": claims{"chat": claims{}, "chat.test": claims{"roles": "staff"}}})},
		{name: "Keycloak's roles", groupsClaim: "realm_access.roles",
			behavior: token(claims{"realm_access": claims{"roles": []string{"staff"}}}), want: whole},
	} {
		t.Run(row.name, func(t *testing.T) {
			f := start(t, row.issuer, Options{GroupsClaim: row.groupsClaim})
			f.behave(row.behavior)
			check := func(p Person, err error) Person {
				t.Helper()
				got := fmt.Sprintf("%s %s %s %v %v", p.Subject, p.Address, p.Domain, p.Groups, p.GroupsOmitted)
				if err != nil || got != row.want || !strings.Contains(fmt.Sprint(p.Warnings), row.doubt) {
					t.Errorf("got %q, %q, %v; want %q, %q", got, p.Warnings, err, row.want, row.doubt)
				}
				return p
			}
			check(f.Refresh(t.Context(), oidctest.ClientSecret, check(f.signIn(t.Context())).RefreshToken))
		})
	}
}

// Each provider is asked for a refresh token in the way that it accepts.
func TestQuirksOfTheAddress(t *testing.T) {
	for _, row := range []struct {
		issuer  string
		offered []string
		fresh   bool
		want    string // scope, prompt, and access_type or max_age
	}{
		{"", nil, false, "openid email profile offline_access|consent|"},
		{"", nil, true, "openid email profile offline_access|login consent|300"},
		{"", []string{"openid", "groups"}, false, "openid email profile groups||"},
		{googleIssuer, nil, true, "openid email profile|consent select_account|offline"},
		{entraIssuer, nil, false, "openid email profile offline_access||"},
		{entraIssuer, nil, true, "openid email profile offline_access|login|300"},
	} {
		f := start(t, row.issuer, Options{})
		f.behave(behavior{Discovery: claims{"scopes_supported": row.offered}})
		address, err := f.AuthorizationURL(t.Context(), "a&prompt=none", "challenge", row.fresh)
		u, _ := url.Parse(address)
		q := u.Query()
		if q.Get("scope")+"|"+q.Get("prompt")+"|"+q.Get("access_type")+q.Get("max_age") != row.want ||
			q.Get("state") != "a&prompt=none" || q.Get("redirect_uri") != "https://chat.test/signin" {
			t.Errorf("%+v: %s, %v", row, address, err)
		}
	}
}

// A sign-in is fresh only if the provider has asked lately who it is, or cannot tell.
func TestAuthTime(t *testing.T) {
	offers := claims{"claims_supported": []string{"sub", "auth_time"}}
	for _, row := range []struct {
		name, issuer string
		behavior
		old bool
	}{
		{"just now", "", behavior{Discovery: offers}, false},
		{"ten minutes before, by its own clock", "", token(claims{"iat": 1600, "auth_time": 1000}), false},
		{"a second earlier", "", token(claims{"iat": 1600, "auth_time": 999}), true},
		{"offered, but left out", "", behavior{Discovery: offers, IDToken: claims{"auth_time": nil}}, true},
		{"only in UserInfo", "", behavior{Discovery: offers, IDToken: claims{"auth_time": nil, "email": nil},
			UserInfo: claims{"auth_time": in(0)}}, true},
		{"not offered", "", token(claims{"auth_time": nil}), false},
		{"Google", googleIssuer, token(claims{"auth_time": in(-time.Hour)}), false},
	} {
		f := start(t, row.issuer, Options{})
		f.behave(row.behavior)
		if p, err := f.signIn(t.Context()); err != nil || p.OldSession != row.old {
			t.Errorf("%s: the session is old: %t, %v", row.name, p.OldSession, err)
		}
	}
}

// echo refuses a request, and repeats all its secrets.
func echo(w http.ResponseWriter, r *http.Request) {
	_, secret, _ := r.BasicAuth()
	body, _ := io.ReadAll(r.Body)
	oidctest.Refuse(http.StatusBadRequest, "invalid_request",
		fmt.Sprintf("%s\r\n\x1b%s %s %s", secret, r.Header.Get("Authorization"), body, strings.Repeat("é", 999)))(w, r)
}

// A bad answer signs nobody in. Its error names the cause, and no secret.
func TestBadAnswersAreRefused(t *testing.T) {
	stranger := oidctest.Start()
	defer stranger.Close()
	thin := func(b behavior) behavior { b.IDToken = claims{"groups": nil}; return b }
	for _, row := range []struct {
		issuer string
		behavior
		code  chat.Code
		cause string
	}{
		{"", token(claims{"iss": "https://other.test"}), chat.BadProof, "different provider"},
		{"", token(claims{"aud": "other"}), chat.BadProof, "audience"},
		{"", token(claims{"azp": "other"}), chat.BadProof, "azp"},
		{"", token(claims{"aud": []string{oidctest.ClientID, "other"}}), chat.BadProof, "azp"},
		{"", token(claims{"nonce": "of another sign-in"}), chat.BadProof, "nonce"},
		{"", token(claims{"nonce": nil}), chat.BadProof, "nonce"},
		{"", token(claims{"exp": in(-6 * time.Minute)}), chat.BadProof, "expired"},
		{"", token(claims{"exp": nil}), chat.BadProof, "iat or exp"},
		{"", token(claims{"nbf": in(time.Hour)}), chat.BadProof, "not valid yet"},
		{"", token(claims{"iat": in(time.Hour)}), chat.BadProof, "not valid yet"},
		{"", token(claims{"sub": nil}), chat.BadProof, "no subject"},
		{"", behavior{Tokens: claims{"id_token": nil}}, chat.BadProof, "no ID token"},
		{"", behavior{Tokens: claims{"id_token": "eyJhbGciOiJub25lIn0.e30."}}, chat.BadProof, `algorithm "none"`},
		{"", at(oidctest.KeysPath, stranger.ServeDefault), chat.BadProof, "signature"},
		{"", thin(behavior{UserInfo: claims{"sub": "id-bob"}}), chat.BadProof, "subjects in UserInfo"},
		{entraIssuer, token(claims{"tid": "other"}), chat.BadProof, "tenant"},
		{entraIssuer, token(claims{"oid": nil}), chat.BadProof, "no subject"},
		{"https://login.microsoftonline.com/common/v2.0", behavior{}, chat.ProviderAway, "your own tenant"},
		{"http://provider.test", behavior{}, chat.ProviderAway, "must be https"},
		{"https://authentik.test/o", behavior{Discovery: claims{"issuer": "https://authentik.test/o/"}},
			chat.ProviderAway, "slash"},
		{"", behavior{Discovery: claims{"id_token_signing_alg_values_supported": []string{"HS256"}}},
			chat.ProviderAway, "signing key"},
		{"", behavior{Discovery: claims{"authorization_endpoint": "javascript:void(0)"}},
			chat.ProviderAway, "doesn't use HTTPS"},
		{"", behavior{Discovery: claims{"token_endpoint": "http://provider.test/token"}},
			chat.ProviderAway, "doesn't use HTTPS"},
		{"", thin(behavior{Discovery: claims{"userinfo_endpoint": "http://provider.test/userinfo"}}),
			chat.ProviderAway, "https"},
		{"", at(oidctest.DiscoveryPath, http.NotFound), chat.ProviderAway, "status 404"},
		{"", at(oidctest.DiscoveryPath, oidctest.Endless), chat.ProviderAway, "longer than"},
		{"", at(oidctest.TokenPath, oidctest.Endless), chat.ProviderAway, "longer than"},
		{"", at(oidctest.KeysPath, oidctest.Endless), chat.ProviderAway, "longer than"},
		{"", thin(at(oidctest.UserInfoPath, oidctest.Endless)), chat.ProviderAway, "longer than"},
		{"", thin(at(oidctest.UserInfoPath, echo)), chat.ProviderAway, "status 400"},
		{"", at(oidctest.TokenPath, echo), chat.ProviderAway, "Basic [hidden] code=[hidden]&code_verifier=[hidden]"},
		{"", at(oidctest.TokenPath, http.RedirectHandler("/elsewhere", http.StatusTemporaryRedirect).ServeHTTP),
			chat.ProviderAway, "redirect"},
		{"", at(oidctest.TokenPath, oidctest.Refuse(401, "invalid_client", "")), chat.ProviderAway, "may have expired"},
		{"", at(oidctest.TokenPath, oidctest.Refuse(503, "invalid_grant", "")), chat.ProviderAway, "status 503"},
	} {
		t.Run(row.cause, func(t *testing.T) {
			f := start(t, row.issuer, Options{})
			f.behave(row.behavior)
			p, err := f.signIn(t.Context())
			wantError(t, err, row.code, row.cause)
			if !reflect.DeepEqual(p, Person{}) {
				t.Errorf("it returns %+v", p)
			}
		})
	}
}

// expiring is a context whose deadline passes when it is cancelled.
type expiring struct{ context.Context }

func (c expiring) Err() error { return context.Cause(c.Context) }

// silentAt makes an endpoint hang. The deadline of the context that it returns passes once a request has arrived there.
func (f fixture) silentAt(t *testing.T, path string) context.Context {
	ctx, cancel := context.WithCancelCause(t.Context())
	b := at(path, func(w http.ResponseWriter, r *http.Request) {
		cancel(context.DeadlineExceeded)
		oidctest.Hang(w, r)
	})
	b.IDToken = claims{"groups": nil} // so that UserInfo is asked
	f.behave(b)
	return expiring{ctx}
}

// A call ends with its context, whichever endpoint is silent.
func TestSilentProvider(t *testing.T) {
	for _, path := range []string{
		oidctest.DiscoveryPath, oidctest.TokenPath, oidctest.KeysPath, oidctest.UserInfoPath,
	} {
		f := start(t, "", Options{})
		_, err := f.signIn(f.silentAt(t, path))
		wantError(t, err, chat.ProviderAway, "timed out")
	}
}

// A provider whose configuration can be read, but which gives no answer to a code, does not pass Check.
func TestCheckOfSilentProvider(t *testing.T) {
	f := start(t, "", Options{})
	wantError(t, f.Check(f.silentAt(t, oidctest.TokenPath), oidctest.ClientSecret), chat.ProviderAway,
		"timed out")
}

// A used code is refused, and the provider sees it only as often as a browser has sent it.
func TestReplayedCode(t *testing.T) {
	f := start(t, "", Options{})
	proof, _ := f.proof(t.Context())
	for _, want := range []chat.Code{chat.OK, chat.ProofSpent} {
		_, err := f.Exchange(t.Context(), oidctest.ClientSecret, proof)
		wantError(t, err, want, "")
	}
	if n := f.mock.Requests(oidctest.TokenPath); n != 2 {
		t.Errorf("%d requests, want 2", n)
	}
}

// A sign-in works after the provider has replaced its key.
func TestKeysAreFetchedAgainAfterRotation(t *testing.T) {
	t.Parallel()
	f := start(t, "", Options{})
	for fetched := range 2 {
		_, err := f.signIn(t.Context())
		// For a moment after a fetch of the keys, go-oidc reuses its result in place of a new one.
		for tries := 0; err != nil && f.mock.Requests(oidctest.KeysPath) == fetched && tries < 1000; tries++ {
			_, err = f.signIn(t.Context())
		}
		wantError(t, err, chat.OK, "")
		f.mock.RotateKey()
	}
}

// Check finds a wrong secret. A provider may want the right one in the body, without saying so.
func TestClientSecret(t *testing.T) {
	f := start(t, "", Options{})
	wantError(t, f.Check(t.Context(), oidctest.SecretPrefix+"old"), chat.ProviderAway, "rejected the client")
	f.behave(at(oidctest.TokenPath, func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Authorization")
		f.mock.ServeDefault(w, r)
	}))
	_, err := f.signIn(t.Context())
	wantError(t, cmp.Or(err, f.Check(t.Context(), oidctest.ClientSecret)), chat.OK, "")
}

// A refresh needs no ID token, keeps the next token even if the claims fail, and counts as revoked only after
// invalid_grant.
func TestRefresh(t *testing.T) {
	f := start(t, "", Options{})
	last, _ := f.signIn(t.Context())
	refresh := func(b behavior, code chat.Code, subject string) {
		t.Helper()
		b.Tokens = claims{"id_token": nil}
		f.behave(b)
		p, err := f.Refresh(t.Context(), oidctest.ClientSecret, last.RefreshToken)
		wantError(t, err, code, "")
		if p.Subject != subject {
			t.Errorf("the subject is %q, want %q", p.Subject, subject)
		}
		last.RefreshToken = cmp.Or(p.RefreshToken, last.RefreshToken)
	}
	refresh(at(oidctest.UserInfoPath, http.NotFound), chat.ProviderAway, "")
	refresh(at(oidctest.TokenPath, echo), chat.ProviderAway, "")
	refresh(behavior{}, chat.OK, "id-ada")
	f.mock.Remove("ada")
	refresh(behavior{}, chat.ProofSpent, "")
}

// Only the provider's own, recent logout tokens for this client count. An ID token is none.
func TestLogoutTokens(t *testing.T) {
	f := start(t, "", Options{})
	now := in(0)
	got, err := f.VerifyLogout(t.Context(), f.mock.LogoutToken("ada", claims{"sid": "s", "iat": now, "jti": "j"}))
	if want := (Logout{"j",
		chat.EndProviderSession{Version: 7, Subject: "id-ada", Session: "s", IssuedAt: now}}); got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	for cause, changes := range map[string]claims{
		"different provider": {"iss": "https://other.test"}, "audience": {"aud": "other"},
		"expired":       {"exp": in(-time.Hour)},
		"not valid yet": {"iat": in(time.Hour)}, "event": {"events": nil}, "nonce": {"nonce": "n"},
		"'sub'": {"sub": nil},
	} {
		_, err := f.VerifyLogout(t.Context(), f.mock.LogoutToken("ada", changes))
		wantError(t, err, chat.BadProof, cause)
	}
}

// The refusal of a client names its likely cause, and no part of the secret.
func TestRefusedClientIsExplained(t *testing.T) {
	f := start(t, "", Options{})
	for form, cause := range map[string]string{
		`"%s"`: "in quotes", `'%s',`: "in quotes", "SECRET=%s": "prefix", `export A_B="%s"`: "prefix",
		"secret = %s":    "prefix",
		`"secret": "%s"`: "prefix", "%s==": "redirect URI https://chat.test/signin: status 401",
	} {
		secret := fmt.Sprintf(form, oidctest.ClientSecret)
		wantError(t, f.Check(t.Context(), secret), chat.ProviderAway, cause)
		proof, _ := f.proof(t.Context())
		_, err := f.Exchange(t.Context(), secret, proof)
		wantError(t, err, chat.ProviderAway, cause)
	}
}

// A failed UserInfo matters only if it might have made a rule match.
func TestFailedUserInfo(t *testing.T) {
	for _, row := range []struct {
		domains, groups, missing string
		needed                   bool
	}{
		{"", "", "email", false},
		{"", "staff", "email_verified", false},
		{"", "others", "email", false},
		{"example.com", "staff", "email", false},
		{"example.com", "staff", "groups", false},
		{"", "staff", "groups", true},
		{"example.com", "others", "email_verified", true},
	} {
		f := start(t, "", Options{})
		f.provider.Domains = strings.Fields(row.domains)
		f.provider.Groups = strings.Fields(row.groups)
		b := at(oidctest.UserInfoPath, oidctest.Refuse(http.StatusUnauthorized, "", ""))
		b.IDToken = claims{row.missing: nil}
		f.behave(b)
		p, err := f.signIn(t.Context())
		if FailureOf(err).IsRejection() != row.needed || (err != nil) != row.needed ||
			!strings.Contains(fmt.Sprint(err, p.Warnings), "status 401") {
			t.Errorf("%+v: %v, %q", row, err, p.Warnings)
		}
	}
}

// A file gives the same secret however it was saved.
func TestSecretFiles(t *testing.T) {
	for text, want := range map[string]string{
		"a~b": "a~b", " a~b\r\n\r\n": "a~b", "\ufeffa~b\n": "a~b", "\xff\xfea\x00~\x00b\x00\r\x00\n\x00": "a~b",
		"\xfe\xff\x00a\x00~\x00b": "a~b",
		"\n":                      "", "id\nsecret": "", `{"web":{}}`: "", "é": "", strings.Repeat("a", 5000): "",
	} {
		if got, err := ParseSecret(strings.NewReader(text)); got != want || (err == nil) != (want != "") {
			t.Errorf("%.20q gives %q, %v", text, got, err)
		}
	}
}

// Whatever an endpoint answers, nobody but ada signs in, and errors are fit for a log.
func FuzzAnswers(f *testing.F) {
	paths := []string{oidctest.DiscoveryPath, oidctest.TokenPath, oidctest.KeysPath, oidctest.UserInfoPath}
	for i := range paths {
		for _, body := range []string{"null", `{"sub":"id-ada","email":"a@b","groups":[1,"x"]}`,
			`{"access_token":"a","id_token":"e30.e30.AA"}`, `{"keys":[{"kty":"EC"}],"error":"\n"}`} {
			f.Add(uint8(i), body)
		}
	}
	base := start(f, "", Options{})
	base.behave(token(claims{"email": nil}))
	f.Fuzz(func(t *testing.T, which uint8, body string) {
		x := fixture{New(base.provider), base.mock}
		x.transport.next = roundTripper(func(r *http.Request) (*http.Response, error) {
			w := httptest.NewRecorder()
			w.Header().Set("Content-Type", "application/json")
			if r.URL.Path == paths[int(which)%len(paths)] {
				_, _ = w.WriteString(strings.ReplaceAll(body, oidctest.SecretPrefix, " "))
			} else {
				x.mock.ServeDefault(w, r)
			}
			return w.Result(), nil
		})
		p, err := x.signIn(t.Context())
		wantError(t, err, CodeOf(err), "")
		if err == nil && p.Subject != "id-ada" {
			t.Errorf("%+v has signed in", p)
		}
	})
}

// No text passes as a proof or a logout token. As claims, it gives an address only if that is verified.
func FuzzTexts(f *testing.F) {
	for _, text := range []string{"", "e30.e30.AA", Proof{"code", strings.Repeat("v", 43)}.JSON(),
		`{"email":"a@b","email_verified":[],"a":{"b":[1]},"iat":1e99}`, "https://A:443/"} {
		f.Add(text)
	}
	x := start(f, "", Options{GroupsClaim: "a.b"})
	f.Fuzz(func(t *testing.T, text string) {
		_, asProof := x.Exchange(t.Context(), oidctest.ClientSecret, text)
		_, asLogout := x.VerifyLogout(t.Context(), text)
		var all claimSet
		_ = json.Unmarshal([]byte(text), &all)
		p := x.personOf(all)
		hasUnverifiedAddress := p.Address+p.Domain != "" && !all.isTrue("email_verified")
		if asProof == nil || asLogout == nil || p.IssuedAt < 0 || hasUnverifiedAddress {
			t.Errorf("%v, %v, %+v", asProof, asLogout, p)
		}
		if page, err := ParseOrigin(text); err == nil && strings.Count(page, "/") != 2 {
			t.Errorf("%q is no origin", page)
		}
		if secret, _ := ParseSecret(strings.NewReader(text)); strings.ContainsAny(secret, "\x00\r\n") {
			t.Errorf("%q is no secret", secret)
		}
	})
}

// The secret file may have a byte order mark, CRLF or UTF-16.
func TestSecretFileEncodings(t *testing.T) {
	encodingtest.Check(t, "a~b\n", func(file string) (string, error) { return ParseSecret(strings.NewReader(file)) })
}
