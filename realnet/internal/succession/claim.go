// Package succession proves to the servers of an old cluster that a new cluster has replaced it. core/successor decides
// whether they stop.
//
// A member of the old cluster signs a Claim with its own key when it is recovered or when it produces a backup. The
// claim names a second key, the successor key, which is passed to the new cluster. Each new server uses the successor
// key to sign a Proof that names the server's own TLS key, so nobody else can present that proof. The cluster secret is
// not accepted as proof, because removed servers know it.
package succession

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/trust"
)

// Grant is the statement that a member of the old cluster signs to authorise the successor key, which is the key with
// which the replacement cluster proves that it has taken over.
type Grant struct {
	Cluster         string            `json:"cluster"` // the old cluster's ID
	Signer          raft.ID           `json:"signer"`
	SignerPublicKey ed25519.PublicKey `json:"public"` // the signer's public key
	// Voucher proves the signer's membership to old servers that were offline when it joined.
	Voucher            []byte            `json:"voucher,omitempty"`
	SuccessorPublicKey ed25519.PublicKey `json:"heir"`

	// RecoveredAt is the position of the signer's store when its own directory was recovered. It is nil if the new
	// cluster was created from a backup or a copy, in which case the signer may still be running.
	RecoveredAt *Position `json:"in_place,omitempty"`
}

// Position is the persistent Raft position of a store. It mirrors replica.Kept in a stable JSON format.
type Position struct {
	Boot uint64     `json:"boot"`
	Term raft.Term  `json:"term"`
	Vote uint64     `json:"vote"`
	Last raft.Index `json:"last"`
}

// Kept converts p to a replica.Kept. It returns nil if p is nil.
func (p *Position) Kept() *replica.Kept {
	if p == nil {
		return nil
	}
	return &replica.Kept{Boot: p.Boot, Hard: raft.Hard{Term: p.Term, Vote: raft.ID(p.Vote)}, Last: p.Last}
}

// SignerKey returns the fingerprint by which the old cluster knows the signer.
func (g *Grant) SignerKey() trust.Key { return fingerprint.OfPublic(g.SignerPublicKey) }

// signedJSON is a JSON document with its Ed25519 signature.
type signedJSON struct {
	Document  json.RawMessage `json:"text"`
	Signature []byte          `json:"signature"`
}

// These prefixes provide domain separation: a signature for one purpose is invalid for the other, for vouchers and for
// TLS.
const (
	grantPurpose = "parley successor grant\n"
	proofPurpose = "parley successor proof\n"
)

func sign(key ed25519.PrivateKey, purpose string, v any) *signedJSON {
	text, _ := json.Marshal(v) // marshalling plain data can't fail
	return &signedJSON{text, ed25519.Sign(key, slices.Concat([]byte(purpose), text))}
}

func (s *signedJSON) verify(key ed25519.PublicKey, purpose string) bool {
	return len(key) == ed25519.PublicKeySize && ed25519.Verify(key, slices.Concat([]byte(purpose), s.Document), s.Signature)
}

// Server is a member of the old cluster.
type Server struct {
	ID      raft.ID   `json:"id"`
	Address string    `json:"address"`
	Key     trust.Key `json:"key"`
}

// Claim is the information that a new cluster keeps about the cluster that it replaces. It must be kept secret.
type Claim struct {
	Servers []Server `json:"servers"`
	// IsInPlaceRecovery is true if the new cluster was recovered from a server's own directory, so it can't be a test
	// restore.
	IsInPlaceRecovery bool `json:"in_place,omitempty"`

	// Grant is an old member's signed authorisation. If it is nil, the claim can't stop any old server.
	Grant *signedJSON `json:"grant,omitempty"`
	// SuccessorKeySeed generates the private key (the successor key) with which the new cluster signs its proofs.
	SuccessorKeySeed []byte `json:"seed,omitempty"`
}

// Sign fills in the keys of g, signs it with an old member's key and adds it to the claim.
func (c *Claim) Sign(g Grant, member ed25519.PrivateKey) {
	// Derive the seed from the grant, so that two backups of the same rows are byte-identical and no backup contains
	// the successor key of a recovery.
	terms, _ := json.Marshal(g)
	mac := hmac.New(sha256.New, member.Seed())
	mac.Write(slices.Concat([]byte(grantPurpose), terms))
	c.SuccessorKeySeed = mac.Sum(nil)
	g.SignerPublicKey = member.Public().(ed25519.PublicKey)
	g.SuccessorPublicKey = ed25519.NewKeyFromSeed(c.SuccessorKeySeed).Public().(ed25519.PublicKey)
	c.Grant = sign(member, grantPurpose, g)
}

// Encode returns the stored form of the claim.
func (c *Claim) Encode() string {
	text, _ := json.Marshal(c) // marshalling plain data can't fail
	return string(text)
}

// DecodeClaim parses the result of Encode. It returns the zero Claim if text is invalid.
func DecodeClaim(text string) Claim {
	var c Claim
	if json.Unmarshal([]byte(text), &c) != nil {
		return Claim{}
	}
	return c
}

// Successor is a server of the new cluster.
type Successor struct {
	Cluster string    `json:"cluster"`
	Epoch   uint64    `json:"epoch"`
	Address string    `json:"address"`
	Key     trust.Key `json:"key"` // the key that the server presents in TLS
}

type encodedProof struct {
	Grant     signedJSON `json:"grant"`
	Successor signedJSON `json:"successor"`
}

// Prove returns the encoded proof that server s belongs to the cluster that has replaced the old one. It returns nil if
// no old member has signed the claim.
func (c *Claim) Prove(s Successor) []byte {
	if c.Grant == nil || len(c.SuccessorKeySeed) != ed25519.SeedSize {
		return nil
	}
	text, _ := json.Marshal(encodedProof{*c.Grant, *sign(ed25519.NewKeyFromSeed(c.SuccessorKeySeed), proofPurpose, s)}) // can't fail
	return text
}

// Proof shows that a new cluster has replaced an old one. It consists of an old member's grant and the description of a
// new server, both with valid signatures. The old server must still check that the signer is a member of its cluster.
type Proof struct {
	Grant     Grant
	Successor Successor
	Bytes     []byte // the proof as received
}

// maxProofBytes is the maximum size of an encoded proof.
const maxProofBytes = 16 << 10

var errForged = errors.New("the proof of succession is corrupt or forged")

// Verify reads a proof and checks its signatures.
func Verify(text []byte) (*Proof, error) {
	var f encodedProof
	p := &Proof{Bytes: text}
	if len(text) > maxProofBytes || json.Unmarshal(text, &f) != nil ||
		json.Unmarshal(f.Grant.Document, &p.Grant) != nil || json.Unmarshal(f.Successor.Document, &p.Successor) != nil {
		return nil, errForged
	}
	if !f.Grant.verify(p.Grant.SignerPublicKey, grantPurpose) || !f.Successor.verify(p.Grant.SuccessorPublicKey, proofPurpose) {
		return nil, errForged
	}
	return p, nil
}
