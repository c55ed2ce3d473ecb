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
	// maxPayload is the maximum size of the plaintext: the 4,096 bytes that every service accepts, minus the header,
	// the padding delimiter and the GCM tag.
	maxPayload = recordSize - 86 - 1 - 16
	// Payloads are padded to a multiple of paddingMultiple, to hide a message's exact length from the push service.
	paddingMultiple = 256
	authLength      = 16
)

var errBadKeys = errors.New("the subscription's keys are not valid")

// ValidKey reports whether raw is a valid browser public key, which is an uncompressed P-256 point.
func ValidKey(raw string) bool {
	_, err := ecdh.P256().NewPublicKey([]byte(raw))
	return err == nil
}

// encrypt returns the encrypted request body for the browser that has the given keys. plain must not exceed maxPayload
// bytes.
func encrypt(plain []byte, publicKey, auth string) ([]byte, error) {
	browser, err := ecdh.P256().NewPublicKey([]byte(publicKey))
	if err != nil || len(auth) != authLength {
		return nil, errBadKeys
	}
	salt := make([]byte, 16)
	rand.Read(salt)
	padded := min((len(plain)+paddingMultiple-1)/paddingMultiple*paddingMultiple, maxPayload)
	return seal(plain, padded-len(plain), browser, []byte(auth), must(ecdh.P256().GenerateKey(rand.Reader)), salt), nil
}

// seal encrypts plain as a single aes128gcm record (RFC 8188, section 2), deriving the keys as in RFC 8291, section
// 3.4. own and salt must never be reused.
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

// must panics on an error. It is for calls that can fail only on arguments that this package fixes, such as a key
// length.
func must[T any](v T, err error) T {
	if err != nil {
		panic("webpush: " + err.Error())
	}
	return v
}
