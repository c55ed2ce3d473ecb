//go:build linux && (slow || nightly)

package storm

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"time"

	"parley/cmd/parleyd/parleydtest"
	"parley/cmd/parleystorm/internal/virtual"
	"parley/core/chat"
)

// This file checks the health verdict. It compares what parleyd status says during a lasting fault with what a user
// experiences, and with the faults that were injected.

const statusIsTrue = "status tells the truth"

// verdictAfter is how long a fault must last before the verdict is checked.
const verdictAfter = time.Minute

func verdictError(format string, args ...any) error {
	return checkError{statusIsTrue, fmt.Errorf(format, args...)}
}

// verdict is the field of that name in parleyd status --json.
type verdict struct {
	State    string
	CanLose  int `json:"can_lose"`
	Findings []struct {
		Cause, Text string
		Servers     []string
	}

	observer         *server
	suggestsRecovery bool
}

func (v verdict) String() string {
	text := fmt.Sprintf("status on %v says %s, can lose %d", v.observer, v.State, v.CanLose)
	for _, f := range v.Findings {
		text += "; " + f.Text
	}
	return text
}

func (v verdict) isAvailable() bool { return v.State == "healthy" || v.State == "degraded" }

// The causes that each class of fault can lead to. A server that is cut off or slow also falls behind.
const (
	stoppedCauses  = "down unreachable crash-loop catching-up"
	cutCauses      = "unreachable broken-link flapping-link catching-up election"
	slowLinkCauses = "slow-link packet-loss flapping-link catching-up"
	slowDiskCauses = "slow-disk catching-up election"
	fullDiskCauses = "disk-full crash-loop catching-up"
	anyCause       = "*"
)

// causesByFault lists the causes that the verdict may name during each fault. An empty entry means that the fault must
// not affect the verdict. A fault without an entry permits any cause.
var causesByFault = map[string]string{
	"kill": stoppedCauses, "kill-all": stoppedCauses, "stop": stoppedCauses, "power": stoppedCauses,
	"crash": "crash-loop", "restart-all": "", "rollout": "", "chores": "", "damage": "", "wrong-clock": "",
	"replace-dead": stoppedCauses, "replace-running": stoppedCauses, addFault: "catching-up",
	removeFault: stoppedCauses, "condemn": stoppedCauses + " repairing", "rot": stoppedCauses + " repairing",
	"new-address": cutCauses,

	"freeze": cutCauses + " slow-disk", "isolate": cutCauses, "cut-peers": cutCauses, "cut-link": cutCauses,
	"cut-outgoing": cutCauses, "cut-incoming": cutCauses, connectionsFault: cutCauses,
	"slow-link": slowLinkCauses + " " + cutCauses, // its delays exceed the operating envelope

	"disk-slow": slowDiskCauses, "disk-pause": slowDiskCauses, "disk-stall": slowDiskCauses + " disk-stalled",
	"disk-full": fullDiskCauses, "disk-failing": "disk-errors crash-loop catching-up",

	"files-stall": "", "files-failing": "", // attachments are among the other problems
	"stuck-reader": "", "stuck-upload": "", "sleep": "", "unanswered-envelopes": "",

	"recover": stoppedCauses, restoreProcedure: stoppedCauses, inPlaceProcedure: stoppedCauses,
	rollbackProcedure: stoppedCauses, "retrieve": stoppedCauses, "new-port": stoppedCauses + " " + cutCauses,
	backupsProcedure: "", moveFilesProcedure: "", "administer": "", "test-restore": "", "migrate": "",
	"rebuild-search": "", "new-certificate": "", shrinkProcedure: stoppedCauses,
	bucketFault: "", totalLoss: stoppedCauses,
}

// lingering lists the causes that status still reports for a while after their fault has ended.
var lingering = map[string]time.Duration{
	"crash-loop": 5 * time.Minute, "flapping-link": 5 * time.Minute, "slow-disk": time.Minute,
	"slow-link": time.Minute, anyCause: 5 * time.Minute,
}

// permittedCauses tracks the causes that status may currently name, given the injected faults.
type permittedCauses struct {
	activeCauses    []string
	permittedUntil  map[string]time.Time // for the causes of faults that have ended
	random          *rand.Rand           // nil outside a round
	mayCutOffVictim bool                 // the round's fault may separate its victim from the clients
}

// beginRound permits the causes of a round's faults, until end is called.
func (in *permittedCauses) beginRound(p plannedRound) (end func()) {
	faults := []string{p.kind.name}
	switch {
	case p.overlappingFault != nil:
		faults = append(faults, p.overlappingFault.name)
	case p.secondFault:
		faults = append(faults, "kill")
	}
	for _, name := range faults {
		causes, isListed := causesByFault[name]
		if !isListed {
			causes = anyCause
		}
		in.permit(causes)
	}
	in.mayCutOffVictim = p.kind.name == "isolate" || p.kind.name == "new-address" ||
		(p.affectsClients && strings.HasPrefix(p.kind.name, "cut-"))
	in.random = rand.New(rand.NewPCG(p.pickSeed, 'v'))
	return func() {
		if p.crashAfterEnd != 0 {
			in.permit("crash-loop")
		}
		if in.permittedUntil == nil {
			in.permittedUntil = map[string]time.Time{}
		}
		for _, cause := range in.activeCauses {
			in.permittedUntil[cause] = time.Now().Add(lingering[cause])
		}
		in.activeCauses = nil
		in.random = nil
	}
}

