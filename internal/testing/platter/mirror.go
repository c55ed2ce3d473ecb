package platter

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// mirrorName is the entry of the top directory that holds a Mirror's files.
const mirrorName = "mirror"

// Mirror extends a platter to the files of a real directory. The directory acts as the page cache: processes read from
// it, and each of their changes goes to both the directory and the platter. The platter tracks what is synced, and a
// power loss writes its effects back to the directory. Other programs can therefore use the directory at any time.
//
// The platter starts tracking a file when a process first changes it, or when ImportChanges is called. The file's contents at
// that moment count as synced. Names are relative to the directory.
type Mirror struct {
	p      *Platter
	dir    string
	hook   func(kind Kind, name string) error
	report func(error)

	// The platter's lock guards the following fields.
	dirty      map[int]string // names of the nodes that may have unsynced changes
	failedAt   map[int]int    // by node: the clock at its last failed sync, until a sync succeeds
	incomplete map[int]bool   // files that had a failed write
	killedAt   int            // the clock at the last Kill
}

// ErrRenamedEarly is reported for a file that is renamed while a power loss could still change its contents.
var ErrRenamedEarly = errors.New("was renamed before all of it was written and synced")

// Mirror attaches the real directory dir to p. A platter can have only one mirror. For mirrored files, hook is called
// instead of the hook from SetHook. report receives ErrRenamedEarly as a *fs.PathError, and any error from writing the
// effects of a power loss. It must not call the platter.
func (p *Platter) Mirror(dir string, hook func(kind Kind, name string) error, report func(error)) *Mirror {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mirror = &Mirror{p: p, dir: filepath.Clean(dir), hook: hook, report: report,
		dirty: map[int]string{}, failedAt: map[int]int{}, incomplete: map[int]bool{}}
	return p.mirror
}

// ImportChanges updates the platter with the changes that other programs made to the named files or directory trees.
func (m *Mirror) ImportChanges(names ...string) {
	m.p.mu.Lock()
	defer m.p.mu.Unlock()
	for _, name := range names {
		// A missing file is visited too, so the platter forgets it.
		_ = fs.WalkDir(os.DirFS(m.dir), name, func(name string, _ fs.DirEntry, _ error) error {
			if dir, _ := m.find(name); !m.matches(name) {
				m.forget(dir, filepath.Base(name))
				m.find(name)
			}
			return nil
		})
	}
	m.p.collectGarbage()
}

// Matches reports whether a file is the same in the directory and on the platter, as it is unless a program bypassed m.
func (m *Mirror) Matches(name string) bool {
	m.p.mu.Lock()
	defer m.p.mu.Unlock()
	return m.matches(name)
}

func (m *Mirror) matches(name string) bool {
	_, at := m.p.state.find(mirrorName + "/" + name)
	if at != noNode && m.p.state.nodes[at].isDir() {
		return true
	}
	content, err := os.ReadFile(filepath.Join(m.dir, name))
	if at == noNode || err != nil {
		return at == noNode && err != nil
	}
	return bytes.Equal(content, m.p.state.nodes[at].content)
}

// find is like state.find for a name in the mirror. For each path element that exists on only one side, it updates the
// platter to match the directory.
func (m *Mirror) find(name string) (dir, at int) {
	path := m.dir
	dir = rootNode
	at = m.child(rootNode, mirrorName, path)
	for part := range strings.SplitSeq(name, "/") {
		if at == noNode {
			return noNode, noNode
		}
		if part != "." {
			path = filepath.Join(path, part)
			dir = at
			at = m.child(dir, part, path)
		}
	}
	return dir, at
}

func (m *Mirror) child(dir int, name, path string) int {
	s := m.p.state
	at := lookUp(s.nodes[dir].names, name)
	info, err := os.Stat(path)
	if at != noNode && (err != nil || info.IsDir() != s.nodes[at].isDir()) {
		m.forget(dir, name)
		at = noNode
	}
	if at != noNode || err != nil {
		return at
	}
	m.forget(dir, name) // discard any pending removal, which is now outdated
	if info.IsDir() {
		return s.addSynced(dir, name, newDirectory())
	}
	content, _ := os.ReadFile(path) // the caller's own operation reports the error
	m.p.usedBytes += int64(len(content))
	return s.addSynced(dir, name, syncedFile(content))
}

