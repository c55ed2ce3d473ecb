// Package pages tracks the web app addresses that the servers of a cluster announce to each other. Each server
// announces only its own. The addresses are also saved to a file, because a restarted server must accept browser tabs
// whose origin server is down.
package pages

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"parley/internal/disk"
	"parley/realnet/internal/datadir"
	"parley/realnet/wire"
)

// Name is that of the file in a server's directory. There is none until a page has an address.
const Name = "pages.json"

const maxOrigins = 256

// Directory is safe for concurrent use, except that calls of Save must not overlap.
type Directory struct {
	disk  disk.Disk
	path  string
	saved []byte // Save's

	mu      sync.Mutex // held by who changes view
	view    atomic.Pointer[View]
	removed func(id uint64) bool
}

// View is a Directory at one moment. It never changes.
type View struct {
	Notes map[uint64]*wire.PageNote // of the members, by id

	// LoopbackOrigins are the addresses on loopback that members have or had, oldest first. A page keeps its origin
	// when its server is removed.
	LoopbackOrigins []string

	self     uint64
	outdated chan struct{} // closed when there is a newer view
}

type file struct {
	Members         map[uint64]addresses `json:"members,omitempty"`
	LoopbackOrigins []string             `json:"loopback_origins,omitempty"`
}

type addresses struct {
	Address string `json:"address,omitempty"`
	Shared  string `json:"shared,omitempty"`
}

// Open reads the file of the server self in dir. With an error, it gives an empty Directory that works.
func Open(on disk.Disk, dir string, self uint64) (*Directory, error) {
	d := &Directory{disk: on, path: filepath.Join(dir, Name), saved: []byte("{}"),
		removed: func(uint64) bool { return false }}
	v := &View{Notes: map[uint64]*wire.PageNote{}, self: self, outdated: make(chan struct{})}
	d.view.Store(v)
	text, err := disk.ReadFile(on, d.path)
	if errors.Is(err, fs.ErrNotExist) {
		return d, nil
	} else if err != nil {
		return d, err
	}
	var f file
	if err := json.Unmarshal(text, &f); err != nil {
		return d, fmt.Errorf("read %s: %w", d.path, err)
	}
	for id, a := range f.Members {
		v.Notes[id] = &wire.PageNote{Address: a.Address, Shared: a.Shared}
	}
	d.saved = bytes.TrimSpace(text)
	v.LoopbackOrigins = f.LoopbackOrigins
	return d, nil
}

// Save writes a view to the file, if the addresses have changed. Keys stay in memory.
func (d *Directory) Save(v *View) error {
	f := file{map[uint64]addresses{}, v.LoopbackOrigins}
	for id, note := range v.Notes {
		f.Members[id] = addresses{note.GetAddress(), note.GetShared()}
	}
	text, _ := json.MarshalIndent(f, "", "  ") // plain data
	if bytes.Equal(text, d.saved) {
		return nil
	}
	if err := datadir.ReplaceFileOn(d.disk, d.path, append(text, '\n')); err != nil {
		return err
	}
	d.saved = text
	return nil
}

// View is the present one.
func (d *Directory) View() *View { return d.view.Load() }

// Watch yields the present view, and then newer ones until ctx ends.
func (d *Directory) Watch(ctx context.Context) iter.Seq[*View] {
	return func(yield func(*View) bool) {
		for v := d.View(); yield(v); v = d.View() {
			select {
			case <-v.outdated:
			case <-ctx.Done():
				return
			}
		}
	}
}

// Hear takes a member's note, which may be this server's own. The caller must not change it afterwards.
func (d *Directory) Hear(id uint64, note *wire.PageNote) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.removed(id) {
		return
	}
	v := d.View().clone()
	v.Notes[id] = note
	for _, origin := range slices.Concat(note.GetLoopbackOrigins(), []string{note.GetAddress()}) {
		if IsLoopback(origin) && !slices.Contains(v.LoopbackOrigins, origin) {
			v.LoopbackOrigins = append(v.LoopbackOrigins, origin)
		}
	}
	v.LoopbackOrigins = v.LoopbackOrigins[max(0, len(v.LoopbackOrigins)-maxOrigins):]
	close(d.view.Swap(v).outdated)
}

// Forget drops the notes of removed servers, now and from now on. It returns those that it had.
func (d *Directory) Forget(removed func(id uint64) bool) map[uint64]*wire.PageNote {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.removed = removed
	v := d.View().clone()
	dropped := map[uint64]*wire.PageNote{}
	for id, note := range v.Notes {
		if removed(id) {
			dropped[id] = note
			delete(v.Notes, id)
		}
	}
	if len(dropped) > 0 {
		close(d.view.Swap(v).outdated)
	}
	return dropped
}

func (v *View) clone() *View {
	return &View{maps.Clone(v.Notes), slices.Clone(v.LoopbackOrigins), v.self, make(chan struct{})}
}

// Own is this server's note; nil: it has never served a page.
func (v *View) Own() *wire.PageNote { return v.Notes[v.self] }

// Tell is the note for the other servers.
func (v *View) Tell() *wire.PageNote {
	own := v.Own()
	return &wire.PageNote{Address: own.GetAddress(), Shared: own.GetShared(), TicketKey: own.GetTicketKey(),
		LoopbackOrigins: v.LoopbackOrigins}
}

// FromAfar is what counts of the note of a server on another machine. Its loopback is not that of this machine's
// browsers: here, any program may listen on those ports.
func FromAfar(note *wire.PageNote) *wire.PageNote {
	kept := &wire.PageNote{Shared: note.GetShared(), TicketKey: note.GetTicketKey()}
	if !IsLoopback(note.GetAddress()) {
		kept.Address = note.GetAddress()
	}
	return kept
}

// OneMachine says whether both ends of a connection are on this machine.
func OneMachine(local, remote net.Addr) bool {
	here, _ := netip.ParseAddrPort(fmt.Sprint(local))
	there, err := netip.ParseAddrPort(fmt.Sprint(remote))
	return err == nil && (there.Addr().IsLoopback() || there.Addr().Unmap() == here.Addr().Unmap())
}

// IsLoopback says whether an origin names the machine that the browser runs on.
func IsLoopback(origin string) bool {
	ip, _ := netip.ParseAddr(strings.Trim(Host(origin), "[]"))
	return ip.IsLoopback() || Host(origin) == "localhost"
}

// Host is an origin's name or IP address. An IPv6 address keeps its brackets.
func Host(origin string) string {
	u, err := url.Parse(origin)
	if err != nil {
		return ""
	}
	if u.Port() == "" {
		return u.Host
	}
	return u.Host[:len(u.Host)-len(u.Port())-1]
}

// DNSAdvice says which DNS records lead browsers to a removed server; empty: none do.
func DNSAdvice(server string, note *wire.PageNote) string {
	if note.GetShared() == "" {
		return ""
	}
	records := fmt.Sprintf("the DNS records of %s that point at %s", Host(note.GetShared()), server)
	if note.GetAddress() != "" {
		records += ", and all of " + Host(note.GetAddress())
	}
	return "delete " + records +
		": whoever gets its IP address next could pass for the page. Keep those that a new server uses"
}
