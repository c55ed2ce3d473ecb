//go:build linux && (slow || nightly)

package storm

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"parley/cmd/parleyd/parleydtest"
	"parley/cmd/parleystorm/internal/virtual"
	"parley/internal/sys/host"
)

// All names end in .test, and only the virtual network knows them.
const (
	domain      = "chat.test"
	grpcPort    = ":2056"
	metricsPort = ":2057"
	webPort     = ":443"
)

// machines is the platform in virtual time. Each server is the real parleyd on a machine of its own, and so is each
// person's device.
type machines struct {
	*storm
	plan     Plan
	unit     virtual.Unit
	net      *virtual.Network
	watchdog *virtual.Watchdog
	certFile string // the page's certificate and its key
	nextCert []byte // what replaces that file at a renewal
	trusted  *x509.CertPool
	accepted atomic.Int64
	outbox   io.Closer // nil: nobody has one yet
	bots     *bots     // nil until they have joined
	stalls   stalls
	visits   uint64 // of pinned browsers
	audit

	slowestReturn time.Duration // from a fault's end to a clean status
	injected      injected
	faultsEnded   time.Time // zero until the last round is over

	s3            *s3mem.Backend   // nil: the plan needs no bucket
	bucket        *backupBucket    // nil without continuous backup
	abandoned     *abandonedBranch // nil until a rollback with continuous backup
	lost          *lostCluster     // nil until totalLoss
	identityFlags []string         // the secret keys of all backups
	outsiders     int              // names that were given out
	formerMembers int              // of all clusters that were replaced

	onPlaced func(*machine) // if set, prepares each new server's machine
	byServer map[*server]*machine
	parties  sync.Map // *virtual.Machine to party, for servers
	mirrored sync.Map // the set of each *machine that has started

	hasGlitches atomic.Bool // see machine.glitches
	glitches    atomic.Int64
	// snapshotFailedAt is the time of the last glitch in a write of a snapshot, or nil.
	snapshotFailedAt atomic.Pointer[time.Time]

	mu      sync.Mutex // of devices: people make new ones
	devices map[string]*device
}

// device is the machine of a client, and its one process.
type device struct {
	*virtual.Machine
	*virtual.Process
}

// newMachines must be called inside the bubble.
func newMachines(s *storm, p Plan, unit virtual.Unit) (*machines, error) {
	c := &machines{storm: s, plan: p, unit: unit, net: virtual.NewNetwork(p.linkDelay),
		byServer: map[*server]*machine{}, devices: map[string]*device{}}
	s.platform = c
	s.extendWait = c.allowSnapshotRetry
	c.net.Inspect = c.inspect
	return c, c.makeCertificate()
}

// inspect demands TLS of everybody but the operator, who asks the port for monitoring, and S3.
func (c *machines) inspect(to *virtual.Machine, first []byte) {
	if to.Name == s3Name {
		return
	}
	if first[0] == tlsHandshake {
		c.accepted.Add(1)
	} else if !bytes.Contains(first, []byte("\r\nHost: "+to.Name+metricsPort)) {
		c.fail(fmt.Errorf("a connection to %s is in clear text: %.30q", to.Name, first))
	}
}

func (c *machines) connections() int64 { return c.accepted.Load() }

// makeCertificate installs the first certificate, and prepares its renewal.
func (c *machines) makeCertificate() (err error) {
	c.trusted = x509.NewCertPool()
	c.certFile = filepath.Join(c.dir, "page.pem")
	first, firstErr := c.issueCertificate()
	c.nextCert, err = c.issueCertificate()
	return errors.Join(firstErr, err, os.WriteFile(c.certFile, first, 0o600))
}

// issueCertificate returns a trusted certificate for the shared name and for the servers' own, with its key.
func (c *machines) issueCertificate() ([]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	const year = 365 * 24 * time.Hour
	cert := &x509.Certificate{DNSNames: []string{domain, "*." + domain}, NotBefore: time.Now().Add(-year),
		NotAfter: time.Now().Add(year)}
	certDER, certErr := x509.CreateCertificate(rand.Reader, cert, cert, key.Public(), key)
	keyDER, keyErr := x509.MarshalPKCS8PrivateKey(key)
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certDER})
	c.trusted.AppendCertsFromPEM(text)
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})...)
	return text, errors.Join(certErr, keyErr)
}

// device returns the machine of a person, a page, a bot or the operator. The first call makes it.
func (c *machines) device(name string) *device {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.devices[name] == nil {
		m := c.net.Add(name + ".people.test")
		c.devices[name] = &device{m, m.NewProcess()}
	}
	return c.devices[name]
}

// transport returns what speaks HTTPS from a device.
func (c *machines) transport(name string) *http.Transport {
	return &http.Transport{DialContext: c.device(name).DialContext, TLSClientConfig: &tls.Config{RootCAs: c.trusted}}
}

func (c *machines) assignAddresses(v *server) error {
	name := v.String() + "." + domain
	v.listen = name + grpcPort
	v.advertised = v.listen
	v.web = "https://" + name
	m := newMachine(c, v, c.net.Add(name))
	c.net.Alias(domain, m.Machine)
	c.byServer[v] = m
	c.parties.Store(m.Machine, v.endpointID())
	if c.onPlaced != nil {
		c.onPlaced(m)
	}
	return nil
}

