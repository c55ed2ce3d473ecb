//go:build linux

package storm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"parley/cmd/internal/exitcode"
	"parley/core/raft"
	"parley/internal/sys/bounded"
	"parley/internal/sys/process"
	"parley/realnet/serverdir"
)

// platform runs the servers, either as real processes (process.go) or on machines in virtual time
// (virtual_cluster.go).
type platform interface {
	// assignAddresses allocates a new server's addresses.
	assignAddresses(v *server) error
	// parleydAt runs a parleyd command on a server's machine. If the command fails, the error has an ExitCode method.
	parleydAt(v *server, stdin string, args ...string) (stdout string, err error)
	// machineContext returns the test's context for calls that originate on a server's machine.
	machineContext(v *server) context.Context

	// start starts a server without waiting for it to be ready.
	start(v *server) error
	// signalAndWait sends a signal to all of the servers at once, and waits for them to exit.
	signalAndWait(signal syscall.Signal, servers ...*server) error
	isRunning(v *server) bool
	freeze(v *server) (thaw func() error)
	// partition holds back traffic in the directions for which blocks returns true. heal ends the partition and reports
	// whether any data was held.
	partition(r *round, blocks func(from, to endpointID) bool) (heal func() (held bool))
	// waitDuringFault waits for d while a fault is active, and then returns the test's failure, if any.
	waitDuringFault(d time.Duration) error

	// checkExit returns an error if a server has exited unexpectedly.
	checkExit(v *server) error
	// isExpectedLogError reports whether an error that a server logged is expected.
	isExpectedLogError(v *server, logged []byte) bool
	// exposeStore makes the files in a server's data directory match what the server sees, so that the test can inspect
	// them.
	exposeStore(v *server) error
	// tlsConnectionCount returns the number of TLS connections so far.
	tlsConnectionCount() int64
}

// server is a current or former member of the cluster.
type server struct {
	number     int     // numbered from 1 in each run; names the directory and machine
	id         raft.ID // equals number until a restored cluster reuses old IDs
	dir        string
	listen     string // the address that it listens on
	advertised string // the address at which others reach it
	webURL     string // the URL for webhooks, which bypasses the proxy
	isRemoved  bool   // removed or being removed
	startCount atomic.Int64
	logOffset  int64            // bytes of its log that readLogs has already checked
	process    *process.Process // only on the processes platform; nil while stopped
}

func (v *server) String() string         { return serverdir.NodeName(v.id) }
func (v *server) endpointID() endpointID { return endpointID(v.number) }
func (v *server) logPath() string        { return v.dir + ".log" }

// wasRemoved reports whether a server's exit code and final log lines show that it exited because the test removed it.
func (v *server) wasRemoved(code int, last string) bool {
	return v.isRemoved && code == exitcode.Config && strings.Contains(last, "was removed")
}

// exitCodeOf returns the exit code that corresponds to a command's error, or -1 if the command did not run.
func exitCodeOf(err error) int {
	var exit interface{ ExitCode() int }
	switch {
	case err == nil:
		return exitcode.OK
	case errors.As(err, &exit):
		return exit.ExitCode()
	}
	return -1
}

// stopServers stops servers with a signal, and returns a function that restarts them.
func (s *storm) stopServers(signal syscall.Signal, servers ...*server) (restart func() error, err error) {
	restart = func() (err error) {
		for _, v := range servers {
			err = errors.Join(err, s.start(v))
		}
		return err
	}
	return restart, s.signalAndWait(signal, servers...)
}

var (
	crashPattern     = regexp.MustCompile(`(?m)^(panic: |fatal error: |WARNING: DATA RACE)`)
	errorLinePattern = regexp.MustCompile(`(?m)^.* level=ERROR .*$`)
)

// logExcerpt returns the start of the crash report in a log or, if there is none, the log's last lines.
func logExcerpt(path string) string {
	text, err := bounded.ReadFile(path, bounded.Journal)
	if err != nil {
		return err.Error()
	}
	if at := crashPattern.FindIndex(text); at != nil {
		lines := strings.Split(string(text[at[0]:]), "\n")
		return strings.Join(lines[:min(len(lines), 12)], "\n")
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-4):], "\n")
}

// readLogs scans the servers' logs for problems that leave no other trace, such as a crash just before a kill, or
// corrupt data that a server has repaired.
func (s *storm) readLogs() error {
	for _, v := range s.servers {
		text := v.unreadLog()
		if crashPattern.Match(text) {
			return fmt.Errorf("%v crashed:\n%s", v, logExcerpt(v.logPath()))
		}
		for _, line := range errorLinePattern.FindAll(text, -1) {
			if !s.isExpectedLogError(v, line) {
				return fmt.Errorf("%v logged an error:\n%s", v, line)
			}
		}
		v.logOffset += int64(bytes.LastIndexByte(text, '\n') + 1)
	}
	return nil
}

// unreadLog returns the server's log from logOffset on, or nil if the server never started.
func (v *server) unreadLog() []byte {
	file, err := os.Open(v.logPath())
	if err != nil {
		return nil
	}
	defer file.Close()
	text, _ := bounded.Head(io.NewSectionReader(file, v.logOffset, 1<<40), bounded.Journal) // the rest is read next time
	return text
}
