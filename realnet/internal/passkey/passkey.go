// Package passkey issues WebAuthn challenges and verifies browsers' responses. It is stateless: challenges are signed,
// so any server can issue one and any leader can verify it. Each challenge contains a log position, which package chat
// uses to make the challenge single-use.
package passkey

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/go-webauthn/webauthn/protocol"
	"github.com/go-webauthn/webauthn/protocol/webauthncose"

	"parley/core/chat"
)

const challengeLifetime = 10 * time.Minute

// ErrExpired means that the response to a challenge arrived too late.
var ErrExpired = errors.New("the challenge has expired, or the servers' clocks differ")

// RelyingParty represents a cluster as a WebAuthn relying party.
type RelyingParty struct {
	Secret []byte // shared by all servers of the cluster
	// Cluster is the cluster ID. A restored cluster reuses log positions, but has a different ID.
	Cluster []byte
}

// challengeHeader is the fixed-size part of a challenge. A challenge consists of a signature, this header and the host.
type challengeHeader struct {
	Position uint64
	Issued   int64 // Unix seconds
	Random   [16]byte
}

// Challenge returns a new signed challenge for a web app at origin whose relying party ID is host.
func (p RelyingParty) Challenge(origin, host string, position uint64, now time.Time) ([]byte, error) {
	u, err := url.Parse(origin)
	switch {
	case net.ParseIP(strings.Trim(host, "[]")) != nil:
		return nil, errors.New("passkeys do not work at an IP address: open the web app by its host name, or as localhost")
	case err != nil || host == "" || len(host) > 253 || !strings.HasSuffix("."+u.Hostname(), "."+host):
		return nil, fmt.Errorf("a page at %.80q cannot use the passkeys of %.80q", origin, host)
	}
	h := challengeHeader{Position: position, Issued: now.Unix()}
	rand.Read(h.Random[:])                             // never fails
	body, _ := binary.Append(nil, binary.BigEndian, h) // can't fail for a fixed-size struct
	body = append(body, host...)
	return append(p.sign(origin, body), body...), nil
}

func (p RelyingParty) sign(origin string, body []byte) []byte {
	mac := hmac.New(sha256.New, p.Secret)
	fmt.Fprintf(mac, "parley passkey challenge %x %q %x", p.Cluster, origin, body)
	return mac.Sum(nil)
}

// verifyChallenge checks that this cluster issued the challenge in c for the same origin, and that it hasn't expired.
// It returns the log position and host that the challenge contains.
func (p RelyingParty) verifyChallenge(c *protocol.CollectedClientData, now time.Time) (position uint64, host string, _ error) {
	b, err := base64.RawURLEncoding.DecodeString(c.Challenge)
	if err != nil || len(b) < sha256.Size || !hmac.Equal(b[:sha256.Size], p.sign(c.Origin, b[sha256.Size:])) {
		return 0, "", fmt.Errorf("this cluster has not issued the challenge to a page at %.80q", c.Origin)
	}
	var h challengeHeader
	n, err := binary.Decode(b[sha256.Size:], binary.BigEndian, &h)
	if err != nil || now.Sub(time.Unix(h.Issued, 0)).Abs() > challengeLifetime {
		return 0, "", ErrExpired
	}
	return h.Position, string(b[sha256.Size+n:]), nil
}

var algorithms = []protocol.CredentialParameter{
	{Type: protocol.PublicKeyCredentialType, Algorithm: webauthncose.AlgES256},
	{Type: protocol.PublicKeyCredentialType, Algorithm: webauthncose.AlgEdDSA},
	{Type: protocol.PublicKeyCredentialType, Algorithm: webauthncose.AlgRS256},
}

// These requirements apply to both registration and sign-in. A passkey replaces the password, so the authenticator must
// have verified the user.
const (
	allowFrames    = false
	verifyUser     = true
	verifyPresence = true
)

// anyKeyOrder accepts authenticators that don't sort the keys of their CBOR maps.
var anyKeyOrder = protocol.WithResponsePolicy(protocol.ResponsePolicy{AllowNonCanonicalKeyOrder: true})

// Register verifies a new passkey, given the result of navigator.credentials.create. It sets Factor.Passkey, Counter
// and Challenge in the returned proof.
func (p RelyingParty) Register(answer []byte, now time.Time) (proof chat.Proof, _ error) {
	a, err := protocol.ParseCredentialCreationResponseBytes(answer, anyKeyOrder)
	if err != nil {
		return proof, withDetails(err)
	}
	c := &a.Response.CollectedClientData
	object := &a.Response.AttestationObject
	position, host, err := p.verifyChallenge(c, now)
	if err != nil {
		return proof, err
	}
	// All authenticator models are accepted, so the attestation statement is discarded without being parsed.
	object.Format = string(protocol.AttestationFormatNone)
	object.AttStatement = nil
	ctx := context.Background() // without an attestation, there is no certificate to look up
	if _, err := a.Verify(ctx, c.Challenge, host, []string{c.Origin}, nil, nil, protocol.TopOriginExplicitVerificationMode,
		allowFrames, verifyUser, verifyPresence, nil, algorithms, protocol.AttestationPolicy{},
		protocol.SignaturePolicy{}); err != nil {
		return proof, withDetails(err)
	}
	key := object.AuthData.AttData.CredentialPublicKey
	if _, err := webauthncose.ParsePublicKey(key); err != nil { // an unusable key would lock the user out
		return proof, withDetails(err)
	}
	proof.Factor.Passkey = chat.Passkey{Credential: string(a.RawID), Key: string(key), Host: host}
	proof.Counter = uint64(object.AuthData.Counter)
	proof.Challenge = position
	return proof, nil
}

// Credential returns the unverified ID of the passkey that a sign-in response names, or "" if it names none.
func Credential(answer []byte) string {
	var a struct{ RawID protocol.URLEncodedBase64 }
	_ = json.Unmarshal(answer, &a) // Verify reports malformed responses
	return string(a.RawID)
}

// Verify checks a passkey assertion, given the result of navigator.credentials.get. It sets Counter and Challenge in
// the returned proof. It doesn't compare the backup flags with their earlier values, because password managers change
// them.
func (p RelyingParty) Verify(answer []byte, key chat.Passkey, now time.Time) (proof chat.Proof, _ error) {
	a, err := protocol.ParseCredentialRequestResponseBytes(answer, anyKeyOrder)
	if err != nil {
		return proof, withDetails(err)
	}
	c := &a.Response.CollectedClientData
	position, host, err := p.verifyChallenge(c, now)
	switch {
	case err != nil:
		return proof, err
	case string(a.RawID) != key.Credential:
		return proof, errors.New("no account has this passkey")
	case host != key.Host:
		return proof, fmt.Errorf("the passkey is for %q, and was used at %q", key.Host, host)
	}
	if err := a.Verify(c.Challenge, host, "", []string{c.Origin}, nil, nil, protocol.TopOriginExplicitVerificationMode,
		allowFrames, verifyUser, verifyPresence, []byte(key.Key), protocol.SignaturePolicy{}); err != nil {
		return proof, withDetails(err)
	}
	return chat.Proof{Counter: uint64(a.Response.AuthenticatorData.Counter), Challenge: position}, nil
}

// withDetails adds the cause, which the WebAuthn library stores separately, to an error's text. The text is truncated
// because unauthenticated clients control parts of it.
func withDetails(err error) error {
	if e, ok := errors.AsType[*protocol.Error](err); ok && e.DevInfo != "" {
		return fmt.Errorf("%.100s: %.100s", e.Details, e.DevInfo)
	}
	return fmt.Errorf("%.200v", err)
}