func (c *machines) partyOf(m *virtual.Machine) endpointID {
	if p, isServer := c.parties.Load(m); isServer {
		return p.(endpointID)
	}
	return clients
}

// serveFlags are those of the unit and of the storm on processes, with a page under the server's own name.
func (c *machines) serveFlags(m *machine) []string {
	flags := slices.Concat([]string{"serve"}, c.unit.Switches, strings.Fields("--share 100 --file-grace 1s"))
	flags = append(flags, "--ballast", fmt.Sprint(cmp.Or(c.plan.ballast>>20, 1), "MiB"))
	if c.plan.logsInputs {
		flags = append(flags, "--diary", m.server.dir+".inputs")
	}
	flags = append(flags, "--data", m.server.dir, "--purge-after", c.plan.purgeAfter.String())
	if m.isTrial {
		return append(flags, "--web", "off")
	}
	return append(slices.Concat(flags, c.backupFlags(), m.extraFlags), "--metrics", m.Name+metricsPort,
		"--web", m.Name+webPort, "--web-cert", c.certFile, "--web-url", "https://"+domain, "--web-name", m.Name)
}

func (c *machines) machineContext(v *server) context.Context {
	return host.With(c.ctx, host.Host{Network: c.byServer[v].shell, SharesProcess: true})
}

// commandError is the end of a command that has failed.
type commandError struct {
	args   []string
	code   int
	output string
}

func (e *commandError) Error() string {
	return fmt.Sprintf("parleyd %s: exit code %d\n%s", strings.Join(e.args, " "), e.code, strings.TrimSpace(e.output))
}

func (e *commandError) ExitCode() int { return e.code }

func (c *machines) parleydAt(v *server, stdin string, args ...string) (string, error) {
	var stdout, stderr strings.Builder
	if code := parleydtest.Run(c.machineContext(v), args, strings.NewReader(stdin), &stdout, &stderr); code != 0 {
		return "", &commandError{args, code, stdout.String() + stderr.String()}
	}
	return strings.TrimSpace(stdout.String()), nil
}

func (c *machines) start(v *server) error     { return c.byServer[v].start() }
func (c *machines) runs(v *server) bool       { return c.byServer[v].active() }
func (c *machines) showStore(v *server) error { return c.byServer[v].showStore() }
func (c *machines) checkExit(v *server) error { return c.byServer[v].checkExits() }

// end also stops the services, so that the servers stay down.
func (c *machines) end(signal syscall.Signal, servers ...*server) (err error) {
	if signal == syscall.SIGKILL {
		err = c.strike(servers, (*machine).kill)
	}
	return errors.Join(err, c.stopServices(servers))
}

// strike kills servers at one instant. A blow wakes goroutines, also of the other servers, so all directories are
// copied first.
func (c *machines) strike(servers []*server, blow func(*machine)) (err error) {
	synctest.Wait()
	for _, v := range servers {
		err = errors.Join(err, c.byServer[v].prepareKill())
	}
	for _, v := range servers {
		blow(c.byServer[v])
	}
	return err
}

// stopServices is systemctl stop.
func (c *machines) stopServices(servers []*server) (err error) {
	for _, v := range servers {
		c.byServer[v].stopService()
	}
	for _, v := range servers {
		err = errors.Join(err, c.byServer[v].awaitInactive())
	}
	return err
}

// freeze holds a server's connections and its disk. Its timers go on, which those of a frozen process do not.
func (c *machines) freeze(v *server) (thaw func() error) {
	m := c.byServer[v]
	sockets := m.life.Load().sockets
	sockets.SetFrozen(true)
	mend := m.troubleDisk(&diskTrouble{stalls: true, readsToo: true})
	return func() error {
		sockets.SetFrozen(false)
		mend()
		return nil
	}
}

// cut is a broken cable in half of the rounds in which it goes both ways, and otherwise a proxy that hangs.
func (c *machines) cut(r *round, blocks func(from, to endpointID) bool) (heal func() (held bool)) {
	drops := r.random().IntN(2) == 0
	c.net.Shape(func(from, to *virtual.Machine) virtual.Link {
		switch a, b := c.partyOf(from), c.partyOf(to); {
		case !blocks(a, b):
			return virtual.Link{}
		case drops && blocks(b, a):
			return virtual.Link{State: virtual.Dropping}
		}
		return virtual.Link{State: virtual.Holding}
	})
	return func() bool {
		if r.reset {
			c.net.BreakHindered()
		}
		return c.net.Shape(nil)
	}
}

// diskComplaint matches what a server logs about a disk that is full or fails.
var diskComplaint = regexp.MustCompile(`the disk is full|has run out of disk space|cannot read or write its data`)

// excuses only what the storm has done to a disk. A slow one excuses nothing.
func (c *machines) excuses(v *server, logged []byte) bool {
	m := c.byServer[v]
	stalled := m.hasStalled.Load() && bytes.Contains(logged, []byte("the disk is not responding"))
	return stalled || c.excusesBackup(logged) || (m.diskWasBad.Load() && diskComplaint.Match(logged))
}

// close ends all servers, and leaves their stores in their directories.
func (c *machines) close() error {
	err := c.end(syscall.SIGKILL, c.servers...)
	for _, m := range c.byServer {
		m.shell.Exit()
	}
	for _, d := range c.devices {
		d.Exit()
	}
	c.watchers.Wait()
	if c.outbox != nil {
		err = errors.Join(err, c.outbox.Close())
	}
	return err
}
