package httpbase

import (
	"crypto/aes"
	"crypto/cipher"
)

// Sealer returns AES-GCM with random nonces, or nil if key is no key for AES.
func Sealer(key []byte) cipher.AEAD {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil
	}
	aead, _ := cipher.NewGCMWithRandomNonce(block) // never fails for AES
	return aead
}
