package trust

import (
	"context"

	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/transport"
	"parley/realnet/wire"
)

// handle is an alias that gives the embedded field in Keyring an unexported name.
type handle = transport.Handle

// clientKeys implements transport.Keys for a Keyring. The methods aren't defined on Keyring itself, where they would be
// public API.
type clientKeys struct{ ring *Keyring }

func (k clientKeys) Dial(ctx context.Context, address string, insecure bool) (*transport.Conn, error) {
	return k.ring.dial(ctx, address, insecure)
}

func (k clientKeys) LearnHello(address string, shown fingerprint.Key, h *wire.ServerHello) {
	told := announcedKeys(address, h.GetCluster(), h.GetId(), h.GetMembers())
	told.Epoch = h.GetEpoch()
	told.Index = h.GetMembersIndex()
	k.ring.learn(address, shown, told)
}

func (k clientKeys) LearnStatus(address string, shown fingerprint.Key, r *wire.StatusReply) {
	k.ring.learn(address, shown, announcedKeys(address, r.GetCluster(), r.GetId(), r.GetMembers()))
}

func (k clientKeys) Explain(address string, err error) error { return k.ring.explain(address, err) }

func (k clientKeys) WhomToAsk() []string { return k.ring.refreshCandidates() }

func (k clientKeys) SpeakClearOnLoopback() { k.ring.plaintextOnLoopback = true }
