package pushtest

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"
)

const maxBody = 4096

var base64url = base64.RawURLEncoding.Strict()

// Push is a valid request that the service has received. For a relay device, only Header, Subject and Status are set.
type Push struct {
	Header  http.Header
	Subject string // the VAPID token's subject
	Status  int    // the HTTP status of the service's response
	Payload string // decrypted

	Title, Body, Navigate, Tag string
	Timestamp                  int64
	Badge                      int // -1 if there is none
	Data                       struct{ Account, Conversation, Seq, Root uint64 }
}

func (d *Device) read(r *http.Request, body []byte) (push Push, err error) {
	push.Header = r.Header
	if err := checkHeaders(r, len(body)); err != nil {
		return push, err
	}
	if push.Subject, err = CheckToken(
		r.Header.Get("Authorization"), d.serverKey, d.service.Origin, time.Now(),
	); err != nil || d.relay != nil {
		return push, err
	}
	plain, err := Decrypt(body, d.private, []byte(d.Auth))
	if err != nil {
		return push, err
	}
	err = push.parse(plain)
	return push, err
}

// checkHeaders validates a request's method, size and headers against RFC 8030, section 5.
func checkHeaders(r *http.Request, size int) error {
	ttl, ttlErr := strconv.ParseUint(r.Header.Get("TTL"), 10, 31)
	topic, topicErr := base64url.DecodeString(r.Header.Get("Topic"))
	switch {
	case r.Method != http.MethodPost:
		return fmt.Errorf("the method is %s", r.Method)
	case size > maxBody:
		return fmt.Errorf("the body has more than %d bytes", maxBody)
	case r.Header.Get("Content-Encoding") != "aes128gcm":
		return fmt.Errorf("the content encoding is %q", r.Header.Get("Content-Encoding"))
	case ttlErr != nil || ttl == 0: // Microsoft rejects a TTL of 0
		return fmt.Errorf("the TTL is %q", r.Header.Get("TTL"))
	case topicErr != nil || len(topic) > 24: // Apple decodes the topic
		return fmt.Errorf("the topic %q is not base64url of at most 32 characters", r.Header.Get("Topic"))
	case !slices.Contains([]string{"", "very-low", "low", "normal", "high"}, r.Header.Get("Urgency")):
		return fmt.Errorf("the urgency is %q", r.Header.Get("Urgency"))
	}
	return nil
}

var (
	vapidPattern          = regexp.MustCompile(`^vapid t=(([\w-]+)\.([\w-]+))\.([\w-]{86}), ?k=([\w-]+)$`)
	contactPattern        = regexp.MustCompile(`^(https://|mailto:[^@]+@)[a-z0-9.-]+\.[a-z][a-z0-9-]+$`)
	reservedDomainPattern = regexp.MustCompile(`\.(localhost|local|invalid|test)$`) // Apple rejects these domains
)

// CheckToken verifies an Authorization header according to RFC 8292, and returns the token's subject.
func CheckToken(authorization, serverKey, origin string, now time.Time) (string, error) {
	m := vapidPattern.FindStringSubmatch(authorization)
	if m == nil {
		return "", fmt.Errorf("the authorization is %q", authorization)
	}
	if m[5] != serverKey {
		return "", fmt.Errorf("the device has subscribed for the key %s, not %s", serverKey, m[5])
	}
	decode := func(s string) []byte {
		b, _ := base64url.DecodeString(s) // a partial result fails a later check
		return b
	}
	key, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), decode(serverKey))
	if err != nil {
		return "", fmt.Errorf("read the server's key: %w", err)
	}
	digest := sha256.Sum256([]byte(m[1]))
	signature := decode(m[4])
	if len(signature) != 64 ||
		!ecdsa.Verify(key, digest[:], new(big.Int).SetBytes(signature[:32]), new(big.Int).SetBytes(signature[32:])) {
		return "", errors.New("the token's signature is wrong")
	}
	var token struct {
		Alg, Aud, Sub string
		Exp           int64
	}
	if err := errors.Join(json.Unmarshal(decode(m[2]), &token), json.Unmarshal(decode(m[3]), &token)); err != nil {
		return "", fmt.Errorf("read the token: %w", err)
	}
	switch left := time.Unix(token.Exp, 0).Sub(now); {
	case token.Alg != "ES256":
		return "", fmt.Errorf("the token's algorithm is %q", token.Alg)
	case token.Aud != origin:
		return "", fmt.Errorf("the token is for %q, not %q", token.Aud, origin)
	case left <= 0 || left > 24*time.Hour:
		return "", fmt.Errorf("the token expires in %v", left)
	case !contactPattern.MatchString(token.Sub) || reservedDomainPattern.MatchString(token.Sub):
		return "", fmt.Errorf("the token's subject is %q", token.Sub)
	}
	return token.Sub, nil
}