func (in *permittedCauses) permit(causes string) {
	in.activeCauses = append(in.activeCauses, strings.Fields(causes)...)
}

func (in *permittedCauses) permits(cause string) bool {
	isPermitted := func(cause string) bool {
		return slices.Contains(in.activeCauses, cause) || time.Now().Before(in.permittedUntil[cause])
	}
	// "other" repeats one of the problems that awaitCleanStatus checks.
	return cause == "other" || isPermitted(cause) || isPermitted(anyCause)
}

// verdictCheck checks the verdict once.
type verdictCheck struct {
	*virtualCluster
	random         *rand.Rand
	maxLatency     time.Duration // how long a message may take in an available cluster
	requiredCauses []string      // causes that status must name
	kill           func(*server) (restart func() error, err error)
}

// checkVerdictDuring runs during a round, and returns how much of the round's duration is left.
func (c *virtualCluster) checkVerdictDuring(left time.Duration) (time.Duration, error) {
	const untilCheck = verdictAfter - activePaceFor
	if left <= untilCheck || c.injected.random == nil {
		return left, nil
	}
	end := time.Now().Add(left)
	if err := c.pause(untilCheck); err != nil {
		return 0, err
	}
	check := verdictCheck{virtualCluster: c, random: c.injected.random, maxLatency: recoverWithin, kill: c.killDuringRound}
	err := check.run()
	return time.Until(end), err
}

// killDuringRound suspends the bounds on latency, because the remaining majority may be slow.
func (c *virtualCluster) killDuringRound(v *server) (restart func() error, err error) {
	p := &c.team.availability
	p.mu.Lock()
	within := p.maxLatency
	away := p.exemptUser
	p.mu.Unlock()
	p.setBound(0, away)
	if c.team.someDiskFull.Load() { // the majority may now have room for messages, but not for attachments
		c.team.majorityDiskFull.Store(true)
	}
	start, err := c.stopServers(syscall.SIGKILL, v)
	return func() error {
		if err := start(); err != nil || within == 0 {
			return err
		}
		defer p.setBound(within, away)
		return c.await(fmt.Sprintf("%v to be ready", v), func() error {
			// A server can't start on a disk that hangs, but it must say so.
			if c.machineByServer[v].hasDiskFault() && bytes.Contains(v.unreadLog(), []byte("still opening its data")) {
				return nil
			}
			return c.probe(v, "https", webPort+"/readyz")
		})
	}, err
}

func (k *verdictCheck) run() error {
	// A single mismatch can be a coincidence, such as an election or the moment in which systemd restarts a server.
	var v verdict
	var mismatch error
	for range 3 {
		var err error
		if v, err = k.ask(); err != nil {
			return err
		}
		if mismatch = errors.Join(k.checkCauses(v), k.checkAvailability(v)); mismatch == nil {
			break
		}
		k.logStep("  checking again: %v", mismatch)
		if err := k.pause(between(k.random, 3*time.Second, 9*time.Second)); err != nil {
			return err
		}
	}
	if mismatch != nil {
		return mismatch
	}
	k.logStep("  %v", v)
	k.effectiveFaults["verdict-"+v.State]++
	if v.CanLose == 0 || k.random.IntN(2) == 0 {
		return nil
	}
	return k.checkRedundancy(v)
}

// ask returns the verdict of parleyd status. It prefers a running server's machine, and tries another if the verdict is
// unknown.
func (k *verdictCheck) ask() (v verdict, err error) {
	observers := slices.DeleteFunc(k.members(), func(v *server) bool { return !k.isRunning(v) })
	if len(observers) == 0 {
		observers = k.members()
	}
	for _, i := range k.random.Perm(len(observers)) {
		suggested := v.suggestsRecovery
		v, err = k.verdictOn(observers[i])
		v.suggestsRecovery = v.suggestsRecovery || suggested
		if err != nil || v.State != "unknown" {
			break
		}
	}
	return v, err
}

func (c *virtualCluster) verdictOn(observer *server) (verdict, error) {
	var stdout, stderr strings.Builder
	args := []string{"status", "--json", "--data", observer.dir}
	parleydtest.Run(c.machineContext(observer), args, strings.NewReader(""), &stdout, &stderr)
	var status struct{ Verdict verdict }
	if err := json.Unmarshal([]byte(stdout.String()), &status); err != nil {
		return verdict{}, verdictError("status on %v has no verdict: %w\n%s", observer, err, &stderr)
	}
	status.Verdict.observer = observer
	status.Verdict.suggestsRecovery = strings.Contains(stderr.String(), "parleyd recover")
	return status.Verdict, nil
}

