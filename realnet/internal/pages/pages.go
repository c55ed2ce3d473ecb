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

	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
	"parley/realnet/wire"
)

// Name is the name of the address file in a server's data directory. The file is created once any server has a web app
// address.
const Name = "pages.json"

const maxOrigins = 256

// Directory holds the web app addresses of all members of the cluster. It is safe for concurrent use, except that calls
// to Save must not overlap.
type Directory struct {
	disk  disk.Disk
	path  string
	saved []byte // the file's current content; used only by Save

	mu      sync.Mutex // held while view is replaced
	view    atomic.Pointer[View]
	removed func(id uint64) bool
}

// View is an immutable snapshot of a Directory.
type View struct {
	Announcements map[uint64]*wire.PageNote // each member's announced addresses, by server ID

	// LoopbackOrigins lists the loopback origins that current and former members have used, oldest first. They are kept
	// because a browser tab keeps its origin after its server is removed.
	LoopbackOrigins []string

	self     uint64
	outdated chan struct{} // closed when there is a newer view
}

type savedDirectory struct {
	Members         map[uint64]savedAddresses `json:"members,omitempty"`
	LoopbackOrigins []string                  `json:"loopback_origins,omitempty"`
}

type savedAddresses struct {
	Address      string `json:"address,omitempty"`
	SharedOrigin string `json:"shared,omitempty"`
}

// Open loads the Directory of server self from dir. On an error, it also returns a usable empty Directory.
func Open(on disk.Disk, dir string, self uint64) (*Directory, error) {
	d := &Directory{disk: on, path: filepath.Join(dir, Name), saved: []byte("{}"),
		removed: func(uint64) bool { return false }}
	v := &View{Announcements: map[uint64]*wire.PageNote{}, self: self, outdated: make(chan struct{})}
	d.view.Store(v)
	text, err := disk.ReadFile(on, d.path, bounded.Record)
	if errors.Is(err, fs.ErrNotExist) {
		return d, nil
	} else if err != nil {
		return d, err
	}
	var f savedDirectory
	if err := json.Unmarshal(text, &f); err != nil {
		return d, fmt.Errorf("read %s: %w", d.path, err)
	}
	for id, a := range f.Members {
		v.Announcements[id] = &wire.PageNote{Address: a.Address, Shared: a.SharedOrigin}
	}
	d.saved = bytes.TrimSpace(text)
	v.LoopbackOrigins = f.LoopbackOrigins
	return d, nil
}

// Save writes v to the file if the addresses have changed. Ticket keys are never written to disk.
func (d *Directory) Save(v *View) error {
	f := savedDirectory{map[uint64]savedAddresses{}, v.LoopbackOrigins}
	for id, note := range v.Announcements {
		f.Members[id] = savedAddresses{note.GetAddress(), note.GetShared()}
	}
	text, _ := json.MarshalIndent(f, "", "  ") // marshalling plain data can't fail
	if bytes.Equal(text, d.saved) {
		return nil
	}
	if err := datadir.ReplaceFileOn(d.disk, d.path, append(text, '\n')); err != nil {
		return err
	}
	d.saved = text
	return nil
}

// View returns the current snapshot.
func (d *Directory) View() *View { return d.view.Load() }

// Watch yields the current view and then each newer one, until ctx is cancelled. It may skip intermediate views.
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

// Hear records the addresses that a member, possibly this server, has announced. The caller must not modify note
// afterwards.
func (d *Directory) Hear(id uint64, note *wire.PageNote) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.removed(id) {
		return
	}
	v := d.View().clone()
	v.Announcements[id] = note
	for _, origin := range slices.Concat(note.GetLoopbackOrigins(), []string{note.GetAddress()}) {
		if IsLoopback(origin) && !slices.Contains(v.LoopbackOrigins, origin) {
			v.LoopbackOrigins = append(v.LoopbackOrigins, origin)
		}
	}
	v.LoopbackOrigins = v.LoopbackOrigins[max(0, len(v.LoopbackOrigins)-maxOrigins):]
	close(d.view.Swap(v).outdated)
}

// ForgetRemoved drops the announcements of removed servers and ignores any that they send later. It returns the dropped
// announcements.
func (d *Directory) ForgetRemoved(removed func(id uint64) bool) map[uint64]*wire.PageNote {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.removed = removed
	v := d.View().clone()
	dropped := map[uint64]*wire.PageNote{}
	for id, note := range v.Announcements {
		if removed(id) {
			dropped[id] = note
			delete(v.Announcements, id)
		}
	}
	if len(dropped) > 0 {
		close(d.view.Swap(v).outdated)
	}
	return dropped
}

func (v *View) clone() *View {
	return &View{maps.Clone(v.Announcements), slices.Clone(v.LoopbackOrigins), v.self, make(chan struct{})}
}

// Own returns this server's announcement, or nil if it has never served the web app.
func (v *View) Own() *wire.PageNote { return v.Announcements[v.self] }

// Announcement returns the announcement to send to the other servers.
func (v *View) Announcement() *wire.PageNote {
	own := v.Own()
	return &wire.PageNote{Address: own.GetAddress(), Shared: own.GetShared(), TicketKey: own.GetTicketKey(),
		LoopbackOrigins: v.LoopbackOrigins}
}

// FromAfar strips the loopback addresses from the announcement of a server on another machine. They must not be trusted
// here, because any local program could listen on those ports.
func FromAfar(note *wire.PageNote) *wire.PageNote {
	kept := &wire.PageNote{Shared: note.GetShared(), TicketKey: note.GetTicketKey()}
	if !IsLoopback(note.GetAddress()) {
		kept.Address = note.GetAddress()
	}
	return kept
}

// IsLocalConn reports whether both ends of a connection are on this machine.
func IsLocalConn(local, remote net.Addr) bool {
	here, _ := netip.ParseAddrPort(fmt.Sprint(local))
	there, err := netip.ParseAddrPort(fmt.Sprint(remote))
	return err == nil && (there.Addr().IsLoopback() || there.Addr().Unmap() == here.Addr().Unmap())
}

// IsLoopback reports whether origin refers to the machine that the browser runs on.
func IsLoopback(origin string) bool {
	ip, _ := netip.ParseAddr(strings.Trim(Host(origin), "[]"))
	return ip.IsLoopback() || Host(origin) == "localhost"
}

// Host returns an origin's host name or IP address, without the port. An IPv6 address keeps its brackets.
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

// DNSAdvice returns advice on deleting the DNS records that still point to a removed server, or "" if there are none.
func DNSAdvice(server string, note *wire.PageNote) string {
	if note.GetShared() == "" {
		return ""
	}
	records := fmt.Sprintf("the DNS records of %s that point at %s", Host(note.GetShared()), server)
	if note.GetAddress() != "" {
		records += ", and all of " + Host(note.GetAddress())
	}
	return "Delete " + records + ", because whoever gets that IP address next could impersonate the web app. Keep any record that a new server uses."
}
