//go:build unix

package editor

import (
	"os"
	"os/signal"
	"slices"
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
	c := make(chan os.Signal, 16)
	signal.Notify(c, slices.Concat(deadly, polite, []os.Signal{syscall.SIGTSTP, syscall.SIGCONT, syscall.SIGWINCH})...)
	done, ended := make(chan struct{}), make(chan struct{})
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
					// SIGTSTP does nothing in a Go program that has listened to it once. This one
					// stops us in the same way: not where no shell could wake us again.
					syscall.Kill(os.Getpid(), syscall.SIGTTOU)
					awake = time.After(200 * time.Millisecond)
				case s == syscall.SIGCONT:
					awake = nil
					enter()
				case slices.Contains(polite, s) && !asked:
					asked = true
				default:
					leave()
					signal.Reset(s)
					syscall.Kill(os.Getpid(), s.(syscall.Signal))
				}
			}
		}
	}()
	return func() {
		signal.Stop(c)
		close(done)
		<-ended
	}
}

// suspendAll is what the terminal itself would do at Ctrl+Z: everything that runs in the foreground is
// asked to stop, and so are we.
func suspendAll() { syscall.Kill(0, syscall.SIGTSTP) }
