//go:build linux && (slow || nightly)

package storm

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"parley/cmd/parleystorm/internal/virtual"
	"parley/core/chat"
	"parley/internal/testing/platter"
)

// faultKind is a kind of fault or operator procedure that a run in virtual time can draw.
type faultKind struct {
	fault
	beginVirtual   func(*virtualCluster, *round) (end func() error, err error) // for faults that need virtual time
	target         faultTarget
	maxDuration    time.Duration // 0: hours
	isPlanned      bool          // an operator causes it, so answers must come within plannedWithin
	slowsMajority  bool          // a majority that includes the victim responds late
	disabledForBug string        // if set, the unfixed bug that it triggers; only -faults enables it
	isNamedInFlag  bool          // -faults lists it explicitly
}

// faultTarget is what a kind of fault hits.
type faultTarget uint8

const (
	oneServer   faultTarget = iota
	someServers             // one server, or all at once
	theCluster              // an operator's procedure on the whole cluster
	oneClient
	onePerson // a user of the Go client
)

var virtualFaultKinds = []faultKind{
	{fault: fault{name: "crash"}, beginVirtual: (*virtualCluster).crash, target: someServers, maxDuration: 10 * time.Second},
	{fault: fault{name: "power"}, beginVirtual: (*virtualCluster).powerCut, target: someServers},
	{fault: fault{name: "disk-pause"}, beginVirtual: (*virtualCluster).stallDisk, target: someServers,
		maxDuration: 15 * time.Second},
	{fault: fault{name: "disk-stall"}, beginVirtual: (*virtualCluster).stallDisk, target: someServers},
	{fault: fault{name: "disk-slow", victimStaysUp: true}, slowsMajority: true,
		beginVirtual: (*virtualCluster).slowDownDisk, target: someServers},
	{fault: fault{name: "disk-full"}, beginVirtual: (*virtualCluster).fillDisk, target: someServers},
	{fault: fault{name: "disk-failing"}, beginVirtual: (*virtualCluster).failDisk, target: someServers},
	{fault: fault{name: "files-stall"}, beginVirtual: attachmentDiskFault(true)},
	{fault: fault{name: "files-failing"}, beginVirtual: attachmentDiskFault(false)},
	{fault: fault{name: "slow-link", victimStaysUp: true}, slowsMajority: true,
		beginVirtual: (*virtualCluster).slowDownLinks, target: someServers},
	{fault: fault{name: "new-address"}, beginVirtual: (*virtualCluster).changeAddresses, target: someServers,
		maxDuration: time.Hour},
	{fault: fault{name: "wrong-clock", victimStaysUp: true}, beginVirtual: (*virtualCluster).skewClocks, target: someServers},
	{fault: fault{name: "restart-all"}, beginVirtual: (*virtualCluster).restartAll, target: theCluster,
		maxDuration: time.Second, isPlanned: true},
	{fault: fault{name: "rollout"}, beginVirtual: (*virtualCluster).rollingUpdate, target: theCluster,
		maxDuration: time.Minute, isPlanned: true},
	{fault: fault{name: "chores", victimStaysUp: true}, beginVirtual: (*virtualCluster).runRoutineCommands, target: theCluster,
		maxDuration: time.Second, isPlanned: true},
	{fault: fault{name: "condemn"}, beginVirtual: (*virtualCluster).discardServerData, target: oneServer,
		maxDuration: time.Minute},
	{fault: fault{name: "rot"}, beginVirtual: (*virtualCluster).flipDatabaseBit, target: oneServer, maxDuration: time.Minute},
	{fault: fault{name: "stuck-reader", victimStaysUp: true}, beginVirtual: (*virtualCluster).stallClientReads,
		target: oneClient},
	{fault: fault{name: "stuck-upload", victimStaysUp: true}, beginVirtual: (*virtualCluster).stallUpload, target: onePerson},
	{fault: fault{name: "sleep", victimStaysUp: true}, beginVirtual: (*virtualCluster).suspendClientMachine, target: oneClient},
	{fault: fault{name: "unanswered-envelopes", victimStaysUp: true}, beginVirtual: (*virtualCluster).skipEnvelopeAcks},
	{fault: fault{name: connectionsFault, victimStaysUp: true}, beginVirtual: (*virtualCluster).breakConnections}, // in every plan
	{fault: fault{name: degradedFault}},    // a separate run instead of a round: see DrawPlans
	{fault: fault{name: singleServer}},     // a size of cluster instead of a round: see isSingleServerSeed
	{fault: fault{name: continuousBackup}}, // a setting and several rounds: see addContinuousBackup
	{fault: fault{name: backupDamage}},     // a separate run: see BackupDamagePlan
}

// allKinds lists the faults that also work with real processes, then those that need virtual time, and then the
// operator's procedures.
func allKinds() (list []faultKind) {
	for _, f := range faults {
		list = append(list, faultKind{fault: f, isPlanned: f.name == "stop"})
	}
	return slices.Concat(list, virtualFaultKinds, allProcedures())
}

