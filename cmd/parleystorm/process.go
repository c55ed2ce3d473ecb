//go:build linux

package main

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
	"parley/realnet/loopback"
)

// processes is the platform of the command: each server is a process on loopback, behind a proxy.
type processes struct {
	*storm
	program    string // parleyd
	serveFlags []string
	takesHooks bool // the servers open their web port
	net        *network
	releases   []func() // of the servers' ports
}

// place reserves three ports.
func (s *processes) place(v *server) error {
	addresses, release, err := loopback.Reserve(3)
	if err != nil {
		return notRunError{err}
	}
	v.listen = addresses[0]
	v.advertised = addresses[1]
	v.web = "http://" + addresses[2]
	s.releases = append(s.releases, release)
	return nil
}

func (s *processes) parleydAt(_ *server, stdin string, args ...string) (string, error) {
	cmd := s.command(s.program, args...)
	cmd.Stdin = strings.NewReader(stdin)
	return s.output(cmd)
}

func (s *processes) beside(*server) context.Context { return s.ctx }
func (s *processes) runs(v *server) bool            { return v.process != nil }
func (s *processes) outlast(d time.Duration) error  { return s.pause(d) }
func (s *processes) showStore(*server) error        { return nil }
func (s *processes) connections() int64             { return s.net.accepted.Load() }

func (s *processes) cut(r *round, blocks func(from, to party) bool) (heal func() (held bool)) {
	s.net.cut(blocks)
	return func() bool { return s.net.heal(r.reset) }
}

// excuses takes a slow or full disk for the fault of the machine that runs the storm.
func (s *processes) excuses(_ *server, logged []byte) bool { return machineTrouble.Match(logged) }

var machineTrouble = regexp.MustCompile(`the disk hangs|the disk has stalled|the disk is full|has run out of`)

// process is one run of parleyd serve.
type process struct {
	*exec.Cmd
	ended chan struct{}
}

func (p *process) running() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// command returns a process that Ctrl+C does not reach, and that the kernel kills if the storm dies, even
// while it is frozen.
func (s *processes) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Env = append(os.Environ(), "GORACE=halt_on_error=1 atexit_sleep_ms=0")
	return cmd
}

// output runs a command to its end, or kills it and its children when the storm fails.
func (s *processes) output(cmd *exec.Cmd) (string, error) {
	var stdout, stderr bytes.Buffer
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if err := cmd.Start(); err != nil {
		return "", notRunError{err}
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	var err error
	select {
	case err = <-ended:
	case <-s.ctx.Done():
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		err = <-ended
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", strings.Join(cmd.Args, " "), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return strings.TrimSpace(stdout.String()), nil
}

// build compiles parleyd, unless the user has named one. GOFLAGS apply, such as -race.
func (s *processes) build() error {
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

// chooseServeFlags has servers delete files and purge erased texts while the storm still runs, and take webhooks.
// Releases lack all that.
func (s *processes) chooseServeFlags() {
	// A few people stand for many, so one may use all of a server's time.
	s.serveFlags = strings.Fields("--share 100 --ballast 1MiB --metrics off")
	help, _ := s.output(s.command(s.program, "help", "serve")) // a start tells of a bad program
	if strings.Contains(help, "--file-grace") {
		s.serveFlags = append(s.serveFlags, "--file-grace", "1s")
	}
	if strings.Contains(help, "--purge-after") && s.files == 0 {
		s.serveFlags = append(s.serveFlags, "--purge-after", "2s")
		s.takesHooks = true
	}
}

// start runs a server and opens its proxy. It does not wait for the server.
func (s *processes) start(v *server) error {
	log, err := os.OpenFile(v.logPath(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return notRunError{err}
	}
	defer log.Close() // the process has its own
	web := "off"
	if s.takesHooks {
		web = strings.TrimPrefix(v.web, "http://")
	}
	cmd := s.command(s.program, append([]string{"serve", "--data", v.dir, "--web", web}, s.serveFlags...)...)
	cmd.Stdout = log
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		return notRunError{err}
	}
	p := &process{Cmd: cmd, ended: make(chan struct{})}
	go func() { // end waits for it
		_ = cmd.Wait() // ProcessState has the result
		close(p.ended)
	}()
	v.process = p
	v.starts.Add(1)
	return s.net.open(v.party(), cmd.Process.Pid, v.advertised, v.listen)
}

// end sends servers a signal, all at once, and waits until that has ended them.
func (s *processes) end(signal syscall.Signal, servers ...*server) (err error) {
	for _, v := range servers {
		if v.process != nil {
			_ = v.process.Process.Signal(signal) // fails if it has ended, which its state tells below
		}
	}
	for _, v := range servers {
		p := v.process
		if p == nil {
			continue
		}
		v.process = nil // so that await does not take its end for a failure
		if signal != syscall.SIGKILL {
			err = errors.Join(err, s.await(fmt.Sprintf("%v to end on %v", v, signal), p.stillRuns))
			_ = p.Process.Kill()
		}
		<-p.ended
		s.net.shut(v.party())
		status := p.ProcessState.Sys().(syscall.WaitStatus)
		if err == nil && status.Signal() != signal && (signal != syscall.SIGTERM || !p.ProcessState.Success()) {
			err = v.explainExit(p)
		}
	}
	return err
}

func (p *process) stillRuns() error {
	if p.running() {
		return errors.New("it still runs")
	}
	return nil
}

func (s *processes) freeze(v *server) (thaw func() error) {
	p := v.process
	_ = p.Process.Signal(syscall.SIGSTOP) // if it has ended, checkExit tells
	return func() error {
		_ = p.Process.Signal(syscall.SIGCONT)
		return nil
	}
}

// checkExit returns an error if a server has ended without a cause.
func (s *processes) checkExit(v *server) error {
	p := v.process
	if p == nil || p.running() {
		return nil
	}
	v.process = nil
	s.net.shut(v.party())
	return v.explainExit(p)
}

// explainExit returns nil if a process that ended by itself had a cause.
func (v *server) explainExit(p *process) error {
	code := p.ProcessState.ExitCode()
	last := lastWords(v.logPath())
	switch {
	case v.wasRemoved(code, last):
		return nil
	case (code == exitcode.Disk || code == exitcode.TryAgain) && machineTrouble.MatchString(last):
		return notRunError{fmt.Errorf("%v gave up on this machine's disk:\n%s", v, last)}
	}
	return fmt.Errorf("%v ended without a cause (%v):\n%s", v, p.ProcessState, last)
}

// dumpGoroutines has the servers write to their logs where they stand.
func (s *processes) dumpGoroutines() {
	for _, v := range s.servers {
		if p := v.process; p != nil {
			_ = p.Process.Signal(syscall.SIGQUIT)
			_ = p.Process.Signal(syscall.SIGCONT)
		}
	}
	for _, v := range s.servers {
		if p := v.process; p != nil {
			select {
			case <-p.ended:
			case <-time.After(2 * time.Second):
			}
		}
	}
}

// close ends all processes and proxies.
func (s *processes) close() {
	_ = s.end(syscall.SIGKILL, s.servers...) // the storm is decided
	s.net.close()
	for _, release := range s.releases {
		release()
	}
}
