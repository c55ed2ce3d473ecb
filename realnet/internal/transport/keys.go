package transport

import (
	"context"

	"parley/realnet/internal/fingerprint"
	"parley/realnet/wire"
)

// Keys is the internal interface of a trust.Keyring, which connections use and the public API hides. Package trust
// imports this package, so the Keyring type can't be named here.
type Keys interface {
	// Dial connects to a server. It uses TLS unless the server is allowed to have no key.
	Dial(ctx context.Context, address string, insecure bool) (*Conn, error)
	// LearnHello and LearnStatus record the cluster keys that a server has announced. shown is the key that the server
	// presented in TLS.
	LearnHello(address string, shown fingerprint.Key, h *wire.ServerHello)
	LearnStatus(address string, shown fingerprint.Key, r *wire.StatusReply)
	// LastDialError returns the *trust.TLSError with which the last Dial to address failed, or err if there is none.
	LastDialError(address string, err error) error
	// RefreshCandidates returns the servers that may know about a key that was rejected. It returns them at most once
	// per second.
	RefreshCandidates() []string
	// UsePlaintextOnLoopback makes Dial use plaintext on loopback, even if keys are known. Call it before the first
	// Dial.
	UsePlaintextOnLoopback()
}

// KeysHandle stores Keys inside a trust.Keyring, which embeds it. It has no exported fields or methods, so it adds
// nothing to the Keyring's public API.
type KeysHandle struct{ keys Keys }

// NewKeysHandle wraps keys.
func NewKeysHandle(keys Keys) KeysHandle { return KeysHandle{keys} }

func (h *KeysHandle) unwrap() Keys { return h.keys }

// KeysOf returns the Keys of a *trust.Keyring.
func KeysOf(keyring interface{ unwrap() Keys }) Keys { return keyring.unwrap() }
