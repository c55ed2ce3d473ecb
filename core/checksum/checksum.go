// Package checksum is the checksum of all that replicas must agree on: the log's chain, the rows' digest,
// a conversation's chain, the fingerprint of a command. It is MurmurHash3 of 128 bits in the variant for
// 64-bit machines (MurmurHash3_x64_128) with seed 0, the same on every machine.
//
// It finds accidents: rot, bugs, logs that went apart. Of two inputs of one length that differ only within
// one of their blocks of 16 bytes, the sums always differ; of any others they are equal with a chance of
// 2⁻¹²⁸, as far as anybody has measured. Sums may be added up: they are no linear function of the input.
//
// It stops nobody who wants two inputs with one sum. What guards a secret, or names a file, is SHA-256.
// Decision 5 in docs/internals/decisions.md says why this one.
package checksum

import (
	"encoding/binary"
	"math/bits"
)

// Sum is a checksum as two numbers: h1 and h2 of the original.
type Sum [2]uint64

// Bytes is how a sum is written: both numbers, big-endian.
func (s Sum) Bytes() (b [16]byte) {
	binary.BigEndian.PutUint64(b[:8], s[0])
	binary.BigEndian.PutUint64(b[8:], s[1])
	return b
}

const block = 16

// Of gives the checksum of b.
func Of(b []byte) Sum {
	var h1, h2 uint64
	size := uint64(len(b))
	for ; len(b) >= block; b = b[block:] {
		h1 ^= scramble1(binary.LittleEndian.Uint64(b))
		h1 = (bits.RotateLeft64(h1, 27)+h2)*5 + 0x52dce729
		h2 ^= scramble2(binary.LittleEndian.Uint64(b[8:]))
		h2 = (bits.RotateLeft64(h2, 31)+h1)*5 + 0x38495ab5
	}
	var rest [block]byte // zeros add nothing
	copy(rest[:], b)
	h1 ^= scramble1(binary.LittleEndian.Uint64(rest[:])) ^ size
	h2 ^= scramble2(binary.LittleEndian.Uint64(rest[8:])) ^ size

	h1 += h2
	h2 += h1
	h1, h2 = finish(h1), finish(h2)
	h1 += h2
	h2 += h1
	return Sum{h1, h2}
}

const (
	c1 = 0x87c37b91114253d5
	c2 = 0x4cf5ad432745937f
)

func scramble1(k uint64) uint64 { return bits.RotateLeft64(k*c1, 31) * c2 }
func scramble2(k uint64) uint64 { return bits.RotateLeft64(k*c2, 33) * c1 }

// finish lets every bit of h reach every other.
func finish(h uint64) uint64 {
	h = (h ^ h>>33) * 0xff51afd7ed558ccd
	h = (h ^ h>>33) * 0xc4ceb9fe1a85ec53
	return h ^ h>>33
}
