//go:build linux && (slow || nightly)

package storm

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"parley/cmd/parleystorm/internal/virtual"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/platter"
	"parley/realnet/client"
	"parley/realnet/recording"
)

// degradedFault selects degraded runs in -faults.
const degradedFault = "degraded"

// degradedRun keeps a whole cluster under lasting conditions and requires progress meanwhile. It has a cluster of its
// own, because the conditions may apply from the first start and the usual workload does not fit a thin link.
type degradedRun struct {
	*virtualCluster
	degradedConditions
	random *rand.Rand
	probes []*probe

	lastLeader      *server     // the leader at the last check; nil if there was none
	isSlow          atomic.Bool // disks and links are degraded
	slowSince       time.Time
	areDisksFull    atomic.Bool            // all disks
	brokenLinks     map[[2]endpointID]bool // keyed by source and destination
	reroutedBy      time.Time              // when a server behind a broken link must serve again
	diskFaultEnders []func() bool
	catchUp         *snapshotCatchUp // nil if no server is catching up
}

func degradedPlan(k degradedConditions) Plan {
	script := func(c *virtualCluster) error {
		d := &degradedRun{virtualCluster: c, degradedConditions: k, random: rand.New(rand.NewPCG(k.choiceSeed, 0)),
			brokenLinks: map[[2]endpointID]bool{}}
		err := d.run()
		if errors.As(err, new(*waitError)) {
			return checkError{slowIsNotDown, err}
		}
		return err
	}
	p := Plan{linkDelay: healthyDelay, syncTime: healthyDelay, purgeAfter: 10 * time.Second,
		script: script, scriptDuration: longestFault}
	if k.incident == disksFull {
		p.ballastBytes = 64 << 20 // the default
	}
	return p
}

