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
	// A VAPID token may be valid for at most 24 hours. Using half of that, and renewing the token halfway through its
	// lifetime, tolerates a clock that is several hours off.
	tokenLifetime    = 12 * time.Hour
	tokenReusePeriod = 6 * time.Hour
	// maxTokens bounds the cache, because users control the endpoint host and web app origin in its keys.
	maxTokens = 1024

	// fallbackSubject is the token's subject if the web app has no public name. Apple rejects a token that has no
	// subject, or whose subject is localhost or a reserved top-level domain.
	fallbackSubject = "mailto:parley@example.com"
)

var base64url = base64.RawURLEncoding

// NewKey generates the VAPID key pair that identifies a cluster to push services.
func NewKey() chat.PushKey {
	key := must(ecdh.P256().GenerateKey(rand.Reader))
	return chat.PushKey{Private: base64url.EncodeToString(key.Bytes()),
		Public: base64url.EncodeToString(key.PublicKey().Bytes())}
}

// tokenCache caches signed VAPID tokens, because Apple asks senders to create at most one token per hour.
type tokenCache struct {
	mu     sync.Mutex
	tokens map[tokenKey]cachedToken
}

type tokenKey struct {
	key               chat.PushKey
	audience, subject string
}

type cachedToken struct {
	authorization string
	// signedAt is a wall-clock time, like the token's expiry, because the monotonic clock stops while a machine is
	// suspended.
	signedAt time.Time
}

// authorization returns the value of the Authorization header (RFC 8292, section 3), signing a new token if necessary.
func (c *tokenCache) authorization(key chat.PushKey, audience, subject string, now time.Time) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	k := tokenKey{key, audience, subject}
	old, known := c.tokens[k]
	if age := now.Sub(old.signedAt); known && age > -time.Minute && age < tokenReusePeriod {
		return old.authorization, nil
	}
	jwt, err := sign(k, now.Add(tokenLifetime))
	if err != nil {
		return "", err
	}
	if c.tokens == nil {
		c.tokens = map[tokenKey]cachedToken{}
	}
	if !known && len(c.tokens) == maxTokens {
		for other := range c.tokens {
			delete(c.tokens, other)
			break
		}
	}
	c.tokens[k] = cachedToken{"vapid t=" + jwt + ", k=" + key.Public, now.Round(0)}
	return c.tokens[k].authorization, nil
}

// sign returns a JSON Web Token signed with ES256.
func sign(k tokenKey, expiry time.Time) (string, error) {
	raw, _ := base64url.DecodeString(k.key.Private) // the next call rejects a partly decoded key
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

// audience returns the endpoint's origin, serialised as in RFC 6454: in lower case and without the default port.
func audience(endpoint *url.URL) string {
	port := ":443"
	if endpoint.Scheme == "http" {
		port = ":80"
	}
	return endpoint.Scheme + "://" + strings.TrimSuffix(strings.ToLower(endpoint.Host), port)
}

// subject returns the token's "sub" claim, which is the contact address that push services have for the sender.
func subject(page string) string {
	if u, err := url.Parse(page); err == nil && isPublicName(u.Hostname()) {
		return "https://" + strings.ToLower(strings.TrimSuffix(u.Hostname(), "."))
	}
	return fallbackSubject
}
