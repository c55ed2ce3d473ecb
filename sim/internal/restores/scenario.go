// Package restores simulates devices that go through several consecutive restores and rollbacks.
//
// An ordinary simulation run has one cluster and one log. These scenarios have several, because old servers keep
// responding after a restore. The replicas and clients are the real state machines. The clusters are tiny and have no
// other faults, so a scenario takes a few milliseconds. Devices keep running while their cluster is replaced, and
// experience full outboxes, timeouts, voided commands, late responses, fencing and crashes.
//
// history.go records the ground truth, which is what each cluster has committed. check_servers.go and check_devices.go
// check the servers and the devices against it.
package restores

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/store"
	"parley/sim/internal/callers"
	"parley/sim/plan"
)

// Result is the outcome of a scenario.
type Result struct {
	Failure string      // the violated rule; empty if the scenario passed
	Trace   []string    // for a failure, the cluster events and the affected device's last events
	Marks   []plan.Mark // the coverage points reached, without duplicates
	Events  uint64
	Source  string   // the file and line of the violated rule
	Stack   []string // the stack, if the failure is a violated invariant
}

// Run runs the scenario for a seed.
func Run(seed uint64) Result {
	r := runScenario(seed, false)
	if r.Failure != "" {
		r = runScenario(seed, true)
	}
	return r
}

const (
	devices       = 4
	sites         = 3                 // groups of addresses, each with at most one cluster
	firstDate     = 1_767_225_600_000 // in Unix milliseconds
	maxTraceLines = 30                // maximum number of trace lines about the device
	maxEvents     = 50_000
)

type scenario struct {
	Result
	random        *plan.Roll
	now           time.Duration
	queue         []event       // sorted by time, latest first
	wallClockLead time.Duration // how far the wall clocks are ahead of now
	voters        int
	noAnchors     bool  // clients keep no anchors, which the protocol allows
	level         uint8 // the active feature level
	keepEntries   int   // log entries that servers keep before the applied index

	clusters          [sites]*cluster // by site; nil if no cluster runs there
	newest            *cluster
	histories         []*history
	highestValidEpoch uint64 // the highest epoch that did not come from a wrong clock
	backups           []*store.Held
	devices           []*device
	accounts          []string // one for each device that has ever existed
	conns             replica.Conn
	commands          map[string]*command // by text; never iterated
	anchors           issuedAnchors
	faultsEnded       bool // the last phase has begun, which injects no faults

	isTracing bool
	trace     []traceLine
}

type event struct {
	at time.Duration
	do func()
}

// traceLine is one line of the scenario's trace. who is nil if the line concerns all devices.
type traceLine struct {
	who  *device
	text string
}

func runScenario(seed uint64, narrate bool) (r Result) {
	s := &scenario{random: plan.Dice(seed).Roll(0, 0), isTracing: narrate, commands: map[string]*command{},
		anchors: newAnchors(), highestValidEpoch: 1}
	defer func() {
		switch broken := recover().(type) {
		case nil:
		case string:
			if s.Failure == "" {
				s.Stack = callers.PanicStack()
			}
			s.fail(nil, "an invariant was violated: %s", broken)
		default:
			panic(broken)
		}
		r = s.Result
	}()
	s.voters = []int{1, 1, 3}[s.random.UpTo(3)]
	s.keepEntries = []int{1, 4, 1000}[s.random.UpTo(3)]
	s.noAnchors = s.oneIn(8)
	s.level = chat.NewestLevel
	if s.oneIn(6) {
		s.level = chat.FloorLevel
	}
	s.createFirstCluster()
	for range devices {
		s.devices = append(s.devices, s.newDevice())
	}
	s.scheduleAnchorProbes()
	s.run(150 * time.Millisecond)
	for range 3 {
		s.replaceCluster()
	}
	s.run(s.random.Between(0, 400*time.Millisecond))
	s.finish()
	return
}

// after schedules do to run after d. Simultaneous events run in the order in which they were scheduled.
func (s *scenario) after(d time.Duration, do func()) {
	at := s.now + d
	i := len(s.queue)
	for i > 0 && s.queue[i-1].at <= at {
		i--
	}
	s.queue = slices.Insert(s.queue, i, event{at, do})
}

func (s *scenario) run(d time.Duration) { s.runUntil(d, func() bool { return false }) }

// runUntil runs events until done returns true, and reports whether that happened within limit.
func (s *scenario) runUntil(limit time.Duration, done func() bool) bool {
	for until := s.now + limit; s.Failure == ""; {
		if done() {
			return true
		}
		last := len(s.queue) - 1
		if last < 0 || s.queue[last].at > until {
			s.now = until
			break
		}
		e := s.queue[last]
		s.queue = s.queue[:last]
		s.now = e.at
		if s.Events++; s.Events > maxEvents {
			s.fail(nil, "the scenario did not finish within %d events", maxEvents)
		}
		e.do()
	}
	return false
}

