//go:build linux && (slow || nightly)

package storm

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"parley/cmd/internal/exitcode"
	"parley/cmd/parleyd/parleydtest"
	"parley/cmd/parleystorm/internal/virtual"
	"parley/core/replica"
	"parley/internal/sys/host"
	"parley/internal/testing/platter"
	"parley/realnet"
)

// machine is that of one server, with a supervisor that follows the shipped systemd unit. The server's store is on a
// platter, and showStore copies it to the real directory. All its other files are always current in that directory,
// also those that are mirrored on the platter (disk.go).
type machine struct {
	*virtual.Machine
	mirroredFiles
	cluster *machines
	server  *server
	shell   *virtual.Process // of the operator's commands

	// These change only while the server is stopped.
	extraFlags []string // of serve
	isTrial    bool     // it runs a separate cluster, which serves no web app
	superseded bool     // it belongs to a cluster that a restore has replaced

	disk       *platter.Platter // nil until the first start
	trouble    atomic.Pointer[diskTrouble]
	syncing    chan struct{} // whoever waits here is woken in the middle of a sync
	diskWasBad atomic.Bool   // it was full or has failed, and the cluster has not come back since
	// it has not answered for about as long as a save may take, and the cluster has not come back since
	hasStalled atomic.Bool
	wasRotten  atomic.Bool  // the storm has changed a bit of its store, and the cluster has not come back since
	clockSkew  atomic.Int64 // milliseconds

	stopService context.CancelFunc
	inactive    chan struct{}        // closed when the supervisor has ended
	life        atomic.Pointer[life] // the present one, or the last

	mu    sync.Mutex
	exits []exit // that the storm has neither caused nor looked at
}

// life is one process of the server.
type life struct {
	sockets   *virtual.Process
	terminate context.CancelFunc // SIGTERM
	log       *os.File
	dead      context.Context // ends when the process can no longer act
	die       context.CancelFunc
	killed    atomic.Bool
	server    atomic.Pointer[realnet.Server] // the last one that the process has opened

	openFiles sync.Map // the set of paths of open drafts and staged snapshots
	unremoved sync.Map // path to *temporaryFile, for staged snapshots that their owner hasn't tried to remove
}

type exit struct {
	code      int
	stopped   bool // by SIGTERM
	lastWords string
}

func newMachine(c *machines, v *server, on *virtual.Machine) *machine {
	m := &machine{Machine: on, cluster: c, server: v, shell: on.NewProcess(), syncing: make(chan struct{}),
		stopService: func() {}, inactive: make(chan struct{})}
	close(m.inactive)
	return m
}

func (m *machine) storeDir() string { return filepath.Join(m.server.dir, "store") }
func (m *machine) showStore() error { return m.disk.CopyTo(m.storeDir()) }

func (m *machine) active() bool {
	select {
	case <-m.inactive:
		return false
	default:
		return true
	}
}

// start is systemctl start.
func (m *machine) start() error {
	if m.active() {
		return nil
	}
	if m.disk == nil {
		if err := errors.Join(m.cluster.installCredentials(m.server), m.loadDisk()); err != nil {
			return notRunError{err}
		}
	}
	service, stop := context.WithCancel(context.Background())
	m.stopService = stop
	m.inactive = make(chan struct{})
	go m.supervise(service)
	return nil
}

// forgetDisk has the next start take all files from the directory, where a command has changed them.
func (m *machine) forgetDisk() { m.disk = nil }

func (m *machine) supervise(service context.Context) {
	defer close(m.inactive)
	for unit := m.cluster.unit; ; {
		code, err := m.live(service)
		if err != nil {
			m.cluster.fail(notRunError{err})
		}
		if err != nil || !unit.Restarts(code) {
			return
		}
		select {
		case <-time.After(unit.RestartAfter):
		case <-service.Done():
			return
		}
	}
}

// awaitInactive waits for a service that was told to stop.
func (m *machine) awaitInactive() error {
	select {
	case <-m.inactive:
		return m.checkExits()
	case <-time.After(m.cluster.unit.StopWithin):
		return fmt.Errorf("%v still runs %v after it was told to end", m.server, m.cluster.unit.StopWithin)
	}
}

