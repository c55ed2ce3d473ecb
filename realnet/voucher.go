package realnet

import (
	"crypto/ed25519"
	"encoding/binary"
	"fmt"
	"slices"

	"parley/core/raft"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/trust"
)

// A voucher shows a server that was away that a key has joined since. The member that takes a newcomer in signs its id
// and key, and adds its own voucher: id, public key and signature, again and again, back to a founder. Whenever a
// server has last heard of the members, one of those that it knows is in that chain.

const (
	voucherStep = 8 + ed25519.PublicKeySize + ed25519.SignatureSize
	mostVoucher = 64 * voucherStep // the oldest steps go
)

func voucherText(cluster [16]byte, id raft.ID, key trust.Key) []byte {
	return fmt.Appendf(nil, "parley member %x %v %v", cluster, id, key)
}

// vouch makes the voucher for a newcomer.
func (k *serverKeys) vouch(id raft.ID, key trust.Key) []byte {
	private := k.cert.PrivateKey.(ed25519.PrivateKey)
	voucher := slices.Concat(binary.BigEndian.AppendUint64(nil, uint64(k.home.ID)),
		[]byte(private.Public().(ed25519.PublicKey)),
		ed25519.Sign(private, voucherText(k.home.Cluster, id, key)), k.home.voucher())
	return voucher[:min(len(voucher), mostVoucher)]
}

// vouched says that a voucher leads from a newcomer to a member, and not through a removed server, which
// has a good one of its own.
func (k *serverKeys) vouched(voucher []byte, id raft.ID, key trust.Key) bool {
	c := k.roster()
	for ; id >= c.Next && len(voucher) >= voucherStep; voucher = voucher[voucherStep:] {
		signer := ed25519.PublicKey(voucher[8:][:ed25519.PublicKeySize])
		if !ed25519.Verify(signer, voucherText(k.home.Cluster, id, key), voucher[8+len(signer):voucherStep]) {
			return false
		}
		id = raft.ID(binary.BigEndian.Uint64(voucher))
		key = fingerprint.OfPublic(signer)
		if c.Has(id) {
			return k.of(id) == key
		}
	}
	return false
}
