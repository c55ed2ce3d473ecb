package realnet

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
	"parley/internal/disk"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

const (
	keyName  = "key.pem"   // the server's private key
	keysName = "keys.json" // the Key of each founder that it has met, and its own, by name
)

// serverKeys are a server's own key pair, and the keys of the members.
type serverKeys struct {
	disk   disk.Disk
	dir    string
	home   *Home
	cert   tls.Certificate
	roster func() *raft.Members // has the keys of those who joined

	writing disk.Mutex                           // held as long as the disk takes
	members atomic.Pointer[map[string]trust.Key] // as on the disk; the map is never changed
}

// openKeys reads the keys in a server's directory. A server that has never had one gets one.
func openKeys(d disk.Disk, dir string, h *Home) (*serverKeys, error) {
	k, err := readKeys(d, dir, h)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, keyName)
	had := k.of(h.ID)
	if h.joined != nil {
		_ = d.Rename(filepath.Join(dir, joinKeyName), path) // if it is still there
	}
	private, err := readPrivateKey(d, path)
	if errors.Is(err, fs.ErrNotExist) && !fingerprint.Known(had) {
		private, err = makePrivateKey(d, path)
	}
	if err == nil {
		k.cert, err = certify(private, h)
	}
	if err == nil && fingerprint.Known(had) && had != fingerprint.Of(k.cert.Leaf) {
		err = fmt.Errorf("%s has key %v, and the other servers know this one by %v",
			path, trust.Key(fingerprint.Of(k.cert.Leaf)), had)
	}
	if err != nil {
		return nil, fmt.Errorf("read this server's key: %w (if it is lost: docs/operating/security.md, \"A lost key\")",
			err)
	}
	return k, k.set(h.ID, fingerprint.Of(k.cert.Leaf))
}

// readKeys reads the members' keys only.
func readKeys(d disk.Disk, dir string, h *Home) (*serverKeys, error) {
	k := &serverKeys{disk: d, dir: dir, home: h, roster: h.Configuration}
	members := map[string]trust.Key{}
	text, err := disk.ReadFile(d, filepath.Join(dir, keysName))
	if err == nil {
		err = json.Unmarshal(text, &members)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s, of which each other server has a copy: %w", filepath.Join(dir, keysName), err)
	}
	k.members.Store(&members)
	return k, nil
}

func readPrivateKey(d disk.Disk, path string) (ed25519.PrivateKey, error) {
	if info, err := d.Stat(path); err == nil && info.Mode().Perm()&0o077 != 0 {
		if err := os.Chmod(path, 0o600); err != nil { // a copy of the directory may have lost its modes
			return nil, err
		}
	}
	text, err := disk.ReadFile(d, path)
	if err != nil {
		return nil, err
	}
	if block, _ := pem.Decode(text); block != nil {
		key, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		if private, ok := key.(ed25519.PrivateKey); ok {
			return private, nil
		}
	}
	return nil, fmt.Errorf("%s holds no Ed25519 key", path)
}

func makePrivateKey(d disk.Disk, path string) (ed25519.PrivateKey, error) {
	_, private, _ := ed25519.GenerateKey(nil)      // never fails
	der, _ := x509.MarshalPKCS8PrivateKey(private) // knows the type
	return private, datadir.ReplaceFileOn(d, path, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

// certify wraps a key into the certificate that TLS wants. Nobody checks its dates, and its names serve
// only error messages.
func certify(private ed25519.PrivateKey, h *Home) (tls.Certificate, error) {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: NodeName(h.ID), SerialNumber: hex.EncodeToString(h.Cluster[:])},
		// RFC 5280, 4.1.2.5: no end
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return tls.Certificate{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private, Leaf: leaf}, err
}

// of is a member's key, if it is known.
func (k *serverKeys) of(id raft.ID) trust.Key {
	return cmp.Or((*k.members.Load())[NodeName(id)], trust.Key(k.roster().Server(id).Key))
}

// complete says that the keys of all members are known. From then on they speak only TLS to each other.
func (k *serverKeys) complete() bool {
	for _, m := range k.roster().Servers {
		if !fingerprint.Known(k.of(m.ID)) {
			return false
		}
	}
	return true
}

// set takes a member's first key. No key means that it has gone back to a version without TLS, which it
// may until all have one.
func (k *serverKeys) set(id raft.ID, key trust.Key) error {
	k.writing.Lock()
	defer k.writing.Unlock()
	switch had := k.of(id); {
	case had == key:
		return nil
	case !fingerprint.Known(key) && k.complete():
		return &trust.TLSError{Server: NodeName(id), Problem: trust.NoTLS, Want: had}
	case fingerprint.Known(key) && fingerprint.Known(had):
		return &trust.TLSError{Server: NodeName(id), Problem: trust.ChangedKey, Got: key, Want: had}
	}
	members := map[string]trust.Key{}
	maps.Copy(members, *k.members.Load())
	members[NodeName(id)] = key
	text, _ := json.MarshalIndent(members, "", "  ") // plain data
	if err := datadir.ReplaceFileOn(k.disk, filepath.Join(k.dir, keysName), append(text, '\n')); err != nil {
		return fmt.Errorf("save the key of %s: %w", NodeName(id), err)
	}
	k.members.Store(&members)
	return nil
}

// MakeKey gives the server in dir its key now, and not at its first start. The server must not run.
func MakeKey(dir string) error {
	h, err := LoadHome(dir)
	if err != nil {
		return err
	}
	_, err = openKeys(disk.System{}, dir, h)
	return errors.Join(err, datadir.GiveToOwner(dir, dir))
}

// ReadKeys gives the keys that the server in dir knows. With them a status has all details.
func ReadKeys(dir string) (trust.ClusterKeys, error) {
	h, err := LoadHome(dir)
	if err != nil {
		return trust.ClusterKeys{}, err
	}
	k, err := readKeys(disk.System{}, dir, h)
	if err != nil {
		return trust.ClusterKeys{}, err
	}
	keys := trust.ClusterKeys{Cluster: hex.EncodeToString(h.Cluster[:]), Servers: map[string]trust.Key{},
		Required: k.complete(), Chosen: true}
	keys.StatusKey = wire.StatusKey(h.Secret)
	for _, m := range h.Servers() {
		keys.Servers[m.Address] = k.of(m.ID)
	}
	return keys, nil
}
