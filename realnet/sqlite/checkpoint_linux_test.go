package sqlite

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// Whichever sync beside long work fails, its error is reported, and only when the work has ended.
func TestSteadilyReportsEachFailedSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for failing := 1; failing <= 4; failing++ { // three beside the work, and one after it
			syncs := 0
			ended := false
			err := steadily(func() error {
				if syncs++; syncs == failing {
					return syscall.EIO
				}
				return nil
			}, func() error {
				time.Sleep(syncPause * 7 / 2)
				ended = true
				return nil
			})
			if !errors.Is(err, syscall.EIO) || !ended {
				t.Errorf("sync %d fails: %v, work ended: %t", failing, err, ended)
			}
		}
	})
}
