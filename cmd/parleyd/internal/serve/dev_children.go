package serve

import (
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
	"parley/internal/sys/process"
)

// dev supervises the server processes of parleyd dev and prints their logs.
type dev struct {
	children []*child
	adopted  bool        // some servers were already running, and dev cannot stop them
	log      io.Writer   // receives whole lines from several goroutines
	summary  *devSummary // nil if the servers' logs are printed in full
	ended    chan *child
	running  sync.WaitGroup
}

// child is one server process. It exits when its standard input is closed, so it never outlives dev.
type child struct {
	*process.Process
	name, dir string
	listening chan struct{} // closed when the server reports that it is listening
}

// failedToStart reports whether a child that has exited never started listening.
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
	c := &child{name: name, dir: dir, listening: make(chan struct{})}
	args := append([]string{"serve", "--data", dir, "--attached", "--ballast", "0"}, flags...)
	if d.summary != nil {
		args = append(args, "--log", "json")
	}
	cmd := exec.Command(self, args...)
	cmd.SysProcAttr = process.OwnGroup()
	markListening := sync.OnceFunc(func() { close(c.listening) })
	cmd.Stdout = process.LineWriter(func(line []byte) {
		if d.summary == nil {
			d.printLogLine(name, line)
		}
		markListening()
	})
	cmd.Stderr = process.LineWriter(func(line []byte) { d.printLogLine(name, line) })
	if c.Process, err = process.StartAttached(cmd); err != nil {
		return fmt.Errorf("start %s: %w", name, err)
	}
	d.children = append(d.children, c)
	d.running.Go(func() {
		<-c.Exited()
		d.ended <- c
	})
	return nil
}

func (d *dev) printLogLine(name string, line []byte) {
	if d.summary != nil {
		d.summary.handleLine(name, line)
		return
	}
	fmt.Fprintf(d.log, "%s  %s\n", name, line)
}

// awaitListening returns true once all children are listening, or false if one exits first.
func (d *dev) awaitListening() bool {
	for _, c := range d.children {
		select {
		case <-c.listening:
		case <-c.Exited():
			return false
		}
	}
	return true
}

// watch runs until ctx ends or no server is left. Adopted servers are assumed to keep running.
func (d *dev) watch(ctx context.Context, ready string) error {
	// This goroutine exits no later than the children do.
	go func() {
		if d.awaitListening() {
			fmt.Fprintln(d.log, ready)
			d.summary.setPhase(devRunning)
		}
	}()
	for left := len(d.children); left > 0; left-- {
		select {
		case <-ctx.Done():
			d.stop()
			return nil
		case c := <-d.ended:
			fmt.Fprintf(d.log, "%s  has exited (%v); start it again with:  %s\n",
				c.name, describeExit(c.Wait()), d.startCommand(c))
		}
	}
	d.stop()
	switch {
	case !d.adopted:
		return &cli.Error{Code: cli.ExitNo, Err: errors.New("all servers have exited")}
	case slices.ContainsFunc(d.children, (*child).failedToStart):
		return cli.Fail(cli.ExitNo, errors.New("a server failed to start"),
			"fix the error above and run parleyd dev again. The servers that were already running were not stopped")
	}
	<-ctx.Done() // keep the web proxy running for the adopted servers
	return nil
}

func (d *dev) startCommand(c *child) string {
	command := cli.DirOf(c.dir).StartCommand()
	if d.summary == nil || !strings.HasPrefix(command, "parleyd ") {
		return command
	}
	return launcherOf("parleyd") + command
}

func describeExit(err error) string {
	if err == nil {
		return "stopped"
	}
	return err.Error()
}

// stopTimeout is how long a child may take to exit before it is killed. A server needs up to 8 s to move its clients
// and transfer leadership.
const stopTimeout = 10 * time.Second

// stop stops the children one at a time, so that each can hand over to the remaining servers.
func (d *dev) stop() {
	d.summary.setPhase(devStopping)
	// Drain the channel, which watch no longer reads, until it is closed below.
	go func() {
		for range d.ended {
		}
	}()
	for _, c := range d.children {
		_ = c.Stop(stopTimeout) // the child has logged any failure
	}
	d.running.Wait()
	close(d.ended)
}
