package serve

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/cmd/parleyd/internal/cli"
)

// dev runs children and prints what they say.
type dev struct {
	children []*child
	adopted  bool        // some servers were already running, and dev cannot stop them
	log      io.Writer   // takes whole lines from several goroutines
	summary  *devSummary // nil: the children's logs are printed whole
	ended    chan *child
	running  sync.WaitGroup
}

// child is one server process. It ends when its standard input does, so it never outlives dev.
type child struct {
	name, dir string
	cmd       *exec.Cmd
	stdin     io.Closer
	listening chan struct{} // closed when it said so
	done      chan struct{} // closed when it has ended, and err says how
	err       error
}

// failedToStart is for a child that has exited.
func (c *child) failedToStart() bool {
	select {
	case <-c.listening:
		return false
	default:
		return true
	}
}

func (d *dev) startChild(dir, name string, flags []string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	c := &child{name: name, dir: dir, listening: make(chan struct{}), done: make(chan struct{})}
	args := append([]string{"serve", "--data", dir, "--attached", "--ballast", "0"}, flags...)
	if d.summary != nil {
		args = append(args, "--log", "json")
	}
	c.cmd = exec.Command(self, args...)
	c.cmd.SysProcAttr = ownGroup() // Ctrl+C is for us; we stop them in order
	if c.stdin, err = c.cmd.StdinPipe(); err != nil {
		return err
	}
	stdout, err := c.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	c.cmd.Stderr = &lineSplitter{take: func(line []byte) { d.logged(name, line) }}
	if err := c.cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", name, err)
	}
	d.children = append(d.children, c)
	d.running.Go(func() { d.follow(c, stdout) })
	return nil
}

func (d *dev) logged(name string, line []byte) {
	if d.summary != nil {
		d.summary.take(name, line)
		return
	}
	fmt.Fprintf(d.log, "%s  %s\n", name, line)
}

// follow reads a child's output and waits for its end.
func (d *dev) follow(c *child, stdout io.Reader) {
	first := true
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		if d.summary == nil {
			d.logged(c.name, lines.Bytes())
		}
		if first {
			first = false
			close(c.listening)
		}
	}
	c.err = c.cmd.Wait()
	close(c.done)
	d.ended <- c
}

// awaitListening returns true when all children listen, and false if one ends before.
func (d *dev) awaitListening() bool {
	for _, c := range d.children {
		select {
		case <-c.listening:
		case <-c.done:
			return false
		}
	}
	return true
}

// watch runs until ctx ends or no server is left. Adopted servers are assumed to keep running.
func (d *dev) watch(ctx context.Context, ready string) error {
	go func() { // ends with the children at the latest
		if d.awaitListening() {
			fmt.Fprintln(d.log, ready)
			d.summary.enter(devRunning)
		}
	}()
	for left := len(d.children); left > 0; left-- {
		select {
		case <-ctx.Done():
			d.stop()
			return nil
		case c := <-d.ended:
			fmt.Fprintf(d.log, "%s  has ended (%v); start it again with:  %s\n", c.name, how(c.err), d.startCommand(c))
		}
	}
	d.stop()
	switch {
	case !d.adopted:
		return &cli.Error{Code: cli.ExitNo, Err: errors.New("no server is left")}
	case slices.ContainsFunc(d.children, (*child).failedToStart):
		return cli.Fail(cli.ExitNo, errors.New("a server failed to start"),
			"fix the error above and run parleyd dev again. The servers that were already running were not stopped")
	}
	<-ctx.Done() // the adopted servers still need the web app's shared address
	return nil
}

func (d *dev) startCommand(c *child) string {
	command := cli.DirOf(c.dir).StartCommand()
	if d.summary == nil || !strings.HasPrefix(command, "parleyd ") {
		return command
	}
	return launcherOf("parleyd") + command
}

func how(err error) string {
	if err == nil {
		return "stopped"
	}
	return err.Error()
}

// stopWithin is how long a child may take. It moves its clients away and hands over within 8 s.
const stopWithin = 10 * time.Second

// stop ends the children, one after the other, so that each hands over to those that remain.
func (d *dev) stop() {
	d.summary.enter(devStopping)
	go func() { // nobody reads ended any more; ends with running
		for range d.ended {
		}
	}()
	for _, c := range d.children {
		_ = c.stdin.Close()
		timer := time.NewTimer(stopWithin)
		select {
		case <-c.done:
		case <-timer.C:
			_ = c.cmd.Process.Kill()
			<-c.done
		}
		timer.Stop()
	}
	d.running.Wait()
	close(d.ended)
}

// lineSplitter hands on each whole line, so that those of several children stay apart.
type lineSplitter struct {
	take func(line []byte)
	part []byte
}

func (s *lineSplitter) Write(b []byte) (int, error) {
	s.part = append(s.part, b...)
	for {
		line, rest, whole := bytes.Cut(s.part, []byte("\n"))
		if !whole {
			return len(b), nil
		}
		s.take(line)
		s.part = rest
	}
}
