//go:build linux

package main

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
	"parley/realnet"
)

// platform is what the servers run on: processes (process.go), or machines in virtual time (virtual_machines_test.go).
type platform interface {
	// place gives a new server its addresses.
	place(v *server) error
	// parleydAt runs a command on a server's machine. The error of one that has failed has a method ExitCode.
	parleydAt(v *server, stdin string, args ...string) (stdout string, err error)
	// beside returns the storm's context for calls from a server's machine.
	beside(v *server) context.Context

	// start does not wait for the server.
	start(v *server) error
	// end sends servers a signal, all at once, and waits until that has ended them.
	end(signal syscall.Signal, servers ...*server) error
	runs(v *server) bool
	freeze(v *server) (thaw func() error)
	// cut holds back the bytes that blocks chooses. heal says whether there were any.
	cut(r *round, blocks func(from, to party) bool) (heal func() (held bool))
	// outlast lets a fault go on, and then returns the storm's failure, if there is one.
	outlast(d time.Duration) error

	// checkExit returns an error if a server has ended without a cause.
	checkExit(v *server) error
	// excuses says whether a server had a reason to log an error.
	excuses(v *server, logged []byte) bool
	// showStore makes the files in a server's directory those that the server sees.
	showStore(v *server) error
	// connections counts the TLS connections so far.
	connections() int64
}

// server is one member of the cluster, present or former.
type server struct {
	number     int     // counts the run's servers from 1, and names the directory and the machine
	id         raft.ID // equals number until a restored cluster gives out the old ids again
	dir        string
	listen     string // where it listens
	advertised string // where the others reach it
	web        string // the URL at which it takes webhooks, without a proxy
	leaving    bool   // it is being removed, or has been
	starts     atomic.Int64
	logRead    int64    // bytes of its log that readLogs has found nothing in
	process    *process // on processes; nil: the storm has ended it
}

func (v *server) String() string  { return realnet.NodeName(v.id) }
func (v *server) party() party    { return party(v.number) }
func (v *server) logPath() string { return v.dir + ".log" }

// wasRemoved says that a server has ended, with this code and these last words, because the storm has removed it.
func (v *server) wasRemoved(code int, last string) bool {
	return v.leaving && code == exitcode.Config && strings.Contains(last, "was removed")
}

// exitCodeOf returns the code with which a command has ended, given its error. It is -1 for a command that has not run.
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

// down ends servers, and returns what starts them again.
func (s *storm) down(signal syscall.Signal, servers ...*server) (restart func() error, err error) {
	restart = func() (err error) {
		for _, v := range servers {
			err = errors.Join(err, s.start(v))
		}
		return err
	}
	return restart, s.end(signal, servers...)
}

var (
	crash     = regexp.MustCompile(`(?m)^(panic: |fatal error: |WARNING: DATA RACE)`)
	complaint = regexp.MustCompile(`(?m)^.* level=ERROR .*$`)
)

// lastWords returns the beginning of a crash in a log, or else the log's end.
func lastWords(path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	if at := crash.FindIndex(text); at != nil {
		lines := strings.Split(string(text[at[0]:]), "\n")
		return strings.Join(lines[:min(len(lines), 12)], "\n")
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-4):], "\n")
}

// readLogs finds what leaves no other trace: a crash that a kill has overtaken, and wrong data that a
// server has repaired.
func (s *storm) readLogs() error {
	for _, v := range s.servers {
		text := v.newLines()
		if crash.Match(text) {
			return fmt.Errorf("%v crashed:\n%s", v, lastWords(v.logPath()))
		}
		for _, line := range complaint.FindAll(text, -1) {
			if !s.excuses(v, line) {
				return fmt.Errorf("%v logged an error:\n%s", v, line)
			}
		}
		v.logRead += int64(bytes.LastIndexByte(text, '\n') + 1)
	}
	return nil
}

// newLines returns the log behind logRead. There is none if the server never started.
func (v *server) newLines() []byte {
	file, err := os.Open(v.logPath())
	if err != nil {
		return nil
	}
	defer file.Close()
	text, _ := io.ReadAll(io.NewSectionReader(file, v.logRead, 1<<40)) // the rest is read next time
	return text
}
