package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/realnet/realnettest"
)

const (
	benchRooms    = 500
	benchMessages = 100_000
)

// BenchmarkTUI runs the program at a terminal of 120 × 36, for an account that has all these messages unread.
// A time ends when the terminal has the text. Each round starts anew, visits 50 rooms, and types 200 keys.
func BenchmarkTUI(b *testing.B) {
	home := filepath.Join(b.TempDir(), "ada")
	servers := realnettest.Start(b, benchOptions()).Addresses()
	proctest.Output(b, parley(b, home, servers, "signup", "ada"))
	fillRooms(b, servers)
	var starts, keys, visits []float64
	var peakMB float64
	for round := 0; b.Loop(); round++ {
		begun := time.Now()
		s := sitAt(b, parley(b, home, servers, "tui", fmt.Sprint("#r", round)))
		proctest.Ioctl(b, s.slave, syscall.TIOCSWINSZ, unsafe.Pointer(&[4]uint16{36, 120}))
		s.see(string(markOf(round)))
		starts = append(starts, time.Since(begun).Seconds()*1000)
		timed := func(keys string, want rune) float64 {
			begun := time.Now()
			s.press(keys)
			s.see(string(want))
			return time.Since(begun).Seconds() * 1000
		}
		for room := 100; room < 150; room++ {
			visits = append(visits, timed(fmt.Sprintf("\x0br%d\r", room), markOf(room)))
		}
		for i := range 200 {
			keys = append(keys, timed(string(markOf(benchRooms+i)), markOf(benchRooms+i)))
		}
		peakMB = max(peakMB, peakMemoryMB(b, s.cmd.Process.Pid))
		s.press("\x15\x11")
		_ = s.cmd.Wait()
	}
	for name, times := range map[string][]float64{"start": starts, "visit": visits, "key": keys} {
		slices.Sort(times)
		b.ReportMetric(times[len(times)/2], name+"-p50-ms")
		b.ReportMetric(times[len(times)*99/100], name+"-p99-ms")
	}
	b.ReportMetric(peakMB, "peak-MB")
}

// markOf gives each number a character of its own, because only what has changed is sent to a terminal.
func markOf(n int) rune { return '一' + rune(n) }

func benchOptions() realnettest.Options {
	settings := realnettest.Settings()
	settings.OpenAuth = true
	return realnettest.Options{Size: 1, Settings: &settings, NoSearch: true}
}

// fillRooms shares the work among writers, because an account may create only so many rooms.
func fillRooms(b *testing.B, servers []string) {
	const writers = 100
	var group sync.WaitGroup
	for i := range writers {
		p := realnettest.NewPerson(fmt.Sprint("writer", i), "", servers)
		p.Signup(b)
		group.Go(func() {
			defer p.Close()
			for room := i; room < benchRooms; room += writers {
				fillRoom(b, p, room)
			}
		})
	}
	group.Wait()
	if b.Failed() {
		b.FailNow()
	}
}

func fillRoom(b *testing.B, p *realnettest.Person, n int) {
	room := chat.Where{Name: fmt.Sprint("#r", n)}
	list := []chat.Command{chat.ChangeRoom{Op: chat.CreateRoom, Room: room},
		chat.ChangeRoom{Op: chat.InviteMember, Room: room, User: "ada"}}
	for i := range benchMessages / benchRooms {
		list = append(list, chat.Send{To: room.Name,
			Body: fmt.Sprintf("%c Build %d is *ready*, and `make test` passes.", markOf(n), i)})
	}
	for _, c := range list {
		if r, err := p.Command(b.Context(), c); err != nil || r.Code != "" {
			b.Errorf("%+v: %v %s", c, err, r.Code)
			return
		}
	}
}

func peakMemoryMB(b *testing.B, pid int) float64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kib float64
	if _, err := fmt.Sscan(rest, &kib); err != nil {
		b.Fatal(err)
	}
	return kib * 1024 / 1e6
}
