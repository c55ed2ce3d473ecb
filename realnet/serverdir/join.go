package serverdir

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/core/raft"
	"parley/core/store"
	"parley/internal/sys/disk"
	"parley/realnet/internal/filelock"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/pasted"
	"parley/realnet/sqlite"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// This file has the tokens that let servers join, and what a data directory records about a join. The protocol is in
// realnet/member_join.go.

// JoinToken authorises new servers to join. It contains the members' addresses and keys, and a secret code.
type JoinToken trust.Invitation

// joinTokenLifetime is how long a join token is valid.
const joinTokenLifetime = time.Hour

const (
	joinScheme       = "parleyd://"
	invitationScheme = "parley://" // both schemes have the same format after the prefix
)

func (t JoinToken) String() string {
	return joinScheme + strings.TrimPrefix(trust.Invitation(t).String(), invitationScheme)
}

// ParseJoinToken parses a join token. Its errors never contain the secret code.
func ParseJoinToken(text string) (JoinToken, error) {
	_, rest, ok := strings.Cut(pasted.Token(text), joinScheme)
	if !ok {
		return JoinToken{}, fmt.Errorf("invalid join token: it must start with %s", joinScheme)
	}
	in, err := trust.ParseInvitation(invitationScheme + rest)
	if err != nil || in.Code == nil {
		return JoinToken{}, errors.New("the token is incomplete or corrupt; copy all of it and try again")
	}
	return JoinToken(in), nil
}

// NewTicket returns the replicated record of a join token, which admits the given number of servers. If insteadOf isn't
// 0, the new server replaces that member.
func NewTicket(code []byte, uses uint8, insteadOf raft.ID) raft.Ticket {
	return raft.Ticket{Hash: sha256.Sum256(code), UntilMs: time.Now().Add(joinTokenLifetime).UnixMilli(), Uses: uses,
		InsteadOf: insteadOf}
}

// JoinTokenFor returns a join token with the given code and the members that the server in dir knows.
func JoinTokenFor(dir string, code []byte) (JoinToken, error) {
	h, err := LoadHome(dir)
	if err != nil {
		return JoinToken{}, err
	}
	keys, err := h.ClusterKeys()
	return JoinToken(keys.Invitation(code)), err
}

// CreateFirst is like CreateHome, for the sole founder of a cluster. It returns a join token for two more servers.
func CreateFirst(dir string, h Home) (JoinToken, error) {
	first := h.firstConfiguration()
	first.Tickets = []raft.Ticket{NewTicket(h.deriveFirstJoinCode(), 2, 0)}
	err := CreateHome(dir, h, func(dir string, h *Home) error {
		return sqlite.Init(dir, h.Identity().WithMembers(first), h.Genesis(), store.Catalogue())
	})
	if err != nil {
		return JoinToken{}, err
	}
	return FirstJoinToken(dir)
}

// FirstJoinToken returns the same token as CreateFirst, even if a crash interrupted that call. The server in dir must
// not be running.
func FirstJoinToken(dir string) (JoinToken, error) {
	h, err := LoadHome(dir)
	if err == nil {
		err = MakeKey(dir)
	}
	if err != nil {
		return JoinToken{}, err
	}
	return JoinTokenFor(dir, h.deriveFirstJoinCode())
}

// deriveFirstJoinCode derives the first token's code from the cluster secret, so that a crash can't lose it.
func (b *Birth) deriveFirstJoinCode() []byte {
	mac := hmac.New(sha256.New, b.Secret)
	mac.Write([]byte("parley first token\n"))
	return mac.Sum(nil)[:wire.InviteLen]
}

// joinKeyName is the file that holds a joining server's private key until its data directory has been created.
const joinKeyName = "joining.pem"

// joinedFile is the part of node.json that exists only on servers that joined after the cluster was founded.
type joinedFile struct {
	rosterFile
	Voucher []byte `json:"voucher"`
	Ticket  string `json:"ticket"`
}

func (t JoinToken) hash() string { return fmt.Sprintf("%x", sha256.Sum256(t.Code)) }

