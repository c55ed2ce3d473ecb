package released

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/auth/openid"
	"parley/internal/auth/totp"
	"parley/internal/testing/oidctest"
	"parley/internal/testing/passkeytest"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

// The functions of this file sign in with what releases have stored since 0.4.

// storedBrowser demands that cleo's cookie is still good, and that her account has its choices.
func storedBrowser(t *testing.T, page, dir string) {
	choices := askWithStoredCookie(t, page, dir, "cleo", "listChoices")
	sameObjects(t, choices, `{"choices":`+textOf(t, dir, "expected", "choices.json")+`}`)
}

// askWithStoredCookie returns the reply to a query of somebody's browser.
func askWithStoredCookie(t *testing.T, page, dir, name, query string) string {
	kept := objectsOf(t, textOf(t, dir, "browser-"+name+".json"))[0]
	v := newVisitor(t, page)
	v.header.Set("Cookie", kept["cookie"].(string))
	return v.ask(kept["device"], query)
}

// storedCodes signs hal in with his app and with a recovery code, and finds what his ended session has left.
// The app's codes up to lastUsed are spent.
func storedCodes(t *testing.T, dir string, who func(home string) person, lastUsed time.Time) {
	contains(t, who("home-hal").parley("outbox"), "left unsent")
	login := func(home, want string, flags ...string) {
		t.Helper()
		args := append([]string{"login", "hal", "--json", "--password-file", filepath.Join(dir, "pw")}, flags...)
		sameObjects(t, who(home).try(args...).Stdout, want)
	}
	recovery := linesOf(t, dir, "recovery-hal.txt")
	login("hal-password", `{"code":"E_CODE_NEEDED"}`)
	login("hal-spent", `{"code":"E_BAD_CODE"}`, "--code", recovery[0])
	login("hal-recovery", `{"name":"hal"}`, "--code", recovery[1])

	if time.Now().Before(lastUsed) {
		t.Logf("hal's app is not tried: its codes up to %v count as used", lastUsed)
		return
	}
	login("hal-app", `{"name":"hal"}`, "--code", totp.Code(lineOf(t, dir, "seed-hal.txt"), time.Now()))
}

// storedPasskey signs kim in with her passkey, and with her rescue link.
func storedPasskey(t *testing.T, page, dir string) {
	decode := func(text string) []byte {
		b, err := base64.RawURLEncoding.DecodeString(text)
		check(t, err)
		return b
	}
	var kept struct {
		ID  string
		Key struct{ D string }
	}
	check(t, json.Unmarshal([]byte(textOf(t, dir, "passkey-kim.json")), &kept))
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), decode(kept.Key.D))
	check(t, err)
	browser := passkeytest.New(page, "localhost")
	browser.ID = decode(kept.ID)
	browser.Key = key

	var asked struct{ Challenge []byte }
	v := newVisitor(t, page)
	check(t, json.Unmarshal([]byte(v.request(200, "POST", v.page+"/api/challenge", `{}`)), &asked))
	v.signsIn("kim", fmt.Sprintf(`{"signIn":{},"way":"WAY_PASSKEY","proof":%q}`, browser.Get(asked.Challenge)))

	_, code, _ := strings.Cut(lineOf(t, dir, "rescue-kim.txt"), "#kim.")
	code = base64.StdEncoding.EncodeToString(decode(code))
	newVisitor(t, page).signsIn("kim", fmt.Sprintf(`{"signIn":{"name":"kim","code":%q},"way":"WAY_RESCUE"}`, code))
}

// storedCompanyAccounts opens sam's linked account, and claims the imported p07 by its address.
func storedCompanyAccounts(t *testing.T, s *servers) {
	before := s.accounts()
	for _, name := range []string{"sam", "p07"} {
		v := newVisitor(t, s.page)
		v.signsIn(name, s.company.signInCall(v, name))
	}
	if after := s.accounts(); after != before {
		t.Errorf("there were %d accounts, and after two company sign-ins there are %d", before, after)
	}
}