// Decrypt decrypts a request body as a browser does (RFC 8291).
func Decrypt(body []byte, private *ecdh.PrivateKey, auth []byte) ([]byte, error) {
	if len(body) < 86 || body[20] != 65 {
		return nil, errors.New("the body has no header with a key")
	}
	salt := body[:16]
	recordSize := binary.BigEndian.Uint32(body[16:])
	senderKey := body[21:86]
	record := body[86:]
	if uint32(len(record)) >= recordSize {
		return nil, fmt.Errorf("the record size %d is not greater than the record's %d bytes", recordSize, len(record))
	}
	sender, err := ecdh.P256().NewPublicKey(senderKey)
	if err != nil {
		return nil, fmt.Errorf("read the sender's key: %w", err)
	}
	shared, err := private.ECDH(sender)
	if err != nil {
		return nil, err
	}
	mac := func(key []byte, text string) []byte {
		h := hmac.New(sha256.New, key)
		h.Write([]byte(text))
		return h.Sum(nil)
	}
	ikm := mac(mac(auth, string(shared)),
		"WebPush: info\x00"+string(private.PublicKey().Bytes())+string(senderKey)+"\x01")
	prk := mac(salt, string(ikm))
	block, _ := aes.NewCipher(mac(prk, "Content-Encoding: aes128gcm\x00\x01")[:16]) // the key size is always valid
	gcm, _ := cipher.NewGCM(block)
	padded, err := gcm.Open(nil, mac(prk, "Content-Encoding: nonce\x00\x01")[:12], record, nil)
	if err != nil {
		return nil, fmt.Errorf("decrypt the body: %w", err)
	}
	plain, ok := bytes.CutSuffix(bytes.TrimRight(padded, "\x00"), []byte{2})
	if !ok {
		return nil, errors.New("the record is not marked as the last")
	}
	return plain, nil
}

// parse decodes a declarative push message and checks that it meets Safari's requirements.
func (p *Push) parse(plain []byte) error {
	var message struct {
		WebPush      int  `json:"web_push"`
		Badge        *int `json:"app_badge"`
		Notification struct {
			Title, Body, Navigate, Tag string
			Timestamp                  int64
			Data                       struct{ Account, Conversation, Seq, Root uint64 }
		}
	}
	if err := json.Unmarshal(plain, &message); err != nil || !utf8.Valid(plain) {
		return fmt.Errorf("the payload %q is not JSON of a notification: %v", plain, err)
	}
	n := message.Notification
	if link, err := url.Parse(n.Navigate); err != nil || link.Host == "" || message.WebPush != 8030 || n.Title == "" {
		return fmt.Errorf("the payload %s needs web_push 8030, a title, and an absolute URL in navigate", plain)
	}
	p.Payload = string(plain)
	p.Title = n.Title
	p.Body = n.Body
	p.Navigate = n.Navigate
	p.Tag = n.Tag
	p.Timestamp = n.Timestamp
	p.Data = n.Data
	p.Badge = -1
	if message.Badge != nil {
		p.Badge = *message.Badge
	}
	return nil
}
