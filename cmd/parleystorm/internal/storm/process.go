//go:build linux

package storm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"parley/cmd/internal/exitcode"
	"parley/internal/sys/process"
	"parley/realnet/loopback"
)

// processCluster is the platform that the parleystorm command uses. Each server is a real process on loopback, behind a
// proxy.
type processCluster struct {
	*storm
	program        string // path of the parleyd binary
	serveFlags     []string
	servesWebhooks bool // the servers open their HTTP port
	net            *network
	portReleases   []func() // functions that release the reserved ports
}

// assignAddresses reserves a server's three ports.
func (s *processCluster) assignAddresses(v *server) error {
	addresses, release, err := loopback.Reserve(3)
	if err != nil {
		return notRunError{err}
	}
	v.listen = addresses[0]
	v.advertised = addresses[1]
	v.webURL = "http://" + addresses[2]
	s.portReleases = append(s.portReleases, release)
	return nil
}

func (s *processCluster) parleydAt(_ *server, stdin string, args ...string) (string, error) {
	cmd := s.command(s.program, args...)
	cmd.Stdin = strings.NewReader(stdin)
	return s.output(cmd)
}

func (s *processCluster) machineContext(*server) context.Context { return s.ctx }
func (s *processCluster) isRunning(v *server) bool               { return v.process != nil }
func (s *processCluster) waitDuringFault(d time.Duration) error  { return s.pause(d) }
func (s *processCluster) exposeStore(*server) error              { return nil }
func (s *processCluster) tlsConnectionCount() int64              { return s.net.acceptedCount.Load() }

func (s *processCluster) partition(r *round, blocks func(from, to endpointID) bool) (heal func() (held bool)) {
	s.net.cut(blocks)
	return func() bool { return s.net.heal(r.resetsConnections) }
}

// isExpectedLogError attributes logged errors about a slow or full disk to the host that runs the test.
func (s *processCluster) isExpectedLogError(_ *server, logged []byte) bool {
	return hostDiskTrouble.Match(logged)
}

var hostDiskTrouble = regexp.MustCompile(`the disk hangs|the disk is not responding, so|the disk is full|has run out of`)

// command returns a command that runs in its own process group, so that Ctrl+C does not reach it. The kernel kills it
// if the test dies, even while it is frozen.
func (s *processCluster) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Env = append(os.Environ(), "GORACE=halt_on_error=1 atexit_sleep_ms=0")
	return cmd
}