// storedProvider stands in for the provider that a release's servers know.
type storedProvider struct {
	*oidctest.Provider
	clientSecret string

	renews    bool        // the stored refresh tokens are NAME.SESSION, as they are since 0.5
	renewed   sync.Map    // those of them that it has accepted
	slowToUma atomic.Bool // it puts off her renewals, as it did when the data was stored
}

// startStoredProvider runs a provider at the address that the servers in dir know, and demands their client secret.
func (r release) startStoredProvider(t *testing.T, dir string) *storedProvider {
	listener, err := net.Listen("tcp", r.address(12))
	check(t, err)
	p := &storedProvider{Provider: oidctest.Start(), clientSecret: lineOf(t, dir, "client-secret.txt")}
	p.renews = r.Level >= chat.Level9
	t.Cleanup(p.Close)
	p.Issuer = "http://" + r.address(12)
	p.Add("sam", nil)
	p.Add("uma", nil)
	p.Add("vic", oidctest.Claims{"email": "vic@example.org"})
	server := http.Server{Handler: p}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return p
}

func (p *storedProvider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	token := r.FormValue("refresh_token")
	if token != "" && !p.renews { // a refusal would end that person's sign-in
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	if _, secret, _ := r.BasicAuth(); cmp.Or(secret, r.FormValue("client_secret")) != p.clientSecret {
		p.ServeDefault(w, r)
		return
	}
	r.SetBasicAuth(oidctest.ClientID, oidctest.ClientSecret)
	if name, session, isStored := strings.Cut(token, "."); isStored {
		if name == "uma" && p.slowToUma.Load() {
			oidctest.Refuse(http.StatusTooManyRequests, "slow_down", "")(w, r)
			return
		}
		p.Adopt(token, name, session)
		p.renewed.Store(token, true)
	}
	p.ServeDefault(w, r)
}

// awaitEndOfDoubts waits until the provider has renewed the sign-ins that were stored as in doubt.
func (s *servers) awaitEndOfDoubts(version binaries) {
	if s.storedLevel < chat.Level9 {
		return
	}
	realnettest.Until(s.t, "the end of all doubts", func() bool {
		return !strings.Contains(version.operate(s.t, "user", "list", "--json", "--data", s.Dirs[0]), `"in_doubt":true`)
	})
}

// signInCall has v go to the provider as a person, and returns the call with which it then signs in.
func (p *storedProvider) signInCall(v *visitor, name string) string {
	var claims oidctest.Claims
	if name == "yan" { // his account was admitted by this domain
		claims = oidctest.Claims{"email": "yan@example.net"}
	}
	p.Add(name, claims)
	proof := openid.NewProof()
	begin := fmt.Sprintf(`{"state":%q,"challenge":%[1]q}`, proof.Challenge())
	address := objectsOf(v.t, v.request(200, "POST", v.page+"/api/provider", begin))[0]["address"].(string)
	proof.Code = p.Code(address, name)
	return fmt.Sprintf(`{"signIn":{},"way":"WAY_PROVIDER","proof":%q}`, proof.JSON())
}

// signsIn demands that a call opens the named account.
func (v *visitor) signsIn(name, call string) {
	v.t.Helper()
	session := objectsOf(v.t, v.request(200, "POST", v.page+"/api/session", call))[0]
	sameObjects(v.t, v.ask(session["device"], "whoami"), fmt.Sprintf(`{"identity":{"name":%q}}`, name))
}

// proofFrom signs in at the provider that the server in dir uses.
func proofFrom(t *testing.T, provider *oidctest.Provider, dir, name string) string {
	proof := openid.NewProof()
	reply, err := operator.QuerySSO(t.Context(), dir, &wire.ProviderRequest{Challenge: proof.Challenge()})
	check(t, err)
	proof.Code = provider.Code(reply.GetAddress(), name)
	return proof.JSON()
}
