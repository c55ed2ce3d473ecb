package transport

import (
	"context"

	"parley/realnet/internal/fingerprint"
	"parley/realnet/wire"
)

// Keys is the side of a trust.Keyring that connections use, and users do not see. Package trust imports this one, so
// the keyring cannot be named here.
type Keys interface {
	// Dial connects to a server, with TLS unless it may have no key.
	Dial(ctx context.Context, address string, insecure bool) (*Conn, error)
	// LearnHello and LearnStatus take what a server has told of its cluster's keys. shown is its own key in TLS.
	LearnHello(address string, shown fingerprint.Key, h *wire.ServerHello)
	LearnStatus(address string, shown fingerprint.Key, r *wire.StatusReply)
	// Explain gives the *trust.TLSError for which the last Dial to an address failed, or else err.
	Explain(address string, err error) error
	// WhomToAsk gives the servers that may know more about a key that was refused; once a second.
	WhomToAsk() []string
	// SpeakClearOnLoopback has Dial use no TLS on loopback, whatever is known. Call it before the first Dial.
	SpeakClearOnLoopback()
}

// Handle carries Keys inside a trust.Keyring, which embeds it. It has no exported field or method, so the
// keyring gains none.
type Handle struct{ keys Keys }

// NewHandle wraps keys.
func NewHandle(keys Keys) Handle { return Handle{keys} }

func (h *Handle) unwrap() Keys { return h.keys }

// KeysOf gives the Keys of a *trust.Keyring.
func KeysOf(keyring interface{ unwrap() Keys }) Keys { return keyring.unwrap() }
