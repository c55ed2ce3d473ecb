package mail

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"

	"parley/core/chat"
	"parley/realnet/wire"
)

// Secret is the cluster secret, which every server has but which is in neither the log nor backups. Deriving links from
// it lets any leader send the same email again, without a usable link being stored anywhere.
type Secret []byte

// NewLink returns the seed and hash that the cluster stores for the link in an email to an address. The link itself can
// be derived only with the secret. Each link needs its own seed.
func (s Secret) NewLink(kind chat.MailKind, seed [32]byte, address string) chat.MailLink {
	return chat.MailLink{Seed: seed, Hash: wire.HashInvite(s.linkCode(kind, seed, address))}
}

func (s Secret) linkCode(kind chat.MailKind, seed [32]byte, address string) []byte {
	return s.sign("link", fmt.Appendf(nil, "%d %x %s", kind, seed, address))[:wire.InviteLen]
}

// messageID returns the Message-ID for an email. It is the same for every delivery attempt and doesn't reveal the log
// position.
func (s Secret) messageID(l chat.Letter) string {
	return fmt.Sprintf("%.16x", s.sign("id", fmt.Appendf(nil, "%d %d %d", l.Kind, l.Entry, l.Account)))
}

func (s Secret) unsubscribeToken(c chat.StopMail) string {
	data := binary.BigEndian.AppendUint64(nil, uint64(c.Account))
	data = binary.BigEndian.AppendUint64(data, c.Version)
	return base64.RawURLEncoding.EncodeToString(append(data, s.sign("unsubscribe", data)[:16]...))
}

// ParseUnsubscribe returns the command that an unsubscribe token authorizes.
func (s Secret) ParseUnsubscribe(token string) (_ chat.StopMail, ok bool) {
	data, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || len(data) < 16 {
		return chat.StopMail{}, false
	}
	c := chat.StopMail{Account: chat.UID(binary.BigEndian.Uint64(data)), Version: binary.BigEndian.Uint64(data[8:])}
	return c, hmac.Equal([]byte(token), []byte(s.unsubscribeToken(c)))
}

func (s Secret) sign(purpose string, data []byte) []byte {
	mac := hmac.New(sha256.New, s)
	mac.Write([]byte("parley mail " + purpose + "\n"))
	mac.Write(data)
	return mac.Sum(nil)
}
