package web

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"parley/core/chat"
	"parley/internal/auth/openid"
	"parley/internal/auth/totp"
	"parley/internal/testing/oidctest"
	"parley/internal/testing/passkeytest"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

// The leader keeps a person's claims until the name is confirmed, for the holder of the verifier, and for one sign-in.
// A caller that does not ask to confirm gets the proposal.
func TestKeptClaimsWorkOnce(t *testing.T) {
	t.Parallel()
	c := start(t, Config{}, realnettest.Options{Size: 2}).Upgraded()
	provider := oidctest.Start()
	defer provider.Close()
	for server := range 2 {
		check(t, os.WriteFile(filepath.Join(c.Dir(server), openid.SecretFile), []byte(oidctest.ClientSecret), 0o600))
	}
	v := visit(t, c, 1-c.Leader())
	_, err := operator.Operate(t.Context(), c.Dir(0), chat.SetProvider{Provider: chat.Provider{
		Issuer: provider.Issuer, ClientID: oidctest.ClientID, Everybody: true, Options: `{"page":"` + v.url + `"}`}})
	check(t, err)
	proofOf := func(who string) openid.Proof {
		provider.Add(who, oidctest.Claims{"preferred_username": "zoë"})
		p := openid.NewProof()
		asked, err := operator.QuerySSO(t.Context(), c.Dir(0), &wire.ProviderRequest{Challenge: p.Challenge()})
		check(t, err)
		p.Code = provider.Code(asked.GetAddress(), who)
		return p
	}
	first := proofOf("first")
	second := proofOf("second")
	const (
		ask    = `,"confirm":true`
		answer = `,"confirm":true,"kept":true`
	)
	for i, row := range []struct {
		proof            openid.Proof
		more, name, want string
	}{
		{first, "", "", " zoe"},
		{first, answer, "zoe", "E_PROOF_SPENT "},
		{second, ask, "", "E_NAME_NEEDED zoe2"},
		{openid.Proof{Code: second.Code, Verifier: first.Verifier}, answer, "zed", "E_PROOF_SPENT "},
		{second, answer, "zoe", "E_NAME_NEEDED zoe2"},
		{second, answer, "zed", " zed"},
		{second, answer, "zed", "E_PROOF_SPENT "},
	} {
		proof := fmt.Sprintf(`{"code":%q,"verifier":%q%s}`, row.proof.Code, row.proof.Verifier, row.more)
		_, text := v.request("POST", "/api/session",
			fmt.Sprintf(`{"signIn":{"name":%q},"way":"WAY_PROVIDER","proof":%q}`, row.name, proof))
		var got struct {
			Code   string
			Result struct{ Label string }
		}
		check(t, json.Unmarshal([]byte(text), &got))
		if got.Code+" "+got.Result.Label != row.want {
			t.Errorf("step %d: got %+v, want %q", i, got, row.want)
		}
	}
	if n := provider.Requests(oidctest.TokenPath); n != 2 {
		t.Errorf("%d codes were exchanged, want 2", n)
	}
}

// When the page gets another name, status names who loses a passkey, and a sign-in says where it works.
func TestNewNameStrandsPasskeys(t *testing.T) {
	t.Parallel()
	site, err := New(Config{})
	check(t, err)
	gateways := make(chan *realnet.Gateway, 1)
	c := realnettest.Start(t, realnettest.Options{Size: 1, Web: func(ctx context.Context, g *realnet.Gateway) {
		gateways <- g
		site.Serve(ctx, g)
	}}).Upgraded()
	v := visit(t, c, 0)
	g := <-gateways
	browser := passkeytest.New("https://old.test", "old.test")
	challenge, err := g.PasskeyChallenge(t.Context(), new(realnet.GatewayConn), browser.Origin, browser.Host)
	check(t, err)
	key := totp.Enrolment{Passkey: browser.Create(challenge), Name: "phone", Recovery: totp.NewRecovery()}
	v.want(http.StatusOK, "POST", "/api/session",
		fmt.Sprintf(`{"signup":{"name":"ada"},"password":"right","way":"WAY_NEW_FACTOR","proof":%q}`, key.Proof("")))
	contains(t, v.want(http.StatusForbidden, "POST", "/api/session", `{"login":{"name":"ada"},"password":"right"}`),
		`"onlyPasskeysAt":["old.test"]`)
	for page, want := range map[string]string{
		"https://old.test:8443": "",
		"https://new.test":      "the passkeys of ada were created for old.test and don't work at new.test",
	} {
		g.Announce(page)
		if got := c.Status(0).GetStrandedPasskeys(); got != want {
			t.Errorf("at %s status says %q, want %q", page, got, want)
		}
	}
}