func (k faultKind) beginOn(c *virtualCluster, r *round) (end func() error, err error) {
	if k.beginVirtual != nil {
		return k.beginVirtual(c, r)
	}
	return k.begin(c.storm, r)
}

// random returns the generator for the details of a round's fault. Each call starts the same sequence.
func (r *round) random() *rand.Rand { return rand.New(rand.NewPCG(r.pickSeed, 1)) }

// victims are the servers that a round hits.
func (c *virtualCluster) victims(r *round) []*server {
	if r.hitsAllServers {
		return c.members()
	}
	return []*server{r.victim}
}

// beginOnEachVictim begins a fault on each victim, and returns a function that ends it on all of them.
func (c *virtualCluster) beginOnEachVictim(r *round, begin func(*machine) (end func() (felt bool))) (func() error, error) {
	var ends []func() bool
	for _, v := range c.victims(r) {
		ends = append(ends, begin(c.machineByServer[v]))
	}
	return func() error {
		r.noEffect = true
		for _, end := range ends {
			felt := end()
			r.noEffect = r.noEffect && !felt
		}
		return nil
	}, nil
}

func noCleanup() error { return nil }

// crash kills the victims, which their supervisors then restart.
func (c *virtualCluster) crash(r *round) (func() error, error) {
	c.machineByServer[r.victim].awaitSync()
	err := c.killSimultaneously(c.victims(r), (*machine).kill)
	return noCleanup, err
}

func (c *virtualCluster) powerCut(r *round) (func() error, error) {
	victims := c.victims(r)
	random := r.random()
	victim := c.machineByServer[r.victim]
	extras := rand.New(rand.NewPCG(r.pickSeed, 'x'))
	if extras.IntN(2) == 0 {
		victim.failOneSync(between(extras, 100*time.Millisecond, time.Second))
	}
	victim.awaitSync()
	err := c.killSimultaneously(victims, func(m *machine) {
		if lost := m.cutPower(random); lost {
			c.logStep("  %v loses writes that were not synced", m.server)
		}
	})
	stopped := c.stopServices(victims)
	if extras.IntN(2) == 0 {
		err = errors.Join(err, victim.truncateSearchIndex(extras))
	}
	return func() (err error) {
		for _, v := range victims {
			c.machineByServer[v].SetDisconnected(false)
			err = errors.Join(err, c.start(v))
		}
		return err
	}, errors.Join(err, stopped)
}

// failOneSync drops the data of the next sync, as Linux does after a write error, and then lets the server run for a
// while. Later syncs succeed, so only a power cut shows whether the server has trusted them.
func (m *machine) failOneSync(then time.Duration) {
	m.cluster.logStep("  one sync fails on %v", m.server)
	m.diskWasBad.Store(true)
	m.disk.Fail(platter.Failure{Kind: platter.Syncing, Nth: 1})
	time.Sleep(then)
	m.disk.Fail(platter.Failure{})
}

// truncateSearchIndex corrupts the search index of a stopped server, because the index is not on the simulated disk.
func (m *machine) truncateSearchIndex(random *rand.Rand) error {
	m.cluster.logStep("  the search index of %v is cut short", m.server)
	path := filepath.Join(m.server.dir, "search", "index.db")
	err := errors.Join(os.RemoveAll(path+"-wal"), os.Truncate(path, 1+random.Int64N(4096)))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return notRunError{err}
	}
	return nil
}

func (c *virtualCluster) stallDisk(r *round) (func() error, error) {
	readsToo := r.random().IntN(2) == 0
	return c.beginOnEachVictim(r, func(m *machine) func() bool {
		return m.beginDiskFault(&diskFault{stalls: true, affectsReads: readsToo})
	})
}

func (c *virtualCluster) slowDownDisk(r *round) (func() error, error) {
	syncTime := between(r.random(), 10*time.Millisecond, 2*time.Second)
	c.logStep("  a sync takes %v", syncTime)
	return c.beginOnEachVictim(r, func(m *machine) func() bool { return m.beginDiskFault(&diskFault{extraSyncTime: syncTime}) })
}

// fillDisk fills the victims' disks. The space left is either zero or on one side of a threshold in
// docs/reference/failures.md.
func (c *virtualCluster) fillDisk(r *round) (func() error, error) {
	free := []int64{0, 0, 100 << 10, 8 << 20, 40 << 20, 100 << 20}[r.random().IntN(6)]
	c.logStep("  %d KiB are left", free>>10)
	c.team.majorityDiskFull.Store(!r.keepsMajority)
	c.team.someDiskFull.Store(true)
	return c.beginOnEachVictim(r, func(m *machine) func() bool {
		m.diskWasBad.Store(true)
		m.disk.SetFree(free)
		return func() bool {
			status, err := c.statusOf(m.server) // a server that is waiting for space doesn't respond
			m.disk.SetFree(platter.Capacity)
			return err != nil || status.GetFree() < platter.Capacity/2
		}
	})
}

