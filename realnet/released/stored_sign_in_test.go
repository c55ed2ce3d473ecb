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
	"testing"
	"time"

	"parley/internal/oidctest"
	"parley/internal/onetime"
	"parley/internal/openid"
	"parley/internal/passkeytest"
)

// The functions of this file sign in with what 0.4 has stored.

// storedBrowser demands that cleo's cookie is still good, and that her account has its choices.
func storedBrowser(t *testing.T, dir string) {
	kept := objectsOf(t, textOf(t, dir, "browser-cleo.json"))[0]
	v := newVisitor(t, pageOf04)
	v.header.Set("Cookie", kept["cookie"].(string))
	sameObjects(t, v.ask(kept["device"], "listChoices"), `{"choices":`+textOf(t, dir, "expected", "choices.json")+`}`)
}

// storedCodes signs hal in with his app and with a recovery code, and finds what his ended session has left.
func storedCodes(t *testing.T, dir string, who func(home string) person) {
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

	lastUsed := time.Date(2026, 12, 31, 19, 45, 0, 0, time.UTC)
	if time.Now().Before(lastUsed) {
		t.Logf("hal's app is not tried: its codes up to %v count as used", lastUsed)
		return
	}
	login("hal-app", `{"name":"hal"}`, "--code", onetime.Code(lineOf(t, dir, "seed-hal.txt"), time.Now()))
}

// storedPasskey signs kim in with her passkey, and with her rescue link.
func storedPasskey(t *testing.T, dir string) {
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
	browser := passkeytest.New(pageOf04, "localhost")
	browser.ID, browser.Key = decode(kept.ID), key

	var asked struct{ Challenge []byte }
	v := newVisitor(t, pageOf04)
	check(t, json.Unmarshal([]byte(v.request(200, "POST", v.page+"/api/challenge", `{}`)), &asked))
	v.signsIn("kim", fmt.Sprintf(`{"signIn":{},"way":"WAY_PASSKEY","proof":%q}`, browser.Get(asked.Challenge)))

	_, code, _ := strings.Cut(lineOf(t, dir, "rescue-kim.txt"), "#kim.")
	code = base64.StdEncoding.EncodeToString(decode(code))
	newVisitor(t, pageOf04).signsIn("kim", fmt.Sprintf(`{"signIn":{"name":"kim","code":%q},"way":"WAY_RESCUE"}`, code))
}

// storedCompanyAccounts opens sam's linked account, and claims the imported p07 by its address.
func storedCompanyAccounts(t *testing.T, s *servers) {
	before := s.accounts()
	for _, name := range []string{"sam", "p07"} {
		s.company.Add(name, nil)
		v, proof := newVisitor(t, pageOf04), openid.NewProof()
		begin := fmt.Sprintf(`{"state":%q,"challenge":%[1]q}`, proof.Challenge())
		address := objectsOf(t, v.request(200, "POST", v.page+"/api/provider", begin))[0]["address"].(string)
		proof.Code = s.company.Code(address, name)
		v.signsIn(name, fmt.Sprintf(`{"signIn":{},"way":"WAY_PROVIDER","proof":%q}`, proof.JSON()))
	}
	if after := s.accounts(); after != before {
		t.Errorf("there were %d accounts, and after two company sign-ins there are %d", before, after)
	}
}

// startStoredProvider runs a provider at the address that stored servers know, and demands their client secret.
func startStoredProvider(t *testing.T, address, clientSecret string) *oidctest.Provider {
	listener, err := net.Listen("tcp", address)
	check(t, err)
	p := oidctest.Start()
	t.Cleanup(p.Close)
	p.Issuer = "http://" + address
	server := http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("refresh_token") != "" { // p would refuse a stored one, and so end that person's sign-in
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		if _, secret, _ := r.BasicAuth(); cmp.Or(secret, r.FormValue("client_secret")) == clientSecret {
			r.SetBasicAuth(oidctest.ClientID, oidctest.ClientSecret)
		}
		p.Answer(w, r)
	})}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return p
}

// signsIn demands that a call opens the named account.
func (v *visitor) signsIn(name, call string) {
	v.t.Helper()
	session := objectsOf(v.t, v.request(200, "POST", v.page+"/api/session", call))[0]
	sameObjects(v.t, v.ask(session["device"], "whoami"), fmt.Sprintf(`{"identity":{"name":%q}}`, name))
}

// ask returns the reply to a query without arguments.
func (v *visitor) ask(device any, query string) string {
	frame := fmt.Sprintf(`{"calls":[{"id":1,%q:{}}]}`, query)
	v.socket(fmt.Sprint(v.page, "/api/socket?device=", device), []step{{frame, "replies"}})
	reply, err := json.Marshal(v.answers[len(v.answers)-1].objects[0]["replies"].([]any)[0])
	check(v.t, err)
	return string(reply)
}
