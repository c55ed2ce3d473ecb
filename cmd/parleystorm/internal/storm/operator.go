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

// The rounds in which an operator works on a cluster that is in use, by the manual.

// restartAll follows docs/operating/servers.md: each server stops as soon as it may.
func (c *machines) restartAll(*round) (func() error, error) {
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
	return nothingToEnd, nil
}

// shrink removes one server, which leaves an even number of voters, and stops as many of those as status allows. It
// then adds a server again.
func (c *machines) shrink(r *round) (func() error, error) {
	r.victim.leaving = true
	if err := inOrder(c.command(r.partner, "members", "remove", r.victim.String()), c.awaitMembers); err != nil {
		return nil, err
	}
	c.updateClients()
	r.victim = r.partner
	return c.awaitMembers, inOrder(c.awaitCleanStatus, c.stopWhileAllowed, func() error { return c.join(r.partner, nil) })
}

// stopWhileAllowed asks --can-stop about each server in turn, and requires progress after every stop that it allows.
func (c *machines) stopWhileAllowed() error {
	check := verdictCheck{machines: c, random: c.injected.random}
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

// rollout does what Kubernetes does with the chart: a new pod has a new address, and the next one stops as soon as that
// is ready. Only the servers cache the old address, because clients come through a Service.
func (c *machines) rollout(r *round) (func() error, error) {
	random := r.random()
	cachedFor := func(asker *virtual.Machine) time.Duration {
		cached := time.Duration(random.Int64N(int64(r.minDuration)))
		if c.partyOf(asker) == clients {
			return 0
		}
		return cached
	}
	for _, v := range c.members() {
		if err := c.move(cachedFor, v); err != nil {
			return nil, err
		}
		if err := c.await(fmt.Sprintf("%v to be ready", v), func() error { return c.askReadiness(v) }); err != nil {
			return nil, err
		}
		c.logStep("  %v is ready at its new address", v)
	}
	return nothingToEnd, nil
}

// askReadiness is the chart's probe, from the pod's own node.
func (c *machines) askReadiness(v *server) error {
	return c.probe(v, "https", webPort+"/readyz?reachable")
}

func (c *machines) askMonitor(v *server, path string) error {
	return c.probe(v, "http", metricsPort+path)
}

// probe returns nil if a port of the server answers a request from its own machine with 200.
func (c *machines) probe(v *server, scheme, portAndPath string) error {
	m := c.byServer[v]
	transport := &http.Transport{DialContext: m.shell.DialContext, DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: c.trusted}}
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

// chores are commands that must work at the first try. FILE stands for a new file, and SERVER for the round's partner.
var chores = []string{
	"lead SERVER", "verify", "health", "members", "set", "retention", "files", "invite", "invite list",
	"bot list", "room list",
	"user list", "user devices ann", "backup create FILE --unencrypted", "backup verify FILE",
	"export FILE.zip --private",
}

func (c *machines) doChores(r *round) (func() error, error) {
	dir, err := os.MkdirTemp(c.dir, "chores")
	if err != nil {
		return nil, notRunError{err}
	}
	fill := strings.NewReplacer("SERVER", r.partner.String(), "FILE", filepath.Join(dir, "backup"))
	for _, chore := range chores {
		args := strings.Fields(chore)
		for i := range args {
			args[i] = fill.Replace(args[i])
		}
		_, err := c.parleydAt(r.victim, "", append(args, "--data", r.victim.dir)...)
		if err != nil && chore == "verify" {
			err = c.verifyAgain(r.victim, err)
		}
		if err != nil {
			return nil, fmt.Errorf("an operator's command fails in a cluster that is well: %w", err)
		}
	}
	return nothingToEnd, errors.Join(c.askMonitor(r.victim, "/metrics"), c.askMonitor(r.victim, "/healthz"))
}

// verifyAgain excuses a failed parleyd verify on a running server if it only reported files that the server was still
// fetching, because only a majority must have a new file. Those files must arrive, and the server must not discover
// that a copy which it had counted on is gone.
func (c *machines) verifyAgain(v *server, failure error) error {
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

// whileStopped stops a server, checks its data as an operator would, and has it changed. It returns what starts the
// server again.
func (c *machines) whileStopped(v *server, change func() error) (restart func() error, err error) {
	if restart, err = c.stopServers(syscall.SIGTERM, v); err != nil {
		return nil, err
	}
	for _, args := range [][]string{{"verify", "--deep"}, {"log", "inspect"}} {
		_, err := c.parleydAt(v, "", append(args, "--data", v.dir)...)
		if err != nil && !onlyLacksFiles(err) {
			return nil, fmt.Errorf("the data of a server that was well does not pass: %w", err)
		}
	}
	defer c.byServer[v].forgetDisk()
	return restart, change()
}

// onlyLacksFiles says that verify has found nothing but files that the server has not fetched yet. Only a majority must
// have a new one.
func onlyLacksFiles(err error) bool {
	text := err.Error()
	noneIsDamaged := strings.Count(text, ": file ") == strings.Count(text, "no copy was found")
	return noneIsDamaged && strings.Contains(text, "the database is intact, but is missing")
}

// condemn has a server discard its data, which it must fetch again.
func (c *machines) condemn(r *round) (func() error, error) {
	return c.whileStopped(r.victim, func() error {
		_, err := c.operate(r.victim, "", "condemn")
		return err
	})
}

// rot changes a bit of a database. A quarter of the changes hit the file header.
func (c *machines) rot(r *round) (func() error, error) {
	const headerSize = 100
	m := c.byServer[r.victim]
	before := r.victim.countInLog(foundDamage)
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
		m.wasRotten.Store(true)
		return os.WriteFile(path, content, 0o600)
	})
	return func() error {
		if err := restart(); err != nil {
			return err
		}
		err := c.replaceUnlessItStarts(r.victim, r.partner)
		r.noEffect = !r.victim.leaving && r.victim.countInLog(foundDamage) == before // the bit was not in use
		return err
	}, err
}

// replaceUnlessItStarts follows the hint of a server whose damage cannot be repaired, because it may have
// forgotten its vote.
func (c *machines) replaceUnlessItStarts(v, member *server) error {
	err := c.await(fmt.Sprintf("%v to start or to give up", v), func() (err error) {
		if c.runs(v) {
			_, err = c.statusOf(v)
		}
		return err
	})
	if err != nil || c.runs(v) {
		return err
	}
	c.logStep("  %v cannot repair its data, and the operator replaces it", v)
	if err := c.join(member, v); err != nil {
		return err
	}
	return c.awaitMembers()
}

const foundDamage = "stored data is corrupt"

func (v *server) countInLog(text string) int {
	log, _ := bounded.ReadFile(v.logPath(), bounded.Journal) // without it, the fault counts as one without effect
	return strings.Count(string(log), text)
}
