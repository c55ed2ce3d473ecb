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

// A voucher is a signature chain that proves a new server's membership to a server that was offline when it joined.
//
// The member that admits a new server signs that server's ID and key, and appends its own voucher. Each link of the
// chain has the signer's ID, public key and signature, and the chain leads back to a founder. However old a server's
// roster is, the chain therefore includes a server that it knows.

const (
	voucherLinkBytes = 8 + ed25519.PublicKeySize + ed25519.SignatureSize
	maxVoucherBytes  = 64 * voucherLinkBytes // the oldest links are dropped beyond this
)

func voucherText(cluster [16]byte, id raft.ID, key trust.Key) []byte {
	return fmt.Appendf(nil, "parley member %x %v %v", cluster, id, key)
}

// signVoucher creates the signature chain (voucher) with which a newly joined server proves its membership.
func (k *serverKeys) signVoucher(id raft.ID, key trust.Key) []byte {
	private := k.cert.PrivateKey.(ed25519.PrivateKey)
	voucher := slices.Concat(binary.BigEndian.AppendUint64(nil, uint64(k.home.ID)),
		[]byte(private.Public().(ed25519.PublicKey)),
		ed25519.Sign(private, voucherText(k.home.Cluster, id, key)), k.home.voucher())
	return voucher[:min(len(voucher), maxVoucherBytes)]
}

// verifyVoucher reports whether voucher is a valid chain from a new server to a current member. The chain must not pass
// through a server that is known to have been removed, because such a server still holds a valid voucher of its own.
func (k *serverKeys) verifyVoucher(voucher []byte, id raft.ID, key trust.Key) bool {
	c := k.roster()
	for ; id >= c.Next && len(voucher) >= voucherLinkBytes; voucher = voucher[voucherLinkBytes:] {
		signer := ed25519.PublicKey(voucher[8:][:ed25519.PublicKeySize])
		if !ed25519.Verify(signer, voucherText(k.home.Cluster, id, key), voucher[8+len(signer):voucherLinkBytes]) {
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
