// Package realnettest starts clusters of real servers in one process, for tests: real sockets on free
// loopback ports, real stores in temporary directories.
package realnettest

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/loopback"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// Patience is how long a test waits for a fact before it fails. Nothing waits that long when all
// is well.
const Patience = time.Minute

// Options say what cluster to start; the zero value is three servers, open registration, passwords
// at a price of nothing, no limit on sending.
type Options struct {
	Size     int // 0: 3
	Settings *chat.Settings
	Logger   *slog.Logger // nil: silent
	Tuning   replica.Config
	Limits   realnet.Limits
	Diary    func(i int) realnet.Diary // of the i-th server's next life; nil: none
	Older    func(i int) bool          // whether its next life has the version before; nil: none has

	// OpenStore and MakeStore replace the store.
	OpenStore func(dir string, h *serverdir.Home) (store.Store, error)
	MakeStore func(dir string, h *serverdir.Home) error

	Web func(context.Context, *realnet.Gateway) // of each server; nil: none

	Network func(i int) client.Network // of the i-th server; nil: the operating system's

	NoSearch bool

	Published bool // the servers behave as if their web app had a public address

	WallDate func() int64 // of every server, in Unix milliseconds; nil: the operating system's

	OpenBucket func(url string) (realnet.Bucket, error)
}

// Patient timing keeps a leader in its place on a machine that is busy with other things, for tests in
// which nobody fails.
var Patient = replica.Config{Raft: raft.Config{Base: 2 * time.Second, Heartbeat: 100 * time.Millisecond}}

// CheapArgon makes hashing passwords cost nothing.
var CheapArgon = realnet.Argon{MemoryKiB: 8, Passes: 1, Lanes: 1}

// Settings are the default ones without a limit on the sending rate.
func Settings() chat.Settings {
	s := chat.DefaultSettings()
	s.SendPerSec = 0
	return s
}

// Cluster is the servers of one cluster; the i-th is n(i+1). Its methods are for one goroutine.
type Cluster struct {
	Birth   serverdir.Birth
	t       testing.TB
	options Options
	dir     string
	servers []*running

	addresses []string // of the founders, and of those that joined
}

// running is a server under way.
type running struct {
	server *realnet.Server
	stop   context.CancelFunc
	done   sync.WaitGroup
	err    error
}

// Start makes and starts a cluster, and stops it when the test ends.
func Start(t testing.TB, o Options) *Cluster {
	t.Helper()
	if o.Size == 0 {
		o.Size = 3
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.NewTextHandler(io.Discard, nil))
	}
	settings := Settings()
	if o.Settings != nil {
		settings = *o.Settings
	}
	c := &Cluster{t: t, options: o, dir: t.TempDir(), servers: make([]*running, o.Size)}
	var members []serverdir.Member
	c.addresses = FreeAddresses(t, o.Size)
	for i, address := range c.addresses {
		members = append(members, serverdir.Member{ID: raft.ID(i + 1), Address: address})
	}
	var err error
	if c.Birth, err = serverdir.NewBirth("test", members, settings); err != nil {
		t.Fatal(err)
	}
	// The settings also apply to clients behind a proxy or on a simulated network.
	c.Birth.Chosen = []string{"registration", "login-policy", "min-password", "hide-names", "guest-daily-files"}
	if o.Older != nil { // such a cluster was founded by an older version
		c.Birth.Level, c.Birth.TLS = 0, false
		c.Birth.Chosen = nil
	}
	for i, m := range members {
		h := serverdir.Home{Birth: c.Birth, ID: m.ID, Listen: m.Address}
		if err := serverdir.CreateHome(c.Dir(i), h, o.MakeStore); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(c.Close)
	for i := range members {
		c.Restart(i)
	}
	return c
}

// FreeAddresses finds ports that nobody listens on, and that no other test takes until this one ends.
func FreeAddresses(t testing.TB, n int) []string {
	t.Helper()
	addresses, release, err := loopback.Reserve(n)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return addresses
}

// Dir is the directory of a server.
func (c *Cluster) Dir(i int) string { return filepath.Join(c.dir, fmt.Sprint("n", i+1)) }

// Addresses are those of all servers.
func (c *Cluster) Addresses() []string { return slices.Clone(c.addresses) }

