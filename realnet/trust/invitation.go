package trust

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/text/period"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/hostport"
	"parley/realnet/internal/pasted"
	"parley/realnet/wire"
)

// Invitation contains everything that a user needs to join a cluster. Its string form is:
//
//	parley://10.0.0.1:2056,10.0.0.2:2056/#KEYS.CODE
//
// An invitation that includes a code must be kept secret.
type Invitation struct {
	Servers []string
	Keys    []Key  // the keys of the first servers in Servers; there is at least one
	Code    []byte // the sign-up code; without one, the invitation only locates the cluster
}

const invitationScheme = "parley://"

// Invitation returns an invitation with the known servers and keys, and the given code. Servers with a key are listed
// first.
func (k ClusterKeys) Invitation(code []byte) Invitation {
	in := Invitation{Code: code}
	var keyless []string
	for _, address := range slices.Sorted(maps.Keys(k.Servers)) {
		if key := k.Servers[address]; fingerprint.IsSet(key) {
			in.Servers = append(in.Servers, address)
			in.Keys = append(in.Keys, key)
		} else {
			keyless = append(keyless, address)
		}
	}
	in.Servers = append(in.Servers, keyless...)
	return in
}

// ClusterKeys returns the keys that a client trusts after receiving the invitation.
func (in Invitation) ClusterKeys() ClusterKeys {
	k := ClusterKeys{Servers: map[string]Key{}, Required: true, UserConfirmed: true}
	for i, key := range in.Keys {
		k.Servers[in.Servers[i]] = key
	}
	return k
}

func (in Invitation) String() string {
	var text strings.Builder
	text.WriteString(invitationScheme + strings.Join(in.Servers, ",") + "/#")
	for _, key := range in.Keys {
		text.WriteString(key.String())
	}
	if len(in.Code) > 0 {
		text.WriteString("." + base64.RawURLEncoding.EncodeToString(in.Code))
	}
	return text.String()
}

// ParseInvitation parses an invitation, even if an email or chat program has wrapped or quoted it or it is surrounded
// by other text. Errors never include the code.
func ParseInvitation(text string) (in Invitation, err error) {
	rest, ok := strings.CutPrefix(pasted.Token(text), invitationScheme)
	if !ok {
		return in, fmt.Errorf("this is not a valid invite: invites start with %s", invitationScheme)
	}
	servers, rest, _ := strings.Cut(rest, "#")
	keysText, codeText, coded := strings.Cut(rest, ".")
	keys, badKeys := base64.RawURLEncoding.DecodeString(keysText)
	code, badCode := base64.RawURLEncoding.DecodeString(codeText)
	hasWholeKeys := badKeys == nil && len(keys) > 0 && len(keys)%len(Key{}) == 0
	if !hasWholeKeys || badCode != nil || (coded && len(code) != wire.InviteLen) {
		return in, errCorruptInvitation
	}
	if in.Servers, err = hostport.Complete(strings.Split(strings.TrimSuffix(servers, "/"), ",")); err != nil {
		return in, fmt.Errorf("read the invite: %w", err)
	}
	// A host with a stray bracket passes the first check, but produces an invalid address.
	if _, err := hostport.Complete(in.Servers); err != nil {
		return Invitation{}, errCorruptInvitation
	}
	for key := range slices.Chunk(keys, len(Key{})) {
		in.Keys = append(in.Keys, Key(key))
	}
	if len(in.Keys) > len(in.Servers) {
		return Invitation{}, errCorruptInvitation
	}
	if coded {
		in.Code = code
	}
	return in, nil
}

var errCorruptInvitation = errors.New("the invite is incomplete or corrupt; copy the whole invite")

// Lifetime is a flag value for how long an invite is valid. It accepts a time.Duration, or a period such as 7d or
// "2 weeks".
type Lifetime time.Duration

const day = 24 * time.Hour

func (l Lifetime) String() string {
	if d := time.Duration(l); d%day != 0 {
		return d.String()
	}
	return fmt.Sprintf("%dd", time.Duration(l)/day)
}

// Set parses a flag's value.
func (l *Lifetime) Set(text string) error {
	d, _ := period.Parse(text)
	if d <= 0 || d > time.Duration(chat.MaxInviteLifeNs) {
		return fmt.Errorf("expected a duration such as 12h or 7d, up to %v", Lifetime(chat.MaxInviteLifeNs))
	}
	*l = Lifetime(d)
	return nil
}

// Type returns the name of the value in a command's help.
func (*Lifetime) Type() string { return "TIME" }

// NewInvite generates a random invite code, and returns it with the command that creates the invite. The command
// contains only the code's hash.
func NewInvite(uses int, life time.Duration, admin bool) (code []byte, cmd chat.CreateInvite) {
	code = make([]byte, wire.InviteLen)
	rand.Read(code) // never fails
	return code, chat.CreateInvite{Hash: wire.HashInvite(code), Uses: uint64(max(uses, 0)),
		LifeNs: int64(life), Admin: admin}
}
