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

	"parley/internal/host"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/hostport"
	"parley/realnet/internal/socket"
	"parley/realnet/internal/transport"
	"parley/realnet/wire"
)

// ClusterKeys is what a client knows of the keys of one cluster. A program keeps it as JSON.
type ClusterKeys struct {
	Cluster  string         `json:"cluster,omitempty"`  // its id, once a server has told it
	Servers  map[string]Key `json:"servers"`            // by address; each key is accepted at all of them
	Required bool           `json:"required,omitempty"` // all servers have keys: clear text is never spoken
	// Chosen says that a person gave or confirmed the first key. If not, another cluster may take the place of this one
	// on loopback, where clusters are made and thrown away, and no key is asked about.
	Chosen bool `json:"chosen,omitempty"`
	// Epoch and Index say how new the list of servers is; 0: not known.
	Epoch uint64 `json:"epoch,omitempty"`
	Index uint64 `json:"index,omitempty"`
	// StatusKey, which only a server's directory gives, has servers tell the details of their status. It
	// is never kept as JSON.
	StatusKey []byte `json:"-"`
}

func (k ClusterKeys) clone() ClusterKeys {
	servers := map[string]Key{}
	maps.Copy(servers, k.Servers)
	k.Servers = servers
	return k
}

// Has says whether a key is that of one of the servers.
func (k ClusterKeys) Has(key Key) bool {
	return fingerprint.Known(key) && slices.Contains(slices.Collect(maps.Values(k.Servers)), key)
}

// Keyring decides which servers the clients of one cluster accept, and learns the keys of the others from those. It is
// safe for concurrent use.
type Keyring struct {
	handle // by which clients reach the unexported methods: see clientKeys

	save      func(ClusterKeys)
	clearHere bool // loopback is spoken to in clear text, whatever is known

	mu      sync.Mutex
	keys    ClusterKeys
	saved   ClusterKeys
	refused map[string]*TLSError // why the last connection to an address was not made: gRPC keeps only an error's text
	asked   time.Time            // see whomToAsk
}

// NewKeyring begins with what is known, which may be nothing. save, if not nil, is told of each change.
func NewKeyring(known ClusterKeys, save func(ClusterKeys)) *Keyring {
	r := &Keyring{save: save, keys: known.clone(), saved: known.clone(), refused: map[string]*TLSError{}}
	r.handle = transport.NewHandle(clientKeys{r})
	return r
}

// Keys is what is known now.
func (r *Keyring) Keys() ClusterKeys {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.keys.clone()
}

// Unknown says that nothing is known of a server on another machine: no connection is made until somebody
// confirms its key.
func (r *Keyring) Unknown(address string) bool {
	return !hostport.IsLoopback(address) && len(r.Keys().Servers) == 0
}

// dial connects to a server, with TLS unless it may have no key. insecure is that of client.Config.
func (r *Keyring) dial(ctx context.Context, address string, insecure bool) (_ *transport.Conn, err error) {
	var wrong *TLSError
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.refused[address] = wrong
	}()
	known := r.Keys()
	want := known.Servers[address]
	// until all have keys, one may go back to a version without
	mayClear := !known.Required && (insecure || hostport.IsLoopback(address))
	conn, err := socket.Dial(ctx, address)
	prefersClear := (mayClear && !fingerprint.Known(want)) || r.clearHere
	if err != nil || (hostport.IsLoopback(address) && prefersClear) {
		return &transport.Conn{Conn: conn}, err
	}
	noTLS := &TLSError{Server: address, Problem: NoTLS, Want: want}
	c, err := transport.StartTLS(ctx, conn, address, noTLS, func(certs []*x509.Certificate) error {
		return r.accept(address, certs, insecure)
	})
	if keyless := (errors.As(err, &wrong) && wrong.Problem == NoTLS) || socket.HungUp(err); keyless && mayClear {
		wrong = nil
		conn, err = socket.Dial(ctx, address)
		return &transport.Conn{Conn: conn}, err
	}
	return c, err
}

