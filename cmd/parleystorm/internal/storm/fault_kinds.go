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

// kind is a fault as the storm in virtual time draws it.
type kind struct {
	fault
	ownBegin func(*machines, *round) (end func() error, err error) // for the faults that processes cannot have
	target   target
	longest  time.Duration // 0: hours
	planned  bool          // an operator causes it, so answers must come within plannedWithin
	slows    bool          // a majority that needs its victim responds late
	off      string        // the open fault that it shows. Only -faults turns it on
	named    bool          // -faults names it
}

// target is what a kind of fault hits.
type target uint8

const (
	oneServer   target = iota
	someServers        // one, or all at once
	theCluster         // an operator works on it
	oneClient
	onePerson // with the Go client
)

var ownKinds = []kind{
	{fault: fault{name: "crash"}, ownBegin: (*machines).crash, target: someServers, longest: 10 * time.Second},
	{fault: fault{name: "power"}, ownBegin: (*machines).powerCut, target: someServers},
	{fault: fault{name: "disk-pause"}, ownBegin: (*machines).stallDisk, target: someServers, longest: 15 * time.Second},
	{fault: fault{name: "disk-stall"}, ownBegin: (*machines).stallDisk, target: someServers},
	{fault: fault{name: "disk-slow", mild: true}, slows: true, ownBegin: (*machines).slowDisk, target: someServers},
	{fault: fault{name: "disk-full"}, ownBegin: (*machines).fillDisk, target: someServers},
	{fault: fault{name: "disk-failing"}, ownBegin: (*machines).failDisk, target: someServers},
	{fault: fault{name: "files-stall"}, ownBegin: troubleFiles(true)},
	{fault: fault{name: "files-failing"}, ownBegin: troubleFiles(false)},
	{fault: fault{name: "slow-link", mild: true}, slows: true, ownBegin: (*machines).slowLink, target: someServers},
	{fault: fault{name: "new-address"}, ownBegin: (*machines).newAddress, target: someServers, longest: time.Hour},
	{fault: fault{name: "wrong-clock", mild: true}, ownBegin: (*machines).wrongClock, target: someServers},
	{fault: fault{name: "restart-all"}, ownBegin: (*machines).restartAll, target: theCluster,
		longest: time.Second, planned: true},
	{fault: fault{name: "rollout"}, ownBegin: (*machines).rollout, target: theCluster,
		longest: time.Minute, planned: true},
	{fault: fault{name: "chores", mild: true}, ownBegin: (*machines).doChores, target: theCluster,
		longest: time.Second, planned: true},
	{fault: fault{name: "condemn"}, ownBegin: (*machines).condemn, target: oneServer, longest: time.Minute},
	{fault: fault{name: "rot"}, ownBegin: (*machines).rot, target: oneServer, longest: time.Minute},
	{fault: fault{name: "stuck-reader", mild: true}, ownBegin: (*machines).stuckReader, target: oneClient},
	{fault: fault{name: "stuck-upload", mild: true}, ownBegin: (*machines).stuckUpload, target: onePerson},
	{fault: fault{name: "sleep", mild: true}, ownBegin: (*machines).sleepingClient, target: oneClient},
	{fault: fault{name: "unanswered-envelopes", mild: true}, ownBegin: (*machines).leaveEnvelopes},
	{fault: fault{name: connectionsFault, mild: true}, ownBegin: (*machines).breakConnections}, // in every plan
	{fault: fault{name: degradedFault}},    // a separate run instead of a round: see DrawPlans
	{fault: fault{name: singleServer}},     // a size of cluster instead of a round: see isSingle
	{fault: fault{name: continuousBackup}}, // a setting and several rounds: see addContinuousBackup
	{fault: fault{name: backupDamage}},     // a separate run: see BackupDamagePlan
}

// allKinds lists the faults of the storm on processes, then those of virtual time, and then the operator's procedures.
func allKinds() (list []kind) {
	for _, f := range faults {
		list = append(list, kind{fault: f, planned: f.name == "stop"})
	}
	return slices.Concat(list, ownKinds, allProcedures())
}