// live runs one process, and returns its exit code.
func (m *machine) live(service context.Context) (code int, err error) {
	l := &life{sockets: m.NewProcess()}
	if l.log, err = os.OpenFile(m.server.logPath(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600); err != nil {
		return 0, err
	}
	date := func() int64 { return time.Now().UnixMilli() + m.clockSkew.Load() }
	mirror := m.mirror.Load()
	mirror.ImportChanges(smallFiles...)
	ctx := host.With(service, host.Host{Network: l.sockets, Disk: watchedDisk{mirror.Process(m.storeDir()), m, l},
		Date: date, RunSelf: runSelf, SharesProcess: true})
	ctx, l.terminate = context.WithCancel(parleydtest.OnOpened(ctx, l.server.Store))
	l.dead, l.die = context.WithCancel(context.Background())
	m.life.Store(l)
	m.server.starts.Add(1)
	go m.watchSyncs(l.dead)

	pprof.Do(ctx, pprof.Labels(processLabel, m.server.processName()), func(ctx context.Context) {
		code = parleydtest.Run(ctx, m.cluster.serveFlags(m), strings.NewReader(""), l.log, l.log)
	})
	m.cutOff(l)
	ended := exit{code, service.Err() != nil, logExcerpt(m.server.logPath())}
	time.Sleep(time.Millisecond) // goroutines that waited for the disk end now
	m.checkBypasses()
	if l.killed.Load() {
		return virtual.Killed, errors.Join(m.undoAfterlife(), m.showStore())
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.exits = append(m.exits, ended)
	return code, m.showStore()
}

// cutOff takes a process's connections, disk and log away.
func (m *machine) cutOff(l *life) {
	_ = l.log.Close() // first, or the process could log the loss of its disk. A second call fails.
	l.sockets.Exit()
	m.disk.Kill()
	l.die()
	l.terminate()
}

// A goroutine cannot be killed. So a killed server is cut off, and then told to stop. What it does to the files that
// are not on its platter is undone, from a copy that was made at the kill.

func (m *machine) copyAtKill() string { return m.server.dir + ".killed" }

// prepareKill makes that copy. No goroutine of the server may be running.
func (m *machine) prepareKill() error {
	l := m.life.Load()
	if l == nil || l.dead.Err() != nil {
		return nil
	}
	l.killed.Store(true)
	if err := copyOffPlatter(m.server.dir, m.copyAtKill()); err != nil {
		return notRunError{err}
	}
	return nil
}

// kill is SIGKILL. It is for strike, which has prepared it.
func (m *machine) kill() {
	if l := m.life.Load(); l != nil && l.dead.Err() == nil {
		m.cutOff(l)
	}
}

// cutPower is kill, but the other machines are not told, and the platter loses a part of what was not synced.
func (m *machine) cutPower(random *rand.Rand) (lost bool) {
	m.SetDisconnected(true)
	l := m.life.Load()
	l.sockets.Vanish()
	_ = l.log.Close() // or it could tell of the disk that it has lost
	lost = m.disk.CutPower(random)
	m.kill()
	return lost
}

func (m *machine) undoAfterlife() error { return restoreOffPlatter(m.copyAtKill(), m.server.dir) }

// checkExits returns an error for a process that has ended without a cause, or that needs a person although the manual
// asks for none.
func (m *machine) checkExits() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for ; len(m.exits) > 0; m.exits = m.exits[1:] {
		switch e := m.exits[0]; {
		case e.stopped && e.code == exitcode.OK:
		case m.server.wasRemoved(e.code, e.lastWords), m.wasSuperseded(e):
		case m.mayNeedPerson(e), m.leavesDiskToUnit(e):
		case !e.stopped && !m.cluster.unit.Restarts(e.code):
			const text = "%v has ended with %d, after which the unit leaves it down:\n%s"
			return checkError{comesBack, fmt.Errorf(text, m.server, e.code, e.lastWords)}
		default:
			return fmt.Errorf("%v ended without a cause (exit code %d):\n%s", m.server, e.code, e.lastWords)
		}
	}
	return nil
}

// mayNeedPerson is true of the one exit for which docs/operating/troubleshooting.md rightly asks for a person: damage
// cannot be repaired.
func (m *machine) mayNeedPerson(e exit) bool {
	rotten := m.wasRotten.Load() && strings.Contains(e.lastWords, "--instead-of "+m.server.String())
	refusesStore := e.code == exitcode.Disk || e.code == exitcode.Config // damage can look like another version
	return rotten && refusesStore
}

// leavesDiskToUnit is true of a process whose disk has failed at each start, and which the unit starts again.
func (m *machine) leavesDiskToUnit(e exit) bool {
	failing := m.diskWasBad.Load() && strings.Contains(e.lastWords, "the disk still did not respond after")
	return failing && m.cluster.unit.Restarts(e.code)
}

// diskTrouble is how a disk is during a fault.
type diskTrouble struct {
	stalls   bool          // operations wait until the trouble is over
	syncTime time.Duration // beyond the usual
	fails    bool          // with EIO
	readsToo bool          // otherwise the page cache answers them

	over chan struct{}
	felt atomic.Bool
}

// troubleDisk begins a fault. mend ends it, and says whether an operation has met it.
func (m *machine) troubleDisk(t *diskTrouble) (mend func() (felt bool)) {
	t.over = make(chan struct{})
	m.trouble.Store(t)
	long := time.AfterFunc(replica.SaveLimit-time.Second, func() { m.hasStalled.CompareAndSwap(false, t.stalls) })
	return func() bool {
		long.Stop()
		m.trouble.Store(nil)
		close(t.over)
		return t.felt.Load()
	}
}

// reachDisk is the platter's hook.
func (m *machine) reachDisk(kind platter.Kind) error {
	if isSync(kind) {
		select {
		case m.syncing <- struct{}{}:
		default:
		}
		time.Sleep(m.cluster.plan.syncTime)
	}
	return m.meetTrouble(m.trouble.Load(), kind)
}

func isSync(kind platter.Kind) bool { return kind == platter.Syncing || kind == platter.SyncingDir }

func isRead(kind platter.Kind) bool {
	return kind == platter.Reading || kind == platter.Looking || kind == platter.Opening || kind == platter.Mapping
}

// meetTrouble delays or fails an operation, unless t is nil.
func (m *machine) meetTrouble(t *diskTrouble, kind platter.Kind) error {
	if t == nil || (isRead(kind) && !t.readsToo) {
		return nil
	}
	t.felt.Store(true)
	var slow <-chan time.Time
	switch {
	case t.fails:
		return syscall.EIO
	case t.stalls:
	case isSync(kind):
		slow = time.After(t.syncTime)
	default:
		return nil
	}
	select {
	case <-slow:
	case <-t.over:
	case <-m.life.Load().dead.Done():
	}
	return nil
}

// awaitSync returns in the middle of the next sync, or after a while without one.
func (m *machine) awaitSync() {
	select {
	case <-m.syncing:
	case <-time.After(5 * time.Second):
	}
}
