package succession

import (
	"bytes"
	"crypto/ed25519"
	"testing"

	"parley/core/raft"
	"parley/core/replica"
)

var memberKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))

func claimOf(at *Position) *Claim {
	var c Claim
	c.Sign(Grant{Cluster: "old", Signer: 3, RecoveredAt: at}, memberKey)
	return new(DecodeClaim(c.Encode()))
}

// The position of a recovered store reaches the old server as it was signed.
func TestProofKeepsItsPosition(t *testing.T) {
	p, err := Verify(claimOf(&Position{Boot: 2, Term: 5, Vote: 3, Last: 9}).Prove(Successor{Cluster: "new"}))
	if err != nil || *p.Grant.RecoveredAt.Kept() != (replica.Kept{Boot: 2, Hard: raft.Hard{Term: 5, Vote: 3}, Last: 9}) {
		t.Errorf("proof %+v, error %v", p, err)
	}
}

// Neither half of a proof can be changed, and the key in a backup cannot present the grant of a recovery.
func TestForgedProofs(t *testing.T) {
	recovery := claimOf(&Position{Boot: 2})
	good := recovery.Prove(Successor{Cluster: "new"})
	for name, proof := range map[string][]byte{
		"another grant":     bytes.Replace(good, []byte(`"boot":2`), []byte(`"boot":9`), 1),
		"another successor": bytes.Replace(good, []byte(`"new"`), []byte(`"own"`), 1),
		"a backup's key":    (&Claim{Grant: recovery.Grant, SuccessorKeySeed: claimOf(nil).SuccessorKeySeed}).Prove(Successor{Cluster: "new"}),
		"no keys":           []byte(`{"grant":{"text":{}},"successor":{"text":{}}}`),
	} {
		if _, err := Verify(proof); err == nil {
			t.Errorf("%s: it is accepted", name)
		}
	}
}

// No bytes make the decoders panic, and none pass for the member's but what it has signed.
func FuzzVerify(f *testing.F) {
	f.Add(claimOf(nil).Prove(Successor{Cluster: "new"}))
	f.Add([]byte(claimOf(nil).Encode()))
	f.Fuzz(func(t *testing.T, text []byte) {
		new(DecodeClaim(string(text))).Prove(Successor{})
		if p, err := Verify(text); err == nil && p.Grant.SignerPublicKey.Equal(memberKey.Public()) && p.Grant.Cluster != "old" {
			t.Errorf("accepted %+v", p.Grant)
		}
	})
}
