package aged

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/sys/bounded"
	"parley/internal/sys/process"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/loopback"
	"parley/realnet/wire"
)

const (
	password       = "an-aged-benchmark"
	requestTimeout = 2 * time.Minute
	awaitTimeout   = 2 * time.Hour
)

// workspace is a directory in which one build's programs run.
type workspace struct {
	build, dir string
	hasSearch  bool // applies to servers started from now on
	cleanups   []func() error
}

func (s *workspace) close() (err error) {
	for _, cleanup := range s.cleanups {
		err = errors.Join(err, cleanup())
	}
	return err
}

// command returns a command for one of the build's programs. It omits the user's PARLEY variables, which could point it
// at a real cluster.
func (s *workspace) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(s.build, program), args...)
	for _, variable := range os.Environ() {
		if !strings.HasPrefix(variable, "PARLEY") {
			cmd.Env = append(cmd.Env, variable)
		}
	}
	cmd.Env = append(cmd.Env, "PARLEY_HOME="+filepath.Join(s.dir, "client"), "TERM=xterm")
	return cmd
}

// result is the output and cost of a command.
type result struct {
	output      string
	cpu, peakMB float64
}

// token returns the first invite, link or token in the output that has the given scheme.
func (r result) token(scheme string) string {
	for word := range strings.FieldsSeq(r.output) {
		if word = strings.Trim(word, `'"`); strings.HasPrefix(word, scheme) {
			return word
		}
	}
	return strings.TrimSpace(r.output)
}

func (s *workspace) execute(ctx context.Context, program string, args ...string) (r result, err error) {
	var stdout, stderr bytes.Buffer
	cmd := s.command(ctx, program, args...)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	p, err := process.Start(cmd)
	if err != nil {
		return r, err
	}
	for p.Running() { // the peak in the exit status would include this process's memory
		r.peakMB = max(r.peakMB, gauge.PeakMB(p.Pid))
		time.Sleep(20 * time.Millisecond)
	}
	if err := p.Wait(); err != nil {
		return r, fmt.Errorf("%s %s: %w\n%s", program, args[0], err, &stderr)
	}
	r.output = stdout.String()
	r.cpu = (p.State().UserTime() + p.State().SystemTime()).Seconds()
	return r, nil
}

// server is a parleyd process and its data directory.
type server struct {
	site         *workspace
	dir, address string
	process      *process.Process // nil unless it is running
}

func (s *workspace) newServer(name string) (*server, error) {
	addresses, release, err := loopback.Reserve(1)
	if err != nil {
		return nil, err
	}
	created := &server{site: s, dir: filepath.Join(s.dir, name), address: addresses[0]}
	s.cleanups = append(s.cleanups, func() error {
		defer release()
		return created.stop()
	})
	return created, os.MkdirAll(s.dir, 0o700)
}

// operate runs a parleyd command on the server's data directory.
func (s *server) operate(ctx context.Context, args ...string) (result, error) {
	return s.site.execute(ctx, "parleyd", append(args, "--data", s.dir)...)
}

// start runs parleyd serve or join, and waits until the server responds.
func (s *server) start(ctx context.Context, args ...string) error {
	log, err := os.Create(s.dir + ".log")
	if err != nil {
		return err
	}
	defer log.Close()
	if !s.site.hasSearch {
		args = append(args, "--no-search")
	}
	cmd := s.site.command(ctx, "parleyd", append(args,
		"--data", s.dir, "--listen", s.address, "--advertise", s.address, "--metrics", "off", "--web", "off")...)
	cmd.Stderr = log
	if s.process, err = process.Start(cmd); err != nil {
		return err
	}
	return s.await(ctx, "the server to start", func() bool { return s.status(ctx) != nil })
}

func (s *server) stop() error { return s.signal(os.Interrupt) }