func (d *degradedRun) run() error {
	d.pollInterval = time.Second
	d.Patience = recoverWithin + d.timeToStart() + d.timeToAdapt()
	d.logStep("degraded %s, with %s", d.onset, d.incident)
	if d.onset == atFirstStart {
		d.degrade()
	}
	if err := d.bootstrap(openInitArgs); err != nil {
		return err
	}
	for len(d.servers) < len(d.syncTimes) {
		if err := d.join(d.servers[0], nil); err != nil {
			return err
		}
	}
	if err := d.awaitMembers(); err != nil {
		return err
	}
	d.createTeam(nil)
	err := d.withRecorder(func(recorder *recording.Recorder) error {
		d.team.recorder = recorder
		d.team.record = recorder.Observe
		d.shapeNetwork()
		for _, step := range []func() error{
			d.startProbes, d.injectAndRequireSteady, d.checkVerdict, d.heal, d.requireFastFailover, d.heal, d.finish,
		} {
			if err := step(); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	d.effectiveFaults[degradedFault]++
	d.effectiveFaults[string(d.incident)]++
	return d.compareRows()
}

// injectAndRequireSteady injects the conditions and the incident, and requires a steady cluster after each change.
func (d *degradedRun) injectAndRequireSteady() (err error) {
	var lagging *server
	if d.lastLeader, err = d.leader(); err == nil && d.incident == needsSnapshot {
		lagging, err = d.makeFollowerLag()
	}
	if err != nil {
		return err
	}
	d.degrade()
	d.setDNSDown(d.dnsDown)
	if d.onset != withIncident {
		if err := d.requireSteady(d.timeToAdapt()); err != nil {
			return err
		}
	}
	if err := d.causeIncident(lagging); err != nil {
		return err
	}
	adaptWithin := d.timeToAdapt()
	if d.incident == allRestart || d.incident == disksFull { // a failed write reopens the store
		adaptWithin += d.timeToStart()
	}
	if d.incident == disksFull && slices.ContainsFunc(d.members(), func(v *server) bool { return !d.isRunning(v) }) {
		adaptWithin += waitForSilentPeer // a server that reopens its store counts as starting
	}
	if err := d.requireSteady(adaptWithin); err != nil || (!d.dnsDown && !d.cutsClientsFromLeader) {
		return err
	}
	if d.dnsDown {
		d.logStep("all connections are reset")
		d.shapeLinks(virtual.Link{State: virtual.Dropping}, func(_, _ *virtual.Machine) bool { return true })
		d.net.BreakHindered()
	}
	adaptWithin = d.timeToAdapt()
	if d.cutsClientsFromLeader {
		clear(d.brokenLinks) // the guarantees cover only one broken link
		d.logStep("the only broken link is between clients and %v", d.lastLeader)
		d.breakLink(clients, d.lastLeader.endpointID())
		// A feed stays on a link that is broken in only one direction until a keepalive fails. It may then try an
		// unresponsive server first.
		stillDelivers := !d.brokenLinks[[2]endpointID{d.lastLeader.endpointID(), clients}]
		if stillDelivers && (d.incident == leaderSilent || d.incident == followerLost) {
			adaptWithin += answerWithin
		}
	}
	d.shapeNetwork()
	return d.requireSteady(adaptWithin)
}

func (d *degradedRun) degrade() {
	if d.isSlow.Swap(true) {
		return
	}
	d.logStep("%v", d.degradedConditions)
	d.slowSince = time.Now()
	d.onNewMachine = func(m *machine) {
		d.diskFaultEnders = append(d.diskFaultEnders, m.beginDiskFault(&diskFault{extraSyncTime: d.syncTimes[m.server.id-1]}))
	}
	for _, m := range d.machineByServer {
		d.onNewMachine(m)
	}
	d.shapeNetwork()
}

// shapeNetwork applies the conditions and broken links to the network, and tells the webhook sender which
// servers it can reach.
func (d *degradedRun) shapeNetwork() {
	broken := maps.Clone(d.brokenLinks)
	isSlow := d.isSlow.Load()
	d.net.Shape(func(from, to *virtual.Machine) virtual.Link {
		switch a, b := d.endpointOf(from), d.endpointOf(to); {
		case broken[[2]endpointID{a, b}] && broken[[2]endpointID{b, a}]:
			return virtual.Link{State: virtual.Dropping}
		case broken[[2]endpointID{a, b}]:
			return virtual.Link{State: virtual.Holding}
		case isSlow && a != clients && b != clients:
			return d.link
		}
		return virtual.Link{}
	})
	var webs []string
	for _, v := range d.members() {
		if d.isRunning(v) && !broken[[2]endpointID{clients, v.endpointID()}] &&
			!broken[[2]endpointID{v.endpointID(), clients}] {
			webs = append(webs, v.webURL)
		}
	}
	if d.team != nil {
		d.team.webhookURLs.Store(&webs)
	}
}

// breakLink breaks one direction or both.
func (d *degradedRun) breakLink(a, b endpointID) {
	directions := d.random.IntN(3)
	d.brokenLinks[[2]endpointID{a, b}] = directions != 0
	d.brokenLinks[[2]endpointID{b, a}] = directions != 1
	d.logStep("  outgoing is broken: %t; incoming: %t", directions != 0, directions != 1)
}

// setDNSDown makes DNS fail or work for the servers and the Go clients. It spares the browser and the webhook sender,
// whose lookups Parley does not control.
func (d *degradedRun) setDNSDown(down bool) {
	if down {
		d.logStep("DNS is down")
	}
	for _, m := range d.machineByServer {
		m.SetDNSDown(down)
	}
	for _, name := range names {
		d.device(name).SetDNSDown(down)
	}
}

func (d *degradedRun) randomFollower() *server {
	return oneOf(d.random, slices.DeleteFunc(d.members(),
		func(v *server) bool { return v == d.lastLeader || !d.isRunning(v) })...)
}

func (d *degradedRun) causeIncident(lagging *server) error {
	d.logStep("%s while %v leads", d.incident, d.lastLeader)
	switch d.incident {
	case allRestart:
		restart, err := d.stopServers(syscall.SIGKILL, d.members()...)
		return errors.Join(err, restart())
	case linkBreaks:
		other := d.randomFollower()
		d.logStep("  the link to %v", other)
		d.breakLink(d.lastLeader.endpointID(), other.endpointID())
		d.reroutedBy = time.Now().Add(d.timeToAdapt() + d.timeToReroute())
		d.shapeNetwork()
	case needsSnapshot:
		m := d.machineByServer[lagging]
		d.catchUp = &snapshotCatchUp{machine: m, began: time.Now(), bytesReceivedAtStart: m.Received()}
		return d.start(lagging)
	case disksFull:
		return d.fillDisks()
	default:
		return d.loseMinority()
	}
	return nil
}

// fillDisks fills all disks. In half of the runs, one follower fills up first and misses some commits, and then the
// largest possible minority of the other servers dies, including the leader.
func (d *degradedRun) fillDisks() (err error) {
	d.areDisksFull.Store(true)
	d.team.someDiskFull.Store(true)
	free := oneOf[int64](d.random, 0, 8<<20, 40<<20)
	d.logStep("  %d MiB are left", free>>20)
	rest := d.members()
	var victims []*server
	if d.random.IntN(2) == 0 {
		first := d.randomFollower()
		d.logStep("  %v fills up first", first)
		d.setFreeSpace(d.machineByServer[first], free)
		err = d.pause(answerWithin + 2*d.timeToRespond())
		others := slices.DeleteFunc(rest, func(v *server) bool { return v == first || v == d.lastLeader })
		rest = append([]*server{d.lastLeader}, others...)
		victims = rest[:len(d.servers)/2]
	}
	d.team.majorityDiskFull.Store(true)
	for _, v := range rest {
		d.setFreeSpace(d.machineByServer[v], free)
	}
	for _, v := range victims {
		err = errors.Join(err, d.takeDown(v, false))
	}
	return err
}

// setFreeSpace fills a server's disk until only free bytes remain. When the server deletes its ballast file, which is
// not on the simulated disk, fill adds that space.
func (d *degradedRun) setFreeSpace(m *machine, free int64) {
	m.diskWasBad.Store(true)
	m.disk.SetFree(free)
	d.team.done.Go(func() {
		for d.team.people[0].sleep(healthyFailover) && d.areDisksFull.Load() {
			if _, err := os.Stat(filepath.Join(m.server.dir, "ballast")); err != nil {
				m.disk.SetFree(free + d.plan.ballastBytes)
				return
			}
		}
	})
}

func (d *degradedRun) loseMinority() (err error) {
	for i := range len(d.servers) / 2 {
		victim := d.lastLeader
		if i > 0 || d.incident == followerLost {
			victim = d.randomFollower()
		}
		err = errors.Join(err, d.takeDown(victim, d.incident != leaderKilled))
	}
	return err
}

// takeDown stops a server until heal is called.
func (d *degradedRun) takeDown(v *server, losesPower bool) error {
	defer d.shapeNetwork()
	d.logStep("  %v goes down", v)
	if !losesPower {
		return d.signalAndWait(syscall.SIGKILL, v)
	}
	err := d.killSimultaneously([]*server{v}, func(m *machine) { m.cutPower(d.random) })
	return errors.Join(err, d.stopServices([]*server{v}))
}

// bulkSize is how many bytes of messages a lagging server misses.
const bulkSize = 2 << 20

// makeFollowerLag kills a follower, and writes until the other servers have compacted the entries that it needs.
func (d *degradedRun) makeFollowerLag() (*server, error) {
	lagging := d.randomFollower()
	if err := d.takeDown(lagging, false); err != nil {
		return nil, err
	}
	p := d.team.people[len(names)-1]
	var last replica.Reply
	for range bulkSize / bulkBatch {
		if err := d.awaitCall("long messages", func() { last = p.sendBulk() }); err != nil {
			return nil, err
		}
	}
	// Delete a message, because purging it compacts the log.
	erase := chat.Unsend{In: chat.Where{ID: last.Result.Conversation}, Seq: last.Result.Seq}
	if err := d.awaitCall("a deletion", func() { p.do(erase) }); err != nil {
		return nil, err
	}
	return lagging, d.await("log compaction", func() error {
		for _, v := range slices.DeleteFunc(d.members(), func(v *server) bool { return v == lagging }) {
			if status, err := d.statusOf(v); status.GetCompact() < uint64(last.Pos.Index) {
				return cmp.Or(err, fmt.Errorf("%v still has the entries", v))
			}
		}
		return nil
	})
}

const bulkBatch = bulkSize / 8

// sendBulk sends bulkBatch bytes and returns the last response.
func (p *person) sendBulk() (last replica.Reply) {
	const size = 8 << 10
	var waits []func() replica.Reply
	for range bulkBatch / size {
		body := hex.EncodeToString(contentOf(p.random.Uint64(), size/2))
		waits = append(waits, p.start(client.Request{Command: chat.Send{To: p.name, Body: body}}))
	}
	for _, wait := range waits {
		if last = wait(); last.Code != "" {
			p.failf("a long message was rejected with %s", last.Code)
		}
	}
	return last
}

func (d *degradedRun) heal() (err error) {
	d.logStep("all faults end")
	for _, mend := range d.diskFaultEnders {
		mend()
	}
	d.diskFaultEnders = nil
	d.isSlow.Store(false)
	d.areDisksFull.Store(false)
	d.Patience = recoverWithin
	clear(d.brokenLinks)
	d.setDNSDown(false)
	for _, m := range d.machineByServer {
		m.disk.SetFree(platter.Capacity)
		m.SetDisconnected(false)
		err = errors.Join(err, m.start())
	}
	d.shapeNetwork()
	return err
}

// finish stops the probes and reads all messages, so that the linearizability checker can detect a loss.
func (d *degradedRun) finish() error {
	d.team.finish()
	d.team.writers.Add(int64(len(d.team.people)))
	err := d.forEachUser("the final read", func(p *person) {
		p.stopWriting()
		p.readEverything()
		p.checkPosts(p.generalMessagesAfter(0))
	})
	if err != nil {
		return err
	}
	return d.awaitCleanStatus()
}
