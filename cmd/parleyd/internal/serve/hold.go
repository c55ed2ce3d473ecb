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

	"parley/cmd/parleyd/internal/bootstrapio"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/internal/sys/bounded"
	"parley/internal/text/textfile"
)

// This file implements the maintenance hold of parleyd found. Commands such as parleyd recover need a stopped server,
// but a pod can run commands only while its container is running. During a hold, the process therefore stays alive
// without running a server.

const (
	readHoldEvery = time.Second
	logHeldEvery  = 10 * time.Minute
	maxHoldFile   = 4096
)

// holdFile is the path of --hold-file.
type holdFile string

// isHeld reports whether the file exists and contains anything other than whitespace or "false".
func (h holdFile) isHeld() (bool, error) {
	text, err := h.read()
	// Retry once, because Kubernetes may be replacing the file.
	if errors.Is(err, fs.ErrNotExist) {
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
	data, err := bounded.ReadFile(string(h), maxHoldFile)
	if err != nil {
		return "", err
	}
	return textfile.Decode(data)
}

// await polls the maintenance hold file until the hold is on or off, as held specifies. It returns false if ctx ends
// first. Read errors are logged and don't change the state.
func (h holdFile) await(ctx context.Context, held bool, log *slog.Logger) bool {
	for failed := false; ; {
		select {
		case <-time.After(readHoldEvery):
		case <-ctx.Done():
			return false
		}
		now, err := h.isHeld()
		if err == nil && now == held {
			return true
		}
		if err != nil && !failed {
			log.Error("cannot read --hold-file, so the server is neither stopped nor started. Check the file and its permissions", "err", err)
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

// runUnlessHeld waits for any current maintenance hold to end, then calls run with a context that the next hold
// cancels.
func (f *foundFlags) runUnlessHeld(ctx context.Context, io cli.Stdio, run func(context.Context) error) error {
	file := holdFile(f.holdFile)
	held, err := file.isHeld()
	if err != nil {
		return cli.Misconfigured(fmt.Errorf("read --hold-file: %w", err),
			"choose a file that this user can read, or one that doesn't exist")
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
			log.Info("stopping the server as --hold-file requests; it stays stopped until the hold is removed from that file")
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
		return reexec()
	}
	if pod, in := cli.ThisPod(); in && err != nil {
		return &cli.Error{Code: cli.Report(err, io.Err), Err: errors.New(""), Hint: pod.ExitHint()}
	}
	return err
}

// waitWhileHeld serves health checks until the maintenance hold ends. It modifies no data, but makes the directory
// private, because commands reject a directory that Kubernetes has made group-accessible.
func (f *foundFlags) waitWhileHeld(ctx context.Context, log *slog.Logger) error {
	file := holdFile(f.holdFile)
	if bootstrapio.ContainsServer(f.serve.data) {
		if err := bootstrapio.MakePrivate(f.serve.data); err != nil {
			log.Error("cannot restrict the permissions of the data directory", "err", err)
		}
	}
	remembered, _ := setup.Recall(f.serve.data) // the server reports a corrupt file when it starts
	address := cmp.Or(f.serve.monitoring.address, remembered["metrics"])
	health := monitoring{address: cli.Either(address == setup.Default, "", address)}
	stop, err := health.start(ctx, log)
	if err != nil {
		return err
	}
	defer stop()
	for ctx.Err() == nil {
		log.Warn("this server is on hold: it is stopped, so you can run commands that require a stopped server. To release the hold: " + file.releaseRemedy())
		quiet, cancel := context.WithTimeout(ctx, logHeldEvery)
		ended := file.await(quiet, false, log)
		cancel()
		if ended {
			log.Info("the hold was released")
			break
		}
	}
	return nil
}

// reexec replaces this process with a new instance of the program. That is necessary because a server that is stopped
// while opening its store, or while its disk hangs, keeps its lock until the process ends. The remembered flags must
// also be read again, because a repair may change them.
func reexec() error {
	program, err := os.Executable()
	if err == nil {
		err = syscall.Exec(program, os.Args, os.Environ())
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("cannot put the server on hold: %w", err),
		"the server has stopped. Run the same command again to start the hold")
}
