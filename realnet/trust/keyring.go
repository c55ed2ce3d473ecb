package trust

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"parley/internal/sys/host"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/hostport"
	"parley/realnet/internal/socket"
	"parley/realnet/internal/transport"
	"parley/realnet/wire"
)

// ClusterKeys holds the server keys that a client knows for one cluster. Programs store it as JSON.
type ClusterKeys struct {
	Cluster  string         `json:"cluster,omitempty"`  // the cluster ID, once a server has reported it
	Servers  map[string]Key `json:"servers"`            // by address; any of the keys is accepted at any address
	Required bool           `json:"required,omitempty"` // all servers have keys, so plaintext is never used
	// UserConfirmed is true if a user supplied or confirmed the first key. Otherwise, a different cluster may replace
	// this one on loopback without confirmation, because local clusters are often created and discarded.
	UserConfirmed bool `json:"chosen,omitempty"`
	// Epoch and Index are the version of the server list, or 0 if it is unknown.
	Epoch uint64 `json:"epoch,omitempty"`
	Index uint64 `json:"index,omitempty"`
	// StatusKey authorises requests for a server's detailed status. It can be obtained only from a server's data
	// directory, and is never stored as JSON.
	StatusKey []byte `json:"-"`
}

func (k ClusterKeys) clone() ClusterKeys {
	servers := map[string]Key{}
	maps.Copy(servers, k.Servers)
	k.Servers = servers
	return k
}

// Has reports whether key belongs to one of the servers.
func (k ClusterKeys) Has(key Key) bool {
	return fingerprint.IsSet(key) && slices.Contains(slices.Collect(maps.Values(k.Servers)), key)
}

// Keyring decides which servers the clients of one cluster accept, and learns the keys of other servers from the
// accepted ones. It is safe for concurrent use.
type Keyring struct {
	keysHandle // gives clients access to the unexported methods; see clientKeys

	save                func(ClusterKeys)
	plaintextOnLoopback bool // always use plaintext on loopback, even if keys are known

	mu    sync.Mutex
	keys  ClusterKeys
	saved ClusterKeys
	// dialErrors holds the TLS error of the last dial to each address, because gRPC preserves only an error's text.
	dialErrors  map[string]*TLSError
	lastRefresh time.Time // rate-limits refreshCandidates
}

// NewKeyring returns a Keyring that starts with the known keys, which may be empty. If save is not nil, it is called
// after each change.
func NewKeyring(known ClusterKeys, save func(ClusterKeys)) *Keyring {
	r := &Keyring{save: save, keys: known.clone(), saved: known.clone(), dialErrors: map[string]*TLSError{}}
	r.keysHandle = transport.NewKeysHandle(clientKeys{r})
	return r
}

// Keys returns a copy of the currently known keys.
func (r *Keyring) Keys() ClusterKeys {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.keys.clone()
}

// Unknown reports whether address is on another machine and no keys are known. A client rejects such a server until a
// user confirms its key, unless the client is configured as insecure or the server presents a certificate from a CA
// that the system trusts.
func (r *Keyring) Unknown(address string) bool {
	return !hostport.IsLoopback(address) && len(r.Keys().Servers) == 0
}

// dial connects to a server. It uses TLS unless the server is allowed to have no key. See client.Config for the meaning
// of insecure.
func (r *Keyring) dial(ctx context.Context, address string, insecure bool) (_ *transport.Conn, err error) {
	var wrong *TLSError
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.dialErrors[address] = wrong
	}()
	known := r.Keys()
	want := known.Servers[address]
	// Until all servers have keys, any of them may be downgraded to a version without TLS.
	mayClear := !known.Required && (insecure || hostport.IsLoopback(address))
	conn, err := socket.Dial(ctx, address)
	prefersClear := (mayClear && !fingerprint.IsSet(want)) || r.plaintextOnLoopback
	if err != nil || (hostport.IsLoopback(address) && prefersClear) {
		return &transport.Conn{Conn: conn}, err
	}
	noTLS := &TLSError{Server: address, Problem: NoTLS, Want: want}
	c, err := transport.StartTLS(ctx, conn, address, noTLS, func(certs []*x509.Certificate) error {
		return r.verifyServerKey(address, certs, insecure)
	})
	if keyless := (errors.As(err, &wrong) && wrong.Problem == NoTLS) || socket.HungUp(err); keyless && mayClear {
		wrong = nil
		conn, err = socket.Dial(ctx, address)
		return &transport.Conn{Conn: conn}, err
	}
	return c, err
}

// verifyServerKey verifies the key that a server presents in the TLS handshake.
func (r *Keyring) verifyServerKey(address string, certs []*x509.Certificate, insecure bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := &r.keys
	key := fingerprint.Of(certs[0])
	wrong := keyMismatchError(address, certs[0], k.Servers[address], k.Cluster)
	first := wrong.Problem == UnknownKey && !k.Required
	switch {
	case k.Has(key):
	case first && insecure:
		k.Servers[address] = key
	case first && hasTrustedCertificate(address, certs):
	case wrong.Problem == OtherCluster && !k.UserConfirmed && allOnLoopback(k.Servers):
		*k = ClusterKeys{Servers: map[string]Key{address: key}}
	default:
		return wrong
	}
	return nil
}

