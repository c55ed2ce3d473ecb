package pages

import (
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/internal/sys/disk"
	"parley/realnet/wire"
)

// Addresses outlast a restart, and keys do not. Of a removed server only an origin on loopback stays, and its late
// notes are dropped.
func TestDirectoryAcrossRemovalAndRestart(t *testing.T) {
	dir := t.TempDir()
	d, _ := Open(disk.System{}, dir, 1)
	d.Hear(1, &wire.PageNote{Address: "https://n1.chat.test", TicketKey: []byte("key")})
	d.Hear(2, &wire.PageNote{Address: "http://127.0.0.1:2",
		LoopbackOrigins: []string{"http://[::1]:9", "https://localhost.evil.test"}})
	d.Hear(3, &wire.PageNote{Address: "https://n3.chat.test"})
	if dropped := d.ForgetRemoved(func(id uint64) bool { return id > 1 }); len(dropped) != 2 {
		t.Errorf("dropped %v", dropped)
	}
	d.Hear(3, &wire.PageNote{Address: "https://n3.chat.test"})
	if err := d.Save(d.View()); err != nil {
		t.Fatal(err)
	}
	d, err := Open(disk.System{}, dir, 1)
	v := d.View()
	keptOnlyAddress := v.Own().GetAddress() == "https://n1.chat.test" && v.Own().GetTicketKey() == nil
	keptOrigins := slices.Equal(v.LoopbackOrigins, []string{"http://[::1]:9", "http://127.0.0.1:2"})
	if err != nil || len(v.Announcements) != 1 || !keptOnlyAddress || !keptOrigins {
		t.Errorf("got %+v, %v", v, err)
	}
}

// A damaged file is named, and stops nothing.
func TestDamagedFile(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, Name), []byte(`{"members":[`), 0o600); err != nil {
		t.Fatal(err)
	}
	d, err := Open(disk.System{}, dir, 1)
	if err == nil || !strings.Contains(err.Error(), Name) {
		t.Errorf("got %v", err)
	}
	d.Hear(1, &wire.PageNote{Address: "http://127.0.0.1:1"})
	if err := d.Save(d.View()); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(disk.System{}, dir, 1); err != nil {
		t.Error(err)
	}
}

// A server on another machine cannot make this one trust ports of its own loopback.
func TestLoopbackOfAnotherMachine(t *testing.T) {
	at := func(address string) net.Addr { return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(address)) }
	if !IsLocalConn(at("127.0.0.2:1"), at("127.0.0.1:2")) || !IsLocalConn(at("10.0.0.1:1"), at("10.0.0.1:2")) ||
		IsLocalConn(at("10.0.0.1:1"), at("10.0.0.2:2")) {
		t.Error("machines are mistaken for each other")
	}
	d, _ := Open(disk.System{}, t.TempDir(), 1)
	d.Hear(2, FromAfar(&wire.PageNote{Address: "http://127.0.0.1:2", LoopbackOrigins: []string{"http://localhost:9"}}))
	d.Hear(3, FromAfar(&wire.PageNote{Address: "https://n3.chat.test", Shared: "https://chat.test",
		TicketKey: []byte("key")}))
	v := d.View()
	n3 := v.Announcements[3]
	keptPublicNote := n3.GetAddress() != "" && n3.GetShared() != "" && n3.GetTicketKey() != nil
	if len(v.LoopbackOrigins) > 0 || v.Announcements[2].GetAddress() != "" || !keptPublicNote {
		t.Errorf("got %+v", v)
	}
}
