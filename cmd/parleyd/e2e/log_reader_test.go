package e2e

import (
	"os"
	"syscall"
	"testing"
	"time"

	"parley/internal/testing/tier"
)

// A server serves, and ends when it is told to, while nobody reads its log, and after whoever did has gone.
func TestServerWithoutAReaderOfItsLog(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, gone := range []bool{false, true} {
		s := found(t, 1, "--auth", "open")
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		defer w.Close()
		if gone {
			r.Close()
		} else { // not a byte more goes in
			_ = w.SetWriteDeadline(time.Now().Add(20 * time.Millisecond))
			for _, err = w.Write(make([]byte, 4096)); err == nil; _, err = w.Write(make([]byte, 4096)) {
			}
		}
		cmd := parleyd("serve", "--data", s.Dirs[0])
		cmd.Stderr = w
		s.Launch(0, cmd)
		s.leader()
		s.Signal(0, syscall.SIGTERM)
		if code := s.Wait(0); code != 0 {
			t.Errorf("the reader has gone: %t: the server ended with %d", gone, code)
		}
	}
}
