// Package passkeytest emulates a browser with one passkey, for tests. It implements the WebAuthn specification
// independently of the library that the servers use.
package passkeytest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"slices"
)

// The flags of authenticator data.
const (
	Present  = 0x01
	Verified = 0x04
	BackedUp = 0x18
	attested = 0x40
)

// Browser responds to WebAuthn challenges. A test may change its fields between calls.
type Browser struct {
	Origin, Host string
	Flags        byte
	Counter      uint32
	ID           []byte
	Key          *ecdsa.PrivateKey
	IsUnsorted   bool // the keys of the attestation object are not in canonical order
}

// New generates a passkey for a website.
func New(origin, host string) *Browser {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // never fails
	return &Browser{Origin: origin, Host: host, Flags: Present | Verified, ID: []byte(rand.Text()), Key: key}
}

type object = map[string]any

var encode = base64.RawURLEncoding.EncodeToString

// Create returns the result of navigator.credentials.create.
func (b *Browser) Create(challenge []byte) []byte {
	point, _ := b.Key.PublicKey.Bytes()
	// The public key in COSE format: ES256, x and y.
	key := slices.Concat([]byte("\xa5\x01\x02\x03\x26\x20\x01\x21\x58\x20"), point[1:33],
		[]byte("\x22\x58\x20"), point[33:])
	data := slices.Concat(b.authenticatorData(attested), make([]byte, 16), []byte{0, byte(len(b.ID))}, b.ID, key)
	head := "\xa3\x63fmt\x64none\x67attStmt\xa0"
	if b.IsUnsorted {
		head = "\xa3\x67attStmt\xa0\x63fmt\x64none"
	}
	cbor := slices.Concat([]byte(head+"\x68authData\x58"), []byte{byte(len(data))}, data)
	return b.credentialJSON(object{"clientDataJSON": encode(b.clientData("create", challenge)),
		"attestationObject": encode(cbor)})
}

// Get returns the result of navigator.credentials.get.
func (b *Browser) Get(challenge []byte) []byte {
	client := b.clientData("get", challenge)
	sum := sha256.Sum256(client)
	sum = sha256.Sum256(append(b.authenticatorData(0), sum[:]...))
	signature, _ := ecdsa.SignASN1(rand.Reader, b.Key, sum[:])
	return b.credentialJSON(object{"clientDataJSON": encode(client), "authenticatorData": encode(b.authenticatorData(0)),
		"signature": encode(signature)})
}

func (b *Browser) authenticatorData(flags byte) []byte {
	host := sha256.Sum256([]byte(b.Host))
	return binary.BigEndian.AppendUint32(append(host[:], b.Flags|flags), b.Counter)
}

func (b *Browser) clientData(ceremony string, challenge []byte) []byte {
	text, _ := json.Marshal(object{"type": "webauthn." + ceremony, "challenge": encode(challenge), "origin": b.Origin})
	return text
}

func (b *Browser) credentialJSON(response object) []byte {
	text, _ := json.Marshal(object{"id": encode(b.ID), "rawId": encode(b.ID), "type": "public-key",
		"response": response})
	return text
}
