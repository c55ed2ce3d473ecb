package trust

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/core/chat"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/hostport"
	"parley/realnet/internal/pasted"
	"parley/realnet/wire"
)

// Invitation is all that a person needs to join a cluster, as one string:
//
//	parley://10.0.0.1:2056,10.0.0.2:2056/#KEYS.CODE
//
// With a code it is a secret.
type Invitation struct {
	Servers []string
	Keys    []Key  // of the first servers, at least of one
	Code    []byte // none: it only says where the cluster is
}

const invitationScheme = "parley://"

// Invitation names the servers and their keys, those with a key first.
func (k ClusterKeys) Invitation(code []byte) Invitation {
	in := Invitation{Code: code}
	var keyless []string
	for _, address := range slices.Sorted(maps.Keys(k.Servers)) {
		if key := k.Servers[address]; fingerprint.Known(key) {
			in.Servers = append(in.Servers, address)
			in.Keys = append(in.Keys, key)
		} else {
			keyless = append(keyless, address)
		}
	}
	in.Servers = append(in.Servers, keyless...)
	return in
}

// ClusterKeys is what a client knows that was given the invitation.
func (in Invitation) ClusterKeys() ClusterKeys {
	k := ClusterKeys{Servers: map[string]Key{}, Required: true, Chosen: true}
	for i, key := range in.Keys {
		k.Servers[in.Servers[i]] = key
	}
	return k
}

func (in Invitation) String() string {
	text := invitationScheme + strings.Join(in.Servers, ",") + "/#"
	for _, key := range in.Keys {
		text += key.String()
	}
	if len(in.Code) > 0 {
		text += "." + base64.RawURLEncoding.EncodeToString(in.Code)
	}
	return text
}

// ParseInvitation reads an invitation, also as mail and chat programs wrap and quote it, and among other text.
// Its errors never hold the code.
func ParseInvitation(text string) (in Invitation, err error) {
	rest, ok := strings.CutPrefix(pasted.Token(text), invitationScheme)
	if !ok {
		return in, fmt.Errorf("this is not an invite: those begin with %s", invitationScheme)
	}
	servers, rest, _ := strings.Cut(rest, "#")
	keysText, codeText, coded := strings.Cut(rest, ".")
	keys, badKeys := base64.RawURLEncoding.DecodeString(keysText)
	code, badCode := base64.RawURLEncoding.DecodeString(codeText)
	hasWholeKeys := badKeys == nil && len(keys) > 0 && len(keys)%len(Key{}) == 0
	if !hasWholeKeys || badCode != nil || (coded && len(code) != wire.InviteLen) {
		return in, errDamagedInvitation
	}
	if in.Servers, err = hostport.Complete(strings.Split(strings.TrimSuffix(servers, "/"), ",")); err != nil {
		return in, fmt.Errorf("read the invite: %w", err)
	}
	if _, err := hostport.Complete(in.Servers); err != nil { // a host with a stray bracket has become no address
		return Invitation{}, errDamagedInvitation
	}
	for key := range slices.Chunk(keys, len(Key{})) {
		in.Keys = append(in.Keys, Key(key))
	}
	if len(in.Keys) > len(in.Servers) {
		return Invitation{}, errDamagedInvitation
	}
	if coded {
		in.Code = code
	}
	return in, nil
}

var errDamagedInvitation = errors.New("the invite is damaged or cut off: copy all of it")

// Lifetime is how long an invite lasts, as the value of a flag: a time.Duration, or whole days such as 7d.
type Lifetime time.Duration

const day = 24 * time.Hour

func (l Lifetime) String() string {
	if d := time.Duration(l); d%day != 0 {
		return d.String()
	}
	return fmt.Sprintf("%dd", time.Duration(l)/day)
}

// Set reads a flag's value.
func (l *Lifetime) Set(text string) error {
	d, _ := time.ParseDuration(text)
	if number, ok := strings.CutSuffix(text, "d"); ok {
		days, _ := strconv.ParseUint(number, 10, 16)
		d = time.Duration(days) * day
	}
	if d <= 0 || d > time.Duration(chat.MaxInviteLifeNs) {
		return fmt.Errorf("want a time such as 12h or 7d, at most %v", Lifetime(chat.MaxInviteLifeNs))
	}
	*l = Lifetime(d)
	return nil
}

// Type names the value in a command's help.
func (*Lifetime) Type() string { return "TIME" }

// NewInvite draws a code, and gives the command that makes it an invite. The command has only the code's hash.
func NewInvite(uses int, life time.Duration, admin bool) (code []byte, cmd chat.CreateInvite) {
	code = make([]byte, wire.InviteLen)
	rand.Read(code) // never fails
	return code, chat.CreateInvite{Hash: wire.HashInvite(code), Uses: uint64(max(uses, 0)),
		LifeNs: int64(life), Admin: admin}
}
