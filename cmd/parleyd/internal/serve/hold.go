package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/founder"
	"parley/cmd/parleyd/internal/setup"
	"parley/internal/textfile"
)

// Commands such as recover need a stopped server, but a pod takes commands only while its container runs. So found can
// be held: its process stays, and runs no server.

const (
	readHoldEvery = time.Second
	sayHeldEvery  = 10 * time.Minute
	maxHoldFile   = 4096
)

// holdFile is the path of --hold-file.
type holdFile string

// holds reports whether the file is there, and has anything but white space or "false".
func (h holdFile) holds() (bool, error) {
	text, err := h.read()
	if errors.Is(err, fs.ErrNotExist) { // Kubernetes may have replaced it just now
		text, err = h.read()
	}
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	text = strings.TrimSpace(text)
	return text != "" && text != "false", err
}

func (h holdFile) read() (string, error) {
	info, err := os.Stat(string(h))
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() || info.Size() > maxHoldFile {
		return "", fmt.Errorf("%s is not a regular file of at most %d bytes", h, maxHoldFile)
	}
	text, err := os.ReadFile(string(h))
	return textfile.Decode(text), err
}

// await returns true as soon as the file says held, and false if ctx ends first. A file that cannot be
// read changes nothing.
func (h holdFile) await(ctx context.Context, held bool, log *slog.Logger) bool {
	for failed := false; ; {
		select {
		case <-time.After(readHoldEvery):
		case <-ctx.Done():
			return false
		}
		now, err := h.holds()
		if err == nil && now == held {
			return true
		}
		if err != nil && !failed {
			log.Error("cannot read --hold-file, so all stays as it is", "err", err)
		}
		failed = err != nil
	}
}

func (h holdFile) releaseRemedy() string {
	if pod, in := cli.ThisPod(); in {
		return pod.ReleaseCommand()
	}
	return "empty or delete " + string(h)
}

// runUnlessHeld waits while the hold lasts, and then calls run, whose context ends with the next hold.
func (f *foundFlags) runUnlessHeld(ctx context.Context, io cli.Stdio, run func(context.Context) error) error {
	file := holdFile(f.holdFile)
	held, err := file.holds()
	if err != nil {
		return cli.Misconfigured(fmt.Errorf("read --hold-file: %w", err),
			"name a file that this user may read, or one that is not there")
	}
	lines := newLogWriter(io.Err, f.serve.missing)
	log, err := newLogger(f.serve.log, lines)
	if err == nil && held {
		err = f.waitWhileHeld(ctx, log)
	}
	if err != nil || ctx.Err() != nil {
		lines.close()
		return err
	}
	running, stop := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		held = file.await(running, true, log)
		if held {
			log.Info("--hold-file asks for a hold, so the server stops")
			stop()
		}
	})
	err = run(running)
	stop()
	watcher.Wait()
	lines.close()
	if ctx.Err() != nil {
		return err
	}
	if held {
		cli.Report(err, io.Err)
		return execAgain()
	}
	if pod, in := cli.ThisPod(); in && err != nil {
		return &cli.Error{Code: cli.Report(err, io.Err), Err: errors.New(""), Hint: pod.EndedRemedy()}
	}
	return err
}

// waitWhileHeld touches no data. It only makes it private, because commands refuse a directory that Kubernetes has
// opened to a group.
func (f *foundFlags) waitWhileHeld(ctx context.Context, log *slog.Logger) error {
	file := holdFile(f.holdFile)
	if founder.HoldsServer(f.serve.data) {
		if err := founder.MakePrivate(f.serve.data); err != nil {
			log.Error("cannot make the directory private", "err", err)
		}
	}
	remembered, _ := setup.Recall(f.serve.data) // the server reports a damaged file
	address := cmp.Or(f.serve.monitoring.address, remembered["metrics"])
	health := monitoring{address: cli.Either(address == setup.Default, "", address)}
	stop, err := health.start(ctx, log)
	if err != nil {
		return err
	}
	defer stop()
	for ctx.Err() == nil {
		log.Warn("this server is held: it does not run, and takes the commands for a stopped server. To end that: " +
			file.releaseRemedy())
		quiet, cancel := context.WithTimeout(ctx, sayHeldEvery)
		ended := file.await(quiet, false, log)
		cancel()
		if ended {
			log.Info("the hold has ended")
			break
		}
	}
	return nil
}

// execAgain starts the program anew in this process. A server that is stopped while it opens its store, or while its
// disk hangs, keeps its lock until its process ends. And what the server remembers must be read again, because a repair
// may change it.
func execAgain() error {
	program, err := os.Executable()
	if err == nil {
		err = syscall.Exec(program, os.Args, os.Environ())
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("begin the hold: %w", err),
		"the server has stopped. The same command begins held")
}