func (s *scenario) date() int64 { return firstDate + (s.now + s.wallClockLead).Milliseconds() }

func (s *scenario) oneIn(n int) bool { return s.random.UpTo(n) == 0 }

// replaceCluster saves the newest cluster's state, lets the cluster continue, and then restores it or rolls it back,
// which loses everything since.
func (s *scenario) replaceCluster() {
	s.run(s.random.Between(0, 400*time.Millisecond))
	for _, d := range s.devices {
		d.injectDeviceFault() // the backup will then contain commands whose responses were lost
	}
	s.run(s.random.Between(0, 80*time.Millisecond))
	c := s.newest
	if !s.runUntil(5*time.Second, c.allCommitted) {
		s.fail(nil, "%v did not commit its log", c)
		return
	}
	if s.oneIn(2) {
		image := c.image(s.voters == 1 && s.oneIn(2))
		s.runPeriodToBeLost()
		s.rollBack(image)
		return
	}
	if s.runUntil(5*time.Second, func() bool { return c.servers[0].disk.Applied > 0 }) {
		backup, err := c.servers[0].disk.Snapshot()
		s.must(err)
		s.backups = append(s.backups, backup)
		s.runPeriodToBeLost()
		s.restore(s.backups[len(s.backups)-s.random.LogUpTo(len(s.backups))])
	}
}

// runPeriodToBeLost runs the period whose entries will be lost. Some of its last responses arrive only after the next
// cluster has started.
func (s *scenario) runPeriodToBeLost() {
	s.run(s.random.Between(0, 250*time.Millisecond))
	for _, d := range s.devices {
		if s.oneIn(3) {
			d.slowUntil = s.now + requestTimeout
			d.slowAddress = d.machine.Server()
			d.read()
		}
	}
	s.run(10 * time.Millisecond)
}

// restore creates a new cluster from a backup, at the old addresses or at different ones.
func (s *scenario) restore(backup *store.Held) {
	old := s.newest
	site := s.random.UpTo(sites)
	h := s.fork(backup.Of.Mark.Index)
	h.chain[0]++
	h.epoch = max(s.highestValidEpoch+1, uint64(s.date()))
	h.hasWrongClockEpoch = false
	hadFalse := slices.ContainsFunc(s.histories, func(h *history) bool { return h.hasWrongClockEpoch })
	switch {
	case !hadFalse && s.oneIn(3):
		h.epoch += uint64(time.Hour.Milliseconds())
		h.hasWrongClockEpoch = true
	case s.oneIn(4): // a clock that is ahead, but within the devices' tolerance
		h.epoch = max(h.epoch, uint64(s.date()+(5*time.Minute).Milliseconds()))
		fallthrough
	default:
		s.highestValidEpoch = h.epoch
	}
	s.log(nil, "%v is restored at site %d from the backup of entry %d, with epoch %d (from a wrong clock: %t)",
		h, site, len(h.log), h.epoch, h.hasWrongClockEpoch)
	s.stop(s.clusters[site])
	// A device cannot order an epoch from a wrong clock and another epoch, unless it has left one for the other.
	confusing := h.hasWrongClockEpoch || old.hasWrongClockEpoch
	for _, c := range s.clusters {
		if c == nil {
			continue
		}
		if c.onlyForSwitchedDevices || (confusing && c != old) || s.oneIn(5) {
			s.stop(c)
		}
	}
	old.onlyForSwitchedDevices = confusing && old.epoch > 1
	// Late responses from the stopped clusters must not arrive either.
	if confusing || hadFalse {
		for _, d := range s.devices {
			d.dropConnections()
		}
	}
	s.startCluster(h, site, s.restoredDisks(h, backup), nil)
	if old.hasWrongClockEpoch && s.oneIn(2) {
		s.log(nil, "two hours pass, so the false epoch is not in the future any more")
		s.wallClockLead += 2 * time.Hour
		for _, d := range s.devices {
			d.crash()
		}
	}
}

// rollBack rolls the newest cluster back to an image.
func (s *scenario) rollBack(m clusterImage) {
	old := s.newest
	h := s.fork(m.committed)
	h.rolledBack = true
	s.log(nil, "%v is %v put back to entry %d of %d (with its memory: %t)",
		h, old, m.committed, len(old.log), m.memory != nil)
	s.stop(old)
	if m.memory != nil {
		s.wallClockLead += time.Minute
	}
	site := old.site
	// At another site, the old cluster's last responses can arrive after the new cluster's first ones.
	if other := s.random.UpTo(sites); s.clusters[other] == nil {
		site = other
	}
	s.startCluster(h, site, m.disks, m.memory)
}

