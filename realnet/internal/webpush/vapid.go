package webpush

import (
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/url"
	"strings"
	"sync"
	"time"

	"parley/core/chat"
)

const (
	// A token may hold for 24 hours. Half of that, renewed at half its life, also works with a clock that is hours off.
	tokenLife  = 12 * time.Hour
	tokenReuse = 6 * time.Hour
	// maxTokens bounds the cache, because members choose their endpoint's host and their page.
	maxTokens = 1024

	// noContact is the subject for a page without a public name. Apple refuses a token that names localhost or a
	// reserved top-level domain, and one without a subject.
	noContact = "mailto:parley@example.com"
)

var base64url = base64.RawURLEncoding

// NewKey draws a key by which push services know a cluster.
func NewKey() chat.PushKey {
	key := must(ecdh.P256().GenerateKey(rand.Reader))
	return chat.PushKey{Private: base64url.EncodeToString(key.Bytes()),
		Public: base64url.EncodeToString(key.PublicKey().Bytes())}
}

// tokenCache reuses tokens, because Apple asks for at most one new token an hour.
type tokenCache struct {
	mu     sync.Mutex
	tokens map[tokenKey]token
}

type tokenKey struct {
	key               chat.PushKey
	audience, subject string
}

type token struct {
	authorization string
	// signed is wall time, as the expiry is: the monotonic clock stands still while a machine sleeps.
	signed time.Time
}

// authorization returns the value of the header Authorization (RFC 8292, section 3).
func (c *tokenCache) authorization(key chat.PushKey, audience, subject string, now time.Time) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	k := tokenKey{key, audience, subject}
	old, known := c.tokens[k]
	if age := now.Sub(old.signed); known && age > -time.Minute && age < tokenReuse {
		return old.authorization, nil
	}
	jwt, err := sign(k, now.Add(tokenLife))
	if err != nil {
		return "", err
	}
	if c.tokens == nil {
		c.tokens = map[tokenKey]token{}
	}
	if !known && len(c.tokens) == maxTokens {
		for other := range c.tokens {
			delete(c.tokens, other)
			break
		}
	}
	c.tokens[k] = token{"vapid t=" + jwt + ", k=" + key.Public, now.Round(0)}
	return c.tokens[k].authorization, nil
}

// sign returns a JSON Web Token with ES256.
func sign(k tokenKey, expiry time.Time) (string, error) {
	raw, _ := base64url.DecodeString(k.key.Private) // the next line refuses what is left of a bad text
	private, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), raw)
	if err != nil {
		return "", errors.New("the cluster's key for Web Push is not valid")
	}
	claims := must(json.Marshal(map[string]any{"aud": k.audience, "exp": expiry.Unix(), "sub": k.subject}))
	signed := base64url.EncodeToString([]byte(`{"typ":"JWT","alg":"ES256"}`)) + "." + base64url.EncodeToString(claims)
	digest := sha256.Sum256([]byte(signed))
	r, s, err := ecdsa.Sign(rand.Reader, private, digest[:])
	if err != nil {
		return "", err
	}
	signature := make([]byte, 64)
	r.FillBytes(signature[:32])
	s.FillBytes(signature[32:])
	return signed + "." + base64url.EncodeToString(signature), nil
}

// audience is the endpoint's origin, written as RFC 6454 does: in lower case, and without the scheme's own port.
func audience(endpoint *url.URL) string {
	port := ":443"
	if endpoint.Scheme == "http" {
		port = ":80"
	}
	return endpoint.Scheme + "://" + strings.TrimSuffix(strings.ToLower(endpoint.Host), port)
}

// subject tells a service whom to contact about the sender.
func subject(page string) string {
	if u, err := url.Parse(page); err == nil && isPublicName(u.Hostname()) {
		return "https://" + strings.ToLower(strings.TrimSuffix(u.Hostname(), "."))
	}
	return noContact
}
