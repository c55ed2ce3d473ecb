package webpush

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
)

const (
	recordSize = 4096
	// maxPayload is what remains of the 4,096 bytes that every service takes, after the header, the
	// delimiter and GCM's tag.
	maxPayload = recordSize - 86 - 1 - 16
	// padTo hides the exact length of a text from the service.
	padTo      = 256
	authLength = 16
)

var errBadKeys = errors.New("the subscription's keys are not valid")

// ValidKey says whether raw is a public key that a browser can have: an uncompressed point of P-256.
func ValidKey(raw string) bool {
	_, err := ecdh.P256().NewPublicKey([]byte(raw))
	return err == nil
}

// encrypt returns the body of a request for the browser with these keys. plain has at most maxPayload bytes.
func encrypt(plain []byte, publicKey, auth string) ([]byte, error) {
	browser, err := ecdh.P256().NewPublicKey([]byte(publicKey))
	if err != nil || len(auth) != authLength {
		return nil, errBadKeys
	}
	salt := make([]byte, 16)
	rand.Read(salt)
	padded := min((len(plain)+padTo-1)/padTo*padTo, maxPayload)
	return seal(plain, padded-len(plain), browser, []byte(auth), must(ecdh.P256().GenerateKey(rand.Reader)), salt), nil
}

// seal makes one record of aes128gcm (RFC 8188, section 2) with the keys of RFC 8291, section 3.4. own
// and salt must be used once.
func seal(plain []byte, padding int, browser *ecdh.PublicKey, auth []byte, own *ecdh.PrivateKey, salt []byte) []byte {
	ownPublic := own.PublicKey().Bytes()
	secret := must(hkdf.Key(sha256.New, must(own.ECDH(browser)), auth,
		"WebPush: info\x00"+string(browser.Bytes())+string(ownPublic), 32))
	key := must(hkdf.Key(sha256.New, secret, salt, "Content-Encoding: aes128gcm\x00", 16))
	nonce := must(hkdf.Key(sha256.New, secret, salt, "Content-Encoding: nonce\x00", 12))

	const lastRecord = 2
	header := slices.Concat(salt, binary.BigEndian.AppendUint32(nil, recordSize),
		[]byte{byte(len(ownPublic))}, ownPublic)
	record := slices.Concat(plain, []byte{lastRecord}, make([]byte, padding))
	return must(cipher.NewGCM(must(aes.NewCipher(key)))).Seal(header, nonce, record, nil)
}

// must is for calls that fail only on arguments that are fixed here, such as the length of a key.
func must[T any](v T, err error) T {
	if err != nil {
		panic("webpush: " + err.Error())
	}
	return v
}