// fork starts a history with the first at entries of the newest one. It discards later backups, because devices follow
// a single line of histories.
func (s *scenario) fork(at raft.Index) *history {
	h := s.newest.fork(at, len(s.histories))
	s.histories = append(s.histories, h)
	s.backups = slices.DeleteFunc(s.backups, func(b *store.Held) bool { return b.Of.Mark.Index > at })
	return h
}

// finish stops the faults and the old clusters. Every device must then become idle on the newest cluster.
func (s *scenario) finish() {
	s.log(nil, "the faults end, and the old clusters stop")
	s.faultsEnded = true
	for _, c := range s.clusters {
		if c != s.newest {
			s.stop(c)
		}
	}
	s.keepWriting()
	busy := func(d *device) bool { return !d.isIdle() }
	if !s.runUntil(20*time.Second, func() bool { return !slices.ContainsFunc(s.devices, busy) }) && s.Failure == "" {
		d := s.devices[slices.IndexFunc(s.devices, busy)]
		s.fail(d, "%v did not continue with %v: %d of its commands have no response, and its stop reason is %q",
			d, s.newest, len(d.machine.Outbox()), d.machine.Stopped())
	}
	for _, d := range s.devices {
		d.checkNothingDropped()
	}
}

// keepWriting keeps the log growing. Without anchors, a device detects a rollback only when the cluster has passed its
// position.
func (s *scenario) keepWriting() {
	if s.noAnchors {
		s.logInElsewhere("nobody")
		s.after(20*time.Millisecond, s.keepWriting)
	}
}

// logInElsewhere signs in to an account on a device that does nothing else, which fences the account's own device.
func (s *scenario) logInElsewhere(name string) {
	s.conns++
	id := session.DeviceID{0xff, byte(s.conns), byte(s.conns >> 8)}
	for _, v := range s.newest.servers { // send to all, because one of them is the leader
		v.step(replica.Calls{
			List: []replica.Call{{Conn: s.conns, ID: 1, Device: id, DSeq: 1, Date: s.date(),
				Command: chat.Login{Name: name, Takeover: true}}},
		})
	}
}

func (s *scenario) log(who *device, format string, args ...any) {
	if s.isTracing && s.Failure == "" {
		s.trace = append(s.trace,
			traceLine{who, fmt.Sprintf("%v: ", s.now.Round(100*time.Microsecond)) + fmt.Sprintf(format, args...)})
	}
}

// fail records the first failure, with the trace of the device that it concerns. who may be nil.
func (s *scenario) fail(who *device, format string, args ...any) {
	if s.Failure != "" {
		return
	}
	s.Source = callers.Rule()
	s.Failure = strings.TrimSpace(fmt.Sprintf(format, args...))
	own := 0
	for _, l := range slices.Backward(s.trace) {
		if l.who == who {
			own++
		}
		if l.who == nil || (l.who == who && own <= maxTraceLines) {
			s.Trace = append(s.Trace, l.text)
		}
	}
	slices.Reverse(s.Trace)
}

// must panics on an error from the simulated disk, which rejects only requests that a correct replica never makes.
func (s *scenario) must(err error) {
	if err != nil {
		panic(err.Error())
	}
}

func (s *scenario) markIf(condition bool, m plan.Mark) {
	if condition && !slices.Contains(s.Marks, m) {
		s.Marks = append(s.Marks, m)
	}
}

// The coverage points that scenarios should reach.
const (
	decidedBeforeSwitch  plan.Mark = "device crosses with an unanswered command that the new history has"
	renumberedBySwitch   plan.Mark = "device crosses with commands that get other numbers"
	timeoutAfterSwitch   plan.Mark = "command times out after its device has crossed"
	crashDuringSwitch    plan.Mark = "device crashes before its outbox knows of a crossing"
	fencedDeviceSwitches plan.Mark = "fenced device crosses"
	oldServerAnswers     plan.Mark = "old server answers a device that has crossed"
	leftWrongClockEpoch  plan.Mark = "device leaves an epoch from a wrong clock"
	unknownAfterSwitch   plan.Mark = "new history does not know a device"
	resumedAfterRollback plan.Mark = "device that stopped at a rollback is resumed"
	lostWithMemory       plan.Mark = "rollback with memory is noticed behind a compacted log"
)

// Marks returns all coverage points that a scenario can reach.
func Marks() []plan.Mark {
	return []plan.Mark{decidedBeforeSwitch, renumberedBySwitch, timeoutAfterSwitch, crashDuringSwitch,
		fencedDeviceSwitches, oldServerAnswers,
		leftWrongClockEpoch, unknownAfterSwitch, resumedAfterRollback, lostWithMemory}
}
