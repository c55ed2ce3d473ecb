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

// fatalSignals terminate the process immediately unless they are handled. A Go program ignores most other signals, and
// can't handle those that indicate a bug in the program.
var fatalSignals = []os.Signal{syscall.SIGQUIT, syscall.SIGABRT}

// gracefulSignals are also handled by App.Run. The first one shuts the process down cleanly, and the second terminates
// it immediately.
var gracefulSignals = []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP}

// keepTerminal handles signals so that the terminal is in our mode only while the process is in the foreground. It
// calls leave before a signal suspends or terminates the process, enter when the process resumes, and resized when the
// window size changes. The callbacks never run concurrently. SIGSTOP and SIGKILL can't be caught, so leave is not
// called for them, but enter is still called on resuming.
func keepTerminal(enter, leave, resized func()) (stop func()) {
	activeSignalHandlers.Add(1)
	installSuspendFallback()
	c := make(chan os.Signal, 16)
	signal.Notify(c, slices.Concat(fatalSignals, gracefulSignals,
		[]os.Signal{syscall.SIGTSTP, syscall.SIGCONT, syscall.SIGWINCH})...)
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
			case <-awake:
				// The kernel ignored the stop signal, because no shell could resume this process. Take over the
				// terminal again.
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
				case slices.Contains(gracefulSignals, s) && !asked:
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
		activeSignalHandlers.Add(-1)
	}
}

// suspendAll sends SIGTSTP to the whole process group, as the terminal does for Ctrl+Z when it is not in raw mode.
func suspendAll() { _ = syscall.Kill(0, syscall.SIGTSTP) }

// stopSelf suspends this process. SIGTSTP has no effect in a Go program that has ever subscribed to it, so it uses
// SIGTTOU. Like SIGTSTP, that is ignored if no shell could resume the process.
func stopSelf() { _ = syscall.Kill(os.Getpid(), syscall.SIGTTOU) }

// activeSignalHandlers counts the keepTerminal calls that have not been stopped.
var activeSignalHandlers atomic.Int32

// installSuspendFallback keeps Ctrl+Z working after keepTerminal has stopped. Its goroutine runs until the process
// exits.
var installSuspendFallback = sync.OnceFunc(func() {
	c := make(chan os.Signal, 1)
	signal.Notify(c, syscall.SIGTSTP)
	go func() {
		for range c {
			if activeSignalHandlers.Load() == 0 {
				stopSelf()
			}
		}
	}()
})

// Suspend implements Ctrl+Z for a program that has already restored the terminal. It returns when the process resumes.
func Suspend() {
	continued := make(chan os.Signal, 1)
	signal.Notify(continued, syscall.SIGCONT)
	defer signal.Stop(continued)
	suspendAll()
	select {
	case <-continued:
	case <-time.After(time.Second):
		// The kernel ignored the stop signal, because no shell could resume this process.
	}
}