// SetJoined marks a new server as one that has joined with token t. c and voucher are from the cluster's response.
func (h *Home) SetJoined(t JoinToken, c *raft.Members, voucher []byte) {
	h.joined = &joinedFile{rosterFileOf(c), voucher, t.hash()}
}

// HasJoined reports whether this server has joined an existing cluster, as opposed to being a founder.
func (h *Home) HasJoined() bool { return h.joined != nil }

// JoinedWith reports whether this server joined with token t.
func (h *Home) JoinedWith(t JoinToken) bool { return h.joined != nil && h.joined.Ticket == t.hash() }

// Voucher returns the signature chain that proves this server's membership, or nil for a founder.
func (h *Home) Voucher() []byte {
	if h.joined == nil {
		return nil
	}
	return h.joined.Voucher
}

// LoadOrCreateJoinKey returns a certificate for the key of an earlier attempt to join, or for a newly generated key.
func LoadOrCreateJoinKey(dir string) (tls.Certificate, error) {
	if _, err := makeDirAll(filepath.Clean(dir)); err != nil {
		return tls.Certificate{}, err
	}
	lock, err := filelock.LockDir(dir)
	if err != nil {
		return tls.Certificate{}, err
	}
	defer lock.Close()
	if err := errors.Join(removeStagedFiles(dir), checkDirEmpty(dir)); err != nil {
		return tls.Certificate{}, err
	}
	path := filepath.Join(dir, joinKeyName)
	private, err := readPrivateKey(disk.System{}, path)
	if errors.Is(err, fs.ErrNotExist) {
		private, err = makePrivateKey(disk.System{}, path)
	}
	if err != nil {
		return tls.Certificate{}, err
	}
	return SelfSignedCert(private, &Home{})
}

// A voucher is a signature chain that proves a new server's membership to a server that was offline when it joined.
//
// The member that admits a new server signs that server's ID and key, and appends its own voucher. Each link of the
// chain has the signer's ID, public key and signature, and the chain leads back to a founder. However old a server's
// member list is, the chain therefore includes a server that it knows.

const (
	voucherLinkBytes = 8 + ed25519.PublicKeySize + ed25519.SignatureSize
	maxVoucherBytes  = 64 * voucherLinkBytes // the oldest links are dropped beyond this
)

func voucherPayload(cluster [16]byte, id raft.ID, key trust.Key) []byte {
	return fmt.Appendf(nil, "parley member %x %v %v", cluster, id, key)
}

// SignVoucher creates the signature chain (voucher) with which a newly joined server proves its membership.
func (k *ServerKeys) SignVoucher(id raft.ID, key trust.Key) []byte {
	private := k.Cert.PrivateKey.(ed25519.PrivateKey)
	voucher := slices.Concat(binary.BigEndian.AppendUint64(nil, uint64(k.home.ID)),
		[]byte(private.Public().(ed25519.PublicKey)),
		ed25519.Sign(private, voucherPayload(k.home.Cluster, id, key)), k.home.Voucher())
	return voucher[:min(len(voucher), maxVoucherBytes)]
}

// VerifyVoucher reports whether voucher is a valid chain from a new server to a current member. The chain must not pass
// through a server that is known to have been removed, because such a server still holds a valid voucher of its own.
func (k *ServerKeys) VerifyVoucher(voucher []byte, id raft.ID, key trust.Key) bool {
	c := k.Roster()
	for ; id >= c.Next && len(voucher) >= voucherLinkBytes; voucher = voucher[voucherLinkBytes:] {
		signer := ed25519.PublicKey(voucher[8:][:ed25519.PublicKeySize])
		if !ed25519.Verify(signer, voucherPayload(k.home.Cluster, id, key), voucher[8+len(signer):voucherLinkBytes]) {
			return false
		}
		id = raft.ID(binary.BigEndian.Uint64(voucher))
		key = fingerprint.OfPublic(signer)
		if c.Has(id) {
			return k.Of(id) == key
		}
	}
	return false
}
