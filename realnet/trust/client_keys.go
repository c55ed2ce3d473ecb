package trust

import (
	"context"

	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/transport"
	"parley/realnet/wire"
)

// keysHandle is an alias that gives the embedded field in Keyring an unexported name.
type keysHandle = transport.KeysHandle

// clientKeys implements transport.Keys for a Keyring. The methods aren't defined on Keyring itself, where they would be
// public API.
type clientKeys struct{ keyring *Keyring }

func (k clientKeys) Dial(ctx context.Context, address string, insecure bool) (*transport.Conn, error) {
	return k.keyring.dial(ctx, address, insecure)
}

func (k clientKeys) LearnHello(address string, shown fingerprint.Key, h *wire.ServerHello) {
	told := announcedKeys(address, h.GetCluster(), h.GetId(), h.GetMembers())
	told.Epoch = h.GetEpoch()
	told.Index = h.GetMembersIndex()
	k.keyring.mergeAnnouncedKeys(address, shown, told)
}

func (k clientKeys) LearnStatus(address string, shown fingerprint.Key, r *wire.StatusReply) {
	k.keyring.mergeAnnouncedKeys(address, shown, announcedKeys(address, r.GetCluster(), r.GetId(), r.GetMembers()))
}

func (k clientKeys) LastDialError(address string, err error) error {
	return k.keyring.lastDialError(address, err)
}

func (k clientKeys) RefreshCandidates() []string { return k.keyring.refreshCandidates() }

func (k clientKeys) UsePlaintextOnLoopback() { k.keyring.plaintextOnLoopback = true }
