package serverdir

import (
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"parley/core/raft"
	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// This file stores a server's Ed25519 key pair and the public keys of the other members. There is no CA: certificates
// are self-signed and keys are pinned. realnet/peer_keys.go describes how servers learn each other's keys.

const (
	keyName  = "key.pem"   // the server's private key
	keysName = "keys.json" // public keys of this server and the founders that it has linked with, by name
)

// ServerKeys holds a server's own key pair and the members' public keys.
type ServerKeys struct {
	disk   disk.Disk
	dir    string
	home   *Home
	Cert   tls.Certificate      // this server's own; set only by OpenKeys
	Roster func() *raft.Members // supplies the keys of servers that joined later

	writeMu disk.Mutex                           // serialises Pin; held during disk I/O
	pinned  atomic.Pointer[map[string]trust.Key] // contents of keysName; copied on write
}

// OpenKeys loads the keys in a server's directory. It generates a key pair if the server has never had one.
func OpenKeys(d disk.Disk, dir string, h *Home) (*ServerKeys, error) {
	k, err := LoadKeys(d, dir, h)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, keyName)
	had := k.Of(h.ID)
	if h.joined != nil {
		_ = d.Rename(filepath.Join(dir, joinKeyName), path) // fails harmlessly if it was already renamed
	}
	private, err := readPrivateKey(d, path)
	if errors.Is(err, fs.ErrNotExist) && !fingerprint.IsSet(had) {
		private, err = makePrivateKey(d, path)
	}
	if err == nil {
		k.Cert, err = SelfSignedCert(private, h)
	}
	if err == nil && fingerprint.IsSet(had) && had != fingerprint.Of(k.Cert.Leaf) {
		err = fmt.Errorf("%s contains the key %v, but the other servers expect %v",
			path, trust.Key(fingerprint.Of(k.Cert.Leaf)), had)
	}
	if err != nil {
		return nil, fmt.Errorf("read this server's key: %w (if it is lost: docs/operating/security.md, \"A lost key\")",
			err)
	}
	return k, k.Pin(h.ID, fingerprint.Of(k.Cert.Leaf))
}

// LoadKeys loads the members' public keys, but not the private key.
func LoadKeys(d disk.Disk, dir string, h *Home) (*ServerKeys, error) {
	k := &ServerKeys{disk: d, dir: dir, home: h, Roster: h.Configuration}
	members := map[string]trust.Key{}
	text, err := disk.ReadFile(d, filepath.Join(dir, keysName), bounded.Record)
	if err == nil {
		err = json.Unmarshal(text, &members)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s (you can copy it from any other server): %w", filepath.Join(dir, keysName), err)
	}
	k.pinned.Store(&members)
	return k, nil
}

func readPrivateKey(d disk.Disk, path string) (ed25519.PrivateKey, error) {
	if info, err := d.Stat(path); err == nil && info.Mode().Perm()&0o077 != 0 {
		if err := os.Chmod(path, 0o600); err != nil { // copying the directory may have lost the permissions
			return nil, err
		}
	}
	text, err := disk.ReadFile(d, path, bounded.Record)
	if err != nil {
		return nil, err
	}
	if block, _ := pem.Decode(text); block != nil {
		key, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		if private, ok := key.(ed25519.PrivateKey); ok {
			return private, nil
		}
	}
	return nil, fmt.Errorf("%s doesn't contain an Ed25519 key", path)
}

func makePrivateKey(d disk.Disk, path string) (ed25519.PrivateKey, error) {
	_, private, _ := ed25519.GenerateKey(nil)      // never fails
	der, _ := x509.MarshalPKCS8PrivateKey(private) // can't fail for an Ed25519 key
	return private, datadir.ReplaceFileOn(d, path, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

// SelfSignedCert wraps a key in the self-signed certificate that TLS requires. Its validity dates are never checked. Its
// subject has the server's name and the cluster ID, which identify the server but don't authenticate it.
func SelfSignedCert(private ed25519.PrivateKey, h *Home) (tls.Certificate, error) {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: NodeName(h.ID), SerialNumber: hex.EncodeToString(h.Cluster[:])},
		// This NotAfter means "no expiry" (RFC 5280, section 4.1.2.5).
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return tls.Certificate{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private, Leaf: leaf}, err
}

// Of returns a member's public key, or the zero key if it is unknown.
func (k *ServerKeys) Of(id raft.ID) trust.Key {
	return cmp.Or((*k.pinned.Load())[NodeName(id)], trust.Key(k.Roster().Server(id).Key))
}

// HasAllKeys reports whether the keys of all members are known. From then on, clients must use TLS.
func (k *ServerKeys) HasAllKeys() bool {
	for _, m := range k.Roster().Servers {
		if !fingerprint.IsSet(k.Of(m.ID)) {
			return false
		}
	}
	return true
}

// Pin pins and saves a member's first key, and rejects a different one. A zero key means that the member was downgraded
// to a version without TLS, which is allowed only until all members have keys.
func (k *ServerKeys) Pin(id raft.ID, key trust.Key) error {
	k.writeMu.Lock()
	defer k.writeMu.Unlock()
	switch had := k.Of(id); {
	case had == key:
		return nil
	case fingerprint.IsSet(had):
		return &trust.TLSError{Server: NodeName(id), Problem: trust.ChangedKey, Got: key, Want: had}
	}
	members := map[string]trust.Key{}
	maps.Copy(members, *k.pinned.Load())
	members[NodeName(id)] = key
	text, _ := json.MarshalIndent(members, "", "  ") // can't fail for this type
	if err := datadir.ReplaceFileOn(k.disk, filepath.Join(k.dir, keysName), append(text, '\n')); err != nil {
		return fmt.Errorf("save the key of %s: %w", NodeName(id), err)
	}
	k.pinned.Store(&members)
	return nil
}

// MakeKey generates the key of the server in dir now instead of at its first start. The server must not be running.
func MakeKey(dir string) error {
	h, err := LoadHome(dir)
	if err != nil {
		return err
	}
	_, err = OpenKeys(disk.System{}, dir, h)
	return errors.Join(err, datadir.GiveToOwner(dir, dir))
}

// ClusterKeys returns the members' keys that the server knows. It includes the status key, which authorises detailed
// status requests. h must have been loaded from a directory.
func (h *Home) ClusterKeys() (trust.ClusterKeys, error) {
	k, err := LoadKeys(disk.System{}, h.dir, h)
	if err != nil {
		return trust.ClusterKeys{}, err
	}
	keys := trust.ClusterKeys{Cluster: h.ClusterID(), Servers: map[string]trust.Key{},
		Required: k.HasAllKeys(), UserConfirmed: true, StatusKey: wire.StatusKey(h.Secret)}
	for _, m := range h.Servers() {
		keys.Servers[m.Address] = k.Of(m.ID)
	}
	return keys, nil
}

// LoadCertificate returns the server's certificate, without generating a missing key. h must have been loaded from a
// directory.
func (h *Home) LoadCertificate() (tls.Certificate, error) {
	private, err := readPrivateKey(disk.System{}, filepath.Join(h.dir, keyName))
	if err != nil {
		return tls.Certificate{}, err
	}
	return SelfSignedCert(private, h)
}
