// Package platter is an in-memory disk for tests that tracks which data has been synced. It can stall, fail, fill up
// and lose power.
//
// A store accesses the disk through a Process, which implements disk.Disk, and SQLite uses that process's VFS (vfs.go).
// The model is stricter than many real disks: a new or removed directory entry survives a power loss only if the
// directory was synced.
//
// A Mirror extends this to the files of a real directory (mirror.go).
//
// Operations are counted, and any of them can be made to fail (failure.go). A Record logs all changes and produces the
// disk states that a power loss could leave at each point (record.go, crash.go).
//
// The package has no goroutines, channels or timers of its own, so it works both inside and outside testing/synctest.
package platter

import (
	"math/rand/v2"
	"sync"
	"syscall"
)

// Capacity is the size of every platter, in bytes.
const Capacity = 64 << 30

// Platter is a simulated disk with one directory tree. It is safe for concurrent use. Call Kill when it is no longer
// needed, because SQLite's list of file systems keeps it in memory until then.
type Platter struct {
	mu            sync.Mutex // guards the platter, its processes and their files; never held while the hook runs
	state         *state
	record        *Record // nil unless changes are being recorded
	mirror        *Mirror // nil unless a directory is mirrored
	usedBytes     int64   // total size of the files that have a name or are open
	externalBytes int64   // space used by other programs; see SetFree

	hook     func(Kind) error
	fail     Failure
	opCounts map[Kind]int

	// Kill clears the following fields.
	processes  []*Process
	openCounts map[int]int           // number of open handles, by node
	locked     map[string]bool       // by local path
	shared     map[int]*sharedMemory // by the node of the database
}

// New returns an empty platter. The directory of its processes does not exist yet.
func New() *Platter { return newPlatter(newState()) }

// newPlatter returns a platter with the state s.
func newPlatter(s *state) *Platter {
	p := &Platter{state: s, opCounts: map[Kind]int{}, openCounts: map[int]int{}, locked: map[string]bool{},
		shared: map[int]*sharedMemory{}}
	p.collectGarbage()
	return p
}

// Kill kills all processes of p and releases their locks. All their operations fail from now on, including those that
// are waiting in the hook. Data that they wrote remains visible, as it would in the page cache.
func (p *Platter) Kill() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.kill()
}

func (p *Platter) kill() {
	for _, proc := range p.processes {
		proc.killed = true
		proc.vfs.unregister()
	}
	p.processes = nil
	if p.mirror != nil {
		p.mirror.killedAt = p.state.clock
	}
	clear(p.openCounts)
	clear(p.locked)
	clear(p.shared) // killed connections keep their regions until they close
	for _, n := range p.state.nodes {
		n.locks = fileLocks{}
	}
	p.collectGarbage()
}

// CutPower simulates a power loss: it calls Kill and keeps a random subset of the unsynced changes (see Loss). It
// reports whether any file or name differs from what the processes saw. It stops any Record.
func (p *Platter) CutPower(random *rand.Rand) (lost bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.kill()
	before := p.state
	p.state = before.crash(randomLoss(random), random)
	p.record = nil
	p.collectGarbage()
	if p.mirror != nil {
		p.mirror.writeLosses(before)
	}
	return !before.looksLike(p.state, rootNode)
}

// SetFree fills or empties the disk as another program would, until the given number of bytes is free. Later writes
// consume that space, and removing files releases theirs. SetFree(Capacity) removes everything that the other program
// wrote.
func (p *Platter) SetFree(bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.externalBytes = max(0, Capacity-p.usedBytes-bytes)
}

func (p *Platter) free() int64 { return max(0, Capacity-p.usedBytes-p.externalBytes) }

// checkSpace returns ENOSPC if the file with node number at can't grow to size.
func (p *Platter) checkSpace(at int, size int64) error {
	if size-int64(len(p.state.nodes[at].content)) > p.free() {
		return syscall.ENOSPC
	}
	return nil
}

// apply applies change c and adds it to the Record, if there is one.
func (p *Platter) apply(c change) {
	n := p.state.nodes[c.node]
	before := len(n.content)
	p.state.apply(c)
	p.usedBytes += int64(len(n.content) - before)
	if p.record != nil {
		p.record.changes = append(p.record.changes, c)
	}
}

// create adds a file or directory under a name that is not in use, and returns its node number.
func (p *Platter) create(dir int, name string, made changeKind) int {
	id := len(p.state.nodes)
	p.apply(change{kind: made})
	p.apply(change{kind: entriesChanged, node: dir, entries: map[string]int{name: id}})
	return id
}

// collectGarbage frees the contents of unreachable files and recomputes usedBytes. A removed file stops counting when
// it is closed. A power loss can restore it until its directory is synced, so its durable contents and pending changes
// are kept until then.
func (p *Platter) collectGarbage() {
	visible := p.state.reachable((*node).visibleChildren)
	possible := p.state.reachable((*node).possibleChildren)
	p.usedBytes = 0
	for at, n := range p.state.nodes {
		n.unlinked = !visible[at]
		switch {
		case n.isDir():
		case visible[at] || p.openCounts[at] > 0:
			p.usedBytes += int64(len(n.content))
		case possible[at]:
			n.content = nil
		default:
			n.content = nil
			n.durable = nil
			n.pending = nil
		}
	}
}
