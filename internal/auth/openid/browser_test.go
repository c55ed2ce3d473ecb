package openid

import (
	"net/url"
	"strings"
	"testing"
)

// Google is told which accounts to offer, unless the person asks for another one.
func TestGoogleGetsTheDomainAsAHint(t *testing.T) {
	for _, row := range []struct {
		issuer, domains string
		fresh           bool
		want            string
	}{
		{googleIssuer, "example.com", false, "example.com"},
		{googleIssuer, "example.com", true, ""},
		{googleIssuer, "example.com example.org", false, "*"},
		{googleIssuer, "example.com gmail.com", false, ""},
		{googleIssuer, "", false, ""},
		{entraIssuer, "example.com", false, ""},
	} {
		f := start(t, row.issuer, Options{})
		f.behave(behavior{})
		f.Client.provider.Domains = strings.Fields(row.domains)
		address, err := f.AuthorizationURL(t.Context(), "state", "challenge", row.fresh)
		if u, _ := url.Parse(address); err != nil || u.Query().Get("hd") != row.want {
			t.Errorf("%+v: %s, %v", row, address, err)
		}
	}
}

// The page makes a link of the provider's address for signing out, so only a secure one counts.
func TestSignOutAddress(t *testing.T) {
	for offered, want := range map[any]string{
		"https://id.test/end?p=1": "https://id.test/end?client_id=parley&p=1",
		"http://id.test/end":      "", "javascript:void(0)": "", nil: "", 7: "",
	} {
		f := start(t, "", Options{})
		f.behave(behavior{Discovery: claims{"end_session_endpoint": offered}})
		if got := f.SignOutURL(t.Context()); got != want {
			t.Errorf("%v: got %q, want %q", offered, got, want)
		}
	}
}