func allOnLoopback(servers map[string]Key) bool {
	for address := range servers {
		if !hostport.IsLoopback(address) {
			return false
		}
	}
	return true
}

// hasTrustedCertificate reports whether the server's certificate is signed by a CA that the system trusts, which is the
// case when a proxy terminates TLS in front of it.
func hasTrustedCertificate(address string, certs []*x509.Certificate) bool {
	host, _, _ := net.SplitHostPort(address)
	options := x509.VerifyOptions{DNSName: host, Intermediates: x509.NewCertPool()}
	for _, c := range certs[1:] {
		options.Intermediates.AddCert(c)
	}
	_, err := certs[0].Verify(options)
	return err == nil
}

// memberWithKey is a cluster member as listed in a ServerHello or a StatusReply.
type memberWithKey interface {
	GetId() uint64
	GetAddress() string
	GetKey() []byte
}

// announcedKeys returns the cluster keys that the server with the given ID has announced. The server's own key is also
// listed under the address at which it was reached.
func announcedKeys[M memberWithKey](address string, cluster []byte, id uint64, members []M) ClusterKeys {
	told := ClusterKeys{Cluster: hex.EncodeToString(cluster), Servers: map[string]Key{}, Required: true}
	for _, m := range members {
		key := fingerprint.From(m.GetKey())
		told.Servers[m.GetAddress()] = key
		told.Required = told.Required && fingerprint.IsSet(key)
		if m.GetId() == id {
			told.Servers[address] = key
		}
	}
	return told
}

// mergeAnnouncedKeys merges the keys that the server at address has announced, if the announcement can be trusted.
// shown is the key that the server presented in TLS.
func (r *Keyring) mergeAnnouncedKeys(address string, shown Key, told ClusterKeys) {
	if !fingerprint.IsSet(told.Servers[address]) { // the server runs a version without keys
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	k := &r.keys
	before := r.saved
	age := cmp.Or(cmp.Compare(told.Epoch, k.Epoch), cmp.Compare(told.Index, k.Index))
	// A recovered cluster has a new ID and a later epoch, but its server keeps its key.
	recovered := fingerprint.IsSet(shown) && told.Epoch > max(k.Epoch, 1)
	// Behind a proxy, the client never sees the server's own key.
	isProxy := fingerprint.IsSet(shown) && (!k.Has(shown) || shown != told.Servers[address])
	lacksRequiredTLS := !fingerprint.IsSet(shown) && k.Required
	isOtherCluster := k.Cluster != "" && k.Cluster != told.Cluster && !recovered
	isOutdated := told.Epoch != 0 && age < 0
	if isProxy || lacksRequiredTLS || isOtherCluster || isOutdated {
		return
	}
	if age > 0 && told.Required && fingerprint.IsSet(shown) { // stop trusting servers that were removed
		maps.DeleteFunc(k.Servers, func(_ string, key Key) bool { return !told.Has(key) })
		k.Epoch = told.Epoch
		k.Index = told.Index
	}
	for address, key := range told.Servers {
		if !fingerprint.IsSet(k.Servers[address]) ||
			// While keys are still accepted on first use, a known key is never replaced.
			(k.Required && fingerprint.IsSet(key)) {
			k.Servers[address] = key
		}
	}
	k.Cluster = told.Cluster
	k.Required = k.Required || told.Required
	hasChanged := k.Cluster != before.Cluster || k.Index != before.Index || k.Required != before.Required ||
		!maps.Equal(k.Servers, before.Servers)
	if r.save != nil && hasChanged {
		r.saved = k.clone()
		r.save(k.clone())
	}
}

// lastDialError returns the TLS error with which the last dial to address failed, or err if there is none.
func (r *Keyring) lastDialError(address string, err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if wrong := r.dialErrors[address]; wrong != nil {
		return wrong
	}
	return err
}

// refreshCandidates returns the trusted servers that may know about a key that was rejected. It returns them at most
// once per second, and nil otherwise.
func (r *Keyring) refreshCandidates() (addresses []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.lastRefresh) < time.Second {
		return nil
	}
	r.lastRefresh = time.Now()
	for address, key := range r.keys.Servers {
		if fingerprint.IsSet(key) && r.dialErrors[address] == nil {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// AskStatus requests the status of the server at address, and verifies the server's key if it is known.
func (k ClusterKeys) AskStatus(ctx context.Context, address string) (*wire.StatusReply, error) {
	return k.askStatus(ctx, transport.Target{Address: address})
}

// AskStatusAfterDiskTest is like AskStatus, but the server first syncs a small file, which reveals a stalled disk in an
// idle cluster. If the sync takes more than a second, the server responds with DiskTestOverdue.
func (k ClusterKeys) AskStatusAfterDiskTest(ctx context.Context, address string) (*wire.StatusReply, error) {
	return k.askStatus(ctx, transport.Target{Address: address, TestDisk: true})
}

func (k ClusterKeys) askStatus(ctx context.Context, target transport.Target) (*wire.StatusReply, error) {
	target.Keys = transport.KeysOf(NewKeyring(k, nil))
	target.Insecure = true
	target.Network = host.From(ctx).Network
	cc, err := target.Dial()
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	return target.AskDetails(ctx, cc, k.StatusKey)
}
