//go:build unix

package editor

import (
	"os"
	"os/signal"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// deadly are the signals that end the process at once if nobody listens. A Go program ignores most
// others, and cannot hear those that tell of a bug in it.
var deadly = []os.Signal{syscall.SIGQUIT, syscall.SIGABRT}

// polite are those that App.Run hears too: the first one ends the process in order, the second at once.
var polite = []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP}

// keepTerminal sees to it that a terminal has our mode only while we run in the foreground. It calls
// leave before the process is stopped or ended by a signal, enter when it goes on, and resized when the
// terminal has another size; never two at once. A process that is stopped or killed without being asked
// cannot give the terminal back; enter is called when it goes on.
func keepTerminal(enter, leave, resized func()) (stop func()) {
	keepers.Add(1)
	stayStoppable()
	c := make(chan os.Signal, 16)
	signal.Notify(c, slices.Concat(deadly, polite, []os.Signal{syscall.SIGTSTP, syscall.SIGCONT, syscall.SIGWINCH})...)
	done := make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		var awake <-chan time.Time
		asked := false
		for {
			select {
			case <-done:
				return
			case <-awake: // nobody could wake us, so the system has not stopped us
				awake = nil
				enter()
			case s := <-c:
				switch {
				case s == syscall.SIGWINCH:
					resized()
				case s == syscall.SIGTSTP:
					leave()
					stopSelf()
					awake = time.After(200 * time.Millisecond)
				case s == syscall.SIGCONT:
					awake = nil
					enter()
				case slices.Contains(polite, s) && !asked:
					asked = true
				default:
					leave()
					signal.Reset(s)
					_ = syscall.Kill(os.Getpid(), s.(syscall.Signal))
				}
			}
		}
	}()
	return func() {
		signal.Stop(c)
		close(done)
		<-ended
		keepers.Add(-1)
	}
}

// suspendAll is what the terminal itself would do at Ctrl+Z: everything that runs in the foreground is
// asked to stop, and so are we.
func suspendAll() { _ = syscall.Kill(0, syscall.SIGTSTP) }

// stopSelf stands in for SIGTSTP, which does nothing in a Go program that has listened to it once. SIGTTOU stops
// the process in the same way: not where no shell could wake it again.
func stopSelf() { _ = syscall.Kill(os.Getpid(), syscall.SIGTTOU) }

// keepers counts the calls of keepTerminal that have not been stopped.
var keepers atomic.Int32

// stayStoppable keeps Ctrl+Z working after keepTerminal has ended. Its goroutine lasts as long as the process.
var stayStoppable = sync.OnceFunc(func() {
	c := make(chan os.Signal, 1)
	signal.Notify(c, syscall.SIGTSTP)
	go func() {
		for range c {
			if keepers.Load() == 0 {
				stopSelf()
			}
		}
	}()
})

// Suspend is Ctrl+Z for a program that has given the terminal back. It returns when the process goes on.
func Suspend() {
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, syscall.SIGCONT)
	defer signal.Stop(continued)
	suspendAll()
	select {
	case <-continued:
	case <-time.After(time.Second): // no shell could wake the process, so the system has not stopped it
	}
}
