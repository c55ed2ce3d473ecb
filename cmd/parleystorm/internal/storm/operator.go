//go:build linux && (slow || nightly)

package storm

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"parley/cmd/parleystorm/internal/virtual"
	"parley/internal/sys/bounded"
)

// This file has the rounds in which an operator follows the manual to maintain a cluster that is in use.

// restartAll follows docs/operating/servers.md: each server stops as soon as it may.
func (c *virtualCluster) restartAll(*round) (func() error, error) {
	for _, v := range c.members() {
		if _, err := c.parleydAt(v, "", "status", "--can-stop", "--wait", "2m", "--data", v.dir); err != nil {
			return nil, fmt.Errorf("a server may not stop in a cluster that is well: %w", err)
		}
		restart, err := c.stopServers(syscall.SIGTERM, v)
		if err == nil {
			err = restart()
		}
		if err != nil {
			return nil, err
		}
	}
	return noCleanup, nil
}

// shrinkCluster removes one server, which leaves an even number of voters, and stops as many of those as status allows.
// It then adds a server again.
func (c *virtualCluster) shrinkCluster(r *round) (func() error, error) {
	r.victim.isRemoved = true
	if err := inOrder(c.commandStep(r.partner, "members", "remove", r.victim.String()), c.awaitMembers); err != nil {
		return nil, err
	}
	c.updateClients()
	r.victim = r.partner
	return c.awaitMembers, inOrder(c.awaitCleanStatus, c.stopWhileAllowed, func() error { return c.join(r.partner, nil) })
}

// stopWhileAllowed asks --can-stop about each server in turn, and requires progress after every stop that it allows.
func (c *virtualCluster) stopWhileAllowed() error {
	check := verdictCheck{virtualCluster: c, random: c.injected.random}
	var restarts []func() error
	for _, v := range c.members() {
		if _, refusal := c.parleydAt(v, "", "status", "--can-stop", "--data", v.dir); refusal != nil {
			continue
		}
		c.logStep("  status says that %v may stop", v)
		restart, err := c.stopServers(syscall.SIGTERM, v)
		if err != nil {
			return err
		}
		restarts = append(restarts, restart)
		if !check.sendWithin(answerWithin) {
			return errors.Join(c.check(),
				verdictError("no message was acknowledged in %v after --can-stop allowed %v to stop", answerWithin, v))
		}
	}
	return inOrder(append(restarts, c.awaitCleanStatus)...)
}

// rollingUpdate simulates a Kubernetes rolling update of the Helm chart: each pod restarts at a new address, and the
// next one stops as soon as that pod is ready. Only the servers cache the old address, because clients connect through
// a Service.
func (c *virtualCluster) rollingUpdate(r *round) (func() error, error) {
	random := r.random()
	cachedFor := func(asker *virtual.Machine) time.Duration {
		cached := time.Duration(random.Int64N(int64(r.minDuration)))
		if c.endpointOf(asker) == clients {
			return 0
		}
		return cached
	}
	for _, v := range c.members() {
		if err := c.restartAtNewAddresses(cachedFor, v); err != nil {
			return nil, err
		}
		if err := c.await(fmt.Sprintf("%v to be ready", v), func() error { return c.askReadiness(v) }); err != nil {
			return nil, err
		}
		c.logStep("  %v is ready at its new address", v)
	}
	return noCleanup, nil
}

// askReadiness sends the Helm chart's readiness probe from the server's own machine.
func (c *virtualCluster) askReadiness(v *server) error {
	return c.probe(v, "https", webPort+"/readyz?reachable")
}

func (c *virtualCluster) askMonitor(v *server, path string) error {
	return c.probe(v, "http", metricsPort+path)
}

// probe returns nil if a port of the server answers a request from its own machine with 200.
func (c *virtualCluster) probe(v *server, scheme, portAndPath string) error {
	m := c.machineByServer[v]
	transport := &http.Transport{DialContext: m.operatorProcess.DialContext, DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: c.trustedCerts}}
	client := http.Client{Transport: transport, Timeout: 4 * time.Second}
	answer, err := client.Get(scheme + "://" + m.Name + portAndPath)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return errors.New(strings.ToLower(answer.Status))
	}
	return nil
}

// routineCommands lists operator commands that must succeed at the first attempt. FILE stands for a new file, and
// SERVER for a server other than the victim.
var routineCommands = []string{
	"lead SERVER", "verify", "health", "members", "set", "retention", "files", "invite", "invite list",
	"bot list", "room list",
	"user list", "user devices ann", "backup create FILE --unencrypted", "backup verify FILE",
	"export FILE.zip --private",
}

