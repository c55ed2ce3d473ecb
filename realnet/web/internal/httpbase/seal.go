package httpbase

import (
	"crypto/aes"
	"crypto/cipher"
)

// NewAEAD returns an AES-GCM cipher with random nonces, or nil if key is not a valid AES key.
func NewAEAD(key []byte) cipher.AEAD {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil
	}
	aead, _ := cipher.NewGCMWithRandomNonce(block) // never fails for AES
	return aead
}
