package lastcontact

import (
	"math"
	"testing"
	"time"

	"parley/internal/sys/disk"
)

// The time without a majority goes on while the server is down, and no clock makes it shorter.
func TestCutOffAcrossRestarts(t *testing.T) {
	dir := t.TempDir()
	if r, err := Read(disk.System{}, dir); err != nil || r.TimeWithoutQuorum(5000) != 0 || r.IsCopy(dir) {
		t.Fatalf("without a file: %+v, %v", r, err)
	}
	if err := Write(disk.System{}, dir, 5000, time.Minute); err != nil {
		t.Fatal(err)
	}
	r, err := Read(disk.System{}, dir)
	if err != nil {
		t.Fatal(err)
	}
	for date, want := range map[int64]time.Duration{
		7000: 62 * time.Second, 0: time.Minute, math.MaxInt64: maxDurationMs * time.Millisecond,
	} {
		if got := r.TimeWithoutQuorum(date); got != want {
			t.Errorf("at %d: %v, want %v", date, got, want)
		}
	}
	if r.IsCopy(dir) || (r.Inode != 0 && !r.IsCopy(t.TempDir())) {
		t.Error("the directory is not told from a copy")
	}
}
