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

// These are the virtual cluster's domain and ports. Host names end in .test, and exist only on the virtual network.
const (
	domain      = "chat.test"
	grpcPort    = ":2056"
	metricsPort = ":2057"
	webPort     = ":443"
)

// virtualCluster is the platform that runs in virtual time. Each server runs the real parleyd on its own virtual
// machine, and each user's device has a machine too.
type virtualCluster struct {
	*storm
	plan               Plan
	unit               virtual.Unit
	net                *virtual.Network
	watchdog           *virtual.Watchdog
	certFile           string // the web app's certificate and key
	nextCert           []byte // the contents of that file after a renewal
	trustedCerts       *x509.CertPool
	tlsConnections     atomic.Int64
	outbox             io.Closer // the first user's outbox file; nil until it is opened
	bots               *bots     // nil until they have joined
	stalls             stalledClients
	pinnedBrowserCount uint64 // number of browsers that were pinned to one server
	sharedCheckState

	slowestRecovery time.Duration // longest time from the end of a fault to a clean status
	injected        permittedCauses
	faultsEndedAt   time.Time // zero until the last round is over

	s3            *s3mem.Backend   // nil: the plan needs no bucket
	bucket        *backupBucket    // nil without continuous backup
	abandoned     *abandonedBranch // nil until a rollback with continuous backup
	lost          *lostCluster     // nil until totalLoss
	identityFlags []string         // the secret keys of all backups
	outsiderCount int              // number of names given to unrecorded clients
	formerMembers int              // number of members of all clusters that were replaced

	onNewMachine      func(*machine) // if set, prepares each new server's machine
	machineByServer   map[*server]*machine
	endpointByMachine sync.Map // maps each server's *virtual.Machine to its endpointID
	startedMachines   sync.Map // the set of *machine values that have started

	hasSporadicDiskErrors atomic.Bool // see machine.drawSporadicError
	sporadicDiskErrors    atomic.Int64
	// snapshotFailedAt is when a sporadic disk error last hit the write of a snapshot, or nil.
	snapshotFailedAt atomic.Pointer[time.Time]

	mu      sync.Mutex // guards devices, which users add concurrently
	devices map[string]*device
}

// device is the machine of a client, and its one process.
type device struct {
	*virtual.Machine
	*virtual.Process
}

// newVirtualCluster must be called inside the bubble.
func newVirtualCluster(s *storm, p Plan, unit virtual.Unit) (*virtualCluster, error) {
	c := &virtualCluster{storm: s, plan: p, unit: unit, net: virtual.NewNetwork(p.linkDelay),
		machineByServer: map[*server]*machine{}, devices: map[string]*device{}}
	s.platform = c
	s.extendWait = c.allowSnapshotRetry
	c.net.Inspect = c.requireTLS
	return c, c.makeCertificate()
}

// requireTLS fails the test if a connection doesn't use TLS. Only the metrics port and the S3 service are exempt.
func (c *virtualCluster) requireTLS(to *virtual.Machine, first []byte) {
	if to.Name == s3Name {
		return
	}
	if first[0] == tlsHandshake {
		c.tlsConnections.Add(1)
	} else if !bytes.Contains(first, []byte("\r\nHost: "+to.Name+metricsPort)) {
		c.fail(fmt.Errorf("a connection to %s is in clear text: %.30q", to.Name, first))
	}
}

func (c *virtualCluster) tlsConnectionCount() int64 { return c.tlsConnections.Load() }

// makeCertificate installs the first certificate, and prepares its renewal.
func (c *virtualCluster) makeCertificate() (err error) {
	c.trustedCerts = x509.NewCertPool()
	c.certFile = filepath.Join(c.dir, "page.pem")
	first, firstErr := c.issueCertificate()
	c.nextCert, err = c.issueCertificate()
	return errors.Join(firstErr, err, os.WriteFile(c.certFile, first, 0o600))
}

// issueCertificate returns a trusted certificate for the shared name and for the servers' own, with its key.
func (c *virtualCluster) issueCertificate() ([]byte, error) {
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
	c.trustedCerts.AppendCertsFromPEM(text)
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})...)
	return text, errors.Join(certErr, keyErr)
}

// device returns the machine of a user, a browser, a bot or the operator. The first call creates it.
func (c *virtualCluster) device(name string) *device {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.devices[name] == nil {
		m := c.net.Add(name + ".people.test")
		c.devices[name] = &device{m, m.NewProcess()}
	}
	return c.devices[name]
}

// transport returns an HTTPS transport that connects from the named device.
func (c *virtualCluster) transport(name string) *http.Transport {
	return &http.Transport{DialContext: c.device(name).DialContext, TLSClientConfig: &tls.Config{RootCAs: c.trustedCerts}}
}

func (c *virtualCluster) assignAddresses(v *server) error {
	name := v.String() + "." + domain
	v.listen = name + grpcPort
	v.advertised = v.listen
	v.webURL = "https://" + name
	m := newMachine(c, v, c.net.Add(name))
	c.net.Alias(domain, m.Machine)
	c.machineByServer[v] = m
	c.endpointByMachine.Store(m.Machine, v.endpointID())
	if c.onNewMachine != nil {
		c.onNewMachine(m)
	}
	return nil
}

