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

// machine is one server's virtual machine, with a supervisor that follows the shipped systemd unit. The server's store
// is on a simulated disk, and exposeStore copies it to the real directory. All other files are always up to date in that
// directory, including those that are mirrored on the simulated disk (disk.go).
type machine struct {
	*virtual.Machine
	mirroredFiles
	cluster         *virtualCluster
	server          *server
	operatorProcess *virtual.Process // runs the operator's commands

	// These change only while the server is stopped.
	extraFlags []string // additional flags for parleyd serve
	isTrial    bool     // it runs a separate cluster, which serves no web app
	superseded bool     // it belongs to a cluster that a restore has replaced

	disk            *platter.Platter // nil until the first start
	activeDiskFault atomic.Pointer[diskFault]
	syncStarted     chan struct{} // receives a value during each sync, if anyone is waiting
	diskWasBad      atomic.Bool   // the disk was full or failing in this round
	// hasStalled is true if, in this round, the disk was unresponsive for about as long as a save may take.
	hasStalled   atomic.Bool
	wasCorrupted atomic.Bool  // the test has flipped a bit in the store in this round
	clockSkewMs  atomic.Int64 // milliseconds

	stopService    context.CancelFunc
	inactive       chan struct{}                 // closed when the supervisor has ended
	currentProcess atomic.Pointer[serverProcess] // the running process, or else the last one

	mu    sync.Mutex
	exits []processExit // exits that the test has neither caused nor checked yet
}

// serverProcess is one run of the server's process.
type serverProcess struct {
	sockets   *virtual.Process
	terminate context.CancelFunc // SIGTERM
	log       *os.File
	dead      context.Context // ends when the process can no longer act
	markDead  context.CancelFunc
	killed    atomic.Bool
	server    atomic.Pointer[realnet.Server] // the server that the process opened last

	openFiles          sync.Map // the set of paths of open drafts and staged snapshots
	unremovedSnapshots sync.Map // maps the path of each staged snapshot that awaits removal to its *temporaryFile
}

type processExit struct {
	code           int
	wasAskedToStop bool // by SIGTERM
	logTail        string
}

func newMachine(c *virtualCluster, v *server, on *virtual.Machine) *machine {
	m := &machine{Machine: on, cluster: c, server: v, operatorProcess: on.NewProcess(), syncStarted: make(chan struct{}),
		stopService: func() {}, inactive: make(chan struct{})}
	close(m.inactive)
	return m
}

func (m *machine) storeDir() string   { return filepath.Join(m.server.dir, "store") }
func (m *machine) exposeStore() error { return m.disk.CopyTo(m.storeDir()) }

func (m *machine) isServiceActive() bool {
	select {
	case <-m.inactive:
		return false
	default:
		return true
	}
}