func lookUp(names map[string]int, name string) int {
	if at, ok := names[name]; ok {
		return at
	}
	return noNode
}

// forget removes a name from a directory so that no power loss can restore it.
func (m *Mirror) forget(dir int, name string) {
	n := m.p.state.nodes[dir]
	delete(n.names, name)
	delete(n.durableNames, name)
	n.pending = slices.DeleteFunc(n.pending, func(c change) bool {
		delete(c.entries, name)
		return len(c.entries) == 0
	})
}

// IsDurable reports whether the file would have this content after a power loss that discards all unsynced changes.
func (m *Mirror) IsDurable(name string, content []byte) bool {
	m.p.mu.Lock()
	defer m.p.mu.Unlock()
	at := rootNode
	for part := range strings.SplitSeq(mirrorName+"/"+name, "/") {
		if at = lookUp(m.p.state.nodes[at].durableNames, part); at == noNode {
			return false
		}
	}
	return bytes.Equal(m.p.state.nodes[at].durable, content)
}

// UnsyncedChange is a change that a power loss could undo.
type UnsyncedChange struct {
	Name        string
	Change      Change
	Interrupted bool // a sync has failed or the process was killed since the change
	clock       int  // distinguishes the change from later ones
}

// Change is the kind of an unsynced change.
type Change string

// Values of Change. Named and Removed become durable only when the directory is synced.
const (
	Written Change = "content"
	Named   Change = "directory entry"
	Removed Change = "removal"
)

// Unsynced returns the unsynced changes in no particular order. For a file's contents, it returns only the oldest
// change.
func (m *Mirror) Unsynced() (list []UnsyncedChange) {
	m.p.mu.Lock()
	defer m.p.mu.Unlock()
	for at, name := range m.dirty {
		n := m.p.state.nodes[at]
		failedAt, hasFailed := m.failedAt[at]
		add := func(name string, c Change, clock int) {
			list = append(list, UnsyncedChange{name, c, clock <= max(failedAt, m.killedAt), clock})
		}
		switch {
		case n.unlinked:
			delete(m.dirty, at)
		case n.isDir() && len(n.pending) > 0:
			for _, c := range n.pending {
				for entry, to := range c.entries {
					if to == noNode {
						add(filepath.Join(name, entry), Removed, c.seq)
					} else if lookUp(n.names, entry) == to {
						add(filepath.Join(name, entry), Named, c.seq)
					}
				}
			}
		case len(n.pending) > 0:
			add(name, Written, n.pending[0].seq)
		case hasFailed && !n.isDir():
			add(name, Written, failedAt)
		default:
			delete(m.dirty, at)
		}
	}
	return list
}

// writeLosses applies the effects of a power loss to the real directory. before is the state that the processes last
// saw.
func (m *Mirror) writeLosses(before *state) {
	clear(m.failedAt)
	at := lookUp(before.nodes[rootNode].names, mirrorName)
	if err := m.undo(before, at, at, m.dir); err != nil {
		m.report(fmt.Errorf("write the losses of a power cut: %w", err))
	}
}

// undo updates the real file or directory at path. was is the number of the node that it currently matches in the state
// before, and is is the number of the node that it must match in the current state.
func (m *Mirror) undo(before *state, was, is int, path string) error {
	if is == noNode {
		if was == noNode {
			return nil
		}
		return os.RemoveAll(path)
	}
	n := m.p.state.nodes[is]
	if !n.isDir() {
		if was == is && bytes.Equal(before.nodes[was].content, n.content) {
			return nil
		}
		return errors.Join(os.WriteFile(path+".undo", n.content, 0o600), os.Rename(path+".undo", path))
	}
	var old map[string]int
	if was == is {
		old = before.nodes[was].names
	} else if err := errors.Join(os.RemoveAll(path), os.Mkdir(path, 0o700)); err != nil {
		return err
	}
	all := maps.Clone(n.names)
	maps.Copy(all, old)
	for name := range all {
		if err := m.undo(before, lookUp(old, name), lookUp(n.names, name), filepath.Join(path, name)); err != nil {
			return err
		}
	}
	return nil
}