// accept checks the key that a server shows.
func (r *Keyring) accept(address string, certs []*x509.Certificate, insecure bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := &r.keys
	key := fingerprint.Of(certs[0])
	wrong := wrongKey(address, certs[0], k.Servers[address], k.Cluster)
	first := wrong.Problem == UnknownKey && !k.Required
	switch {
	case k.Has(key):
	case first && insecure:
		k.Servers[address] = key
	case first && certified(address, certs):
	case wrong.Problem == OtherCluster && !k.Chosen && onLoopback(k.Servers):
		*k = ClusterKeys{Servers: map[string]Key{address: key}}
	default:
		return wrong
	}
	return nil
}

func onLoopback(servers map[string]Key) bool {
	for address := range servers {
		if !hostport.IsLoopback(address) {
			return false
		}
	}
	return true
}

// certified says that an authority which the system trusts vouches for a server: a proxy ends TLS in front of it.
func certified(address string, certs []*x509.Certificate) bool {
	host, _, _ := net.SplitHostPort(address)
	options := x509.VerifyOptions{DNSName: host, Intermediates: x509.NewCertPool()}
	for _, c := range certs[1:] {
		options.Intermediates.AddCert(c)
	}
	_, err := certs[0].Verify(options)
	return err == nil
}

// keyedMember is a member in a hello or in a status.
type keyedMember interface {
	GetId() uint64
	GetAddress() string
	GetKey() []byte
}

// keysTold is what the server with an id says of its cluster's keys, when it is asked at an address.
func keysTold[M keyedMember](address string, cluster []byte, id uint64, members []M) ClusterKeys {
	told := ClusterKeys{Cluster: hex.EncodeToString(cluster), Servers: map[string]Key{}, Required: true}
	for _, m := range members {
		key := fingerprint.From(m.GetKey())
		told.Servers[m.GetAddress()] = key
		told.Required = told.Required && fingerprint.Known(key)
		if m.GetId() == id {
			told.Servers[address] = key
		}
	}
	return told
}

// learn takes what a server has told at an address. shown is its key in TLS.
func (r *Keyring) learn(address string, shown Key, told ClusterKeys) {
	if !fingerprint.Known(told.Servers[address]) { // a version without keys
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	k := &r.keys
	before := r.saved
	age := cmp.Or(cmp.Compare(told.Epoch, k.Epoch), cmp.Compare(told.Index, k.Index))
	recovered := fingerprint.Known(shown) && told.Epoch > max(k.Epoch, 1) // the same key in a new cluster
	// Behind a proxy, the keys are never seen.
	isProxy := fingerprint.Known(shown) && (!k.Has(shown) || shown != told.Servers[address])
	lacksRequiredTLS := !fingerprint.Known(shown) && k.Required
	isOtherCluster := k.Cluster != "" && k.Cluster != told.Cluster && !recovered
	isOutdated := told.Epoch != 0 && age < 0
	if isProxy || lacksRequiredTLS || isOtherCluster || isOutdated {
		return
	}
	if age > 0 && told.Required && fingerprint.Known(shown) { // a server that was removed is not trusted any more
		maps.DeleteFunc(k.Servers, func(_ string, key Key) bool { return !told.Has(key) })
		k.Epoch = told.Epoch
		k.Index = told.Index
	}
	for address, key := range told.Servers {
		if !fingerprint.Known(k.Servers[address]) ||
			(k.Required && fingerprint.Known(key)) { // as long as first keys may be taken, none is changed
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

// explain gives the reason for which no call to an address could be made.
func (r *Keyring) explain(address string, err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if wrong := r.refused[address]; wrong != nil {
		return wrong
	}
	return err
}

// whomToAsk gives the servers that may know more about a key that was refused; once a second.
func (r *Keyring) whomToAsk() (addresses []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.asked) < time.Second {
		return nil
	}
	r.asked = time.Now()
	for address, key := range r.keys.Servers {
		if fingerprint.Known(key) && r.refused[address] == nil {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// AskStatus asks the server at an address how it is, and checks its key if that is known.
func (k ClusterKeys) AskStatus(ctx context.Context, address string) (*wire.StatusReply, error) {
	return k.askStatus(ctx, transport.Target{Address: address})
}

// AskStatusAfterDiskTest is AskStatus, but the server first syncs a small file. That reveals a stalled disk in an idle
// cluster. If the sync needs over a second, the server answers with DiskTestOverdue.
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