func (k *verdictCheck) checkCauses(v verdict) error {
	var named []string
	for _, f := range v.Findings {
		if !k.injected.permits(f.Cause) {
			return verdictError("the cause %s was not injected, but %v", f.Cause, v)
		}
		named = append(named, f.Cause)
	}
	for _, cause := range k.requiredCauses {
		if !slices.Contains(named, cause) {
			return verdictError("the cause %s is not named: %v", cause, v)
		}
	}
	return nil
}

// commitsWithin sends a message. A single server has no peer that could notice a break between it and its clients, so
// its verdict is then compared with a write from its own machine.
func (k *verdictCheck) commitsWithin(within time.Duration) bool {
	if members := k.members(); len(members) == 1 && k.injected.mayCutOffVictim {
		began := time.Now()
		_, err := k.parleydAt(members[0], "", "invite", "--data", members[0].dir)
		return err == nil && time.Since(began) <= within
	}
	return k.sendWithin(within)
}

// checkAvailability compares the verdict with whether a message can be sent. It counts "unknown" as unavailable,
// because ask has then tried every running server.
func (k *verdictCheck) checkAvailability(v verdict) error {
	within := answerWithin
	if v.isAvailable() {
		within = k.maxLatency
	}
	switch isSent := k.commitsWithin(within); {
	case isSent && (!v.isAvailable() || v.suggestsRecovery):
		return verdictError("a message was acknowledged, but %v (suggests recover: %t)", v, v.suggestsRecovery)
	case !isSent && v.isAvailable():
		return verdictError("no message was acknowledged in %v, but %v", within, v)
	}
	return nil
}

// checkRedundancy tests the verdict's claim about spare servers by killing one. It prefers a server that status reports
// as healthy, because the cluster depends on those.
func (k *verdictCheck) checkRedundancy(v verdict) error {
	running := slices.DeleteFunc(k.members(), func(s *server) bool { return !k.isRunning(s) })
	victims := slices.Clone(running)
	for _, f := range v.Findings {
		victims = slices.DeleteFunc(victims, func(s *server) bool { return slices.Contains(f.Servers, s.String()) })
	}
	if len(victims) == 0 {
		victims = running
	}
	victim := oneOf(k.random, victims...)
	k.logStep("  status says that the cluster can lose a server, so kill %v", victim)
	k.injected.permit("crash-loop")
	restart, err := k.kill(victim)
	if err != nil {
		return err
	}
	if !k.sendWithin(k.maxLatency) {
		return errors.Join(k.check(),
			verdictError("no message was acknowledged in %v after %v was killed, but %v", k.maxLatency, victim, v))
	}
	k.effectiveFaults["verdict-kill"]++
	return restart()
}

// sendWithin reports whether a new message is acknowledged in time. Otherwise the client keeps trying.
func (k *verdictCheck) sendWithin(limit time.Duration) bool {
	people := k.team.people
	owner := people[slices.IndexFunc(people, func(p *person) bool { return !p.availability.exempts(p.name) })]
	twin := &person{team: k.team, name: owner.name, client: owner.client, textCount: 4e8 + k.random.IntN(1e8),
		random: rand.New(rand.NewPCG(k.random.Uint64(), 0))}
	sent := make(chan bool, 1)
	k.team.writers.Add(1)
	k.team.done.Go(func() {
		defer k.team.writers.Add(-1)
		sent <- twin.do(chat.Send{To: twin.name, Body: twin.uniqueText()})
	})
	select {
	case isSent := <-sent:
		return isSent
	case <-time.After(limit):
		return false
	}
}

// checkVerdict checks the health verdict at the end of a degraded run. If that kills a server, heal restarts it.
func (d *degradedRun) checkVerdict() error {
	check := verdictCheck{virtualCluster: d.virtualCluster, random: rand.New(rand.NewPCG(d.choiceSeed, 'v')),
		maxLatency: d.timeToAdapt() + d.timeToReroute() + d.timeToRespond(),
		kill:       func(v *server) (func() error, error) { return noCleanup, d.takeDown(v, false) }}
	note := func(isInjected, isObvious bool, causes string) {
		if isInjected {
			d.injected.permit(causes)
		}
		if isObvious && time.Since(d.slowSince) > verdictAfter && !d.areDisksFull.Load() {
			check.requiredCauses = append(check.requiredCauses, strings.Fields(causes)[0])
		}
	}
	note(slices.Max(d.syncTimes) > 0, slices.Min(d.syncTimes) >= time.Second/2, slowDiskCauses)
	note(d.link != (virtual.Link{}), d.link.Delay >= time.Second/4 && d.incident != linkBreaks, slowLinkCauses)
	note(d.dnsDown, d.dnsDown, "dns")
	switch d.incident {
	case linkBreaks:
		d.injected.permit(cutCauses)
	case disksFull:
		d.injected.permit(fullDiskCauses + " " + stoppedCauses)
	case leaderKilled, leaderSilent, followerLost:
		d.injected.permit(stoppedCauses)
	}
	return check.run()
}