func (c *virtualCluster) runRoutineCommands(r *round) (func() error, error) {
	dir, err := os.MkdirTemp(c.dir, "chores")
	if err != nil {
		return nil, notRunError{err}
	}
	fill := strings.NewReplacer("SERVER", r.partner.String(), "FILE", filepath.Join(dir, "backup"))
	for _, chore := range routineCommands {
		args := strings.Fields(chore)
		for i := range args {
			args[i] = fill.Replace(args[i])
		}
		_, err := c.parleydAt(r.victim, "", append(args, "--data", r.victim.dir)...)
		if err != nil && chore == "verify" {
			err = c.retryVerify(r.victim, err)
		}
		if err != nil {
			return nil, fmt.Errorf("an operator's command fails in a cluster that is well: %w", err)
		}
	}
	return noCleanup, errors.Join(c.askMonitor(r.victim, "/metrics"), c.askMonitor(r.victim, "/healthz"))
}

// retryVerify handles a failed parleyd verify on a running server. The failure is acceptable if it only lists files
// that the server was still fetching, because a new file need only be on a majority. Those files must then arrive, and
// the server must not have lost a copy that it already had.
func (c *virtualCluster) retryVerify(v *server, failure error) error {
	const longestFetchBackoff = 15 * time.Second
	missing := regexp.MustCompile(`corrupt or missing: file (\d+)\n`).FindAllStringSubmatch(failure.Error(), -1)
	if len(missing) == 0 {
		return failure
	}
	time.Sleep(longestFetchBackoff)
	_, err := c.parleydAt(v, "", "verify", "--data", v.dir)
	if err != nil && !strings.Contains(err.Error(), "it had no intact copy of") {
		return err
	}
	for _, match := range missing {
		line := match[0]
		id := match[1]
		stillMissing := err != nil && strings.Contains(err.Error(), line)
		wasCountedOn := v.countInLog(" file="+id+"-") > 0 // only the warning about a bad copy names the whole key
		if stillMissing || wasCountedOn {
			return failure
		}
	}
	return nil
}

// whileStopped stops a server, verifies its data as an operator would, and calls change. It returns a function that
// restarts the server.
func (c *virtualCluster) whileStopped(v *server, change func() error) (restart func() error, err error) {
	if restart, err = c.stopServers(syscall.SIGTERM, v); err != nil {
		return nil, err
	}
	for _, args := range [][]string{{"verify", "--deep"}, {"log", "inspect"}} {
		_, err := c.parleydAt(v, "", append(args, "--data", v.dir)...)
		if err != nil && !isOnlyMissingFiles(err) {
			return nil, fmt.Errorf("the data of a server that was well does not pass: %w", err)
		}
	}
	defer c.machineByServer[v].reloadDiskAtNextStart()
	return restart, change()
}

// isOnlyMissingFiles reports whether parleyd verify failed only because of files that the server has not fetched yet. A
// new file need only be on a majority.
func isOnlyMissingFiles(err error) bool {
	text := err.Error()
	noneIsDamaged := strings.Count(text, ": file ") == strings.Count(text, "no copy was found")
	return noneIsDamaged && strings.Contains(text, "the database is intact, but is missing")
}

// discardServerData makes a server discard its data, which it must then fetch from its peers.
func (c *virtualCluster) discardServerData(r *round) (func() error, error) {
	return c.whileStopped(r.victim, func() error {
		_, err := c.operate(r.victim, "", "condemn")
		return err
	})
}

// flipDatabaseBit flips one bit in a server's database. A quarter of the flips hit the file header.
func (c *virtualCluster) flipDatabaseBit(r *round) (func() error, error) {
	const headerSize = 100
	m := c.machineByServer[r.victim]
	before := r.victim.countInLog(corruptionLogText)
	restart, err := c.whileStopped(r.victim, func() error {
		path := filepath.Join(m.storeDir(), "node.db")
		content, err := bounded.ReadFile(path, bounded.Journal)
		if err != nil {
			return notRunError{err}
		}
		random := r.random()
		at := random.IntN(len(content))
		if random.IntN(4) == 0 {
			at %= headerSize
		}
		c.logStep("  bit %d of byte %d", r.pickSeed%8, at)
		content[at] ^= 1 << (r.pickSeed % 8)
		m.wasCorrupted.Store(true)
		return os.WriteFile(path, content, 0o600)
	})
	return func() error {
		if err := restart(); err != nil {
			return err
		}
		err := c.replaceUnlessItStarts(r.victim, r.partner)
		r.noEffect = !r.victim.isRemoved && r.victim.countInLog(corruptionLogText) == before // the bit was not in use
		return err
	}, err
}

// replaceUnlessItStarts replaces a server that refuses to start, as its error message advises. Such a server can't
// repair its corruption, because it may have lost its vote.
func (c *virtualCluster) replaceUnlessItStarts(v, member *server) error {
	err := c.await(fmt.Sprintf("%v to start or to give up", v), func() (err error) {
		if c.isRunning(v) {
			_, err = c.statusOf(v)
		}
		return err
	})
	if err != nil || c.isRunning(v) {
		return err
	}
	c.logStep("  %v cannot repair its data, and the operator replaces it", v)
	if err := c.join(member, v); err != nil {
		return err
	}
	return c.awaitMembers()
}

const corruptionLogText = "stored data is corrupt"

func (v *server) countInLog(text string) int {
	log, _ := bounded.ReadFile(v.logPath(), bounded.Journal) // on error, the fault counts as having had no effect
	return strings.Count(string(log), text)
}