func (c *virtualCluster) failDisk(r *round) (func() error, error) {
	readsToo := r.random().IntN(2) == 0
	return c.beginOnEachVictim(r, func(m *machine) func() bool {
		m.diskWasBad.Store(true)
		return m.beginDiskFault(&diskFault{fails: true, affectsReads: readsToo})
	})
}

func (c *virtualCluster) slowDownLinks(r *round) (func() error, error) {
	random := r.random()
	slow := virtual.Link{Delay: between(random, 5*time.Millisecond, time.Second),
		BytesPerSecond: 32 << 10 << random.IntN(10)}
	c.logStep("  a packet takes %v, and a connection carries %d KiB a second", slow.Delay, slow.BytesPerSecond>>10)
	c.shapeLinks(slow, func(from, to *virtual.Machine) bool {
		return r.hitsAllServers || r.isVictim(c.endpointOf(from)) || r.isVictim(c.endpointOf(to))
	})
	return c.endNetworkFault(r), nil
}

func (c *virtualCluster) endNetworkFault(r *round) func() error {
	return func() error {
		r.noEffect = !c.net.Shape(nil)
		return nil
	}
}

// changeAddresses restarts the victims at new IP addresses. Other machines cache the old addresses, at most until the
// fault ends.
func (c *virtualCluster) changeAddresses(r *round) (func() error, error) {
	random := r.random()
	cachedFor := func(*virtual.Machine) time.Duration { return time.Duration(random.Int64N(int64(r.minDuration))) }
	return noCleanup, c.restartAtNewAddresses(cachedFor, c.victims(r)...)
}

func (c *virtualCluster) restartAtNewAddresses(cachedFor func(asker *virtual.Machine) time.Duration, servers ...*server) error {
	restart, err := c.stopServers(syscall.SIGTERM, servers...)
	if err != nil {
		return err
	}
	for _, v := range servers {
		c.machineByServer[v].Renumber(cachedFor)
	}
	return restart()
}

func (c *virtualCluster) skewClocks(r *round) (func() error, error) {
	random := r.random()
	ahead := 0
	return c.beginOnEachVictim(r, func(m *machine) func() bool {
		skew := between(random, time.Second, 1000*24*time.Hour).Round(time.Second) * time.Duration(2*random.IntN(2)-1)
		c.logStep("  the clock of %v is off by %v", m.server, skew)
		if skew > 0 {
			ahead++
		}
		if ahead > len(c.members())/2 {
			c.team.scheduled.allowEarlyDelivery()
		}
		m.clockSkewMs.Store(skew.Milliseconds())
		return func() bool {
			m.clockSkewMs.Store(0)
			return true
		}
	})
}

// stallClientReads makes a client stop reading from its sockets.
func (c *virtualCluster) stallClientReads(r *round) (func() error, error) {
	stuck := c.device(r.victimClient).Machine
	c.shapeLinks(virtual.Link{State: virtual.Holding}, func(_, to *virtual.Machine) bool { return to == stuck })
	return c.endNetworkFault(r), nil
}

// shapeLinks applies the given link properties to the chosen links, and makes all other links healthy.
func (c *virtualCluster) shapeLinks(so virtual.Link, chosen func(from, to *virtual.Machine) bool) {
	c.net.Shape(func(from, to *virtual.Machine) virtual.Link {
		if chosen(from, to) {
			return so
		}
		return virtual.Link{}
	})
}

// stallUpload stalls a user's upload in the middle of a large file. The upload must succeed once the stall ends.
func (c *virtualCluster) stallUpload(r *round) (func() error, error) {
	const size = 3 << 20
	random := r.random()
	owner := c.team.people[slices.Index(names, r.victimClient)]
	twin := &person{team: c.team, name: owner.name, client: owner.client, random: random, textCount: 2e8 + random.IntN(1e8)}
	laptop := c.device(owner.name).Machine
	fromOwner := func(from, _ *virtual.Machine) bool { return from == laptop }
	c.shapeLinks(virtual.Link{BytesPerSecond: size / 2}, fromOwner)
	uploaded, done := context.WithCancel(c.ctx)
	c.team.done.Go(func() {
		defer done()
		if f := twin.uploadOfSize(size); f != nil {
			twin.do(chat.DropFile{File: f.ID})
		}
	})
	err := c.pause(time.Second)
	c.shapeLinks(virtual.Link{State: virtual.Holding}, fromOwner)
	return func() error {
		r.noEffect = !c.net.Shape(nil) || uploaded.Err() != nil
		return c.await("the upload to go on", func() error {
			if uploaded.Err() == nil {
				return fmt.Errorf("that of %s has not ended", owner.name)
			}
			return nil
		})
	}, err
}

// suspendClientMachine simulates closing a laptop: the client's sockets stay open, but its machine stops responding.
func (c *virtualCluster) suspendClientMachine(r *round) (func() error, error) {
	laptop := c.device(r.victimClient)
	laptop.SetDisconnected(true)
	return func() error {
		laptop.SetDisconnected(false)
		return nil
	}, nil
}
