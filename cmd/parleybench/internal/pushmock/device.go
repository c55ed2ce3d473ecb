package pushmock

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"errors"
)

// Device is a browser's push subscription.
type Device struct {
	Endpoint        string
	PublicKey, Auth []byte

	private *ecdh.PrivateKey
}

func newDevice() *Device {
	private, _ := ecdh.P256().GenerateKey(rand.Reader) // never fails
	return &Device{PublicKey: private.PublicKey().Bytes(), Auth: []byte(rand.Text()[:16]), private: private}
}

// decrypt decrypts a single-record message, as specified in RFC 8291, section 3.4.
func (d *Device) decrypt(body []byte) ([]byte, error) {
	const (
		saltEnd   = 16
		keyStart  = 21
		headerEnd = 86
	)
	if len(body) < headerEnd {
		return nil, errors.New("the body is shorter than its header")
	}
	sender, err := ecdh.P256().NewPublicKey(body[keyStart:headerEnd])
	if err != nil {
		return nil, err
	}
	shared, err := d.private.ECDH(sender)
	if err != nil {
		return nil, err
	}
	// With these lengths none of the following can fail.
	secret, _ := hkdf.Key(sha256.New, shared, d.Auth,
		"WebPush: info\x00"+string(d.PublicKey)+string(sender.Bytes()), 32)
	key, _ := hkdf.Key(sha256.New, secret, body[:saltEnd], "Content-Encoding: aes128gcm\x00", 16)
	nonce, _ := hkdf.Key(sha256.New, secret, body[:saltEnd], "Content-Encoding: nonce\x00", 12)
	block, _ := aes.NewCipher(key)
	gcm, _ := cipher.NewGCM(block)
	padded, err := gcm.Open(nil, nonce, body[headerEnd:], nil)
	return bytes.TrimRight(padded, "\x00\x02"), err
}
