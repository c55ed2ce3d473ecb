package platter

import (
	"bytes"
	"errors"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"parley/internal/sys/disk"
)

const dir = "/mount/data"

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// withFile returns a platter with one open file "a", whose name and bytes are synced.
func withFile(t *testing.T, content string) (*Platter, *Process, disk.File) {
	t.Helper()
	p := New()
	t.Cleanup(p.Kill)
	proc := p.Process(dir)
	must(t, proc.MkdirAll(dir))
	f, err := proc.Open(dir+"/a", os.O_CREATE)
	must(t, err)
	must(t, errors.Join(write(f, content, 0), f.Sync(), proc.Sync(dir), proc.Sync("/mount")))
	return p, proc, f
}

func write(f disk.File, s string, off int64) error {
	_, err := f.WriteAt([]byte(s), off)
	return err
}

func errorOf[T any](_ T, err error) error { return err }

// Every operation of a killed process fails without calling the hook, and changes nothing.
func TestKilledProcessChangesNothing(t *testing.T) {
	p, proc, f := withFile(t, "old")
	before := p.Files()
	p.Kill()
	p.SetHook(func(kind Kind) error {
		t.Errorf("the hook was called for a %s", kind)
		return nil
	})
	_, _, lock := proc.Lock(dir + "/lock")
	_, _, space := proc.Space(dir)
	for i, err := range []error{
		lock, space, write(f, "new", 0), f.Sync(), errorOf(f.ReadAt(make([]byte, 1), 0)),
		errorOf(proc.Open(dir+"/b", os.O_CREATE)), errorOf(proc.Size(dir + "/a")), errorOf(proc.Names(dir)),
		proc.Sync(dir), proc.MkdirAll(dir + "/c"), proc.Rename(dir+"/a", dir+"/b"), proc.Remove(dir + "/a"),
		proc.RemoveAll(dir + "/none"), proc.Reread(dir + "/a"),
	} {
		if !errors.Is(err, errKilled) {
			t.Errorf("operation %d: %v", i, err)
		}
	}
	if !maps.EqualFunc(before, p.Files(), bytes.Equal) {
		t.Errorf("the files are %q, and were %q", p.Files(), before)
	}
}

// CutPower keeps what was synced, sometimes keeps the rest, and reports a loss exactly when there is one.
func TestCutPowerReportsLoss(t *testing.T) {
	outcomes := map[bool]int{}
	for seed := range uint64(50) {
		p, _, f := withFile(t, "synced")
		must(t, write(f, " pending", 6))
		lost := p.CutPower(rand.New(rand.NewPCG(seed, 1)))
		left := p.Files()["a"]
		if !bytes.HasPrefix(left, []byte("synced")) || lost == (string(left) == "synced pending") {
			t.Errorf("seed %d: %q is left, and lost is %t", seed, left, lost)
		}
		outcomes[lost]++
	}
	if len(outcomes) != 2 {
		t.Errorf("all power cuts had one outcome: %v", outcomes)
	}
}

// A sync that the hook fails leaves the bytes visible, but no later sync keeps them.
func TestHookFailsASync(t *testing.T) {
	p, _, f := withFile(t, "old")
	must(t, write(f, "new", 0))
	p.SetHook(func(Kind) error { return syscall.EIO })
	if err := f.Sync(); !errors.Is(err, syscall.EIO) {
		t.Errorf("the sync gave %v", err)
	}
	p.SetHook(nil)
	must(t, f.Sync())
	seen := p.Files()["a"]
	lost := p.CutPower(rand.New(rand.NewPCG(1, 1)))
	if left := p.Files()["a"]; string(seen) != "new" || string(left) != "old" || !lost {
		t.Errorf("%q was seen, %q is left, and lost is %t", seen, left, lost)
	}
}

// A full disk refuses growth but not overwriting. A removed file gives its room back when it is closed, and its memory
// when no power cut can bring it back.
func TestFullDiskAndRemovedFile(t *testing.T) {
	p, proc, f := withFile(t, "1234")
	wantFree := func(want int64) {
		t.Helper()
		free, total, err := proc.Space(dir)
		if free != want || total != Capacity || err != nil {
			t.Fatalf("%d of %d bytes are free, want %d: %v", free, total, want, err)
		}
	}
	wantFree(Capacity - 4)
	p.SetFree(2)
	if err := write(f, "567", 4); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("a write beyond the capacity gave %v", err)
	}
	must(t, errors.Join(write(f, "56", 4), write(f, "ab", 0), proc.Remove(dir+"/a")))
	wantFree(0)
	must(t, f.Close())
	wantFree(6)
	if left := p.Crash(Nothing, rand.New(rand.NewPCG(1, 1))).Files()["a"]; string(left) != "1234" {
		t.Errorf("a removal that was not synced left %q", left)
	}
	must(t, proc.Sync(dir))
	for at, n := range p.state.nodes {
		if cap(n.content)+cap(n.durable)+cap(n.pending) > 0 {
			t.Errorf("node %d still holds memory", at)
		}
	}
	p.SetFree(Capacity)
	wantFree(Capacity)
}

// Load takes a real tree as synced, and CopyTo writes back what was changed, added and removed.
func TestLoadAndCopyTo(t *testing.T) {
	onDisk := t.TempDir()
	must(t, os.Mkdir(filepath.Join(onDisk, "sub"), 0o700))
	for _, name := range []string{"stays", "goes", "sub/moves"} {
		must(t, os.WriteFile(filepath.Join(onDisk, name), []byte(name), 0o600))
	}
	p, err := Load(onDisk)
	must(t, err)
	defer p.Kill()
	if p.CutPower(rand.New(rand.NewPCG(1, 1))) {
		t.Error("a power cut lost something that was loaded")
	}
	proc := p.Process(dir)
	must(t, errors.Join(proc.Remove(dir+"/goes"), proc.Rename(dir+"/sub/moves", dir+"/sub/moved"), p.CopyTo(onDisk)))
	again, err := Load(onDisk)
	must(t, err)
	want := map[string][]byte{"stays": []byte("stays"), "sub/moved": []byte("sub/moves")}
	if !maps.EqualFunc(again.Files(), want, bytes.Equal) {
		t.Errorf("the directory holds %q", again.Files())
	}
}