// output runs a command to completion. If the test fails first, it kills the command and its children.
func (s *processCluster) output(cmd *exec.Cmd) (string, error) {
	var stdout, stderr bytes.Buffer
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	p, err := process.Start(cmd)
	if err != nil {
		return "", notRunError{err}
	}
	select {
	case <-p.Exited():
	case <-s.ctx.Done():
		_ = syscall.Kill(-p.Pid, syscall.SIGKILL)
	}
	if err := p.Wait(); err != nil {
		return "", fmt.Errorf("%s: %w\n%s", strings.Join(cmd.Args, " "), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return strings.TrimSpace(stdout.String()), nil
}

// build compiles parleyd, unless --parleyd was passed. GOFLAGS such as -race apply.
func (s *processCluster) build() error {
	if s.program != "" {
		return nil
	}
	module, err := s.output(s.command("go", "list", "-m"))
	if err == nil {
		s.program = filepath.Join(s.dir, "parleyd")
		cmd := s.command("go", "build", "-buildvcs=false", "-o", s.program, module+"/cmd/parleyd")
		cmd.Env = append(cmd.Env, "GOTMPDIR="+s.dir)
		_, err = s.output(cmd)
	}
	if err != nil {
		return notRunError{
			fmt.Errorf(
				"build parleyd: %w\nhint: run the storm in Parley's repository, or name a program with --parleyd", err,
			),
		}
	}
	return nil
}

// chooseServeFlags configures the servers to delete files and purge erased text quickly, and to accept webhooks.
func (s *processCluster) chooseServeFlags() {
	// A few simulated users represent many, so let one user take all of a server's time.
	s.serveFlags = strings.Fields("--share 100 --ballast 1MiB --metrics off --file-grace 1s")
	if s.Files == 0 {
		s.serveFlags = append(s.serveFlags, "--purge-after", "2s")
		s.servesWebhooks = true
	}
}

// start starts a server and its proxy. It does not wait for the server to be ready.
func (s *processCluster) start(v *server) error {
	log, err := process.OpenLog(v.logPath())
	if err != nil {
		return notRunError{err}
	}
	defer log.Close() // the process has its own descriptor
	web := "off"
	if s.servesWebhooks {
		web = strings.TrimPrefix(v.webURL, "http://")
	}
	cmd := s.command(s.program, append([]string{"serve", "--data", v.dir, "--web", web}, s.serveFlags...)...)
	cmd.Stdout = log
	cmd.Stderr = log
	if v.process, err = process.Start(cmd); err != nil {
		return notRunError{err}
	}
	v.startCount.Add(1)
	return s.net.startProxy(v.endpointID(), v.process.Pid, v.advertised, v.listen)
}

// signalAndWait sends a signal to all of the servers at once, and waits for them to exit.
func (s *processCluster) signalAndWait(signal syscall.Signal, servers ...*server) (err error) {
	for _, v := range servers {
		if v.process != nil {
			_ = v.process.Signal(signal) // if it has already exited, the status check below reports it
		}
	}
	for _, v := range servers {
		p := v.process
		if p == nil {
			continue
		}
		v.process = nil // so that await does not treat the exit as a failure
		if signal != syscall.SIGKILL {
			err = errors.Join(err, s.await(fmt.Sprintf("%v to end on %v", v, signal), func() error {
				return errIfRunning(p)
			}))
		}
		_ = p.Kill() // the status check below reports how it exited
		s.net.stopProxy(v.endpointID())
		status := p.State().Sys().(syscall.WaitStatus)
		if err == nil && status.Signal() != signal && (signal != syscall.SIGTERM || !p.State().Success()) {
			err = v.explainExit(p)
		}
	}
	return err
}

func errIfRunning(p *process.Process) error {
	if p.Running() {
		return errors.New("it still runs")
	}
	return nil
}

func (s *processCluster) freeze(v *server) (thaw func() error) {
	p := v.process
	_ = p.Freeze() // checkExit reports an earlier exit
	return func() error {
		_ = p.Thaw()
		return nil
	}
}

// checkExit returns an error if a server has exited unexpectedly.
func (s *processCluster) checkExit(v *server) error {
	p := v.process
	if p == nil || p.Running() {
		return nil
	}
	v.process = nil
	s.net.stopProxy(v.endpointID())
	return v.explainExit(p)
}

// explainExit returns an error for a process that exited on its own, or nil if it exited because it was removed from
// the cluster.
func (v *server) explainExit(p *process.Process) error {
	code := p.State().ExitCode()
	last := logExcerpt(v.logPath())
	switch {
	case v.wasRemoved(code, last):
		return nil
	case (code == exitcode.Disk || code == exitcode.TryAgain) && hostDiskTrouble.MatchString(last):
		return notRunError{fmt.Errorf("%v gave up on this machine's disk:\n%s", v, last)}
	}
	return fmt.Errorf("%v ended without a cause (%v):\n%s", v, p.State(), last)
}

// dumpGoroutines makes the servers write their goroutine stacks to their logs.
func (s *processCluster) dumpGoroutines() {
	for _, v := range s.servers {
		if p := v.process; p != nil {
			_ = p.Signal(syscall.SIGQUIT)
			_ = p.Thaw()
		}
	}
	for _, v := range s.servers {
		if p := v.process; p != nil {
			select {
			case <-p.Exited():
			case <-time.After(2 * time.Second):
			}
		}
	}
}

// close stops all processes and proxies.
func (s *processCluster) close() {
	_ = s.signalAndWait(syscall.SIGKILL, s.servers...) // the test's result is already known
	s.net.close()
	for _, release := range s.portReleases {
		release()
	}
}