// signal sends a signal to the server and waits for it to exit.
func (s *server) signal(signal os.Signal) error {
	p := s.process
	if p == nil {
		return nil
	}
	s.process = nil
	_ = p.Signal(signal) // it may have exited already
	if err := p.Wait(); err != nil {
		log, _ := bounded.ReadFile(s.dir+".log", bounded.Journal)
		return fmt.Errorf("server %s: %w\n%s", filepath.Base(s.dir), err, log[max(0, len(log)-2000):])
	}
	return nil
}

// await polls a condition, and fails if the server exits.
func (s *server) await(ctx context.Context, what string, isDone func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, awaitTimeout)
	defer cancel()
	for !isDone() {
		if s.process != nil && !s.process.Running() {
			return fmt.Errorf("wait for %s: the server exited", what)
		}
		select {
		case <-time.After(250 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w", what, ctx.Err())
		}
	}
	return nil
}

// awaitIdle waits until the server uses less than 3% of a core.
func (s *server) awaitIdle(ctx context.Context) error { return s.awaitIdleFor(ctx, 1) }

// awaitIdleFor waits until the server has been idle for the given number of consecutive seconds.
func (s *server) awaitIdleFor(ctx context.Context, seconds int) error {
	return s.await(ctx, "the server to become idle", func() bool {
		for range seconds {
			before := s.cpu()
			time.Sleep(time.Second)
			if s.cpu()-before >= 0.025 {
				return false
			}
		}
		return true
	})
}

// status returns the server's status, or nil if it doesn't respond.
func (s *server) status(ctx context.Context) *wire.StatusReply {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	keys, _ := realnet.ReadKeys(s.dir)
	status, _ := keys.AskStatus(ctx, s.address)
	return status
}

func (s *server) cpu() float64    { return gauge.CPU(s.process.Pid) }
func (s *server) peakMB() float64 { return gauge.PeakMB(s.process.Pid) }

// signIn claims an imported account in the CLI profile of the same name, and also signs in a Go client.
func (s *server) signIn(ctx context.Context, name string) (*client.Client, error) {
	link, err := s.operate(ctx, "user", "reset", name)
	if err != nil {
		return nil, err
	}
	reset := s.site.command(ctx, "parley", "reset", link.token("parley://"), "--password-stdin", "--profile", name,
		"--server", s.address, "--timeout", requestTimeout.String())
	reset.Stdin = strings.NewReader(password + "\n")
	if output, err := reset.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("parley reset: %w\n%s", err, output)
	}
	cfg := client.Config{Servers: []string{s.address}, Agent: "parleybench", Timeout: requestTimeout}
	_, _ = rand.Read(cfg.Device[:]) // never fails
	_, _ = rand.Read(cfg.Secret[:])
	c, err := client.New(cfg)
	if err != nil {
		return nil, err
	}
	s.site.cleanups = append(s.site.cleanups, c.Close)
	_, err = requireOK(c.Do(ctx, chat.Login{Name: name, Token: sha256.Sum256(cfg.Secret[:])}, password))
	return c, err
}

// requireOK converts a rejected request into an error.
func requireOK(r replica.Reply, err error) (replica.Reply, error) {
	if err == nil && r.Code != "" {
		err = fmt.Errorf("%s %s", r.Code, r.Why)
	}
	return r, err
}

// diskMB returns the size of a file or directory. It ignores files that are deleted in the meantime.
func diskMB(path string) (mb float64) {
	_ = filepath.Walk(path, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().IsRegular() {
			mb += float64(info.Size()) / 1e6
		}
		return nil
	})
	return mb
}

// watchDisk samples the size of a directory until peakMB is called.
func watchDisk(dir string) (peakMB func() float64) {
	result := make(chan float64)
	go func() {
		for peak := diskMB(dir); ; {
			select {
			case <-time.After(100 * time.Millisecond):
				peak = max(peak, diskMB(dir))
			case result <- peak:
				return
			}
		}
	}()
	return func() float64 { return <-result }
}
