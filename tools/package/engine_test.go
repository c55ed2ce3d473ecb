//go:build nightly

package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// engine does what a container engine would, with bubblewrap. A container is the unpacked image in namespaces of its
// own: as process 1, as the image's user, without capabilities, and with the environment of the image only.
type engine struct {
	t        *testing.T
	dir      string
	image    v1.Config
	services map[string]service
	running  map[string]*container
}

// service is what docker compose config says of one. A key that is not here fails the test, because the
// engine would ignore it.
type service struct {
	Image, Restart      string
	Entrypoint, Command []string
	PullPolicy          string         `json:"pull_policy"`
	NetworkMode         string         `json:"network_mode"`
	ReadOnly            bool           `json:"read_only"`
	CapDrop             []string       `json:"cap_drop"`
	SecurityOpt         []string       `json:"security_opt"`
	DependsOn           map[string]any `json:"depends_on"`
	Tmpfs               []string
	Volumes             []struct {
		Type, Source, Target string
		Volume               struct{}
	}
}

type container struct {
	pid   int
	ended chan struct{}
	cmd   *exec.Cmd
}

// newEngine loads an image, and the output of docker compose config.
func newEngine(t *testing.T, archive string, composed []byte) *engine {
	e := &engine{t: t, dir: t.TempDir(), running: map[string]*container{}}
	var file struct{ Services json.RawMessage }
	must(t, json.Unmarshal(composed, &file))
	strict := json.NewDecoder(bytes.NewReader(file.Services))
	strict.DisallowUnknownFields()
	must(t, strict.Decode(&e.services))
	for name, s := range e.services {
		if s.Image != imageTag || s.NetworkMode != "host" || !s.ReadOnly || s.Entrypoint != nil {
			t.Fatalf("this test cannot run the service %s: %+v", name, s)
		}
	}
	image, err := tarball.ImageFromPath(archive, nil)
	must(t, err)
	config, err := image.ConfigFile()
	must(t, err)
	e.image = config.Config
	for _, dir := range []string{"proc", "dev"} {
		must(t, os.MkdirAll(filepath.Join(e.dir, "root", dir), 0o755))
	}
	eachFile(t, image, func(h *tar.Header, content []byte) {
		if path := filepath.Join(e.dir, "root", h.Name); h.Typeflag == tar.TypeDir {
			must(t, os.MkdirAll(path, h.FileInfo().Mode()))
		} else {
			must(t, os.WriteFile(path, content, h.FileInfo().Mode()))
		}
	})
	t.Cleanup(func() {
		for name := range e.services {
			e.stop(name, syscall.SIGKILL)
			if t.Failed() {
				t.Logf("%s said:\n%s", name, e.logs(name))
			}
		}
	})
	return e
}

func (e *engine) volume(name string) string { return filepath.Join(e.dir, "volumes", name) }

// command runs args among the files of a service.
func (e *engine) command(name string, args []string, options ...string) *exec.Cmd {
	user, group, _ := strings.Cut(e.image.User, ":")
	options = append(options, "--unshare-user", "--uid", user, "--gid", group, "--cap-drop", "ALL", "--unshare-pid",
		"--as-pid-1", "--unshare-ipc",
		"--die-with-parent", "--ro-bind", filepath.Join(e.dir, "root"), "/", "--proc", "/proc", "--dev", "/dev",
		"--chdir", e.image.WorkingDir, "--clearenv")
	for _, variable := range e.image.Env {
		key, value, _ := strings.Cut(variable, "=")
		options = append(options, "--setenv", key, value)
	}
	for _, dir := range e.services[name].Tmpfs {
		options = append(options, "--tmpfs", dir)
	}
	for _, v := range e.services[name].Volumes {
		must(e.t, os.MkdirAll(e.volume(v.Source), 0o700))
		options = append(options, "--bind", e.volume(v.Source), v.Target)
	}
	return exec.Command("bwrap", slices.Concat(options, []string{"--"}, args)...)
}

// exec is docker compose exec, without a terminal.
func (e *engine) exec(name string, args ...string) (stdout string, err error) {
	var said bytes.Buffer
	cmd := e.command(name, args)
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s in %s: %w\n%s%s", args, name, err, out, &said)
	}
	return string(out), err
}

func (e *engine) healthy(name string) bool {
	_, err := e.exec(name, e.image.Healthcheck.Test[1:]...) // behind CMD
	return err == nil
}

func (e *engine) start(name string) {
	log, err := os.OpenFile(filepath.Join(e.dir, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must(e.t, err)
	defer log.Close()
	info, tell, err := os.Pipe()
	must(e.t, err)
	defer info.Close()
	args := e.services[name].Command
	if args == nil {
		args = e.image.Cmd
	}
	c := &container{cmd: e.command(name, slices.Concat(e.image.Entrypoint, args), "--info-fd", "3"),
		ended: make(chan struct{})}
	c.cmd.Stdout = log
	c.cmd.Stderr = log
	c.cmd.ExtraFiles = []*os.File{tell}
	must(e.t, c.cmd.Start())
	tell.Close()
	var told struct {
		PID int `json:"child-pid"`
	}
	must(e.t, json.NewDecoder(info).Decode(&told))
	c.pid = told.PID
	e.running[name] = c
	go func() { // ends with the container, which stop waits for
		_ = c.cmd.Wait()
		close(c.ended)
	}()
}

// stop signals a container, unless the signal is 0, and gives its exit code.
func (e *engine) stop(name string, signal syscall.Signal) int {
	c := e.running[name]
	if c == nil {
		return 0
	}
	select {
	case <-c.ended:
	default:
		_ = syscall.Kill(c.pid, signal) // it may have ended just now
	}
	select {
	case <-c.ended:
	case <-time.After(patience):
		e.t.Fatalf("%s does not end", name)
	}
	delete(e.running, name)
	return c.cmd.ProcessState.ExitCode()
}

func (e *engine) logs(name string) string {
	text, _ := os.ReadFile(filepath.Join(e.dir, name+".log"))
	return string(text)
}

const patience = time.Minute

// until asks until the answer is yes.
func (e *engine) until(what string, every time.Duration, done func() bool) {
	e.t.Helper()
	tick := time.NewTicker(every)
	defer tick.Stop()
	for end := time.Now().Add(patience); !done(); <-tick.C {
		if time.Now().After(end) {
			e.t.Fatalf("waited in vain for %s", what)
		}
	}
}
