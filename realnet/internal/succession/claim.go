// Package succession proves to the servers of an old cluster that a new cluster has replaced it. core/successor decides
// whether they stop.
//
// A member of the old cluster signs a Claim with its own key when it is recovered or when it produces a backup. The
// claim names a second key, the heir key, which is passed to the new cluster. Each new server uses the heir key to sign
// a Proof that names the server's own TLS key, so nobody else can present that proof. The cluster secret is not
// accepted as proof, because removed servers know it.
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

// Grant is what a member of the old cluster signs.
type Grant struct {
	Cluster string            `json:"cluster"` // the old one
	Signer  raft.ID           `json:"signer"`
	Public  ed25519.PublicKey `json:"public"`            // the signer's
	Voucher []byte            `json:"voucher,omitempty"` // for old servers that were away when the signer joined
	Heir    ed25519.PublicKey `json:"heir"`

	// InPlace is how far the signer's store had come when its own directory was recovered. Nil: the new cluster was
	// made of a backup or a copy, so the signer may live on.
	InPlace *Position `json:"in_place,omitempty"`
}

// Position is how far a store has come: replica.Kept, in a form that stays.
type Position struct {
	Boot uint64     `json:"boot"`
	Term raft.Term  `json:"term"`
	Vote uint64     `json:"vote"`
	Last raft.Index `json:"last"`
}

// Kept converts the position. It gives nil for nil.
func (p *Position) Kept() *replica.Kept {
	if p == nil {
		return nil
	}
	return &replica.Kept{Boot: p.Boot, Hard: raft.Hard{Term: p.Term, Vote: raft.ID(p.Vote)}, Last: p.Last}
}

// SignerKey is the key by which the old cluster knows the signer.
func (g *Grant) SignerKey() trust.Key { return fingerprint.OfPublic(g.Public) }

// signed is JSON with a signature.
type signed struct {
	Text      json.RawMessage `json:"text"`
	Signature []byte          `json:"signature"`
}

// The purposes keep these signatures apart from each other, and from those of vouchers and TLS.
const (
	ofGrant = "parley successor grant\n"
	ofProof = "parley successor proof\n"
)

func sign(key ed25519.PrivateKey, purpose string, v any) *signed {
	text, _ := json.Marshal(v) // plain data
	return &signed{text, ed25519.Sign(key, slices.Concat([]byte(purpose), text))}
}

func (s *signed) by(key ed25519.PublicKey, purpose string) bool {
	return len(key) == ed25519.PublicKeySize && ed25519.Verify(key, slices.Concat([]byte(purpose), s.Text), s.Signature)
}

// Server is a member of the old cluster.
type Server struct {
	ID      raft.ID   `json:"id"`
	Address string    `json:"address"`
	Key     trust.Key `json:"key"`
}

// Claim is what a new cluster keeps of an old one. It is a secret.
type Claim struct {
	Servers []Server `json:"servers"`
	InPlace bool     `json:"in_place,omitempty"` // it was made of a server's own directory, so it is no trial

	Grant *signed `json:"grant,omitempty"` // nil: it stops nobody
	Seed  []byte  `json:"seed,omitempty"`  // of the heir's key
}

// Sign gives the claim a grant. It fills in the grant's keys.
func (c *Claim) Sign(g Grant, member ed25519.PrivateKey) {
	// Derived from the grant, so that two backups of the same rows are the same bytes, and no backup has
	// the key of a recovery.
	terms, _ := json.Marshal(g)
	mac := hmac.New(sha256.New, member.Seed())
	mac.Write(slices.Concat([]byte(ofGrant), terms))
	c.Seed = mac.Sum(nil)
	g.Public = member.Public().(ed25519.PublicKey)
	g.Heir = ed25519.NewKeyFromSeed(c.Seed).Public().(ed25519.PublicKey)
	c.Grant = sign(member, ofGrant, g)
}

// Encode gives the claim as it is stored.
func (c *Claim) Encode() string {
	text, _ := json.Marshal(c) // plain data
	return string(text)
}

// DecodeClaim reads a claim again. What cannot be read claims nothing.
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
	Key     trust.Key `json:"key"` // that it shows in TLS
}

type proofFile struct {
	Grant     signed `json:"grant"`
	Successor signed `json:"successor"`
}

// Prove makes the proof of one server; nil if the claim has no grant.
func (c *Claim) Prove(s Successor) []byte {
	if c.Grant == nil || len(c.Seed) != ed25519.SeedSize {
		return nil
	}
	text, _ := json.Marshal(proofFile{*c.Grant, *sign(ed25519.NewKeyFromSeed(c.Seed), ofProof, s)}) // plain data
	return text
}

// Proof is a grant and a successor whose signatures are right. Whether the signer is a member is for the
// old server to say.
type Proof struct {
	Grant     Grant
	Successor Successor
	Bytes     []byte // as it came
}

// mostProof is how many bytes a proof may have.
const mostProof = 16 << 10

var errForged = errors.New("the proof of succession is damaged or forged")

// Verify reads a proof and checks its signatures.
func Verify(text []byte) (*Proof, error) {
	var f proofFile
	p := &Proof{Bytes: text}
	if len(text) > mostProof || json.Unmarshal(text, &f) != nil ||
		json.Unmarshal(f.Grant.Text, &p.Grant) != nil || json.Unmarshal(f.Successor.Text, &p.Successor) != nil {
		return nil, errForged
	}
	if !f.Grant.by(p.Grant.Public, ofGrant) || !f.Successor.by(p.Grant.Heir, ofProof) {
		return nil, errForged
	}
	return p, nil
}
