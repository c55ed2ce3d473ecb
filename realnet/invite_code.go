package realnet

import (
	"crypto/hmac"
	"crypto/sha256"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/row"
	"parley/realnet/wire"
)

// FirstInvite is the code of the invite that a cluster with InviteOnly is founded with. It is nil for other clusters,
// and for one made of a backup: that has the invites of the backup.
func (b *Birth) FirstInvite() []byte {
	if !b.Settings.InviteOnly || b.Backup != "" {
		return nil
	}
	mac := hmac.New(sha256.New, b.Secret)
	mac.Write([]byte("parley first invite\n"))
	return mac.Sum(nil)[:wire.InviteLen]
}

// Genesis is the rows that the stores of all founders begin with.
func (b *Birth) Genesis() []row.Row {
	if code := b.FirstInvite(); code != nil {
		return chat.GenesisWithInvite(b.Settings, wire.HashInvite(code))
	}
	return replica.Genesis(b.Settings)
}
