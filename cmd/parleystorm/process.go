//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"parley/core/raft"
	"parley/realnet"
)

// Exit codes of parleyd.
const (
	parleydNo      = 1
	parleydPanic   = 2
	parleydBug     = 70
	parleydDisk    = 74
	parleydRemoved = 78
)

// server is one member of the cluster, present or former.
type server struct {
	id         raft.ID
	dir        string
	listen     string // where it listens
	advertised string // where its proxy does
	web        string // where it takes webhooks, without a proxy
	leaving    bool   // it is being removed, or has been
	starts     int
	process    *process // nil: the storm has ended it
}

// process is one run of parleyd serve.
type process struct {
	*exec.Cmd
	ended  chan struct{}
	thawed time.Time // when its last freeze ended; zero: it was never frozen
}

func (v *server) String() string  { return realnet.NodeName(v.id) }
func (v *server) party() party    { return party(v.id) }
func (v *server) logPath() string { return v.dir + ".log" }

func (p *process) running() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// command returns a process that Ctrl+C does not reach, and that the kernel kills if the storm dies, even while it is frozen.
func (s *storm) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Env = append(os.Environ(), "GORACE=halt_on_error=1 atexit_sleep_ms=0")
	return cmd
}

// output runs a command to its end, or kills it and its children when the storm fails.
func (s *storm) output(cmd *exec.Cmd) (string, error) {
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
func (s *storm) build() error {
	if s.parleyd != "" {
		return nil
	}
	module, err := s.output(s.command("go", "list", "-m"))
	if err == nil {
		s.parleyd = filepath.Join(s.dir, "parleyd")
		cmd := s.command("go", "build", "-buildvcs=false", "-o", s.parleyd, module+"/cmd/parleyd")
		cmd.Env = append(cmd.Env, "GOTMPDIR="+s.dir)
		_, err = s.output(cmd)
	}
	if err != nil {
		return notRunError{fmt.Errorf("build parleyd: %w\nhint: run the storm in Parley's repository, or name a program with --parleyd", err)}
	}
	return nil
}

// chooseServeFlags has servers delete files and purge erased texts while the storm still runs, and take webhooks. Releases lack all that.
func (s *storm) chooseServeFlags() {
	// A few people stand for many, so one may use all of a server's time.
	s.serveFlags = strings.Fields("--share 100 --ballast 1MiB --metrics off")
	help, _ := s.output(s.command(s.parleyd, "help", "serve")) // a start tells of a bad program
	if strings.Contains(help, "--file-grace") {
		s.serveFlags = append(s.serveFlags, "--file-grace", "1s")
	}
	if strings.Contains(help, "--purge-after") && s.files == 0 {
		s.serveFlags = append(s.serveFlags, "--purge-after", "2s")
		s.takesHooks = true
	}
}

// start runs a server and opens its proxy. It does not wait for the server.
func (s *storm) start(v *server) error {
	log, err := os.OpenFile(v.logPath(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return notRunError{err}
	}
	defer log.Close() // the process has its own
	web := "off"
	if s.takesHooks {
		web = v.web
	}
	cmd := s.command(s.parleyd, append([]string{"serve", "--data", v.dir, "--web", web}, s.serveFlags...)...)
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
	v.starts = v.starts + 1
	return s.net.open(v.party(), cmd.Process.Pid, v.advertised, v.listen)
}

// end sends servers a signal, all at once, and waits until that has ended them.
func (s *storm) end(signal syscall.Signal, servers ...*server) (err error) {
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

// down ends servers, and returns what starts them again.
func (s *storm) down(signal syscall.Signal, servers ...*server) (restart func() error, err error) {
	return func() (err error) {
		for _, v := range servers {
			err = errors.Join(err, s.start(v))
		}
		return err
	}, s.end(signal, servers...)
}

func (v *server) freeze() (thaw func() error) {
	p := v.process
	_ = p.Process.Signal(syscall.SIGSTOP) // if it has ended, checkExit tells
	return func() error {
		p.thawed = time.Now()
		_ = p.Process.Signal(syscall.SIGCONT)
		return nil
	}
}

// checkExit returns an error if a server has ended without a cause. A member that had one is started again, as systemd would.
func (s *storm) checkExit(v *server) error {
	p := v.process
	if p == nil || p.running() {
		return nil
	}
	v.process = nil
	s.net.shut(v.party())
	if err := v.explainExit(p); err != nil || v.leaving {
		return err
	}
	s.say("  %v took its freeze for a disk that hangs, and starts again", v)
	return s.start(v)
}

// thawWithin is how long after a freeze a server may still take it for a disk that hangs. It is less than the 20 s that a save may
// take, so a store that hangs by itself later is not excused.
const thawWithin = 15 * time.Second

// explainExit returns nil if a process that ended by itself had a cause.
func (v *server) explainExit(p *process) error {
	code := p.ProcessState.ExitCode()
	last := lastWords(v.logPath())
	err := fmt.Errorf("%v ended without a cause (%v):\n%s", v, p.ProcessState, last)
	switch hung := code == parleydDisk && machineTrouble.MatchString(last); {
	case v.leaving && code == parleydRemoved && strings.Contains(last, "was removed"), hung && time.Since(p.thawed) < thawWithin:
		return nil
	case hung:
		return notRunError{fmt.Errorf("%v gave up on this machine's disk:\n%s", v, last)}
	}
	return err
}

var (
	crash          = regexp.MustCompile(`(?m)^(panic: |fatal error: |WARNING: DATA RACE)`)
	complaint      = regexp.MustCompile(`(?m)^.* level=ERROR .*$`)
	machineTrouble = regexp.MustCompile(`the disk hangs|the disk has not answered|the disk is full|has run out of`)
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

// readLogs finds what leaves no other trace: a crash that a kill has overtaken, and wrong data that a server has repaired.
func (s *storm) readLogs() error {
	for _, v := range s.servers {
		text, _ := os.ReadFile(v.logPath()) // there is none if it never started
		if crash.Match(text) {
			return fmt.Errorf("%v crashed:\n%s", v, lastWords(v.logPath()))
		}
		for _, line := range complaint.FindAll(text, -1) {
			if !machineTrouble.Match(line) {
				return fmt.Errorf("%v logged an error:\n%s", v, line)
			}
		}
	}
	return nil
}

// dumpGoroutines has the servers write to their logs where they stand.
func (s *storm) dumpGoroutines() {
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
func (s *storm) close() {
	_ = s.end(syscall.SIGKILL, s.servers...) // the storm is decided
	s.net.close()
	for _, release := range s.releases {
		release()
	}
}
