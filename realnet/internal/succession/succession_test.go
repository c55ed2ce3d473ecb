package succession

import (
	"bytes"
	"crypto/ed25519"
	"testing"

	"parley/core/replica"
)

var memberKey = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))

func claimOf(at *Position) *Claim {
	var c Claim
	c.Sign(Grant{Cluster: "old", Signer: 3, InPlace: at}, memberKey)
	return new(DecodeClaim(c.Encode()))
}

// A recovery stops the old cluster from anywhere. A backup, a copy or a clone does so only in the place of a cluster that is down.
func TestJudge(t *testing.T) {
	recovered := &Position{Boot: 2, Term: 5, Last: 9}
	for _, c := range []struct {
		name  string
		at    *Position
		alter func(*View)
		want  Verdict
	}{
		{"recovered", recovered, func(*View) {}, Stop},
		{"recovered behind a partition", recovered, func(v *View) { v.Majority = Running }, Stop},
		{"of another cluster", recovered, func(v *View) { v.Cluster = "other" }, Ignore},
		{"signed by a removed server", recovered, func(v *View) { v.Member, v.AtMember = false, true }, Ignore},
		{"dismissed before", recovered, func(v *View) { v.Dismissed, v.AtMember = true, true }, Ignore},
		{"a clone of this server", recovered, func(v *View) { v.Self = 3 }, Dismiss},
		{"a clone of one that has restarted", recovered, func(v *View) { v.Seen.Boot++ }, Ignore},
		{"a clone of one that has acknowledged more", recovered, func(v *View) { v.Seen.Acked++ }, Ignore},
		{"an older image at its old address", recovered, func(v *View) { v.Seen.Boot, v.AtMember = 7, true }, Stop},
		{"a backup elsewhere", nil, func(*View) {}, Ignore},
		{"a backup at a member's address", nil, func(v *View) { v.AtMember = true }, Stop},
		{"this server's backup there", nil, func(v *View) { v.AtMember, v.Self = true, 3 }, Stop},
		{"a backup there during an election", nil, func(v *View) { v.AtMember, v.Majority = true, Lately }, Ignore},
		{"a backup there while the cluster runs", nil, func(v *View) { v.AtMember, v.Majority = true, Running }, Dismiss},
	} {
		p, err := Verify(claimOf(c.at).Prove(Successor{Cluster: "new"}))
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		v := View{Cluster: "old", Self: 1, Member: true, Seen: replica.Seen{Boot: 2, Term: 5, In: 5, Acked: 9}}
		if c.alter(&v); Judge(p, v) != c.want {
			t.Errorf("%s: verdict %d, want %d", c.name, Judge(p, v), c.want)
		}
	}
}

// Neither half of a proof can be changed, and the key in a backup cannot present the grant of a recovery.
func TestForgedProofs(t *testing.T) {
	recovery := claimOf(&Position{Boot: 2})
	good := recovery.Prove(Successor{Cluster: "new"})
	for name, proof := range map[string][]byte{
		"another grant":     bytes.Replace(good, []byte(`"boot":2`), []byte(`"boot":9`), 1),
		"another successor": bytes.Replace(good, []byte(`"new"`), []byte(`"own"`), 1),
		"a backup's key":    (&Claim{Grant: recovery.Grant, Seed: claimOf(nil).Seed}).Prove(Successor{Cluster: "new"}),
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
		if p, err := Verify(text); err == nil && p.Grant.Public.Equal(memberKey.Public()) && p.Grant.Cluster != "old" {
			t.Errorf("accepted %+v", p.Grant)
		}
	})
}
