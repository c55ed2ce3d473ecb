package webpush

import (
	"fmt"
	"net/url"
	"testing"
	"time"

	"parley/internal/testing/pushtest"
)

const service = "https://push.example.net"

// The mock's check accepts the example of RFC 8292, section 2.4, and nothing that differs from it.
func TestMockChecksTokens(t *testing.T) {
	const (
		key = "BA1Hxzyi1RUM1b5wjxsn7nGxAszw2u61m164i3MrAIxHF6YK5h4SDYic-dRuU_RCPCfA5aq9ojSwk5Y2EmClBPs"
		jwt = "eyJ0eXAiOiJKV1QiLCJhbGciOiJFUzI1NiJ9.eyJhdWQiOiJodHRwczovL3B1c2guZXhhbXBsZS5uZXQiLCJleHAiOjE0NTM1MjM3NjgsInN1YiI6Im1haWx0bzpwdXNoQGV4YW1wbGUuY29tIn0." +
			"i3CYb7t4xfxCDquptFOepC9GAu_HLGkMlMuCGSK2rpiUfnK9ojFwDXb1JrErtmysazNjjvW2L9OkSSHzvoD1oA"
	)
	expiry := time.Unix(1453523768, 0)
	for i, c := range []struct {
		claimed, subscribed, origin string
		left                        time.Duration
	}{
		{key, key, service, time.Hour},
		{key, key, service, 0},
		{key, key, service, 25 * time.Hour},
		{key, key, "https://other.example.net", time.Hour},
		{key, clusterKey.Public, service, time.Hour},
		{clusterKey.Public, clusterKey.Public, service, time.Hour},
	} {
		if _, err := pushtest.CheckToken(
			"vapid t="+jwt+", k="+c.claimed, c.subscribed, c.origin, expiry.Add(-c.left),
		); (err == nil) != (i == 0) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

// A token is reused for hours, and renewed long before it expires, or when the clock is set back.
func TestTokenIsReused(t *testing.T) {
	var cache tokenCache
	at := func(d time.Duration) string {
		authorization := must(cache.authorization(clusterKey, service, fallbackSubject, noon.Add(d)))
		for _, skew := range []time.Duration{-5 * time.Hour, 5 * time.Hour} {
			if _, err := pushtest.CheckToken(authorization, clusterKey.Public, service, noon.Add(d+skew)); err != nil {
				t.Errorf("after %v, with a clock that is %v off: %v", d, skew, err)
			}
		}
		return authorization
	}
	first := at(0)
	if at(tokenReusePeriod-time.Second) != first || at(tokenReusePeriod) == first || at(-24*time.Hour) == first {
		t.Error("the token was not renewed at the right time")
	}
	other := NewKey()
	if _, err := pushtest.CheckToken(
		must(cache.authorization(other, service, fallbackSubject, noon)), other.Public, service, noon,
	); err != nil {
		t.Errorf("with another key: %v", err)
	}
}

// The cache does not grow with the number of pages that members name.
func TestTokenCacheIsBounded(t *testing.T) {
	cache := tokenCache{tokens: map[tokenKey]cachedToken{}}
	for i := range maxTokens {
		cache.tokens[tokenKey{subject: fmt.Sprint(i)}] = cachedToken{}
	}
	must(cache.authorization(clusterKey, service, fallbackSubject, noon))
	if len(cache.tokens) != maxTokens {
		t.Errorf("the cache has %d tokens", len(cache.tokens))
	}
}

// The audience is an origin. The subject names the page only if it has a public name.
func TestClaims(t *testing.T) {
	for endpoint, want := range map[string]string{
		"https://Push.Example.net:443/a?b": service, service + ":8443/a": service + ":8443",
		service + ":80": service + ":80", "http://127.0.0.1:80/a": "http://127.0.0.1",
	} {
		if got := audience(must(url.Parse(endpoint))); got != want {
			t.Errorf("the audience of %s is %s, want %s", endpoint, got, want)
		}
	}
	if got := subject("https://Chat.Example.org.:8443"); got != "https://chat.example.org" {
		t.Errorf("the subject is %s", got)
	}
	for _, page := range []string{"", "%", "http://localhost:8080", "http://a.localhost", "https://127.0.0.1",
		"https://11.0.0.1", "https://0x7f.0x1", "https://[::1]",
		"https://nas", "https://nas.local", "https://chat.home.arpa", "https://chat.internal",
		"https://chat.example.test", "https://a..org"} {
		if got := subject(page); got != fallbackSubject {
			t.Errorf("the subject for %s is %s", page, got)
		}
	}
}