func (c *virtualCluster) endpointOf(m *virtual.Machine) endpointID {
	if p, isServer := c.endpointByMachine.Load(m); isServer {
		return p.(endpointID)
	}
	return clients
}

// serveFlags returns a server's command line: the flags of the systemd unit and of the test with real processes, and
// those that serve the web app under the server's own host name.
func (c *virtualCluster) serveFlags(m *machine) []string {
	flags := slices.Concat([]string{"serve"}, c.unit.Switches, strings.Fields("--share 100 --file-grace 1s"))
	flags = append(flags, "--ballast", fmt.Sprint(cmp.Or(c.plan.ballastBytes>>20, 1), "MiB"))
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

func (c *virtualCluster) machineContext(v *server) context.Context {
	return host.With(c.ctx, host.Host{Network: c.machineByServer[v].operatorProcess, SharesProcess: true})
}

// commandError describes a parleyd command that exited with an error.
type commandError struct {
	args   []string
	code   int
	output string
}

func (e *commandError) Error() string {
	return fmt.Sprintf("parleyd %s: exit code %d\n%s", strings.Join(e.args, " "), e.code, strings.TrimSpace(e.output))
}

func (e *commandError) ExitCode() int { return e.code }

func (c *virtualCluster) parleydAt(v *server, stdin string, args ...string) (string, error) {
	var stdout, stderr strings.Builder
	if code := parleydtest.Run(c.machineContext(v), args, strings.NewReader(stdin), &stdout, &stderr); code != 0 {
		return "", &commandError{args, code, stdout.String() + stderr.String()}
	}
	return strings.TrimSpace(stdout.String()), nil
}

func (c *virtualCluster) start(v *server) error       { return c.machineByServer[v].start() }
func (c *virtualCluster) isRunning(v *server) bool    { return c.machineByServer[v].isServiceActive() }
func (c *virtualCluster) exposeStore(v *server) error { return c.machineByServer[v].exposeStore() }
func (c *virtualCluster) checkExit(v *server) error   { return c.machineByServer[v].checkExits() }

// signalAndWait sends a signal to the servers and stops their services, so that they stay down.
func (c *virtualCluster) signalAndWait(signal syscall.Signal, servers ...*server) (err error) {
	if signal == syscall.SIGKILL {
		err = c.killSimultaneously(servers, (*machine).kill)
	}
	return errors.Join(err, c.stopServices(servers))
}

// killSimultaneously kills servers at the same instant. It copies all their directories first, because killing one
// server wakes goroutines in the others.
func (c *virtualCluster) killSimultaneously(servers []*server, blow func(*machine)) (err error) {
	synctest.Wait()
	for _, v := range servers {
		err = errors.Join(err, c.machineByServer[v].prepareKill())
	}
	for _, v := range servers {
		blow(c.machineByServer[v])
	}
	return err
}

// stopServices simulates systemctl stop.
func (c *virtualCluster) stopServices(servers []*server) (err error) {
	for _, v := range servers {
		c.machineByServer[v].stopService()
	}
	for _, v := range servers {
		err = errors.Join(err, c.machineByServer[v].awaitInactive())
	}
	return err
}

// freeze suspends a server's connections and its disk. Unlike in a really frozen process, its timers keep running.
func (c *virtualCluster) freeze(v *server) (thaw func() error) {
	m := c.machineByServer[v]
	sockets := m.currentProcess.Load().sockets
	sockets.SetFrozen(true)
	mend := m.beginDiskFault(&diskFault{stalls: true, affectsReads: true})
	return func() error {
		sockets.SetFrozen(false)
		mend()
		return nil
	}
}

// partition partitions the network. In half of the rounds, links that are blocked in both directions drop packets like a
// broken cable. Otherwise they hold data back like a hung proxy.
func (c *virtualCluster) partition(r *round, blocks func(from, to endpointID) bool) (heal func() (held bool)) {
	drops := r.random().IntN(2) == 0
	c.net.Shape(func(from, to *virtual.Machine) virtual.Link {
		switch a, b := c.endpointOf(from), c.endpointOf(to); {
		case !blocks(a, b):
			return virtual.Link{}
		case drops && blocks(b, a):
			return virtual.Link{State: virtual.Dropping}
		}
		return virtual.Link{State: virtual.Holding}
	})
	return func() bool {
		if r.resetsConnections {
			c.net.BreakHindered()
		}
		return c.net.Shape(nil)
	}
}

// diskComplaint matches what a server logs about a disk that is full or fails.
var diskComplaint = regexp.MustCompile(`the disk is full|has run out of disk space|cannot read or write its data`)

// isExpectedLogError reports whether a logged error results from an injected disk fault or an interrupted backup. A
// disk that is merely slow explains no error.
func (c *virtualCluster) isExpectedLogError(v *server, logged []byte) bool {
	m := c.machineByServer[v]
	stalled := m.hasStalled.Load() && bytes.Contains(logged, []byte("the disk is not responding"))
	return stalled || c.isExpectedBackupError(logged) || (m.diskWasBad.Load() && diskComplaint.Match(logged))
}

// close ends all servers, and leaves their stores in their directories.
func (c *virtualCluster) close() error {
	err := c.signalAndWait(syscall.SIGKILL, c.servers...)
	for _, m := range c.machineByServer {
		m.operatorProcess.Exit()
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
