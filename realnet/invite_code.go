package realnet

import (
	"crypto/hmac"
	"crypto/sha256"

	"parley/core/chat"
	"parley/core/row"
	"parley/core/store"
	"parley/realnet/wire"
)

// FirstInvite returns the code of the initial invite of a cluster founded with InviteOnly. It returns nil for other
// clusters, and for a restored cluster, which has the invites from its backup.
func (b *Birth) FirstInvite() []byte {
	if !b.Settings.InviteOnly || b.Backup != "" {
		return nil
	}
	mac := hmac.New(sha256.New, b.Secret)
	mac.Write([]byte("parley first invite\n"))
	return mac.Sum(nil)[:wire.InviteLen]
}

// Genesis returns the initial rows of every founding server's store.
func (b *Birth) Genesis() []row.Row {
	if code := b.FirstInvite(); code != nil {
		return chat.GenesisWithInvite(b.Settings, wire.HashInvite(code))
	}
	return store.Genesis(b.Settings)
}