// Restart starts a server that does not run.
func (c *Cluster) Restart(i int) {
	c.t.Helper()
	cfg := realnet.ServerConfig{
		Dir: c.Dir(i), Logger: c.options.Logger, Argon: CheapArgon, Tuning: c.options.Tuning,
		OpenStore: c.options.OpenStore, Limits: c.options.Limits, Web: c.options.Web, NoSearch: c.options.NoSearch,
		OpenBucket: c.options.OpenBucket, WallDate: c.options.WallDate,
	}
	if c.options.Network != nil {
		cfg.Network = c.options.Network(i)
	}
	if c.options.Diary != nil {
		cfg.Diary = c.options.Diary(i)
	}
	cfg.PublicWeb = c.options.Published
	if c.options.Older != nil && c.options.Older(i) {
		cfg.Tuning.Older = 1
	}
	server, err := realnet.OpenServer(cfg)
	if err != nil {
		c.t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	r := &running{server: server, stop: stop}
	r.done.Go(func() { r.err = server.Serve(ctx) })
	c.servers[i] = r
}

// Join adds a server, which takes the place of another one unless insteadOf is 0. The i-th server invites it. It gives the new one's index.
func (c *Cluster) Join(i int, insteadOf raft.ID) int {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	added, address := len(c.servers), FreeAddresses(c.t, 1)[0]
	token, err := operator.InviteServer(ctx, c.Dir(i), insteadOf)
	if err == nil {
		_, err = realnet.JoinCluster(ctx, c.Dir(added), token, address, address)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	c.servers, c.addresses = append(c.servers, nil), append(c.addresses, address)
	c.Restart(added)
	return added
}

// Stop asks a server to hand over and end, and waits until it has.
func (c *Cluster) Stop(i int) {
	c.t.Helper()
	c.end(i, func(r *running) { r.stop() })
}

// Abort ends a server as a crash would.
func (c *Cluster) Abort(i int) {
	c.t.Helper()
	c.end(i, func(r *running) { r.server.Abort() })
}

func (c *Cluster) end(i int, how func(*running)) {
	c.t.Helper()
	r := c.servers[i]
	if r == nil {
		return
	}
	how(r)
	r.done.Wait()
	c.servers[i] = nil
	if r.err != nil {
		c.t.Errorf("n%d: %v", i+1, r.err)
	}
}

// Close stops all servers that run, at the same time.
func (c *Cluster) Close() {
	c.t.Helper()
	for _, r := range c.servers {
		if r != nil {
			r.server.Abort()
		}
	}
	for i := range c.servers {
		c.Abort(i)
	}
}

// Status asks a server; nil if it does not answer.
func (c *Cluster) Status(i int) *wire.StatusReply {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	r, _ := trust.ClusterKeys{StatusKey: wire.StatusKey(c.Birth.Secret)}.AskStatus(ctx, c.addresses[i]) // no answer is an answer here
	return r
}

// Leader waits until a majority follows one leader, and says which server that is.
func (c *Cluster) Leader() int {
	c.t.Helper()
	leader := -1
	c.Until("a leader", func() bool {
		leader = c.leader()
		return leader >= 0
	})
	return leader
}

// Upgraded waits until the newest feature level is in force on all servers that run. A new cluster refuses its commands until then.
func (c *Cluster) Upgraded() *Cluster {
	c.t.Helper()
	for i, r := range c.servers {
		c.Until("the newest feature level", func() bool { return r == nil || c.Status(i).GetLevel() == uint32(chat.NewestLevel) })
	}
	return c
}

func (c *Cluster) leader() int {
	follow := map[[2]uint64]int{}
	lowest := slices.IndexFunc(c.servers, func(r *running) bool { return r != nil }) + 1
	// A leader other than the lowest server may hand over within two election timeouts.
	settled := 2*cmp.Or(c.options.Tuning.Raft.Base, 200*time.Millisecond) + 100*time.Millisecond
	for i := range c.servers {
		r := c.Status(i)
		if n := int(r.GetLeader()); n == 0 || n <= len(c.servers) && c.servers[n-1] == nil {
			continue
		}
		if int(r.GetLeader()) == lowest || time.Duration(r.GetLeaderForMs())*time.Millisecond > settled {
			key := [2]uint64{r.GetTerm(), r.GetLeader()}
			if follow[key]++; follow[key] > len(c.servers)/2 {
				return int(r.GetLeader()) - 1
			}
		}
	}
	return -1
}

// Level waits until all running servers have applied and stored the same, and gives the digest; it
// fails the test if digests differ.
func (c *Cluster) Level() (index uint64, digest string) {
	c.t.Helper()
	c.Until("all level", func() bool {
		index, digest = 0, ""
		for i, r := range c.servers {
			if r == nil {
				continue
			}
			st := c.Status(i)
			if st == nil || st.GetDurable() != st.GetLast() || index != 0 && st.GetDurable() != index {
				return false
			}
			got := fmt.Sprintf("%x", st.GetDigest())
			if index != 0 && got != digest {
				c.t.Fatalf("n%d has digest %s at %d, another %s", i+1, got, index, digest)
			}
			index, digest = st.GetDurable(), got
		}
		return index != 0
	})
	return index, digest
}

// Until waits for a fact.
func (c *Cluster) Until(what string, fact func() bool) {
	c.t.Helper()
	Until(c.t, what, fact)
}

// Until looks, ever less often, whether something has become true.
func Until(t testing.TB, what string, fact func() bool) {
	t.Helper()
	for begin := time.Now(); !fact(); {
		waited := time.Since(begin)
		if waited > Patience {
			t.Fatalf("waited %v in vain for %s", Patience, what)
		}
		time.Sleep(min(5*time.Millisecond+waited/4, 100*time.Millisecond)) // most facts cost a connection to each server
	}
}

// Main runs tests that mostly wait for servers: twice as many at once as there are processors, unless -parallel says otherwise.
func Main(m *testing.M) int {
	if err := flag.Set("test.parallel", fmt.Sprint(2*runtime.GOMAXPROCS(0))); err != nil {
		panic(err)
	}
	return m.Run() // which parses the command line
}
