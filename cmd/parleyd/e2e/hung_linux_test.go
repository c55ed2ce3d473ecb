package e2e

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// A server is told to stop while it starts on a disk that hangs: it ends.
func TestStopWhileTheDiskHangsAtTheStart(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := found(t, 1)
	fifo := filepath.Join(s.Dirs[0], "seen.json") // whoever reads it waits for ever
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	s.start(0)
	realnettest.Until(t, "the server to read", func() bool {
		f, err := os.OpenFile(fifo, os.O_WRONLY|syscall.O_NONBLOCK, 0) // if somebody reads
		if err == nil {
			t.Cleanup(func() { f.Close() })
		}
		return err == nil
	})
	s.Signal(0, syscall.SIGTERM)
	if code := s.Wait(0); code != 0 {
		t.Errorf("it ended with %d", code)
	}
}