func (k kind) beginOn(c *machines, r *round) (end func() error, err error) {
	if k.ownBegin != nil {
		return k.ownBegin(c, r)
	}
	return k.begin(c.storm, r)
}

// random returns the same values at each call. They decide the details of a fault.
func (r *round) random() *rand.Rand { return rand.New(rand.NewPCG(r.pickSeed, 1)) }

// victims are the servers that a round hits.
func (c *machines) victims(r *round) []*server {
	if r.all {
		return c.members()
	}
	return []*server{r.victim}
}

// onEach begins a fault on each victim, and returns what ends it on all.
func (c *machines) onEach(r *round, begin func(*machine) (end func() (felt bool))) (func() error, error) {
	var ends []func() bool
	for _, v := range c.victims(r) {
		ends = append(ends, begin(c.byServer[v]))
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

func nothingToEnd() error { return nil }

// crash leaves the restart to the supervisor.
func (c *machines) crash(r *round) (func() error, error) {
	c.byServer[r.victim].awaitSync()
	err := c.strike(c.victims(r), (*machine).kill)
	return nothingToEnd, err
}

func (c *machines) powerCut(r *round) (func() error, error) {
	victims := c.victims(r)
	random := r.random()
	victim := c.byServer[r.victim]
	extras := rand.New(rand.NewPCG(r.pickSeed, 'x'))
	if extras.IntN(2) == 0 {
		victim.failOneSync(between(extras, 100*time.Millisecond, time.Second))
	}
	victim.awaitSync()
	err := c.strike(victims, func(m *machine) {
		if lost := m.cutPower(random); lost {
			c.logStep("  %v loses writes that were not synced", m.server)
		}
	})
	stopped := c.stopServices(victims)
	if extras.IntN(2) == 0 {
		err = errors.Join(err, victim.tearIndex(extras))
	}
	return func() (err error) {
		for _, v := range victims {
			c.byServer[v].SetDisconnected(false)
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

// tearIndex corrupts the search index of a stopped server, because the index is not on the simulated disk.
func (m *machine) tearIndex(random *rand.Rand) error {
	m.cluster.logStep("  the search index of %v is cut short", m.server)
	path := filepath.Join(m.server.dir, "search", "index.db")
	err := errors.Join(os.RemoveAll(path+"-wal"), os.Truncate(path, 1+random.Int64N(4096)))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return notRunError{err}
	}
	return nil
}

func (c *machines) stallDisk(r *round) (func() error, error) {
	readsToo := r.random().IntN(2) == 0
	return c.onEach(r, func(m *machine) func() bool {
		return m.troubleDisk(&diskTrouble{stalls: true, readsToo: readsToo})
	})
}

func (c *machines) slowDisk(r *round) (func() error, error) {
	syncTime := between(r.random(), 10*time.Millisecond, 2*time.Second)
	c.logStep("  a sync takes %v", syncTime)
	return c.onEach(r, func(m *machine) func() bool { return m.troubleDisk(&diskTrouble{syncTime: syncTime}) })
}

// fillDisk leaves an amount on either side of each step of docs/reference/failures.md, or nothing.
func (c *machines) fillDisk(r *round) (func() error, error) {
	free := []int64{0, 0, 100 << 10, 8 << 20, 40 << 20, 100 << 20}[r.random().IntN(6)]
	c.logStep("  %d KiB are left", free>>10)
	c.team.majorityDiskFull.Store(!r.keepsMajority)
	c.team.someDiskFull.Store(true)
	return c.onEach(r, func(m *machine) func() bool {
		m.diskWasBad.Store(true)
		m.disk.SetFree(free)
		return func() bool {
			status, err := c.statusOf(m.server) // one that waits for room does not answer
			m.disk.SetFree(platter.Capacity)
			return err != nil || status.GetFree() < platter.Capacity/2
		}
	})
}

func (c *machines) failDisk(r *round) (func() error, error) {
	readsToo := r.random().IntN(2) == 0
	return c.onEach(r, func(m *machine) func() bool {
		m.diskWasBad.Store(true)
		return m.troubleDisk(&diskTrouble{fails: true, readsToo: readsToo})
	})
}

func (c *machines) slowLink(r *round) (func() error, error) {
	random := r.random()
	slow := virtual.Link{Delay: between(random, 5*time.Millisecond, time.Second),
		BytesPerSecond: 32 << 10 << random.IntN(10)}
	c.logStep("  a packet takes %v, and a connection carries %d KiB a second", slow.Delay, slow.BytesPerSecond>>10)
	c.shapeLinks(slow, func(from, to *virtual.Machine) bool {
		return r.all || r.hits(c.partyOf(from)) || r.hits(c.partyOf(to))
	})
	return c.endShape(r), nil
}

func (c *machines) endShape(r *round) func() error {
	return func() error {
		r.noEffect = !c.net.Shape(nil)
		return nil
	}
}

// newAddress starts servers again at other addresses. The other machines cache the old ones, at most
// while the fault lasts.
func (c *machines) newAddress(r *round) (func() error, error) {
	random := r.random()
	cachedFor := func(*virtual.Machine) time.Duration { return time.Duration(random.Int64N(int64(r.minDuration))) }
	return nothingToEnd, c.move(cachedFor, c.victims(r)...)
}

func (c *machines) move(cachedFor func(asker *virtual.Machine) time.Duration, servers ...*server) error {
	restart, err := c.stopServers(syscall.SIGTERM, servers...)
	if err != nil {
		return err
	}
	for _, v := range servers {
		c.byServer[v].Renumber(cachedFor)
	}
	return restart()
}

func (c *machines) wrongClock(r *round) (func() error, error) {
	random := r.random()
	ahead := 0
	return c.onEach(r, func(m *machine) func() bool {
		skew := between(random, time.Second, 1000*24*time.Hour).Round(time.Second) * time.Duration(2*random.IntN(2)-1)
		c.logStep("  the clock of %v is off by %v", m.server, skew)
		if skew > 0 {
			ahead++
		}
		if ahead > len(c.members())/2 {
			c.team.scheduled.allowEarlyDelivery()
		}
		m.clockSkew.Store(skew.Milliseconds())
		return func() bool {
			m.clockSkew.Store(0)
			return true
		}
	})
}

// stuckReader has a client stop reading from its sockets.
func (c *machines) stuckReader(r *round) (func() error, error) {
	stuck := c.device(r.client).Machine
	c.shapeLinks(virtual.Link{State: virtual.Holding}, func(_, to *virtual.Machine) bool { return to == stuck })
	return c.endShape(r), nil
}

// shapeLinks makes the chosen links so, and all others well.
func (c *machines) shapeLinks(so virtual.Link, chosen func(from, to *virtual.Machine) bool) {
	c.net.Shape(func(from, to *virtual.Machine) virtual.Link {
		if chosen(from, to) {
			return so
		}
		return virtual.Link{}
	})
}

// stuckUpload has a person's bytes stop in the middle of a large file. The upload must succeed once they go on.
func (c *machines) stuckUpload(r *round) (func() error, error) {
	const size = 3 << 20
	random := r.random()
	owner := c.team.people[slices.Index(names, r.client)]
	twin := &person{team: c.team, name: owner.name, client: owner.client, random: random, textCount: 2e8 + random.IntN(1e8)}
	laptop := c.device(owner.name).Machine
	fromOwner := func(from, _ *virtual.Machine) bool { return from == laptop }
	c.shapeLinks(virtual.Link{BytesPerSecond: size / 2}, fromOwner)
	uploaded, done := context.WithCancel(c.ctx)
	c.team.done.Go(func() {
		defer done()
		if f := twin.uploadOf(size); f != nil {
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

// sleepingClient closes a laptop. Its sockets stay open, and nothing answers for them.
func (c *machines) sleepingClient(r *round) (func() error, error) {
	laptop := c.device(r.client)
	laptop.SetDisconnected(true)
	return func() error {
		laptop.SetDisconnected(false)
		return nil
	}, nil
}
