package trust

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"maps"
	"strings"
	"testing"

	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/testport"
)

// certificate has a new key, and names a cluster as a server's does.
func certificate(t *testing.T, cluster string) tls.Certificate {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{Subject: pkix.Name{SerialNumber: cluster}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private, Leaf: leaf}
}

// Which servers a client speaks to, and how, follows from what it knows.
func TestClientChecksKeys(t *testing.T) {
	cert := certificate(t, "ours")
	right := testport.Accept(t, testport.Listen(t), cert)
	changed := testport.Accept(t, testport.Listen(t), certificate(t, "ours"))
	foreign := testport.Accept(t, testport.Listen(t), certificate(t, "another"))
	old := testport.Accept(t, testport.Listen(t))
	knows := func(address string, chosen bool) ClusterKeys {
		return ClusterKeys{cert.Leaf.Subject.SerialNumber, map[string]Key{address: fingerprint.Of(cert.Leaf)},
			true, chosen, 0, 0, nil}
	}
	for _, c := range []struct {
		address  string
		known    ClusterKeys
		insecure bool
		want     string
	}{
		{right, ClusterKeys{}, false, "clear text"},
		{right, knows(right, false), false, "encrypted"},
		{testport.AsRemote(right), knows(right, true), false, "encrypted"},
		{testport.AsRemote(right), ClusterKeys{}, false, "is not known here"},
		{testport.AsRemote(right), ClusterKeys{}, true, "encrypted"},
		{testport.AsRemote(changed), knows(right, false), true, "is not known here"},
		{changed, knows(changed, false), true, "its key has changed"},
		{testport.AsRemote(foreign), knows(testport.AsRemote(foreign), false), true, "another cluster"},
		{foreign, knows(foreign, true), false, "another cluster"},
		{foreign, knows(foreign, false), false, "encrypted"},
		{testport.AsRemote(old), ClusterKeys{}, false, "doesn't use TLS"},
		{testport.AsRemote(old), ClusterKeys{}, true, "clear text"},
		{testport.AsRemote(old), knows(right, false), true, "doesn't use TLS"},
		{testport.AsRemote(old), ClusterKeys{Servers: map[string]Key{testport.AsRemote(old): {1}}}, true, "clear text"},
		{old, knows(old, false), true, "although it did before"},
	} {
		got := "clear text"
		if conn, err := NewKeyring(c.known, nil).dial(t.Context(), c.address, c.insecure); err != nil {
			got = err.Error()
		} else {
			_ = conn.Close()
			if fingerprint.IsSet(conn.Key) {
				got = "encrypted"
			}
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// A key that is taken without asking is saved. Its server cannot change the keys that were known before.
func TestFirstKeyIsSaved(t *testing.T) {
	cert := certificate(t, "ours").Leaf
	var saved ClusterKeys
	ring := NewKeyring(ClusterKeys{Servers: map[string]Key{"n1": {1}, "n2": {}}}, func(k ClusterKeys) { saved = k })
	err := ring.verifyServerKey("n2", []*x509.Certificate{cert}, true)
	ring.mergeAnnouncedKeys("n2", fingerprint.Of(cert), ClusterKeys{Servers: map[string]Key{"n1": {9}, "n2": fingerprint.Of(cert)}})
	if err != nil || saved.Servers["n1"] != (Key{1}) || saved.Servers["n2"] != fingerprint.Of(cert) {
		t.Errorf("it has saved %+v, %v", saved, err)
	}
}

// The key of a server that was replaced is not accepted any more, whatever a server says that is behind.
func TestKeyringFollowsMembers(t *testing.T) {
	list := func(cluster string, epoch, index uint64, servers map[string]Key) ClusterKeys {
		return ClusterKeys{Cluster: cluster, Servers: servers, Required: true, Epoch: epoch, Index: index}
	}
	first := list("old", 1, 0, map[string]Key{"a:1": {1}, "b:1": {2}, "c:1": {3}})
	r := NewKeyring(first, nil)
	r.mergeAnnouncedKeys("a:1", Key{1}, list("old", 1, 9, map[string]Key{"a:1": {1}, "b:1": {4}, "d:1": {5}}))
	r.mergeAnnouncedKeys("a:1", Key{1}, first)
	r.mergeAnnouncedKeys("c:1", Key{3}, list("other", 7, 0, map[string]Key{"c:1": {3}}))
	if k := r.Keys(); k.Has(Key{2}) || k.Has(Key{3}) || !k.Has(Key{4}) || !k.Has(Key{5}) {
		t.Errorf("after two servers were replaced: %v", k)
	}
	r.mergeAnnouncedKeys("a:1", Key{1}, list("new", 2, 0, map[string]Key{"a:1": {1}}))
	if k := r.Keys(); k.Cluster != "new" || len(k.Servers) != 1 {
		t.Errorf("after a recovery: %v", k)
	}
}

// Once all servers have keys, clear text teaches a client nothing.
func TestClearTextTeachesNoKeys(t *testing.T) {
	known := ClusterKeys{Cluster: "ours", Servers: map[string]Key{"n1": {1}, "n2": {2}}, Required: true}
	ring := NewKeyring(known, func(k ClusterKeys) { t.Errorf("it has saved %+v", k) })
	ring.mergeAnnouncedKeys("n1", Key{}, ClusterKeys{Cluster: "ours", Servers: map[string]Key{"n1": {9}, "elsewhere": {3}}})
	if got := ring.Keys().Servers; !maps.Equal(got, known.Servers) {
		t.Errorf("it knows %v", got)
	}
}