// start simulates systemctl start.
func (m *machine) start() error {
	if m.isServiceActive() {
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

// reloadDiskAtNextStart makes the next start reload the simulated disk from the real directory, after a command has
// changed the files there.
func (m *machine) reloadDiskAtNextStart() { m.disk = nil }

func (m *machine) supervise(service context.Context) {
	defer close(m.inactive)
	for unit := m.cluster.unit; ; {
		code, err := m.runProcess(service)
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

// runProcess runs one process, and returns its exit code.
func (m *machine) runProcess(service context.Context) (code int, err error) {
	l := &serverProcess{sockets: m.NewProcess()}
	if l.log, err = os.OpenFile(m.server.logPath(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600); err != nil {
		return 0, err
	}
	date := func() int64 { return time.Now().UnixMilli() + m.clockSkewMs.Load() }
	mirror := m.mirror.Load()
	mirror.ImportChanges(smallFiles...)
	ctx := host.With(service, host.Host{Network: l.sockets, Disk: watchedDisk{mirror.Process(m.storeDir()), m, l},
		Date: date, RunSelf: runSelf, SharesProcess: true})
	ctx, l.terminate = context.WithCancel(parleydtest.OnOpened(ctx, l.server.Store))
	l.dead, l.markDead = context.WithCancel(context.Background())
	m.currentProcess.Store(l)
	m.server.startCount.Add(1)
	go m.watchSyncs(l.dead)

	pprof.Do(ctx, pprof.Labels(processLabel, m.server.processName()), func(ctx context.Context) {
		code = parleydtest.Run(ctx, m.cluster.serveFlags(m), strings.NewReader(""), l.log, l.log)
	})
	m.isolateProcess(l)
	ended := processExit{code, service.Err() != nil, logExcerpt(m.server.logPath())}
	time.Sleep(time.Millisecond) // let the goroutines that were waiting for the disk exit
	m.checkNoWritesBypassDisk()
	if l.killed.Load() {
		return virtual.Killed, errors.Join(m.undoWritesAfterKill(), m.exposeStore())
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.exits = append(m.exits, ended)
	return code, m.exposeStore()
}

// isolateProcess closes a process's connections, disk and log, and then tells it to stop.
func (m *machine) isolateProcess(l *serverProcess) {
	_ = l.log.Close() // first, so that the loss of the disk isn't logged; may already be closed
	l.sockets.Exit()
	m.disk.Kill()
	l.markDead()
	l.terminate()
}

// killCopyDir returns the directory in which a server's files are saved when it is killed. A goroutine can't be killed,
// so the server is isolated and then told to stop. Its later writes outside the simulated disk are undone from this
// copy.

func (m *machine) killCopyDir() string { return m.server.dir + ".killed" }

// prepareKill saves the files that are not on the simulated disk. No goroutine of the server may be running.
func (m *machine) prepareKill() error {
	l := m.currentProcess.Load()
	if l == nil || l.dead.Err() != nil {
		return nil
	}
	l.killed.Store(true)
	if err := copyUnsimulatedFiles(m.server.dir, m.killCopyDir()); err != nil {
		return notRunError{err}
	}
	return nil
}

// kill simulates SIGKILL. Call prepareKill first.
func (m *machine) kill() {
	if l := m.currentProcess.Load(); l != nil && l.dead.Err() == nil {
		m.isolateProcess(l)
	}
}

// cutPower is like kill, but the other machines aren't notified, and the disk loses some of its unsynced data.
func (m *machine) cutPower(random *rand.Rand) (lost bool) {
	m.SetDisconnected(true)
	l := m.currentProcess.Load()
	l.sockets.Vanish()
	_ = l.log.Close() // first, so that the loss of the disk isn't logged
	lost = m.disk.CutPower(random)
	m.kill()
	return lost
}

func (m *machine) undoWritesAfterKill() error {
	return restoreUnsimulatedFiles(m.killCopyDir(), m.server.dir)
}

// checkExits returns an error if a process has exited unexpectedly, or stays down although the manual says that it
// recovers automatically.
func (m *machine) checkExits() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for ; len(m.exits) > 0; m.exits = m.exits[1:] {
		switch e := m.exits[0]; {
		case e.wasAskedToStop && e.code == exitcode.OK:
		case m.server.wasRemoved(e.code, e.logTail), m.wasSuperseded(e):
		case m.mayNeedOperator(e), m.isRestartableDiskFailure(e):
		case !e.wasAskedToStop && !m.cluster.unit.Restarts(e.code):
			const text = "%v has ended with %d, after which the unit leaves it down:\n%s"
			return checkError{comesBack, fmt.Errorf(text, m.server, e.code, e.logTail)}
		default:
			return fmt.Errorf("%v ended without a cause (exit code %d):\n%s", m.server, e.code, e.logTail)
		}
	}
	return nil
}

// mayNeedOperator reports whether the server exited because of corruption that it can't repair. According to
// docs/operating/troubleshooting.md, that is the only exit that needs an operator.
func (m *machine) mayNeedOperator(e processExit) bool {
	rotten := m.wasCorrupted.Load() && strings.Contains(e.logTail, "--instead-of "+m.server.String())
	refusesStore := e.code == exitcode.Disk || e.code == exitcode.Config // corruption can look like another version's data
	return rotten && refusesStore
}

// isRestartableDiskFailure reports whether the server exited because its disk kept failing, with an exit code that makes
// systemd restart it.
func (m *machine) isRestartableDiskFailure(e processExit) bool {
	failing := m.diskWasBad.Load() && strings.Contains(e.logTail, "the disk still did not respond after")
	return failing && m.cluster.unit.Restarts(e.code)
}

// diskFault describes how a disk behaves during a fault.
type diskFault struct {
	stalls        bool          // operations block until the fault ends
	extraSyncTime time.Duration // added to each sync
	fails         bool          // with EIO
	affectsReads  bool          // otherwise reads succeed, as if from the page cache

	ended     chan struct{}
	hadEffect atomic.Bool
}

// beginDiskFault begins a disk fault. The returned function ends it, and reports whether it affected any operation.
func (m *machine) beginDiskFault(t *diskFault) (mend func() (felt bool)) {
	t.ended = make(chan struct{})
	m.activeDiskFault.Store(t)
	long := time.AfterFunc(replica.SaveLimit-time.Second, func() { m.hasStalled.CompareAndSwap(false, t.stalls) })
	return func() bool {
		long.Stop()
		m.activeDiskFault.Store(nil)
		close(t.ended)
		return t.hadEffect.Load()
	}
}

// onDiskOperation is called before each operation on the simulated disk, and injects the sync delay and the current
// fault.
func (m *machine) onDiskOperation(kind platter.Kind) error {
	if isSync(kind) {
		select {
		case m.syncStarted <- struct{}{}:
		default:
		}
		time.Sleep(m.cluster.plan.syncTime)
	}
	return m.applyDiskFault(m.activeDiskFault.Load(), kind)
}

func isSync(kind platter.Kind) bool { return kind == platter.Syncing || kind == platter.SyncingDir }

func isRead(kind platter.Kind) bool {
	return kind == platter.Reading || kind == platter.Looking || kind == platter.Opening || kind == platter.Mapping
}

// applyDiskFault delays or fails an operation, unless t is nil.
func (m *machine) applyDiskFault(t *diskFault, kind platter.Kind) error {
	if t == nil || (isRead(kind) && !t.affectsReads) {
		return nil
	}
	t.hadEffect.Store(true)
	var slow <-chan time.Time
	switch {
	case t.fails:
		return syscall.EIO
	case t.stalls:
	case isSync(kind):
		slow = time.After(t.extraSyncTime)
	default:
		return nil
	}
	select {
	case <-slow:
	case <-t.ended:
	case <-m.currentProcess.Load().dead.Done():
	}
	return nil
}

// awaitSync returns in the middle of the next sync, or after a while without one.
func (m *machine) awaitSync() {
	select {
	case <-m.syncStarted:
	case <-time.After(5 * time.Second):
	}
}
