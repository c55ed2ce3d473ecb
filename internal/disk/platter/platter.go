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

// A Platter is a disk with one directory tree. All its methods may be called from any goroutine. Call Kill when it is
// no longer needed: until then, SQLite's list of file systems keeps it in memory.
type Platter struct {
	mu     sync.Mutex // guards the platter, its processes and their files; never held while the hook runs
	state  *state
	record *Record // nil: none is kept
	mirror *Mirror // nil: there is none
	used   int64   // the lengths of all files that have a name or are open
	others int64   // bytes that somebody else has filled: see SetFree

	hook func(Kind) error
	fail Failure
	done map[Kind]int

	// Kill clears these.
	processes []*Process
	opened    map[int]int           // how often each node is open
	locked    map[string]bool       // by local path
	shared    map[int]*sharedMemory // by the node of the database
}

// New returns an empty platter. The directory of its processes does not exist yet.
func New() *Platter { return spin(newState()) }

// spin returns a platter that holds s.
func spin(s *state) *Platter {
	p := &Platter{state: s, done: map[Kind]int{}, opened: map[int]int{}, locked: map[string]bool{},
		shared: map[int]*sharedMemory{}}
	p.collect()
	return p
}

// Kill ends all processes of p. Their operations fail from now on, also those that wait in the hook, and their locks
// are released. What they wrote stays, as in the system's page cache.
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
	clear(p.opened)
	clear(p.locked)
	clear(p.shared) // the killed connections keep their regions until they close
	for _, n := range p.state.nodes {
		n.locks = fileLocks{}
	}
	p.collect()
}

// CutPower is Kill, after which a random part of the unsynced changes remains: see Loss. It reports whether any file or
// name differs from what the processes saw. It ends a Record.
func (p *Platter) CutPower(random *rand.Rand) (lost bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.kill()
	before := p.state
	p.state = before.crash(randomLoss(random), random)
	p.record = nil
	p.collect()
	if p.mirror != nil {
		p.mirror.showLosses(before)
	}
	return !before.looksLike(p.state, root)
}

// SetFree fills or empties the disk as another program would, until so many bytes are free. Later writes take from
// them, and removed files give theirs back. SetFree(Capacity) removes all that the other program wrote.
func (p *Platter) SetFree(bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.others = max(0, Capacity-p.used-bytes)
}

func (p *Platter) free() int64 { return max(0, Capacity-p.used-p.others) }

// roomFor returns ENOSPC if the file at a node cannot grow to size.
func (p *Platter) roomFor(at int, size int64) error {
	if size-int64(len(p.state.nodes[at].seen)) > p.free() {
		return syscall.ENOSPC
	}
	return nil
}

// do carries out c, and records it.
func (p *Platter) do(c change) {
	n := p.state.nodes[c.node]
	before := len(n.seen)
	p.state.apply(c)
	p.used += int64(len(n.seen) - before)
	if p.record != nil {
		p.record.changes = append(p.record.changes, c)
	}
}

// create adds a file or a directory under a name that is free.
func (p *Platter) create(dir int, name string, made what) int {
	id := len(p.state.nodes)
	p.do(change{what: made})
	p.do(change{what: named, node: dir, sets: map[string]int{name: id}})
	return id
}

// collect frees the bytes that nothing can reach, and counts those in use. A removed file stops counting when it is
// closed. But a power cut can bring it back until its directory is synced, so its synced bytes and pending changes stay
// until then.
func (p *Platter) collect() {
	visible := p.state.reachable((*node).visibleChildren)
	possible := p.state.reachable((*node).possibleChildren)
	p.used = 0
	for at, n := range p.state.nodes {
		n.unlinked = !visible[at]
		switch {
		case n.isDir():
		case visible[at] || p.opened[at] > 0:
			p.used += int64(len(n.seen))
		case possible[at]:
			n.seen = nil
		default:
			n.seen = nil
			n.safe = nil
			n.pending = nil
		}
	}
}
